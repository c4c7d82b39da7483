// The stages of the write path, in order. The first error is the response, and a stage is not reached while
// an earlier one waits.

import type { MetadataImage } from '@tidemark/controller';
import type { Clock } from '@tidemark/core';
import { accessModeCheck } from './checks/access-mode.ts';
import { backlogLimitCheck, type BacklogAdmission } from './checks/backlog-limit.ts';
import { diskSpaceCheck } from './checks/disk-space.ts';
import { firstSequenceCheck } from './checks/first-sequence.ts';
import { leaderCheck } from './checks/leader.ts';
import { producerLimitCheck } from './checks/producer-limit.ts';
import { routingCheck } from './checks/routing.ts';
import { storageLimitCheck, type StorageLimit } from './checks/storage-limit.ts';
import type { FirstSequenceValidator } from './first-sequence-validator.ts';
import type { JobIdClaims } from './job-admission.ts';
import type { AppendStage } from './pending-append.ts';
import { checkRecordIds, type RecordIdIndexes } from './preparations/check-record-ids.ts';
import { claimJobIds } from './preparations/claim-job-ids.ts';
import { countSchedules, type ScheduleLimit } from './preparations/count-schedules.ts';
import { joinTransaction } from './preparations/join-transaction.ts';
import { validateRecords } from './preparations/validate-records.ts';
import { resendCheck } from './resent-batch.ts';
import type { TransactionVerifications } from './transaction-verifications.ts';
import type { TransactionVerifier } from './transactions.ts';
import type { UnroutableRecords } from './unroutable-records.ts';
import type { ValidationQueue } from './validation-queue.ts';
import type { RulesOptions } from './validation-rules.ts';
import type { WriteCheck } from './write-intent.ts';

/** What the features of a broker contribute to the write path. */
export interface ProduceFeatures {
  readonly storage: StorageLimit;
  readonly recordIds: RecordIdIndexes;
  readonly jobIds: JobIdClaims;
  /** Whether unroutable records can be forwarded to a topic. */
  readonly checkForwarding: WriteCheck;
  readonly schedules: ScheduleLimit;
  readonly transactions: TransactionVerifier;
  readonly backlog: BacklogAdmission;
}

export interface StageOptions extends ProduceFeatures, RulesOptions {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  /**
   * Validates costly batches without blocking the event loop. If undefined, all batches are validated
   * synchronously.
   */
  readonly validations: ValidationQueue | undefined;
  readonly unroutable: UnroutableRecords;
  readonly joins: TransactionVerifications;
  readonly firstSequences: FirstSequenceValidator;
}

export function createStages(options: StageOptions): readonly AppendStage[] {
  return [
    leaderCheck(options),
    resendCheck,
    validateRecords(options),
    // From here on, `sent` has valid batches.
    accessModeCheck,
    storageLimitCheck(options),
    diskSpaceCheck,
    producerLimitCheck,
    checkRecordIds(options),
    claimJobIds(options),
    routingCheck(options),
    // From here on, `stored` is what will be appended.
    countSchedules(options),
    // No stage after `joinTransaction` may wait. A marker could end the transaction during such a wait
    // without being noticed.
    joinTransaction(options),
    firstSequenceCheck(options),
    backlogLimitCheck(options),
  ];
}
