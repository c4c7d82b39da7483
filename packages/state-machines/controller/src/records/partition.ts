// Records about partitions.

import { listOf, nullable, uuid } from '@tidemark/codec';
import type { BrokerId, LeaderEpoch, Offset, PartitionEpoch, PartitionIndex, TopicId } from '@tidemark/core';
import {
  brokerIds,
  int32,
  int64,
  leaderId,
  leaderRecoveryState,
  lostReplica,
  repairCause,
  sortedInt32,
  type LostReplica,
} from '../field-codecs.ts';
import type { ImageDraft } from '../image/image-draft.ts';
import { missedDeletionTable } from '../image/missed-deletions.ts';
import type { PartitionImage } from '../image/partition-image.ts';
import { defineRecord, type RecordOf } from './record.ts';

const key = { topicId: uuid<TopicId>(), partition: sortedInt32<PartitionIndex>() };

const state = {
  /**
   * Eligible leader replicas (KIP-966). They left the ISR while it was below min.insync.replicas, and
   * therefore have all committed records.
   */
  elr: brokerIds,
  /**
   * The last leader, from the time when the ISR becomes empty until there is a leader again; otherwise empty.
   */
  lastKnownElr: brokerIds,
  leaderRecoveryState,
  /** Replicas of an ongoing reassignment (KIP-455). Both are empty if there is none. */
  addingReplicas: brokerIds,
  removingReplicas: brokerIds,
};

const NO_IDS: readonly BrokerId[] = [];
const unlessEmpty = (ids: readonly BrokerId[]) => (ids.length === 0 ? undefined : ids);

const lostReplicas = listOf(lostReplica);
const withLost = (lost: readonly LostReplica[] = []) => lost.length > 0 && { lostReplicas: lost };

/** Adds a partition. The partitions of a topic are added in order, without gaps. */
export const partition = defineRecord({
  type: 'partition',
  code: 8,
  key,
  fields: {
    /** Preferred leader first. */
    replicas: brokerIds,
    leader: leaderId,
    leaderEpoch: int32<LeaderEpoch>(),
    partitionEpoch: int32<PartitionEpoch>(),
  },
  /** If `isr` is absent, all replicas are in sync. The other optional fields occur only in stored images. */
  optional: { isr: brokerIds, ...state, lostReplicas, repairCause },
  apply: (draft: ImageDraft, added) => {
    const { topicId, partition: index, replicas, leader, leaderEpoch, partitionEpoch } = added;
    const partitions = draft.partitions(topicId);
    draft.check(index === partitions.length, 'a partition record out of order', {
      topicId,
      partition: index,
    });
    draft.check(replicas.length > 0, 'a partition without replicas', { topicId, partition: index });
    partitions.push({
      partition: index,
      replicas,
      isr: added.isr ?? replicas,
      leader,
      leaderEpoch,
      partitionEpoch,
      elr: added.elr ?? NO_IDS,
      lastKnownElr: added.lastKnownElr ?? NO_IDS,
      leaderRecoveryState: added.leaderRecoveryState ?? 'recovered',
      addingReplicas: added.addingReplicas ?? NO_IDS,
      removingReplicas: added.removingReplicas ?? NO_IDS,
      ...withLost(added.lostReplicas),
      ...(added.repairCause && { repairCause: added.repairCause }),
    });
    draft.parts.partitionCount++;
  },
  *storedOfTopic(now, before) {
    const topicId = (now ?? before)!.id;
    const partitions = now?.partitions ?? [];
    if (partitions === before?.partitions) return;
    for (const deleted of before?.partitions.slice(partitions.length) ?? []) {
      yield [{ topicId, partition: deleted.partition }, undefined];
    }
    for (const image of partitions) {
      if (image === before?.partitions[image.partition]) continue;
      const { partition: index, replicas, isr, leader, leaderEpoch, partitionEpoch } = image;
      const isSame = isr.length === replicas.length && isr.every((id, at) => id === replicas[at]);
      const fields = {
        replicas,
        leader,
        leaderEpoch,
        partitionEpoch,
        isr: isSame ? undefined : isr,
        elr: unlessEmpty(image.elr),
        lastKnownElr: unlessEmpty(image.lastKnownElr),
        leaderRecoveryState:
          image.leaderRecoveryState === 'recovered' ? undefined : image.leaderRecoveryState,
        addingReplicas: unlessEmpty(image.addingReplicas),
        removingReplicas: unlessEmpty(image.removingReplicas),
        lostReplicas: image.lostReplicas,
        repairCause: image.repairCause,
      };
      yield [{ topicId, partition: index }, fields];
    }
  },
});

/**
 * Changes a partition. Undefined fields stay unchanged. Replay increments the partition epoch. It also
 * increments the leader epoch if `leader` is set, even to the same leader (like Kafka's
 * PartitionChangeRecord), and raises it to `minLeaderEpoch`.
 */
export const partitionChange = defineRecord({
  type: 'partitionChange',
  code: 19,
  key,
  fields: {},
  optional: {
    replicas: brokerIds,
    isr: brokerIds,
    leader: leaderId,
    ...state,
    minLeaderEpoch: int32<LeaderEpoch>(),
    lostReplicas,
    /** Null means that the repair has ended, or that an operator has taken over the move. */
    repairCause: nullable(repairCause),
  },
  apply: (draft: ImageDraft, change, offset) => {
    const { topicId, partition: index } = change;
    const partitions = draft.partitions(topicId);
    const before = partitions[index];
    draft.check(before !== undefined, 'a change to an unknown partition', { topicId, partition: index });
    const after = applyPartitionChange(before, change);
    partitions[index] = after;
    for (const id of before.isr) {
      const broker = draft.parts.brokers.get(id);
      if (broker?.inControlledShutdown !== true || after.isr.includes(id)) continue;
      draft.putBroker({ ...broker, controlledShutdownOffset: offset });
    }
  },
});

/** The records below `beforeOffset` are deleted, but a replica may still have them. */
export const missedDeletion = defineRecord({
  type: 'missedDeletion',
  code: 90,
  key,
  fields: { beforeOffset: int64<Offset>() },
  apply: ({ parts }, { topicId, partition: index, beforeOffset }) =>
    missedDeletionTable.put(parts, { topicId, partition: index, beforeOffset }),
  stored: (now, before) =>
    missedDeletionTable
      .changes(now, before)
      .map(([{ topicId, partition: index }, after]) => [{ topicId, partition: index }, after]),
});

/** Returns the partition after a change. */
export function applyPartitionChange(
  before: PartitionImage,
  change: Omit<RecordOf<typeof partitionChange>, 'type'>,
): PartitionImage {
  const { leader, minLeaderEpoch = 0, repairCause: cause = before.repairCause } = change;
  return {
    partition: before.partition,
    replicas: change.replicas ?? before.replicas,
    isr: change.isr ?? before.isr,
    leader: leader ?? before.leader,
    leaderEpoch: Math.max(minLeaderEpoch, before.leaderEpoch + (leader === undefined ? 0 : 1)) as LeaderEpoch,
    partitionEpoch: (before.partitionEpoch + 1) as PartitionEpoch,
    elr: change.elr ?? before.elr,
    lastKnownElr: change.lastKnownElr ?? before.lastKnownElr,
    leaderRecoveryState: change.leaderRecoveryState ?? before.leaderRecoveryState,
    addingReplicas: change.addingReplicas ?? before.addingReplicas,
    removingReplicas: change.removingReplicas ?? before.removingReplicas,
    ...withLost(change.lostReplicas ?? before.lostReplicas),
    ...(cause && { repairCause: cause }),
  };
}
