// Reads a partition for a consumer that may have bindings or a filter. Used by both long polls and streaming
// fetches. Contract: a filtered outcome has only matching records. It ends where the read ended, if necessary
// with an empty batch, so that the consumer's position advances. Aborted records and transaction markers are
// removed, too.

import { totalByteLength, type Offset } from '@tidemark/core';
import { batchBaseOffset, batchLastOffset, toEmptyBatch } from '@tidemark/record';
import type { Partition } from '../partition.ts';
import type { FetchOutcome, ReaderFilter } from '../requests.ts';
import type { GroupSelectors } from '../routing/group-selectors.ts';
import type { BatchTrimmer, RecordSelector } from './batch-trimmer.ts';
import { fetchFailure, hasOnlyEmptyBatches, readPartition, type ReadRange } from './partition-read.ts';
import { fetchedBatches } from './read-batches.ts';
import { deliverableBatches } from './read-batches.ts';
import { checkServingReplica } from './serving-replica.ts';

export class FilteredReader {
  readonly #groups: GroupSelectors;
  readonly #trimmer: BatchTrimmer;

  constructor(groups: GroupSelectors, trimmer: BatchTrimmer) {
    this.#groups = groups;
    this.#trimmer = trimmer;
  }

  /** Like `readPartition`. The limits of `range` apply to the stored batches. */
  read(
    partition: Partition,
    range: ReadRange,
    filter: ReaderFilter | undefined,
  ): FetchOutcome | Promise<FetchOutcome> {
    if (filter === undefined) return readPartition(partition, range);
    const selector = () => filter.bindings ?? this.#groups.of(partition, filter.groupId);
    const before = selector();
    // Read without the buffer lease if records will be filtered, because the lease would keep the removed
    // records in memory until the response is sent.
    const reading = readPartition(partition, before === undefined ? range : { ...range, lease: undefined });
    const finish = (read: FetchOutcome): FetchOutcome | Promise<FetchOutcome> => {
      // Get the selector again, because the bindings may have changed during the read. If they were deleted
      // with the topic, use the earlier selector.
      const current = read.sizeBytes === 0 ? undefined : (selector() ?? before);
      return current === undefined ? read : this.#trim(partition, range, read, current, filter);
    };
    return reading instanceof Promise ? reading.then(finish) : finish(reading);
  }

  /**
   * Returns whether only the leader may serve this reader, which is the case for a group with bindings. A
   * follower may not yet know a binding for which the leader has accepted records, and would skip these
   * records.
   */
  needsLeader(partition: Partition, filter: ReaderFilter | undefined): boolean {
    return filter !== undefined && this.#groups.isBound(partition, filter.groupId);
  }

  async #trim(
    partition: Partition,
    range: ReadRange,
    read: FetchOutcome,
    selector: RecordSelector,
    filter: ReaderFilter,
  ): Promise<FetchOutcome> {
    const moved = this.needsLeader(partition, filter)
      ? partition.checkLeader(range.currentLeaderEpoch)
      : checkServingReplica(partition, range);
    if (moved !== undefined) return fetchFailure(read, moved, partition);
    const stored = deliverableBatches(read).map(({ part, from, to }) => part.subarray(from, to));
    const { batches, failed, workedMs } = await this.#trimmer.trim(stored, selector);
    filter.meter.charge(workedMs, Math.max(0, read.sizeBytes - totalByteLength(batches)));
    // The consumer first gets everything before a damaged batch, and the error with its next read.
    const endOffset = failed === undefined ? Infinity : batchBaseOffset(stored[failed.at]!);
    const last = [...fetchedBatches(read)].findLast((batch) => batchBaseOffset(batch) < endOffset);
    if (last === undefined) return fetchFailure(read, failed!.failure, partition);
    const hasLast = batches.length > 0 && batchBaseOffset(batches.at(-1)!) === batchBaseOffset(last);
    const parts = hasLast ? batches : [...batches, toEmptyBatch(last)];
    return {
      ...read,
      parts,
      aborted: [],
      sizeBytes: totalByteLength(parts),
      scannedBytes: read.sizeBytes,
      nextOffset: failed === undefined ? read.nextOffset : ((batchLastOffset(last) + 1) as Offset),
    };
  }
}

/** Whether a filter has removed all records of the read. */
export const isFilteredOut = (outcome: FetchOutcome): boolean =>
  outcome.scannedBytes !== undefined && hasOnlyEmptyBatches(outcome);
