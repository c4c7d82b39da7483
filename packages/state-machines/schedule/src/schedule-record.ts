// The records of `__schedules` and their encoding: a key that starts with its type, and a value that starts
// with its version. Compaction keeps the last record of each key.

import {
  byteString,
  FieldReader,
  FieldWriter,
  integer,
  listOf,
  optional,
  ownerCodec,
  MalformedRecord,
  struct,
  text,
  trailingOptional,
  uuid,
  type FieldCodec,
  type Owner,
} from '@tidemark/codec';
import {
  MAX_INT32,
  type DecodedShardRecord,
  type EncodedRecord,
  type Failure,
  failure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TimestampMs,
  type TopicId,
  type TopicIdPartition,
  joinBytes,
  totalByteLength,
} from '@tidemark/core';
import type { DeliveryProgress, SourcePosition, Destination } from './destination.ts';

/**
 * The stored form of a scheduled record that waits for its due time. It replaces any waiting record with the
 * same offset.
 */
interface WaitingContents {
  /** The position of the record in the log of its topic. */
  readonly source: SourcePosition;
  readonly dueMs: TimestampMs;
  /** Key, value and headers. Only the caller knows their encoding. */
  readonly payload: Uint8Array;
  /** The principal of the producer. */
  readonly owner?: string | undefined;
}

interface OfRecurring {
  readonly destination: Destination;
  readonly name: string;
}

/** The stored definition of a recurring record. It replaces any recurring record with the same name. */
interface RecurringContents {
  readonly expression: string;
  readonly timeZone: string;
  /** When the record is first due. Later due times are stored in `occurrence` records. */
  readonly dueMs: TimestampMs;
  readonly payload: Uint8Array;
  readonly owner?: Owner | undefined;
}

interface OfRecord {
  readonly destination: Destination;
  readonly offset: Offset;
}

export type ScheduleRecord =
  | { readonly type: 'producer'; readonly producerId: ProducerId }
  | { readonly type: 'progress'; readonly destination: Destination; readonly progress: DeliveryProgress }
  /** A tombstone of the progress. Everything else of the destination has been removed before. */
  | { readonly type: 'forgotten'; readonly destination: Destination }
  | ({ readonly type: 'waiting' } & OfRecord & WaitingContents)
  | ({ readonly type: 'cancelled' } & OfRecord)
  /** The tombstone of a waiting or cancelled record. */
  | ({ readonly type: 'removed' } & OfRecord)
  | ({ readonly type: 'recurring' } & OfRecurring & RecurringContents)
  /** The tombstone of a recurring record. */
  | ({ readonly type: 'recurringRemoved' } & OfRecurring)
  /**
   * The next time of a recurring record. Undefined for a tombstone. `lastMs`: when its last delivery ended.
   */
  | ({
      readonly type: 'occurrence';
      readonly dueMs: TimestampMs | undefined;
      readonly lastMs?: TimestampMs | undefined;
    } & OfRecurring);

const keyTypes = { producer: 0, progress: 1, record: 2, recurring: 3, occurrence: 4 } as const;
/** Begins the key of a destination with an origin. The origin and the usual key follow. */
const ORIGIN_PREFIX = 5;
/**
 * The version byte in the value of a scheduled record, which tells whether the record is waiting or
 * cancelled. All other values have version 0.
 */
const valueVersions = { waiting: 0, cancelled: 1 } as const;

export const destinationCodec = struct<TopicIdPartition>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
});
const anyOffset = integer<Offset>(Number.MAX_SAFE_INTEGER);
const recordKey = struct<OfRecord>({ destination: destinationCodec, offset: anyOffset });
const producerCodec = integer<ProducerId>(Number.MAX_SAFE_INTEGER);
const sourceCodec = struct<SourcePosition>({
  leaderEpoch: integer<LeaderEpoch>(MAX_INT32, -1),
  offset: integer<Offset>(Number.MAX_SAFE_INTEGER - 1, -1),
});
const progressCodec = struct<DeliveryProgress>({
  accepted: sourceCodec,
  producerEpoch: integer<ProducerEpoch>(2 ** 15 - 1),
  nextSequence: integer<number>(MAX_INT32),
  delivering: listOf(anyOffset),
  recurring: optional(text),
  producerId: trailingOptional(producerCodec),
});
const recurringKey = struct<OfRecurring>({ destination: destinationCodec, name: text });
const recurringCodec = struct<RecurringContents>({
  expression: text,
  timeZone: text,
  dueMs: integer<TimestampMs>(Number.MAX_SAFE_INTEGER),
  payload: byteString,
  owner: trailingOptional(ownerCodec),
});
const timestampCodec = integer<TimestampMs>(Number.MAX_SAFE_INTEGER);
const occurrenceCodec = struct({ dueMs: timestampCodec, lastMs: trailingOptional(timestampCodec) });
const waitingCodec = struct<WaitingContents>({
  source: sourceCodec,
  dueMs: integer<TimestampMs>(Number.MAX_SAFE_INTEGER),
  payload: byteString,
  owner: trailingOptional(text),
});

