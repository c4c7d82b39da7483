// Control records, with which a transaction coordinator ends a transaction in a partition (KIP-98). Each is
// alone in a batch with the control and transactional bits. Key: version int16, type int16 (ABORT 0, COMMIT
// 1). Value of an end marker: version int16, coordinator epoch int32. Unknown types and versions are ignored.

import {
  readInt16,
  readInt32,
  writeInt16,
  writeInt32,
  type ProducerEpoch,
  type ProducerId,
  type TimestampMs,
} from '@tidemark/core';
import { BatchBuilder } from './batch-builder.ts';
import {
  BATCH_HEADER_BYTES,
  batchIsControl,
  batchRecordCount,
  batchSizeBytes,
  type BatchHeader,
} from './batch-header.ts';
import { RecordFrame } from './record-frame.ts';
import { byteView, readHeaders } from './record-header.ts';

export type ControlRecordType = 'abort' | 'commit';

const CODES = { abort: 0, commit: 1 } as const satisfies Record<ControlRecordType, number>;
const PARTICIPANTS_HEADER = 'p';
const KEY_BYTES = 4;
const VALUE_BYTES = 6;
/** The header, the key, the value and seven one-byte fields. */
const END_TXN_BATCH_BYTES = BATCH_HEADER_BYTES + KEY_BYTES + VALUE_BYTES + 7;

export interface EndTxnMarker {
  readonly type: ControlRecordType;
  readonly coordinatorEpoch: number;
}

export interface EndTxnBatchOptions extends EndTxnMarker {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly timestampMs: TimestampMs;
  /** Stored in a header of the record, which clients ignore. */
  readonly participants?: Uint8Array | undefined;
}

export function controlRecordKey(type: ControlRecordType): Uint8Array {
  const key = new Uint8Array(KEY_BYTES);
  writeInt16(key, 2, CODES[type]);
  return key;
}

/** `undefined` for unknown types and for invalid keys. */
export function controlRecordType(key: Uint8Array | null): ControlRecordType | undefined {
  if (key === null || key.length < KEY_BYTES || readInt16(key, 0) < 0) return undefined;
  const code = readInt16(key, 2);
  if (code === CODES.abort) return 'abort';
  return code === CODES.commit ? 'commit' : undefined;
}

export function encodeEndTxnMarker(marker: EndTxnMarker): { key: Uint8Array; value: Uint8Array } {
  const value = new Uint8Array(VALUE_BYTES);
  writeInt32(value, 2, marker.coordinatorEpoch);
  return { key: controlRecordKey(marker.type), value };
}

/** `undefined` if this is no end marker that this version can read. */
export function decodeEndTxnMarker(
  key: Uint8Array | null,
  value: Uint8Array | null,
): EndTxnMarker | undefined {
  const type = controlRecordType(key);
  if (type === undefined || value === null || value.length < VALUE_BYTES || readInt16(value, 0) < 0) {
    return undefined;
  }
  return { type, coordinatorEpoch: readInt32(value, 2) };
}

/**
 * Whether a control batch replaces records of a producer that are delivered later. Such a batch has the
 * producer ID and sequence of those records, and a marker has no sequence.
 */
export function isScheduledBatch({
  isControl,
  producerId,
  baseSequence,
}: Pick<BatchHeader, 'baseSequence' | 'isControl' | 'producerId'>): boolean {
  return isControl && (baseSequence >= 0 || producerId < 0);
}

/**
 * Creates the batch that ends a transaction. It has no sequence number, because the producer does not send
 * it.
 */
export function buildEndTxnBatch(options: EndTxnBatchOptions): Uint8Array {
  const { producerId, producerEpoch, timestampMs, participants } = options;
  const { key, value } = encodeEndTxnMarker(options);
  const builder = new BatchBuilder({ capacityBytes: END_TXN_BATCH_BYTES });
  builder.append(
    timestampMs,
    key,
    value,
    participants && [{ key: PARTICIPANTS_HEADER, value: participants }],
  );
  return builder.build({ producerId, producerEpoch, isTransactional: true, isControl: true });
}

/**
 * The marker in the batch at `at`. `undefined` for data batches, for control records of other types, and if
 * compaction has removed the record. The caller must ensure that the whole batch is available.
 */
export function batchEndTxnMarker(bytes: Uint8Array, at = 0): EndTxnMarker | undefined {
  if (!batchIsControl(bytes, at) || batchRecordCount(bytes, at) === 0) return undefined;
  const frame = new RecordFrame();
  if (frame.read(bytes, at + BATCH_HEADER_BYTES, at + batchSizeBytes(bytes, at)) < 0) return undefined;
  if (frame.keyLength < 0 || frame.valueLength < 0) return undefined;
  return decodeEndTxnMarker(
    byteView(bytes, frame.keyAt, frame.keyLength),
    byteView(bytes, frame.valueAt, frame.valueLength),
  );
}

/** The `participants` of a batch in which `batchEndTxnMarker` has found a marker, as a view of `bytes`. */
export function batchEndTxnParticipants(bytes: Uint8Array, at = 0): Uint8Array | undefined {
  const frame = new RecordFrame();
  frame.read(bytes, at + BATCH_HEADER_BYTES, at + batchSizeBytes(bytes, at));
  return readHeaders(bytes, frame).find(({ key }) => key === PARTICIPANTS_HEADER)?.value ?? undefined;
}
