// Decides whether the local replica may serve a read. Only consumers that name their rack (KIP-392), and the
// readers on this broker, can read from a replica that is not the leader.
//
// Contract: below its high watermark, a replica that passes has the same records as the log that the consumer
// has read so far.

import {
  failure,
  partitionName,
  type Failure,
  type IsolationLevel,
  type LeaderEpoch,
  type Offset,
} from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { ReaderLocation } from '../requests.ts';

export interface ReadPosition {
  readonly offset: Offset;
  readonly currentLeaderEpoch: LeaderEpoch | undefined;
  readonly isolationLevel: IsolationLevel | undefined;
  /** The consumer's rack and name. If this is not set, only the leader serves the read. */
  readonly location?: ReaderLocation | undefined;
  /** The leader epoch of the record before `offset`. A follower serves the read only if its log agrees. */
  readonly lastFetchedEpoch?: LeaderEpoch | undefined;
}

export function checkServingReplica(partition: Partition, position: ReadPosition): Failure | undefined {
  const { location, currentLeaderEpoch } = position;
  if (location === undefined || partition.isToLead) return partition.checkLeader(currentLeaderEpoch);
  const error = partition.checkEpoch(currentLeaderEpoch);
  if (error !== undefined) return error;
  return canFollowerServe(partition, position) ? undefined : partition.checkLeader(currentLeaderEpoch);
}

/**
 * Returns an error if the leader epoch has changed while a follower's read was waiting for the disk. The log
 * may then have been truncated and rewritten during the read.
 */
export function checkSameEpoch(partition: Partition, leaderEpoch: LeaderEpoch): Failure | undefined {
  if (partition.leaderEpoch === leaderEpoch) return undefined;
  const name = partitionName(partition.topic, partition.index);
  return failure(
    'NOT_LEADER_OR_FOLLOWER',
    `the leader of ${name} changed during the read: refresh the metadata`,
  );
}

function canFollowerServe(partition: Partition, position: ReadPosition): boolean {
  if (!hasPosition(partition, position)) return false;
  const { offset, isolationLevel, currentLeaderEpoch } = position;
  const endOffset =
    isolationLevel === 'read_committed' ? partition.lastStableOffset : partition.highWatermark;
  // Without a leader, serve only consumers that send a leader epoch. Other consumers would not notice if the
  // next leader lacks these records.
  if (!partition.hasLeader) return currentLeaderEpoch !== undefined && offset < endOffset;
  // A replica outside the ISR may still have records that an unclean election has lost. It rejoins the ISR
  // only after it has removed them.
  if (!partition.isInSync) return false;
  // While replication is interrupted, serve only the committed records that are already here. A consumer must
  // not wait here for records that will not arrive.
  return offset < endOffset || partition.following?.isInterrupted !== true;
}

function hasPosition({ log }: Partition, { offset, lastFetchedEpoch }: ReadPosition): boolean {
  if (offset < log.logStartOffset || offset > log.logEndOffset) return false;
  if (lastFetchedEpoch === undefined) return true;
  const end = log.endOffsetForEpoch(lastFetchedEpoch);
  return end?.epoch === lastFetchedEpoch && end.endOffset >= offset;
}
