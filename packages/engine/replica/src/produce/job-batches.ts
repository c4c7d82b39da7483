// Reads the job IDs of batches, and changes batches before they are appended. Contract: offsets and sequences
// do not change.

import { ANONYMOUS, NO_LIMIT } from '@tidemark/config';
import { encodeUtf8, isFailure, joinBytes, totalByteLength, type Failure, type Offset } from '@tidemark/core';
import {
  batchBaseOffset,
  BatchBuilder,
  claimsDerivedJobId,
  compactBatch,
  formerJobOffset,
  toEmptyBatch,
  isScheduledBatch,
  JOB_ID_HEADER,
  JOB_OWNER_HEADER,
  jobHeaders,
  jobOptionsOf,
  readBatchHeader,
  RecordCursor,
  rewriteBatch,
  type Codecs,
  type JobHeaders,
  type JobOptions,
  type RecordHeader,
  type ValidatedBatch,
} from '@tidemark/record';
import { decodePayload, readStagedRecords, type SourcePosition } from '@tidemark/schedule';
import type { ProducedBatches } from './scheduled-batches.ts';

/** The fields with which a producer's open transaction is recognized. */
export interface JobTransaction {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** What a record says about the earlier jobs with its ID. */
export interface JobRevision extends Pick<JobOptions, 'predecessor'> {
  readonly revision: number;
}

export interface StoredJob extends JobHeaders {
  /** The offset of the job as it was reported to its producer. */
  readonly offset: number;
  readonly timestampMs: number;
  /**
   * For a delayed job, the position of the control record that holds it until `__schedules` has accepted it.
   * Otherwise undefined.
   */
  readonly source: SourcePosition | undefined;
  /** The producer whose transaction contains the job. */
  readonly transactionOf: number | undefined;
  /** Only for a debounced job that has become due: the offset in the receipt of its producer. */
  readonly formerOffset?: number | undefined;
  /** The job is unroutable, and goes to another topic. */
  readonly isForwarded?: boolean;
}

/** The batches of a produce request for one partition. */
export interface PartitionBatches {
  readonly bytes: Uint8Array;
  readonly batches: readonly ValidatedBatch[];
}

/** The jobs with IDs in a batch of the log, also delayed ones. Errors: those of `RecordCursor`. */
export function readJobsInBatch(batch: Uint8Array, codecs: Codecs): readonly StoredJob[] | Failure {
  const header = readBatchHeader(batch);
  const jobs: StoredJob[] = [];
  if (isScheduledBatch(header)) {
    const staged = readStagedRecords(batch, codecs);
    if (isFailure(staged)) return staged;
    for (const { payload, offset, source, transactionOf, target } of staged) {
      const job = jobHeaders(decodePayload(payload).headers);
      if (job === undefined) continue;
      jobs.push({
        id: job.id,
        revision: job.revision,
        owner: job.owner,
        offset,
        timestampMs: header.maxTimestamp,
        source,
        transactionOf,
        isDebounced: job.isDebounced,
        isForwarded: target !== undefined,
      });
    }
    return jobs;
  }
  const transactionOf = header.isTransactional ? header.producerId : undefined;
  const cursor = cursorOn(batch, codecs);
  while (cursor.next()) {
    if (cursor.headerCount === 0) continue;
    const headers = cursor.headers();
    const job = jobHeaders(headers);
    if (job === undefined) continue;
    const { offset, timestampMs } = cursor;
    jobs.push({
      id: job.id,
      revision: job.revision,
      owner: job.owner,
      offset,
      timestampMs,
      source: undefined,
      transactionOf,
      formerOffset: formerJobOffset(headers),
      isDebounced: job.isDebounced,
    });
  }
  return cursor.failure ?? jobs;
}

/**
 * Returns the IDs and revisions in a request by the index of their record, and the indexes of the records
 * that replace jobs. It also says whether a record names an owner or claims a derived ID. It leaves out the
 * records with the indexes in `skipped`, and stops after more than `maxCount` IDs.
 */
export function requestedJobIds(
  request: PartitionBatches,
  codecs: Codecs,
  topicId: string,
  maxCount: number,
  skipped: ReadonlySet<number>,
): {
  readonly ids: ReadonlyMap<number, string>;
  readonly replacing: ReadonlySet<number>;
  readonly revisions: ReadonlyMap<number, JobRevision>;
  readonly hasOwner: boolean;
  readonly hasDerivedId: boolean;
} {
  const replacing = new Set<number>();
  const revisions = new Map<number, JobRevision>();
  const ids = new Map<number, string>();
  let [hasOwner, hasDerivedId] = [false, false];
  visitRequestedRecords(request, 'hasJobId', codecs, (record, index) => {
    const headers = record.headers();
    hasDerivedId ||= headers.some((header) => claimsDerivedJobId(header, topicId));
    const job = jobHeaders(headers);
    if (job === undefined || skipped.has(index)) return true;
    if (job.isDebounced) replacing.add(index);
    ids.set(index, job.id);
    if (job.revision > 0)
      revisions.set(index, { revision: job.revision, predecessor: jobOptionsOf(headers)?.predecessor });
    hasOwner ||= job.owner !== ANONYMOUS;
    return ids.size <= maxCount;
  });
  return { ids, replacing, revisions, hasOwner, hasDerivedId };
}

/**
 * Visits the records of the batches that have `flag`, with their index in the request, while `visit` returns
 * true.
 */
export function visitRequestedRecords(
  { bytes, batches }: PartitionBatches,
  flag: 'hasJobId' | 'hasRecordId',
  codecs: Codecs,
  visit: (record: RecordCursor, index: number, batch: ValidatedBatch) => boolean,
): void {
  // Reset the base offsets to 0, because a client can send any value, even one that `RecordCursor` rejects.
  // The log overwrites them anyway.
  for (const { at, partitionLeaderEpoch } of batches)
    rewriteBatch(bytes, at, 0 as Offset, partitionLeaderEpoch);
  let first = 0;
  for (const batch of batches) {
    const cursor = cursorOn(bytes.subarray(batch.at, batch.at + batch.sizeBytes), codecs);
    while (batch[flag] === true && cursor.next()) if (!visit(cursor, first + cursor.offset, batch)) return;
    first += batch.recordCount;
  }
}

/** The request with `owner` as the last header of each job with an ID. */
export function withJobOwnerHeader(request: PartitionBatches, owner: string, codecs: Codecs): Uint8Array {
  const added = { key: JOB_OWNER_HEADER, value: encodeUtf8(owner) };
  return withChangedHeaders(request, 'hasJobId', codecs, (headers) =>
    headers.some(({ key }) => key === JOB_ID_HEADER)
      ? [...headers.filter(({ key }) => key !== JOB_OWNER_HEADER), added]
      : headers,
  );
}

/**
 * The request without the headers that claim a derived ID in the topic. A client that sends a copy of a job
 * adds a new job.
 */
export const withoutDerivedJobIds = (
  request: PartitionBatches,
  topicId: string,
  codecs: Codecs,
): Uint8Array =>
  withChangedHeaders(request, 'hasJobId', codecs, (headers) =>
    headers.filter((header) => !claimsDerivedJobId(header, topicId)),
  );

/**
 * Rebuilds the request with `change` applied to the headers of each record. Batches for which the validation
 * has not set `flag` stay as they are.
 */
export function withChangedHeaders(
  { bytes, batches }: PartitionBatches,
  flag: 'hasJobId' | 'hasRecordId',
  codecs: Codecs,
  change: (headers: readonly RecordHeader[]) => readonly RecordHeader[],
): Uint8Array {
  const changed = batches.map((batch) => {
    const sent = bytes.subarray(batch.at, batch.at + batch.sizeBytes);
    if (batch[flag] !== true) return sent;
    const builder = new BatchBuilder({ capacityBytes: 2 * sent.length });
    const cursor = cursorOn(sent, codecs);
    while (cursor.next()) {
      const kept = change(cursor.headers());
      builder.append(Math.max(-1, cursor.timestampMs), cursor.key(), cursor.value(), kept);
    }
    const { compression, producerId, producerEpoch, baseSequence, isTransactional } = batch;
    return builder.build({ compression, codecs, producerId, producerEpoch, baseSequence, isTransactional });
  });
  return joinBytes(changed, totalByteLength(changed));
}

/** The request without the records that have these indexes in it. They leave gaps, as after compaction. */
export function withoutRecords(
  { bytes, batches }: PartitionBatches,
  indexes: readonly number[],
  codecs: Codecs,
): ProducedBatches | Failure {
  const dropped = new Set(indexes);
  const parts: Uint8Array[] = [];
  const changed: ValidatedBatch[] = [];
  let [first, at] = [0, 0];
  for (const batch of batches) {
    const sent = bytes.subarray(batch.at, batch.at + batch.sizeBytes);
    // Read the base offset from the bytes instead of `batch`, because it may have been reset since the
    // validation.
    const shift = first - batchBaseOffset(sent);
    const rest = compactBatch(sent, {
      codecs,
      isKept: ({ offset }) => !dropped.has(offset + shift),
      deleteHorizonMs: NO_LIMIT,
    });
    if (!rest.ok) return rest;
    const part = rest.kept === 'some' ? rest.bytes : rest.kept === 'all' ? sent : toEmptyBatch(sent);
    const header = rest.kept === 'all' ? batch : readBatchHeader(part);
    changed.push({ ...header, at, hasMarkedHeader: batch.hasMarkedHeader === true });
    parts.push(part);
    first += batch.recordCount;
    at += part.length;
  }
  return { ok: true, bytes: joinBytes(parts, totalByteLength(parts)), batches: changed };
}

/** Returns a cursor over a batch that has already been validated, so its CRC is not checked again. */
function cursorOn(batch: Uint8Array, codecs: Codecs): RecordCursor {
  const cursor = new RecordCursor({ codecs, checkCrcs: false });
  cursor.load(batch);
  return cursor;
}
