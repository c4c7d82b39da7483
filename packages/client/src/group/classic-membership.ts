// Lifecycle of a group member: join, sync, keep the assignment, rejoin on each rebalance, and leave (KIP-394,
// KIP-345, KIP-429). The consumer manages the assigned partitions as a `AssignmentHandler`.
//
// Contract: before a member joins, the application has released all records of lost partitions and, with the
// eager protocol, all records. Retriable errors are retried with backoff. Any other error ends the membership
// and is reported once.
import { Interrupted, retryUntilDone, sleeperUntil, unlessAborted } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';
import { groupService } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { GroupSettings } from '../settings/consumer-settings.ts';
import { type AssignmentHandler, revokeAll } from './assignment-handler.ts';
import { topicPartitionKey, subtractPartitions, type AssignedPartition } from './assignment.ts';
import type { CoordinatorCalls } from './coordinator-calls.ts';
import type { GroupEvent } from './group-events.ts';
import { HeartbeatSender } from './heartbeat-sender.ts';
import { JoinRound } from './join-round.ts';
import { NO_MEMBER, type MemberIdentity } from './member-identity.ts';
import type { Subscription } from './subscription.ts';

/** A member of a group, with either protocol. */
export interface GroupMembership {
  readonly identity: MemberIdentity;
  /**
   * A join is in progress. The coordinator may already be in a generation that the member does not know yet.
   */
  readonly isInRound: boolean;
  readonly isClosing: boolean;
  /** Replaces the subscription. */
  resubscribe(subscription: Subscription): void;
  /** Makes the member report its subscription to the coordinator again, because the topics have changed. */
  requestRejoin(reason: string): void;
  /** Handles an error that the coordinator returned for a heartbeat or commit of `identity`. */
  onRejected(error: TidemarkError, identity: MemberIdentity): void;
  /**
   * The application has exceeded max.poll.interval.ms. The member rejoins when the application reads again.
   */
  applicationIsLate(): void;
  /**
   * Revokes all partitions without waiting for the application to release its records, then leaves the group.
   * Without `isFinal`, a static member stays until its session ends, because it may come back. Idempotent.
   */
  close(reason: string, timeoutMs: number, isFinal?: boolean): Promise<void>;
}

export interface MembershipOptions {
  readonly settings: GroupSettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly calls: CoordinatorCalls;
  readonly subscription: Subscription;
  readonly holder: AssignmentHandler;
  readonly onEvent: (event: GroupEvent) => void;
  /** Reports an error to the application. */
  readonly onFailed: (error: TidemarkError) => void;
}

interface RoundResult {
  readonly assigned: readonly AssignedPartition[];
  /**
   * False while other members use the consumer protocol (KIP-848). The coordinator then assigns the
   * partitions.
   */
  readonly hasLeader: boolean;
}

const LOST: ReadonlySet<string> = new Set(['UNKNOWN_MEMBER_ID', 'ILLEGAL_GENERATION']);

export class ClassicMembership implements GroupMembership {
  readonly #options: MembershipOptions;
  readonly #heartbeats: HeartbeatSender;
  #subscription: Subscription;
  #identity: MemberIdentity = NO_MEMBER;
  /** Assignment of the last generation, for the sticky assignor. */
  #before: readonly TopicPartition[] = [];
  #beforeGeneration = -1;
  /** Reason for the next (re)join. Undefined if none is needed. */
  #rejoin: string | undefined = 'the consumer has subscribed';
  /** Why the member lost its partitions. Undefined once the application was notified. */
  #lost: string | undefined;
  #isInRound = false;
  #isClosed = false;
  #isWaitingForApplication = false;
  #step = new AbortController();
  #wake: (() => void) | undefined;
  readonly #life: Promise<void>;

