// Offset requests for one partition: lookup by timestamp, end of a leader epoch, and DeleteRecords.

import type { MetadataImage } from '@tidemark/controller';
import {
  type Clock,
  failure,
  type Failure,
  invariant,
  isFailure,
  isInternalTopic,
  type Offset,
  partitionName,
  TidemarkError,
} from '@tidemark/core';
import type { Partition } from './partition.ts';
import type { RemoteTier } from './remote-tier.ts';
import type { ReplicaManagerOptions } from './replica-manager-options.ts';
import type { LeadingReplica } from './replication/leading-replica.ts';
import type {
  DeleteRecordsOutcome,
  DeleteRecordsPartition,
  EpochEndOutcome,
  EpochEndPartition,
  ListOffsetsOutcome,
  ListOffsetsPartition,
  PartitionAddress,
} from './requests.ts';
import type { RetentionFloors } from './retention-floors.ts';
import type { GroupRoutes } from './routing/group-routes.ts';

/**
 * How long DeleteRecords waits for the retention floor, in ms. Short, so that the client gets the reason
 * before its own timeout.
 */
const FLOOR_WAIT_MS = 500;

const named = ({ topic, topicId, index }: Partition): PartitionAddress => ({
  topic,
  topicId,
  partition: index,
});

function highWatermarkUnknown({ topic, index }: Partition): Failure {
  const message = `${partitionName(topic, index)} has a new leader that does not know the high watermark yet: try again`;
  return failure('OFFSET_NOT_AVAILABLE', message);
}

/** A storage error becomes the response. Any other error is rethrown. */
function asFailure(cause: unknown): Failure {
  if (cause instanceof TidemarkError) return failure(cause.error, cause.message);
  throw cause;
}

/**
 * Answers a ListOffsets query. If the request names a group that is bound to the topic, the query is treated
 * as the group's reset policy, and the result is the offset at which the group starts.
 */
export async function listOffset(
  partition: Partition | Failure,
  request: ListOffsetsPartition,
  routes: GroupRoutes,
): Promise<ListOffsetsOutcome> {
  const found = await findOffset(partition, request);
  if (request.groupId === undefined || isFailure(partition) || found.offset < 0) return found;
  const route = routes.stored(partition, request.groupId);
  if (route === undefined) return found;
  return {
    ...found,
    offset: route.startOffset(found.offset),
    timestampMs: -1,
    leaderEpoch: -1,
    isBound: true,
  };
}

async function findOffset(
  partition: Partition | Failure,
  request: ListOffsetsPartition,
): Promise<ListOffsetsOutcome> {
  const nothing = { offset: -1, timestampMs: -1, leaderEpoch: -1 };
  if (isFailure(partition)) return { ...request.address, ...nothing, failure: partition };
  const error = partition.checkLeader(request.currentLeaderEpoch);
  if (error !== undefined) return { ...named(partition), ...nothing, failure: error };
  const { query } = request;
  const isStart = query.kind === 'start' || query.kind === 'local-start';
  // An isolated leader does not know what others have committed since. An outdated end offset would look like
  // data loss.
  const isolation = isStart ? undefined : partition.isolation;
  if (isolation !== undefined) return { ...named(partition), ...nothing, failure: isolation };
  // A new leader's high watermark can be lower than what consumers have read from the previous leader
  // (KIP-207).
  if (!isStart && partition.leading?.isHighWatermarkKnown === false) {
    return { ...named(partition), ...nothing, failure: highWatermarkUnknown(partition) };
  }
  // Read the high watermark after `partition.isolation`. That getter can detect the end of an isolation,
  // which can advance the high watermark.
  const { log, highWatermark, leaderEpoch } = partition;
  const endOffset =
    request.isolationLevel === 'read_committed' ? log.lastStableOffset(highWatermark) : highWatermark;
  const at = (offset: number, epoch: number = leaderEpoch): ListOffsetsOutcome => ({
    topic: partition.topic,
    topicId: partition.topicId,
    partition: partition.index,
    offset,
    timestampMs: -1,
    leaderEpoch: epoch,
  });
  const recordAt = (offset: number): ListOffsetsOutcome => at(offset, log.epochAt(offset as Offset));
  switch (query.kind) {
    case 'start':
      return at(log.logStartOffset);
    case 'end':
      return at(endOffset);
    case 'local-start':
      return recordAt(log.localLogStartOffset);
    case 'last-uploaded':
      return log.hasRemoteRecords ? recordAt(log.remoteEndOffset - 1) : at(-1, -1);
    case 'next-upload':
      return partition.settings.tiering !== undefined && log.remoteEndOffset < highWatermark
        ? recordAt(log.remoteEndOffset)
        : at(-1, -1);
    case 'max-timestamp':
    case 'timestamp': {
      const found = await (
        query.kind === 'timestamp'
          ? log.offsetForTimestamp(query.timestampMs, endOffset)
          : log.maxTimestamp(endOffset)
      ).catch(asFailure);
      // Uncommitted records are not visible to consumers, including their timestamps.
      if (found === undefined || ('offset' in found && found.offset >= endOffset))
        return { ...named(partition), ...nothing };
      if (isFailure(found)) return { ...named(partition), ...nothing, failure: found };
      return {
        ...named(partition),
        offset: found.offset,
        timestampMs: found.timestampMs,
        leaderEpoch: found.leaderEpoch,
      };
    }
  }
}

