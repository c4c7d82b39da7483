// What the leader remembers of the jobs that it has delivered, so that their events need no read of the log.
//
// Contract: only a cache. It has at most about twice as many entries as there are locked jobs.

import type { Clock } from '@tidemark/core';
import type { SharePartition } from '@tidemark/queue';
import type { Codecs, RecordCursor, ReportLimits } from '@tidemark/record';
import { fetchedBatches, type Partition } from '@tidemark/replica';
import { checkedBatchCursor } from '../scan/scanned-records.ts';
import type { AcquiredBatches } from '../share-partition/share-leader-types.ts';
import { identifyJob, type JobIdentity } from './job-identity.ts';

export interface RunningJob {
  readonly identity: JobIdentity;
  /** The job's latest delivery. Undefined if an earlier leader delivered the job. */
  readonly delivery:
    | { readonly member: string; readonly worker: string | undefined; readonly startedMs: number }
    | undefined;
  limits?: ReportLimits;
}

const MIN_ENTRIES = 1_024;

export class RunningJobs {
  /** Whether any of the jobs so far was part of a flow. */
  hasFlows = false;
  readonly #partition: Partition;
  readonly #clock: Clock;
  readonly #codecs: Codecs;
  readonly #jobs = new Map<number, RunningJob>();
  #pruneAbove = MIN_ENTRIES;

  constructor({
    partition,
    clock,
    codecs,
  }: {
    readonly partition: Partition;
    readonly clock: Clock;
    readonly codecs: Codecs;
  }) {
    this.#partition = partition;
    this.#clock = clock;
    this.#codecs = codecs;
  }

  get(offset: number): RunningJob | undefined {
    return this.#jobs.get(offset);
  }

  delete(offset: number): void {
    this.#jobs.delete(offset);
  }

  /** Caches a running job whose record had to be read from the log, so that its next events need no read. */
  keep(offset: number, job: RunningJob): void {
    this.#jobs.set(offset, job);
  }

  delivered(batches: AcquiredBatches, member: string, worker: string | undefined): void {
    const { acquired } = batches;
    const delivery = { member, worker, startedMs: this.#clock.wallMs() };
    const cursor = checkedBatchCursor(this.#codecs);
    let next = 0;
    for (const batch of fetchedBatches(batches)) {
      cursor.load(batch, acquired[next]!.firstOffset);
      while (cursor.next()) {
        const { offset } = cursor;
        while (offset > acquired[next]!.lastOffset) if (++next === acquired.length) return;
        if (offset >= acquired[next]!.firstOffset)
          this.#jobs.set(offset, { identity: this.identify(cursor), delivery });
      }
    }
  }

  identify(record: RecordCursor): JobIdentity {
    const { topicId, index: partition } = this.#partition;
    const { offset, leaderEpoch } = record;
    const position = { topicId, partition, offset, leaderEpoch };
    const identity = identifyJob(position, record.headers(), record.timestampMs);
    this.hasFlows ||= identity.flow !== undefined;
    return identity;
  }

  /**
   * Evicts jobs that are no longer locked, once the cache has doubled in size. Call this after pending
   * outcomes are written, because their events need the entries.
   */
  prune(records: Pick<SharePartition, 'describe'>): void {
    if (this.#jobs.size <= this.#pruneAbove) return;
    for (const offset of this.#jobs.keys())
      if (records.describe(offset).state !== 'acquired') this.#jobs.delete(offset);
    this.#pruneAbove = Math.max(MIN_ENTRIES, 2 * this.#jobs.size);
  }
}
