// What compaction needs to know about the records of a batch, in one array that moves between threads without
// a copy.

import type { Failure } from '@tidemark/core';
import { forEachRecord, type CompactedRecord } from './batch-compaction.ts';
import { batchBaseOffset } from './batch-header.ts';
import type { Codecs } from './compression-type.ts';
import { GrowableBuffer } from './growable-buffer.ts';
import { RecordFrame } from './record-frame.ts';

export interface BatchKeys {
  readonly ok: true;
  readonly baseOffset: number;
  readonly recordCount: number;
  /** For each record: offset delta, 1 for a tombstone or 0, and key length as varints, then the key. */
  readonly bytes: Uint8Array;
}

/**
 * Extracts the offset, key and tombstone flag of every record. Returns a failure if the batch cannot be read.
 */
export function batchKeys(batch: Uint8Array, codecs: Codecs): BatchKeys | Failure {
  const baseOffset = batchBaseOffset(batch);
  const keys = new GrowableBuffer();
  let recordCount = 0;
  const fault = forEachRecord(batch, { codecs }, ({ bytes, offset, keyAt, keyLength, isTombstone }) => {
    keys.varint(offset - baseOffset);
    keys.varint(isTombstone ? 1 : 0);
    keys.field(bytes, keyAt, keyLength);
    recordCount += 1;
  });
  return fault ?? { ok: true, baseOffset, recordCount, bytes: keys.written };
}

export function* keyedRecords({ baseOffset, bytes }: BatchKeys): Generator<CompactedRecord> {
  const frame = new RecordFrame();
  for (let at = 0; at < bytes.length;) {
    const offset = baseOffset + frame.varint(bytes, at, bytes.length);
    const isTombstone = frame.varint(bytes, frame.position, bytes.length) === 1;
    const keyLength = frame.varint(bytes, frame.position, bytes.length);
    at = frame.position + Math.max(0, keyLength);
    yield { bytes, offset, keyAt: frame.position, keyLength, isTombstone };
  }
}
