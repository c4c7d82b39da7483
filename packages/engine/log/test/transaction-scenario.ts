// Shared by the tests of transactions: producers that write and end transactions, and what a reader of
// committed data sees.

import type { Offset, ProducerEpoch, ProducerId } from '@tidemark/core';
import type { AppendResult, PartitionLog } from '@tidemark/log';
import { AbortedFilter, buildEndTxnBatch, RecordCursor, type ControlRecordType } from '@tidemark/record';
import { append, at, batchOf, NO_CODECS, type BatchOptions } from './scenario.ts';

/** A producer whose epoch rises with each transaction (KIP-890). */
export class Transactor {
  readonly #log: () => PartitionLog;
  readonly producerId: number;
  epoch = 0;
  sequence = 0;

  constructor(log: PartitionLog | (() => PartitionLog), producerId: number) {
    this.#log = typeof log === 'function' ? log : () => log;
    this.producerId = producerId;
  }

  write(text: string, options: BatchOptions = {}): AppendResult {
    const { records = 1 } = options;
    const stamp = { producerId: this.producerId, producerEpoch: this.epoch, baseSequence: this.sequence };
    const result = append(this.#log(), batchOf({ text, isTransactional: true, ...stamp, ...options }));
    if (result.ok) this.sequence += records;
    return result;
  }

  end(type: ControlRecordType): AppendResult {
    this.epoch += 1;
    this.sequence = 0;
    return mark(this.#log(), { type, producerId: this.producerId, producerEpoch: this.epoch });
  }
}

export interface MarkOptions {
  readonly type?: ControlRecordType;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch?: number;
}

/** Appends a marker without the checks of the leader. */
export function mark(log: PartitionLog, options: MarkOptions): AppendResult {
  const { type = 'commit', coordinatorEpoch = 0 } = options;
  const marker = buildEndTxnBatch({
    type,
    coordinatorEpoch,
    timestampMs: 1_000,
    producerId: options.producerId as ProducerId,
    producerEpoch: options.producerEpoch as ProducerEpoch,
  });
  return append(log, marker);
}

/** The values that a consumer with `read_committed` gets, reading a few batches at a time. */
export async function committedValues(
  log: PartitionLog,
  highWatermark: number = log.logEndOffset,
  maxBytes = 300,
): Promise<string[]> {
  const values: string[] = [];
  const upTo = log.lastStableOffset(at(highWatermark));
  const cursor = new RecordCursor({ codecs: NO_CODECS });
  for (let offset: Offset = log.logStartOffset; offset < upTo;) {
    const result = await log.readCommitted(offset, { maxBytes, upTo, atLeastOne: true });
    if (!result.ok) throw new Error(`${result.error}: ${result.message}`);
    if (result.sizeBytes === 0) break;
    const filter = new AbortedFilter(result.aborted);
    for (const part of result.parts) {
      cursor.load(part, offset, filter);
      while (cursor.next()) values.push(Buffer.from(cursor.value()!).toString().replace(/\.+$/, ''));
      if (cursor.failure !== undefined) throw new Error(cursor.failure.message);
    }
    offset = result.nextOffset;
  }
  return values;
}

/** `PRODUCER FIRST-MARKER` for each aborted transaction of the range. */
export async function abortedIn(
  log: PartitionLog,
  from = 0,
  upTo: number = log.logEndOffset,
): Promise<string[]> {
  const found = await log.abortedTransactions(at(from), at(upTo));
  return found.map(({ producerId, firstOffset, lastOffset }) => `${producerId} ${firstOffset}-${lastOffset}`);
}
