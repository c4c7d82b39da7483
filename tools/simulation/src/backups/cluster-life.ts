// One cluster of the profile `backups`, from its set-up or restore to its loss or its final checks.

import type { ApplicationLoad } from '../clients/application-load.ts';
import { ClientNetwork } from '../clients/client-network.ts';
import type { FaultSchedule } from '../cluster/faults/faults.ts';
import { Nemesis } from '../cluster/faults/nemesis.ts';
import { nodeFactoryFor } from '../cluster/nodes/production-node.ts';
import { clusterVariantOf } from '../cluster/nodes/production-variant.ts';
import { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { NodeFactory } from '../cluster/nodes/simulated-node.ts';
import { HEALING_MS, scenarioForSeed } from '../cluster/run-seed.ts';
import { changeStoreFaults } from '../tiering/store-faults.ts';
import { STORE_TIMEOUT_MS } from '../tiering/tiering-options.ts';
import { AccountLoad } from './account-load.ts';
import {
  APPLICATION_TOPICS,
  JOURNAL,
  MAX_DELAY_MS,
  type BackupScenario,
  type Stall,
} from './backup-options.ts';
import { BucketChecks } from './bucket-checks.ts';
import { MailLoad } from './mail-load.ts';
import { Operator } from './operator.ts';
import { planStall } from './stalls.ts';
import type { StoredBackup } from './stored-backup.ts';
import { leadersOf } from './stored-cuts.ts';
import { WorkHistory } from './work-history.ts';
import { WorkLoad } from './work-load.ts';

const SLICE_MS = 50;
const START_MS = 600;
/** After this time, the replicated partitions of a crashed broker have new leaders. */
const FAILOVER_MS = 1_000;
const LARGE = 262_144;

function nodeFactory(seed: number, scenario: BackupScenario): NodeFactory {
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
  return nodeFactoryFor({
    ...variant,
    replication,
    log: { ...variant.log, segmentBytes: LARGE, retentionBytes: LARGE },
    snapshotEveryBytes: LARGE,
    recordSegmentBytes: LARGE,
    tieredSegmentBytes: 16_384,
    maxOpenFiles: undefined,
  });
}

export class ClusterLife {
  readonly world: SimWorld;
  readonly #scenario: BackupScenario;
  /** The lost clusters, the oldest first. */
  readonly #ancestors: readonly ClusterLife[];
  readonly #history: WorkHistory;
  readonly #operator: Operator;
  readonly #work: WorkLoad;
  readonly #accounts: AccountLoad;
  readonly #mails: MailLoad;
  readonly #bucket: BucketChecks;
  #hasStarted = false;

  constructor(seed: number, scenario: BackupScenario, predecessor: ClusterLife | undefined) {
    const factory = nodeFactory(seed, scenario);
    const world = new SimWorld({ seed, voters: 3, observers: 0, factory, predecessor: predecessor?.world });
    const network = new ClientNetwork(world, world.prng.fork('client network'));
    const options = { ...scenario, workerMs: Infinity };
    this.world = world;
    this.#scenario = scenario;
    this.#ancestors = predecessor === undefined ? [] : [...predecessor.#ancestors, predecessor];
    this.#history = new WorkHistory(predecessor && predecessor.#history, world.violations.report);
    this.#operator = new Operator(world, network, options, world.prng.fork('operator'));
    this.#work = new WorkLoad(world, network, options, this.#history);
    this.#accounts = new AccountLoad(world, network, options, world.prng.fork('accounts'));
    this.#mails = new MailLoad(world, network, options, world.prng.fork('mails'));
    this.#bucket = new BucketChecks(world);
    if (predecessor !== undefined) this.#mails.succeed(predecessor.#mails);
  }

  /** The cluster is lost when this resolves. */
  async run(schedule: FaultSchedule, isLast: boolean): Promise<void> {
    const { clock, hosts, objectStore, prng } = this.world;
    const { isLastBackupSlow, isLostAtManifest, isLostInOutage, stall, unreplicated } = this.#scenario;
    for (const host of hosts) host.start();
    await clock.advance(START_MS);
    const source = this.#ancestors.findLast((each) => each.#bucket.latest !== undefined);
    if (source === undefined) {
      await clock.settle(this.#operator.setUp(this.#scenario));
      this.#startApplications();
    } else {
      const backup = source.#bucket.latest!;
      await clock.settle(this.#operator.verify(backup));
      void this.#restore(source, backup);
    }
    const nemesis = new Nemesis(this.world);
    nemesis.begin(schedule);
    const storePrng = prng.fork('store faults');
    await this.#advance(schedule.durationMs, () => {
      if (storePrng.chance(6)) changeStoreFaults(objectStore, storePrng, 4);
      return false;
    });
    const hasBackup = (source ?? this.#bucket.latest) !== undefined;
    if (!isLast && hasBackup && !isLostAtManifest && !isLostInOutage) return;
    nemesis.heal();
    objectStore.clearFaults();
    if (isLast) await this.#finish();
    else if (isLostInOutage) await this.#takeOffline(unreplicated!);
    else if (isLastBackupSlow) {
      // A request and its response together stay below the timeout.
      objectStore.inject({ maxDelayMs: 0.45 * STORE_TIMEOUT_MS });
      await this.#awaitBackup(clock.wallMs());
    } else await this.#awaitBackup(stall === undefined ? this.#bucket.takenMs : await this.#stall(stall));
  }

  get #applications(): readonly ApplicationLoad[] {
    return [this.#work, this.#accounts, this.#mails];
  }

  get #runningTask(): string | undefined {
    return this.#applications.find(({ missing }) => missing !== undefined)?.missing;
  }

  #startApplications(): void {
    this.#hasStarted = true;
    for (const application of this.#applications) application.start();
  }

  /**
   * The histories come first, because the cluster can take a backup and be lost before the command returns.
   */
  async #restore(source: ClusterLife, backup: StoredBackup): Promise<void> {
    this.#history.restored(source.#history, backup);
    this.#accounts.restored(source.#accounts, backup);
    this.#mails.restored(source.#mails, backup);
    const report = await this.#operator.restore();
    if (report.takenMs !== backup.takenMs)
      this.world.violations.report(
        'restore-failed',
        `${report.backup} was restored instead of ${backup.key}`,
      );
    this.#history.reported(source.#history, backup, report);
    await this.#work.checkOffsets();
    this.#startApplications();
  }

  async #awaitBackup(afterMs: number): Promise<void> {
    if (!(await this.#advance(HEALING_MS, () => this.#bucket.takenMs > afterMs, 5)))
      this.world.violations.report('liveness', 'the cluster takes no backup');
  }

  /** Ends the only broker of a partition. The backups of the other applications must continue. */
  async #takeOffline(topic: string): Promise<void> {
    const { clock, hosts, prng, violations } = this.world;
    await this.#awaitBackup(clock.wallMs() + FAILOVER_MS);
    await this.#advance(prng.below(this.#scenario.backupIntervalMs), () => false);
    hosts.find((host) => leadersOf({ hosts: [host] }, topic, 0).length > 0)?.end('kill');
    const afterMs = clock.wallMs() + FAILOVER_MS;
    const unrelated = APPLICATION_TOPICS.filter((topics) => !topics.includes(topic)).flat();
    const behind = () =>
      this.#bucket.latest?.partitions.find(
        (each) => unrelated.includes(each.topic) && each.takenMs < afterMs,
      );
    if (!(await this.#advance(5 * FAILOVER_MS, () => behind() === undefined)))
      violations.report('backup-held-back', `${behind()?.topic} gets no backup while ${topic} is offline`);
    // The controller learns of a backup after its manifest is written.
    await this.#advance(SLICE_MS, () => false);
    if (violations.first === undefined && !(await clock.settle(this.#operator.heldBack())).includes(topic))
      violations.report('backup-held-back', `the status does not show that ${topic} is held back`);
    this.#bucket.check();
  }

  async #finish(): Promise<void> {
    const { clock, violations } = this.world;
    if (!(await this.#advance(HEALING_MS, () => this.#hasStarted))) {
      violations.report('restore-failed', this.#operator.restoreError);
      return;
    }
    // New inputs reuse the offsets of lost ones.
    await this.#advance(this.#scenario.awaitsCleanup ? 1_500 : 300, () => false);
    for (const application of this.#applications) application.stopFaults();
    await this.#finishWork();
    if (!this.#scenario.awaitsCleanup || violations.first !== undefined) return;
    await clock.settle(this.#operator.deleteTopic(JOURNAL));
    await this.#awaitBackup(clock.wallMs());
    const keys = this.world.objectStore.bucket.keys();
    if (!(await this.#advance(HEALING_MS, () => this.#bucket.findExcess(keys) === undefined)))
      violations.report('removed-record-kept', `the bucket keeps ${this.#bucket.findExcess(keys)}`);
  }

  /** Resolves with the start of the stall, by the wall clock. */
  async #stall(stall: Stall): Promise<number> {
    let stalledMs: number | undefined;
    planStall(this.world, stall, () => (stalledMs = this.world.clock.wallMs()));
    await this.#advance(HEALING_MS, () => stalledMs !== undefined, 5);
    return stalledMs ?? this.#bucket.takenMs;
  }

  /**
   * The rules must hold for longer than any delay, because a scheduled record is not visible before it is
   * due.
   */
  async #finishWork(): Promise<void> {
    const { clock, violations } = this.world;
    let sinceMs = clock.monotonicMs();
    const isDone = (): boolean => {
      if ((this.#runningTask ?? this.#history.missing) !== undefined) sinceMs = clock.monotonicMs();
      return clock.monotonicMs() - sinceMs > MAX_DELAY_MS + 200;
    };
    if (await this.#advance(HEALING_MS, isDone)) return;
    violations.report(...(this.#history.missing ?? ['liveness', `the run waits for ${this.#runningTask}`]));
  }

  /** Resolves with false after `ms`, or after a violation. */
  async #advance(ms: number, isDone: () => boolean, sliceMs = SLICE_MS): Promise<boolean> {
    const { clock, violations } = this.world;
    for (let leftMs = ms; leftMs > 0 && violations.first === undefined; leftMs -= sliceMs) {
      await clock.advance(Math.min(sliceMs, leftMs));
      this.#bucket.check();
      if (isDone()) return true;
    }
    return false;
  }
}
