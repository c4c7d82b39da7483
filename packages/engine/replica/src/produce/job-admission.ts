// The job IDs of one pending append: its claim, and which of its records are dropped because their ID is
// taken.

import { failure, isFailure, type Failure, type Offset } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import { readPartition } from '../fetch/partition-read.ts';
import { fetchedBatches } from '../fetch/read-batches.ts';
import type { SuccessfulAppend, Partition } from '../partition.ts';
import { readJobsInBatch, type JobRevision, type JobTransaction } from './job-batches.ts';

export interface JobIdClaimRequest {
  /** Map from the index of a record in the request to its job ID. */
  readonly ids: ReadonlyMap<number, string>;
  /** The indexes of the records that replace the job with their ID. */
  readonly replacing: ReadonlySet<number>;
  /** The revisions above 0, by the index of their record. */
  readonly revisions: ReadonlyMap<number, JobRevision>;
  readonly owner: string | undefined;
  readonly transaction: JobTransaction | undefined;
  /** The transaction completes a job of the same queue. */
  readonly isFromWorker: boolean;
  /** Monotonic time at which the claim stops waiting for other jobs with the same IDs. */
  readonly deadlineMs: number;
}

export interface JobIdClaim {
  /** The indexes of the records whose ID is taken. */
  readonly duplicates: readonly number[];
  /**
   * Call this in the turn of the append. Returns `JOB_ID_CLAIM_LOST`, or the error of `JobIdMemory.check`.
   */
  readonly check: () => Failure | undefined;
  /**
   * Set if records replace earlier jobs. Call it after the append, with the last appended offset. It cancels
   * the earlier jobs only once the append is committed, so that a crash cannot lose both a job and its
   * replacement. Resolves with the indexes of the records whose earlier job was cancelled.
   */
  readonly cancelReplaced?: ((lastOffset: number) => Promise<readonly number[]>) | undefined;
}

/**
 * Result of `JobIdClaim.check` if the claim was lost to another producer. The caller must claim the IDs
 * again.
 */
export const JOB_ID_CLAIM_LOST = failure('REQUEST_TIMED_OUT', 'another producer adds a job with the same ID');

/** Claims the IDs of one request. */
export interface JobIdClaimant {
  /**
   * Waits while other jobs with these IDs are undecided. Call it again if the claim was lost. Errors: those
   * of the leadership, REQUEST_TIMED_OUT after the deadline, and TRANSACTION_ABORTABLE if a transaction has
   * to give way to another one.
   */
  acquire(): Promise<JobIdClaim | Failure>;
  /** Call it when the request was appended or rejected. */
  release(): void;
}

/** Decides which job IDs are taken. `JobIds` in `delivery` implements it. */
export interface JobIdClaims {
  checkIds(partition: Partition, ids: Iterable<string>): Failure | undefined;
  claimant(partition: Partition, request: JobIdClaimRequest): JobIdClaimant | Failure;
}

/** The state of the job IDs of one pending append. `preparations/claim-job-ids.ts` sets its fields. */
export class JobAdmission {
  /** Monotonic time at which the claim stops waiting for other jobs with the same IDs. */
  readonly deadlineMs: number;
  /** Resolves when the request was appended or rejected. */
  readonly ended: Promise<undefined>;
  /** Map from the index of a record in the request to its job ID. */
  ids: ReadonlyMap<number, string> = new Map();
  /** The indexes of the records that `ids` leaves out, because they repeat a record ID. */
  repeated: readonly number[] = [];
  /** Undefined while there is nothing to claim. */
  claimant: JobIdClaimant | undefined;
  claim: JobIdClaim | undefined;
  #resolveEnded!: (value: undefined) => void;

  constructor(deadlineMs: number) {
    this.deadlineMs = deadlineMs;
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
  }

  /** The indexes of the records that will not be appended. */
  get duplicates(): readonly number[] {
    return this.claim?.duplicates ?? [];
  }

  releaseClaim(): void {
    this.claimant?.release();
    this.claimant = undefined;
    this.claim = undefined;
  }

  end(): void {
    this.claimant?.release();
    this.#resolveEnded(undefined);
  }

  /**
   * Resolves with the indexes of the records that were dropped from a repeated batch. Call it when the append
   * is acknowledged.
   */
  async droppedEarlier(
    partition: Partition,
    { baseOffset, lastOffset }: SuccessfulAppend,
    codecs: Codecs,
  ): Promise<readonly number[] | Failure> {
    // The response to the first attempt was lost. The log shows which records that attempt has stored, unless
    // retention has removed them.
    const { ids } = this;
    if (ids.size === 0 || baseOffset < partition.log.logStartOffset) return [];
    const absent = new Set(ids.keys());
    // Start one offset early, because the request's delayed jobs can be in a control batch just before its
    // own batch.
    for (let offset = Math.max(baseOffset - 1, partition.log.logStartOffset); offset <= lastOffset;) {
      const read = await readPartition(partition, {
        offset: offset as Offset,
        currentLeaderEpoch: undefined,
        isolationLevel: undefined,
        maxBytes: 1,
        atLeastOne: true,
      });
      if (read.failure !== undefined || read.nextOffset <= offset) {
        return failure(
          'REQUEST_TIMED_OUT',
          'the batch is stored, but cannot be read yet to tell its duplicate jobs',
        );
      }
      for (const batch of fetchedBatches(read)) {
        const jobs = readJobsInBatch(batch, codecs);
        if (isFailure(jobs)) return jobs;
        for (const job of jobs) absent.delete(job.offset - baseOffset);
      }
      offset = read.nextOffset;
    }
    return [...absent];
  }
}
