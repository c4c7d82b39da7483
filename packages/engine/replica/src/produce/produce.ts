// The leader's write path: validate, append, wait for the acknowledgement that `acks` requires. All appends of a request happen
// synchronously inside the call, so requests are appended in call order. Only the waiting is asynchronous. The exception are the first
// batches of a transaction, which wait until their partition has joined it (see `transaction-verifications.ts`), some scheduled records
// (see `schedule/schedule-admission.ts`), jobs with IDs (see `job-ids/job-admission.ts`), and large compressed batches
// (see `validation-queue.ts`).

import type { MetadataImage } from '@tidemark/controller';
import {
  type Clock,
  failure,
  type Failure,
  isFailure,
  isInternalTopic,
  type Offset,
  partitionName,
  TidemarkError,
  type TopicName,
} from '@tidemark/core';
import {
  correctTimestamps,
  validateBatches,
  type Codecs,
  type HeaderRule,
  SCHEDULE_HEADER_PREFIX,
  type ValidatedBatch,
  type ValidationRules,
} from '@tidemark/record';
import { checkWritable } from '../access-mode.ts';
import { offsetAfter, type SuccessfulAppend, type Partition } from '../partition.ts';
import type { ProduceStage, ReplicaObserver } from '../replica-observer.ts';
import type {
  AcksLevel,
  PartitionAddress,
  ProduceOutcome,
  ProducePartition,
  ProduceRequest,
} from '../requests.ts';
import type { TopicSettings } from '../topic-settings.ts';
import type { AppendedRange } from './append-times.ts';
import type { BacklogAdmission } from './backlog-admission.ts';
import type { FirstSequenceValidator } from './first-sequence-validator.ts';
import { type AdmittedJobs, type JobAdmission, JOB_ID_CLAIM_LOST } from './job-admission.ts';
import { withoutRecords, type PartitionBatches } from './job-batches.ts';
import { stageScheduledBatches, type ProducedBatches } from './scheduled-batches.ts';
import { checkStorage, type StorageLimit } from './storage-limit.ts';
import type { TransactionVerifications } from './transaction-verifications.ts';
import type { UnroutableRecords } from './unroutable-records.ts';
import type { ValidationQueue, ValidationResult } from './validation-queue.ts';

export interface ProduceLimits {
  /** Maximum decompressed size of a batch, in bytes. Limits the cost of validating a compressed batch. */
  readonly maxInflatedBatchBytes: number;
  /** Maximum number of batches per partition in one request. */
  readonly maxBatchesPerPartition: number;
}

export interface PendingProduce {
  /** One outcome per partition, in request order. Resolves when `acks` is satisfied or has failed. */
  readonly outcomes: Promise<readonly ProduceOutcome[]>;
  /** Resolves when the request's bytes are no longer needed. The caller keeps them valid until then. Never rejects. */
  readonly released: Promise<void>;
}

interface Attempt {
  readonly partition: Partition;
  readonly appended: SuccessfulAppend;
  /** See `ProducedBatches`. */
  readonly shift: number | undefined;
  /** Resolves with undefined when acknowledged, or with the error. */
  readonly acknowledged: Promise<Failure | undefined>;
  /** See `AppendReceipt`. Set when the batches are acknowledged. */
  duplicateJobs?: readonly number[];
}

type Attempted = Attempt | ProduceOutcome;

const NOTHING = Promise.resolve();

/** Takes over the scheduled records of produce requests. */
export interface ScheduledRecordSink {
  /**
   * Called for every request, with its first batch and the number of its scheduled records. Returns undefined if it can be appended now. After
   * a promise, call again without `mayWait`. Requests of a producer resume in the order of their arrival.
   */
  admit(
    partition: Partition,
    first: ValidatedBatch,
    count: number,
    mayWait: boolean,
    owner: string | undefined,
  ): Failure | Promise<void> | undefined;
  /** Called right after scheduled records were appended. Not for a repeated batch. The write may still fail. */
  appended(partition: Partition, range: AppendedRange, count: number): void;
}

