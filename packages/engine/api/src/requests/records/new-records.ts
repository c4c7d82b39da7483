// Validates the plain records of a request, assigns them to partitions and packs them into batches.
// The results depend only on the arguments, so every broker assigns a resent record to the same partition.

import type { LongWork } from '@tidemark/async';
import { encodeUtf8, failure, TidemarkError, type BufferPool, type Failure } from '@tidemark/core';
import type { NewRecordOutput, TopicRecordsOutput } from '@tidemark/messages';
import {
  BATCH_HEADER_BYTES,
  BatchBuilder,
  DELAY_HEADER,
  DELIVER_AT_HEADER,
  partitionForKey,
  RECORD_ID_HEADER,
  utf8Bytes,
  validateJobId,
  type BuildOptions,
  type RecordHeader,
} from '@tidemark/record';

/** The records of a request that go to one partition, in their order. */
export interface PartitionRecords {
  readonly partition: number;
  readonly records: NewRecordOutput[];
  /** The position of each record in the request. */
  readonly indexes: number[];
}

export interface Partitioning {
  readonly partitionCount: number;
  /** The partition for records with neither a key nor an ID. */
  readonly keylessPartition: number;
  readonly allowsIds: boolean;
}

/**
 * Upper bounds for the encoding overhead of a record, of a header, and of the header that stores a record's
 * ID or delay.
 */
const RECORD_FRAME_BYTES = 32;
const HEADER_FRAME_BYTES = 8;
const FIELD_HEADER_BYTES = 48;

const RECORDS_PER_SLICE = 1_024;
const REWRITE_WEIGHT = 3;

type Write = Pick<TopicRecordsOutput, 'partition' | 'records'>;

/**
 * Validates the records of a write and groups them by partition. The caller must check that `write.partition`
 * exists. Throws INVALID_REQUEST or INVALID_TIMESTAMP.
 */
export function partitionRecords(write: Write, partitioning: Partitioning): PartitionRecords[] {
  const groups = new Map<number, PartitionRecords>();
  addToGroups(groups, write, partitioning, 0, write.records.length);
  return [...groups.values()];
}

/** Like `partitionRecords`, but lets other work run between slices of the records. */
export async function partitionRecordsInTurns(
  work: LongWork,
  write: Write,
  partitioning: Partitioning,
): Promise<PartitionRecords[]> {
  const groups = new Map<number, PartitionRecords>();
  for (let from = 0; from < write.records.length; from += RECORDS_PER_SLICE) {
    await work.pause();
    addToGroups(groups, write, partitioning, from, Math.min(write.records.length, from + RECORDS_PER_SLICE));
  }
  await work.pause();
  return [...groups.values()];
}

function addToGroups(
  groups: Map<number, PartitionRecords>,
  write: Write,
  { partitionCount, keylessPartition, allowsIds }: Partitioning,
  from: number,
  end: number,
): void {
  for (let index = from; index < end; index++) {
    const record = write.records[index]!;
    const invalid = checkTimestamp(record) ?? checkId(record, allowsIds);
    if (invalid !== undefined) throw new TidemarkError(invalid.error, `record ${index}: ${invalid.message}`);
    const key = record.key ?? (record.id === '' ? undefined : encodeUtf8(record.id));
    const partition =
      write.partition ?? (key === undefined ? keylessPartition : partitionForKey(key, partitionCount));
    let group = groups.get(partition);
    if (group === undefined) groups.set(partition, (group = { partition, records: [], indexes: [] }));
    group.records.push(record);
    group.indexes.push(index);
  }
}

function checkTimestamp({ timestampMs = 0 }: NewRecordOutput): Failure | undefined {
  if (Number.isSafeInteger(timestampMs) && timestampMs >= 0) return undefined;
  return failure('INVALID_TIMESTAMP', `timestamp_ms is ${timestampMs}; it must be from 0 to 2^53 - 1`);
}

function checkId({ id, headers }: NewRecordOutput, allowsIds: boolean): Failure | undefined {
  if (headers.some(({ key }) => key === RECORD_ID_HEADER)) {
    return failure('INVALID_REQUEST', `the header ${RECORD_ID_HEADER} is reserved; use the field id`);
  }
  if (id === '') return undefined;
  const reason = allowsIds ? validateJobId(id) : 'is only supported by ProduceRecords; leave it empty';
  return reason === undefined ? undefined : failure('INVALID_REQUEST', `id ${reason}`);
}

/**
 * Returns the time that a record takes to pack and append, in plain records. The leader reads and rewrites a
 * record once for its ID, and once for its delay.
 */
export const recordWeight = ({ id, deliverAtMs, delayMs }: NewRecordOutput): number =>
  1 + (id ? REWRITE_WEIGHT : 0) + ((deliverAtMs ?? delayMs) === undefined ? 0 : REWRITE_WEIGHT);

/** Returns an upper bound for the size of the record in a batch. */
export function maxPackedBytes({ key, value, headers, id, deliverAtMs, delayMs }: NewRecordOutput): number {
  let bytes = RECORD_FRAME_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers)
    bytes += HEADER_FRAME_BYTES + utf8Bytes(header.key) + (header.value?.length ?? 0);
  if (id) bytes += FIELD_HEADER_BYTES + utf8Bytes(id);
  return deliverAtMs === undefined && delayMs === undefined ? bytes : bytes + FIELD_HEADER_BYTES;
}

/**
 * Encodes at least one record as one uncompressed batch. The timestamps must have been checked. With
 * `buffers`, the caller must release the batch.
 */
export function packRecords(
  records: readonly NewRecordOutput[],
  nowMs: number,
  options?: BuildOptions,
  buffers?: BufferPool,
): Uint8Array {
  const capacityBytes = records.reduce((sum, record) => sum + maxPackedBytes(record), BATCH_HEADER_BYTES);
  const builder = new BatchBuilder({ capacityBytes, buffers });
  for (const record of records) {
    builder.append(
      record.timestampMs ?? nowMs,
      record.key ?? null,
      record.value ?? null,
      storedHeaders(record),
    );
  }
  return builder.build(options);
}

function storedHeaders({ headers, id, deliverAtMs, delayMs }: NewRecordOutput): RecordHeader[] {
  const stored: RecordHeader[] = headers.map(({ key, value }) => ({ key, value: value ?? null }));
  if (deliverAtMs !== undefined) stored.push({ key: DELIVER_AT_HEADER, value: encodeUtf8(`${deliverAtMs}`) });
  if (delayMs !== undefined) stored.push({ key: DELAY_HEADER, value: encodeUtf8(`${delayMs}`) });
  if (id) stored.push({ key: RECORD_ID_HEADER, value: encodeUtf8(id) });
  return stored;
}

/**
 * Spreads consecutive numbers over the partitions with Fibonacci hashing. With a remainder instead, a client
 * that alternates between two topics would use only half of the partitions of each.
 */
export const spreadPartition = (number: number, partitionCount: number): number =>
  Math.floor(((Math.imul(number, 0x9e3779b1) >>> 0) / 2 ** 32) * partitionCount);
