// The log of a story: a log directory with one partition, which can be closed and opened again. Segments and
// index intervals are small, so that a short story covers rolls, indexes and deletions.

import { invariant, TidemarkError, type Clock, type Disk, type TopicId } from '@tidemark/core';
import {
  defaultLogConfig,
  LogManager,
  type JournalLimits,
  type LogConfig,
  type PartitionLog,
} from '@tidemark/log';
import { SimPrng } from '../ports/sim-prng.ts';
import { parseBatches, type LogView } from './log-checks.ts';
import { scenarioCodecs } from './scenario-batches.ts';

const SCENARIO_PARTITION = 'story-0';
const SCENARIO_FOLDER = 'logs';
const TOPIC_ID = 'c3RvcnktdG9waWMtaWQtMQ' as TopicId;
const READ_BYTES = 64 * 1024;

export type FlushPolicy = LogConfig['flushPolicy'];

/** A journal that a story fills many times. Larger writes sync the segment, so both ways alternate. */
export const SCENARIO_JOURNAL: JournalLimits = {
  capacityBytes: 32 * 1024,
  maxEntryBytes: 1_500,
  fewLogs: 0,
  writesBeforeCreation: 0,
};

export const scenarioConfig = (flushPolicy: FlushPolicy): LogConfig => ({
  ...defaultLogConfig,
  segmentBytes: 12 * 1024,
  indexIntervalBytes: 700,
  retentionBytes: 40 * 1024,
  retentionMs: 20_000,
  fileDeleteDelayMs: 2_000,
  flushPolicy,
  ...(flushPolicy === 'os' ? { flushMessages: 25, flushMs: 5_000 } : {}),
});

/** What a story needs of its log. */
export type ScenarioLogAccess = Omit<ScenarioLog, 'offlineCause'>;

export class ScenarioLog {
  readonly flushPolicy: FlushPolicy;
  readonly #disk: Disk;
  readonly #clock: Clock;
  #logManager: LogManager | undefined;
  #log: PartitionLog | undefined;
  /** The error that took the log directory offline. */
  offlineCause: unknown;

  constructor(disk: Disk, clock: Clock, flushPolicy: FlushPolicy) {
    this.#disk = disk;
    this.#clock = clock;
    this.flushPolicy = flushPolicy;
  }

  get log(): PartitionLog | undefined {
    return this.#log;
  }

  async open(): Promise<PartitionLog> {
    await this.#disk.makeDirectory(SCENARIO_FOLDER);
    this.#logManager = await LogManager.open({
      disk: this.#disk,
      clock: this.#clock,
      prng: new SimPrng(1),
      codecs: scenarioCodecs,
      directory: SCENARIO_FOLDER,
      // Checkpoints save the files of the log in some cases, and only sync it in others.
      checkpointBytes: 200,
      journal: SCENARIO_JOURNAL,
      onOffline: (cause: unknown) => {
        this.offlineCause = cause;
      },
    });
    this.#logManager.enableJournal();
    this.#log = await this.#logManager.openPartition(
      SCENARIO_PARTITION,
      TOPIC_ID,
      scenarioConfig(this.flushPolicy),
    );
    return this.#log;
  }

  /** Throws if the log directory is offline. */
  checkOnline(): void {
    if (this.offlineCause === undefined) return;
    throw new TidemarkError('KAFKA_STORAGE_ERROR', 'the folder is offline', { cause: this.offlineCause });
  }

  async close(): Promise<void> {
    this.#log = undefined;
    await this.#logManager!.close();
  }

  async runRetention(nowMs: number): Promise<void> {
    const log = this.#log!;
    await log.runRetention(nowMs, log.acknowledgeableEndOffset);
  }

  checkpoint(): Promise<void> {
    return this.#logManager!.checkpoint();
  }
}

/** Reads the whole log like a consumer. */
export async function readLogView(log: PartitionLog): Promise<LogView> {
  const [startOffset, endOffset] = [log.logStartOffset, log.logEndOffset];
  const parts: Uint8Array[] = [];
  for (let offset = startOffset; offset < endOffset;) {
    const result = await log.read(offset, { maxBytes: READ_BYTES, upTo: endOffset, atLeastOne: true });
    invariant(result.ok, 'a recovered log can be read to its end', { offset, endOffset, result });
    invariant(result.nextOffset > offset, 'a read makes progress', { offset, endOffset });
    for (const part of result.parts) parts.push(part.slice());
    offset = result.nextOffset;
  }
  const bytes = Buffer.concat(parts);
  invariant(
    parseBatches(bytes).length > 0 || startOffset === endOffset,
    'a log that is not empty has batches',
  );
  return { startOffset, endOffset, bytes };
}