export class ProducePath {
  readonly #find: (address: PartitionAddress) => Partition | Failure;
  readonly #clock: Clock;
  readonly #codecs: Codecs;
  readonly #image: () => MetadataImage;
  readonly #limits: ProduceLimits;
  readonly #joins: TransactionVerifications;
  readonly #observer: ReplicaObserver | undefined;
  readonly #firstSequences: FirstSequenceValidator;
  readonly #validations: ValidationQueue | undefined;
  /** Without it, scheduled records are ordinary ones. */
  schedules: ScheduledRecordSink | undefined;
  storageLimit: StorageLimit | undefined;
  /** Without it, job IDs are ordinary headers. */
  jobAdmission: JobAdmission | undefined;
  /** Without it, all records are stored. */
  unroutable: UnroutableRecords | undefined;
  /** Without it, backlogs have no limit. */
  backlogAdmission: BacklogAdmission | undefined;

  constructor(
    find: (address: PartitionAddress) => Partition | Failure,
    clock: Clock,
    codecs: Codecs,
    image: () => MetadataImage,
    limits: ProduceLimits,
    joins: TransactionVerifications,
    firstSequences: FirstSequenceValidator,
    observer?: ReplicaObserver,
    validations?: ValidationQueue,
  ) {
    this.#find = find;
    this.#clock = clock;
    this.#codecs = codecs;
    this.#image = image;
    this.#limits = limits;
    this.#joins = joins;
    this.#firstSequences = firstSequences;
    this.#observer = observer;
    this.#validations = validations;
  }

