// The steps of the profile `restores`: what clients, operators, outsiders and bad luck do to the sites. One
// step runs at a time, while uploads and deletions continue. A step that is not possible does nothing.

import { SimPrng } from '../ports/sim-prng.ts';
import { changeStoreFaults } from '../tiering/store-faults.ts';
import { isMarker, prefixOf, valueOf } from './bucket-contents.ts';
import { deleteRecords, fetchAndCheck, produce } from './partition-clients.ts';
import { PartitionHistory } from './partition-history.ts';
import { RestoreCommands } from './restore-commands.ts';
import { CLEANUP_DELAY_MS, type RestoreStep, type StepKind } from './restore-options.ts';
import type { RestoreWorld } from './restore-world.ts';
import type { Backup, Site } from './site.ts';

type Settings = Readonly<Record<string, string | number | boolean>>;

const TOPIC = 't';
/** For `restore --as`. */
const OTHER_TOPIC = 'u';
const MAX_SITES = 3;

const entriesOf = (settings: Settings) =>
  Object.entries(settings).map(([name, value]) => [name, String(value)] as const);

export class RestoreSteps {
  readonly #world: RestoreWorld;
  readonly #backups: Backup[] = [];
  /** That of the current step. */
  #prng: SimPrng;
  #values = 0;

  constructor(world: RestoreWorld, prng: SimPrng) {
    this.#world = world;
    this.#prng = prng;
  }

