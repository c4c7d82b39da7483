// One rebalance round of a member: join with the member id from the coordinator (KIP-394), compute the
// assignment as the leader, and sync. Rejects with the first non-retriable error. `ClassicMembership` decides
// how to continue.
import { unlessAborted } from '@tidemark/async';
import { TidemarkError, MAX_TIMER_MS } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE } from '@tidemark/group';
import { errorFromDetail, groupService } from '@tidemark/grpc';
import type { JoinGroupResponseOutput } from '@tidemark/messages';
import type { GroupSettings } from '../settings/consumer-settings.ts';
import {
  assignedPartitions,
  computeAssignments,
  joinProtocols,
  subscriptionsOf,
  subscribedTopicsOf,
  type AssignedPartition,
  type PartitionOwnership,
} from './assignment.ts';
import type { CoordinatorCalls } from './coordinator-calls.ts';
import { fetchCurrentAssignment } from './current-assignment.ts';
import type { Subscription } from './subscription.ts';

export interface JoinRoundOptions {
  readonly settings: GroupSettings;
  readonly calls: CoordinatorCalls;
  readonly subscription: Subscription;
  /** The current member id, or an empty string. */
  readonly memberId: () => string;
  readonly ownership: PartitionOwnership;
  /** The coordinator has assigned a member id. */
  readonly onMemberId: (memberId: string) => void;
}

/** Extra time for join and sync beyond the rebalance timeout, as in Kafka. */
const PARKED_EXTRA_MS = 5000;

export class JoinRound {
  readonly #options: JoinRoundOptions;
  readonly #parkedMs: number;

  constructor(options: JoinRoundOptions) {
    this.#options = options;
    const { maxPollIntervalMs, requestTimeoutMs } = options.settings;
    this.#parkedMs = Math.min(MAX_TIMER_MS, Math.max(requestTimeoutMs, maxPollIntervalMs + PARKED_EXTRA_MS));
  }

  async join(reason: string, signal: AbortSignal): Promise<JoinGroupResponseOutput> {
    const { settings, calls, subscription, memberId, ownership, onMemberId } = this.#options;
    const { groupId, instanceId, clientId, sessionTimeoutMs, maxPollIntervalMs, assignors } = settings;
    const topics = subscription.topicsToSend();
    const protocols = joinProtocols(assignors, topics, ownership);
    const request = () => ({
      groupId,
      memberId: memberId(),
      groupInstanceId: instanceId ?? '',
      clientId,
      sessionTimeoutMs,
      rebalanceTimeoutMs: maxPollIntervalMs,
      protocolType: CONSUMER_PROTOCOL_TYPE,
      protocols: protocols.map(({ name, metadata }) => ({ name, metadata })),
      supportsFilters: true,
      reason,
    });
    for (;;) {
      const response = await calls.call(groupService.JoinGroup, request, {
        timeoutMs: this.#parkedMs,
        signal,
      });
      const error = errorFromDetail(response.error);
      if (error === undefined) return response;
      if (error.error !== 'MEMBER_ID_REQUIRED') throw error;
      if (response.memberId === '')
        throw new TidemarkError(
          'UNKNOWN_SERVER_ERROR',
          `${groupId}: the coordinator requires a member ID but did not send one`,
        );
      onMemberId(response.memberId);
    }
  }

  /** Returns the member's new assignment. */
  async sync(joined: JoinGroupResponseOutput, signal: AbortSignal): Promise<readonly AssignedPartition[]> {
    const { settings, calls } = this.#options;
    const { memberId, generationId, protocolType, protocolName } = joined;
    const leads = joined.leader === memberId;
    if (!leads) this.#options.subscription.follow();
    const assignments = leads ? await this.#lead(joined, signal) : [];
    const request = {
      groupId: settings.groupId,
      generationId,
      memberId,
      groupInstanceId: settings.instanceId ?? '',
      protocolType,
      protocolName,
      assignments,
    };
    const response = await calls.call(groupService.SyncGroup, () => request, {
      timeoutMs: this.#parkedMs,
      signal,
    });
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    return assignedPartitions(response.assignment);
  }

  async #lead(joined: JoinGroupResponseOutput, signal: AbortSignal) {
    const { settings, calls, subscription } = this.#options;
    const members = subscriptionsOf(joined.members);
    const { generationId, skipAssignment } = joined;
    // The leader is a returning static member. The assignment stays valid, and the leader only watches the
    // topics (KIP-814).
    const currentAssignment = skipAssignment
      ? await fetchCurrentAssignment(calls, settings.groupId, generationId, { signal })
      : undefined;
    const counts = await unlessAborted(
      subscription.lead(subscribedTopicsOf(members), currentAssignment),
      signal,
    );
    return skipAssignment
      ? []
      : computeAssignments(joined.protocolName, members, counts, subscription.newPartitions);
  }
}
