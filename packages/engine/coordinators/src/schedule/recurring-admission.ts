// Decides whether a due recurring record is written: it must pass the validation of Produce, and the current
// ACLs and quota of its owner.
//
// Contract: an admitted record is charged, and then delivered like an acknowledged one. Any other is paused,
// so that it delays no other record.

import type { MetadataImage } from '@tidemark/controller';
import {
  type Clock,
  type Failure,
  failure,
  isFailure,
  partitionName,
  type TimestampMs,
  type TopicIdPartition,
  type TopicName,
} from '@tidemark/core';
import {
  BatchBuilder,
  checkExpiration,
  DERIVED_JOB_ID_HEADER,
  JOB_ID_HEADER,
  requestedDelivery,
  type RecordHeader,
} from '@tidemark/record';
import type { InternalProducer } from '@tidemark/replica';
import { decodePayload, type RecurringPause, type RecurringRecord } from '@tidemark/schedule';

export interface RecurringAdmissionOptions {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly producer: Pick<InternalProducer, 'charge' | 'check' | 'validate'>;
  /** Called when a recurring record is paused, so that the reason can be logged. */
  readonly onPaused: (reason: Failure, message: string) => void;
}

/**
 * Times until the next attempt, in ms. Checking the content costs a read, and checking the owner costs almost
 * nothing.
 */
const RETRY_MS = { transient: 100, owner: 1_000, content: 5_000 };
/**
 * Minimum time between log messages about throttling. A throttled record is paused again after each delivery,
 * which would otherwise be logged every time.
 */
const LOG_THROTTLED_EVERY_MS = 60_000;

/**
 * The size of the record's batch, or the error with which Produce would reject it. `dueMs`: when it is to be
 * delivered.
 */
export function validateRecurring(
  producer: Pick<InternalProducer, 'validate'>,
  topic: TopicName,
  payload: Uint8Array,
  { nowMs, dueMs }: { readonly nowMs: TimestampMs; readonly dueMs: TimestampMs },
): number | Failure {
  const { key, value, headers } = decodePayload(payload);
  const invalid = checkHeaders(headers, nowMs, dueMs);
  if (invalid !== undefined) return invalid;
  const builder = new BatchBuilder({ capacityBytes: payload.length + 128 });
  builder.append(nowMs, key, value, headers);
  const batch = builder.build();
  return producer.validate(topic, batch) ?? batch.length;
}

function checkHeaders(
  headers: readonly RecordHeader[],
  nowMs: TimestampMs,
  dueMs: TimestampMs,
): Failure | undefined {
  const id = headers.find(({ key }) => key === JOB_ID_HEADER || key === DERIVED_JOB_ID_HEADER);
  if (id !== undefined) {
    const message = `a recurring record would add many jobs with the same ID: remove the header ${id.key}`;
    return failure('INVALID_RECORD', message);
  }
  const requested = requestedDelivery(headers, nowMs);
  return isFailure(requested) ? requested : checkExpiration(headers, dueMs);
}

export class RecurringAdmission {
  readonly #options: RecurringAdmissionOptions;
  #throttleLoggedMs = -Infinity;

  constructor(options: RecurringAdmissionOptions) {
    this.#options = options;
  }

  /**
   * Resolves with undefined if the record is admitted. `read` returns its payload. `previous`: why it was
   * paused until now.
   */
  async decide(
    destination: TopicIdPartition,
    record: RecurringRecord,
    read: () => Promise<Uint8Array | Failure>,
    previous: Failure | undefined,
  ): Promise<RecurringPause | undefined> {
    const pause = this.#checkOwner(destination, record) ?? this.#admit(destination, record, await read());
    if (pause !== undefined && pause.reason.error !== previous?.error) this.#log(destination, record, pause);
    return pause;
  }

  /**
   * Returns the error if the record's owner may no longer write to the topic. This can be checked before the
   * record is due.
   */
  denial({ topicId }: TopicIdPartition, { owner }: RecurringRecord): Failure | undefined {
    const blocked = this.#options.producer.check({ topicId, owner });
    return blocked?.type === 'rejected' ? blocked.error : undefined;
  }

  #admit(
    destination: TopicIdPartition,
    record: RecurringRecord,
    payload: Uint8Array | Failure,
  ): RecurringPause | undefined {
    const { clock, image, producer } = this.#options;
    if (isFailure(payload)) return { reason: payload, scope: 'record', retryMs: RETRY_MS.transient };
    // Check the owner again, because other records may have used up its quota while the payload was read.
    const blocked = this.#checkOwner(destination, record);
    if (blocked !== undefined) return blocked;
    const topic = image().topicById(destination.topicId)?.name;
    if (topic === undefined)
      return { reason: failure('UNKNOWN_TOPIC_ID'), scope: 'owner', retryMs: RETRY_MS.transient };
    const nowMs = clock.wallMs();
    const { headers } = decodePayload(payload);
    // No change of settings can make invalid headers valid, so such a record is paused without a retry.
    const invalid = checkHeaders(headers, nowMs, record.dueMs);
    if (invalid !== undefined) return { reason: invalid, scope: 'record', retryMs: Infinity };
    const sizeBytes = validateRecurring(producer, topic, payload, { nowMs, dueMs: record.dueMs });
    if (isFailure(sizeBytes)) return { reason: sizeBytes, scope: 'record', retryMs: RETRY_MS.content };
    if (record.owner !== undefined) producer.charge(record.owner, sizeBytes);
    return undefined;
  }

  #checkOwner({ topicId }: TopicIdPartition, { owner }: RecurringRecord): RecurringPause | undefined {
    const blocked = this.#options.producer.check({ topicId, owner });
    if (blocked === undefined) return undefined;
    if (blocked.type !== 'throttled') {
      const retryMs = blocked.type === 'rejected' ? RETRY_MS.owner : RETRY_MS.transient;
      return { reason: blocked.error, scope: 'owner', retryMs };
    }
    const reason = failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `${owner?.principal} has exceeded its producer_byte_rate`,
    );
    return { reason, scope: 'owner', retryMs: Math.min(blocked.throttleMs, RETRY_MS.owner) };
  }

  #log(
    { topicId, partition }: TopicIdPartition,
    { name }: RecurringRecord,
    { reason }: RecurringPause,
  ): void {
    const { clock, image, onPaused } = this.#options;
    const topic = image().topicById(topicId)?.name;
    // The records of a deleted topic are about to be removed.
    if (topic === undefined) return;
    if (reason.error === 'THROTTLING_QUOTA_EXCEEDED') {
      if (clock.monotonicMs() - this.#throttleLoggedMs < LOG_THROTTLED_EVERY_MS) return;
      this.#throttleLoggedMs = clock.monotonicMs();
    }
    onPaused(reason, `the recurring record ${name} of ${partitionName(topic, partition)} is paused`);
  }
}
