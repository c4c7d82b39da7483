// A random sequence of operations on a compacted log: keyed appends, tombstones, transactions, compactions
// (some with concurrent appends), truncations above the high watermark, checkpoints and restarts. The seed
// determines the steps. The model records what was appended and promised.

import {
  invariant,
  TidemarkError,
  type Clock,
  type Disk,
  type LeaderEpoch,
  type Offset,
  type ProducerEpoch,
  type ProducerId,
  type TopicId,
} from '@tidemark/core';
import { defaultLogConfig, LogManager, type LogConfig, type PartitionLog } from '@tidemark/log';
import {
  AbortedFilter,
  BatchBuilder,
  buildEndTxnBatch,
  readBatchHeader,
  RecordCursor,
} from '@tidemark/record';
import type { SimClock } from '../ports/sim-clock.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import type { CompactionExpectation, FoundRecord, ModelRecord } from './compaction-model.ts';
import { parseBatches } from './log-checks.ts';
import { scenarioCodecs } from './scenario-batches.ts';
import { SCENARIO_JOURNAL } from './scenario-log.ts';

const PARTITION = 'compacted-0';
const TOPIC_ID = 'c3RvcnktdG9waWMtaWQtMQ' as TopicId;
const DELETE_RETENTION_MS = 4_000;
const KEYS = 7;

export interface CompactedScenarioConfig extends LogConfig {
  readonly dedupeBufferBytes: number;
}

export const compactedScenarioConfig: CompactedScenarioConfig = {
  ...defaultLogConfig,
  segmentBytes: 900,
  indexIntervalBytes: 200,
  fileDeleteDelayMs: 1_500,
  cleanupPolicy: 'compact',
  minCleanableDirtyRatio: 0,
  deleteRetentionMs: DELETE_RETENTION_MS,
  // The table holds three of the keys, so a cleaning spills hashes and needs several scans.
  dedupeBufferBytes: 100,
};

export interface CompactedLog {
  readonly logManager: Pick<LogManager, 'checkpoint' | 'cleanNext' | 'close'>;
  readonly log: PartitionLog;
}

export async function openCompactedLog(
  disk: Disk,
  clock: Clock,
  config: CompactedScenarioConfig,
  onOffline: (cause: unknown) => void = () => undefined,
): Promise<CompactedLog> {
  const logManager = await LogManager.open({
    disk,
    clock,
    prng: new SimPrng(1),
    codecs: scenarioCodecs,
    directory: 'logs',
    tailBytes: 0,
    cleaner: { dedupeBufferBytes: config.dedupeBufferBytes, ioBytesPerSecond: Infinity },
    journal: SCENARIO_JOURNAL,
    onOffline,
  });
  logManager.enableJournal();
  return { logManager, log: await logManager.openPartition(PARTITION, TOPIC_ID, config) };
}

/** Reads all records in small pieces, and returns them with the bytes. */
export async function readAllRecords(log: PartitionLog): Promise<{
  readonly found: readonly FoundRecord[];
  readonly endOffset: number;
  readonly bytes: Uint8Array;
}> {
  const found: FoundRecord[] = [];
  const parts: Uint8Array[] = [];
  const endOffset = log.logEndOffset;
  const cursor = new RecordCursor({ codecs: scenarioCodecs });
  const text = (bytes: Uint8Array | null): string | null =>
    bytes === null ? null : Buffer.from(bytes).toString();
  for (let offset = log.logStartOffset; offset < endOffset;) {
    const result = await log.read(offset, { maxBytes: 300, upTo: endOffset, atLeastOne: true });
    invariant(result.ok, 'a compacted log can be read to its end', { offset, endOffset, result });
    if (result.sizeBytes === 0) break;
    for (const part of result.parts) {
      parts.push(part.slice());
      for (const { bytes } of parseBatches(part)) {
        cursor.load(bytes);
        while (cursor.next()) {
          found.push({ offset: cursor.offset, key: text(cursor.key()) ?? '', value: text(cursor.value()) });
        }
        invariant(cursor.failure === undefined, 'a batch can be read', { failure: cursor.failure });
      }
    }
    offset = result.nextOffset;
  }
  return { found, endOffset, bytes: Buffer.concat(parts) };
}

/** Reads the records that a reader of committed data gets. They end at the last stable offset. */
export async function readCommittedRecords(
  log: PartitionLog,
  highWatermark: number,
): Promise<{ readonly found: readonly FoundRecord[]; readonly endOffset: number }> {
  const found: FoundRecord[] = [];
  const endOffset = log.lastStableOffset(highWatermark as Offset);
  const cursor = new RecordCursor({ codecs: scenarioCodecs });
  const text = (bytes: Uint8Array | null): string | null =>
    bytes === null ? null : Buffer.from(bytes).toString();
  for (let offset = log.logStartOffset; offset < endOffset;) {
    const result = await log.readCommitted(offset, { maxBytes: 300, upTo: endOffset, atLeastOne: true });
    invariant(result.ok, 'a compacted log can be read to its end', { offset, endOffset, result });
    if (result.sizeBytes === 0) break;
    const filter = new AbortedFilter(result.aborted);
    for (const part of result.parts) {
      cursor.load(part, offset, filter);
      while (cursor.next()) {
        found.push({ offset: cursor.offset, key: text(cursor.key()) ?? '', value: text(cursor.value()) });
      }
    }
    offset = result.nextOffset;
  }
  return { found, endOffset };
}

