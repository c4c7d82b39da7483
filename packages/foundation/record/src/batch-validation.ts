// Validates batches before they are appended to a log. A batch with wrong lengths or counts would block every
// consumer at its offset, so the broker checks the header, the CRC and the frame of every record, also in
// compressed batches. It does not modify the input. It allocates one header object per batch, and at most
// `maxInflatedBytes` at a time for compressed batches.

import { failure, type Failure } from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchCrc,
  batchField,
  batchMagic,
  batchSizeBytes,
  computeBatchCrc,
  readBatchHeader,
} from './batch-header.ts';
import { validateBatchHeader } from './batch-header-rules.ts';
import { validateRecords } from './batch-records-rules.ts';
import { byteView } from './record-header.ts';
import type { BatchValidationError, ValidatedBatch, ValidationRules } from './validation-rules.ts';

export interface RejectedBatches extends Failure {
  /**
   * Indexes of the invalid records ({@link BatchValidationError.records}). They are reported only if the
   * invalid batch is the first of the input.
   */
  readonly invalidRecords?: readonly number[];
}

export interface ValidatedBatches {
  readonly ok: true;
  /** At least one. */
  readonly batches: readonly ValidatedBatch[];
}

/**
 * Validates one or more contiguous batches. The first invalid batch rejects all of them. Errors:
 * CORRUPT_MESSAGE for truncated or damaged batches (a retry may help), INVALID_RECORD for intact batches that
 * break a rule, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE, INVALID_TIMESTAMP and UNSUPPORTED_COMPRESSION_TYPE.
 */
export function validateBatches(
  input: Uint8Array,
  rules: ValidationRules,
): ValidatedBatches | RejectedBatches {
  const validation = new BatchValidation(input, rules);
  for (let batch = validation.next(); batch !== undefined; batch = validation.next())
    validation.checkRecords(batch);
  return validation.result!;
}

/**
 * `validateBatches` in steps, so that the caller can pause between batches or check their records on another
 * thread.
 */
export class BatchValidation {
  readonly #bytes: Uint8Array;
  readonly #rules: ValidationRules;
  readonly #batches: ValidatedBatch[] = [];
  #at = 0;
  #inflatedBytes = 0;
  #result: ValidatedBatches | RejectedBatches | undefined;

  constructor(input: Uint8Array, rules: ValidationRules) {
    // Use a plain Uint8Array for subclasses such as Buffer, too, which keeps the hot loops monomorphic.
    this.#bytes = byteView(input, 0, input.length);
    this.#rules = rules;
    if (input.length === 0)
      this.#result = failure('INVALID_RECORD', 'The request contains no batch. Send at least one.');
  }

  /** Undefined while batches are left. */
  get result(): ValidatedBatches | RejectedBatches | undefined {
    return this.#result;
  }

  /**
   * Checks the next batch except for its records. Pass it to `checkRecords` or `finish`. Returns undefined
   * when there is a result.
   */
  next(): ValidatedBatch | undefined {
    if (this.#result !== undefined) return undefined;
    const rules = this.#rules;
    const at = this.#at;
    if (this.#batches.length === rules.maxBatches) {
      this.#result = failure(
        'RECORD_LIST_TOO_LARGE',
        `More than ${rules.maxBatches} batches for one partition. Send fewer in a request.`,
      );
      return undefined;
    }
    let fault = framingFault(this.#bytes, at, rules);
    if (fault === undefined) {
      const batch = headerAt(this.#bytes, at);
      fault = validateBatchHeader(batch, rules);
      if (fault === undefined) return batch;
    }
    this.#result = reject(at, fault);
    return undefined;
  }

  /**
   * Validates the records of the batch that `next` returned. A caller that has already decompressed the
   * records can pass them as `inflated`.
   */
  checkRecords(batch: ValidatedBatch, inflated?: Uint8Array): void {
    this.finish(batch, validateRecords(this.#bytes, batch, this.#rules, inflated));
  }

  /**
   * Completes the current batch. `fault` is the error found in its records, or undefined if they are valid.
   */
  finish(batch: ValidatedBatch, fault: BatchValidationError | undefined): void {
    this.#batches.push(batch);
    this.#at += batch.sizeBytes;
    this.#inflatedBytes += batch.inflatedBytes ?? 0;
    fault ??= this.#totalFault();
    if (fault !== undefined) this.#result = reject(batch.at, fault);
    else if (this.#at === this.#bytes.length) this.#result = { ok: true, batches: this.#batches };
  }

  /**
   * Limits the work for one partition of a request. Job IDs and scheduled records are processed on the event
   * loop.
   */
  #totalFault(): BatchValidationError | undefined {
    const { maxInflatedBytes, origin } = this.#rules;
    if (this.#inflatedBytes <= maxInflatedBytes || origin === 'replica') return undefined;
    const text = `and those before it decompress to ${this.#inflatedBytes} bytes, more than max.inflated.batch.bytes = ${maxInflatedBytes}. Send fewer batches in a request.`;
    return { error: 'MESSAGE_TOO_LARGE', text };
  }
}

/**
 * Extends the header, because copying its fields with a spread takes longer than the rest of a small batch's
 * validation.
 */
function headerAt(bytes: Uint8Array, at: number): ValidatedBatch {
  const batch = readBatchHeader(bytes, at) as ValidatedBatch & { at: number };
  batch.at = at;
  batch.hasMarkedHeader = false;
  batch.hasJobId = false;
  batch.hasRecordId = false;
  return batch;
}

/** Checks size, format and CRC, in this order, because each check makes the next one safe. */
function framingFault(
  bytes: Uint8Array,
  at: number,
  rules: ValidationRules,
): BatchValidationError | undefined {
  const left = bytes.length - at;
  // Messages in the old formats can be shorter than the header of a batch. Their magic is at the same
  // position.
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
  const crc = batchCrc(bytes, at);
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

function reject(at: number, { error, text, records }: BatchValidationError): RejectedBatches {
  const failed = failure(error, `The batch at byte ${at} ${text}`);
  return at === 0 && records !== undefined ? { ...failed, invalidRecords: records } : failed;
}
