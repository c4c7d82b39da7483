// Reads a single record by its offset, or finds out why it cannot be read.
import { Consumer, type ConsumerBatch, type ConsumerOptions } from '@tidemark/client';
import type { IsolationLevel } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition, type RecordAddress } from '../partitions/partition-names.ts';
import { deletionNote } from './deleted-records.ts';
import { requirePartitions } from './record-range.ts';
import type { RecordView } from './record-view.ts';

type BatchHeader = ReturnType<ReturnType<ConsumerBatch<Uint8Array, Uint8Array>['cursor']>['batch']>;

/**
 * Consumer settings that fetch as little as possible. Brokers send one batch even if it exceeds these limits.
 */
const ONE_BATCH = { 'auto.offset.reset': 'none', 'fetch.max.bytes': 1024, 'max.partition.fetch.bytes': 1024 };

export interface StoredRecord {
  readonly record: RecordView;
  /** The header of the record's batch. */
  readonly batch: BatchHeader;
  readonly highWatermark: number;
}

/**
 * Throws if the record was deleted or does not exist yet. Returns undefined if there is no record at this
 * offset, because of compaction or because it is a transaction marker or the placeholder of a scheduled
 * record. With `read_committed`, also if its transaction was aborted.
 */
export async function readRecord(
  context: OperationContext,
  name: RecordAddress,
  isolationLevel: IsolationLevel = 'read_uncommitted',
): Promise<StoredRecord | undefined> {
  const { topic, partition, offset } = name;
  const place = { topic, partition };
  const { partitions } = await context.admin.topics.describe(topic);
  requirePartitions(
    topic,
    partitions.map((each) => each.partition),
    [partition],
  );
  const reader = openReader(context.clientOptions(ONE_BATCH, { 'isolation.level': isolationLevel }));
  const { consumer } = reader;
  try {
    const [[start], [end]] = await Promise.all([
      consumer.beginningOffsets([place]),
      consumer.endOffsets([place]),
    ]);
    if (offset < start!.offset) {
      const note = await deletionNote(context.admin, [{ ...place, startOffset: start!.offset }]);
      throw new OperationError(
        { type: 'record-deleted' },
        `${formatPartition(place)}:${offset} was deleted: ${note}`,
      );
    }
    if (offset >= end!.offset) {
      throw new OperationError(
        { type: 'record-not-written' },
        `${formatPartition(place)}:${offset} does not exist yet: the next offset of ${formatPartition(place)} is ${end!.offset}`,
      );
    }
    return await fetchRecord(context, reader, name);
  } finally {
    await consumer.close();
  }
}

/**
 * Lets the broker apply the bindings and the filter of a group to an existing record. The consumer neither
 * joins nor commits.
 */
export async function isRecordForGroup(
  context: OperationContext,
  name: RecordAddress,
  groupId: string,
): Promise<boolean> {
  const required = { 'enable.auto.commit': false, 'isolation.level': 'read_uncommitted' };
  const reader = openReader({ ...context.clientOptions(ONE_BATCH, required), groupId });
  try {
    return (await fetchRecord(context, reader, name)) !== undefined;
  } finally {
    await reader.consumer.close();
  }
}

interface Reader {
  readonly consumer: Consumer;
  /** Aborted with an error that the consumer would retry without end. */
  readonly stalled: AbortSignal;
}

function openReader(options: ConsumerOptions): Reader {
  const stall = new AbortController();
  return {
    consumer: new Consumer({ ...options, onError: (error) => stall.abort(error) }),
    stalled: stall.signal,
  };
}

async function fetchRecord(
  context: OperationContext,
  { consumer, stalled }: Reader,
  { topic, partition, offset }: RecordAddress,
): Promise<StoredRecord | undefined> {
  const signal = AbortSignal.any([context.signal, stalled]);
  consumer.assign([{ topic, partition, position: offset }]);
  for await (const batch of consumer.batches({ signal, withEmpty: true })) return recordIn(batch, offset);
  stalled.throwIfAborted();
  throw new OperationError(
    { type: 'aborted' },
    `interrupted while reading ${formatPartition({ topic, partition })}:${offset}`,
  );
}

function recordIn(batch: ConsumerBatch<Uint8Array, Uint8Array>, offset: number): StoredRecord | undefined {
  const cursor = batch.cursor();
  const isFirst = cursor.next();
  batch.check(cursor);
  if (!isFirst || cursor.offset !== offset) return undefined;
  const { topic, partition, highWatermark } = batch;
  const { timestampMs } = cursor;
  const fields = { key: cursor.key(), value: cursor.value(), headers: cursor.headers() };
  return {
    record: { topic, partition, offset, timestampMs, ...fields },
    batch: cursor.batch(),
    highWatermark,
  };
}

export function noRecordError({ topic, partition, offset }: RecordAddress): OperationError {
  const name = `${formatPartition({ topic, partition })}:${offset}`;
  return new OperationError(
    { type: 'no-record-at-offset', name },
    `${name} is a transaction marker or the placeholder of a scheduled record, or compaction has removed the record`,
  );
}