/** A transaction of the story's only transactional producer. */
interface ScenarioTransaction {
  /** Offset of its marker; undefined while it is open. */
  end: number | undefined;
  isAborted: boolean;
}

interface ScenarioRecord extends ModelRecord {
  readonly transaction: ScenarioTransaction | undefined;
}

const TRANSACTIONAL_ID = 1 as ProducerId;

/** A story on a log that has its folder to itself. */
export function compactionStory(
  disk: Disk,
  clock: SimClock,
  prng: SimPrng,
  config: CompactedScenarioConfig,
): CompactionScenario {
  return new CompactionScenario((onOffline) => openCompactedLog(disk, clock, config, onOffline), clock, prng);
}

type OpenLog = (onOffline: (cause: unknown) => void) => Promise<CompactedLog>;

export class CompactionScenario {
  readonly stepCounts = new Map<string, number>();
  offlineCause: unknown;
  readonly #openLog: OpenLog;
  readonly #clock: SimClock;
  readonly #prng: SimPrng;
  readonly #builder = new BatchBuilder({ capacityBytes: 1024 });
  #open: CompactedLog | undefined;
  #records: ScenarioRecord[] = [];
  #leaving: ScenarioRecord[] = [];
  /** The epoch rises with each transaction. */
  #transactionEpoch = 0;
  #transactionSequence = 0;
  #durableEnd = 0;
  #highestEnd = 0;
  #highWatermark = 0;
  #made = 0;
  #producerId = 5;
  #sequence = 0;
  /** Size of the records removed by compactions, in bytes. */
  cleaned = 0;
  /** The highest number of scans in one cleaning. */
  mostScans = 0;
  spilledBytes = 0;

  constructor(openLog: OpenLog, clock: SimClock, prng: SimPrng) {
    this.#openLog = openLog;
    this.#clock = clock;
    this.#prng = prng;
  }

  get log(): PartitionLog {
    return this.#open!.log;
  }

