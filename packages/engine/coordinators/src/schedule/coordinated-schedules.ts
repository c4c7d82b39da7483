// The scheduled records of one `__schedules` partition: what `ScheduleShard` cannot do alone, because it
// needs the log or other brokers.

import { BACKOFF, retry, type ByteBudget } from '@tidemark/async';
import type { Owner } from '@tidemark/codec';
import {
  type ErrorName,
  type Failure,
  failure,
  isFailure,
  type Offset,
  partitionName,
  type ProducerId,
  type TimestampMs,
  type TopicId,
  type TopicIdPartition,
  type StateGrowth,
} from '@tidemark/core';
import { RecordCursor } from '@tidemark/record';
import { type InternalProducer, type WriteOutcome, readPartition } from '@tidemark/replica';
import {
  decodeScheduleRecord,
  deliveryBatch,
  ScheduleShard,
  type ScheduledDelivery,
  type RecurringRecord,
  type ScheduleRequest,
  type ScheduleSettings,
  type ScheduleShardTypes,
  type WaitingRecord,
} from '@tidemark/schedule';
import { CoordinatedPartition, type WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatedPartitionOptions } from '../coordinator/coordinator-options.ts';
import type { RecurringAdmission } from './recurring-admission.ts';

export interface CoordinatedSchedulesOptions {
  readonly settings: ScheduleSettings;
  readonly newProducerId: () => Promise<ProducerId | Failure>;
  readonly producer: Pick<InternalProducer, 'charge' | 'isThrottled' | 'check' | 'validate' | 'write'>;
  readonly admission: RecurringAdmission;
  readonly isQueueTopic: (topicId: TopicId) => boolean;
  /** Memory for deliveries of all partitions. */
  readonly budget: Pick<ByteBudget, 'release' | 'acquire'>;
}

type Response = ScheduleShardTypes['reply']['response'];
type Outcome = 'delivered' | 'gone' | 'restartSequence';

export class CoordinatedSchedules extends CoordinatedPartition<ScheduleShardTypes> {
  readonly #shard: ScheduleShard;
  readonly #parts: CoordinatedSchedulesOptions;