  async begin(): Promise<void> {
    const site = this.#world.startSite('first', this.#prng);
    if (await this.#world.waitForHealth(site)) await this.#create(site);
    await this.#world.waitForHealth(site);
  }

  async take({ kind, seed, pauseMs }: RestoreStep): Promise<void> {
    const { clock, sites, work } = this.#world;
    this.#prng = new SimPrng(seed);
    const site =
      this.#anyOf(sites.filter(({ state }) => kind === 'pause' || state === 'running')) ?? sites[0]!;
    clock.trace.note('STEP', kind, site.name);
    if (site.state === 'paused') site.start();
    else await this.#steps[kind](site);
    if (kind !== 'write' && kind !== 'read') work.faults++;
    await clock.advance(pauseMs);
  }

  readonly #steps: Readonly<Record<StepKind, (site: Site) => unknown>> = {
    write: (site) => this.#write(site),
    read: (site) => this.#read(site),
    'crash-node': (site) => this.#restartNode(site, true),
    'restart-node': (site) => this.#restartNode(site, false),
    'store-faults': (site) => this.#disturbStore(site),
    'delete-records': (site) => this.#deleteRecords(site),
    retention: (site) =>
      this.#alter(site, {
        'retention.ms': this.#prng.pick([-1, -1, 1_500, 6_000]),
        'local.retention.ms': 200,
      }),
    'local-retention': (site) =>
      this.#alter(site, { 'local.retention.ms': this.#prng.pick([-2, 200, 1_500]) }),
    'recreate-topic': async (site) => (await this.#deleteTopic(site)) && this.#create(site),
    'switch-tiering': (site) => this.#switchTiering(site),
    'lose-object': (site) => this.#loseObject(site),
    'lose-marker': () => this.#loseAnyOf(this.#world.contents.bucket.keys().filter(isMarker)),
    'back-up': (site) => this.#backUp(site),
    'roll-back': (site) => this.#rollBack(site),
    'recover-quorum': (site) => this.#recoverQuorum(site),
    'start-copy': () => this.#startCopy(),
    pause: (site) => this.#end(site, 'paused'),
    'lose-cluster': (site) => (this.#world.sites.length > 1 ? this.#end(site, 'lost') : undefined),
    detach: (site) => this.#operator(site).detach(TOPIC),
    'delete-doubtful': (site) => this.#operator(site).deleteDoubtful(TOPIC),
    'restore-in-place': (site) => this.#restoreInPlace(site),
    'restore-elsewhere': (site) => this.#restoreElsewhere(site),
    'take-over': (site) => this.#operator(site).takeOver(),
  };

  async #write(site: Site, partition = this.#anyOf(site.partitions)): Promise<void> {
    const { clock, checks, work } = this.#world;
    for (let left = 1 + this.#prng.below(8); left > 0 && partition !== undefined; left--) {
      const values = Array.from({ length: 1 + this.#prng.below(3) }, () => valueOf(++this.#values));
      const records = await clock.settle(produce(partition, values, clock.wallMs()));
      for (const record of records) {
        partition.history.add(record);
        checks.records.set(record.value, record);
      }
      work.records += records.length;
      work.batches += Math.sign(records.length);
    }
  }

  async #read(site: Site): Promise<void> {
    const { clock, violations } = this.#world;
    const partition = this.#anyOf(site.partitions);
    for (let left = 4; left > 0 && partition !== undefined; left--) {
      const offset = this.#anyOf(partition.history.kept)?.offset ?? 0;
      await clock.settle(fetchAndCheck(partition, offset, violations.report));
    }
  }

  async #deleteRecords(site: Site): Promise<void> {
    const partition = this.#anyOf(site.partitions);
    const record = this.#anyOf(partition?.history.kept ?? []);
    if (record !== undefined) await this.#world.clock.settle(deleteRecords(partition!, record.offset + 1));
  }

  /** Often returns between two PUTs of a round, or just after the last one. */
  async #reachUpload(site: Site): Promise<void> {
    if (this.#prng.chance(3)) return;
    await this.#write(site);
    const puts = site.store.requests.put + 1 + this.#prng.below(4);
    await this.#world.until(600, () => site.store.requests.put >= puts, 2);
    await this.#world.clock.advance(this.#prng.below(12));
    this.#world.checks.observe();
  }

  async #restartNode(site: Site, isCrash: boolean): Promise<void> {
    const { clock, work } = this.#world;
    const node = this.#prng.pick(site.nodes);
    await this.#reachUpload(site);
    if (isCrash) node.crash();
    else await clock.settle(node.stop());
    work.restarts++;
    clock.after(this.#prng.below(1_500), () => {
      if (site.state === 'running') node.start();
    });
  }

  async #end(site: Site, state: 'paused' | 'lost'): Promise<void> {
    await this.#reachUpload(site);
    site.crash(state);
  }

  #disturbStore(site: Site): void {
    if (site.hasStoreFaults) return;
    site.hasStoreFaults = true;
    changeStoreFaults(site.store, this.#prng, 1);
    this.#world.clock.after(this.#prng.below(2 * CLEANUP_DELAY_MS), () => {
      site.store.clearFaults();
      site.hasStoreFaults = false;
    });
  }

  #loseAnyOf(keys: readonly string[]): void {
    const key = this.#anyOf(keys);
    if (key !== undefined) this.#world.checks.loseObject(key);
  }

  /** Mostly an object of a new upload, just before local retention wants to remove its records. */
  async #loseObject(site: Site): Promise<void> {
    const { clock, contents } = this.#world;
    const objects = (): string[] => contents.bucket.keys().filter((key) => !isMarker(key));
    if (this.#prng.chance(4)) {
      this.#loseAnyOf(objects());
      return;
    }
    await this.#alter(site, { 'local.retention.ms': 1_500 });
    await this.#write(site);
    const older = new Set(objects());
    await clock.advance(600);
    this.#loseAnyOf(objects().filter((key) => !older.has(key)));
    await clock.advance(this.#prng.pick([0, 1_500, 1_500]));
  }

  async #backUp(site: Site): Promise<void> {
    await this.#reachUpload(site);
    if (this.#prng.chance(3)) await this.#world.clock.settle(site.stop());
    this.#world.checks.observe();
    this.#backups.push(site.backUp());
    if (site.state === 'paused') site.start();
  }

  async #rollBack(site: Site): Promise<void> {
    this.#world.checks.observe();
    // After a fresh backup, the bucket is ahead by at most one round, which may have no marker.
    const backup = this.#prng.chance(3) ? site.backUp() : this.#anyOf(this.#backups.slice(-2));
    if (backup === undefined) return;
    await this.#end(site, 'lost');
    await this.#world.clock.advance(this.#prng.below(500));
    this.#world.startSite(backup, this.#prng);
  }

  #startCopy(): void {
    const backup = this.#backups.at(-1);
    if (backup !== undefined && this.#world.sites.length < MAX_SITES)
      this.#world.startSite(backup, this.#prng);
  }

  /**
   * The command warns that it loses changes of topics and of in-sync replicas, so only uploads and deletions
   * lie in between.
   */
  async #recoverQuorum(site: Site): Promise<void> {
    const { clock, checks } = this.#world;
    if (!(await this.#world.waitForHealth(site))) return;
    await this.#reachUpload(site);
    const describe = ({ image }: Pick<Site, 'image'>): string =>
      JSON.stringify([...image.topics()].map(({ id }) => [id, image.remoteTopic(id)]));
    const backup = this.#anyOf(
      this.#backups.filter((each) => each.site === site && describe(each) === describe(site)),
    );
    if (backup === undefined || !site.isHealthy) return;
    for (const prefix of site.owned.keys()) checks.recoveredPrefixes.add(prefix);
    await clock.settle(site.recoverQuorum(backup.image));
  }

  async #create(site: Site): Promise<void> {
    const { clock, scenario } = this.#world;
    const configs = entriesOf({
      'remote.storage.enable': true,
      'remote.upload.interval.ms': 100,
      'local.retention.ms': this.#prng.pick([-2, 200, 200, 1_500]),
      'retention.ms': -1,
    });
    const topic = {
      name: TOPIC,
      partitionCount: scenario.partitions,
      replicationFactor: scenario.brokers,
      assignments: [],
      configs: new Map(configs),
    };
    await clock.settle(site.submit({ type: 'createTopics', topics: [topic], validateOnly: false }));
    site.topics.set(
      TOPIC,
      Array.from({ length: scenario.partitions }, () => new PartitionHistory()),
    );
  }

  async #deleteTopic(site: Site): Promise<boolean> {
    if (!(await this.#world.waitForHealth(site))) return false;
    for (const history of site.topics.get(TOPIC) ?? []) history.release(() => true);
    site.topics.delete(TOPIC);
    await this.#world.clock.settle(site.submit({ type: 'deleteTopics', topics: [{ name: TOPIC }] }));
    return true;
  }

  async #switchTiering(site: Site): Promise<void> {
    if (!(await this.#world.waitForHealth(site))) return;
    // The topic keeps the records on its disks, but gives up their objects.
    for (const { kept } of site.topics.get(TOPIC) ?? []) for (const record of kept) record.isReleased = true;
    await this.#alter(site, { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true }, TOPIC);
    await this.#world.clock.advance(100 + this.#prng.below(1_000));
    await this.#alter(site, { 'remote.storage.enable': true }, TOPIC);
  }

  async #alter(site: Site, settings: Settings, name = this.#anyOf(site.partitions)?.topic): Promise<void> {
    if (name === undefined || !site.hasController) return;
    const changes = entriesOf(settings).map(([setting, value]) => ({ name: setting, value }));
    const resources = [{ resource: { type: 'topic', name } as const, changes }];
    await this.#world.clock.settle(site.submit({ type: 'alterConfigs', resources, validateOnly: false }));
  }

  /** As docs/operations/restore.md advises after a start from older volumes. */
  async #restoreInPlace(site: Site): Promise<void> {
    const topic = this.#prng.pick([TOPIC, OTHER_TOPIC]);
    const prefix = this.#anyOf(this.#storedPrefixes.filter((each) => site.owned.has(each)));
    if (prefix === undefined || site.topics.has(OTHER_TOPIC)) return;
    if (!this.#prng.chance(3)) await this.#steps.detach(site);
    if (topic === TOPIC && !(await this.#deleteTopic(site))) return;
    await this.#world.clock.advance(this.#prng.below(2 * CLEANUP_DELAY_MS));
    await this.#operator(site).restore(prefix, topic);
    if (!site.topics.has(TOPIC) && (await this.#world.waitForHealth(site))) await this.#create(site);
  }

  async #restoreElsewhere(source: Site): Promise<void> {
    const world = this.#world;
    const prefix = source.partitions[0]?.remote?.prefix;
    if (prefix === undefined || world.sites.length >= MAX_SITES) return;
    if (!this.#prng.chance(4)) await this.#end(source, this.#prng.pick(['paused', 'lost'] as const));
    const site = world.startSite(
      this.#prng.chance(4) ? source.clusterId : `new${world.checks.sites.length}`,
      this.#prng,
    );
    await this.#operator(site).restore(prefix, TOPIC);
    if (!site.topics.has(TOPIC) && (await this.#world.waitForHealth(site))) await this.#create(site);
  }

  #operator(site: Site): RestoreCommands {
    return new RestoreCommands(this.#world, site, this.#prng);
  }

  get #storedPrefixes(): readonly string[] {
    return [...new Set(this.#world.contents.bucket.keys().map(prefixOf))];
  }

  #anyOf<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : this.#prng.pick(items);
  }
}
