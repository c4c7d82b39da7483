// The plain records of one transaction. They are validated and assigned to partitions once, and each attempt
// of the transaction stores them with its own producer epoch.

import { abortReason, type AbortSignalLike } from '@tidemark/async';
import type { TopicImage } from '@tidemark/controller';
import { errorName, TidemarkError } from '@tidemark/core';
import type { NewRecordOutput, RecordReceipt, TopicRecordsOutput } from '@tidemark/messages';
import type { ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { assignPartitions } from './assign-partitions.ts';
import type { PartitionRecords } from './new-records.ts';
import { PartitionWriter } from './partition-writer.ts';
import { PendingWrite } from './pending-write.ts';
import type { PartitionProducer } from './producer-pool.ts';
import type { RecordsContext } from './record-writers.ts';
import { checkWrite, findWritableTopic, resolveWritableTopic } from './writable-topic.ts';

/** Assigning this many records to partitions counts as one item of `LongWork`. */
const RECORDS_PER_ITEM = 128;

interface Destination {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly records: NewRecordOutput[];
  /** The position of each record among those of all writes. */
  readonly positions: number[];
}

export class TransactionWrites {
  readonly #context: RecordsContext;
  readonly #call: ApiCall;
  readonly #destinations = new Map<string, Destination>();
  /** The position of the first record of each write. */
  readonly #starts: number[] = [];
  #recordCount = 0;

  /** The caller keeps the records in memory until the last attempt has ended. */
  constructor(context: RecordsContext, call: ApiCall) {
    this.#context = context;
    this.#call = call;
  }

  /**
   * Validates and authorizes the writes, and assigns their records to partitions. An error's message includes
   * the index of the offending write.
   */
  async add(writes: readonly TopicRecordsOutput[]): Promise<void> {
    const work = longWork(this.#context, this.#call.caller);
    for (const [at, write] of writes.entries()) {
      const wait = work.step(1 + write.records.length / RECORDS_PER_ITEM);
      if (wait !== undefined) await wait;
      try {
        // Empty writes are allowed here, so that a processing step that has filtered out all its records
        // needs no special case.
        if (write.records.length > 0) checkWrite(write);
        const known = findWritableTopic(this.#context, this.#call.caller, write);
        const topic = known ?? (await resolveWritableTopic(this.#context, this.#call, write));
        const groups = await assignPartitions(this.#context, this.#call.caller, write, {
          topic,
          allowsIds: false,
        });
        this.#assign(write, topic, groups);
      } catch (error) {
        throw error instanceof TidemarkError
          ? new TidemarkError(error.error, `writes[${at}]: ${error.detail}`)
          : error;
      }
    }
  }

  /**
   * Resolves when all records are stored. After a rejection, the caller must abort `signal` and the
   * transaction.
   */
  async store(
    producer: Omit<PartitionProducer, 'nextSequence'>,
    { signal, deadlineMs }: { readonly signal: AbortSignalLike; readonly deadlineMs: number },
  ): Promise<RecordReceipt[]> {
    if (signal.aborted) throw abortReason(signal);
    const { caller } = this.#call;
    const receipts = new Array<RecordReceipt>(this.#recordCount);
    const writers: PartitionWriter[] = [];
    const stored = [...this.#destinations.values()].map((destination) => {
      const { topic, partition } = destination;
      const writer = new PartitionWriter(this.#context, {
        caller,
        topic,
        partition,
        acks: 'ACKS_ALL',
        producer: { ...producer, nextSequence: 0 },
        isShared: false,
      });
      writers.push(writer);
      return this.#storeIn(writer, destination, receipts, deadlineMs);
    });
    await new Promise((resolve, reject) => {
      const stop = (): void => {
        for (const writer of writers) writer.stop();
        reject(abortReason(signal));
      };
      signal.addEventListener('abort', stop, { once: true });
      Promise.all(stored).then(resolve, reject);
    });
    return receipts;
  }

  #assign(write: TopicRecordsOutput, topic: TopicImage, groups: readonly PartitionRecords[]): void {
    for (const { partition, records, indexes } of groups) {
      const key = `${topic.id}/${partition}`;
      const destination = this.#destinations.get(key) ?? { topic, partition, records: [], positions: [] };
      this.#destinations.set(key, destination);
      for (const record of records) destination.records.push(record);
      for (const index of indexes) destination.positions.push(this.#recordCount + index);
    }
    this.#starts.push(this.#recordCount);
    this.#recordCount += write.records.length;
  }

  async #storeIn(
    writer: PartitionWriter,
    { partition, records, positions }: Destination,
    all: RecordReceipt[],
    deadlineMs: number,
  ): Promise<void> {
    const settled = await new Promise<PendingWrite>((resolve) => {
      const write: PendingWrite = new PendingWrite({
        recordCount: records.length,
        isResent: false,
        deadlineMs,
        traceParent: this.#call.traceParent,
        connection: this.#call.caller.connection,
        onSettled: () => resolve(write),
      });
      writer.add(write, { partition, records, indexes: [...records.keys()] });
    });
    const { receipts, interruption } = settled;
    if (interruption !== undefined) throw TidemarkError.from(interruption);
    receipts.forEach((receipt, at) => {
      const { error } = receipt;
      if (error)
        throw (
          settled.quotaRefusal() ??
          new TidemarkError(errorName(error.code!), `${this.#fieldName(positions[at]!)}: ${error.message}`)
        );
      all[positions[at]!] = receipt;
    });
  }

  #fieldName(position: number): string {
    const write = this.#starts.findLastIndex((start) => start <= position);
    return `writes[${write}].records[${position - this.#starts[write]!}]`;
  }
}
