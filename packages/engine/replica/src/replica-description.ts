// Takes a snapshot of a replica's offsets, size and role, for operators and metrics.

import type { Partition } from './partition.ts';
import type { ReplicaDescription } from './requests.ts';

export function describeReplica(partition: Partition): ReplicaDescription {
  const { localLog: log, topic, topicId, index } = partition;
  return {
    topic,
    topicId,
    partition: index,
    isLeader: partition.isLeader,
    inSync: partition.isInSync,
    leaderEpoch: partition.leaderEpoch,
    leaderEpochs: log.leaderEpochs,
    roleState: roleState(partition),
    logStartOffset: partition.log.logStartOffset,
    localLogStartOffset: log.logStartOffset,
    highWatermark: partition.highWatermark,
    lastStableOffset: partition.lastStableOffset,
    logEndOffset: log.logEndOffset,
    flushedOffset: log.flushedOffset,
    sizeBytes: log.sizeBytes,
    segmentCount: log.segmentCount,
    delayedPurges: log.delayedPurges,
    damage: partition.repair.status,
    oldestTransactionMs: log.oldestTransaction?.lastTimestamp,
  };
}

function roleState(partition: Partition): ReplicaDescription['roleState'] {
  const role = partition.leading ?? partition.following;
  switch (role?.role) {
    case undefined:
      return { role: 'changing' };
    case 'leader':
      return {
        role: 'leader',
        epochStartOffset: role.epochStartOffset,
        isIsolated: role.isIsolated,
        followers: role.followers(),
        rejection: partition.checkAppend('all'),
      };
    case 'follower':
      return { role: 'follower', leader: role.leader, state: role.state, rejection: role.rejection };
  }
}
