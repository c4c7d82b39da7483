// Records of `__share_group_state`, in Kafka's format: ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey and ShareUpdateValue v0. Kafka
// does not have pages. Returns UNSUPPORTED_VERSION for other versions, and CORRUPT_MESSAGE for malformed records.

import { KafkaReader, KafkaWriter, MalformedRecord } from '@tidemark/codec';
import {
  failure,
  type DecodedRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { deathCauses, type StateBatch, type StoredRecordState, type StoredHold } from './share-state.ts';
import { decodePage, type StatePage } from './state-page.ts';
import { decodeStartsRecord, STARTS_KEY, type StartsRecord } from './stored-starts.ts';

/** A partition of a topic, as consumed by a share group. */
export interface SharePartitionId {
  readonly groupId: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

interface StoredState {
  /** Number of the snapshot. An update belongs to the snapshot with the same number. */
  readonly snapshotEpoch: number;
  /** Leader epoch of the partition's leader, which is the only one to write. */
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** Number of finished records after the start offset. -1: unknown. */
  readonly completeCount: number;
  readonly batches: readonly StateBatch[];
}

/** The complete state, apart from its pages. */
export interface ShareSnapshot extends StoredState {
  /** Raised when an operator changes the offsets of the group. */
  readonly stateEpoch: number;
  readonly createTimestampMs: number;
  readonly writeTimestampMs: number;
}

/**
 * All changes since the snapshot. In Kafka, an update contains those since the previous update. Here, compaction keeps the last one, which is
 * enough.
 */
export type ShareUpdate = StoredState;

/** A page with the identity of its state. It can outlast that state for a short time. */
export interface StoredPage extends StatePage, Pick<ShareSnapshot, 'createTimestampMs' | 'stateEpoch'> {
  readonly id: SharePartitionId;
}

/** Without a value, the record is a tombstone. */
export type ShareStateRecord = { readonly id: SharePartitionId } & (
  | { readonly type: 'snapshot'; readonly value: ShareSnapshot | undefined }
  | { readonly type: 'update'; readonly value: ShareUpdate | undefined }
  | { readonly type: 'page'; readonly firstOffset: number; readonly value: StoredPage | undefined }
);

const TYPES = ['snapshot', 'update'] as const;
/** Far from Kafka's types. */
const PAGE_TYPE = 10_000;
const VALUE_VERSION = 0;

const stateCodes: Readonly<Record<StoredRecordState, number>> = {
  available: 0,
  acknowledged: 2,
  archived: 4,
};

const COMPLETE_COUNT = 0;
/** Fields of a batch that Kafka does not have and ignores. */
const HOLD = 10_000;
const DEATH = 10_001;
const ACKNOWLEDGED_PRIORITY = 10_002;
const MARKS = 10_003;

export function encodeShareStateRecord(record: ShareStateRecord): EncodedRecord {
  const { id, type } = record;
  const key = new KafkaWriter();
  key.int16(type === 'page' ? PAGE_TYPE : TYPES.indexOf(type));
  key.string(id.groupId);
  key.uuid(id.topicId);
  key.int32(id.partition);
  if (type === 'page') key.int64(record.firstOffset);
  if (record.value === undefined) return { key: key.finish(), value: null };
  return { key: key.finish(), value: type === 'page' ? encodePage(record.value) : encodeValue(record.value) };
}

function encodePage({ stateEpoch, createTimestampMs, bytes }: StoredPage): Uint8Array {
  const writer = new KafkaWriter();
  writer.int16(VALUE_VERSION);
  writer.int32(stateEpoch);
  writer.int64(createTimestampMs);
  writer.compactBytes(bytes);
  return writer.finish();
}

function encodeValue(value: ShareSnapshot | ShareUpdate): Uint8Array {
  const writer = new KafkaWriter();
  writer.int16(VALUE_VERSION);
  writer.int32(value.snapshotEpoch);
  if ('stateEpoch' in value) writer.int32(value.stateEpoch);
  writer.int32(value.leaderEpoch);
  writer.int64(value.startOffset);
  if ('stateEpoch' in value) {
    writer.int64(value.createTimestampMs);
    writer.int64(value.writeTimestampMs);
  }
  writer.compactArray(value.batches, (batch) => {
    writer.int64(batch.firstOffset);
    writer.int64(batch.lastOffset);
    writer.int8(stateCodes[batch.state]);
    writer.int16(batch.deliveryCount);
    writer.taggedFields(batchTags(batch));
  });
  writer.taggedFields(
    value.completeCount < 0
      ? []
      : [[COMPLETE_COUNT, field((tag) => tag.int32(Math.min(value.completeCount, 2 ** 31 - 1)))]],
  );
  return writer.finish();
}

type Tagged = readonly (readonly [number, Uint8Array])[];

function batchTags({ hold, death, acknowledgedPriority, marks }: StateBatch): Tagged {
  const tags: (readonly [number, Uint8Array])[] = [];
  if (hold !== undefined) {
    const write = (tag: KafkaWriter): void => {
      tag.int64(hold.timestampMs);
      tag.int32(hold.waitMs);
      tag.string(hold.member ?? '');
    };
    tags.push([HOLD, field(write)]);
  }
  if (death !== undefined) tags.push([DEATH, field((tag) => tag.int8(deathCauses.indexOf(death)))]);
  if (acknowledgedPriority !== undefined) {
    tags.push([ACKNOWLEDGED_PRIORITY, field((tag) => tag.int8(acknowledgedPriority))]);
  }
  if (marks !== undefined) tags.push([MARKS, field((tag) => tag.int8(marks))]);
  return tags;
}

function field(write: (writer: KafkaWriter) => void): Uint8Array {
  const writer = new KafkaWriter();
  write(writer);
  return writer.finish();
}

/** Keeps no reference to the bytes. */
export function decodeShareStateRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): DecodedRecord<ShareStateRecord | StartsRecord> {
  try {
    const reader = new KafkaReader(key);
    const code = reader.int16();
    if (code === STARTS_KEY) return { ok: true, record: decodeStartsRecord(reader, value) };
    const type = code === PAGE_TYPE ? 'page' : TYPES[code];
    if (type === undefined) return tooNew(`a key of type ${code}`);
    const groupId = reader.string();
    const id = { groupId, topicId: reader.uuid(), partition: reader.int32() as PartitionIndex };
    const fields = value === null ? undefined : new KafkaReader(value);
    const version = fields?.int16() ?? VALUE_VERSION;
    if (version !== VALUE_VERSION) return tooNew(`a value of version ${version}`);
    const record: ShareStateRecord =
      type === 'page'
        ? { id, type, firstOffset: reader.int64(), value: fields && decodeStoredPage(id, fields) }
        : type === 'snapshot'
          ? { id, type, value: fields && decodeSnapshot(fields) }
          : { id, type, value: fields && decodeUpdate(fields) };
    return { ok: true, record };
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A record of __share_group_state ${error.message}.`);
  }
}

function decodeStoredPage(id: SharePartitionId, reader: KafkaReader): StoredPage {
  const stateEpoch = reader.int32();
  const createTimestampMs = reader.int64();
  return { id, stateEpoch, createTimestampMs, ...decodePage(reader.compactBytes()) };
}

function decodeSnapshot(reader: KafkaReader): ShareSnapshot {
  const snapshotEpoch = reader.int32();
  const stateEpoch = reader.int32();
  const leaderEpoch = reader.int32();
  const startOffset = reader.int64();
  const createTimestampMs = reader.int64();
  const writeTimestampMs = reader.int64();
  return {
    snapshotEpoch,
    stateEpoch,
    leaderEpoch,
    startOffset,
    createTimestampMs,
    writeTimestampMs,
    ...decodeRest(reader),
  };
}

function decodeUpdate(reader: KafkaReader): ShareUpdate {
  const snapshotEpoch = reader.int32();
  const leaderEpoch = reader.int32();
  return { snapshotEpoch, leaderEpoch, startOffset: reader.int64(), ...decodeRest(reader) };
}

function decodeRest(reader: KafkaReader): Pick<StoredState, 'batches' | 'completeCount'> {
  const batches = reader.compactArray((): StateBatch => {
    const firstOffset = reader.int64();
    const lastOffset = reader.int64();
    const state = stateOf(reader.int8());
    const deliveryCount = reader.int16();
    const tags = reader.taggedFields();
    const hold = tags.get(HOLD);
    const death = tags.get(DEATH);
    const priority = tags.get(ACKNOWLEDGED_PRIORITY);
    const marks = tags.get(MARKS);
    return {
      firstOffset,
      lastOffset,
      state,
      deliveryCount,
      ...(hold && { hold: holdOf(new KafkaReader(hold)) }),
      // A cause of a later version is still a reason for a dead letter.
      ...(death && { death: deathCauses[new KafkaReader(death).int8()] ?? 'rejected' }),
      ...(priority && { acknowledgedPriority: new KafkaReader(priority).int8() }),
      ...(marks && { marks: new KafkaReader(marks).int8() }),
    };
  });
  const completeCount = reader.taggedFields().get(COMPLETE_COUNT);
  if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
  return {
    batches,
    completeCount: completeCount === undefined ? -1 : new KafkaReader(completeCount).int32(),
  };
}

const holdOf = (reader: KafkaReader): StoredHold => ({
  timestampMs: reader.int64(),
  waitMs: reader.int32(),
  member: reader.string() || undefined,
});

function stateOf(code: number): StoredRecordState {
  for (const state of Object.keys(stateCodes) as StoredRecordState[]) {
    if (stateCodes[state] === code) return state;
  }
  throw new MalformedRecord(`has the unknown state ${code}`);
}

const tooNew = (what: string): Failure =>
  failure(
    'UNSUPPORTED_VERSION',
    `__share_group_state has ${what}, which this version does not support. It was written by a newer version: start this node with the newer version.`,
  );
