// Prints the records of `tidemark consume` in the selected format, and counts them until the requested range
// is complete.
import type { Consumer, ConsumerBatch } from '@tidemark/client';
import type { HeaderView, PartitionReadRange } from '@tidemark/operations';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, usageFailure } from '../../exit.ts';
import { compileFilter, type RecordFilter } from '../../format/record-filter.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import { formatCount } from '../../output/quantity.ts';
import { RecordOutput, type RecordOutputStyle } from './record-output.ts';

export interface ConsumeOptions {
  /** Default: `start`. Absent if it is not given, because -q rejects every value. */
  readonly from?: string;
  /** The option of Kafka's console consumer, which only leads to a hint. */
  readonly fromBeginning?: boolean;
  readonly num?: number;
  readonly exitAtEnd?: boolean;
  readonly format?: string;
  readonly partition?: readonly string[];
  readonly group?: string;
  readonly queue?: string;
  readonly ack?: Acknowledgement;
  readonly commitInterval?: number;
  readonly to?: string;
  readonly filter?: readonly string[];
  readonly scanLimit?: number;
}

/** Selects the records to print, and limits the number of records to scan. */
export interface ConsumeFilter {
  readonly takes: RecordFilter;
  readonly scanLimit: number;
}

export function parseConsumeFilter({ filter, scanLimit }: ConsumeOptions): ConsumeFilter | undefined {
  if (filter === undefined) {
    if (scanLimit === undefined) return undefined;
    throw usageFailure('--scan-limit requires --filter', 'use -n to stop after a number of records');
  }
  return { takes: compileFilter(filter), scanLimit: scanLimit ?? DEFAULT_SCAN_LIMIT };
}

export type ByteConsumer = Consumer;
export type ByteBatch = ConsumerBatch<Uint8Array, Uint8Array>;

/** Prevents a filter without matches from reading a very large topic by accident. */
const DEFAULT_SCAN_LIMIT = 10_000_000;
const EVERYTHING = { skipBelow: 0, endOffset: Infinity };
const NO_HEADERS: readonly HeaderView[] = [];

export class RecordPrinter {
  readonly #output: RecordOutput;
  readonly #spans: ReadonlyMap<number, PartitionReadRange>;
  readonly #isBounded: boolean;
  readonly #open: Set<number>;
  readonly #limit: number;
  readonly #progress: ProgressLine;
  /** The offset after the last printed record of the current batch. */
  nextOffset = 0;
  /** Number of records read, including records that the filter skipped. */
  #scanned = 0;
  #bytes = 0;
  readonly #filter: ConsumeFilter | undefined;

  /** Without spans, all records are read. */
  constructor(
    context: CommandContext,
    style: RecordOutputStyle,
    spans: readonly PartitionReadRange[] | undefined,
    limit: number,
    filter?: ConsumeFilter,
  ) {
    this.#filter = filter;
    this.#output = new RecordOutput(context, style);
    const bounded = spans ?? [];
    this.#isBounded = spans !== undefined;
    this.#spans = new Map(bounded.map((span) => [span.partition, span]));
    this.#open = new Set(
      bounded.filter(({ fromOffset, endOffset }) => fromOffset < endOffset).map(({ partition }) => partition),
    );
    this.#limit = limit;
    const { stderr, stdout } = context.io;
    this.#progress = new ProgressLine(
      // If stdout is a terminal, the printed records already show the progress, unless a filter skips most of
      // them.
      {
        isTerminal: stderr.isTTY === true && (stdout.isTTY !== true || filter !== undefined),
        write: (text) => void stderr.write(text),
      },
      { forced: context.progress, nowMs: performance.now() },
    );
  }

  isDone(): boolean {
    return (this.#isBounded && this.#open.size === 0) || this.hasAll() || this.#isScanDone();
  }

  /** True if `-n` records were printed. */
  hasAll(): boolean {
    return this.#output.count >= this.#limit;
  }

  #isScanDone(): boolean {
    return this.#filter !== undefined && this.#scanned >= this.#filter.scanLimit;
  }

  /** Throws if the scan limit was reached before the end of the requested range. */
  requireWholeScan(): void {
    if (!this.#isScanDone() || this.hasAll() || (this.#isBounded && this.#open.size === 0)) return;
    throw new CommandFailure(
      `stopped after ${formatCount(this.#scanned)} records, the scan limit; ${formatCount(this.#output.count)} matched`,
      { hint: 'narrow the range with --from and --to, or raise --scan-limit' },
    );
  }

  /**
   * Writes the table header or opening bracket immediately, because the first record may take long to arrive.
   */
  async begin(): Promise<void> {
    await this.#output.flush();
  }

  /** Returns false if stdout is closed. `more` means that further batches are already available. */
  async print(batch: ByteBatch, more: boolean): Promise<boolean> {
    const span = this.#spans.get(batch.partition) ?? EVERYTHING;
    const cursor = batch.cursor();
    const view = {
      topic: batch.topic,
      partition: batch.partition,
      offset: 0,
      timestampMs: 0,
      key: null as Uint8Array | null,
      value: null as Uint8Array | null,
      headers: NO_HEADERS,
    };
    while (this.#output.count < this.#limit && !this.#isScanDone() && cursor.next()) {
      const { offset } = cursor;
      if (offset < span.skipBelow) continue;
      if (offset >= span.endOffset) break;
      this.nextOffset = offset + 1;
      view.offset = offset;
      view.timestampMs = cursor.timestampMs;
      view.key = cursor.key();
      view.value = cursor.value();
      view.headers = cursor.headerCount === 0 ? NO_HEADERS : cursor.headers();
      this.#scanned++;
      if (this.#filter?.takes(view) === false) continue;
      this.#output.add(view);
      this.#bytes += Math.max(0, cursor.keyLength) + Math.max(0, cursor.valueLength);
      if (this.#output.isFull && !(await this.#flush())) return false;
    }
    batch.check(cursor);
    // A scan limit may end in the middle of the last batch.
    const isRead = !this.#isScanDone() || this.nextOffset >= Math.min(span.endOffset, batch.lastOffset + 1);
    if (isRead && batch.lastOffset + 1 >= span.endOffset) this.#open.delete(batch.partition);
    const label = this.#filter === undefined ? 'read' : `${formatCount(this.#output.count)} matched of`;
    this.#progress.update(label, this.#scanned, this.#bytes, performance.now());
    return more && !this.isDone() ? true : this.#flush();
  }

  async end(): Promise<void> {
    this.#progress.clear();
    await this.#output.end();
  }

  #flush(): Promise<boolean> {
    if (this.#output.isPending) this.#progress.clear();
    return this.#output.flush();
  }
}

export type Acknowledgement = 'accept' | 'release' | 'fail' | 'reject';
