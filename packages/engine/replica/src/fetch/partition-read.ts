// Reads one partition below its high watermark, or below its last stable offset for readers of committed
// data. Used by both long polls and streaming fetches.

import {
  type BrokerId,
  type BufferLease,
  type Failure,
  failure,
  type IsolationLevel,
  type Offset,
  invariant,
  partitionName,
  TidemarkError,
} from '@tidemark/core';
import type { AbortedTransaction, ReadResult } from '@tidemark/log';
import { batchRecordCount } from '@tidemark/record';
import { checkReadable } from '../access-mode.ts';
import type { Partition } from '../partition.ts';
import type { DeferredResult, UnifiedReadOptions } from '../remote-tier.ts';
import type { FetchOutcome, PartitionAddress } from '../requests.ts';
import { fetchedBatches } from './read-batches.ts';
import { checkSameEpoch, checkServingReplica, type ReadPosition } from './serving-replica.ts';

const NO_PARTS: readonly Uint8Array[] = [];
const NONE_ABORTED: readonly AbortedTransaction[] = [];

export interface ReadRange extends ReadPosition {
  readonly maxBytes: number;
  /** Return at least one batch, even if it is larger than `maxBytes`. */
  readonly atLeastOne: boolean;
  /** The records are sent to a client, so `access.mode` applies. */
  readonly isForClient?: boolean;
  /** The read does not wait for the object store: see `FetchOutcome.download`. Default: `isForClient`. */
  readonly mayDefer?: boolean;
  /** See `UnifiedReadOptions`. */
  readonly earlierDownloads?: number;
  readonly nextNeeded?: UnifiedReadOptions['nextNeeded'];
  /** See `ReadOptions`. */
  readonly lease?: BufferLease | undefined;
}

function unreadOutcome(named: PartitionAddress, partition?: Partition): FetchOutcome {
  return {
    topic: named.topic,
    topicId: named.topicId,
    partition: named.partition,
    highWatermark: partition?.highWatermark ?? -1,
    lastStableOffset: partition?.lastStableOffset ?? -1,
    logStartOffset: partition?.log.logStartOffset ?? -1,
    leaderEpoch: partition?.leaderEpoch ?? -1,
    aborted: NONE_ABORTED,
    parts: NO_PARTS,
    sizeBytes: 0,
    nextOffset: 0 as Offset,
  };
}

/**
 * Returns a redirect to another replica. All reported offsets are -1, so that the consumer cannot conclude
 * that it has reached the end of the partition.
 */
export function redirectOutcome(named: PartitionAddress, preferredReadReplica: BrokerId): FetchOutcome {
  return { ...unreadOutcome(named), preferredReadReplica };
}

export function fetchFailure(named: PartitionAddress, failed: Failure, partition?: Partition): FetchOutcome {
  const outcome = Object.assign(unreadOutcome(named, partition), { failure: failed });
  const moved = failed.error === 'NOT_LEADER_OR_FOLLOWER' || failed.error === 'FENCED_LEADER_EPOCH';
  const leaderHint = moved ? partition?.leaderHint : undefined;
  return leaderHint === undefined ? outcome : { ...outcome, leaderHint };
}

export function emptyOutcome(
  partition: Partition,
  nextOffset: Offset,
  lastStableOffset = partition.lastStableOffset,
): FetchOutcome {
  // The fields are written out, because an object spread would take most of the time of a fetch with many
  // idle partitions.
  return {
    topic: partition.topic,
    topicId: partition.topicId,
    partition: partition.index,
    highWatermark: partition.highWatermark,
    lastStableOffset,
    logStartOffset: partition.log.logStartOffset,
    leaderEpoch: partition.leaderEpoch,
    aborted: NONE_ABORTED,
    parts: NO_PARTS,
    sizeBytes: 0,
    nextOffset,
  };
}

/**
 * Whether the reader cannot continue on this broker, because of an error or a redirect. It must learn of that
 * without delay.
 */
export function endsReading(outcome: FetchOutcome): boolean {
  return outcome.failure !== undefined || outcome.preferredReadReplica !== undefined;
}

/**
 * Offsets below this one can be read: the high watermark, or the last stable offset for readers of committed
 * data.
 */
export function readableEnd({ highWatermark, log }: Partition, isolationLevel: IsolationLevel): Offset {
  return isolationLevel === 'read_committed' ? log.lastStableOffset(highWatermark) : highWatermark;
}

/**
 * Returns a promise only if the data is not in memory. Most partitions of a fetch have nothing new, and are
 * then read in one go.
 */
