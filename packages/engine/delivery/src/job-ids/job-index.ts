// An in-memory map from job ID to the latest job with that ID in one partition, in insertion order. All
// methods are synchronous.

import type { HeldState } from '@tidemark/coordinators';
import type { StoredJob } from '@tidemark/replica';
import { jobIdSizeBytes, type JobIdMemoryAccount, type JobIdMemory } from './job-id-memory.ts';

export interface IndexedJob {
  readonly offset: number;
  readonly revision: number;
  /** When the job's deduplication window began, in ms since the Unix epoch. */
  readonly addedMs: number;
  readonly owner: JobIdMemoryAccount;
  /**
   * For a delayed job, the offset of the control record that schedules it, or -1 if the job is known to be in
   * `__schedules`. Undefined for all other jobs.
   */
  readonly sourceOffset: number | undefined;
  /** The producer whose open transaction contains the job. */
  transactionOf: number | undefined;
  /**
   * The offset that the high watermark must pass before the job counts as committed: the job's own offset, or
   * the offset of its transaction's commit marker.
   */
  decidedAt: number;
  isCancelled: boolean;
}

export class JobIndex {
  readonly #topic: string;
  readonly #memory: JobIdMemory;
  readonly #held: Pick<HeldState, 'resize'>;
  #sizeBytes = 0;
  readonly #jobs = new Map<string, IndexedJob>();
  /** Map from producer ID to the job IDs that its open transaction has added. */
  readonly #open = new Map<number, string[]>();
  /**
   * Jobs whose ID was taken over by a job in an open transaction. If that transaction aborts, the job returns
   * to `#jobs`, but also stays here because it is then out of offset order.
   */
  readonly #displaced = new Map<string, IndexedJob>();

  constructor(topic: string, memory: JobIdMemory, held: Pick<HeldState, 'resize'>) {
    this.#topic = topic;
    this.#memory = memory;
    this.#held = held;
  }

  get(id: string): IndexedJob | undefined {
    return this.#jobs.get(id);
  }

  /**
   * Iterates over the jobs, oldest first. The iterator is live, so it also returns jobs that are added later.
   */
  entries(): Iterator<[string, IndexedJob], undefined> {
    return this.#jobs.entries();
  }

  /**
   * The lowest offset of the jobs whose IDs an open or aborted transaction had taken over, or Infinity.
   * `entries` omits these jobs or returns them out of order.
   */
  get firstDisplacedOffset(): number {
    let first = Infinity;
    for (const { offset } of this.#displaced.values()) first = Math.min(first, offset);
    return first;
  }

  /** Returns the bytes of memory used by the job IDs in a producer's open transaction. */
  openBytes(producerId: number): number {
    return (this.#open.get(producerId) ?? []).reduce((sum, id) => sum + jobIdSizeBytes(id), 0);
  }

  /** Indexes a job under its ID, unless a job at a higher offset already has the ID. */
  add(
    { id, revision, owner, offset, source, transactionOf, formerOffset }: StoredJob,
    addedMs: number,
    isCancelled = false,
  ): void {
    const earlier = this.#jobs.get(id);
    if (earlier !== undefined && earlier.offset > offset) return;
    // Keep the newer delayed job in this race:
    // 1. Delayed job B is added to replace (debounce) delayed job A.
    // 2. A becomes due before it is cancelled, and is appended after B.
    //
    // A now has the higher offset, but its `formerOffset` shows that it is the older job.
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
      owner: this.#charge(owner, jobIdSizeBytes(id)),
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

  /** Removes the job and releases its memory. Does nothing if another job has taken over the ID. */
  delete(id: string, job: IndexedJob): void {
    if (this.#jobs.get(id) !== job) return;
    this.#jobs.delete(id);
    this.#displaced.delete(id);
    this.#charge(job.owner.name, -jobIdSizeBytes(id));
  }

  /**
   * Applies the transaction marker at `offset`. A commit confirms the producer's jobs, and an abort removes
   * them and restores the jobs that had their IDs.
   */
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

  #charge(owner: string, bytes: number): JobIdMemoryAccount {
    this.#sizeBytes += bytes;
    this.#held.resize(this.#sizeBytes);
    return this.#memory.add(this.#topic, owner, bytes);
  }

  #revert(id: string, aborted: IndexedJob): void {
    const earlier = this.#displaced.get(id);
    this.delete(id, aborted);
    if (earlier === undefined) return;
    this.#charge(earlier.owner.name, jobIdSizeBytes(id));
    this.#jobs.set(id, earlier);
    this.#displaced.set(id, earlier);
  }
}