export function endOfEpoch(partition: Partition | Failure, request: EpochEndPartition): EpochEndOutcome {
  const nothing = { leaderEpoch: -1, endOffset: -1 };
  if (isFailure(partition)) return { ...request.address, ...nothing, failure: partition };
  const error = partition.checkLeader(request.currentLeaderEpoch);
  if (error !== undefined) return { ...named(partition), ...nothing, failure: error };
  const end = partition.log.endOffsetForEpoch(request.leaderEpoch);
  return end === undefined
    ? { ...named(partition), ...nothing }
    : { ...named(partition), leaderEpoch: end.epoch, endOffset: end.endOffset };
}

interface DeletionContext extends Pick<ReplicaManagerOptions, 'clock' | 'submit'> {
  readonly image: () => MetadataImage;
  readonly timeoutMs: number;
  readonly floors: RetentionFloors;
  readonly tier: RemoteTier | undefined;
}

/**
 * Resolves when the records are deleted on every in-sync replica, with at least min.insync.replicas of them.
 * Kafka instead waits for all live replicas, in sync or not, without a minimum. Deletes nothing and returns
 * OFFSET_NOT_AVAILABLE while the retention floor is lower.
 */
export async function deleteRecords(
  partition: Partition | Failure,
  request: DeleteRecordsPartition,
  context: DeletionContext,
): Promise<DeleteRecordsOutcome> {
  const { clock, timeoutMs, floors, tier } = context;
  if (isFailure(partition)) return { ...request.address, logStartOffset: -1, failure: partition };
  const error = partition.checkLeader(undefined) ?? partition.isolation;
  if (error !== undefined) return { ...named(partition), logStartOffset: -1, failure: error };
  if (isInternalTopic(partition.topic)) {
    const message = `records of ${partition.topic} can only be removed by compaction`;
    return { ...named(partition), logStartOffset: -1, failure: failure('INVALID_TOPIC_EXCEPTION', message) };
  }
  if (partition.settings.log.cleanupPolicy === 'compact') {
    const message = `${partition.topic} has cleanup.policy=compact, which keeps the last record of each key: delete a key with a tombstone, or set cleanup.policy=compact,delete, which also applies retention.ms`;
    return { ...named(partition), logStartOffset: -1, failure: failure('POLICY_VIOLATION', message) };
  }
  const leading = partition.leading!;
  const { log, highWatermark } = partition;
  const wanted = request.beforeOffset ?? leading.epochStartOffset;
  if (wanted > highWatermark && wanted <= leading.epochStartOffset) {
    // A new leader's high watermark can be behind. Earlier leaders may have committed the whole range
    // (KIP-207), so return a retriable error instead of OFFSET_OUT_OF_RANGE.
    return { ...named(partition), logStartOffset: -1, failure: highWatermarkUnknown(partition) };
  }
  const before: Offset = request.beforeOffset ?? highWatermark;
  if (before > highWatermark) {
    const message = `records below ${before} cannot be deleted: the high watermark is ${highWatermark}`;
    return { ...named(partition), logStartOffset: -1, failure: failure('OFFSET_OUT_OF_RANGE', message) };
  }
  // Give the retention holders half of the timeout to release their records. The other half remains for the
  // followers to confirm the deletion.
  const delay = before > log.logStartOffset ? floors.giveWay(partition, timeoutMs / 2) : undefined;
  if (delay !== undefined || floors.removableEnd(partition, 'deleteRecords') < before) {
    await delay;
    await floors.update(partition, 'deleteRecords');
    const floor = await floors.released(partition, before, Math.min(timeoutMs, FLOOR_WAIT_MS));
    const moved = partition.leading === leading ? undefined : failure('NOT_LEADER_OR_FOLLOWER');
    if (moved !== undefined) return { ...named(partition), logStartOffset: -1, failure: moved };
    if (floor !== undefined) {
      const message = `records below ${before} cannot be deleted yet: from offset ${floor.offset} on, ${log.name} has ${floor.holder}. Try again, or delete the records below ${floor.offset}`;
      return { ...named(partition), logStartOffset: -1, failure: failure('OFFSET_NOT_AVAILABLE', message) };
    }
  }
  const failed =
    (await deleteOnLeader(partition, before, tier)) ??
    (await goneEverywhere(leading, before, clock, timeoutMs)) ??
    (await reportIfMissed(leading, before, context));
  return failed === undefined
    ? { ...named(partition), logStartOffset: log.logStartOffset }
    : { ...named(partition), logStartOffset: -1, failure: failed };
}