  async open(): Promise<void> {
    this.#open = await this.#openLog((cause) => {
      this.offlineCause = cause;
    });
  }

  expectation(): CompactionExpectation {
    if (this.#open !== undefined && this.#leaving.length === 0) {
      this.#durableEnd = Math.max(this.#durableEnd, this.log.flushedOffset);
    }
    const isAborted = ({ transaction }: ScenarioRecord): boolean =>
      transaction?.end !== undefined && transaction.isAborted;
    return {
      records: this.#records.filter((record) => !isAborted(record)),
      aborted: this.#records.filter(isAborted),
      leaving: this.#leaving,
      durableEnd: this.#durableEnd,
      highestEnd: this.#highestEnd,
      nowMs: this.#clock.wallMs(),
      deleteRetentionMs: DELETE_RETENTION_MS,
    };
  }

  async step(): Promise<void> {
    const drawn = this.#prng.below(100);
    const step =
      drawn < 42
        ? 'append'
        : drawn < 46
          ? 'append in transaction'
          : drawn < 55
            ? 'end transaction'
            : drawn < 63
              ? 'flush'
              : drawn < 70
                ? 'checkpoint'
                : drawn < 84
                  ? 'clean'
                  : drawn < 88
                    ? 'clean meanwhile'
                    : drawn < 91
                      ? 'truncate'
                      : drawn < 94
                        ? 'reopen'
                        : 'wait';
    this.stepCounts.set(step, (this.stepCounts.get(step) ?? 0) + 1);
    await this.run(step);
    if (this.offlineCause !== undefined) {
      throw new TidemarkError('KAFKA_STORAGE_ERROR', 'the folder is offline', { cause: this.offlineCause });
    }
  }

  /** Runs one of the steps that `step` draws. */
  async run(step: string): Promise<void> {
    const clock = this.#clock;
    switch (step) {
      case 'append':
        return clock.settle(this.#append());
      case 'append in transaction':
        return clock.settle(this.#append(this.#openTransaction ?? { end: undefined, isAborted: false }));
      case 'end transaction':
        return clock.settle(this.#endTransaction());
      case 'flush':
        await clock.settle(this.log.flush());
        this.#highWatermark = this.log.flushedOffset;
        return;
      case 'checkpoint':
        return clock.settle(this.#open!.logManager.checkpoint());
      case 'clean':
        return clock.settle(this.#clean());
      case 'clean meanwhile':
        await clock.settle(Promise.all([this.#clean(), this.#append(), this.#append()]));
        return;
      case 'truncate':
        return clock.settle(this.#truncate());
      case 'reopen':
        await clock.settle(this.log.flush());
        await clock.settle(this.#open!.logManager.close());
        return clock.settle(this.open());
      default:
        return clock.advance(1_000);
    }
  }

  get #openTransaction(): ScenarioTransaction | undefined {
    const last = this.#records.findLast(({ transaction }) => transaction !== undefined)?.transaction;
    return last?.end === undefined ? last : undefined;
  }

  async #endTransaction(): Promise<void> {
    const transaction = this.#openTransaction;
    if (transaction === undefined) return;
    this.#transactionEpoch += 1;
    this.#transactionSequence = 0;
    transaction.isAborted = this.#prng.chance(2);
    const bytes = buildEndTxnBatch({
      type: transaction.isAborted ? 'abort' : 'commit',
      coordinatorEpoch: 0,
      timestampMs: this.#clock.wallMs(),
      producerId: TRANSACTIONAL_ID,
      producerEpoch: this.#transactionEpoch as ProducerEpoch,
    });
    const result = this.log.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }], {
      leaderEpoch: 1 as LeaderEpoch,
      origin: 'leader',
    });
    if (!result.ok) throw TidemarkError.from(result);
    transaction.end = result.baseOffset;
    this.#highestEnd = Math.max(this.#highestEnd, result.baseOffset + 1);
    try {
      await result.written;
    } catch (error) {
      transaction.end = undefined;
      throw error;
    }
  }

  async #append(transaction?: ScenarioTransaction): Promise<void> {
    const prng = this.#prng;
    const builder = this.#builder;
    builder.reset();
    const wallMs = this.#clock.wallMs();
    const records = Array.from({ length: 1 + prng.below(4) }, () => {
      const value = prng.chance(6) ? null : `${++this.#made}${'.'.repeat(prng.below(60))}`;
      return { key: `k${prng.below(KEYS)}`, value, appendedMs: wallMs };
    });
    for (const { key, value } of records) {
      builder.append(wallMs, Buffer.from(key), value === null ? null : Buffer.from(value));
    }
    const isIdempotent = transaction === undefined && prng.chance(3);
    const stamp = isIdempotent
      ? { producerId: this.#producerId, producerEpoch: 0, baseSequence: this.#sequence }
      : transaction === undefined
        ? {}
        : {
            producerId: TRANSACTIONAL_ID,
            isTransactional: true,
            producerEpoch: this.#transactionEpoch,
            baseSequence: this.#transactionSequence,
          };
    const bytes = builder.build(stamp).slice();
    const { log } = this;
    const result = log.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }], {
      leaderEpoch: 1 as LeaderEpoch,
      origin: 'leader',
    });
    if (!result.ok) throw TidemarkError.from(result);
    if (isIdempotent) this.#sequence += records.length;
    if (transaction !== undefined) this.#transactionSequence += records.length;
    const from = result.baseOffset as number;
    const appended = records.map((record, at) => ({ ...record, offset: from + at, transaction }));
    this.#records = [...this.#records, ...appended];
    this.#highestEnd = Math.max(this.#highestEnd, from + records.length);
    try {
      await result.written;
    } catch (error) {
      // The log rolled these records back, but they may have been written.
      this.#records = this.#records.filter(({ offset }) => offset < from);
      this.#leaving = [...this.#leaving, ...appended];
      throw error;
    }
  }

  async #clean(): Promise<void> {
    const { logManager } = this.#open!;
    const report = await logManager.cleanNext(this.#clock.wallMs(), () => this.#highWatermark as Offset);
    if (report?.type === 'uncleanable') throw new Error(report.failure.message);
    if (report?.type !== 'cleaned') return;
    this.mostScans = Math.max(this.mostScans, report.scans);
    this.spilledBytes += report.spilledBytes;
    this.cleaned += report.bytesBefore - report.bytesAfter;
  }

  /** Never truncates below the high watermark. */
  async #truncate(): Promise<void> {
    const { log } = this;
    const end = log.nextOffset;
    const offset = Math.max(this.#highWatermark, end - this.#prng.below(12));
    if (offset >= end) return;
    const batches = parseBatches((await readAllRecords(log)).bytes);
    const cut = batches.find(({ lastOffset }) => lastOffset >= offset)?.baseOffset ?? end;
    // The log truncates whole batches, beginning with the one that contains the offset.
    this.#highWatermark = Math.min(this.#highWatermark, cut);
    this.#durableEnd = Math.min(this.#durableEnd, cut);
    this.#leaving = this.#records.filter((record) => record.offset >= cut);
    this.#records = this.#records.filter((record) => record.offset < cut);
    // The producer's last batch may be gone, so continue with a new producer id.
    this.#producerId += 1;
    this.#sequence = 0;
    this.#transactionEpoch += 1;
    this.#transactionSequence = 0;
    for (const { transaction } of this.#records) {
      if (transaction?.end !== undefined && transaction.end >= cut) transaction.end = undefined;
    }
    await log.truncateTo(offset as Offset);
    this.#leaving = [];
    this.#highestEnd = log.logEndOffset;
  }
}
