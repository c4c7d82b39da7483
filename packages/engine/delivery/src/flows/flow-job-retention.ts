// Keeps DeleteRecords from removing unfinished or dead jobs that belong to a flow. A deleted job gets no
// final event, so its parent would wait forever, and a deleted parent would keep its children's results
// forever. Ordinary retention never removes such jobs anyway.
//
// Contract: records that cannot be read are not protected, because DeleteRecords is the remedy for corrupt
// records.

import type { MetadataImage } from '@tidemark/controller';
import type { ScheduleClient } from '@tidemark/coordinators';
import { isFailure, type Clock, type Offset } from '@tidemark/core';
import { JobStates } from '@tidemark/queue';
import { copyFlowHeaders, type Codecs } from '@tidemark/record';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import type { JobQueries } from '../backlog/job-queries.ts';
import type { DeadLetterIndexes } from '../dead-letters/dead-letter-indexes.ts';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { scanRecords } from '../scan/scan-records.ts';

export interface FlowJobRetentionOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly image: () => MetadataImage;
  readonly schedules: Pick<ScheduleClient, 'isUsed'>;
  readonly queries: Pick<JobQueries, 'view'>;
  readonly deadLetters: Pick<DeadLetterIndexes, 'find'>;
}

/** How long one DeleteRecords request searches for flow jobs. A retry continues where the search stopped. */
const SEARCH_MS = 3_000;
const PAGE_LETTERS = 1_000;

export class FlowJobRetention implements RetentionHolder {
  readonly name = 'jobs that may belong to unfinished flows (drain, cancel or discard those first)';
  readonly #options: FlowJobRetentionOptions;
  /**
   * Map from each leadership to the offset below which the partition is known to contain no unfinished flow
   * job.
   */
  readonly #deletableBelow = new WeakMap<object, number>();

  constructor(options: FlowJobRetentionOptions) {
    this.#options = options;
  }

  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number {
    if (this.#owningQueue(partition, removal) === undefined) return Infinity;
    return this.#deletableBelow.get(partition.leading ?? partition) ?? from;
  }

  update(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined {
    const owner = this.#owningQueue(partition, removal);
    if (owner === undefined) return undefined;
    const { leading = partition } = partition;
    const from = this.#deletableBelow.get(leading) ?? 0;
    const deadlineMs = this.#options.clock.monotonicMs() + SEARCH_MS;
    const searching =
      owner.role === 'jobs'
        ? this.#searchJobs(partition, from, deadlineMs)
        : this.#searchDead(owner.queue.name, partition, from, deadlineMs);
    return searching.then((offset) => void this.#deletableBelow.set(leading, offset));
  }

  #owningQueue({ topic }: Partition, removal: RecordRemovalKind) {
    const { image, schedules } = this.#options;
    // Every flow stores a parent in `__schedules`. If that topic was never used, no flow exists.
    const owner = removal === 'deleteRecords' && schedules.isUsed ? image().queueOwning(topic) : undefined;
    return owner?.role === 'job-events' ? undefined : owner;
  }

  async #searchJobs(partition: Partition, from: number, deadlineMs: number): Promise<number> {
    const { topic, topicId, index, highWatermark: to } = partition;
    const view = await this.#options.queries.view(topic, { topic, topicId, partition: index }, deadlineMs);
    // If the group's state cannot be read, treat all jobs as unfinished, which is the safe choice.
    const jobs = isFailure(view) ? JobStates.unread(from) : view.jobs;
    let found = Infinity;
    const range = { selection: COMMITTED_RECORDS, from: jobs.next(undefined, from), to };
    const scanned = await scanRecords({ ...this.#options, partition }, range, { deadlineMs }, (records) => {
      // Stop at an open transaction, because its records may turn out to be jobs of a flow.
      for (const { firstOffset } of records.undecided) found = Math.min(found, firstOffset);
      for (const record of records.jobs()) {
        const isInFlow = record.headerCount > 0 && copyFlowHeaders(record.headers()) !== undefined;
        if (isInFlow && jobs.describe(record.offset) !== undefined) found = Math.min(found, record.offset);
      }
      return found === Infinity ? 'continue' : 'stop';
    });
    return Math.min(found, isFailure(scanned) ? to : scanned.nextOffset);
  }

  async #searchDead(queue: string, partition: Partition, from: number, deadlineMs: number): Promise<number> {
    const { clock, deadLetters } = this.#options;
    const { topic, topicId, index, highWatermark } = partition;
    const letters = deadLetters.find(queue, { topic, topicId, partition: index });
    let fromOffset = from;
    while (!isFailure(letters) && clock.monotonicMs() < deadlineMs) {
      const page = await letters.list({ fromOffset, maxCount: PAGE_LETTERS, withContent: true, deadlineMs });
      if (isFailure(page)) return page.error === 'OFFSET_NOT_AVAILABLE' ? fromOffset : highWatermark;
      const found = page.records.find(({ headers }) => copyFlowHeaders(headers) !== undefined);
      if (found !== undefined || page.records.length === 0) return found?.offset ?? highWatermark;
      fromOffset = page.records.at(-1)!.offset + 1;
    }
    return fromOffset;
  }
}
