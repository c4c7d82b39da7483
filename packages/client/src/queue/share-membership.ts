// A member of a share group (KIP-932): sends heartbeats and reports the partitions that the coordinator has
// assigned.
//
// Contract: a member that the coordinator has removed joins again with a new ID. Its records may already
// belong to others.
import { retryUntilDone, sleep, sleeperUntil } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail } from '@tidemark/grpc';
import type {
  BoundTopicsOutput,
  GroupPartitionOutput,
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponseOutput,
} from '@tidemark/messages';
import type { CoordinatorCallOptions, CoordinatorCalls } from '../group/coordinator-calls.ts';
import { MEMBER_REMOVED_ERRORS, newMemberId } from '../group/member-identity.ts';
import type { QueueSettings } from '../settings/queue-settings.ts';
import type { AssignedPartition } from './share-fetcher.ts';
import { MAX_HEARTBEAT_WAIT_MS, type ShareHeartbeats } from './share-heartbeats.ts';

export interface ShareMembershipOptions {
  readonly settings: QueueSettings;
  readonly topics: readonly string[];
  /** The member joins with this ID, also after the coordinator has removed it. */
  readonly fixedMemberId?: string | undefined;
  /**
   * The ID of the worker's previous member, which is removed from the group at the start. Otherwise,
   * partitions assigned only to that member would go unread until its session expired.
   */
  readonly replacedMemberId?: string | undefined;
  readonly calls: CoordinatorCalls;
  readonly heartbeats: ShareHeartbeats;
  readonly clock: Clock;
  readonly random: () => number;
  /** Called with each new assignment, and without partitions when the group has removed the member. */
  readonly onAssigned: (memberId: string, partitions: readonly AssignedPartition[]) => void;
  /**
   * If set, the member also subscribes to the topics to which its group is bound. Called when they have
   * changed.
   */
  readonly onBoundTopics?: ((bound: BoundTopicsOutput) => void) | undefined;
  /** Called for each assigned partition when the assignment changes. A recreated topic has another ID. */
  readonly onTopic?: ((topic: string, topicId: string) => void) | undefined;
  /** Called when the membership has ended with an error that cannot be retried. */
  readonly onFailed: (error: TidemarkError) => void;
}

const UNCERTAIN_LEAVE_MS = 1_000;
const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;
const UNBOUND: BoundTopicsOutput = { topics: [], unauthorizedCount: 0 };

export class ShareMembership {
  readonly #options: ShareMembershipOptions;
  readonly #closing = new AbortController();
  readonly #loop: Promise<void>;
  #memberId: string;
  #epoch = JOIN_EPOCH;
  /**
   * Whether a heartbeat was sent. The coordinator may then have registered the member, so `close` must leave
   * the group.
   */
  #hasRequested = false;
  #bound = UNBOUND;
  /** Whether the bound topics have changed, so that the next heartbeat must send the subscription again. */
  #hasNewTopics = false;
  #assigned: readonly GroupPartitionOutput[] = [];

  constructor(options: ShareMembershipOptions) {
    this.#options = options;
    this.#memberId = options.fixedMemberId ?? newMemberId(options.random);
    this.#loop = this.#run();
    if (options.replacedMemberId !== undefined)
      void this.#leave(options.replacedMemberId, { signal: this.#closing.signal });
  }

