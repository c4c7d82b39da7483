// The part of the write path for requests with job IDs: it drops the records whose ID is taken, and reports which ones these were.
//
// Contract: the requests of a producer for a partition are appended in the order of their arrival, also those without IDs.

import { ANONYMOUS } from '@tidemark/config';
import { failure, isFailure, type Clock, type Failure, type Offset } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import { fetchedBatches, readPartition } from '../fetch/partition-read.ts';
import type { SuccessfulAppend, Partition } from '../partition.ts';
import type { ProduceRequest } from '../requests.ts';
import {
  readJobsInBatch,
  requestedJobIds,
  withJobOwnerHeader,
  type PartitionBatches,
  type JobTransaction,
} from './job-batches.ts';

export interface JobIdClaimRequest {
  /** By the index of their record in the request. */
  readonly ids: ReadonlyMap<number, string>;
  readonly owner: string | undefined;
  readonly transaction: JobTransaction | undefined;
  /** On the monotonic clock. */
  readonly deadlineMs: number;
}

export interface JobIdClaim {
  /** The indexes of the records whose ID is taken. */
  readonly duplicates: readonly number[];
  /** Call this in the turn of the append. Returns `JOB_ID_CLAIM_LOST`, or the error of `JobIdMemory.check`. */
  readonly check: () => Failure | undefined;
}

/** The IDs have to be claimed again. */
export const JOB_ID_CLAIM_LOST = failure('REQUEST_TIMED_OUT', 'another producer adds a job with the same ID');

/** Decides which job IDs are taken. `JobIds` in `coordinators` implements it, and documents the errors. */
export interface JobIdClaims {
  checkIds(partition: Partition, ids: Iterable<string>): Failure | undefined;
  claim<T>(
    partition: Partition,
    request: JobIdClaimRequest,
    append: (claim: JobIdClaim) => Promise<T | Failure>,
  ): Promise<T | Failure>;
}

export interface JobAdmissionOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly jobIds: JobIdClaims;
}

/** A request whose turn it is. */
export interface AdmittedJobs extends JobIdClaim {
  /** Its batches with the owners of the jobs. */
  readonly bytes: Uint8Array;
  /** Resolves with the indexes of the records that were dropped. Call it when the append is acknowledged. */
  readonly dropped: (appended: SuccessfulAppend) => Promise<readonly number[] | Failure>;
}

/** The IDs of a request are sent to other brokers in one message. */
const MAX_IDS = 20_000;
/** How long a request waits for other jobs with its IDs. Shorter than the timeouts of transactions, so that these can be repeated. */
const MAX_WAIT_MS = 5_000;

export class JobAdmission {
  readonly #options: JobAdmissionOptions;
  /** The last request of each producer that is not appended yet. All producers without an ID share -1. */
  readonly #last = new Map<Partition, Map<number, Promise<unknown>>>();

  constructor(options: JobAdmissionOptions) {
    this.#options = options;
  }

  /** Whether the batches have to go through `admit`. */
  isNeeded(partition: Partition, batches: PartitionBatches['batches']): boolean {
    if (this.#last.get(partition)?.has(batches[0]!.producerId) === true) return true;
    return batches.some(({ hasJobId }) => hasJobId);
  }

  /** Calls `append` when it is the turn of the request. See `JobIds.claim`. */
  admit<T>(
    partition: Partition,
    request: PartitionBatches,
    production: ProduceRequest,
    append: (jobs: AdmittedJobs) => Promise<T | Failure>,
  ): Promise<T | Failure> {
    const { producerId } = request.batches[0]!;
    const deadlineMs = this.#options.clock.monotonicMs() + Math.min(production.timeoutMs, MAX_WAIT_MS);
    const producers = this.#last.get(partition) ?? new Map<number, Promise<unknown>>();
    const result = Promise.resolve(producers.get(producerId))
      .then(() => this.#admit(partition, request, production.principal, deadlineMs, append))
      .finally(() => {
        if (producers.get(producerId) === result) producers.delete(producerId);
        if (producers.size === 0) this.#last.delete(partition);
      });
    this.#last.set(partition, producers.set(producerId, result));
    return result;
  }

  async #admit<T>(
    partition: Partition,
    request: PartitionBatches,
    owner: string | undefined,
    deadlineMs: number,
    append: (jobs: AdmittedJobs) => Promise<T | Failure>,
  ): Promise<T | Failure> {
    const { codecs, jobIds } = this.#options;
    const first = request.batches[0]!;
    const { ids, hasOwner } = requestedJobIds(request, codecs, MAX_IDS);
    const admitted = ({ duplicates, check }: JobIdClaim, bytes: Uint8Array): Promise<T | Failure> =>
      append({
        bytes,
        duplicates,
        check,
        dropped: async (appended) =>
          appended.duplicate ? this.#droppedEarlier(partition, ids, appended) : duplicates,
      });
    if (ids.size === 0) return admitted({ duplicates: [], check: () => undefined }, request.bytes);
    // The log responds to a repeated batch with its offset, unless the write of the first one fails in the meantime.
    const check = (): Failure | undefined =>
      partition.log.producers.isDuplicate(first) ? undefined : JOB_ID_CLAIM_LOST;
    if (check() === undefined) return admitted({ duplicates: [], check }, request.bytes);
    if (ids.size > MAX_IDS) {
      return failure(
        'RECORD_LIST_TOO_LARGE',
        `the request has more than ${MAX_IDS} job IDs for one partition: send smaller batches`,
      );
    }
    const invalid = jobIds.checkIds(partition, ids.values());
    if (invalid !== undefined) return invalid;
    const user = owner ?? ANONYMOUS;
    const bytes = user === ANONYMOUS && !hasOwner ? request.bytes : withJobOwnerHeader(request, user, codecs);
    const transaction = first.isTransactional ? first : undefined;
    return jobIds.claim(partition, { ids, owner, transaction, deadlineMs }, (claim) =>
      admitted(claim, bytes),
    );
  }

  /** The response to the first attempt was lost. The log shows which records that attempt has stored. */
  async #droppedEarlier(
    partition: Partition,
    ids: ReadonlyMap<number, string>,
    { baseOffset, lastOffset }: SuccessfulAppend,
  ): Promise<readonly number[] | Failure> {
    // Retention has removed the evidence.
    if (ids.size === 0 || baseOffset < partition.log.logStartOffset) return [];
    const absent = new Set(ids.keys());
    // Delayed jobs can be in the batch before.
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
        const jobs = readJobsInBatch(batch, this.#options.codecs);
        if (isFailure(jobs)) return jobs;
        for (const job of jobs) absent.delete(job.offset - baseOffset);
      }
      offset = read.nextOffset;
    }
    return [...absent];
  }
}
