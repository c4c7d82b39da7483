// A group member that uses the consumer protocol (KIP-848), in which the coordinator assigns the partitions.
// One loop sends heartbeats. A second loop revokes and adds partitions until they match the assignment, for
// which it may have to wait for the application.
//
// The contract is the same as for `ClassicMembership`. Heartbeats are long polls: unless the assignment
// changes, the broker can hold a response for up to its heartbeat interval.
import { Interrupted, retryUntilDone, sleep, sleeperUntil, unlessAborted } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, groupService } from '@tidemark/grpc';
import type { ConsumerGroupHeartbeatResponseOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { revokeAll } from './assignment-handler.ts';
import { subtractPartitions } from './assignment.ts';
import type { GroupMembership, MembershipOptions } from './classic-membership.ts';
import type { CoordinatorCaller } from './coordinator-calls.ts';
import { DeclinedPartitions, type DeclineReport } from './declined-partitions.ts';
import { fetchGroupDescription } from './group-description.ts';
import { MEMBER_REMOVED_ERRORS, type MemberIdentity, newMemberId, NO_MEMBER } from './member-identity.ts';
import type { MemberSubscription } from './subscription.ts';

/**
 * How long a response may wait for a new assignment, in ms. The broker waits at most for its heartbeat
 * interval.
 */
const MAX_WAIT_MS = 5_000;
const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;
/**
 * The epoch with which a static member leaves temporarily. The member keeps its partitions until its session
 * expires.
 */
const RESTART_EPOCH = -2;

/**
 * Options for a hosted member: a static member that a broker runs on behalf of a remote client. The client
 * can move to another broker at any time.
 */
interface HostedMember {
  readonly memberId: string;
  readonly sessionTimeoutMs: number;
  /**
   * True if the client may still be processing records that it received through the member which this member
   * replaces.
   */
  readonly resumes: boolean;
  /** The coordinator has accepted a heartbeat. `assignment` is undefined if it has not changed. */
  readonly onHeartbeat: (
    assignment: readonly (TopicPartition & { readonly topicId: string })[] | undefined,
  ) => void;
}

type Partitions = readonly TopicPartition[];

/** The partitions that a member reports as owned, and what they were computed from. */
interface Claim {
  readonly owned: Partitions;
  readonly target: Partitions | undefined;
  readonly partitions: Partitions;
  /** It changes only if the set of partitions does. */
  readonly version: number;
}

interface Options extends Omit<MembershipOptions, 'calls' | 'subscription'> {
  readonly calls: CoordinatorCaller;
  readonly subscription: MemberSubscription;
  readonly hosted?: HostedMember;
}

/**
 * The fraction of a hosted member's session timeout for which the coordinator may hold a heartbeat response.
 */
const HOSTED_WAIT_SHARE = 0.6;
/**
 * The heartbeats of hosted members return at multiples of this time. Those of one broker then share their
 * messages and turns of the event loop, which makes an idle member much cheaper.
 */
const HOSTED_STEP_MS = 500;

export class ConsumerMembership implements GroupMembership {
  readonly #options: Options;
  readonly #memberId: string;
  #subscription: MemberSubscription;
  #identity: MemberIdentity = NO_MEMBER;
  #epoch = JOIN_EPOCH;
  /** All partitions that the member should have. Undefined until the coordinator has responded. */
  #target: Partitions | undefined;
  /**
   * The partitions and topics last reported to the coordinator, so that heartbeats can omit unchanged fields.
   * Undefined if the next heartbeat must contain all fields. A new assignment resets `owned` to force a
   * confirmation, because the coordinator cannot otherwise know that the member has taken the partitions.
   */
  #reported: { readonly owned: number | undefined; readonly topics: string } | undefined;
  #claim: Claim = { owned: [], target: undefined, partitions: [], version: 0 };
  /** Most members never decline a partition, and a broker hosts thousands of them. */
  #declined: DeclinedPartitions | undefined;
  /** Why the member lost its partitions. Undefined once the application was notified. */
  #lost: string | undefined;
  #isWaitingForApplication = false;
  #isClosed = false;
  /** Ends the current heartbeat, or the wait after it. */
  #beat = new AbortController();
  /** Aborts the current step of the `#reconcile` loop. */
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

  /**
   * Always false: this protocol has no join rounds, and the coordinator accepts commits while partitions
   * move.
   */
  get isInRound(): boolean {
    return false;
  }

  get isClosing(): boolean {
    return this.#isClosed;
  }

  resubscribe(subscription: MemberSubscription): void {
    this.#subscription.close();
    this.#subscription = subscription;
    subscription.watch();
    if (this.#isClosed) subscription.close();
    else this.requestRejoin();
  }

  /** Sends a full heartbeat at once, which includes the subscribed topics. */
  requestRejoin(): void {
    this.#reported = undefined;
    this.#beat.abort(new Interrupted());
  }

  /**
   * Asks the group to give a partition to another member, and revokes it. If no other member gets it, it is
   * assigned again after `delayMs`, but within a minute. Resolves when the coordinator knows, or the
   * membership has ended.
   */
  decline(partition: TopicPartition, delayMs: number): Promise<void> {
    if (this.#isClosed || this.#lost !== undefined) return Promise.resolve();
    this.#declined ??= new DeclinedPartitions();
    const confirmed = this.#declined.add(partition, this.#options.clock.monotonicMs(), delayMs);
    this.#beat.abort(new Interrupted());
    return confirmed;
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
    // A member that is about to rejoin, for example after an operator moved the group's offsets, can still be
    // registered with the coordinator. On a final close, it must leave too.
    const mayBeMember = this.#epoch > JOIN_EPOCH || (isFinal && this.#identity !== NO_MEMBER);
    this.#identity = NO_MEMBER;
    if (mayBeMember) await this.#leave(reason, timeoutMs, isFinal);
  }

  async #sendHeartbeats(): Promise<void> {
    // Let the constructor return first, so that the caller has a reference to this object.
    await Promise.resolve();
    const { clock, random, settings } = this.#options;
    const policy = { ...settings.retryBackoff, random };
    while (!this.#isClosed) {
      if (this.#beat.signal.aborted) this.#beat = new AbortController();
      const { signal } = this.#beat;
      await retryUntilDone(sleeperUntil(clock, signal), policy, async () => {
        try {
          if (this.#lost !== undefined || this.#isWaitingForApplication) {
            await unlessAborted(new Promise(() => undefined), signal);
          }
          const pauseMs = await this.#heartbeat(signal);
          if (pauseMs !== undefined && !this.#hasUpdates()) await sleep(clock, pauseMs, signal);
          return true;
        } catch (error) {
          this.#reported = undefined;
          if (error instanceof Interrupted) return true;
          await this.#failed(error);
          return false;
        }
      });
    }
  }

  async #failed(error: unknown): Promise<void> {
    const known = TidemarkError.wrap(error);
    // A joining member gets GROUP_ID_NOT_FOUND in two cases. If the ID belongs to a share group, the error is
    // fatal. If a classic group cannot be converted to this protocol yet, the member must retry.
    const isOtherType = known.error === 'GROUP_ID_NOT_FOUND' && this.#epoch === JOIN_EPOCH;
    const isClassic = isOtherType && !(await this.#isShareGroup());
    if (this.#isClosed) return;
    // An existing member retries after losing its permission for a topic, because the permission may be
    // restored before the session expires. After that, the member rejoins and the error becomes fatal.
    const isRevoked = known.error === 'TOPIC_AUTHORIZATION_FAILED' && this.#epoch > JOIN_EPOCH;
    if (MEMBER_REMOVED_ERRORS.has(known.error) && !isOtherType) this.#lose(known.detail);
    else if (known.retriable || isRevoked || isClassic)
      this.#options.onEvent({ type: 'retrying', error: known });
    else this.#fail(known);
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

  /** Whether the coordinator does not know yet what the member owns or declines. */
  #hasUpdates(): boolean {
    return this.#reported?.owned !== this.#claimed().version || this.#declined?.hasNews === true;
  }

  /**
   * Returns the partitions to report as owned: the consumer's current partitions, plus assigned partitions
   * that it may start reading at any moment. An idle member does not look at each of its partitions, as long
   * as its holder returns the same array.
   */
  #claimed(): Claim {
    const [owned, target, before] = [this.#options.holder.owned(), this.#target, this.#claim];
    if (before.owned === owned && before.target === target) return before;
    const coming = subtractPartitions(target ?? [], owned);
    const partitions = coming.length === 0 ? owned : [...owned, ...coming];
    const isSame =
      partitions.length === before.partitions.length &&
      subtractPartitions(partitions, before.partitions).length === 0;
    return (this.#claim = { owned, target, partitions, version: before.version + (isSame ? 0 : 1) });
  }

  /** Sends one heartbeat, and returns the pause before the next one in ms, if it needs one. */
  async #heartbeat(signal: AbortSignal): Promise<number | undefined> {
    const { calls, clock, settings, onEvent, hosted } = this.#options;
    const epoch = this.#epoch;
    if (epoch === JOIN_EPOCH) onEvent({ type: 'joining', reason: 'the consumer has subscribed' });
    if (this.#reported === undefined) await unlessAborted(this.#subscription.ready(), signal);
    let attempts = 0;
    const sentMs = clock.monotonicMs();
    const declines = this.#declined?.report();
    const response = await calls.call(
      groupService.ConsumerGroupHeartbeat,
      // A retry sends all fields. The previous response may have been lost, and a full request makes the
      // coordinator send the whole assignment again.
      () => ({ ...this.#request(epoch, attempts++ > 0), ...this.#declineFields(declines) }),
      { timeoutMs: hosted?.sessionTimeoutMs ?? Math.max(settings.requestTimeoutMs, 2 * MAX_WAIT_MS), signal },
    );
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    this.#received(response);
    if (declines?.hasNews === true) {
      declines.confirm();
      this.#wake?.();
    }
    // A resumed member must follow its join with a full heartbeat, because only the response to that
    // heartbeat says which partitions to revoke.
    if (hosted?.resumes === true && epoch === JOIN_EPOCH) this.#reported = undefined;
    hosted?.onHeartbeat(response.assignment?.partitions);
    // A broker has thousands of members, so it saves their timers if the coordinator has done the waiting.
    const hasWaited = hosted !== undefined && clock.monotonicMs() - sentMs > response.heartbeatIntervalMs;
    return hasWaited ? undefined : response.heartbeatIntervalMs;
  }

  #request(epoch: number, isRepeated: boolean) {
    const { settings } = this.#options;
    const topics = this.#subscription.topicsToSend();
    const claim = this.#claimed();
    const reporting = { owned: claim.version, topics: topics.join() };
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
        : { partitions: claim.partitions.map(({ topic, partition }) => ({ topic, partition })) },
      ...(isFull ? { rebalanceTimeoutMs: settings.maxPollIntervalMs } : {}),
      ...(isFull && settings.remoteAssignor !== undefined ? { serverAssignor: settings.remoteAssignor } : {}),
      ...(isFull && settings.rack !== undefined ? { rackId: settings.rack } : {}),
      ...this.#hostedFields(epoch),
    };
  }

  /**
   * Returns the extra heartbeat fields of a hosted member. Only the first join replaces an existing member
   * with the same instance ID. By the time of a rejoin, the client may have moved to another broker, whose
   * member must keep the partitions.
   */
  #hostedFields(epoch: number) {
    if (this.#options.hosted === undefined) return {};
    const { sessionTimeoutMs, resumes } = this.#options.hosted;
    if (epoch !== JOIN_EPOCH) {
      const longestMs = Math.min(HOSTED_WAIT_SHARE * sessionTimeoutMs, MAX_WAIT_MS);
      const earlierMs = (this.#options.clock.monotonicMs() + longestMs) % HOSTED_STEP_MS;
      return { maxWaitMs: Math.ceil(longestMs - earlierMs) };
    }
    const takesOver = this.#identity === NO_MEMBER;
    return { sessionTimeoutMs, takesOver, resumes: takesOver && resumes, maxWaitMs: 0 };
  }

  /**
   * Every heartbeat repeats the list, because a new coordinator does not know it. The member waits for the
   * confirmation of a change, so the coordinator must not hold that response.
   */
  #declineFields(report: DeclineReport | undefined) {
    if (report === undefined) return {};
    const declinedPartitions = { partitions: report.partitions };
    return report.hasNews ? { declinedPartitions, maxWaitMs: 0 } : { declinedPartitions };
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
    // Neighbors share the name of their topic, instead of keeping a string each.
    let name = '';
    this.#target = assignment.partitions.map(({ topic, partition }) => {
      if (topic !== name) name = topic;
      return { topic: name, partition };
    });
    this.#wake?.();
  }

  async #reconcile(): Promise<void> {
    await Promise.resolve();
    while (!this.#isClosed) {
      if (this.#step.signal.aborted) this.#step = new AbortController();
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
    const assignment = this.#target ?? owned;
    const target = this.#declined?.filter(assignment) ?? assignment;
    const revoked = subtractPartitions(owned, target);
    const added = subtractPartitions(target, owned);
    if (revoked.length > 0) await holder.revoke(revoked, signal);
    else if (added.length > 0) {
      const assigned = await unlessAborted(this.#subscription.markNew(added), signal);
      await holder.assign(assigned, this.#identity.generation);
    } else {
      // Both lists have the same partitions now, so the member keeps only one.
      if (target === assignment) this.#target &&= owned;
      const expiryMs = this.#declined?.expire(assignment, this.#options.clock.monotonicMs()) ?? Infinity;
      if (this.#declined?.hasNews === true) this.#beat.abort(new Interrupted());
      await this.#quiet(signal, expiryMs);
      return;
    }
    // Send a heartbeat at once, because other members may be waiting for the partitions that this member has
    // revoked.
    if (this.#hasUpdates()) this.#beat.abort(new Interrupted());
  }

  async #recover(signal: AbortSignal): Promise<void> {
    const { holder } = this.#options;
    if (this.#lost !== undefined) {
      const reason = this.#lost;
      await holder.lose(reason);
      // Wait until the application has finished with the records of the lost partitions. If the member
      // rejoined earlier, their offsets could be committed with the new epoch.
      await holder.whenReleased(signal);
    }
    if (this.#isWaitingForApplication) await holder.whenHere(signal);
    this.#lost = undefined;
    this.#isWaitingForApplication = false;
    this.#beat.abort(new Interrupted());
  }

  /** Waits for another assignment, or until `untilMs`. */
  async #quiet(signal: AbortSignal, untilMs: number): Promise<void> {
    const { clock } = this.#options;
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    const timer =
      untilMs === Infinity
        ? undefined
        : clock.setTimer(Math.ceil(untilMs - clock.monotonicMs()), () => this.#wake?.());
    try {
      await unlessAborted(woken, signal);
    } finally {
      timer?.cancel();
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
    // A hosted member sends its current epoch, which only renews its session. RESTART_EPOCH would release the
    // partitions that the member is still revoking.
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
      // A failed leave request is tolerable: the coordinator removes the member when its session expires.
      onEvent({ type: 'retrying', error });
    }
  }

  #interrupt(): void {
    this.#declined?.clear();
    this.#beat.abort(new Interrupted());
    this.#step.abort(new Interrupted());
    this.#wake?.();
  }
}
