// Implements `tidemark produce`: reads records from the input and sends them. Reading pauses while the
// producer's buffer is full. The first record that cannot be delivered ends the command with exit code 1,
// after earlier records have been flushed. After an interruption, records have `STOP_MS` to be delivered.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Producer, type Receipt } from '@tidemark/client';
import { RecordChecksum } from '@tidemark/operations';
import {
  DELAY_HEADER,
  DELIVER_AT_HEADER,
  MAX_ROUTING_KEY_BYTES,
  ROUTING_KEY_HEADER,
  type RecordHeader,
} from '@tidemark/record';
import { clientOptions, deliveryLimits, requireTopic, withAdmin } from '../../cluster-access.ts';
import { parseKeyValue, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure, type ExitCode } from '../../exit.ts';
import { compileInputFormat, INPUT_FORMAT_HELP, type ParsedRecord } from '../../format/input-format.ts';
import { JsonSplitter, parseJsonRecord } from '../../format/json-input.ts';
import { RecordSplitter } from '../../format/record-splitter.ts';
import { readChunks, openInput } from '../../input-stream.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import { formatBytes, formatCount, formatMs } from '../../output/quantity.ts';
import { ReceiptPrinter } from '../../output/receipt-printer.ts';
import { deliveryTime } from '../schedule/schedule.ts';
import { ReceiptFile } from './receipt-file.ts';

/** Fields of copied records that `--ignore` can drop, so that the target topic determines them. */
type IgnoredField = 'partition' | 'timestamp';

export interface ProduceOptions {
  readonly file?: string;
  readonly format?: string;
  readonly input?: 'json' | 'jsonl';
  readonly ignore?: readonly IgnoredField[];
  readonly key?: string;
  readonly routingKey?: string;
  readonly header?: readonly string[];
  readonly partition?: number;
  readonly acks?: 'all' | '1' | '0' | '-1';
  readonly compression?: string;
  readonly tombstone?: boolean;
  readonly delay?: number;
  readonly at?: string;
  readonly receipts?: string;
}

/**
 * The event loop runs after this many records. Otherwise, input from a fast pipe could prevent any network
 * activity for seconds.
 */
const RECORDS_PER_YIELD = 1_000;

/** How long records may wait after the first SIGINT or SIGTERM. A second signal ends the command at once. */
const STOP_MS = 5_000;

/** Larger than any batch that a broker accepts by default, and small enough to fit into memory. */
const MAX_RECORD_BYTES = 64 * 1_024 * 1_024;

interface Fixed {
  readonly key: Buffer | null;
  readonly partition: number | undefined;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  readonly routingKey: RecordHeader | undefined;
  readonly tombstones: boolean;
}

function scheduleOf(options: ProduceOptions): readonly (readonly [string, string])[] {
  const deliverAtMs = deliveryTime(options);
  if (deliverAtMs === undefined) return [];
  // The input may be read for a long time, so the delay begins with each record.
  if (options.delay !== undefined) return [[DELAY_HEADER, String(options.delay)]];
  return [[DELIVER_AT_HEADER, String(deliverAtMs)]];
}

class Production {
  readonly producer: Producer<Uint8Array, Uint8Array>;
  readonly stop = new AbortController();
  readonly #topic: string;
  readonly #fixed: Fixed;
  readonly #receipts: ReceiptPrinter | undefined;
  readonly #file: ReceiptFile | undefined;
  readonly #checksum = new RecordChecksum();
  #error: unknown;
  #partitionCount = 0;
  records = 0;
  bytes = 0;