export function encodeScheduleRecord(record: ScheduleRecord): EncodedRecord {
  const encoded = encodeWithoutOrigin(record);
  const origin = record.type === 'producer' ? undefined : record.destination.origin;
  if (origin === undefined) return encoded;
  const parts = [encode(ORIGIN_PREFIX, destinationCodec, origin), encoded.key];
  return { key: joinBytes(parts, totalByteLength(parts)), value: encoded.value };
}

function encodeWithoutOrigin(record: ScheduleRecord): EncodedRecord {
  switch (record.type) {
    case 'producer':
      return { key: encode(keyTypes.producer), value: encode(0, producerCodec, record.producerId) };
    case 'progress': {
      const key = encode(keyTypes.progress, destinationCodec, record.destination);
      return { key, value: encode(0, progressCodec, record.progress) };
    }
    case 'forgotten':
      return { key: encode(keyTypes.progress, destinationCodec, record.destination), value: null };
    case 'waiting':
      return { key: encodeRecordKey(record), value: encode(valueVersions.waiting, waitingCodec, record) };
    case 'cancelled':
      return { key: encodeRecordKey(record), value: encode(valueVersions.cancelled) };
    case 'removed':
      return { key: encodeRecordKey(record), value: null };
    case 'recurring':
      return {
        key: encode(keyTypes.recurring, recurringKey, record),
        value: encode(0, recurringCodec, record),
      };
    case 'recurringRemoved':
      return { key: encode(keyTypes.recurring, recurringKey, record), value: null };
    case 'occurrence': {
      const key = encode(keyTypes.occurrence, recurringKey, record);
      const { dueMs, lastMs } = record;
      return { key, value: dueMs === undefined ? null : encode(0, occurrenceCodec, { dueMs, lastMs }) };
    }
  }
}

/** The payload is a view of `value`. */
export function decodeScheduleRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): DecodedShardRecord<ScheduleRecord> {
  try {
    const keys = new FieldReader(key);
    const first = keys.byte();
    const origin = first === ORIGIN_PREFIX ? destinationCodec.read(keys) : undefined;
    const type = origin === undefined ? first : keys.byte();
    const record = decode(type, keys, value === null ? undefined : new FieldReader(value));
    if (record === undefined) return tooNew(type);
    if (origin === undefined || record.type === 'producer') return { ok: true, record };
    return { ok: true, record: { ...record, destination: { ...record.destination, origin } } };
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A record of __schedules ${error.message}.`);
  }
}

/** Returns undefined for an unknown type or version. `values` is undefined for a tombstone. */
function decode(type: number, keys: FieldReader, values?: FieldReader): ScheduleRecord | undefined {
  const version = values?.byte();
  if (type === keyTypes.record) {
    const key = recordKey.read(keys);
    if (values === undefined) return { type: 'removed', ...key };
    if (version === valueVersions.cancelled) return { type: 'cancelled', ...key };
    return version === valueVersions.waiting
      ? { type: 'waiting', ...key, ...waitingCodec.read(values) }
      : undefined;
  }
  if (version !== undefined && version !== 0) return undefined;
  switch (type) {
    case keyTypes.recurring: {
      const key = recurringKey.read(keys);
      if (values === undefined) return { type: 'recurringRemoved', ...key };
      return { type: 'recurring', ...key, ...recurringCodec.read(values) };
    }
    case keyTypes.occurrence: {
      const key = recurringKey.read(keys);
      return {
        type: 'occurrence',
        ...key,
        ...(values ? occurrenceCodec.read(values) : { dueMs: undefined }),
      };
    }
    case keyTypes.producer:
      if (values === undefined) throw new MalformedRecord('has no value');
      return { type: 'producer', producerId: producerCodec.read(values) };
    case keyTypes.progress: {
      const destination = destinationCodec.read(keys);
      if (values === undefined) return { type: 'forgotten', destination };
      return { type: 'progress', destination, progress: progressCodec.read(values) };
    }
    default:
      return undefined;
  }
}

const encodeRecordKey = (record: OfRecord): Uint8Array => encode(keyTypes.record, recordKey, record);

/** Encodes the byte `first`, followed by `value` if a codec is given. */
function encode(first: number): Uint8Array;
function encode<T>(first: number, codec: FieldCodec<T>, value: T): Uint8Array;
function encode<T>(first: number, codec?: FieldCodec<T>, value?: T): Uint8Array {
  const writer = new FieldWriter();
  writer.byte(first);
  codec?.write(writer, value as T);
  return writer.handOver();
}

const tooNew = (type: number): Failure =>
  failure(
    'UNSUPPORTED_VERSION',
    `__schedules has a record of type ${type} that this version does not support. It was written by a newer version: start this node with the newer version.`,
  );