  produce(request: ProduceRequest): PendingProduce {
    const nowMs = this.#clock.wallMs();
    const attempts = request.partitions.map((each) => this.#attempt(each, request, nowMs));
    if (areDone(attempts)) return this.#production(request, attempts);
    const production = Promise.all(attempts.map((each) => Promise.resolve(each))).then((done) =>
      this.#production(request, done),
    );
    return {
      outcomes: production.then(({ outcomes }) => outcomes),
      released: production.then(
        ({ released }) => released,
        () => undefined,
      ),
    };
  }

  /** Checks batches against the settings of their topic. `addedBytes` do not count against `max.message.bytes`. */
  validate(
    settings: TopicSettings,
    bytes: Uint8Array,
    nowMs: number,
    addedBytes = 0,
    headerRule?: HeaderRule,
  ): ValidationResult {
    return validateBatches(bytes, this.#rules(settings, bytes, nowMs, addedBytes, headerRule));
  }

  #rules(
    settings: TopicSettings,
    bytes: Uint8Array,
    nowMs: number,
    addedBytes: number,
    headerRule: HeaderRule | undefined,
  ): ValidationRules {
    const createTime = settings.timestampType === 'CreateTime';
    const { maxBatchBytes } = settings;
    // Followers of the previous version reject timestamps outside of their range, also those that were replaced.
    const acceptNegativeTimestamps = this.#image().allows('negativeTimestamps');
    return {
      // An error names the limit of the topic.
      maxBatchBytes: bytes.length <= maxBatchBytes + addedBytes ? maxBatchBytes + addedBytes : maxBatchBytes,
      maxInflatedBytes: this.#limits.maxInflatedBatchBytes,
      maxBatches: this.#limits.maxBatchesPerPartition,
      codecs: this.#codecs,
      requireKeys: settings.requiresKeys,
      acceptNegativeTimestamps,
      replacesTimestamps: !createTime && acceptNegativeTimestamps,
      earliestTimestampMs: createTime ? nowMs - settings.timestampBeforeMaxMs : undefined,
      latestTimestampMs: createTime ? nowMs + settings.timestampAfterMaxMs : undefined,
      markedHeader: this.schedules === undefined ? undefined : SCHEDULE_HEADER_PREFIX,
      headerRule,
    };
  }

  #production(request: ProduceRequest, attempts: readonly Attempted[]): PendingProduce {
    const writes: Promise<void>[] = [];
    for (const [at, attempt] of attempts.entries()) {
      if (!('appended' in attempt)) continue;
      // `acknowledged` reports a failed write to the producer.
      const reverted = (): void => this.#firstSequences.rejected(request.partitions[at]!, attempt.partition);
      writes.push(attempt.appended.written.catch(reverted));
    }
    const released = writes.length <= 1 ? (writes[0] ?? NOTHING) : Promise.all(writes).then(() => undefined);
    return { outcomes: this.#settle(request, attempts), released };
  }

  /** Returns a promise if the partition must validate large batches, join a transaction, count its scheduled records or claim job IDs first. */
  #attempt(
    request: ProducePartition,
    production: ProduceRequest,
    nowMs: number,
    mayWait = true,
    jobs?: AdmittedJobs,
    validated?: ValidationResult,
  ): Attempted | Promise<Attempted> {
    const partition = this.#find(request.address);
    if (isFailure(partition)) {
      this.#firstSequences.rejected(request);
      return { ...request.address, failure: partition };
    }
    const reject = (failed: Failure): ProduceOutcome => {
      if (failed !== JOB_ID_CLAIM_LOST) this.#firstSequences.rejected(request, partition);
      return outcomeOf(partition, failed);
    };
    const error =
      checkProducible(partition.topic) ??
      partition.checkLeader(request.currentLeaderEpoch) ??
      partition.checkAppend(production.acks);
    if (error !== undefined) return reject(error);
    const bytes = jobs?.bytes ?? request.bytes;
    const addedBytes = Math.max(0, bytes.length - request.bytes.length);
    const isNew = mayWait && jobs === undefined && validated === undefined;
    if (isNew && this.#validations?.isNeeded(partition, bytes) === true) {
      const rules = this.#rules(partition.settings, bytes, nowMs, 0, production.headerRule);
      return this.#validations.validate(
        { partition, bytes, rules, chargeTime: production.chargeTime },
        (result) => this.#attempt(request, production, nowMs, true, undefined, result),
      );
    }
    const valid =
      validated ?? this.validate(partition.settings, bytes, nowMs, addedBytes, production.headerRule);
    if (!valid.ok) return reject(valid);
    correctTimestamps(bytes, valid.batches, nowMs);
    const unwritable =
      checkWritable(partition, valid.batches) ?? checkStorage(this.storageLimit, partition, valid.batches);
    if (unwritable !== undefined) return reject(unwritable);
    const sent = { bytes, batches: valid.batches };
    if (mayWait && jobs === undefined && this.jobAdmission?.isNeeded(partition, valid.batches) === true) {
      return this.jobAdmission
        .admit(partition, sent, production, (admitted) => this.#attemptJobs(request, production, admitted))
        .then((attempt) => (isFailure(attempt) ? reject(attempt) : attempt));
    }
    const owner = this.#image().allows('scheduleOwners') ? production.principal : undefined;
    const produced = this.#produced(partition, sent, owner, nowMs, jobs?.duplicates);
    if (!produced.ok) return reject(produced);
    const admitted = this.schedules?.admit(
      partition,
      valid.batches[0]!,
      produced.scheduledCount ?? 0,
      mayWait,
      owner,
    );
    if (admitted instanceof Promise) {
      return admitted.then(() => this.#attempt(request, production, this.#clock.wallMs(), false, jobs));
    }
    if (admitted !== undefined) return reject(admitted);
    const append = (batches = produced): Attempted => {
      const attempt =
        this.#firstSequences.check(request.address, partition, valid.batches) ??
        jobs?.check() ??
        this.backlogAdmission?.check(partition, sent, request.canSplit === true, jobs?.duplicates) ??
        this.#append(partition, batches, production);
      return isFailure(attempt) ? reject(attempt) : attempt;
    };
    if (!valid.batches.some((batch) => batch.isTransactional)) return append();
    const { transactionalId, supportsJoin = false } = production;
    const joining = this.#joins.admit(partition, valid.batches, { transactionalId, supportsJoin });
    if (joining === undefined) return append();
    if (!(joining instanceof Promise)) return reject(joining);
    return joining.then((outcome) => {
      // The role and the settings may have changed in the meantime.
      const rejectedNow =
        outcome() ??
        partition.checkLeader(request.currentLeaderEpoch) ??
        partition.checkAppend(production.acks) ??
        checkWritable(partition, valid.batches);
      if (rejectedNow !== undefined) return reject(rejectedNow);
      // So may the bindings.
      const current = this.#produced(partition, sent, owner, nowMs, jobs?.duplicates);
      return current.ok ? append(current) : reject(current);
    });
  }

  async #attemptJobs(
    request: ProducePartition,
    production: ProduceRequest,
    jobs: AdmittedJobs,
  ): Promise<Attempted | Failure> {
    const attempt = await this.#attempt(request, production, this.#clock.wallMs(), true, jobs);
    if (!('appended' in attempt)) return attempt.failure === JOB_ID_CLAIM_LOST ? JOB_ID_CLAIM_LOST : attempt;
    production.charge?.(Math.max(0, jobs.bytes.length - request.bytes.length));
    const acknowledged = attempt.acknowledged.then(async (failed) => {
      const dropped = failed ?? (await jobs.dropped(attempt.appended));
      if (isFailure(dropped)) return dropped;
      if (dropped.length > 0) result.duplicateJobs = dropped;
      return undefined;
    });
    const result: Attempt = { ...attempt, acknowledged };
    return result;
  }

