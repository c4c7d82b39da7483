// Tells the operator which partitions may have lost acknowledged records with the journal, because no other
// replica is certain to have them. Contract: they are in a file before the log folder forgets the loss, and
// the health check reports them until an operator deletes that file.

import type { MetadataImage } from '@tidemark/controller';
import { type BrokerId, decodeUtf8, type Disk, DiskError, encodeUtf8, partitionName } from '@tidemark/core';
import { type LogManager, readWholeFile, replaceFile } from '@tidemark/log';
import type { NodePorts } from '../node-ports.ts';

export const LOST_JOURNAL_FILE = 'lost-journal';
/** Partitions that the log line names. */
const MAX_NAMED = 20;

export class LostJournal {
  readonly #disk: Disk;
  #partitions: readonly string[];

  private constructor(disk: Disk, partitions: readonly string[]) {
    this.#disk = disk;
    this.#partitions = partitions;
  }

  /** Call this when `image` has the broker's registration, which has reported a loss to the controller. */
  static async open(
    { disk, directory, log }: NodePorts,
    logManager: LogManager,
    image: MetadataImage,
    self: BrokerId,
  ): Promise<LostJournal> {
    const text = decodeUtf8((await readWholeFile(disk, LOST_JOURNAL_FILE, Infinity)) ?? new Uint8Array(0));
    const lost = logManager.hasLostJournal ? withoutCompleteReplica(image, self) : [];
    const partitions = [...new Set([...text.split('\n').filter((line) => line !== ''), ...lost])];
    if (lost.length > 0) {
      const bytes = encodeUtf8(`${partitions.join('\n')}\n`);
      await logManager.withReserve(() => replaceFile(disk, '.', LOST_JOURNAL_FILE, bytes));
      log.error(
        { count: lost.length, partitions: lost.slice(0, MAX_NAMED).join() },
        `the journal is lost, and no other replica is certain to have the last acknowledged records of the partitions in ${directory}/${LOST_JOURNAL_FILE}; see tidemark cluster health`,
      );
    }
    await logManager.acceptJournalLoss();
    return new LostJournal(disk, partitions);
  }

  /** Uses the disk only while there is something to report. */
  async partitions(): Promise<readonly string[]> {
    if (this.#partitions.length > 0 && (await this.#isDeleted())) this.#partitions = [];
    return this.#partitions;
  }

  async #isDeleted(): Promise<boolean> {
    try {
      return (await this.#disk.stat(LOST_JOURNAL_FILE)) === undefined;
    } catch (error) {
      // A health check must not end the process.
      if (error instanceof DiskError) return false;
      throw error;
    }
  }
}

function withoutCompleteReplica(image: MetadataImage, self: BrokerId): string[] {
  return [...image.topics()].flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicas, isr, elr }) => replicas.includes(self) && isr.length + elr.length === 0)
      .map(({ partition }) => partitionName(name, partition)),
  );
}
