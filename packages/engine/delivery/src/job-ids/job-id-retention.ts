// Keeps the jobs of a tiered queue on the disks while they hold IDs. A new leader reads them before it
// accepts a job with an ID, and writes must not depend on the object store.
//
// Contract: only local retention is held back. Followers delete what their leader has deleted.

import { Sleeper } from '@tidemark/async';
import type { ShareStateClient } from '@tidemark/coordinators';
import { isFailure, OffsetSet, wallTimeAgo, type Clock, type Offset, type TopicName } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import { JOB_ID_STATE_GROUP } from '../share-partition/share-partitions.ts';
import type { JobIds } from './job-ids.ts';

export interface JobIdRetentionOptions {
  readonly clock: Clock;
  readonly states: Pick<ShareStateClient, 'committed' | 'isEmpty'>;
  readonly jobIds: Pick<JobIds, 'load'>;
  /** Returns the deduplication window (`share.deduplication.window.ms`) of the queue that has this topic. */
  readonly windowMs: (topic: TopicName) => number;
}

/**
 * Jobs are kept only in tiered topics that are retained for the group of the same name, as a queue's topic
 * is. In other topics, a producer could fill the disks by adding one job that no group ever finishes.
 */
const applies = ({ topic, settings }: Partition, removal: RecordRemovalKind): boolean =>
  removal === 'retention' &&
  settings.tiering?.isCopyDisabled === false &&
  settings.retentionGroups.includes(topic);

export class JobIdRetention implements RetentionHolder {
  readonly name = 'jobs that hold IDs';
  readonly #options: JobIdRetentionOptions;
  readonly #sleeper: Sleeper;
  /**
   * The last known offset from which each partition's job IDs are loaded. A stale value is safe: the offset
   * only rises, except for cancellations, which add no IDs.
   */
  readonly #startOffsets = new WeakMap<Partition, number>();

  constructor(options: JobIdRetentionOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number {
    return applies(partition, removal) ? (this.#startOffsets.get(partition) ?? from) : Infinity;
  }

  /**
   * Returns the offsets within the deduplication window. Older jobs need no protection here: they hold their
   * IDs only while they are unfinished, and `ShareRetention` keeps unfinished jobs.
   */
  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet | undefined {
    if (!applies(partition, removal)) return undefined;
    const { clock, windowMs } = this.#options;
    const windowStart = partition.localLog.firstOffsetWrittenSince(
      wallTimeAgo(clock, windowMs(partition.topic)),
    );
    return OffsetSet.allFrom(Math.max(windowStart, this.#startOffsets.get(partition) ?? 0));
  }

  update(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined {
    return applies(partition, removal) ? this.#readStartOffset(partition) : undefined;
  }

  async #readStartOffset(partition: Partition): Promise<void> {
    const { states, jobIds } = this.#options;
    const { topicId, index, highWatermark, log } = partition;
    if (log.localLogStartOffset >= highWatermark) return;
    const id = { groupId: JOB_ID_STATE_GROUP, topicId, partition: index };
    const state = states.isEmpty ? undefined : await states.committed(id, this.#sleeper, 0);
    if (isFailure(state) && state.error !== 'RESOURCE_NOT_FOUND') return;
    const startOffset = state === undefined || isFailure(state) ? highWatermark : state.startOffset;
    this.#startOffsets.set(partition, startOffset);
    // The start offset advances only while the IDs are loaded. Load them here, because retention would
    // otherwise be stuck once clients stop using IDs.
    if (startOffset < highWatermark) jobIds.load(partition);
  }
}