  /** What is appended for valid batches: duplicate jobs are dropped, and scheduled and forwarded records are staged. */
  #produced(
    partition: Partition,
    sent: PartitionBatches,
    owner: string | undefined,
    nowMs: number,
    duplicates: readonly number[] | undefined,
  ): ProducedBatches | Failure {
    const forwarding = this.unroutable?.decide(partition, sent);
    if (isFailure(forwarding)) return forwarding;
    const kept =
      duplicates === undefined || duplicates.length === 0
        ? sent
        : withoutRecords(sent, duplicates, this.#codecs);
    if (isFailure(kept)) return kept;
    const { bytes, batches } = kept;
    if (forwarding === undefined && !batches.some(({ hasMarkedHeader }) => hasMarkedHeader))
      return { ok: true, bytes, batches };
    return stageScheduledBatches(bytes, batches, nowMs, this.#codecs, owner, forwarding);
  }

  #append(
    partition: Partition,
    { bytes, batches, shift, scheduledCount = 0, scheduledBytes = 0 }: ProducedBatches,
    { acks, trace, traffic, charge }: ProduceRequest,
  ): Attempt | Failure {
    const startedMs = this.#clock.monotonicMs();
    const appended = partition.append(bytes, batches);
    if (!appended.ok) return appended;
    if (scheduledCount > 0 && !appended.duplicate) {
      const range = { baseOffset: appended.baseOffset, endOffset: offsetAfter(appended.lastOffset) };
      this.schedules?.appended(partition, range, scheduledCount);
      if (scheduledBytes > bytes.length) charge?.(scheduledBytes - bytes.length);
    }
    const attempt = { partition, appended, shift, acknowledged: acknowledgement(partition, appended, acks) };
    if (!appended.duplicate) {
      const records = appended.lastOffset - appended.baseOffset + 1;
      traffic?.appended(partition.topic, partition.index, bytes.length, records);
      this.#observe(attempt, acks, startedMs, trace);
    }
    return attempt;
  }

  /** Failed and abandoned requests are not measured because their durations would be misleading. */
  #observe(
    { partition, appended, acknowledged }: Attempt,
    acks: AcksLevel,
    startedMs: number,
    trace: ProduceRequest['trace'],
  ): void {
    const observer = this.#observer;
    if (observer === undefined && trace === undefined) return;
    const { topic, topicId, index } = partition;
    const staged = (stage: ProduceStage, durationMs: number): void => {
      observer?.staged(stage, durationMs);
      trace?.staged(stage, { topic, topicId, partition: index }, durationMs);
    };
    let writtenMs = startedMs;
    appended.written.then(
      () => {
        writtenMs = this.#clock.monotonicMs();
        staged('append', writtenMs - startedMs);
      },
      () => undefined,
    );
    if (acks !== 'all') return;
    void acknowledged.then((failed) => {
      if (failed !== undefined) return;
      const nowMs = this.#clock.monotonicMs();
      staged('replicate', nowMs - writtenMs);
      staged('high_watermark', nowMs - startedMs);
    });
  }

  /** Counts instead of combining promises, which would take a dozen more for each request. */
  #settle(
    { acks, timeoutMs }: ProduceRequest,
    attempts: readonly Attempted[],
  ): Promise<readonly ProduceOutcome[]> {
    return new Promise((resolve, reject) => {
      const outcomes = attempts.map((each) => ('acknowledged' in each ? undefined : each));
      const finish = (): void => {
        timer.cancel();
        resolve(outcomes.map((outcome, at) => outcome ?? timedOut(attempts[at] as Attempt, acks, timeoutMs)));
      };
      const timer = this.#clock.setTimer(timeoutMs, finish);
      let pending = 0;
      attempts.forEach((attempt, at) => {
        if (!('acknowledged' in attempt)) return;
        pending += 1;
        attempt.acknowledged.then((failed) => {
          outcomes[at] = failed === undefined ? receiptOf(attempt) : outcomeOf(attempt.partition, failed);
          if (--pending === 0) finish();
        }, reject);
      });
      if (pending === 0) finish();
    });
  }
}

