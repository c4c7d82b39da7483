// Implements `consumer.run`: passes records or batches to a handler, in order within a partition, with
// several partitions in parallel. On revocation or shutdown, it waits only for the current record. The rest
// of the batch is delivered again, to the partition's next owner.
import { TidemarkError, invariant } from '@tidemark/core';
import type { RecordCursor } from '@tidemark/record';
import type { Fetcher } from '../fetch/fetcher.ts';
import type { ConsumerGroup } from '../group/consumer-group.ts';
import type { HandlerResult } from '../handler-outcome.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { ConsumerBatch } from './consumer-batch.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import { batchCursor, type ReadBatch, type RecordReader } from './record-reader.ts';

export interface RunContext {
  /** Aborted when the partition is revoked or the run ends. Further work delays the rebalance or shutdown. */
  readonly signal: AbortSignal;
  /**
   * Marks all records below `nextOffset` as processed. Lets `eachBatch` commit progress, or stop, within a
   * batch.
   */
  readonly done: (nextOffset: number) => void;
}

export interface RunOptions<K, V> {
  /** Processes single records. Set exactly one of `eachMessage` and `eachBatch`. */
  readonly eachMessage?: (record: ConsumerRecord<K, V>, context: RunContext) => HandlerResult;
  /**
   * Processes whole batches. If it returns after the signal was aborted, only records marked with `done`
   * count as processed.
   */
  readonly eachBatch?: (batch: ConsumerBatch<K, V>, context: RunContext) => HandlerResult;
  /** Maximum number of partitions processed in parallel. Default: 1. */
  readonly concurrency?: number | undefined;
  /** Ends the run. */
  readonly signal?: AbortSignal | undefined;
}

const runOptions = createPropertyCheck<RunOptions<never, never>>(
  { eachMessage: true, eachBatch: true, concurrency: true, signal: true },
  {
    partitionsConsumedConcurrently: 'use concurrency',
    autoCommit: "set config: { 'enable.auto.commit': ... } when you create the consumer",
  },
);

export interface RunSource<K, V> {
  readonly reader: RecordReader<K, V>;
  readonly fetcher: Fetcher;
  readonly group: ConsumerGroup | undefined;
  /** Throws errors that must end the run. */
  readonly check: () => void;
  /** Reports partition errors. Other partitions continue. */
  readonly reportErrors: () => void;
  /** Resolves when there may be new work. */
  readonly wait: () => Promise<void>;
  readonly onUpdate: () => void;
}

export class ConsumerRun<K, V> {
  /** Settles when all handlers have finished. */
  readonly done: Promise<void>;
  readonly #options: RunOptions<K, V>;
  readonly #source: RunSource<K, V>;
  readonly #tasks = new Set<Promise<void>>();
  readonly #stops = new Set<AbortController>();
  readonly #cursors: RecordCursor[] = [];
  #failure: { readonly error: unknown } | undefined;
  #isStopped = false;

  constructor(options: RunOptions<K, V>, source: RunSource<K, V>) {
    requireKnownProperties('run', runOptions, options);
    if ((options.eachMessage === undefined) === (options.eachBatch === undefined)) {
      throw new TidemarkError('INVALID_REQUEST', 'run: specify either eachMessage or eachBatch');
    }
    const { concurrency = 1 } = options;
    if (!Number.isInteger(concurrency) || concurrency < 1) {
      throw new TidemarkError(
        'INVALID_REQUEST',
        `run: concurrency is ${concurrency}; it must be a whole number of at least 1`,
      );
    }
    this.#options = options;
    this.#source = source;
    this.done = this.#run(concurrency);
  }

  /** Starts no new work. Resolves when the handlers have finished. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#source.onUpdate();
    await this.done.catch(() => undefined);
  }

  async #run(concurrency: number): Promise<void> {
    const { check, reportErrors, wait } = this.#source;
    try {
      while (!this.#shouldStop()) {
        check();
        const begun = this.#tasks.size < concurrency && this.#begin();
        reportErrors();
        if (!begun) await wait();
      }
    } catch (error) {
      this.#failure ??= { error };
    }
    for (const stop of this.#stops) stop.abort(new Error('the run is ending'));
    await Promise.all(this.#tasks);
    if (this.#failure !== undefined && !this.#isStopped) throw this.#failure.error;
  }

  #shouldStop(): boolean {
    return this.#isStopped || this.#failure !== undefined || this.#options.signal?.aborted === true;
  }

  #begin(): boolean {
    const cursor = this.#cursors.pop() ?? batchCursor();
    const read = this.#source.reader.nextBatch(cursor);
    if (read === undefined) {
      this.#cursors.push(cursor);
      return false;
    }
    read.partition.inProcess = true;
    this.#source.group?.onDelivered(read.partition, read.batch.firstOffset, read.batch.lastOffset + 1);
    const task = this.#process(read).finally(() => {
      this.#cursors.push(cursor);
      this.#tasks.delete(task);
      this.#source.onUpdate();
    });
    this.#tasks.add(task);
    return true;
  }

  async #process(read: ReadBatch<K, V>): Promise<void> {
    const { partition, batch } = read;
    const { fetcher, group } = this.#source;
    const stop = new AbortController();
    this.#stops.add(stop);
    partition.interrupt = () => stop.abort(new Error(`${partition.name} is being revoked`));
    let next = batch.firstOffset;
    const context: RunContext = {
      signal: stop.signal,
      done: (nextOffset) => {
        next = Math.max(next, Math.min(nextOffset, batch.lastOffset + 1));
        group?.advanced(partition, next);
      },
    };
    let corrupt: TidemarkError | undefined;
    try {
      const handed = await this.#hand(read, context);
      if (handed === true) next = batch.lastOffset + 1;
      else if (handed !== false) corrupt = handed;
    } catch (error) {
      this.#failure ??= { error };
    }
    this.#stops.delete(stop);
    partition.interrupt = undefined;
    partition.inProcess = false;
    partition.blockedSinceMs = undefined;
    if (partition.generation === read.generation) {
      // Put the unprocessed rest of the batch back, so that it is delivered first next time. Its flow-control
      // credit was already returned to the broker.
      if (next <= batch.lastOffset) partition.putBack(batch.bytes, next);
      // The partition waits until the application seeks past the corrupt data.
      if (corrupt !== undefined) fetcher.fail(partition, corrupt);
    }
    fetcher.refresh(partition);
    group?.inFlight.release(partition);
  }

  /**
   * Returns true if the whole batch was processed, false if it was interrupted, or the error that stopped
   * reading.
   */
  async #hand(read: ReadBatch<K, V>, context: RunContext): Promise<boolean | TidemarkError> {
    const { partition, batch, generation } = read;
    const { eachBatch, eachMessage } = this.#options;
    if (eachBatch !== undefined) {
      await eachBatch(batch, context);
      return !context.signal.aborted;
    }
    invariant(eachMessage !== undefined, 'a run without a handler');
    const cursor = batch.cursor();
    while (cursor.next()) {
      const record = batch.record(cursor);
      // The signal was aborted, or the handler called `seek`.
      if (context.signal.aborted || partition.generation !== generation) return false;
      await eachMessage(record, context);
      context.done(record.offset + 1);
    }
    return batch.fault(cursor) ?? true;
  }
}
