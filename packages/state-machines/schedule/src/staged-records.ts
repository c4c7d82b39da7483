// Takes the scheduled records out of a produce request. They wait in control records, which clients skip,
// until `__schedules` has accepted them.
//
// - A batch with only scheduled records becomes a control batch with the same producer ID and sequence.
// - Otherwise, the batch keeps its other records, with gaps between them. One control batch in front of the
//   request contains the scheduled ones.
// - Records that are due already stay where they are, without the header of their schedule.
// - Unroutable records for another topic are staged like scheduled ones, with their target.
//
// Contract: offsets and sequences do not change, so retries are recognized as usual. All batches are appended
// together.

import {
  byteString,
  FieldReader,
  FieldWriter,
  flag,
  integer,
  listOf,
  nullable,
  optional,
  struct,
  text,
  trailingOptional,
  type FieldCodec,
} from '@tidemark/codec';
import { NO_LIMIT } from '@tidemark/config';
import {
  failure,
  isFailure,
  MAX_INT32,
  type Failure,
  type Offset,
  type ProducerId,
  type TimestampMs,
  type TopicIdPartition,
} from '@tidemark/core';
import {
  BatchBuilder,
  compactBatch,
  toEmptyBatch,
  readBatchHeader,
  RecordCursor,
  type Codecs,
  type CompressionType,
  type RecordHeader,
  isScheduleHeader,
  requestedDelivery,
  type RequestedDelivery,
  withoutHeaders,
  withSameJobId,
} from '@tidemark/record';
import { destinationCodec } from './schedule-record.ts';
import type { ScheduledRecord } from './schedule-request.ts';
import type { ScheduledDelivery } from './schedule-shard.ts';

export interface StagedBatches {
  readonly ok: true;
  readonly batches: readonly Uint8Array[];
  /**
   * The number of offsets that the leading control batch occupies before the producer's records. It is 0
   * without such a batch.
   */
  readonly shift: number;
  /** Number of staged records. */
  readonly count: number;
  /** Size of the staged records before compression, which is how they are stored and delivered. */
  readonly payloadBytes: number;
}

/** A record with its schedule as the producer has set it. */
export interface RequestedRecord extends ScheduledRecord {
  /**
   * The delay, if the producer has set a delay instead of a time. `dueMs` then follows the clock of the
   * broker that appended the record.
   */
  readonly delayMs: number | undefined;
  /** The producer whose transaction contains the record. Undefined outside of a transaction. */
  readonly transactionOf: ProducerId | undefined;
  /** The partition to which an unroutable record is forwarded. Undefined for scheduled records. */
  readonly target?: TopicIdPartition | undefined;
}

/**
 * The unroutable records of a request that go to another topic. A scheduled record stays in its own topic
 * until it is due.
 */
export interface Forwarding {
  /** The positions of the unroutable records within the request, counted from 0. */
  readonly indexes: ReadonlySet<number>;
  readonly target: TopicIdPartition;
  /** The header that is added to each forwarded record. */
  readonly header: RecordHeader;
}

interface RequestedBatch {
  readonly bytes: Uint8Array;
  /** Whether the batch may contain scheduled records. */
  readonly mayStage: boolean;
}