async function deleteOnLeader(
  partition: Partition,
  before: Offset,
  tier: RemoteTier | undefined,
): Promise<Failure | undefined> {
  const { localLog, topicId, index, leaderEpoch, highWatermark } = partition;
  invariant(
    partition.isLeader && before <= highWatermark,
    'DeleteRecords removes only committed records, on the leader',
    { name: localLog.name, before, highWatermark },
  );
  const deleteRemote = () => tier?.deleteRecordsBefore({ topicId, partition: index }, leaderEpoch, before);
  // Delete from the remote tier first, so that a failure leaves no gap between the tiers.
  if (partition.settings.tiering !== undefined) {
    const failed = (await deleteRemote()) ?? partition.checkLeader(leaderEpoch);
    if (failed !== undefined) return failed;
  }
  const start = localLog.logStartOffset;
  // Also call this if the log already starts above `before`: that start offset may not be persisted yet, e.g.
  // because the disk was full.
  const deleted = await localLog.deleteRecordsBefore(before).catch(asFailure);
  if (localLog.logStartOffset > start) partition.logStartMoved();
  // Delete from the remote tier again, because tiering may have been switched on during the local deletion.
  return deleted.ok ? deleteRemote() : deleted;
}

async function goneEverywhere(
  leading: LeadingReplica,
  before: Offset,
  clock: Clock,
  timeoutMs: number,
): Promise<Failure | undefined> {
  const { deleted, cancel } = leading.whenDeleted(before);
  const late = new Promise<Failure>((resolve) => {
    const timer = clock.setTimer(timeoutMs, () => {
      const why =
        leading.checkCommitted()?.message ??
        `an in-sync replica did not confirm the deletion within ${timeoutMs} ms`;
      const message = `records below ${before} are deleted on the leader but may reappear after a leader change: ${why}. Repeat the deletion`;
      resolve(failure('REQUEST_TIMED_OUT', message));
    });
    void deleted.then(() => timer.cancel());
  });
  const failed = await Promise.race([deleted, late]);
  cancel();
  return failed;
}

/**
 * Reports the deletion to the controller if a replica is out of sync. That replica still has the records, and
 * would otherwise serve them while the partition has no leader.
 */
async function reportIfMissed(
  { topicId, index: partition, leaderEpoch, inSyncReplicas }: LeadingReplica,
  beforeOffset: Offset,
  { image, submit, timeoutMs }: DeletionContext,
): Promise<Failure | undefined> {
  const replicas = image().topicById(topicId)?.partitions.at(partition)?.replicas ?? [];
  if (replicas.every((id) => inSyncReplicas.includes(id))) return undefined;
  const response = await submit(
    { type: 'reportMissedDeletion', topicId, partition, leaderEpoch, beforeOffset },
    timeoutMs,
  );
  if (!isFailure(response)) return undefined;
  return failure(
    response.error === 'FENCED_LEADER_EPOCH' ? 'NOT_LEADER_OR_FOLLOWER' : 'REQUEST_TIMED_OUT',
    `records below ${beforeOffset} are deleted on the in-sync replicas, but the controller has not recorded that for the others (${response.error}): repeat the deletion`,
  );
}
