// Delivers records to the application through `poll`, iterators and `run`. A read ends when records arrive,
// on timeout, on abort or when the consumer closes. Each read reports to the group that the previous records
// are processed. `run` excludes all other reads.
import { abortReason, withTimeout } from '@tidemark/async';
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import type { ConsumerPartition } from '../fetch/consumer-partition.ts';
import type { Fetcher } from '../fetch/fetcher.ts';
import type { ConsumerGroup } from '../group/consumer-group.ts';
import type { ConsumerBatch } from './consumer-batch.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import { ConsumerRun, type RunOptions } from './consumer-run.ts';
import type { RecordReader } from './record-reader.ts';

export interface PollOptions {
  /** Maximum number of records to return. Default: `max.poll.records`. */
  readonly maxRecords?: number | undefined;
  /** How long to wait for the first record, in ms. Default 0. */
  readonly timeoutMs?: number | undefined;
  /** Aborts the poll, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface ConsumerPollerOptions<K, V> {
  readonly clock: Clock;
  readonly maxPollRecords: number;
  readonly fetcher: Fetcher;
  readonly reader: RecordReader<K, V>;
  readonly group: () => ConsumerGroup | undefined;
  /** Returns the error that no broker was ever reached, once per detection. */
  readonly takeUnreachable: () => TidemarkError | undefined;
  /** Reports partition errors during `run`, which continues with the other partitions. */
  readonly onPartitionError: (error: TidemarkError) => void;
}

/** What a call waits for: records of any partition, or the position of one partition. */
type Subject = 'records' | ConsumerPartition;

export class ConsumerPoller<K, V> {
  readonly #options: ConsumerPollerOptions<K, V>;
  readonly #waiting = new Map<Subject, Set<() => void>>();
  #run: ConsumerRun<K, V> | undefined;
  #isClosed = false;

  constructor(options: ConsumerPollerOptions<K, V>) {
    this.#options = options;
  }