  constructor(options: MembershipOptions) {
    this.#options = options;
    const { settings, clock, calls } = options;
    this.#subscription = options.subscription;
    this.#heartbeats = new HeartbeatSender({
      settings,
      clock,
      calls,
      onRefused: (error, identity) => this.onRejected(error, identity),
    });
    this.#life = this.#live();
  }

  get identity(): MemberIdentity {
    return this.#identity;
  }

  /**
   * A join is in progress. The coordinator may already be in a generation that the member does not know yet.
   */
  get isInRound(): boolean {
    return this.#isInRound;
  }

  get isClosing(): boolean {
    return this.#isClosed;
  }

  /** Replaces the subscription. */
  resubscribe(subscription: Subscription): void {
    this.#subscription.close();
    this.#subscription = subscription;
    if (this.#isClosed) subscription.close();
    else this.requestRejoin('the consumer has subscribed to other topics');
  }

  /** Triggers a rebalance. */
  requestRejoin(reason: string): void {
    this.#rejoin ??= reason;
    this.#wake?.();
  }

  /** Handles an error that the coordinator returned for a heartbeat or commit of `identity`. */
  onRejected(error: TidemarkError, identity: MemberIdentity): void {
    if (this.#isClosed || identity !== this.#identity) return;
    if (error.error === 'REBALANCE_IN_PROGRESS') this.requestRejoin('the group rebalances');
    else if (LOST.has(error.error)) this.#lose(error);
    else if (error.error === 'FENCED_INSTANCE_ID') this.#fail(error);
    // Rejoin after any other error. The join returns a more specific one if the problem persists.
    else this.requestRejoin(error.message);
  }

  /**
   * The application has exceeded max.poll.interval.ms. The group reassigns its partitions. The member rejoins
   * when the application reads again.
   */
  applicationIsLate(): void {
    if (this.#isClosed) return;
    const { maxPollIntervalMs, instanceId } = this.#options.settings;
    const reason = `the application has not polled for ${maxPollIntervalMs} ms (max.poll.interval.ms)`;
    this.#isWaitingForApplication = true;
    const { memberId } = this.#identity;
    // A static member stops its heartbeats instead of leaving. Its session expires unless the application
    // returns in time.
    const isStatic = instanceId !== undefined;
    this.#lose(new TidemarkError('UNKNOWN_MEMBER_ID', reason), isStatic);
    if (!isStatic && memberId !== '') void this.#leave(memberId, reason);
  }

  /**
   * Revokes all partitions without waiting for the application to release its records, then leaves the group.
   * A static member leaves only with `isFinal`. Idempotent.
   */
  async close(reason: string, timeoutMs: number, isFinal = false): Promise<void> {
    const { clock, holder, settings } = this.#options;
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#interrupt();
      this.#subscription.close();
    }
    try {
      await revokeAll(holder, this.#life, clock, timeoutMs);
    } finally {
      this.#heartbeats.stop();
    }
    const { memberId } = this.#identity;
    this.#identity = NO_MEMBER;
    const leaves = isFinal || settings.instanceId === undefined;
    if (memberId !== '' && leaves) await this.#leave(memberId, reason, timeoutMs);
  }

  async #live(): Promise<void> {
    // Let the constructor return first, so that the caller has a reference to this object.
    await Promise.resolve();
    const { clock, random, settings } = this.#options;
    let hasFailed = false;
    while (!this.#isClosed) {
      this.#step = new AbortController();
      const { signal } = this.#step;
      await retryUntilDone(sleeperUntil(clock, signal), { ...settings.retryBackoff, random }, async () => {
        try {
          await this.#turn(signal);
          hasFailed = false;
          return true;
        } catch (error) {
          if (error instanceof Interrupted || this.#isClosed) return true;
          if (!(error instanceof TidemarkError)) {
            this.#fail(new TidemarkError('UNKNOWN_SERVER_ERROR', String(error), { cause: error }));
          } else if (LOST.has(error.error)) this.#lose(error);
          else if (error.error !== 'REBALANCE_IN_PROGRESS' && !error.retriable) this.#fail(error);
          else {
            this.#rejoin ??= error.message;
            if (error.retriable) this.#options.onEvent({ type: 'retrying', error });
          }
          // A rebalance needs no backoff, unless it follows another error.
          const rejoinsAtOnce = !hasFailed && !(error instanceof TidemarkError && error.retriable);
          hasFailed = true;
          return rejoinsAtOnce;
        }
      });
    }
    if (this.#lost !== undefined) await this.#options.holder.lose(this.#lost);
  }

  /** Performs the next steps in order until one is interrupted. */
  async #turn(signal: AbortSignal): Promise<void> {
    const { holder, settings } = this.#options;
    if (this.#lost !== undefined) {
      const reason = this.#lost;
      this.#lost = undefined;
      await holder.lose(reason);
      // Wait until the application has finished with the records of the lost partitions. If the member
      // rejoined earlier, their offsets could be committed under the new generation.
      await holder.whenReleased(signal);
    }
    if (this.#isWaitingForApplication) {
      await holder.whenHere(signal);
      this.#isWaitingForApplication = false;
    }
    if (this.#rejoin === undefined) {
      await this.#quiet(signal);
      return;
    }
    await this.#prepare(signal);
    const round = await this.#round(signal);
    const owned = holder.owned();
    let added = subtractPartitions(round.assigned, owned);
    const revoked = subtractPartitions(owned, round.assigned);
    this.#before = round.assigned;
    this.#beforeGeneration = this.#identity.generation;
    if (revoked.length > 0) {
      await holder.revoke(revoked, signal);
      // Rejoin, so that the group can assign the revoked partitions to others.
      if (settings.rebalancing === 'cooperative') {
        this.requestRejoin(`it has revoked ${revoked.map(topicPartitionKey).join(', ')}`);
      }
    }
    // The group leader normally marks newly created partitions in the assignment. Without a leader, this
    // member must find them itself.
    if (!round.hasLeader && added.length > 0) {
      added = await unlessAborted(this.#subscription.markNew(added), signal);
    }
    await holder.assign(added, this.#identity.generation);
  }

  /** Revokes the partitions that the member must release before joining. */
  async #prepare(signal: AbortSignal): Promise<void> {
    const { holder, settings } = this.#options;
    const subscription = this.#subscription;
    await unlessAborted(subscription.ready(), signal);
    const owned = holder.owned();
    const topics = new Set(subscription.topics());
    const given = settings.rebalancing === 'eager' ? owned : owned.filter(({ topic }) => !topics.has(topic));
    if (given.length > 0) await holder.revoke(given, signal);
  }

  async #round(signal: AbortSignal): Promise<RoundResult> {
    const { settings, calls, holder, onEvent } = this.#options;
    onEvent({ type: 'joining', reason: this.#rejoin ?? '' });
    this.#heartbeats.stop();
    this.#isInRound = true;
    const round = new JoinRound({
      settings,
      calls,
      subscription: this.#subscription,
      memberId: () => this.#identity.memberId,
      ownership: {
        owned: holder.owned(),
        before: this.#before,
        generation: this.#beforeGeneration,
      },
      onMemberId: (memberId) => (this.#identity = { memberId, generation: this.#identity.generation }),
    });
    const reason = this.#rejoin ?? '';
    this.#rejoin = undefined;
    try {
      const joined = await round.join(reason, signal);
      const { memberId, generationId: generation, protocolName: protocol, leader } = joined;
      this.#identity = { memberId, generation };
      this.#heartbeats.start(this.#identity);
      onEvent({ type: 'joined', generation, memberId, protocol, isLeader: leader === memberId });
      return { assigned: await round.sync(joined, signal), hasLeader: leader !== '' };
    } catch (error) {
      this.#rejoin ??= reason;
      throw error;
    } finally {
      this.#isInRound = false;
    }
  }

  /** Waits until a rebalance is needed. */
  async #quiet(signal: AbortSignal): Promise<void> {
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#rejoin !== undefined) return;
    try {
      await unlessAborted(woken, signal);
    } finally {
      this.#wake = undefined;
    }
  }

  /** The member is no longer part of the generation, so its partitions are lost. */
  #lose(error: TidemarkError, keepsId = error.error === 'ILLEGAL_GENERATION'): void {
    this.#heartbeats.stop();
    this.#identity = { memberId: keepsId ? this.#identity.memberId : '', generation: -1 };
    this.#before = [];
    this.#beforeGeneration = -1;
    this.#lost = error.detail;
    this.#rejoin = error.detail;
    this.#interrupt();
  }

  #fail(error: TidemarkError): void {
    const { onEvent, onFailed } = this.#options;
    this.#heartbeats.stop();
    this.#isClosed = true;
    this.#lost = error.detail;
    // Forget the identity, so that `close` sends no LeaveGroup. If this instance was fenced, that request
    // would remove the process that replaced it.
    this.#identity = NO_MEMBER;
    this.#subscription.close();
    this.#interrupt();
    onEvent({ type: 'failed', error });
    onFailed(error);
  }

  async #leave(memberId: string, reason: string, timeoutMs?: number): Promise<void> {
    const { settings, calls, clock, onEvent } = this.#options;
    const deadlineMs = clock.monotonicMs() + Math.min(timeoutMs ?? Infinity, settings.requestTimeoutMs);
    const members = [{ memberId, groupInstanceId: settings.instanceId ?? '', reason }];
    try {
      await calls.call(groupService.LeaveGroup, () => ({ groupId: settings.groupId, members }), {
        deadlineMs,
      });
      onEvent({ type: 'left', reason });
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      // A failed LeaveGroup is tolerable: the coordinator removes the member when its session expires.
      onEvent({ type: 'retrying', error });
    }
  }

  #interrupt(): void {
    this.#step.abort(new Interrupted());
    this.#wake?.();
  }
}