function timedOut({ partition }: Attempt, acks: AcksLevel, timeoutMs: number): ProduceOutcome {
  const message = `acks=${acks} was not satisfied within ${timeoutMs} ms; the batch may still be committed`;
  return outcomeOf(partition, failure('REQUEST_TIMED_OUT', message));
}

/** Rejects internal topics. */
export function checkProducible(topic: TopicName): Failure | undefined {
  if (!isInternalTopic(topic)) return undefined;
  return failure('INVALID_TOPIC_EXCEPTION', `only brokers can write to ${topic}; commit offsets instead`);
}

function areDone(attempts: readonly (Attempted | Promise<Attempted>)[]): attempts is readonly Attempted[] {
  return !attempts.some((attempt) => attempt instanceof Promise);
}

/** Resolves with undefined when a single append is committed, or with the error. */
export async function waitForCommit(
  partition: Partition,
  appended: SuccessfulAppend,
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<Failure | undefined> {
  let expire: (value: Failure) => void = () => undefined;
  const expired = new Promise<Failure>((resolve) => {
    expire = resolve;
  });
  const message = `not committed within ${timeoutMs} ms; it may still be committed`;
  const timer = clock.setTimer(timeoutMs, () => expire(failure('REQUEST_TIMED_OUT', message)));
  const outcome = await Promise.race([acknowledgement(partition, appended, 'all'), expired]);
  timer.cancel();
  return outcome;
}

function acknowledgement(
  partition: Partition,
  appended: SuccessfulAppend,
  acks: AcksLevel,
): Promise<Failure | undefined> {
  switch (acks) {
    case 'none':
      return Promise.resolve(undefined);
    case 'leader':
      return appended.written.then(
        () => partition.isolation,
        (cause: unknown) => unwritten(partition, cause),
      );
    case 'all':
      // Whichever comes first: the commit, or a failed write, after which the batch cannot be committed.
      return new Promise((resolve) => {
        void partition.whenCommitted(offsetAfter(appended.lastOffset)).then(resolve);
        appended.written.catch((cause: unknown) => resolve(unwritten(partition, cause)));
      });
  }
}

/** The error of a failed write: the disk is full or failed, or the log was closed or truncated. */
function unwritten(partition: Partition, cause: unknown): Failure {
  const name = partitionName(partition.topic, partition.index);
  if (cause instanceof TidemarkError) return failure(cause.error, `${name} was not written. ${cause.detail}`);
  return failure('KAFKA_STORAGE_ERROR', `${name} was not written: ${String(cause)}`);
}

function outcomeOf(partition: Partition, failed: Failure): ProduceOutcome {
  const { topic, topicId, index } = partition;
  const moved = failed.error === 'NOT_LEADER_OR_FOLLOWER' || failed.error === 'FENCED_LEADER_EPOCH';
  const outcome = { topic, topicId, partition: index, failure: failed };
  const { leaderHint } = partition;
  return moved && leaderHint !== undefined ? { ...outcome, leaderHint } : outcome;
}

function receiptOf({ partition, appended, shift = 0, duplicateJobs }: Attempt): ProduceOutcome {
  const { topic, topicId, index, log } = partition;
  const outcome = {
    topic,
    topicId,
    partition: index,
    receipt: {
      baseOffset: (appended.duplicate ? appended.baseOffset : appended.baseOffset + shift) as Offset,
      logAppendTimeMs: appended.logAppendTimeMs,
      logStartOffset: log.logStartOffset,
      leaderEpoch: partition.leaderEpoch,
      inSyncReplicas: partition.inSyncReplicas,
      onDisk: partition.localLog.flushedOffset > appended.lastOffset,
      duplicate: appended.duplicate,
    },
  };
  return duplicateJobs === undefined
    ? outcome
    : { ...outcome, receipt: { ...outcome.receipt, duplicateJobs } };
}
