// The episodes of a run. During the schedule, any broker may be away or keep crashing, so a broker that
// differs may be the best one that is left. Then only a new broker is known to be unfit. After the schedule,
// the episodes cause all faults themselves, and know what the controller must do.

import { METADATA_VERSION_LEVEL } from '@tidemark/core';
import { upgradeMetadata } from '@tidemark/quorum';
import type { SimHost } from '../cluster/nodes/sim-host.ts';
import { shuffle } from '../cluster/shuffle.ts';
import { isHarmful, SHORT_OFFSETS_MS, toggled, type Trait } from './broker-files.ts';
import { COMMAND_TIMEOUT_MS, holdersIn, type Installation, type MixedCluster } from './mixed-cluster.ts';
import type { Episode } from './mixed-options.ts';
import { idOf, type Operator, REPAIR_DELAY_MS } from './operator.ts';
import { PlacementChecks } from './placement-checks.ts';
import type { RetentionLoad } from './retention-load.ts';

/** Long enough for a round of repairs after the delay, and for retention. */
const DIFFERENCE_MS = REPAIR_DELAY_MS + 1_500;
/** With the short retention, a new coordinator expires no offsets for this long. */
const COORDINATOR_WAIT_MS = SHORT_OFFSETS_MS / 2;
/** The first crash ends a long run, so it does not belong to the loop. */
const CRASHES_OF_A_LOOP = 4;

export class Episodes {
  /** Whether the schedule has ended, and the cluster has recovered from it. */
  isCalm = false;
  readonly #cluster: MixedCluster;
  readonly #operator: Operator;
  readonly #retention: RetentionLoad;
  readonly #checks: PlacementChecks;
  #agreed: Installation;

  constructor(cluster: MixedCluster, operator: Operator, retention: RetentionLoad, agreed: Installation) {
    this.#cluster = cluster;
    this.#operator = operator;
    this.#retention = retention;
    this.#checks = new PlacementChecks(cluster);
    this.#agreed = agreed;
  }

  /** The brokers to which an operator would move replicas. */
  get fitHosts(): readonly SimHost[] {
    return this.#cluster.world.hosts.filter(({ id }) => !this.#checks.unfit.has(id));
  }

  async run(episode: Episode): Promise<void> {
    this.#cluster.world.clock.trace.note('episode', JSON.stringify(episode));
    if (episode.type === 'join') await this.#join(episode);
    else if (episode.type === 'mistake') await this.#mistake(episode);
    else if (episode.type === 'rolling-change') await this.#changeAll([episode.trait]);
    else if (episode.type === 'crash-loop') await this.#crashLoop();
    else await this.#upgrade();
    if (this.isCalm) await this.expectRecovery();
  }

  /** All brokers have the same file, so no trace of an earlier difference may remain. */
  async expectRecovery(): Promise<void> {
    await this.#operator.settle();
    await this.#operator.useAllBrokers();
    await this.#retention.audit();
    await this.#retention.expectRemovals(this.#agreed.file);
  }

  /** Ends with a file that removes old records, so that each run shows that retention resumes. */
  async finish(): Promise<void> {
    const { file } = this.#agreed;
    const changes = (['delete-policy', 'short-retention', 'compact-policy'] as const).filter(
      (trait) => file.has(trait) === (trait === 'compact-policy'),
    );
    if (changes.length > 0) {
      this.#cluster.world.clock.trace.note('episode', 'last change');
      await this.#changeAll(changes);
      await this.expectRecovery();
    }
    await this.#retention.expectExpiry(file);
  }

  async #join({ trait, count, losesBroker }: Extract<Episode, { type: 'join' }>): Promise<void> {
    const cluster = this.#cluster;
    const hosts = cluster.spareHosts.splice(0, count);
    if (hosts.length === 0) return this.#mistake({ type: 'mistake', trait, losesBroker });
    const isUnfit = isHarmful(this.#agreed.file, trait, true);
    for (const host of hosts) {
      cluster.install(host, this.#with([trait]));
      if (isUnfit)
        this.#checks.unfit.set(host.id, { reason: `has joined with another ${trait}`, isNew: true });
      cluster.world.hosts.push(host);
      host.start();
    }
    for (const host of hosts) await this.#operator.start(host);
    await this.#liveWith(hosts, losesBroker);
    if (this.isCalm && isUnfit) await this.#retention.expectRemovals(this.#agreed.file);
    else if (this.isCalm) await this.#expectReplicas(hosts);
    for (const host of hosts) await this.#correct(host);
    if (this.isCalm) await this.#expectReplicas(hosts);
  }

  async #mistake({ trait, losesBroker }: Extract<Episode, { type: 'mistake' }>): Promise<void> {
    const host = this.#cluster.prng.pick(this.#cluster.world.hosts);
    await this.#restart(host, [trait]);
    if (this.isCalm && !this.#checks.unfit.has(host.id)) await this.#operator.expectPreferredLeaders();
    await this.#liveWith([host], losesBroker);
    if (this.isCalm && trait === 'short-offsets') {
      await this.#cluster.wait(
        Math.max(COORDINATOR_WAIT_MS, SHORT_OFFSETS_MS + DIFFERENCE_MS - this.#cluster.nowMs),
      );
      await this.#retention.audit();
    }
    await this.#correct(host);
  }

  /** A rolling change. Until the last broker has it, clients rely on the earlier file. */
  async #changeAll(traits: readonly Trait[]): Promise<void> {
    const { prng, world } = this.#cluster;
    const hosts = shuffle(world.hosts, prng);
    const failoverAt = prng.below(hosts.length - 1);
    if (this.isCalm) this.#checks.withoutMoves = `during a rolling change of ${traits.join()}`;
    for (const [at, host] of hosts.slice(0, -1).entries()) {
      await this.#restart(host, traits);
      if (!this.isCalm) continue;
      await this.#operator.catchUp();
      this.#operator.electPreferred();
      await this.#operator.tryNewTopic(true);
      if (at === failoverAt) await this.#failOver(prng.pick(hosts));
    }
    if (this.isCalm) {
      await this.#cluster.wait(DIFFERENCE_MS);
      await this.#retention.audit();
    }
    this.#agreed = this.#with(traits);
    await this.#correct(hosts.at(-1)!, hosts);
    if (this.isCalm) await this.#cluster.wait(DIFFERENCE_MS);
    this.#checks.withoutMoves = undefined;
  }

