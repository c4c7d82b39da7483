// Encodes and decodes the records of `__share_group_state`. Snapshots and updates use version 0 of Kafka's
// ShareSnapshot and ShareUpdate formats. Page records are Tidemark's own addition.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import {
  failure,
  MAX_INT32,
  type DecodedShardRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { decodeRateWindowRecord, RATE_WINDOW_KEY, type RateWindowRecord } from './rate-window-record.ts';
import { deadLetterReasons, type StateBatch, type StoredRecordState } from './share-state.ts';
import { decodeSlotsRecord, SLOTS_KEY, type SlotsRecord } from './slots-record.ts';
import { decodePage, type StatePage } from './state-page.ts';

const { array, branded, bytes, coded, int8, int16, int32, int64, string, struct, tag, topicId } = storedTypes;

/** A partition of a topic, as consumed by a share group. */
export interface SharePartitionId {
  readonly groupId: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

interface StoredState {
  /** Number of the snapshot. An update belongs to the snapshot with the same number. */
  readonly snapshotEpoch: number;
  /**
   * The epoch of the consumed partition's latest known leader. Writes with a lower leader epoch are fenced.
   */
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** Number of finished records after the start offset, or -1 if it is unknown. */
  readonly completeCount: number;
  /**
   * For a queue, the state reflects all events before this offset of the event log. Kafka does not have this
   * field.
   */
  readonly eventOffset?: number | undefined;
  /**
   * The leader epoch in which the state was last changed. After an unclean election has reused offsets, this
   * epoch tells which records the state refers to. Kafka does not have this field.
   */
  readonly writerEpoch?: number | undefined;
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
 * All changes since the latest snapshot. Updates are cumulative, so compaction only needs to keep the last
 * one. In Kafka, an update contains only the changes since the previous update.
 */
type ShareUpdate = StoredState;

/**
 * A page together with the identity of the state that it belongs to. The identity is needed because the pages
 * of a deleted or replaced state are removed a little later.
 */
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
/** The type code in the key of a page record. It is far above Kafka's codes to avoid collisions. */
const PAGE_TYPE = 10_000;
const VALUE_VERSION = 0;

const idFields = { groupId: string, topicId, partition: branded<PartitionIndex>(int32) };
const stateKey = new StoredFormat(struct(idFields), { isExtensible: true });
const pageKey = new StoredFormat(struct({ id: struct(idFields), firstOffset: int64 }), {
  isExtensible: true,
});

const holder = string.map<string | undefined>(
  (member) => member || undefined,
  (member) => member ?? '',
);
const deadLetterReasonCodec = int8.map<(typeof deadLetterReasons)[number]>(
  // An unknown code comes from a newer version. Read it as `rejected`, so that the dead letter is still
  // written.
  (code) => deadLetterReasons[code] ?? 'rejected',
  (cause) => deadLetterReasons.indexOf(cause),
);

const batch = struct({
  firstOffset: int64,
  lastOffset: int64,
  state: coded<StoredRecordState>('state', { available: 0, acknowledged: 2, archived: 4 }),
  deliveryCount: int16,
  // Kafka does not have these fields, and ignores them.
  lockOrDelay: tag(
    10_000,
    struct({ timestampMs: int64, waitMs: int32, member: holder.or(undefined) }).inflexible(),
  ),
  deadLetterReason: tag(10_001, deadLetterReasonCodec),
  acknowledgedPriority: tag(10_002, int8),
  flags: tag(10_003, int8),
}).map<StateBatch>(
  ({
    firstOffset,
    lastOffset,
    state,
    deliveryCount,
    lockOrDelay,
    deadLetterReason,
    acknowledgedPriority,
    flags,
  }) => ({
    firstOffset,
    lastOffset,
    state,
    deliveryCount,
    ...(lockOrDelay && { lockOrDelay }),
    ...(deadLetterReason && { deadLetterReason }),
    ...(acknowledgedPriority !== undefined && { acknowledgedPriority }),
    ...(flags !== undefined && { flags }),
  }),
  (value) => value,
);

const batches = array(batch);
const completeCount = int32
  .map<number>(
    (count) => count,
    (count) => Math.min(count, MAX_INT32),
  )
  .or(-1)
  .tagged(0);

const eventOffset = tag(10_000, int64);
const writerEpoch = tag(10_001, int32);

const snapshotValue = new StoredFormat(
  struct({
    snapshotEpoch: int32,
    stateEpoch: int32,
    leaderEpoch: int32,
    startOffset: int64,
    createTimestampMs: int64,
    writeTimestampMs: int64,
    batches,
    completeCount,
    eventOffset,
    writerEpoch,
  }),
  { flexibleSince: 0 },
);
const updateValue = new StoredFormat(
  struct({
    snapshotEpoch: int32,
    leaderEpoch: int32,
    startOffset: int64,
    batches,
    completeCount,
    eventOffset,
    writerEpoch,
  }),
  { flexibleSince: 0 },
);
const pageValue = new StoredFormat(
  struct({ stateEpoch: int32, createTimestampMs: int64, bytes }, { hasTags: false }),
  { flexibleSince: 0, isExtensible: true },
);

/** Normalizes any negative `completeCount` to -1, which means unknown and is omitted from the encoding. */
const withKnownCount = <State extends StoredState>(state: State | undefined): State | undefined =>
  state !== undefined && state.completeCount < -1 ? { ...state, completeCount: -1 } : state;

/**
 * Removes `eventOffset` and `writerEpoch` from a decoded state if they are undefined. Only queues have an
 * `eventOffset`, and only states that a leader has changed have a `writerEpoch`.
 */
function withoutAbsentTags<State extends StoredState>(state: State | undefined): State | undefined {
  if (state === undefined) return undefined;
  const { eventOffset: offset, writerEpoch: epoch, ...others } = state;
  return Object.assign(
    others as State,
    offset !== undefined && { eventOffset: offset },
    epoch !== undefined && { writerEpoch: epoch },
  );
}

export function encodeShareStateRecord(record: ShareStateRecord): EncodedRecord {
  if (record.type === 'page')
    return { key: pageKey.encode(record, PAGE_TYPE), value: pageValue.encodeValue(record.value) };
  return {
    key: stateKey.encode(record.id, TYPES.indexOf(record.type)),
    value:
      record.type === 'snapshot'
        ? snapshotValue.encodeValue(withKnownCount(record.value))
        : updateValue.encodeValue(withKnownCount(record.value)),
  };
}

/**
 * Decodes a record without keeping a reference to the input buffers. Returns UNSUPPORTED_VERSION for an
 * unknown type or version of a state record, and CORRUPT_MESSAGE for malformed bytes.
 */
export function decodeShareStateRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): DecodedShardRecord<ShareStateRecord | RateWindowRecord | SlotsRecord> {
  try {
    const code = versionOf(key);
    if (code === RATE_WINDOW_KEY) return { ok: true, record: decodeRateWindowRecord(key, value) };
    if (code === SLOTS_KEY) return { ok: true, record: decodeSlotsRecord(key, value) };
    const type = code === PAGE_TYPE ? 'page' : TYPES[code];
    if (type === undefined) return tooNew(`a key of type ${code}`);
    const id = stateKey.decode(key);
    const version = value === null ? VALUE_VERSION : versionOf(value);
    if (version !== VALUE_VERSION) return tooNew(`a value of version ${version}`);
    const record: ShareStateRecord =
      type === 'page'
        ? { id, type, firstOffset: pageKey.decode(key).firstOffset, value: decodeStoredPage(id, value) }
        : type === 'snapshot'
          ? { id, type, value: withoutAbsentTags(snapshotValue.decodeValue(value)) }
          : { id, type, value: withoutAbsentTags(updateValue.decodeValue(value)) };
    return { ok: true, record };
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A record of __share_group_state ${error.message}.`);
  }
}

function decodeStoredPage(id: SharePartitionId, value: Uint8Array | null): StoredPage | undefined {
  const page = pageValue.decodeValue(value);
  return page && { id, ...page, ...decodePage(page.bytes) };
}

const tooNew = (what: string): Failure =>
  failure(
    'UNSUPPORTED_VERSION',
    `__share_group_state has ${what}, which this version does not support. It was written by a newer version: start this node with the newer version.`,
  );
