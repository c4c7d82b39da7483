// Validates the header fields of a batch whose CRC is correct. The rules are Kafka's
// (org.apache.kafka.storage.internals.log.LogValidator, ProducerAppendInfo), with additions for fields that
// Kafka does not check.

import type { BatchValidationError, ValidationRules } from './validation-rules.ts';
import {
  BATCH_HEADER_BYTES,
  COMPRESSION_MASK,
  CONTROL_BIT,
  DELETE_HORIZON_BIT,
  LOG_APPEND_TIME_BIT,
  TRANSACTIONAL_BIT,
  type BatchHeader,
} from './batch-header.ts';
import { compressionFromCode } from './compression-type.ts';
import { MIN_RECORD_BYTES } from './record-frame.ts';

const KNOWN_BITS =
  COMPRESSION_MASK | LOG_APPEND_TIME_BIT | TRANSACTIONAL_BIT | CONTROL_BIT | DELETE_HORIZON_BIT;

const invalid = (text: string): BatchValidationError => ({ error: 'INVALID_RECORD', text });
const untimely = (text: string): BatchValidationError => ({ error: 'INVALID_TIMESTAMP', text });

export function validateBatchHeader(
  batch: BatchHeader,
  rules: ValidationRules,
): BatchValidationError | undefined {
  const fromClient = rules.origin !== 'replica';
  const fromBroker = rules.acceptControlBatches ?? !fromClient;
  return (
    attributesFault(batch, fromClient, fromBroker) ??
    (fromClient ? clientCountFault(batch) : replicaCountFault(batch)) ??
    spaceFault(batch) ??
    timestampsFault(batch, rules) ??
    producerFault(batch, fromBroker)
  );
}

function attributesFault(
  batch: BatchHeader,
  fromClient: boolean,
  controlAccepted: boolean,
): BatchValidationError | undefined {
  const unknown = batch.attributes & ~KNOWN_BITS;
  if (unknown !== 0) {
    const bits = `0x${(unknown & 0xffff).toString(16)}`;
    return invalid(`sets the unknown attribute bits ${bits}. Set them to 0.`);
  }
  const code = batch.attributes & COMPRESSION_MASK;
  if (compressionFromCode(code) === undefined) {
    const text = `has the unknown compression code ${code}. Use 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd).`;
    return { error: 'UNSUPPORTED_COMPRESSION_TYPE', text };
  }
  if (batch.isControl && !controlAccepted) {
    return invalid('is a control batch, which only a coordinator may write. Send data batches.');
  }
  if (fromClient && (batch.attributes & DELETE_HORIZON_BIT) !== 0) {
    return invalid('has a delete horizon, which only compaction sets. Leave attribute bit 6 at 0.');
  }
  return undefined;
}

function clientCountFault(batch: BatchHeader): BatchValidationError | undefined {
  const { recordCount, lastOffsetDelta } = batch;
  if (recordCount < 1) {
    return invalid(`has a record count of ${recordCount}. It must be at least 1.`);
  }
  if (recordCount !== lastOffsetDelta + 1) {
    return invalid(
      `has ${recordCount} records and a last offset delta of ${lastOffsetDelta}. The delta must be the record count minus 1.`,
    );
  }
  return undefined;
}

function replicaCountFault(batch: BatchHeader): BatchValidationError | undefined {
  const { recordCount, lastOffsetDelta, baseOffset, lastOffset } = batch;
  if (baseOffset < 0 || lastOffsetDelta < 0 || !Number.isSafeInteger(lastOffset)) {
    return invalid(
      `has base offset ${baseOffset} and last offset delta ${lastOffsetDelta}, which no leader assigns. Check the leader's log.`,
    );
  }
  // Compaction removes records, and keeps empty batches for their producer state.
  if (recordCount < 0 || recordCount > lastOffsetDelta + 1) {
    return invalid(
      `has ${recordCount} records in ${lastOffsetDelta + 1} offsets. It cannot have more records than offsets.`,
    );
  }
  return undefined;
}

/**
 * Runs before the records are read, so that a batch of 100 bytes with a count of two billion is rejected
 * cheaply.
 */
function spaceFault(batch: BatchHeader): BatchValidationError | undefined {
  if (batch.compression !== 'none') return undefined;
  const bytes = batch.sizeBytes - BATCH_HEADER_BYTES;
  if (batch.recordCount * MIN_RECORD_BYTES <= bytes) return undefined;
  return invalid(
    `has a record count of ${batch.recordCount} in ${bytes} bytes. A record has at least ${MIN_RECORD_BYTES} bytes.`,
  );
}

/**
 * Checks the timestamps in the batch header. If the records of a client's batch are inspected, the timestamps
 * are checked there instead, because the broker replaces some of them.
 */
function timestampsFault(batch: BatchHeader, rules: ValidationRules): BatchValidationError | undefined {
  if (rules.origin !== 'replica' && rules.inspectRecords !== false) return undefined;
  return validateTimestamp(batch.baseTimestamp) ?? validateTimestamp(batch.maxTimestamp);
}

/**
 * Lowest accepted timestamp. Compaction can store timestamps as deltas from about the current time, and this
 * bound leaves enough margin for those deltas to be safe integers.
 */
const MIN_TIMESTAMP = -(2 ** 52);

/** Checks that a timestamp can be stored. The limits of the topic apply to the records, not to the header. */
export function validateTimestamp(timestamp: number): BatchValidationError | undefined {
  if (timestamp < MIN_TIMESTAMP || !Number.isSafeInteger(timestamp)) {
    return untimely(
      `has timestamp ${timestamp}. Timestamps are milliseconds from -2^52 to 2^53 - 1, or -1 for none.`,
    );
  }
  return undefined;
}

/**
 * Producer id, epoch and base sequence must all be set or all be unset. Without a producer id, an epoch and
 * sequence of 0 are accepted like -1, because some clients send them.
 */
function producerFault(batch: BatchHeader, fromBroker: boolean): BatchValidationError | undefined {
  const { producerId, producerEpoch, baseSequence } = batch;
  const values = `producer id ${producerId}, epoch ${producerEpoch}, base sequence ${baseSequence}`;
  if (producerId < -1 || !Number.isSafeInteger(producerId)) {
    return invalid(`has ${values}. An id is from 0 to 2^53 - 1, or -1 for none.`);
  }
  if (producerId >= 0) {
    // Markers and offsets committed in a transaction have no sequence number, because a coordinator writes
    // them.
    const isComplete = producerEpoch >= 0 && (baseSequence >= 0 || (fromBroker && baseSequence === -1));
    return isComplete ? undefined : invalid(`has ${values}. Set all three, or all to -1.`);
  }
  if (producerEpoch > 0 || producerEpoch < -1 || baseSequence > 0 || baseSequence < -1) {
    return invalid(`has ${values}. Set all three, or all to -1.`);
  }
  if (batch.isTransactional) {
    return invalid('is transactional without a producer id. Get one with InitProducerId.');
  }
  return undefined;
}