  constructor(options: CoordinatedPartitionOptions, parts: CoordinatedSchedulesOptions) {
    const shard = new ScheduleShard(parts.settings, {
      onDeliver: (delivery) => {
        // Deliver in a later microtask, because the shard must not be called from its own callback.
        void Promise.resolve(delivery)
          .then((each) => this.#deliver(each))
          .catch(options.onFatal);
      },
      onRecurringDue: (destination, record) => {
        void Promise.resolve()
          .then(() => this.#admit(destination, record))
          .catch(options.onFatal);
      },
    });
    super(options, shard);
    this.#shard = shard;
    this.#parts = parts;
  }

  /** Undefined while this partition is not served. */
  get shard(): ScheduleShard | undefined {
    return this.rejection() === undefined ? this.#shard : undefined;
  }

  wallMs(): TimestampMs {
    return this.options.clock.wallMs();
  }

  newProducerId(): Promise<ProducerId | Failure> {
    return this.#parts.newProducerId();
  }

  /** The key, value and headers of a waiting record, or the error of the read. */
  async payloadOf({ storedAt }: Pick<WaitingRecord, 'storedAt'>): Promise<Uint8Array | Failure> {
    const payloads = await this.payloads([storedAt]);
    return isFailure(payloads) ? payloads : payloads[0]!;
  }

  /** Why a recurring record is not delivered. Undefined if nothing is known to prevent it. */
  pauseReason(destination: TopicIdPartition, record: RecurringRecord): Failure | undefined {
    return (
      this.#parts.admission.denial(destination, record) ?? this.#shard.pauseReason(destination, record.name)
    );
  }

  /**
   * Charges the caller's quota for rescheduling a waiting record, which makes the broker write the record
   * again. Returns THROTTLING_QUOTA_EXCEEDED instead if the quota is used up.
   */
  chargeMove({ sizeBytes }: WaitingRecord, caller: Owner): Failure | undefined {
    const { producer } = this.#parts;
    if (producer.isThrottled(caller)) {
      return failure(
        'THROTTLING_QUOTA_EXCEEDED',
        `${caller.principal} has exceeded its producer_byte_rate: try again later`,
      );
    }
    producer.charge(caller, sizeBytes);
    return undefined;
  }

  /** Removes everything that waits for topics that do not exist any more. */
  async forget(exists: (topicId: TopicId) => boolean): Promise<void> {
    for (const destination of this.shard?.destinations ?? []) {
      const { topicId, origin } = destination;
      // A destination with an `origin` holds unroutable records that were forwarded from that topic. They are
      // delivered even if the origin is deleted, so the destination is removed only once it is empty.
      const isUnused =
        origin !== undefined && !exists(origin.topicId) && this.#shard.count(destination).count === 0;
      if (exists(topicId) && !isUnused) continue;
      for (let isDone = false; !isDone && this.rejection() === undefined;) {
        const response = await this.submit({ type: 'forget', destination }).response;
        if (!response.ok) return;
        isDone = 'isDone' in response && response.isDone;
      }
    }
  }

  /** Scheduled records are checked before they are acknowledged, in `ScheduleAdmission`. */
  protected override growthOf(request: WithoutRequestId<ScheduleShardTypes['request']>): StateGrowth {
    if (request.type !== 'repeat') return 'required';
    return this.#shard.hasRecurring(request.destination, request.name) ? 'existing' : 'new';
  }

  protected override onActive(): void {
    if (this.#shard.producerId === undefined) this.#useProducer().catch(this.options.onFatal);
  }

  async #useProducer(): Promise<void> {
    const producerId = await this.#retried('a producer ID', () => this.#parts.newProducerId());
    if (producerId !== undefined) await this.#submitWithRetry({ type: 'useProducer', producerId });
  }

  async #admit(destination: TopicIdPartition, record: RecurringRecord): Promise<void> {
    const { admission, budget } = this.#parts;
    let takenBytes = 0;
    const read = async (): Promise<Uint8Array | Failure> => {
      if (!(await budget.acquire(record.sizeBytes))) return failure('NOT_COORDINATOR');
      takenBytes = record.sizeBytes;
      return this.payloadOf(record);
    };
    const previous = this.#shard.pauseReason(destination, record.name);
    const pause = await admission
      .decide(destination, record, read, previous)
      .finally(() => budget.release(takenBytes));
    // This request needs no retry: if its write fails, the record becomes due again.
    if (this.state === 'active') await this.submit({ type: 'admit', destination, record, pause }).response;
  }

  async #deliver(delivery: ScheduledDelivery): Promise<void> {
    const { destination, producerEpoch, baseSequence, records } = delivery;
    const id = { destination, producerEpoch, baseSequence };
    const name = partitionName(destination.topicId, destination.partition);
    const { budget, producer } = this.#parts;
    const dueMs = Math.max(...records.map((each) => each.dueMs));
    const sizeBytes = records.reduce((sum, each) => sum + each.sizeBytes, 0);
    const outcome = await this.#retried(`delivering scheduled records to ${name}`, async () => {
      let takenBytes = 0;
      const read = async (): Promise<Uint8Array | Failure> => {
        if (!(await budget.acquire(sizeBytes))) return failure('NOT_COORDINATOR');
        takenBytes = sizeBytes;
        const payloads = await this.payloads(records.map(({ storedAt }) => storedAt));
        if (isFailure(payloads)) return payloads;
        // The delivery was stored and read a little early, so that only the append is left when it is due.
        const earlyMs = dueMs - this.wallMs();
        if (earlyMs > 0) await this.sleeper.sleep(Math.min(earlyMs, this.#parts.settings.aheadMs));
        return this.sleeper.isClosed
          ? failure('NOT_COORDINATOR')
          : deliveryBatch(delivery, payloads, this.wallMs(), this.#parts.isQueueTopic(destination.topicId));
      };
      // The write has no owner to check or charge: Produce has done that for scheduled records, and `#admit`
      // for recurring records. The memory is released after each attempt, so that an unavailable partition
      // does not delay deliveries to other partitions.
      const write = { ...destination, owner: undefined, isAccepted: true, batch: read };
      return outcomeOf(await producer.write(write).finally(() => budget.release(takenBytes)));
    });
    // If the topic is deleted ('gone'), nothing is left to do here, because `forget` removes its records.
    if (outcome === undefined || outcome === 'gone') return;
    await this.#submitWithRetry({ type: outcome, ...id });
  }

  /** Repeats the request until the shard has carried it out, or another coordinator takes over. */
  async #submitWithRetry(request: WithoutRequestId<ScheduleRequest>): Promise<void> {
    await this.#retried('the progress of scheduled records', async (): Promise<Response> => {
      return this.rejection() ?? (await this.submit(request).response);
    });
  }

  /**
   * Retries `attempt` until it succeeds. Resolves with undefined if this broker stops coordinating the
   * partition first.
   */
  async #retried<T extends object | string | number>(
    doing: string,
    attempt: () => Promise<T | Failure>,
  ): Promise<T | undefined> {
    if (this.sleeper.isClosed) return undefined;
    const onPersistentError = (error: Failure): void => this.options.onError(error, doing);
    const outcome = await retry(this.sleeper, { ...BACKOFF.background, onPersistentError }, attempt);
    return isFailure(outcome) ? undefined : outcome;
  }

  /** Reads records of this partition, each batch once if the offsets are consecutive. */
  async payloads(offsets: readonly number[]): Promise<readonly Uint8Array[] | Failure> {
    const { codecs, partition } = this.options;
    // Skip the CRC check, because the log has already checked the batches.
    const cursor = new RecordCursor({ codecs, checkCrcs: false });
    const payloads: Uint8Array[] = [];
    let endOffset = -1;
    for (const [at, offset] of offsets.entries()) {
      const isLoaded = at > 0 && offset > offsets[at - 1]! && offset < endOffset;
      if (!isLoaded) {
        const read = await readPartition(partition, {
          offset: offset as Offset,
          currentLeaderEpoch: undefined,
          isolationLevel: undefined,
          maxBytes: 1,
          atLeastOne: true,
        });
        if (read.failure !== undefined) return read.failure;
        const [batch] = read.parts;
        if (batch === undefined)
          return failure('OFFSET_NOT_AVAILABLE', `offset ${offset} is not readable yet`);
        cursor.load(batch, offset);
        endOffset = read.nextOffset;
      }
      while (cursor.next() && cursor.offset < offset) continue;
      if (cursor.failure !== undefined) return cursor.failure;
      const key = cursor.key();
      const record = key === null ? undefined : decodeScheduleRecord(key, cursor.value());
      if (cursor.offset !== offset || record?.ok !== true || !('payload' in record.record)) {
        return failure('CORRUPT_MESSAGE', `${this.name} has no scheduled record at offset ${offset}`);
      }
      // Copy the payload. A view would keep its whole batch in memory, and each record can be in a different
      // batch.
      payloads.push(record.record.payload.slice());
    }
    return payloads;
  }
}

/** The outcome of a delivery, or an error after which it is repeated. */
function outcomeOf(outcome: WriteOutcome): Outcome | Failure {
  if (outcome.type === 'written') return 'delivered';
  if (outcome.type === 'throttled') return failure('THROTTLING_QUOTA_EXCEEDED');
  return (outcome.type === 'rejected' ? outcomes[outcome.error.error] : undefined) ?? outcome.error;
}

const outcomes: { readonly [E in ErrorName]?: Outcome } = {
  // An earlier attempt has delivered these records, and later deliveries have followed it.
  DUPLICATE_SEQUENCE_NUMBER: 'delivered',
  INVALID_PRODUCER_EPOCH: 'restartSequence',
  OUT_OF_ORDER_SEQUENCE_NUMBER: 'restartSequence',
  UNKNOWN_TOPIC_ID: 'gone',
};
