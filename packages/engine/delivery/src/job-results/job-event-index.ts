// Finds the events of a job in the event log of its queue, for one leadership. The events stay on disk.
//
// The index begins at the end of the log, so a caller that waits for a new job never waits for a scan. The
// earlier part is indexed when a query first needs it. Nothing is read while no query is pending.

import { decodeUtf8, encodeUtf8, isFailure, type Failure } from '@tidemark/core';
import { jobEventTypeOf, jobEventTypes, type JobEventType } from '@tidemark/queue';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { KeyIndex } from '../scan/key-index.ts';
import { scanRecords, type ScanSource } from '../scan/scan-records.ts';
import { JobActivity } from './job-activity.ts';
import { RecentAppends } from './recent-appends.ts';

/**
 * An event whose key has the same hash as the job ID. The caller must read the event to rule out a collision.
 */
export interface Candidate {
  readonly offset: number;
  readonly type: JobEventType;
}

/**
 * Called for each newly indexed event of a job. `value` is the encoded event, whose buffer may be reused
 * after the call.
 */
export type IndexListener = (event: Candidate, value: Uint8Array) => void;

export class JobEventIndex {
  readonly source: ScanSource;
  readonly activity: JobActivity;
  readonly appends: RecentAppends;
  readonly #earlier = new KeyIndex();
  readonly #recent = new KeyIndex();
  /**
   * The last stable offset when the index was created. `#recent` covers the events from there on, and
   * `#earlier` the events before it.
   */
  readonly #firstRecent: number;
  readonly #listeners = new Map<string, Set<IndexListener>>();
  #earlierEnd = 0;
  #endOffset: number;
  #updating: Promise<Failure | undefined> | undefined;
  #loading: Promise<Failure | undefined> | undefined;

  constructor(source: ScanSource) {
    this.source = source;
    this.activity = new JobActivity(source);
    this.appends = new RecentAppends(source);
    this.#firstRecent = this.#endOffset = source.partition.lastStableOffset;
  }

  /** The offset after the last indexed event. */
  get endOffset(): number {
    return this.#endOffset;
  }

  /**
   * Whether all events from `offset` on are within the index's range. If not, call `loadEarlier` before
   * `find`.
   */
  covers(offset: number): boolean {
    const from = Math.max(offset, this.#earlierEnd, this.source.partition.log.logStartOffset);
    return from >= this.#firstRecent;
  }

  /** Returns the candidate events of a job from `fromOffset` on, newest first. */
  find(id: string, fromOffset: number): Candidate[] {
    const key = encodeUtf8(id);
    const from = Math.max(fromOffset, this.source.partition.log.logStartOffset);
    const found = [...this.#recent.find(key, from), ...this.#earlier.find(key, from)];
    return found.map(({ offset, kind }) => ({ offset, type: jobEventTypes[kind]! }));
  }

  /**
   * Calls `listener` for each event of the job that `update` indexes. Returns the function that stops this.
   */
  listen(id: string, listener: IndexListener): () => void {
    const listeners = this.#listeners.get(id) ?? new Set();
    this.#listeners.set(id, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(id);
    };
  }

  /** Indexes the events that are committed now. */
  async update(): Promise<Failure | undefined> {
    const { lastStableOffset: to, log } = this.source.partition;
    for (const index of [this.#earlier, this.#recent]) index.dropBefore(log.logStartOffset);
    while (this.#endOffset < to) {
      const append = this.#updating === undefined ? this.appends.startingAt(this.#endOffset) : undefined;
      if (append !== undefined && append.endOffset <= to) {
        for (const { offset, key, value } of append.events) this.#add(this.#recent, offset, key, value);
        this.#endOffset = append.endOffset;
        continue;
      }
      this.#updating ??= this.#scan(this.#recent, this.#endOffset, to, (offset) => {
        this.#endOffset = offset;
      }).finally(() => (this.#updating = undefined));
      const failed = await this.#updating;
      if (failed !== undefined) return failed;
    }
    return undefined;
  }

  loadEarlier(): Promise<Failure | undefined> {
    this.#loading ??= this.#scan(this.#earlier, this.#earlierEnd, this.#firstRecent, (offset) => {
      this.#earlierEnd = offset;
    }).finally(() => (this.#loading = undefined));
    return this.#loading;
  }

  async #scan(
    index: KeyIndex,
    from: number,
    to: number,
    advance: (offset: number) => void,
  ): Promise<Failure | undefined> {
    const { partition } = this.source;
    const { leaderEpoch } = partition;
    const range = { selection: COMMITTED_RECORDS, from, to };
    const scanned = await scanRecords(this.source, range, { reusesBuffers: true }, (records) => {
      for (const record of records.jobs()) {
        this.#add(index, record.offset, record.key(), record.value());
        advance(record.offset + 1);
      }
      return 'continue';
    });
    if (isFailure(scanned)) return scanned;
    advance(scanned.nextOffset);
    return partition.checkLeader(leaderEpoch);
  }

  #add(index: KeyIndex, offset: number, key: Uint8Array | null, value: Uint8Array | null): void {
    const type = value === null ? undefined : jobEventTypeOf(value);
    if (key === null || type === undefined) return;
    index.add(key, offset, jobEventTypes.indexOf(type));
    if (index !== this.#recent || this.#listeners.size === 0) return;
    for (const listener of this.#listeners.get(decodeUtf8(key)) ?? []) listener({ offset, type }, value!);
  }
}
