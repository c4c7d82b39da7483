// Keeps the jobs of a tiered queue on the disks while they hold IDs. A new leader reads them before it accepts a job with an ID, and writes must not
// depend on the object store.
//
// Contract: only local retention is held back. Followers delete what their leader has deleted.

import { Sleeper } from '@tidemark/async';
import type { ShareStateClient } from '@tidemark/coordinators';
import { isFailure, OffsetSet, type Clock, type Offset, type TopicName } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import { JOB_ID_STATE_GROUP } from '../share-partition/share-partitions.ts';
import type { JobIds } from './job-ids.ts';

export interface JobIdRetentionOptions {
  readonly clock: Clock;
  readonly states: Pick<ShareStateClient, 'committed' | 'isEmpty'>;
  readonly jobIds: Pick<JobIds, 'load'>;
  /** `share.deduplication.window.ms` of the queue. */
  readonly windowMs: (topic: TopicName) => number;
}

/** In other topics, a producer could fill the disks with one job that no group finishes. */
const applies = ({ topic, settings }: Partition, removal: RecordRemovalKind): boolean =>
  removal === 'retention' &&
  settings.tiering?.isCopyDisabled === false &&
  settings.retentionGroups.includes(topic);

export class JobIdRetention implements RetentionHolder {
  readonly name = 'jobs that hold IDs';
  readonly #options: JobIdRetentionOptions;
  readonly #sleeper: Sleeper;
  /** The last known start offset of each partition's job IDs. Only a cancellation lowers it, so an outdated one keeps all IDs. */
  readonly #startOffsets = new WeakMap<Partition, number>();

  constructor(options: JobIdRetentionOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number {
    return applies(partition, removal) ? (this.#startOffsets.get(partition) ?? from) : Infinity;
  }

  /** A job from before the window holds its ID only while it is unfinished, and then its share group keeps it. */
  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet | undefined {
    if (!applies(partition, removal)) return undefined;
    const { clock, windowMs } = this.#options;
    const windowStart = partition.localLog.firstOffsetWrittenSince(
      clock.wallMs() - windowMs(partition.topic),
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
    // The offset rises only while the IDs are loaded, and clients may have stopped using them.
    if (startOffset < highWatermark) jobIds.load(partition);
  }
}
