// The log folder of a story in which several logs share a small journal.

import { TidemarkError, type Clock, type Disk, type TopicId } from '@tidemark/core';
import { LogManager, type LogConfig, type PartitionLog } from '@tidemark/log';
import { SimPrng } from '../ports/sim-prng.ts';
import { scenarioCodecs } from './scenario-batches.ts';
import { SCENARIO_JOURNAL, type ScenarioLogAccess } from './scenario-log.ts';

export const URGENT_PARTITION = 'urgent-0';
export const JOURNAL_PATH = 'logs/journal/entries';

export interface SharedPartition {
  readonly name: string;
  readonly topicId: TopicId;
  readonly config: LogConfig;
}

export class SharedFolder {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #prng: SimPrng;
  #logManager: LogManager | undefined;

  constructor(disk: Disk, clock: Clock, prng = new SimPrng(1)) {
    this.#disk = disk;
    this.#clock = clock;
    this.#prng = prng;
  }

  get logManager(): LogManager {
    return this.#logManager!;
  }

  get isOffline(): boolean {
    return this.#logManager?.offline !== undefined;
  }

  async open(): Promise<void> {
    this.#logManager = await LogManager.open({
      disk: this.#disk,
      clock: this.#clock,
      prng: this.#prng,
      codecs: scenarioCodecs,
      directory: 'logs',
      urgentPartition: URGENT_PARTITION,
      checkpointBytes: 1_000,
      tailBytes: 0,
      cleaner: { dedupeBufferBytes: 4_000, ioBytesPerSecond: Infinity },
      journal: SCENARIO_JOURNAL,
      onOffline: () => undefined,
    });
    this.#logManager.enableJournal();
  }

  openLog({ name, topicId, config }: SharedPartition): Promise<PartitionLog> {
    return this.logManager.openPartition(name, topicId, config);
  }

  /** Throws if the folder is offline. */
  checkOnline(): void {
    if (this.isOffline) throw TidemarkError.from(this.logManager.offline!);
  }
}

/** One log of the folder. Closing it, or saving its checkpoint, leaves the others alone. */
export class SharedLog implements ScenarioLogAccess {
  readonly flushPolicy = 'ack';
  readonly partition: SharedPartition;
  readonly #folder: SharedFolder;
  log: PartitionLog | undefined;

  constructor(folder: SharedFolder, partition: SharedPartition) {
    this.#folder = folder;
    this.partition = partition;
  }

  async open(): Promise<PartitionLog> {
    this.log = await this.#folder.openLog(this.partition);
    return this.log;
  }

  checkOnline(): void {
    this.#folder.checkOnline();
  }

  close(): Promise<void> {
    return this.log!.close();
  }

  async runRetention(nowMs: number): Promise<void> {
    await this.log!.runRetention(nowMs, this.log!.acknowledgeableEndOffset);
  }

  checkpoint(): Promise<void> {
    return this.log!.checkpoint();
  }
}
