// Drops the records whose record ID the partition has already stored. Like duplicate jobs, they leave gaps in
// their batch. The batch is appended even if it is then empty, so that a retry cannot be acknowledged before
// the original records.
//
// Contract: while a request waits until the IDs are loaded, later requests of its producer wait behind it.

import { failure, isFailure, type Failure, type Offset } from '@tidemark/core';
import {
  findStoredRecordId,
  MAX_JOB_ID_BYTES,
  RECORD_ID_HEADER,
  recordIdStamp,
  STORED_RECORD_ID_HEADER,
  type RecordHeader,
  type ValidatedBatch,
} from '@tidemark/record';
import type { Partition } from '../../partition.ts';
import type { OriginalRecord } from '../../requests.ts';
import { visitRequestedRecords, withChangedHeaders } from '../job-batches.ts';
import type { AppendPreparation, PendingAppend, RequestedRecordId } from '../pending-append.ts';
import type { RulesOptions } from '../validation-rules.ts';
import { replaceRecords } from './validate-records.ts';

/** Knows the record IDs of the led partitions. `RecordIds` in `delivery` implements it. */
export interface RecordIdIndexes {
  /**
   * Returns undefined if the IDs are loaded. Otherwise, it resolves when they are, or after a few seconds.
   */
  load(partition: Partition): Promise<unknown> | undefined;
  /**
   * Returns the indexes of the records that repeat a stored one, or an earlier one in the list. The errors
   * are LEADER_NOT_AVAILABLE if the IDs are not loaded, and THROTTLING_QUOTA_EXCEEDED if the others do not
   * fit.
   */
  findRepeated(partition: Partition, records: readonly RequestedRecordId[]): readonly number[] | Failure;
  /** Returns the offset at which a record with this key and ID was stored within the window. */
  offsetOf(partition: Partition, record: RequestedRecordId): number | undefined;
}

/**
 * Returns where the repeated records were first stored. Call it in the turn of the append, before IDs can
 * expire, but after the append, because an original can be in the same request.
 */
export function findOriginals(
  indexes: RecordIdIndexes,
  { partition, recordIds }: PendingAppend,
): OriginalRecord[] | undefined {
  if (recordIds === undefined || recordIds.repeated.length === 0) return undefined;
  const repeated = new Set(recordIds.repeated);
  return recordIds.requested
    .filter(({ index }) => repeated.has(index))
    .map((record) => {
      const offset = (indexes.offsetOf(partition, record) ?? -1) as Offset;
      return { index: record.index, offset, leaderEpoch: partition.log.epochAt(offset) ?? -1 };
    });
}

export function checkRecordIds(
  options: RulesOptions & { readonly recordIds: RecordIdIndexes },
): AppendPreparation {
  /**
   * Map from partition and producer ID to the loading of record IDs that the producer waits for. All its
   * requests await the same promise, so they resume in order.
   */
  const waits = new Map<Partition, Map<number, Promise<unknown>>>();

  const waitForLoad = (partition: Partition, producerId: number): Promise<unknown> | undefined => {
    const loading = options.recordIds.load(partition);
    if (loading === undefined) return undefined;
    const producers = waits.get(partition) ?? new Map<number, Promise<unknown>>();
    waits.set(partition, producers.set(producerId, loading));
    void loading.then(() => {
      producers.delete(producerId);
      if (producers.size === 0) waits.delete(partition);
    });
    return loading;
  };

  const recheck = ({ partition, recordIds }: PendingAppend): Failure | undefined => {
    if (recordIds === undefined) return undefined;
    const repeated = options.recordIds.findRepeated(partition, recordIds.requested);
    if (isFailure(repeated)) return repeated;
    recordIds.repeated = repeated;
    return undefined;
  };

  return {
    prepare: (append) => {
      const { partition, contains, sent } = append;
      const { producerId } = sent.batches[0]!;
      const early =
        (contains.recordIds ? stampRecordIds(options, append) : undefined) ??
        waits.get(partition)?.get(producerId);
      if (early !== undefined || append.recordIds === undefined) return early;
      return waitForLoad(partition, producerId) ?? recheck(append);
    },
    recheck,
  };
}

const findIdHeader = (headers: readonly RecordHeader[]): RecordHeader | undefined =>
  headers.findLast(({ key }) => key === RECORD_ID_HEADER);

/**
 * Sets `append.recordIds`, and replaces each record ID header with its stored form. Headers that a client has
 * sent in the stored form are removed, because their IDs would take memory without having passed the limit
 * check.
 */
function stampRecordIds(options: RulesOptions, append: PendingAppend): Failure | undefined {
  const { partition, sent, nowMs } = append;
  const requested: RequestedRecordId[] = [];
  const found: { hasCopy?: boolean; fault?: string | undefined } = {};
  visitRequestedRecords(sent, 'hasRecordId', options.codecs, (record, index, batch) => {
    const headers = record.headers();
    found.hasCopy ||= findStoredRecordId(headers, partition.topicId) !== undefined;
    const id = findIdHeader(headers)?.value;
    if (id === undefined) return true;
    found.fault = validateId(id?.length ?? 0, batch);
    requested.push({ index, key: record.key(), id: id! });
    return found.fault === undefined;
  });
  if (found.fault !== undefined)
    return failure('INVALID_RECORD', `a record ID (${RECORD_ID_HEADER}) ${found.fault}`);
  if (requested.length > 0) append.recordIds = { requested, repeated: [] };
  else if (found.hasCopy !== true) return undefined;

  const stamp = recordIdStamp(partition.topicId, nowMs);
  const bytes = withChangedHeaders(sent, 'hasRecordId', options.codecs, (headers) => {
    const id = findIdHeader(headers)?.value;
    const others = headers.filter(({ key }) => key !== RECORD_ID_HEADER && key !== STORED_RECORD_ID_HEADER);
    return id == null ? others : [...others, stamp(id)];
  });
  return replaceRecords(options, append, bytes);
}

function validateId(sizeBytes: number, batch: ValidatedBatch): string | undefined {
  if (sizeBytes === 0 || sizeBytes > MAX_JOB_ID_BYTES)
    return `has ${sizeBytes} bytes: use 1 to ${MAX_JOB_ID_BYTES}`;
  if (batch.isTransactional) return 'cannot be used in a transaction: remove it';
  // The leader would have to decompress and compress the batch on the event loop to replace the headers.
  if (batch.compression !== 'none') return 'cannot be used in a compressed batch: set compression.type=none';
  return undefined;
}