  constructor(
    context: CommandContext,
    topic: string,
    options: ProduceOptions,
    file: ReceiptFile | undefined,
  ) {
    const config = {
      ...deliveryLimits(context.cluster),
      ...(options.acks === undefined ? {} : { acks: options.acks }),
      ...(options.compression === undefined ? {} : { 'compression.type': options.compression }),
    };
    this.producer = new Producer({
      ...clientOptions(context.cluster, config),
      onError: (error) => this.fail(error),
    });
    this.#topic = topic;
    this.#file = file;
    this.#receipts =
      context.output === undefined || context.output === 'table'
        ? undefined
        : new ReceiptPrinter(context.io.stdout, context.output);
    this.#fixed = {
      key: options.key === undefined ? null : Buffer.from(options.key),
      partition: options.partition,
      headers: [...(options.header ?? []).map(parseKeyValue), ...scheduleOf(options)].map(([key, value]) => ({
        key,
        value: Buffer.from(value),
      })),
      routingKey:
        options.routingKey === undefined
          ? undefined
          : { key: ROUTING_KEY_HEADER, value: Buffer.from(options.routingKey) },
      tombstones: options.tombstone === true,
    };
  }

  get error(): unknown {
    return this.#error;
  }

  /** Stops reading after the first failure, which is also the one that is reported. */
  fail(error: unknown): void {
    this.#error ??= error;
    this.stop.abort();
  }

  /**
   * Returns false if the record names a partition that is not known yet. The caller must then await
   * `findPartition()` before sending it.
   */
  hasPartition({ partition = this.#fixed.partition }: ParsedRecord): boolean {
    return partition === undefined || partition < this.#partitionCount;
  }

  /**
   * Throws if the topic does not have the record's partition. Otherwise the producer would wait for it until
   * `delivery.timeout.ms`.
   */
  async findPartition(record: ParsedRecord, number: number): Promise<void> {
    await this.learnPartitions();
    if (this.hasPartition(record)) return;
    const { partition = this.#fixed.partition } = record;
    const range = `it has 0 to ${this.#partitionCount - 1}`;
    throw new CommandFailure(
      `record ${number} is for partition ${partition}, which topic "${this.#topic}" does not have: ${range}`,
      {
        exitCode: exitCodes.notFound,
        hint: 'add partitions with `tidemark topic add-partitions`, or use --ignore partition',
      },
    );
  }

  /**
   * Refreshes the topic's partition count. This also looks up the leaders, so that the first record is sent
   * without delay.
   */
  async learnPartitions(): Promise<void> {
    this.#partitionCount = (await this.producer.partitionsFor(this.#topic)).length;
  }

  /** Sends a record. If false, await `ready()` before the next one. */
  take(record: ParsedRecord): boolean {
    const fixed = this.#fixed;
    const key = fixed.key ?? record.key;
    const value = fixed.tombstones && record.value?.length === 0 ? null : record.value;
    const partition = record.partition ?? fixed.partition;
    const given = fixed.headers.length === 0 ? record.headers : [...fixed.headers, ...record.headers];
    const headers =
      fixed.routingKey === undefined
        ? given
        : [...given.filter((header) => header.key !== ROUTING_KEY_HEADER), fixed.routingKey];
    this.records++;
    this.bytes += (key?.length ?? 0) + (value?.length ?? 0);
    if (this.#receipts === undefined && this.#file === undefined) {
      return this.producer.sendBytes(this.#topic, partition, key, value, headers, record.timestampMs);
    }
    const { timestampMs } = record;
    const checksum = this.#file === undefined ? 0 : this.#checksum.of(key, value, headers);
    this.producer.send(
      { topic: this.#topic, partition, key, value, headers, timestampMs },
      (error, receipt) => (error === undefined ? this.#receipt(receipt!, checksum) : this.fail(error)),
    );
    // Backpressure is checked only every 64 records, which bounds the amount of buffered data.
    return this.records % 64 !== 0;
  }

  /** Resolves when the producer accepts more records and the receipts have been written. */
  async ready(): Promise<void> {
    await this.producer.ready();
    await this.#receipts?.drained();
    await this.#file?.drained();
  }

  /** Fails all records that are not delivered yet, which also ends `ready`, `findPartition` and `close`. */
  abandon(): void {
    void this.producer.close({ timeoutMs: 0 });
  }

  async close(): Promise<void> {
    // Flushes before closing, because `abandon` can interrupt a flush, but not a `close` that was started
    // without a timeout.
    await this.producer.flush();
    const report = await this.producer.close();
    if (report.unsentRecords > 0) this.fail(report.firstError);
    await this.#receipts?.end();
    await this.#file?.close();
  }

  #receipt(receipt: Receipt, checksum: number): void {
    this.#receipts?.print(receipt);
    this.#file?.add(receipt, checksum);
  }
}

/** Splits the input into records and parses each of them. */
interface Input {
  readonly splitter: Pick<RecordSplitter, 'push' | 'end'>;
  /** `number` is the record's position in the input, starting at 1, for error messages. */
  readonly parse: (bytes: Buffer, number: number) => ParsedRecord;
}

function inputOf({ format: pattern, input, ignore = [], key, partition }: ProduceOptions): Input {
  if (input === undefined) {
    if (ignore.length > 0) throw usageFailure('--ignore requires -i json; leave the field out of the format');
    const format = compileInputFormat(pattern ?? '%v\\n');
    if (format.hasKey && key !== undefined)
      throw usageFailure('--key and %k both set the key; use one of them');
    const { terminator, terminatorsPerRecord, parse } = format;
    return { splitter: new RecordSplitter(terminator, terminatorsPerRecord, MAX_RECORD_BYTES), parse };
  }
  if (pattern !== undefined) throw usageFailure('--format and --input exclude each other; keep one');
  const ignored = {
    ...(partition !== undefined || ignore.includes('partition') ? { partition: undefined } : {}),
    ...(ignore.includes('timestamp') ? { timestampMs: undefined } : {}),
  };
  return {
    splitter: new JsonSplitter(MAX_RECORD_BYTES),
    parse: (bytes, number) => Object.assign(parseJsonRecord(bytes, number), ignored),
  };
}

async function pump(
  context: CommandContext,
  production: Production,
  { splitter, parse }: Input,
  path: string | undefined,
): Promise<void> {
  const { stderr } = context.io;
  const progress = new ProgressLine(
    { isTerminal: stderr.isTTY === true, write: (text) => void stderr.write(text) },
    { forced: context.progress, nowMs: performance.now() },
  );
  let number = 0;
  try {
    for await (const chunk of readChunks(openInput(context.io, path), production.stop.signal)) {
      for (const bytes of splitter.push(chunk)) {
        if (production.stop.signal.aborted) break;
        const record = parse(bytes, ++number);
        if (!production.hasPartition(record)) await production.findPartition(record, number);
        if (!production.take(record)) await production.ready();
        if (number % RECORDS_PER_YIELD === 0) await nextTurn();
      }
      // Yield after each chunk, so that receipts and errors are processed in time.
      await production.ready();
      progress.update('produced', production.records, production.bytes, performance.now());
    }
    const rest = production.stop.signal.aborted ? undefined : splitter.end();
    if (rest === undefined) return;
    const record = parse(rest, ++number);
    if (!production.hasPartition(record)) await production.findPartition(record, number);
    production.take(record);
  } finally {
    progress.clear();
  }
}

function summary(production: Production, startedMs: number): string {
  const { recordsAcknowledged, recordsFailed } = production.producer.metrics;
  const ms = performance.now() - startedMs;
  const rate = formatCount(recordsAcknowledged / Math.max(ms / 1_000, 0.001));
  const failed = recordsFailed === 0 ? '' : `, ${formatCount(recordsFailed)} failed`;
  const noun = recordsAcknowledged === 1 ? 'record' : 'records';
  return `Produced ${formatCount(recordsAcknowledged)} ${noun}, ${formatBytes(production.bytes)} in ${formatMs(ms)} (${rate}/s)${failed}.\n`;
}

/**
 * Rejects `--receipts` for a compacted topic, because `verify` would report compacted records as lost. The
 * check passes if the user may not read the topic's settings.
 */
async function requireUncompacted({ cluster }: CommandContext, name: string): Promise<void> {
  const [described] = await withAdmin(cluster, (admin) =>
    admin.configs.describeMany([{ type: 'topic', name }], ['cleanup.policy']),
  );
  const policy = described!.entries[0]?.value ?? '';
  if (policy.includes('compact'))
    throw usageFailure(
      `--receipts does not support ${name}, which has cleanup.policy=${policy}: compacted records would be reported as lost`,
      'leave out --receipts, or use a topic with cleanup.policy=delete',
    );
}

export async function produce(
  context: CommandContext,
  [topic]: readonly string[],
  options: ProduceOptions,
): Promise<ExitCode | undefined> {
  if (options.format === 'help') {
    await writeWithBackpressure(context.io.stdout, INPUT_FORMAT_HELP);
    return undefined;
  }
  const input = inputOf(options);
  const routingKeyBytes = Buffer.byteLength(options.routingKey ?? '');
  if (routingKeyBytes > MAX_ROUTING_KEY_BYTES)
    throw usageFailure(
      `--routing-key has ${routingKeyBytes} bytes, above the maximum of ${MAX_ROUTING_KEY_BYTES}`,
      'use a shorter one',
    );
  if (options.receipts !== undefined && (options.acks ?? context.cluster.clientConfig['acks']) === '0')
    throw usageFailure(
      '--receipts requires acknowledgements, and with acks=0 there are none',
      'use --acks all',
    );
  if (options.receipts !== undefined && (options.delay ?? options.at) !== undefined)
    throw usageFailure(
      '--receipts does not support scheduled records, because they get another offset when they are delivered',
      'leave out --receipts, and see waiting records with `tidemark schedule list`',
    );
  await requireTopic(context.cluster, topic!);
  if (options.receipts !== undefined) await requireUncompacted(context, topic!);
  const startedMs = performance.now();
  const file =
    options.receipts === undefined
      ? undefined
      : await ReceiptFile.create(options.receipts, (error) => production.fail(error));
  const production = new Production(context, topic!, options, file);
  const { signal } = context.interruption;
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    production.stop.abort();
    timer = setTimeout(() => production.abandon(), STOP_MS);
  };
  signal.addEventListener('abort', stop, { once: true });
  if (signal.aborted) stop();
  try {
    await production.learnPartitions();
    await pump(context, production, input, options.file);
  } catch (error) {
    production.fail(error);
  }
  await production.close();
  signal.removeEventListener('abort', stop);
  clearTimeout(timer);
  context.io.stderr.write(summary(production, startedMs));
  if (production.error === undefined) return undefined;
  if (production.error instanceof Error) throw production.error;
  throw new CommandFailure('the records could not be delivered', { cause: production.error });
}
