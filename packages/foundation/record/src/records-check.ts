// Validates the records of one batch on another thread. A `HeaderRule` needs the state of the broker, so its headers are only collected there.

import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { validateRecords } from './batch-records-rules.ts';
import type { Codecs } from './compression-type.ts';
import { GrowableBuffer } from './growable-buffer.ts';
import { RecordFrame } from './record-frame.ts';
import { byteView, type RecordHeader } from './record-header.ts';
import type { BatchValidationError, ValidatedBatch, ValidationRules } from './validation-rules.ts';

export interface RecordsCheck {
  /** Has passed `BatchValidation.next`. */
  readonly header: ValidatedBatch;
  readonly rules: Omit<ValidationRules, 'codecs' | 'headerRule'>;
  /** See `HeaderRule`. */
  readonly keyPrefix: Uint8Array | undefined;
}

export interface CheckedRecords {
  readonly ok: true;
  /** With the fields that validation sets. */
  readonly header: ValidatedBatch;
  readonly fault: BatchValidationError | undefined;
  /** The headers that the caller must still check, see `uncheckedHeaders`. They precede `fault` in the batch. */
  readonly bytes: Uint8Array;
}

export function checkRecords(
  batch: Uint8Array,
  { header, rules, keyPrefix }: RecordsCheck,
  codecs: Codecs,
): CheckedRecords {
  const headers = new GrowableBuffer();
  const check = ({ key, value }: RecordHeader): undefined => {
    const encoded = encodeUtf8(key);
    headers.field(encoded, 0, encoded.length);
    if (value === null) headers.varint(-1);
    else headers.field(value, 0, value.length);
  };
  const checked = { ...header, at: 0 };
  const fault = validateRecords(batch, checked, {
    ...rules,
    codecs,
    headerRule: keyPrefix && { keyPrefix, check },
  });
  return { ok: true, header: { ...checked, at: header.at }, fault, bytes: headers.written };
}

export function* uncheckedHeaders({ bytes }: CheckedRecords): Generator<RecordHeader> {
  const frame = new RecordFrame();
  for (let at = 0; at < bytes.length;) {
    const keyLength = frame.varint(bytes, at, bytes.length);
    const key = decodeUtf8(byteView(bytes, frame.position, keyLength));
    const valueLength = frame.varint(bytes, frame.position + keyLength, bytes.length);
    at = frame.position + Math.max(0, valueLength);
    yield { key, value: valueLength < 0 ? null : byteView(bytes, frame.position, valueLength) };
  }
}
