// A group member with the consumer protocol (KIP-848): the coordinator assigns the partitions, and the member only sends heartbeats. One loop sends
// them. Another one brings the partitions of the consumer in line with the assignment, which may have to wait for the application.
//
// Contract: that of `ClassicMembership`. A response can take as long as the heartbeat interval of the broker, unless the assignment changes.
import { Backoff, Interrupted, sleep, unlessAborted } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, groupService } from '@tidemark/grpc';
import type { ConsumerGroupHeartbeatResponseOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { revokeAll } from './assignment-handler.ts';
import { topicPartitionKey, subtractPartitions } from './assignment.ts';
import type { GroupMembership, MembershipOptions } from './classic-membership.ts';
import { fetchGroupDescription } from './group-description.ts';
import { MEMBER_REMOVED_ERRORS, type MemberIdentity, newMemberId, NO_MEMBER } from './member-identity.ts';
import type { Subscription } from './subscription.ts';

/** How long a response may wait for a new assignment, in ms. The broker waits at most for its heartbeat interval. */
const MAX_WAIT_MS = 5_000;
const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;
/** A static member comes back soon, so it keeps its partitions until its session ends. */
const RESTART_EPOCH = -2;

/** For a static member that a broker runs for a remote client, which can move to another broker at any time. */
export interface HostedMember {
  readonly memberId: string;
  readonly sessionTimeoutMs: number;
  /** The client may still have records of the member that this one replaces. */
  readonly resumes: boolean;
  /** The coordinator has accepted a heartbeat. `assignment` is undefined if it has not changed. */
  readonly onHeartbeat: (
    assignment: readonly (TopicPartition & { readonly topicId: string })[] | undefined,
  ) => void;
}

interface Options extends MembershipOptions {
  readonly hosted?: HostedMember;
}

/** The share of a hosted member's session for which a response may wait. */
const HOSTED_WAIT_SHARE = 0.6;

export class ConsumerMembership implements GroupMembership {
  readonly #options: Options;
  readonly #memberId: string;
  #subscription: Subscription;
  #identity: MemberIdentity = NO_MEMBER;
  #epoch = JOIN_EPOCH;
  /** All partitions that the member should have. Undefined until the coordinator has responded. */
  #target: readonly TopicPartition[] | undefined;
  /**
   * What the coordinator knows of this member. Undefined if the next heartbeat must contain everything. `owned` is undefined after a new assignment,
   * which the member always confirms, because the coordinator cannot know whether it has taken the partitions.
   */
  #reported: { readonly owned: string | undefined; readonly topics: string } | undefined;
  /** Why the member lost its partitions. Undefined once the application was notified. */
  #lost: string | undefined;
  #isWaitingForApplication = false;
  #isClosed = false;
  /** Ends the current heartbeat, or the wait after it. */
  #beat = new AbortController();
  /** Ends the current step of the other loop. */
  #step = new AbortController();
  #wake: (() => void) | undefined;
  readonly #loops: Promise<unknown>;

  constructor(options: Options) {
    this.#options = options;
    this.#subscription = options.subscription;
    this.#subscription.watch();
    this.#memberId = options.hosted?.memberId ?? newMemberId(options.random);
    this.#loops = Promise.all([this.#sendHeartbeats(), this.#reconcile()]);
  }

  get identity(): MemberIdentity {
    return this.#identity;
  }

  /** Offsets are accepted while partitions move. */
  get isInRound(): boolean {
    return false;
  }

  get isClosing(): boolean {
    return this.#isClosed;
  }

  resubscribe(subscription: Subscription): void {
    this.#subscription.close();
    this.#subscription = subscription;
    subscription.watch();
    if (this.#isClosed) subscription.close();
    else this.requestRejoin();
  }

  /** Reports the topics again. */
  requestRejoin(): void {
    this.#reported = undefined;
    this.#beat.abort(new Interrupted());
  }

  onRejected(error: TidemarkError, identity: MemberIdentity): void {
    if (this.#isClosed || identity !== this.#identity) return;
    if (MEMBER_REMOVED_ERRORS.has(error.error)) this.#lose(error.detail);
    else if (error.error === 'FENCED_INSTANCE_ID') this.#fail(error);
    else this.requestRejoin();
  }

  applicationIsLate(): void {
    if (this.#isClosed) return;
    const { maxPollIntervalMs } = this.#options.settings;
    const reason = `the application has not polled for ${maxPollIntervalMs} ms (max.poll.interval.ms)`;
    this.#isWaitingForApplication = true;
    const isMember = this.#epoch > JOIN_EPOCH;
    this.#lose(reason);
    if (isMember) void this.#leave(reason);
  }

  async close(reason: string, timeoutMs: number, isFinal = false): Promise<void> {
    const { clock, holder } = this.#options;
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#interrupt();
      this.#subscription.close();
    }
    await revokeAll(holder, this.#loops, clock, timeoutMs);
    // The coordinator can still have a member that is about to rejoin, for example after the group was moved.
    const mayBeMember = this.#epoch > JOIN_EPOCH || (isFinal && this.#identity !== NO_MEMBER);
    this.#identity = NO_MEMBER;
    if (mayBeMember) await this.#leave(reason, timeoutMs, isFinal);
  }

  async #sendHeartbeats(): Promise<void> {
    // Let the constructor return first, so that the caller has a reference to this object.
    await Promise.resolve();
    const backoff = new Backoff(this.#options.settings.retryBackoff, this.#options.random);
    while (!this.#isClosed) {
      this.#beat = new AbortController();
      const { signal } = this.#beat;
      try {
        if (this.#lost !== undefined || this.#isWaitingForApplication) {
          await unlessAborted(new Promise(() => undefined), signal);
        }
        const intervalMs = await this.#heartbeat(signal);
        backoff.reset();
        if (!this.#hasUpdates()) await sleep(this.#options.clock, intervalMs, signal);
      } catch (error) {
        this.#reported = undefined;
        if (error instanceof Interrupted) continue;
        await this.#failed(error, backoff);
      }
    }
  }

  async #failed(error: unknown, backoff: Backoff): Promise<void> {
    const { clock, onEvent } = this.#options;
    const known = TidemarkError.wrap(error);
    // A new member also gets GROUP_ID_NOT_FOUND while the group cannot change from the classic protocol. It has to try again.
    const isOtherType =
      known.error === 'GROUP_ID_NOT_FOUND' && this.#epoch === JOIN_EPOCH && (await this.#isShareGroup());
    if (this.#isClosed) return;
    // The permission may return before the session ends. Afterwards, the join fails with this error.
    const isRevoked = known.error === 'TOPIC_AUTHORIZATION_FAILED' && this.#epoch > JOIN_EPOCH;
    if (MEMBER_REMOVED_ERRORS.has(known.error) && !isOtherType) this.#lose(known.detail);
    else if (known.retriable || isRevoked) {
      onEvent({ type: 'retrying', error: known });
    } else {
      this.#fail(known);
      return;
    }
    try {
      await sleep(clock, backoff.next(), this.#beat.signal);
    } catch (interrupted) {
      if (!(interrupted instanceof Interrupted)) throw interrupted;
    }
  }

  async #isShareGroup(): Promise<boolean> {
    const { calls, settings } = this.#options;
    const options = { timeoutMs: settings.requestTimeoutMs, signal: this.#beat.signal };
    try {
      return (await fetchGroupDescription(calls, settings.groupId, options)).type === 'share';
    } catch {
      return false;
    }
  }

  /** Whether the coordinator does not know yet what the member owns. */
  #hasUpdates(): boolean {
    return this.#reported?.owned !== this.#ownedNames();
  }

  /** The partitions that the member has, or can take at any time. */
  #claimed(): readonly TopicPartition[] {
    const owned = this.#options.holder.owned();
    return [...owned, ...subtractPartitions(this.#target ?? [], owned)];
  }

  #ownedNames(): string {
    return this.#claimed().map(topicPartitionKey).sort().join();
  }

  /** Returns when to send the next heartbeat. */
  async #heartbeat(signal: AbortSignal): Promise<number> {
    const { calls, settings, onEvent, hosted } = this.#options;
    const epoch = this.#epoch;
    if (epoch === JOIN_EPOCH) onEvent({ type: 'joining', reason: 'the consumer has subscribed' });
    if (this.#reported === undefined) await unlessAborted(this.#subscription.ready(), signal);
    let attempts = 0;
    const response = await calls.call(
      groupService.ConsumerGroupHeartbeat,
      // After a lost response, the coordinator must send the whole assignment again.
      () => this.#request(epoch, attempts++ > 0),
      { timeoutMs: hosted?.sessionTimeoutMs ?? Math.max(settings.requestTimeoutMs, 2 * MAX_WAIT_MS), signal },
    );
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    this.#received(response);
    // After a resume, only a heartbeat with all fields tells which of the partitions must be revoked.
    if (hosted?.resumes === true && epoch === JOIN_EPOCH) this.#reported = undefined;
    hosted?.onHeartbeat(response.assignment?.partitions);
    return response.heartbeatIntervalMs;
  }

  #request(epoch: number, isRepeated: boolean) {
    const { settings } = this.#options;
    const topics = this.#subscription.topicsToSend();
    const owned = this.#claimed();
    const reporting = { owned: this.#ownedNames(), topics: topics.join() };
    const isFull = isRepeated || this.#reported === undefined || epoch === JOIN_EPOCH;
    const isSame = !isFull && this.#reported?.owned === reporting.owned;
    const hasSameTopics = !isFull && this.#reported?.topics === reporting.topics;
    this.#reported = reporting;
    return {
      groupId: settings.groupId,
      memberId: this.#memberId,
      memberEpoch: epoch,
      supportsFilters: true,
      takesOver: settings.instanceId !== undefined,
      groupInstanceId: settings.instanceId ?? '',
      clientId: settings.clientId,
      maxWaitMs: MAX_WAIT_MS,
      subscribedTopics: hasSameTopics ? null : { names: [...topics] },
      ownedPartitions: isSame
        ? null
        : { partitions: owned.map(({ topic, partition }) => ({ topic, partition })) },
      ...(isFull ? { rebalanceTimeoutMs: settings.maxPollIntervalMs } : {}),
      ...(isFull && settings.remoteAssignor !== undefined ? { serverAssignor: settings.remoteAssignor } : {}),
      ...(isFull && settings.rack !== undefined ? { rackId: settings.rack } : {}),
      ...this.#hostedFields(epoch),
    };
  }

  /** Only the first join takes over. A later one could take the partitions back from the client's next broker. */
  #hostedFields(epoch: number) {
    if (this.#options.hosted === undefined) return {};
    const { sessionTimeoutMs, resumes } = this.#options.hosted;
    if (epoch !== JOIN_EPOCH) return { maxWaitMs: Math.floor(HOSTED_WAIT_SHARE * sessionTimeoutMs) };
    const takesOver = this.#identity === NO_MEMBER;
    return { sessionTimeoutMs, takesOver, resumes: takesOver && resumes, maxWaitMs: 0 };
  }

  #received({ memberEpoch, assignment }: ConsumerGroupHeartbeatResponseOutput): void {
    const { onEvent } = this.#options;
    if (memberEpoch !== this.#epoch) {
      this.#epoch = memberEpoch;
      this.#identity = { memberId: this.#memberId, generation: memberEpoch };
      const protocol = this.#options.settings.remoteAssignor ?? '';
      const { memberId } = this.#identity;
      onEvent({ type: 'joined', generation: memberEpoch, memberId, protocol, isLeader: false });
    }
    if (assignment === null) return;
    if (this.#reported !== undefined) this.#reported = { ...this.#reported, owned: undefined };
    this.#target = assignment.partitions.map(({ topic, partition }) => ({ topic, partition }));
    this.#wake?.();
  }

  async #reconcile(): Promise<void> {
    await Promise.resolve();
    while (!this.#isClosed) {
      this.#step = new AbortController();
      try {
        await this.#nextStep(this.#step.signal);
      } catch (error) {
        // The member was removed during the step, for example while it committed its last offsets.
        if (error instanceof Interrupted || this.#lost !== undefined) continue;
        if (error instanceof TidemarkError && MEMBER_REMOVED_ERRORS.has(error.error))
          this.#lose(error.detail);
        else if (error instanceof TidemarkError && error.retriable)
          this.#options.onEvent({ type: 'retrying', error });
        else this.#fail(new TidemarkError('UNKNOWN_SERVER_ERROR', String(error), { cause: error }));
      }
    }
    if (this.#lost !== undefined) await this.#options.holder.lose(this.#lost);
  }

  async #nextStep(signal: AbortSignal): Promise<void> {
    const { holder } = this.#options;
    if (this.#lost !== undefined || this.#isWaitingForApplication) {
      await this.#recover(signal);
      return;
    }
    const owned = holder.owned();
    const target = this.#target ?? owned;
    const revoked = subtractPartitions(owned, target);
    const added = subtractPartitions(target, owned);
    if (revoked.length > 0) await holder.revoke(revoked, signal);
    else if (added.length > 0) {
      const assigned = await unlessAborted(this.#subscription.markNew(added), signal);
      await holder.assign(assigned, this.#identity.generation);
    } else {
      await this.#quiet(signal);
      return;
    }
    // Others may be waiting for what this member has revoked.
    if (this.#hasUpdates()) this.#beat.abort(new Interrupted());
  }

  async #recover(signal: AbortSignal): Promise<void> {
    const { holder } = this.#options;
    if (this.#lost !== undefined) {
      const reason = this.#lost;
      await holder.lose(reason);
      // Otherwise, offsets from before would be committed with the new epoch.
      await holder.whenReleased(signal);
    }
    if (this.#isWaitingForApplication) await holder.whenHere(signal);
    this.#lost = undefined;
    this.#isWaitingForApplication = false;
    this.#beat.abort(new Interrupted());
  }

  /** Waits for another assignment. */
  async #quiet(signal: AbortSignal): Promise<void> {
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    try {
      await unlessAborted(woken, signal);
    } finally {
      this.#wake = undefined;
    }
  }

  #lose(reason: string): void {
    this.#epoch = JOIN_EPOCH;
    this.#identity = { memberId: this.#memberId, generation: -1 };
    this.#target = undefined;
    this.#reported = undefined;
    this.#lost = reason;
    this.#interrupt();
  }

  #fail(error: TidemarkError): void {
    const { onEvent, onFailed } = this.#options;
    this.#isClosed = true;
    this.#lost = error.detail;
    this.#epoch = JOIN_EPOCH;
    this.#identity = NO_MEMBER;
    this.#subscription.close();
    this.#interrupt();
    onEvent({ type: 'failed', error });
    onFailed(error);
  }

  async #leave(reason: string, timeoutMs?: number, isFinal = false): Promise<void> {
    const { settings, calls, clock, onEvent, hosted } = this.#options;
    // A restart would release the partitions that a hosted member is revoking, so it only renews its session.
    const restartEpoch = hosted === undefined ? RESTART_EPOCH : this.#epoch;
    const deadlineMs = clock.monotonicMs() + Math.min(timeoutMs ?? Infinity, settings.requestTimeoutMs);
    const request = {
      groupId: settings.groupId,
      memberId: this.#memberId,
      clientId: settings.clientId,
      groupInstanceId: settings.instanceId ?? '',
      memberEpoch: isFinal || settings.instanceId === undefined ? LEAVE_EPOCH : restartEpoch,
    };
    try {
      await calls.call(groupService.ConsumerGroupHeartbeat, () => request, { deadlineMs });
      onEvent({ type: 'left', reason });
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      // The session expires on its own, which only takes longer.
      onEvent({ type: 'retrying', error });
    }
  }

  #interrupt(): void {
    this.#beat.abort(new Interrupted());
    this.#step.abort(new Interrupted());
    this.#wake?.();
  }
}
