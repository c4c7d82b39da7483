// Claims the job IDs of the records, so that no other partition takes them before the append. A claim that
// was lost during a wait is acquired again. A record that repeats a record ID claims nothing, so the retry of
// a debounced job replaces neither its original nor a later job.
//
// Contract: a request with job IDs holds back the later requests of its producer, also those without IDs,
// until it is appended or rejected.

import { ANONYMOUS } from '@tidemark/config';
import { failure, isFailure, type Clock, type Failure } from '@tidemark/core';
import { JOB_REPLACE_HEADER } from '@tidemark/record';
import type { Partition } from '../../partition.ts';
import { JOB_ID_CLAIM_LOST, JobAdmission, type JobIdClaim, type JobIdClaims } from '../job-admission.ts';
import { requestedJobIds, withJobOwnerHeader, withoutDerivedJobIds } from '../job-batches.ts';
import type { AppendPreparation, PendingAppend } from '../pending-append.ts';
import type { RulesOptions } from '../validation-rules.ts';
import { replaceRecords } from './validate-records.ts';

interface ClaimOptions extends RulesOptions {
  readonly clock: Clock;
  readonly jobIds: JobIdClaims;
}

/**
 * The result of a wait in this stage. It is undefined after the wait for the producer's earlier requests, and
 * otherwise the result of the claim.
 */
type Outcome = JobIdClaim | Failure | undefined;

/**
 * Maximum number of job IDs per partition of a request, because they are sent to other brokers in one
 * message.
 */
const MAX_IDS = 20_000;
/**
 * How long a request waits for undecided jobs with the same IDs. This is shorter than transaction timeouts,
 * so that a transaction can still be retried.
 */
const MAX_WAIT_MS = 5_000;

export function claimJobIds(options: ClaimOptions): AppendPreparation<Outcome> {
  /** The last request of each producer that has not ended. All producers without an ID share -1. */
  const last = new Map<Partition, Map<number, JobAdmission>>();
  return {
    prepare: (append) => {
      const { request, partition, sent } = append;
      const { producerId } = sent.batches[0]!;
      const previous = last.get(partition)?.get(producerId);
      if (previous === undefined && !append.contains.jobIds) return undefined;
      const producers = last.get(partition) ?? new Map<number, JobAdmission>();
      const jobs = new JobAdmission(options.clock.monotonicMs() + Math.min(request.timeoutMs, MAX_WAIT_MS));
      append.jobs = jobs;
      last.set(partition, producers.set(producerId, jobs));
      void jobs.ended.then(() => {
        if (producers.get(producerId) === jobs) producers.delete(producerId);
        if (producers.size === 0) last.delete(partition);
      });
      return Promise.resolve(previous?.ended);
    },
    recheck: (append, outcome) => {
      const { jobs } = append;
      if (jobs === undefined) return undefined;
      if (isFailure(outcome)) return outcome;
      jobs.claim = outcome ?? jobs.claim;
      // During the wait, another attempt may have stored some of the records.
      if (!isSameList(jobs.repeated, append.recordIds?.repeated)) jobs.releaseClaim();
      if (jobs.claimant === undefined) return beginClaim(options, append, jobs);
      const failed = jobs.claim!.check();
      return failed === JOB_ID_CLAIM_LOST ? jobs.claimant.acquire() : failed;
    },
  };
}

const isSameList = (one: readonly number[], other: readonly number[] = []): boolean =>
  one.length === other.length && one.every((index, at) => index === other[at]);

/** Returns undefined if there is nothing to claim. */
function beginClaim(
  options: ClaimOptions,
  append: PendingAppend,
  jobs: JobAdmission,
): Failure | Promise<Outcome> | undefined {
  const { codecs, jobIds } = options;
  const { request, partition, sent } = append;
  const first = sent.batches[0]!;
  jobs.repeated = append.recordIds?.repeated ?? [];
  const { ids, replacing, revisions, hasOwner, hasDerivedId } = requestedJobIds(
    sent,
    codecs,
    partition.topicId,
    MAX_IDS,
    new Set(jobs.repeated),
  );
  if (hasDerivedId) {
    const bytes = withoutDerivedJobIds(sent, partition.topicId, codecs);
    return replaceRecords(options, append, bytes) ?? beginClaim(options, append, jobs);
  }
  jobs.ids = ids;
  // The retry of a stored batch needs no claim, because the log only responds with its offset. If the write
  // of the original batch fails while the retry waits in a later stage, the next pass claims the IDs.
  if (ids.size === 0 || partition.log.producers.isDuplicate(first)) return undefined;
  if (ids.size > MAX_IDS) {
    const message = `the request has more than ${MAX_IDS} job IDs for one partition: send smaller batches`;
    return failure('RECORD_LIST_TOO_LARGE', message);
  }
  if (replacing.size > 0 && first.isTransactional)
    return failure(
      'INVALID_RECORD',
      `a job in a transaction cannot replace another one: remove the header ${JOB_REPLACE_HEADER}`,
    );
  const owner = request.principal;
  const user = owner ?? ANONYMOUS;
  const invalid =
    jobIds.checkIds(partition, ids.values()) ??
    (user === ANONYMOUS && !hasOwner
      ? undefined
      : replaceRecords(options, append, withJobOwnerHeader(sent, user, codecs)));
  if (invalid !== undefined) return invalid;
  const transaction = first.isTransactional ? first : undefined;
  const claimant = jobIds.claimant(partition, {
    ids,
    replacing,
    revisions,
    owner,
    transaction,
    isFromWorker: request.sourceQueue === partition.topic,
    deadlineMs: jobs.deadlineMs,
  });
  if (isFailure(claimant)) return claimant;
  jobs.claimant = claimant;
  return claimant.acquire();
}