  /** The broker catches up after each crash, so it is never away for long. */
  async #crashLoop(): Promise<void> {
    const cluster = this.#cluster;
    const { prng, world } = cluster;
    const host = prng.pick(world.hosts);
    const term = (): number | undefined => world.leader()?.node?.status.term;
    const isReplaced = (): boolean => !holdersIn(cluster.image!).has(host.id);
    // Three brokers have no place for the replicas of one of them.
    const mustBeReplaced = this.isCalm && world.hosts.length > 3;
    const endMs = cluster.nowMs + (mustBeReplaced ? 12 : this.isCalm ? 3 : 1) * REPAIR_DELAY_MS;
    for (let crashes = 1; cluster.nowMs < endMs && !isReplaced(); crashes++) {
      const termBefore = term();
      this.#operator.crash(host);
      await cluster.wait(100);
      await this.#operator.start(host);
      // A new controller counts from the beginning.
      if (term() !== termBefore) crashes = 0;
      if (this.isCalm && crashes >= CRASHES_OF_A_LOOP)
        this.#checks.unfit.set(host.id, { reason: 'keeps crashing', isNew: false });
      await cluster.wait(100 + prng.below(300));
      this.#operator.electPreferred();
      if (this.isCalm) await this.#operator.tryNewTopic(true);
    }
    this.#checks.unfit.delete(host.id);
    if (!mustBeReplaced) return;
    if (!isReplaced())
      world.violations.report('repair-incomplete', `broker ${host.id} keeps crashing, but is not replaced`);
    await this.#expectReplicas([host]);
  }

  /** An early attempt must fail. Otherwise, the nodes of the earlier version would exit. */
  async #upgrade(): Promise<void> {
    const cluster = this.#cluster;
    const level = METADATA_VERSION_LEVEL;
    const raise = (): void => {
      const { node, isPaused } = cluster.prng.pick(cluster.world.hosts);
      if (node?.serving === undefined || isPaused) return;
      const { metadata, clock } = node.serving.node;
      void upgradeMetadata(metadata, clock, { level, validateOnly: false, timeoutMs: COMMAND_TIMEOUT_MS });
    };
    this.#agreed = { ...this.#agreed, level };
    for (const host of shuffle(cluster.world.hosts, cluster.prng)) {
      raise();
      await cluster.wait(COMMAND_TIMEOUT_MS);
      await this.#correct(host);
    }
    await cluster.repeatUntil('liveness', raise, () =>
      cluster.image!.metadataVersion < level ? `level ${level}` : undefined,
    );
  }

  /** Gives the controller every reason to use the brokers that differ. */
  async #liveWith(differing: readonly SimHost[], losesBroker: boolean): Promise<void> {
    const [cluster, operator] = [this.#cluster, this.#operator];
    await operator.tryNewTopic(this.isCalm);
    if (!this.isCalm) return cluster.wait(500 + cluster.prng.below(DIFFERENCE_MS));
    await operator.catchUp();
    operator.electPreferred();
    const other = cluster.prng.pick(cluster.world.hosts.filter((host) => !differing.includes(host)));
    await this.#failOver(other, losesBroker ? DIFFERENCE_MS : 0);
    await operator.tryNewTopic(true);
    await cluster.wait(DIFFERENCE_MS);
    await this.#retention.audit();
  }

  async #failOver(host: SimHost, awayMs = 0): Promise<void> {
    const [cluster, operator] = [this.#cluster, this.#operator];
    await cluster.until('liveness', () => (operator.mayCrash(host) ? undefined : 'the time between crashes'));
    await operator.failOver(host);
    await cluster.wait(awayMs);
    await operator.start(host);
    await operator.catchUp();
  }

  /** Restarts the broker with a file that differs from the agreed one. */
  async #restart(host: SimHost, traits: readonly Trait[]): Promise<void> {
    await this.#operator.stop(host, this.#with(traits));
    await this.#operator.start(host);
    const harmful = traits.find((trait) => isHarmful(this.#agreed.file, trait, false));
    if (this.isCalm && harmful !== undefined)
      this.#checks.unfit.set(host.id, { reason: `has restarted with another ${harmful}`, isNew: false });
  }

  /** Restarts the broker with the agreed file, which makes the brokers in `cleared` fit. */
  async #correct(host: SimHost, cleared = [host]): Promise<void> {
    // During the schedule, a fault can start the next process at any time.
    if (!this.isCalm) for (const { id } of cleared) this.#checks.unfit.delete(id);
    await this.#operator.stop(host, { ...this.#agreed });
    for (const { id } of cleared) this.#checks.unfit.delete(id);
    await this.#operator.start(host);
    if (this.isCalm) await this.#operator.catchUp();
  }

  #expectReplicas(hosts: readonly SimHost[]): Promise<void> {
    return this.#cluster.until('repair-incomplete', () => {
      const empty = hosts.find((host) => !holdersIn(this.#cluster.image!).has(idOf(host)));
      return empty && `a replica on broker ${empty.id}`;
    });
  }

  #with(traits: readonly Trait[]): Installation {
    return { ...this.#agreed, file: toggled(this.#agreed.file, traits) };
  }
}
