// Recovers a folder whose logs share a journal, and checks it. Each log has the rules of `log-checks.ts` or
// `compaction-model.ts`. In addition, a crash never counts as the loss of the journal or of a directory.

import { TidemarkError, type LeaderEpoch, type Offset } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { SimClock } from '../ports/sim-clock.ts';
import type { SimDisk } from '../ports/sim-disk.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { compactionViolations, type CompactionExpectation } from './compaction-model.ts';
import { readAllRecords } from './compaction-scenario.ts';
import { logViolations, viewDifferences, type LogView } from './log-checks.ts';
import { LogModel, type DurabilityExpectation } from './log-model.ts';
import { ScenarioBatches, toAppendRequest } from './scenario-batches.ts';
import { readLogView } from './scenario-log.ts';
import { SharedFolder, type SharedPartition } from './shared-folder.ts';

export interface FolderExpectation {
  readonly wallMs: number;
  /** The logs without gaps. One that is being deleted is either whole or gone. */
  readonly dense: readonly (SharedPartition & {
    readonly expected: DurabilityExpectation;
    readonly isDeleting: boolean;
  })[];
  /** The compacted and thinned logs. */
  readonly sparse: readonly (SharedPartition & { readonly expected: CompactionExpectation })[];
}

const EMPTY_LOG = new LogModel().expectation();

export class RecoveredFolder {
  readonly #disk: SimDisk;
  readonly #expected: FolderExpectation;
  readonly #clock: SimClock;
  readonly #folder: SharedFolder;
  readonly #logs = new Map<string, PartitionLog>();
  /** The partitions that had no directory. */
  readonly #created = new Set<string>();

  private constructor(disk: SimDisk, expected: FolderExpectation) {
    this.#disk = disk;
    this.#expected = expected;
    this.#clock = new SimClock({ wallMs: expected.wallMs });
    this.#folder = new SharedFolder(disk, this.#clock);
  }

  /** Opens the folder and all its logs. Rejects if one of them cannot be opened, or hangs. */
  static async open(disk: SimDisk, expected: FolderExpectation): Promise<RecoveredFolder> {
    const recovered = new RecoveredFolder(disk, expected);
    await recovered.#clock.settle(recovered.#open());
    return recovered;
  }

  async violations(): Promise<string[]> {
    const faults = this.#folder.logManager.hasLostJournal ? ['the journal counts as lost'] : [];
    for (const { name, expected, isDeleting } of this.#expected.dense) {
      const rules = isDeleting && this.#created.has(name) ? EMPTY_LOG : expected;
      const view = await readLogView(this.#logs.get(name)!);
      faults.push(...logViolations(view, rules).map((fault) => `${name}: ${fault}`));
    }
    for (const { name, expected } of this.#expected.sparse) {
      const { found, endOffset } = await readAllRecords(this.#logs.get(name)!);
      faults.push(...compactionViolations(found, endOffset, expected).map((fault) => `${name}: ${fault}`));
    }
    return faults;
  }

  /** Replaces the last batch of a log by two others, and waits until they are acknowledged. */
  async replaceLastBatch(prng: SimPrng): Promise<void> {
    const { dense, wallMs } = this.#expected;
    const log = this.#logs.get(dense[prng.below(dense.length)]!.name)!;
    await this.#clock.settle(log.truncateTo(Math.max(log.logStartOffset, log.logEndOffset - 1) as Offset));
    const batches = new ScenarioBatches(prng);
    for (let count = 0; count < 2; count++) {
      const request = toAppendRequest([batches.make(wallMs)]);
      const leaderEpoch = log.latestEpoch ?? (1 as LeaderEpoch);
      const result = log.append(request.bytes, request.batches, { leaderEpoch, origin: 'leader' });
      if (!result.ok) throw TidemarkError.from(result);
      // The disk has no latency, so it is idle when the clock moves.
      await this.#clock.advance(1);
      if (log.flushedOffset <= result.lastOffset) throw new Error(`an append to ${log.name} hangs`);
    }
  }

  /** A power failure now must not change any log. */
  async changesAfterPowerFailure(prng: SimPrng): Promise<string[]> {
    const mode = prng.chance(2) ? 'nothing' : 'reordered';
    const again = await RecoveredFolder.open(this.#disk.fork(mode, prng), this.#expected);
    const faults = again.#folder.logManager.hasLostJournal
      ? [`after ${mode}: the journal counts as lost`]
      : [];
    for (const name of this.#logs.keys())
      faults.push(
        ...viewDifferences(await this.#view(name), await again.#view(name), `${name} after ${mode}`),
      );
    return faults;
  }

  async #open(): Promise<void> {
    await this.#folder.open();
    for (const partition of [...this.#expected.dense, ...this.#expected.sparse]) {
      if (this.#folder.logManager.topicIdOf(partition.name) === undefined) this.#created.add(partition.name);
      this.#logs.set(partition.name, await this.#folder.openLog(partition));
    }
  }

  async #view(name: string): Promise<LogView> {
    const log = this.#logs.get(name)!;
    if (this.#expected.dense.some((each) => each.name === name)) return readLogView(log);
    return { ...(await readAllRecords(log)), startOffset: log.logStartOffset };
  }
}
