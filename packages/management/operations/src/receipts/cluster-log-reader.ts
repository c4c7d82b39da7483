// Reads committed records to verify receipts. Batch CRCs are not checked, so that a damaged batch does not
// end the verification. The checksums of the affected records show the damage.
import { Consumer, type ConsumerBatch } from '@tidemark/client';
import { MAX_UNROUTABLE_HOPS, UNROUTABLE_ORIGIN_HEADER, UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import { partitionName, TidemarkError } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import type { HeaderView } from '../records/record-view.ts';
import type { LogBounds, LogReader, RecordChecksums } from './receipt-verifier.ts';
import { RecordChecksum } from './record-checksum.ts';

const NO_HEADERS: readonly HeaderView[] = [];
/** Stands for the checksum of a record that cannot be decoded. */
const UNREADABLE = -1;

/** The headers that count for the checksum of a record. Undefined leaves the record out. */
type HeaderSelection = (headers: readonly HeaderView[]) => readonly HeaderView[] | undefined;

const allHeaders: HeaderSelection = (headers) => headers;

const headersBeforeForwarding: HeaderSelection = (headers) => {
  const sent = headers.filter(({ key }) => key !== UNROUTABLE_ORIGIN_HEADER);
  return sent.length < headers.length ? sent : undefined;
};

export class ClusterLogReader implements LogReader {
  readonly #context: OperationContext;
  readonly #idleTimeoutMs: number;
  readonly #consumer: Consumer;
  readonly #checksum = new RecordChecksum();
  readonly #topics = new Map<string, Promise<{ topicId: string; partitions: number } | undefined>>();

  /** A read fails if it gets no records for `idleTimeoutMs`. */
  constructor(context: OperationContext, idleTimeoutMs: number) {
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#context = context;
    const config = { 'auto.offset.reset': 'none', 'check.crcs': false };
    this.#consumer = new Consumer(context.clientOptions(config));
  }

  /** Looked up once per topic. */
  topic(name: string): Promise<{ topicId: string; partitions: number } | undefined> {
    const known = this.#topics.get(name) ?? this.#lookUp(name);
    this.#topics.set(name, known);
    return known;
  }

  async bounds(topic: string, partition: number): Promise<LogBounds> {
    const at = [{ topic, partition }];
    const [[start], [end]] = await Promise.all([
      this.#consumer.beginningOffsets(at),
      this.#consumer.endOffsets(at),
    ]);
    return { startOffset: start!.offset, endOffset: end!.offset };
  }

  /** If the broker cannot read a batch, each of its offsets is returned as an unreadable record. */
  async *read(
    topic: string,
    partition: number,
    fromOffset: number,
    toOffset: number,
    select: HeaderSelection = allHeaders,
  ): AsyncGenerator<RecordChecksums, void, undefined> {
    for (let at = fromOffset; at < toOffset;) {
      try {
        for await (const chunk of this.#stretch(topic, partition, at, toOffset, select)) {
          yield chunk;
          at = chunk.nextOffset;
        }
      } catch (error) {
        if (!isCorrupt(error)) throw error;
        const readable = await this.#firstReadable(topic, partition, at, toOffset);
        for (; at < readable; at++) yield { offsets: [at], checksums: [UNREADABLE] };
      }
    }
  }

  /** Follows the current `unroutable.topic.name` of each topic. */
  async *forwarded(topic: string, partition: number): AsyncGenerator<readonly number[], void, undefined> {
    let [name, index] = [topic, partition];
    for (let hops = 0; hops < MAX_UNROUTABLE_HOPS; hops++) {
      const [described] = await this.#context.admin.configs.describeMany(
        [{ type: 'topic', name }],
        [UNROUTABLE_TOPIC_CONFIG],
      );
      name = described!.entries[0]?.value ?? '';
      const target = name === '' ? undefined : await this.topic(name);
      if (target === undefined) return;
      index %= target.partitions;
      const { startOffset, endOffset } = await this.bounds(name, index);
      const chunks = this.read(name, index, startOffset, endOffset, headersBeforeForwarding);
      for await (const { checksums } of chunks) yield checksums;
    }
  }

  /** Reads up to `toOffset`, or throws CORRUPT_MESSAGE. */
  async *#stretch(
    topic: string,
    partition: number,
    fromOffset: number,
    toOffset: number,
    select = allHeaders,
  ): AsyncGenerator<RecordChecksums & { readonly nextOffset: number }, void, undefined> {
    const timeoutMs = this.#idleTimeoutMs;
    const { signal: interrupted } = this.#context;
    const idle = new AbortController();
    let timer = setTimeout(() => idle.abort(), timeoutMs);
    let nextOffset = fromOffset;
    this.#consumer.assign([{ topic, partition, position: fromOffset }]);
    try {
      const signal = AbortSignal.any([interrupted, idle.signal]);
      for await (const batch of this.#consumer.batches({ signal, withEmpty: true })) {
        clearTimeout(timer);
        const records = this.#recordsOf(batch, toOffset, select);
        nextOffset = batch.lastOffset + 1;
        yield { ...records, nextOffset };
        if (nextOffset >= toOffset) return;
        timer = setTimeout(() => idle.abort(), timeoutMs);
      }
    } finally {
      clearTimeout(timer);
      this.#consumer.assign([]);
    }
    if (interrupted.aborted)
      throw new OperationError({ type: 'aborted' }, 'interrupted: the remaining records were not verified');
    throw new OperationError(
      { type: 'read-stalled' },
      `${partitionName(topic, partition)} returned no records from offset ${nextOffset} for ${timeoutMs} ms, but its end offset is at least ${toOffset}`,
    );
  }

  #recordsOf(
    batch: ConsumerBatch<Uint8Array, Uint8Array>,
    toOffset: number,
    select: HeaderSelection,
  ): RecordChecksums {
    const offsets: number[] = [];
    const checksums: number[] = [];
    const cursor = batch.cursor();
    let next = batch.firstOffset;
    while (cursor.next() && cursor.offset < toOffset) {
      next = cursor.offset + 1;
      const headers = select(cursor.headerCount === 0 ? NO_HEADERS : cursor.headers());
      if (headers === undefined) continue;
      offsets.push(cursor.offset);
      checksums.push(this.#checksum.of(cursor.key(), cursor.value(), headers));
    }
    // If decoding fails, the rest of the batch is unreadable.
    const last = Math.min(batch.lastOffset, toOffset - 1);
    for (; cursor.failure !== undefined && next <= last; next++) {
      offsets.push(next);
      checksums.push(UNREADABLE);
    }
    return { offsets, checksums };
  }

  /**
   * Returns the first readable offset after the damaged batch at `badOffset`. The end of the batch is
   * unknown, so the search doubles the distance until it finds a readable offset, and then uses bisection.
   */
  async #firstReadable(
    topic: string,
    partition: number,
    badOffset: number,
    toOffset: number,
  ): Promise<number> {
    let bad = badOffset;
    let good = toOffset;
    for (let step = 1; badOffset + step < toOffset; step *= 2) {
      if (await this.#isReadable(topic, partition, badOffset + step)) {
        good = badOffset + step;
        break;
      }
      bad = badOffset + step;
    }
    while (good - bad > 1) {
      const middle = Math.floor((bad + good) / 2);
      if (await this.#isReadable(topic, partition, middle)) good = middle;
      else bad = middle;
    }
    return good;
  }

  async #isReadable(topic: string, partition: number, offset: number): Promise<boolean> {
    try {
      for await (const chunk of this.#stretch(topic, partition, offset, offset + 1)) {
        if (chunk.nextOffset > offset) break;
      }
      return true;
    } catch (error) {
      if (isCorrupt(error)) return false;
      throw error;
    }
  }

  close(): Promise<void> {
    return this.#consumer.close();
  }

  async #lookUp(name: string): Promise<{ topicId: string; partitions: number } | undefined> {
    try {
      const { topicId, partitions } = await this.#context.admin.topics.describe(name);
      return { topicId, partitions: partitions.length };
    } catch (error) {
      if (error instanceof TidemarkError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined;
      throw error;
    }
  }
}

function isCorrupt(error: unknown): boolean {
  return error instanceof TidemarkError && error.error === 'CORRUPT_MESSAGE';
}
