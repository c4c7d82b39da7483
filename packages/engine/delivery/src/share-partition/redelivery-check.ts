// Checks that a share group would really get the records that an operator wants it to get again.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { RecordCursor } from '@tidemark/record';
import { isSelected, jobSelection } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords, type ScanSource } from '../scan/scan-records.ts';
import type { ShareGroupSettings } from './share-settings.ts';

/**
 * Returns a map from offset to error, in offset order, for the records that cannot be redelivered to the
 * group:
 * - OFFSET_OUT_OF_RANGE: the record is no longer in the log.
 * - INVALID_REQUEST: the record does not exist yet.
 * - INVALID_RECORD_STATE: the record has expired or does not match the filter.
 */
export async function findUndeliverable(
  source: ScanSource,
  settings: ShareGroupSettings,
  offsets: readonly number[],
): Promise<ReadonlyMap<number, Failure> | Failure> {
  const { partition, clock } = source;
  const selection = jobSelection(settings);
  const sorted = offsets.toSorted((one, other) => one - other);
  // Records at or above this offset are not visible to the group yet, so they are not scanned.
  const endOffset = selection.isCommitted ? partition.lastStableOffset : partition.highWatermark;
  const reached = sorted.filter((offset) => offset < endOffset);
  const wanted = new Set(reached);
  const found = new Map<number, Failure | undefined>();
  const check = (record: RecordCursor): Failure | undefined => {
    if (!isSelected(selection, record)) return unmatched(record.offset);
    const expiresAtMs = settings.rules?.expiration?.expiresAtMs(record, clock) ?? Infinity;
    return expiresAtMs > clock.wallMs() ? undefined : expired(record.offset);
  };
  const range = rangeOfOffsets({ ...selection, filter: undefined }, reached);
  const scanned = await scanRecords(source, range, {}, (records) => {
    for (const record of records.jobs())
      if (wanted.has(record.offset)) found.set(record.offset, check(record));
    return 'continue';
  });
  if (isFailure(scanned)) return scanned;
  const errors = new Map<number, Failure>();
  for (const offset of sorted) {
    const isAbsent = offset >= partition.log.logEndOffset || (wanted.has(offset) && !found.has(offset));
    const error = isAbsent ? absent(source, offset) : found.get(offset);
    if (error !== undefined) errors.set(offset, error);
  }
  return errors;
}

function absent({ partition: { log } }: ScanSource, offset: number): Failure {
  if (offset >= log.logEndOffset) {
    const message = `record ${offset} does not exist: the next record of the partition will be ${log.logEndOffset}`;
    return failure('INVALID_REQUEST', message);
  }
  const message =
    offset < log.logStartOffset
      ? `record ${offset} was deleted from the topic, whose first record is ${log.logStartOffset}`
      : `there is no record ${offset}: compaction has removed it, or it is a transaction marker or part of an aborted transaction`;
  return failure('OFFSET_OUT_OF_RANGE', message);
}

const unmatched = (offset: number): Failure =>
  failure(
    'INVALID_RECORD_STATE',
    `record ${offset} does not match the filter of the group, or the bindings that it had then: change share.filter.selector or share.filter.tags first, or send the record again`,
  );

const expired = (offset: number): Failure =>
  failure(
    'INVALID_RECORD_STATE',
    `record ${offset} has expired: change share.expiration.enable or share.record.ttl.ms first`,
  );