  get #group(): ConsumerGroup | undefined {
    return this.#options.group();
  }

  checkOpen(): void {
    if (this.#isClosed) throw new TidemarkError('INVALID_REQUEST', 'the consumer is closed');
  }

  /** Wakes the calls that wait for `subject`, so that they check again. */
  wake(subject: Subject): void {
    for (const wake of this.#waiting.get(subject) ?? []) wake();
  }

  wakeAll(): void {
    for (const subject of this.#waiting.keys()) this.wake(subject);
  }

  /** Stops delivery. Resolves once `run` has finished its records in progress, or after `timeoutMs`. */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    this.wakeAll();
    const run = this.#run;
    if (run === undefined) return;
    await withTimeout(
      this.#options.clock,
      timeoutMs,
      () => run.stop(),
      () => undefined,
    );
  }

  async poll(options: PollOptions): Promise<ConsumerRecord<K, V>[]> {
    const { clock, maxPollRecords } = this.#options;
    const maxRecords = options.maxRecords ?? maxPollRecords;
    const deadlineMs = clock.monotonicMs() + (options.timeoutMs ?? 0);
    this.#enter();
    try {
      for (;;) {
        this.#check();
        this.#throwPartitionError();
        if (options.signal?.aborted === true) throw abortReason(options.signal);
        const records: ConsumerRecord<K, V>[] = [];
        while (records.length < maxRecords) {
          const record = this.#next();
          if (record === undefined) break;
          records.push(record);
        }
        if (records.length > 0) return records;
        // `#next` may just have found corrupt data. Throw that error now, because nothing would wake this
        // call once it waits.
        this.#throwPartitionError();
        const leftMs = deadlineMs - clock.monotonicMs();
        if (leftMs <= 0) return records;
        await this.wait('records', leftMs, options.signal);
      }
    } finally {
      this.#group?.leave();
    }
  }

  records(signal: AbortSignal | undefined): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.#iterate(() => this.#next(), signal);
  }

  batches(signal: AbortSignal | undefined, withEmpty: boolean): AsyncIterableIterator<ConsumerBatch<K, V>> {
    return this.#iterate(() => this.#nextBatch(withEmpty), signal);
  }

  async run(options: RunOptions<K, V>): Promise<void> {
    this.checkOpen();
    if (this.#run !== undefined)
      throw new TidemarkError('INVALID_REQUEST', 'the consumer is already running');
    const { reader, fetcher } = this.#options;
    const run = new ConsumerRun(options, {
      reader,
      fetcher,
      group: this.#group,
      check: () => this.#check(),
      reportErrors: () => this.#reportPartitionErrors(),
      wait: () => this.wait('records', undefined, options.signal),
      onUpdate: () => this.wake('records'),
    });
    this.#run = run;
    this.#group?.enter();
    try {
      await run.done;
    } finally {
      this.#run = undefined;
      this.#group?.leave();
    }
  }

  /** Resolves on a change of `subject`, timeout or abort. The caller checks which of them happened. */
  wait(subject: Subject, timeoutMs: number | undefined, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(subject) ?? new Set();
      let timer: Timer | undefined;
      const wake = (): void => {
        timer?.cancel();
        signal?.removeEventListener('abort', wake);
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(subject);
        resolve();
      };
      this.#waiting.set(subject, waiting.add(wake));
      signal?.addEventListener('abort', wake);
      if (timeoutMs !== undefined) timer = this.#options.clock.setTimer(Math.ceil(timeoutMs), wake);
    });
  }

  /** Throws if the application must not read on. */
  #check(): void {
    this.checkOpen();
    this.#group?.check();
    this.throwUnreachable();
  }

  throwUnreachable(): void {
    const unreachable = this.#options.takeUnreachable();
    if (unreachable !== undefined) throw unreachable;
  }

  #enter(): void {
    this.checkOpen();
    if (this.#run !== undefined)
      throw new TidemarkError('INVALID_REQUEST', 'run() is already reading from this consumer');
    this.#group?.enter();
  }

  /** Throws each error once. The next call returns records of other partitions. */
  #throwPartitionError(): void {
    const error = this.#options.fetcher.nextError();
    if (error !== undefined) throw error;
  }

  #reportPartitionErrors(): void {
    const { fetcher, onPartitionError } = this.#options;
    for (let error = fetcher.nextError(); error !== undefined; error = fetcher.nextError()) {
      onPartitionError(error);
    }
  }

  #next(): ConsumerRecord<K, V> | undefined {
    const { reader } = this.#options;
    const record = reader.next();
    if (record !== undefined) this.#group?.onDelivered(reader.partition!, record.offset, record.offset + 1);
    return record;
  }

  #nextBatch(withEmpty: boolean): ConsumerBatch<K, V> | undefined {
    const read = this.#options.reader.nextBatch(undefined, withEmpty);
    if (read === undefined) return undefined;
    this.#group?.onDelivered(read.partition, read.batch.firstOffset, read.batch.lastOffset + 1);
    return read.batch;
  }

  #iterate<T>(next: () => T | undefined, signal: AbortSignal | undefined): AsyncIterableIterator<T> {
    let ended = false;
    const shouldStop = (): boolean => ended || this.#isClosed || signal?.aborted === true;
    const waitForNext = async (): Promise<IteratorResult<T>> => {
      if (shouldStop()) return { done: true, value: undefined };
      this.#enter();
      try {
        while (!shouldStop()) {
          this.#check();
          this.#throwPartitionError();
          const value = next();
          if (value !== undefined) return { done: false, value };
          this.#throwPartitionError();
          await this.wait('records', undefined, signal);
        }
        return { done: true, value: undefined };
      } finally {
        this.#group?.leave();
      }
    };
    return {
      [Symbol.asyncIterator]() {
        return this;
      },
      next: waitForNext,
      return: () => {
        ended = true;
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }
}
