// The latest job of each ID in one partition, in the order in which they were added. Synchronous.

import type { StoredJob } from '@tidemark/replica';
import { jobIdSizeBytes, type JobIdMemoryAccount, type JobIdMemory } from './job-id-memory.ts';

export interface IndexedJob {
  readonly offset: number;
  readonly revision: number;
  /** When its window began, in ms since the Unix epoch. */
  readonly addedMs: number;
  readonly owner: JobIdMemoryAccount;
  /** Only for a delayed job: the offset of its control record, or -1 if `__schedules` is known to have accepted it. */
  readonly sourceOffset: number | undefined;
  /** The producer whose open transaction contains the job. */
  transactionOf: number | undefined;
  /** The job exists once the high watermark has passed this offset: its own, or that of its commit marker. */
  decidedAt: number;
  isCancelled: boolean;
}

export class JobIndex {
  readonly #topic: string;
  readonly #memory: JobIdMemory;
  readonly #jobs = new Map<string, IndexedJob>();
  /** The IDs in the open transaction of each producer. */
  readonly #open = new Map<number, string[]>();
  /** The jobs whose successors are in an open transaction. After its abort they are back, but out of their order. */
  readonly #displaced = new Map<string, IndexedJob>();

  constructor(topic: string, memory: JobIdMemory) {
    this.#topic = topic;
    this.#memory = memory;
  }

  get(id: string): IndexedJob | undefined {
    return this.#jobs.get(id);
  }

  /** Oldest first. The iterator also returns jobs that are added later. */
  entries(): Iterator<[string, IndexedJob], undefined> {
    return this.#jobs.entries();
  }

  /** The lowest offset of the jobs that `entries` leaves out or returns too late, or Infinity. */
  get firstDisplacedOffset(): number {
    let first = Infinity;
    for (const { offset } of this.#displaced.values()) first = Math.min(first, offset);
    return first;
  }

  /** The memory of the IDs in the open transaction of a producer. */
  openBytes(producerId: number): number {
    return (this.#open.get(producerId) ?? []).reduce((sum, id) => sum + jobIdSizeBytes(id), 0);
  }

  /** Does nothing if a later job has the ID. */
  add(
    { id, revision, owner, offset, source, transactionOf, formerOffset }: StoredJob,
    addedMs: number,
    isCancelled = false,
  ): void {
    const earlier = this.#jobs.get(id);
    if (earlier !== undefined && earlier.offset > offset) return;
    // A debounced job has become due just before it could be replaced.
    if (
      earlier?.sourceOffset !== undefined &&
      !earlier.isCancelled &&
      earlier.offset > (formerOffset ?? offset)
    )
      return;
    if (earlier !== undefined) this.delete(id, earlier);
    this.#jobs.set(id, {
      offset,
      revision,
      addedMs,
      owner: this.#memory.add(this.#topic, owner, jobIdSizeBytes(id)),
      sourceOffset: source?.offset,
      transactionOf,
      decidedAt: offset,
      isCancelled,
    });
    if (transactionOf === undefined) return;
    if (earlier !== undefined && earlier.transactionOf === undefined) this.#displaced.set(id, earlier);
    const open = this.#open.get(transactionOf);
    if (open === undefined) this.#open.set(transactionOf, [id]);
    else open.push(id);
  }

  /** Does nothing if another job has the ID by now. */
  delete(id: string, job: IndexedJob): void {
    if (this.#jobs.get(id) !== job) return;
    this.#jobs.delete(id);
    this.#displaced.delete(id);
    this.#memory.add(this.#topic, job.owner.name, -jobIdSizeBytes(id));
  }

  /** Applies the marker at `offset`. */
  endTransaction(producerId: number, isCommitted: boolean, offset: number): void {
    for (const id of this.#open.get(producerId) ?? []) {
      const job = this.#jobs.get(id);
      if (job?.transactionOf !== producerId) continue;
      job.transactionOf = undefined;
      job.decidedAt = offset;
      if (isCommitted) this.#displaced.delete(id);
      else this.#revert(id, job);
    }
    this.#open.delete(producerId);
  }

  clear(): void {
    for (const [id, job] of this.#jobs) this.delete(id, job);
  }

  #revert(id: string, aborted: IndexedJob): void {
    const earlier = this.#displaced.get(id);
    this.delete(id, aborted);
    if (earlier === undefined) return;
    this.#memory.add(this.#topic, earlier.owner.name, jobIdSizeBytes(id));
    this.#jobs.set(id, earlier);
    this.#displaced.set(id, earlier);
  }
}