interface Payload {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

interface StagedRecord {
  /** The offset of the scheduled record minus the offset of the control record that holds it. */
  readonly distance: number;
  readonly transactionOf: ProducerId | undefined;
  /** Whether `timeMs` is a delay, or else a time since the Unix epoch. */
  readonly isDelay: boolean;
  readonly timeMs: number;
  readonly payload: Uint8Array;
  /**
   * The principal of the producer. Only the first record of a batch has it, because it can be longer than the
   * records.
   */
  readonly owner?: string | undefined;
  readonly target?: TopicIdPartition | undefined;
}

interface ScheduledInBatch {
  /** The records that have to wait, by their offset in the batch. */
  readonly staged: ReadonlyMap<number, StagedRecord>;
  /** Whether a record has a schedule, but is due. */
  readonly hasDue: boolean;
}

const NONE_SCHEDULED: ScheduledInBatch = { staged: new Map(), hasDue: false };

/**
 * Maximum size of key, value and headers of a scheduled record, in bytes. They are sent between brokers,
 * whose requests are limited to twice this size.
 */
export const MAX_SCHEDULED_BYTES = 8 * 1_024 * 1_024;

/**
 * A record that is delivered more than this late gets the current time as its timestamp, instead of its due
 * time. After a long outage, retention could otherwise delete the record before it is read.
 */
const MAX_LATE_MS = 60_000;

/**
 * The key of a control record that holds a scheduled record: version 0 and a type that no client knows. Both
 * librdkafka and Kafka's consumer require four bytes.
 */
const CONTROL_KEY = new Uint8Array([0, 0, 0x54, 0x4d]);
/**
 * The key of a control record that holds an unroutable record. Its value begins with the target partition.
 */
const FORWARDED_KEY = new Uint8Array([0, 0, 0x54, 0x55]);

const isKey = (key: Uint8Array | null, expected: Uint8Array): boolean =>
  key?.length === expected.length && key.every((byte, at) => byte === expected[at]);

const payloadCodec = struct<Payload>({
  key: nullable(byteString),
  value: nullable(byteString),
  headers: listOf(struct<RecordHeader>({ key: text, value: nullable(byteString) })),
});
const stagedCodec = struct<Omit<StagedRecord, 'target'>>({
  distance: integer<number>(MAX_INT32),
  transactionOf: optional(integer<ProducerId>(Number.MAX_SAFE_INTEGER)),
  isDelay: flag,
  timeMs: integer<number>(Number.MAX_SAFE_INTEGER),
  payload: byteString,
  owner: trailingOptional(text),
});

/**
 * `requested`: the valid batches of one producer. `nowMs`: milliseconds since the Unix epoch. Returns
 * INVALID_RECORD for an invalid schedule, and MESSAGE_TOO_LARGE for a scheduled record above
 * `MAX_SCHEDULED_BYTES`.
 */
export function stageScheduledRecords(
  requested: readonly RequestedBatch[],
  nowMs: TimestampMs,
  codecs: Codecs,
  owner?: string,
  forwarding?: Forwarding,
): StagedBatches | Failure {
  const batches: Uint8Array[] = [];
  /**
   * The staged records of batches that are not replaced as a whole. They go into one control batch in front
   * of the request.
   */
  const apart: StagedRecord[] = [];
  let first = 0;
  let count = 0;
  let payloadBytes = 0;
  let endsWithGap = false;
  let compression: CompressionType = 'none';
  // When records are forwarded, a batch is replaced by a control batch only if it is the request's only
  // batch. Otherwise, forwarded records of a later batch could go into the leading control batch and overtake
  // the replaced batch.
  const mayReplace = forwarding === undefined || requested.length === 1;
  for (const batch of requested) {
    const { bytes: sent, mayStage } = batch;
    const header = readBatchHeader(sent);
    const found =
      mayStage || forwarding !== undefined
        ? scheduledIn(batch, nowMs, codecs, first, forwarding)
        : NONE_SCHEDULED;
    if (isFailure(found)) return found;
    const { staged, hasDue } = found;
    const bytes = hasDue ? withoutHeaders(sent, { codecs }, (key) => isScheduleHeader({ key })) : sent;
    if (isFailure(bytes)) return bytes;
    count += staged.size;
    for (const { payload } of staged.values()) payloadBytes += payload.length;
    // A batch from which duplicate jobs were dropped has more sequences than records.
    const isReplaced = mayReplace && staged.size > header.lastOffsetDelta;
    endsWithGap = !isReplaced && staged.has(header.lastOffsetDelta);
    if (staged.size === 0) batches.push(bytes);
    else if (isReplaced) {
      const { producerId, producerEpoch, baseSequence, isTransactional, compression } = header;
      const producer = { producerId, producerEpoch, baseSequence, isTransactional, compression };
      batches.push(controlBatch([...staged.values()], owner, nowMs, codecs, producer));
    } else {
      const isKept = ({ offset }: { readonly offset: number }): boolean =>
        !staged.has(offset - header.baseOffset);
      const rest = compactBatch(bytes, { codecs, isKept, deleteHorizonMs: NO_LIMIT });
      if (!rest.ok) return rest;
      batches.push(rest.kept === 'some' ? rest.bytes : toEmptyBatch(bytes));
      // Compress the control batch if the producer's batch was compressed. Uncompressed, it could be larger
      // than a segment.
      if (header.compression !== 'none') ({ compression } = header);
      for (const [delta, record] of staged) apart.push({ ...record, distance: first + delta });
    }
    first += header.lastOffsetDelta + 1;
  }
  // Some clients, such as kafkajs 2.2.4, request the offset after the last record again and again. A control
  // record lets them continue.
  if (endsWithGap) batches.push(endOfGap(nowMs));
  if (apart.length === 0) return { ok: true, batches, shift: 0, count, payloadBytes };
  const { length: shift } = apart;
  const records = apart.map((record, at) => ({ ...record, distance: record.distance + shift - at }));
  return {
    ok: true,
    batches: [controlBatch(records, owner, nowMs, codecs, { compression }), ...batches],
    shift,
    count,
    payloadBytes,
  };
}

/**
 * Reads a control batch that `stageScheduledRecords` has returned, from the log. A record counts only if its
 * offset has the leader epoch of the control batch, because the log can have been cut between the two. Delays
 * are counted from the append. Errors: those of `RecordCursor`.
 */
export function readStagedRecords(staged: Uint8Array, codecs: Codecs): readonly RequestedRecord[] | Failure {
  const records: RequestedRecord[] = [];
  const cursor = new RecordCursor({ codecs, showControlRecords: true });
  cursor.load(staged);
  let owner: string | undefined;
  while (cursor.next()) {
    const [key, value] = [cursor.key(), cursor.value()];
    const isForwarded = isKey(key, FORWARDED_KEY);
    if (value === null || !(isForwarded || isKey(key, CONTROL_KEY))) continue;
    const reader = new FieldReader(value);
    const target = isForwarded ? destinationCodec.read(reader) : undefined;
    const record = stagedCodec.read(reader);
    const { distance, transactionOf, isDelay, timeMs, payload } = record;
    owner ??= record.owner;
    const { offset, leaderEpoch, timestampMs } = cursor;
    records.push({
      offset: (offset + distance) as Offset,
      source: { offset, leaderEpoch },
      dueMs: isDelay ? timestampMs + timeMs : timeMs,
      delayMs: isDelay ? timeMs : undefined,
      transactionOf,
      payload,
      owner,
      ...(target && { target }),
    });
  }
  return cursor.failure ?? records;
}

/**
 * The batch of a delivery. `payloads`: those of its records, in the same order. The timestamp of a record is
 * its due time, or `nowMs` if that is more than a minute later or the record is forwarded. `areJobs`: the
 * destination is the topic of a queue, whose jobs keep their IDs.
 */
export function deliveryBatch(
  delivery: ScheduledDelivery,
  payloads: readonly Uint8Array[],
  nowMs: TimestampMs,
  areJobs = false,
): Uint8Array {
  const { destination, producerId, producerEpoch, baseSequence, records } = delivery;
  const builder = new BatchBuilder({ capacityBytes: 1_024 });
  payloads.forEach((bytes, at) => {
    const { key, value, headers } = decodePayload(bytes);
    const { dueMs, offset, leaderEpoch } = records[at]!;
    // Remove scheduling headers, which the payload of a recurring record can still contain.
    const kept = headers.filter((header) => !isScheduleHeader(header));
    // Recurring and forwarded records had no position in this partition.
    const wasDelayedJob = areJobs && offset >= 0 && destination.origin === undefined;
    builder.append(
      destination.origin !== undefined || nowMs - dueMs > MAX_LATE_MS ? nowMs : dueMs,
      key,
      value,
      wasDelayedJob
        ? withSameJobId(kept, { ...destination, offset, leaderEpoch }, destination.topicId)
        : kept,
    );
  });
  return builder.build({ producerId, producerEpoch, baseSequence });
}

export const encodePayload = (payload: Payload): Uint8Array => encoded(payloadCodec, payload);
export const decodePayload = (bytes: Uint8Array): Payload => payloadCodec.read(new FieldReader(bytes));

/** Returns MESSAGE_TOO_LARGE above `MAX_SCHEDULED_BYTES`. */
export function checkScheduledSize(payload: Uint8Array): Failure | undefined {
  if (payload.length <= MAX_SCHEDULED_BYTES) return undefined;
  return failure(
    'MESSAGE_TOO_LARGE',
    `key, value and headers of the scheduled record have ${payload.length} bytes, above the maximum of ${MAX_SCHEDULED_BYTES}: schedule a smaller record, or send it without a schedule`,
  );
}

/**
 * Finds the records of a batch that must be staged. `firstIndex` is the position of the batch's first record
 * within its request.
 */
function scheduledIn(
  { bytes: batch, mayStage }: RequestedBatch,
  nowMs: TimestampMs,
  codecs: Codecs,
  firstIndex: number,
  forwarding: Forwarding | undefined,
): ScheduledInBatch | Failure {
  const staged = new Map<number, StagedRecord>();
  let hasDue = false;
  const { baseOffset, isTransactional, producerId } = readBatchHeader(batch);
  const cursor = new RecordCursor({ codecs, checkCrcs: false });
  cursor.load(batch);
  while (cursor.next()) {
    const delta = cursor.offset - baseOffset;
    const isUnroutable = forwarding?.indexes.has(firstIndex + delta) === true;
    if (!isUnroutable && (!mayStage || cursor.headerCount === 0)) continue;
    const headers = cursor.headers();
    const requested = requestedDelivery(mayStage ? headers : [], nowMs);
    if (isFailure(requested)) {
      return failure(requested.error, `record ${delta} of the batch: ${requested.message}`);
    }
    const time = waitingTime(requested, nowMs);
    hasDue ||= time === undefined && requested.at !== 'once';
    const forwarded = isUnroutable && time === undefined ? forwarding : undefined;
    if (time === undefined && forwarded === undefined) continue;
    const kept = headers.filter((header) => !isScheduleHeader(header));
    if (forwarded !== undefined) kept.push(forwarded.header);
    const payload = encodePayload({ key: cursor.key(), value: cursor.value(), headers: kept });
    const tooLarge = checkScheduledSize(payload);
    if (tooLarge !== undefined)
      return failure(tooLarge.error, `record ${delta} of the batch: ${tooLarge.message}`);
    const transactionOf = isTransactional ? producerId : undefined;
    staged.set(delta, {
      distance: 0,
      transactionOf,
      isDelay: time?.isDelay ?? false,
      timeMs: time?.timeMs ?? 0,
      payload,
      target: forwarded?.target,
    });
  }
  return cursor.failure ?? { staged, hasDue };
}

function controlBatch(
  records: readonly StagedRecord[],
  owner: string | undefined,
  nowMs: TimestampMs,
  codecs: Codecs,
  producer: Parameters<BatchBuilder['build']>[0] = {},
): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 1_024 });
  for (const [at, record] of records.entries()) {
    const value = new FieldWriter();
    if (record.target !== undefined) destinationCodec.write(value, record.target);
    stagedCodec.write(value, at === 0 ? { ...record, owner } : record);
    builder.append(nowMs, record.target === undefined ? CONTROL_KEY : FORWARDED_KEY, value.handOver());
  }
  return builder.build({ ...producer, codecs, isControl: true });
}

function endOfGap(nowMs: TimestampMs): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 128 });
  builder.append(nowMs, CONTROL_KEY, null);
  return builder.build({ isControl: true });
}

/** Undefined if the record is due. */
function waitingTime(
  requested: RequestedDelivery,
  nowMs: TimestampMs,
): Pick<StagedRecord, 'isDelay' | 'timeMs'> | undefined {
  switch (requested.at) {
    case 'once':
      return undefined;
    case 'time':
      return requested.timestampMs > nowMs ? { isDelay: false, timeMs: requested.timestampMs } : undefined;
    case 'delay':
      return requested.delayMs > 0 ? { isDelay: true, timeMs: requested.delayMs } : undefined;
  }
}

function encoded<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter();
  codec.write(writer, value);
  return writer.handOver();
}
