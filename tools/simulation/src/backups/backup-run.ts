// One run of the profile `backups`: under load and faults, a cluster takes backups and loses all its disks. Another one is restored from the bucket,
// also under faults, and the applications continue. The seed and the scenario determine the whole run.

import type { FaultSchedule } from '../cluster/faults/faults.ts';
import { Nemesis } from '../cluster/faults/nemesis.ts';
import { nodeFactoryFor } from '../cluster/nodes/production-node.ts';
import { clusterVariantOf } from '../cluster/nodes/production-variant.ts';
import { SimWorld } from '../cluster/nodes/sim-world.ts';
import { HEALING_MS, scenarioForSeed, type RunResult } from '../cluster/run-seed.ts';
import { addRunStats, emptyRunStats } from '../cluster/run-stats.ts';
import { changeStoreFaults } from '../tiering/store-faults.ts';
import { BackupLoad } from './backup-load.ts';
import { drawBackupScenario, MAX_DELAY_MS, type BackupScenario, type Stall } from './backup-options.ts';
import { planStall } from './stalls.ts';
import { StoredCuts } from './stored-cuts.ts';
import { WorkHistory } from './work-history.ts';

const SLICE_MS = 50;
const START_MS = 600;
const LARGE = 262_144;

export async function runBackups(seed: number, scenario = drawBackupScenario(seed)): Promise<RunResult> {
  const result = { seed, events: 0, digest: '', virtualMs: 0, work: emptyRunStats() };
  let cluster: ClusterLife | undefined;
  const unhandled = (cause: unknown): void =>
    cluster?.world.violations.report(
      'node-failed',
      `unhandled rejection: ${(cause as Error).stack ?? String(cause)}`,
    );
  process.on('unhandledRejection', unhandled);
  for (const [at, schedule] of scenario.clusters.entries()) {
    cluster = new ClusterLife(seed + at * 1_000_000, scenario, cluster);
    await cluster.run(schedule, at === scenario.clusters.length - 1).catch(unhandled);
    const { clock, violations, work } = cluster.world;
    result.events += clock.events;
    result.virtualMs += clock.monotonicMs();
    result.digest = clock.trace.digest;
    addRunStats(result.work, work);
    if (violations.first !== undefined) break;
  }
  process.off('unhandledRejection', unhandled);
  return { ...result, violation: cluster?.world.violations.first };
}

class ClusterLife {
  readonly world: SimWorld;
  readonly #scenario: BackupScenario;
  readonly #history: WorkHistory;
  readonly #load: BackupLoad;
  readonly #cuts: StoredCuts;
  readonly #isFirst: boolean;

  constructor(seed: number, scenario: BackupScenario, predecessor: ClusterLife | undefined) {
    const { commands, records, groups } = scenarioForSeed(seed).loads;
    const sizes = {
      objectBytes: scenario.objectBytes,
      blockBytes: 1_000,
      extentsPerPage: 8,
      cacheBytes: 1_000_000,
    };
    const tiering = { sizes, faultPauseMs: Infinity, swapPauseMs: undefined, topics: [] };
    const variant = clusterVariantOf(seed, { commands, records, groups, tiering, isLean: true });
    // Tiny segments, snapshots and messages would take most of the CPU time.
    const replication = {
      ...variant.replication,
      fetchMaxBytes: LARGE,
      responseMaxBytes: LARGE,
      windowBytes: LARGE,
    };
    const factory = nodeFactoryFor({
      ...variant,
      replication,
      log: { ...variant.log, segmentBytes: LARGE, retentionBytes: LARGE },
      snapshotEveryBytes: LARGE,
      recordSegmentBytes: LARGE,
      tieredSegmentBytes: 16_384,
      maxOpenFiles: undefined,
      hasCleanup: false,
    });
    this.world = new SimWorld({ seed, voters: 3, observers: 0, factory, predecessor: predecessor?.world });
    const { clock, violations } = this.world;
    this.#history = new WorkHistory(predecessor && predecessor.#history, violations.report, clock.wallMs());
    this.#load = new BackupLoad(this.world, scenario, this.#history);
    this.#cuts = new StoredCuts(this.world);
    this.#scenario = scenario;
    this.#isFirst = predecessor === undefined;
  }

  /** The cluster is lost when this resolves. */
  async run(schedule: FaultSchedule, isLast: boolean): Promise<void> {
    const { clock, hosts, objectStore, prng, violations } = this.world;
    const load = this.#load;
    for (const host of hosts) host.start();
    await clock.advance(START_MS);
    if (this.#isFirst) await clock.settle(load.setUp());
    void (this.#isFirst ? Promise.resolve() : load.restore()).then(() => load.start());
    const nemesis = new Nemesis(this.world);
    nemesis.begin(schedule);
    const storePrng = prng.fork('store faults');
    await this.#advance(schedule.durationMs, () => {
      if (storePrng.chance(6)) changeStoreFaults(objectStore, storePrng, 4);
      return false;
    });
    if (!isLast && this.#cuts.hasBackup && !this.#scenario.isLostAtManifest) return;
    nemesis.heal();
    objectStore.clearFaults();
    if (!isLast) {
      const { stall } = this.#scenario;
      const afterMs = stall === undefined ? this.#cuts.takenMs : await this.#stall(stall);
      if (!(await this.#advance(HEALING_MS, () => this.#cuts.takenMs > afterMs, 5)))
        violations.report('liveness', 'the cluster takes no backup');
      return;
    }
    if (!(await this.#advance(HEALING_MS, () => load.restoreError === undefined))) {
      violations.report('restore-failed', `${load.restoreError}`);
      return;
    }
    // New inputs reuse the offsets of lost ones.
    await this.#advance(300, () => false);
    load.stopFaults();
    await this.#finishWork();
  }

  /** Resolves with the start of the stall, by the wall clock. */
  async #stall(stall: Stall): Promise<number> {
    let stalledMs: number | undefined;
    planStall(this.world, stall, () => (stalledMs = this.world.clock.wallMs()));
    await this.#advance(HEALING_MS, () => stalledMs !== undefined, 5);
    return stalledMs ?? this.#cuts.takenMs;
  }

  /** The rules must hold for longer than any delay, because a scheduled record is not visible before it is due. */
  async #finishWork(): Promise<void> {
    const { clock, violations } = this.world;
    let sinceMs = clock.monotonicMs();
    const isDone = (): boolean => {
      if ((this.#load.missing ?? this.#history.missing) !== undefined) sinceMs = clock.monotonicMs();
      return clock.monotonicMs() - sinceMs > MAX_DELAY_MS + 200;
    };
    if (await this.#advance(HEALING_MS, isDone)) return;
    violations.report(...(this.#history.missing ?? ['liveness', `the run waits for ${this.#load.missing}`]));
  }

  /** Resolves with false after `ms`, or after a violation. */
  async #advance(ms: number, isDone: () => boolean, sliceMs = SLICE_MS): Promise<boolean> {
    const { clock, violations } = this.world;
    for (let leftMs = ms; leftMs > 0 && violations.first === undefined; leftMs -= sliceMs) {
      await clock.advance(Math.min(sliceMs, leftMs));
      this.#cuts.check();
      if (isDone()) return true;
    }
    return false;
  }
}
