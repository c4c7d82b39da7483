// Validates batches before they are appended to a log. A batch with wrong lengths or counts would block every consumer at its offset, so
// the broker checks the header, the CRC and the frame of every record, also in compressed batches. It does not modify the input. It
// allocates one header object per batch, and at most `maxInflatedBytes` at a time for compressed batches.

import { failure, type Failure } from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchField,
  batchMagic,
  batchSizeBytes,
  computeBatchCrc,
  readBatchHeader,
} from './batch-header.ts';
import { headerFault } from './batch-header-rules.ts';
import { recordsFault } from './batch-records-rules.ts';
import { viewOf } from './record-header.ts';
import type { BatchFault, ValidatedBatch, ValidationRules } from './validation-rules.ts';

export interface RejectedBatches extends Failure {
  /** See `BatchFault.records`. Only if the first batch is the invalid one. */
  readonly invalidRecords?: readonly number[];
}

export interface ValidatedBatches {
  readonly ok: true;
  /** At least one. */
  readonly batches: readonly ValidatedBatch[];
}

/**
 * Validates one or more contiguous batches. The first invalid batch rejects all of them. Errors: CORRUPT_MESSAGE for truncated or damaged
 * batches (a retry may help), INVALID_RECORD for intact batches that break a rule, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE,
 * INVALID_TIMESTAMP and UNSUPPORTED_COMPRESSION_TYPE.
 */
export function validateBatches(
  input: Uint8Array,
  rules: ValidationRules,
): ValidatedBatches | RejectedBatches {
  const batches: ValidatedBatch[] = [];
  // Use a plain Uint8Array for subclasses such as Buffer, too, which keeps the hot loops monomorphic.
  const bytes = viewOf(input, 0, input.length);
  if (bytes.length === 0)
    return failure('INVALID_RECORD', 'The request contains no batch. Send at least one.');
  for (let at = 0; at < bytes.length;) {
    if (rules.maxBatches !== undefined && batches.length === rules.maxBatches) {
      return failure(
        'RECORD_LIST_TOO_LARGE',
        `More than ${rules.maxBatches} batches for one partition. Send fewer in a request.`,
      );
    }
    const fault = framingFault(bytes, at, rules);
    if (fault !== undefined) return refuse(at, fault);
    const batch: ValidatedBatch = {
      at,
      ...readBatchHeader(bytes, at),
      hasMarkedHeader: false,
      hasJobId: false,
    };
    const broken = headerFault(batch, rules) ?? recordsFault(bytes, batch, rules);
    if (broken !== undefined) return refuse(at, broken);
    batches.push(batch);
    at += batch.sizeBytes;
  }
  return { ok: true, batches };
}

/** Checks size, format and CRC, in this order, because each check makes the next one safe. */
function framingFault(bytes: Uint8Array, at: number, rules: ValidationRules): BatchFault | undefined {
  const left = bytes.length - at;
  // Messages in the old formats can be shorter than the header of a batch. Their magic is at the same position.
  const magic = left > batchField.magic ? batchMagic(bytes, at) : BATCH_MAGIC;
  if (magic === 0 || magic === 1) {
    const text = `has the old message format ${magic}. Use a client that writes format 2 (Kafka 0.11 and later).`;
    return { error: 'INVALID_RECORD', text };
  }
  if (left < BATCH_HEADER_BYTES) {
    const text = `is truncated: ${left} bytes are left, but a batch has at least 61. Send complete batches and nothing after them.`;
    return { error: 'CORRUPT_MESSAGE', text };
  }
  if (magic !== BATCH_MAGIC) {
    return {
      error: 'CORRUPT_MESSAGE',
      text: `has magic ${magic}, but only 2 is supported. Send record batches v2.`,
    };
  }
  const size = batchSizeBytes(bytes, at);
  if (size < BATCH_HEADER_BYTES) {
    const text = `declares a size of ${size} bytes, less than its header of 61 bytes. Send the batch again.`;
    return { error: 'CORRUPT_MESSAGE', text };
  }
  if (size > rules.maxBatchBytes) {
    const text = `has ${size} bytes, more than max.message.bytes = ${rules.maxBatchBytes}. Send smaller batches (batch.size) or raise max.message.bytes of the topic.`;
    return { error: 'MESSAGE_TOO_LARGE', text };
  }
  if (size > left) {
    const text = `declares a size of ${size} bytes, but only ${left} are left. Send complete batches.`;
    return { error: 'CORRUPT_MESSAGE', text };
  }
  const { crc } = readBatchHeader(bytes, at);
  const computed = computeBatchCrc(bytes, at);
  if (crc !== computed) {
    const text = `has CRC ${hex(crc)} in its header, but its data has CRC ${hex(computed)}. It was corrupted in transit: send it again.`;
    return { error: 'CORRUPT_MESSAGE', text };
  }
  return undefined;
}

function hex(crc: number): string {
  return crc.toString(16).padStart(8, '0');
}

function refuse(at: number, { error, text, records }: BatchFault): RejectedBatches {
  const failed = failure(error, `The batch at byte ${at} ${text}`);
  return at === 0 && records !== undefined ? { ...failed, invalidRecords: records } : failed;
}