  /** Leaves the group. Resolves when the coordinator has confirmed it, at most after `timeoutMs`. */
  async close(timeoutMs: number): Promise<void> {
    const { clock, settings } = this.#options;
    this.#closing.abort(new Error('the consumer is closing'));
    await this.#loop;
    if (!this.#hasRequested) return;
    // If the join was never answered, the coordinator may not know the member or may be unreachable. Try to
    // leave anyway, but wait only briefly.
    const limitMs = this.#epoch === JOIN_EPOCH ? UNCERTAIN_LEAVE_MS : settings.requestTimeoutMs;
    const deadlineMs = clock.monotonicMs() + Math.min(timeoutMs, limitMs);
    await this.#leave(this.#memberId, { deadlineMs });
  }

  async #leave(memberId: string, options: CoordinatorCallOptions): Promise<void> {
    const request = { groupId: this.#options.settings.groupId, memberId, memberEpoch: LEAVE_EPOCH };
    try {
      await this.#call(() => request, options);
    } catch (error) {
      // Ignore a failure to leave. The coordinator removes the member anyway when its session expires.
      if (!(error instanceof TidemarkError) && options.signal?.aborted !== true) throw error;
    }
  }

  async #run(): Promise<void> {
    const { clock, random, settings, onAssigned, onFailed } = this.#options;
    const { signal } = this.#closing;
    const beat = async (): Promise<'alive' | 'ended' | false> => {
      try {
        await sleep(clock, await this.#heartbeat(signal), signal);
        return 'alive';
      } catch (error) {
        if (signal.aborted) return 'ended';
        const known = TidemarkError.wrap(error);
        // Joining creates a missing group, so GROUP_ID_NOT_FOUND on a join means that the ID belongs to a
        // group of another type.
        const isOtherType = known.error === 'GROUP_ID_NOT_FOUND' && this.#epoch === JOIN_EPOCH;
        this.#epoch = JOIN_EPOCH;
        this.#hasRequested = false;
        if (!MEMBER_REMOVED_ERRORS.has(known.error) || isOtherType) {
          onFailed(known);
          return 'ended';
        }
        this.#memberId = this.#options.fixedMemberId ?? newMemberId(random);
        this.#bound = UNBOUND;
        this.#assigned = [];
        onAssigned(this.#memberId, []);
        return false;
      }
    };
    const policy = { ...settings.retryBackoff, random };
    while ((await retryUntilDone(sleeperUntil(clock, signal), policy, beat)) === 'alive');
  }

  /** Sends one heartbeat, retrying transient errors. Returns the pause before the next heartbeat, in ms. */
  async #heartbeat(signal: AbortSignal): Promise<number> {
    const { heartbeats, settings, topics, onBoundTopics } = this.#options;
    const names = [...new Set([...topics, ...this.#bound.topics.map(({ topic }) => topic)])];
    let attempts = 0;
    this.#hasRequested = true;
    const response = await this.#call(
      () => ({
        groupId: settings.groupId,
        memberId: this.#memberId,
        memberEpoch: this.#epoch,
        clientId: settings.clientId,
        // A joining member uses the full wait, because the aligned wait could end before its first assignment
        // is ready.
        maxWaitMs: this.#epoch === JOIN_EPOCH ? MAX_HEARTBEAT_WAIT_MS : heartbeats.waitMs,
        // Also send the subscription on a retry. That makes the coordinator repeat the whole assignment,
        // which a lost response may have contained.
        subscribedTopics:
          this.#epoch === JOIN_EPOCH || this.#hasNewTopics || attempts++ > 0 ? { names } : null,
        knownBoundTopics: onBoundTopics === undefined ? null : this.#bound,
      }),
      { timeoutMs: Math.max(settings.requestTimeoutMs, 2 * MAX_HEARTBEAT_WAIT_MS), signal },
    );
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    this.#received(response);
    return this.#hasNewTopics ? 0 : heartbeats.pauseMs(response.heartbeatIntervalMs);
  }

  #call(
    request: () => ShareGroupHeartbeatRequest,
    options: CoordinatorCallOptions,
  ): Promise<ShareGroupHeartbeatResponseOutput> {
    const { calls, heartbeats } = this.#options;
    return calls.callWith((address, attempt) => heartbeats.send(address, request(), attempt), options);
  }

  #received({ memberEpoch, assignment, boundTopics }: ShareGroupHeartbeatResponseOutput): void {
    const { topics, onAssigned, onBoundTopics, onTopic } = this.#options;
    this.#epoch = memberEpoch;
    this.#hasNewTopics = boundTopics !== null;
    if (assignment === null && boundTopics === null) return;
    this.#assigned = assignment?.partitions ?? this.#assigned;
    this.#bound = boundTopics ?? this.#bound;
    if (boundTopics !== null) onBoundTopics?.(boundTopics);
    // Match bound topics by ID. Subscriptions are by name, so the coordinator also assigns a recreated topic,
    // to which the group is not bound.
    const boundIds = new Set(this.#bound.topics.map(({ topicId }) => topicId));
    const partitions = this.#assigned.flatMap(({ topic, topicId, partition }): AssignedPartition[] => {
      if (topics.includes(topic)) return [{ topic, partition }];
      return boundIds.has(topicId) ? [{ topic, topicId, partition }] : [];
    });
    onAssigned(this.#memberId, partitions);
    for (const { topic, topicId } of this.#assigned) onTopic?.(topic, topicId);
  }
}
