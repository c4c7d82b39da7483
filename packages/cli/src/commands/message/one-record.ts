// Reads a single record by its offset, or finds out why it cannot be read.
import { Consumer, type ConsumerBatch } from '@tidemark/client';
import type { IsolationLevel } from '@tidemark/core';
import { clientOptions, requireTopic } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes } from '../../exit.ts';
import type { RecordView } from '../../format/output-format.ts';
import { nameOf, type RecordName } from '../../partition-selection.ts';
import { choosePartitions } from '../records/record-range.ts';
import { deletionNote } from './deleted-records.ts';

type BatchHeader = ReturnType<ReturnType<ConsumerBatch<Uint8Array, Uint8Array>['cursor']>['batch']>;

export interface StoredRecord {
  readonly record: RecordView;
  /** The header of the record's batch. */
  readonly batch: BatchHeader;
  readonly highWatermark: number;
}

/**
 * Throws a failure with exit code 4 if the record was deleted or does not exist yet. Returns undefined if there is no record at this offset,
 * because of compaction or because it is a transaction marker or the placeholder of a scheduled record. With `read_committed`, also if its
 * transaction was aborted.
 */
export async function readRecord(
  context: CommandContext,
  name: RecordName,
  isolationLevel: IsolationLevel = 'read_uncommitted',
): Promise<StoredRecord | undefined> {
  const { topic, partition, offset } = name;
  const place = { topic, partition };
  choosePartitions(await requireTopic(context.cluster, topic), [String(partition)], topic);
  const { clientConfig } = context.cluster;
  const cluster = {
    ...context.cluster,
    clientConfig: { ...clientConfig, 'isolation.level': isolationLevel },
  };
  const consumer = new Consumer(clientOptions(cluster, { 'auto.offset.reset': 'none' }));
  try {
    const [[start], [end]] = await Promise.all([
      consumer.beginningOffsets([place]),
      consumer.endOffsets([place]),
    ]);
    if (offset < start!.offset) {
      const note = await deletionNote(context.cluster, [{ ...place, startOffset: start!.offset }]);
      throw new CommandFailure(`${nameOf(place)}:${offset} was deleted: ${note}`, {
        exitCode: exitCodes.notFound,
      });
    }
    if (offset >= end!.offset) {
      throw new CommandFailure(
        `${nameOf(place)}:${offset} does not exist yet: the next offset of ${nameOf(place)} is ${end!.offset}`,
        { exitCode: exitCodes.notFound },
      );
    }
    consumer.assign([{ ...place, position: offset }]);
    const { signal } = context.interruption;
    for await (const batch of consumer.batches({ signal, withEmpty: true })) return recordIn(batch, offset);
    throw new CommandFailure(`interrupted while reading ${nameOf(place)}:${offset}`);
  } finally {
    await consumer.close();
  }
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

export function noRecordAt({ topic, partition, offset }: RecordName): CommandFailure {
  const name = `${nameOf({ topic, partition })}:${offset}`;
  return new CommandFailure(
    `${name} is a transaction marker or the placeholder of a scheduled record, or compaction has removed the record`,
    {
      exitCode: exitCodes.notFound,
      hint: `a scheduled record gets a new offset when it is delivered; until then, show it with \`tidemark schedule show ${name}\``,
    },
  );
}
