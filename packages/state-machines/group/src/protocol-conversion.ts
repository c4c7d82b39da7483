// Converts the groups of a shard between the classic and the consumer protocol (KIP-848).
// `consumer/migration.ts` translates their records.

import { failure } from '@tidemark/core';
import type { ClassicGroup } from './classic-group.ts';
import type { ClassicGroups } from './classic-groups.ts';
import type { ConsumerGroups } from './consumer/consumer-groups.ts';
import { JOIN_EPOCH } from './consumer/consumer-request.ts';
import { wrongGroupTypeFailure } from './consumer/member-check.ts';
import { groupDowngradeRecord, groupUpgradeRecords } from './consumer/migration.ts';
import type { GroupContext } from './group-output.ts';
import type { ConsumerHeartbeatRequest, GroupRequest } from './group-request.ts';
import { isDeletable } from './handlers/offsets.ts';
import { failPendingRequests } from './rebalance.ts';

export class ProtocolConversion {
  readonly #classic: ClassicGroups;
  readonly #consumers: ConsumerGroups;

  constructor(classic: ClassicGroups, consumers: ConsumerGroups) {
    this.#classic = classic;
    this.#consumers = consumers;
  }

  /**
   * Converts a classic group when a member joins it with the consumer protocol. An empty group takes the
   * protocol of its first member. A group with members can be converted if all of them are consumers. Returns
   * false if the request was rejected.
   */
  toConsumerProtocol(request: ConsumerHeartbeatRequest, context: GroupContext): boolean {
    const { groupId, requestId, type, memberEpoch, isShare } = request;
    const group = this.#consumers.has(groupId) ? undefined : this.#classic.find(groupId, context.time);
    if (group === undefined) return true;
    if (isShare === true) {
      context.replies.push({ type, requestId, response: wrongGroupTypeFailure(groupId, 'share') });
      return false;
    }
    if (isDeletable(group) && memberEpoch === JOIN_EPOCH) {
      if (this.#classic.stored(groupId) !== undefined)
        context.records.push({ type: 'group', groupId, value: undefined });
      else this.#classic.forget(group);
      return true;
    }
    if (memberEpoch === JOIN_EPOCH && this.#upgrade(group, context)) return true;
    const message = `Group ${groupId} uses the classic protocol.`;
    context.replies.push({ type, requestId, response: failure('GROUP_ID_NOT_FOUND', message) });
    return false;
  }

  #upgrade(group: ClassicGroup, context: GroupContext): boolean {
    const { migrationPolicy } = context.settings.consumer;
    const mayUpgrade = migrationPolicy === 'bidirectional' || migrationPolicy === 'upgrade';
    const records = mayUpgrade ? groupUpgradeRecords(group, this.#consumers.topics) : undefined;
    if (records === undefined) return false;
    const { groupId } = group;
    failPendingRequests(group, failure('REBALANCE_IN_PROGRESS'), context);
    if (this.#classic.stored(groupId) !== undefined)
      context.records.push({ type: 'group', groupId, value: undefined });
    this.#classic.forget(group);
    this.#consumers.adopt(groupId, records, context);
    return true;
  }

  /** Groups whose last member with the consumer protocol has left return to the classic one. */
  downgrade(context: GroupContext): void {
    const { migrationPolicy } = context.settings.consumer;
    const mayDowngrade = migrationPolicy === 'bidirectional' || migrationPolicy === 'downgrade';
    for (const consumers of this.#consumers.takeClassicOnly()) {
      if (!mayDowngrade) continue;
      const { groupId } = consumers;
      const record = groupDowngradeRecord(consumers, this.#consumers.topics, context.time.timestampMs);
      this.#consumers.release(groupId, context);
      context.records.push(record);
      this.#classic.startSessions(groupId, record.value, context);
    }
  }

  /**
   * A classic member can take over an empty group with the consumer protocol. Returns true if that group is
   * removed.
   */
  toClassicProtocol(
    { type, groupId }: Pick<GroupRequest, 'groupId' | 'type'>,
    context: GroupContext,
  ): boolean {
    const { isShare, members } = this.#consumers.find(groupId)!.state;
    if (type !== 'join' || isShare || members.size > 0) return false;
    context.records.push(...this.#consumers.tombstones(groupId));
    return true;
  }
}