export function readPartition(partition: Partition, range: ReadRange): FetchOutcome | Promise<FetchOutcome> {
  const named = { topic: partition.topic, topicId: partition.topicId, partition: partition.index };
  const error = checkServingReplica(partition, range);
  if (error !== undefined) return fetchFailure(named, error, partition);
  const writeOnly = range.isForClient === true ? checkReadable(partition) : undefined;
  // Leave the high watermark out of this outcome. If the consumer is at that offset, librdkafka would report
  // the end of the partition instead of the error.
  if (writeOnly !== undefined) return fetchFailure(named, writeOnly);
  const { highWatermark, log, leaderEpoch, isLeader } = partition;
  const lastStableOffset = log.lastStableOffset(highWatermark);
  const isCommitted = range.isolationLevel === 'read_committed';
  const endOffset = isCommitted ? lastStableOffset : highWatermark;
  // A leader that has lost contact with the controller still serves offsets below the end offset, which are
  // committed. For later offsets, the client must find the current leader. This check precedes the range
  // check, because a new leader may have the offset, and OFFSET_OUT_OF_RANGE would make the consumer reset
  // its position.
  const isolation = range.offset >= endOffset ? partition.isolation : undefined;
  if (isolation !== undefined) return fetchFailure(named, isolation, partition);
  // Offsets between the high watermark and the log end offset exist but are not readable yet.
  if (range.offset > log.logEndOffset || range.offset < log.logStartOffset) {
    const message = `offset ${range.offset} is outside the range ${log.logStartOffset} to ${highWatermark} of ${partitionName(partition.topic, partition.index)}`;
    return fetchFailure(named, failure('OFFSET_OUT_OF_RANGE', message), partition);
  }
  const empty = emptyOutcome(partition, range.offset, lastStableOffset);
  if (range.offset >= endOffset || (range.maxBytes <= 0 && !range.atLeastOne)) return empty;
  const options = {
    maxBytes: range.maxBytes,
    upTo: endOffset,
    atLeastOne: range.atLeastOne,
    lease: range.lease,
    mayDefer: range.mayDefer ?? range.isForClient,
    earlierDownloads: range.earlierDownloads,
    nextNeeded: range.nextNeeded,
  };
  const response = isCommitted ? log.readCommitted(range.offset, options) : log.read(range.offset, options);
  const outcomeOf = (read: ReadResult | DeferredResult): FetchOutcome => {
    if (!isLeader) {
      // A follower replaces a read error with one that sends the consumer to the leader. Only the leader's
      // errors may make a consumer reset its position or stop.
      const moved =
        checkSameEpoch(partition, leaderEpoch) ?? (read.ok ? undefined : partition.checkLeader(undefined));
      if (moved !== undefined) return fetchFailure(named, moved, partition);
    }
    if (!read.ok) return fetchFailure(named, partition.repair.readError(read), partition);
    if ('download' in read) return { ...empty, download: read.download };
    if ('isPostponed' in read) return { ...empty, isPostponed: true };
    const { parts, sizeBytes, nextOffset } = read;
    invariant(sizeBytes === 0 || nextOffset <= endOffset, 'a read returns only committed records', {
      name: log.name,
      nextOffset,
      endOffset,
    });
    const aborted = isCommitted && 'aborted' in read ? read.aborted : NONE_ABORTED;
    return { ...empty, parts, sizeBytes, nextOffset, aborted };
  };
  return response instanceof Promise
    ? response.then(outcomeOf, (cause: unknown) => outcomeOf(storageFailure(cause)))
    : outcomeOf(response);
}

/**
 * The size of the batches that contain these offsets, each counted once. Those that cannot be read count
 * as 0.
 */
export async function sizeOfBatchesAt(partition: Partition, offsets: readonly number[]): Promise<number> {
  let [sizeBytes, endOffset] = [0, 0];
  for (const offset of offsets.toSorted((one, other) => one - other)) {
    if (offset < endOffset) continue;
    const read = await readPartition(partition, {
      offset: offset as Offset,
      currentLeaderEpoch: undefined,
      isolationLevel: undefined,
      maxBytes: 1,
      atLeastOne: true,
    });
    // Stop after a storage error, because each further read could wait for the object store again.
    if (read.failure?.error === 'KAFKA_STORAGE_ERROR') break;
    sizeBytes += read.sizeBytes;
    endOffset = read.nextOffset;
  }
  return sizeBytes;
}

/** Whether the outcome is empty because its records have yet to come from the object store. */
export function awaitsStore({ download, isPostponed }: FetchOutcome): boolean {
  return download !== undefined || isPostponed === true;
}

/** Whether the reader could read on at once after this outcome. */
export function hasMoreToRead(outcome: FetchOutcome, isolationLevel: IsolationLevel | undefined): boolean {
  const endOffset = isolationLevel === 'read_committed' ? outcome.lastStableOffset : outcome.highWatermark;
  return !endsReading(outcome) && !awaitsStore(outcome) && outcome.nextOffset < endOffset;
}

/**
 * Whether a partition must come before the others in the next response, because it got less than it would
 * have got as the first one: its next batch did not fit, or only a rest of the response was left for it.
 * `partitionMaxBytes` is the reader's limit for the partition.
 */
export function keepsFetchPriority(
  range: ReadRange,
  partitionMaxBytes: number,
  outcome: FetchOutcome,
): boolean {
  if (range.atLeastOne || !hasMoreToRead(outcome, range.isolationLevel)) return false;
  return outcome.sizeBytes === 0 || range.maxBytes < partitionMaxBytes;
}

/** A storage error becomes the response of this read. Any other error is rethrown. */
function storageFailure(cause: unknown): Failure {
  if (cause instanceof TidemarkError) return failure(cause.error, cause.message);
  throw cause;
}

/**
 * Continues after a read that returned only batches without records, which compaction leaves behind. kafkajs
 * 2.2.4 would repeat such a fetch for ever. At the end of the log, clients get these batches, because they
 * show the next offset.
 */
export async function readPastEmptyBatches(
  partition: Partition,
  range: ReadRange,
  read: FetchOutcome,
): Promise<FetchOutcome> {
  let outcome = read;
  while (hasOnlyEmptyBatches(outcome)) {
    // Read without the buffer lease, which would keep all skipped batches in memory.
    const next = await readPartition(partition, {
      ...range,
      offset: outcome.nextOffset,
      lastFetchedEpoch: undefined,
      lease: undefined,
    });
    if (next.parts.length === 0) break;
    outcome = next;
  }
  return outcome;
}

/** Whether there are batches, all without records. */
export function hasOnlyEmptyBatches(outcome: FetchOutcome): boolean {
  const first = outcome.parts[0];
  if (first === undefined || batchRecordCount(first) > 0) return false;
  for (const batch of fetchedBatches(outcome)) if (batchRecordCount(batch) > 0) return false;
  return true;
}
