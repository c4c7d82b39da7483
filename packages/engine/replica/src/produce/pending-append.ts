// The batches of a produce request for one partition on their way to the log, and the two kinds of stages
// that they pass. `stages.ts` lists the stages, and `produce.ts` runs them.

import type { Failure, LeaderEpoch, TimestampMs } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { ProducePartition, ProduceRequest } from '../requests.ts';
import type { JobAdmission } from './job-admission.ts';
import type { ProducedBatches } from './scheduled-batches.ts';

export interface PendingAppend {
  readonly request: ProduceRequest;
  /** The part of the request for this partition. */
  readonly entry: ProducePartition;
  readonly partition: Partition;
  /** The leader epoch of the partition when the request arrived. */
  readonly leaderEpoch: LeaderEpoch;
  /** When the current pass through the stages began. */
  nowMs: TimestampMs;
  /** The records of the producer. It has no batches until they are validated. */
  sent: ProducedBatches;
  /** Which features occur in at least one of the batches. The validation sets these flags. */
  readonly contains: { jobIds: boolean; recordIds: boolean; schedules: boolean; transaction: boolean };
  /**
   * The batches to append: `sent` without duplicates, and with scheduled and forwarded records moved into
   * control records. The routing stage computes them again in every pass.
   */
  stored: ProducedBatches;
  /** Set if the records have job IDs, or have waited behind a request with job IDs. */
  jobs: JobAdmission | undefined;
  /**
   * Set if records have record IDs. `repeated` holds the request indexes of the duplicates, and is computed
   * again in every pass through the stages.
   */
  recordIds: { readonly requested: readonly RequestedRecordId[]; repeated: readonly number[] } | undefined;
}

export interface RequestedRecordId {
  /** The index of the record in the request. */
  readonly index: number;
  readonly key: Uint8Array | null;
  readonly id: Uint8Array;
}

/** The indexes of the records that are dropped because of a job ID or a record ID, in ascending order. */
export function droppedRecords(
  { recordIds }: PendingAppend,
  duplicateJobs: readonly number[],
): readonly number[] {
  if (recordIds === undefined) return duplicateJobs;
  return [...duplicateJobs, ...recordIds.repeated].sort((one, other) => one - other);
}

/**
 * Returns why the batches must not be appended. It runs again after every wait, and last in the turn of the
 * append. A later stage can still reject the batches, so it must not reserve or count anything for batches
 * that it accepts.
 */
export type AppendCheck = (append: PendingAppend) => Failure | undefined;

/**
 * A stage that may wait. The append resumes in the first microtask after the promise has resolved, and begins
 * another pass at the first stage. A preparation must keep the order of a producer's appends: while one
 * waits, it makes the later ones wait behind it.
 */
export interface AppendPreparation<Outcome = unknown> {
  /** Called when the append reaches this stage, and again only if an earlier preparation has waited since. */
  prepare(append: PendingAppend): Failure | Promise<Outcome> | undefined;
  /**
   * Called instead of `prepare` in later passes, to confirm that what was prepared still holds. `outcome` is
   * set in the pass that follows this stage's own wait. It may wait again only if no later append of the
   * producer has passed this stage.
   */
  recheck(append: PendingAppend, outcome: Outcome | undefined): Failure | Promise<Outcome> | undefined;
}

export type AppendStage = AppendCheck | AppendPreparation;

/**
 * Whether the log already has the batches. A limit must let them pass, because an error would tell the
 * producer that they are not stored.
 */
export function isRetryOfStored({ partition, sent }: PendingAppend): boolean {
  return sent.batches.every((batch) => partition.log.producers.isDuplicate(batch));
}
