// An in-memory map from job ID to the latest job with that ID in one partition, in insertion order. All
// methods are synchronous.

import type { HeldState } from '@tidemark/coordinators';
import type { StoredJob } from '@tidemark/replica';
import { jobIdSizeBytes, type JobIdMemoryAccount, type JobIdMemory } from './job-id-memory.ts';

export interface IndexedJob {
  readonly offset: number;
  /** The offset at which the job was added. It is lower than `offset` if a debounced job has become due. */
  readonly addedOffset: number;
  readonly isDebounced: boolean;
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

/** A job in the log whose ID a debounced job has taken. It may finish its attempt, but gets no other one. */
export interface SupersededJob {
  readonly id: string;
  readonly job: IndexedJob;
  readonly successorOffset: number;
}

/** A user can replace only its own jobs. */
const supersedes = (newer: IndexedJob, older: IndexedJob): boolean =>
  newer.isDebounced &&
  newer.addedOffset > older.addedOffset &&
  newer.owner.name === older.owner.name &&
  (newer.transactionOf ?? older.transactionOf) === undefined &&
  older.sourceOffset === undefined &&
  !older.isCancelled;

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
  readonly #superseded = new Set<SupersededJob>();

  constructor(topic: string, memory: JobIdMemory, held: Pick<HeldState, 'resize'>) {
    this.#topic = topic;
    this.#memory = memory;
    this.#held = held;
  }

  get(id: string): IndexedJob | undefined {
    return this.#jobs.get(id);
  }

  /** These jobs stay charged until `forgetSuperseded`. */
  get superseded(): ReadonlySet<SupersededJob> {
    return this.#superseded;
  }

  /**
   * Iterates over the jobs, oldest first. The iterator is live, so it also returns jobs that are added later.
   */
  entries(): Iterator<[string, IndexedJob], undefined> {
    return this.#jobs.entries();
  }

  /**
   * The lowest offset of the jobs whose IDs a debounced job or an open or aborted transaction had taken over,
   * or Infinity. `entries` omits these jobs or returns them out of order.
   */
  get firstDisplacedOffset(): number {
    let first = Infinity;
    for (const { offset } of this.#displaced.values()) first = Math.min(first, offset);
    for (const { job } of this.#superseded) first = Math.min(first, job.offset);
    return first;
  }

  /** Returns the bytes of memory used by the job IDs in a producer's open transaction. */
  openBytes(producerId: number): number {
    return (this.#open.get(producerId) ?? []).reduce((sum, id) => sum + jobIdSizeBytes(id), 0);
  }

  /**
   * Indexes a job under its ID, unless a newer job already has the ID. Returns the older of the two jobs if
   * it is now superseded.
   */
  add(
    { id, revision, owner, offset, source, transactionOf, formerOffset, isDebounced }: StoredJob,
    addedMs: number,
    isCancelled = false,
  ): SupersededJob | undefined {
    const earlier = this.#jobs.get(id);
    const job: IndexedJob = {
      offset,
      addedOffset: formerOffset ?? offset,
      isDebounced,
      revision,
      addedMs,
      owner: this.#charge(owner, jobIdSizeBytes(id)),
      sourceOffset: source?.offset,
      transactionOf,
      decidedAt: offset,
      isCancelled,
    };
    if (earlier !== undefined && earlier.offset > offset) return this.#retire(id, job, earlier);
    // Keep the newer delayed job in this race:
    // 1. Delayed job B is added to replace (debounce) delayed job A.
    // 2. A becomes due before it is cancelled, and is appended after B.
    //
    // A now has the higher offset, but its `formerOffset` shows that it is the older job.
    if (earlier?.sourceOffset !== undefined && !earlier.isCancelled && earlier.offset > job.addedOffset)
      return this.#retire(id, job, earlier);
    this.#jobs.delete(id);
    this.#displaced.delete(id);
    this.#jobs.set(id, job);
    if (transactionOf !== undefined) {
      if (earlier !== undefined && earlier.transactionOf === undefined) this.#displaced.set(id, earlier);
      const open = this.#open.get(transactionOf);
      if (open === undefined) this.#open.set(transactionOf, [id]);
      else open.push(id);
    }
    return earlier && this.#retire(id, earlier, job);
  }

  forgetSuperseded(superseded: SupersededJob): void {
    if (this.#superseded.delete(superseded)) this.#release(superseded.id, superseded.job);
  }

  /** Removes the job and releases its memory. Does nothing if another job has taken over the ID. */
  delete(id: string, job: IndexedJob): void {
    if (this.#jobs.get(id) !== job) return;
    this.#jobs.delete(id);
    this.#displaced.delete(id);
    this.#release(id, job);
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
    for (const superseded of this.#superseded) this.forgetSuperseded(superseded);
  }

  /** Releases a job that has lost its ID to `successor`, or keeps it as superseded. */
  #retire(id: string, job: IndexedJob, successor: IndexedJob): SupersededJob | undefined {
    const superseded = supersedes(successor, job)
      ? { id, job, successorOffset: successor.offset }
      : undefined;
    if (superseded === undefined) this.#release(id, job);
    else this.#superseded.add(superseded);
    return superseded;
  }

  #release(id: string, job: IndexedJob): void {
    this.#charge(job.owner.name, -jobIdSizeBytes(id));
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
