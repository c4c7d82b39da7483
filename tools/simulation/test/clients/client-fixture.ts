// Three production brokers on simulated time, for tests of applications. Nothing fails unless the test says
// so.
import { Consumer, stringDeserializer, type ConsumerRecord } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { ClientNetwork } from '../../src/clients/client-network.ts';
import { ClientProcess } from '../../src/clients/client-process.ts';
import { checkAccountsEnd } from '../../src/clients/memory-checks.ts';
import { nodeFactoryFor } from '../../src/cluster/nodes/production-node.ts';
import { clusterVariantOf } from '../../src/cluster/nodes/production-variant.ts';
import type { SimHost } from '../../src/cluster/nodes/sim-host.ts';
import { SimWorld } from '../../src/cluster/nodes/sim-world.ts';
import { scenarioForSeed } from '../../src/cluster/run-seed.ts';

const SEED = 1;
const STORE = {
  sizes: { objectBytes: 100_000, blockBytes: 1_000, extentsPerPage: 4, cacheBytes: 1_000_000 },
  faultPauseMs: Infinity,
  swapPauseMs: undefined,
  topics: [],
};

export interface FixtureOptions {
  /** Brokers run retention twice per second. They ignore `retention.ms`. */
  readonly hasCleanup?: boolean;
  /** Transactional IDs and offsets of empty groups expire within a second. */
  readonly hasOutages?: boolean;
  /** Each broker is in its own rack; see `rackOfNode`. */
  readonly hasRacks?: boolean;
  /** Nodes have the timeouts and sizes of a server. */
  readonly hasDefaultTimeouts?: boolean;
  /** The number of further brokers, which are no controllers. Default: 0. */
  readonly observers?: number;
  /** The cluster has a bucket. */
  readonly hasStore?: boolean;
  /** `remote.backup.secret` */
  readonly backupSecret?: string | undefined;
  /** Further settings of the brokers, each as `name=value`. */
  readonly brokerSettings?: readonly string[] | undefined;
  /** A cluster whose run has ended. This one has its bucket and its ID, but empty disks. */
  readonly predecessor?: ClientFixture;
  /** Of topics with records. A batch must fit into it. Default: 1 KiB. */
  readonly segmentBytes?: number;
  /** With costs, requests take time and can be refused. */
  readonly costs?: ClientNetwork['costs'];
  /** The scenario fails if it takes more. Default: 100,000. */
  readonly maxEvents?: number;
}

export class ClientFixture {
  readonly #world: SimWorld;
  readonly #variant: ReturnType<typeof clusterVariantOf>;
  readonly #brokerSettings: string[];
  readonly network: ClientNetwork;
  /** The process of the test itself. */
  readonly main: ClientProcess;
  readonly admin: Admin;

  private constructor(options: FixtureOptions) {
    const { hasCleanup = false, hasOutages = false, hasRacks = false, backupSecret } = options;
    const predecessor = options.predecessor && options.predecessor.#world;
    const { commands, records, groups } = scenarioForSeed(SEED).loads;
    const variant = clusterVariantOf(SEED, { commands, records, groups });
    this.#variant = variant;
    this.#brokerSettings = [...(options.brokerSettings ?? [])];
    const factory = nodeFactoryFor({
      ...variant,
      recordSegmentBytes: options.segmentBytes ?? variant.recordSegmentBytes,
      hasCleanup,
      hasOutages,
      hasRacks,
      hasDefaultTimeouts: options.hasDefaultTimeouts,
      backupSecret,
      brokerSettings: this.#brokerSettings,
      tiering: options.hasStore === true || predecessor !== undefined ? STORE : undefined,
    });
    this.#world = new SimWorld({
      seed: SEED + ((predecessor?.clock.wallMs() ?? 0) % 1_000_000),
      voters: 3,
      observers: options.observers ?? 0,
      maxBatchBytes: options.segmentBytes,
      factory,
      predecessor,
    });
    this.network = new ClientNetwork(this.#world, this.#world.prng.fork('client network'));
    this.network.costs = options.costs;
    this.main = this.process('main');
    this.admin = new Admin(this.main.options);
  }

  static async run(
    scenario: (fixture: ClientFixture) => Promise<void>,
    options: FixtureOptions = {},
  ): Promise<void> {
    const fixture = new ClientFixture(options);
    const { clock, hosts, violations } = fixture.#world;
    for (const host of hosts) host.start();
    await clock.advance(2_000);
    await clock.settle(scenario(fixture), options.maxEvents ?? 100_000);
    if (violations.first !== undefined) throw new Error(JSON.stringify(violations.first));
  }

  get nowMs(): number {
    return this.#world.clock.monotonicMs();
  }

  get store(): SimWorld['objectStore'] {
    return this.#world.objectStore;
  }

  get hosts(): readonly SimHost[] {
    return this.#world.hosts;
  }

  process(name: string): ClientProcess {
    return new ClientProcess(this.#world, this.network, name, this.#world.prng.fork(name));
  }

  /** Cuts a process off from all brokers, until `network.heal()`. */
  isolate(name: string): void {
    for (const address of this.network.addresses) this.network.cut(name, address);
  }

  /** Cuts a broker off from the other brokers, but not from clients. */
  isolateBroker({ id }: SimHost): void {
    for (const other of this.hosts.filter((host) => host.id !== id)) {
      this.#world.network.block(id, other.id);
      this.#world.network.block(other.id, id);
    }
  }

  cutLink(one: SimHost, other: SimHost): void {
    this.cutOneWay(one, other);
    this.cutOneWay(other, one);
  }

  /** Forwarded calls need both directions, so they stop either way. `network.heal()` lets them continue. */
  cutOneWay(from: SimHost, to: SimHost): void {
    const addressOf = (host: SimHost): string => this.network.addresses[this.hosts.indexOf(host)]!;
    this.#world.network.block(from.id, to.id);
    this.network.cutForwarding(addressOf(from), addressOf(to));
  }

  /** Followers get no more records from this broker. Its other messages arrive. */
  stopReplicationFrom(leader: SimHost): void {
    for (const follower of this.hosts) this.stopReplication(leader, follower);
  }

  stopReplication(leader: SimHost, follower: SimHost): void {
    this.#world.network.setLink(leader.id, follower.id, { lostLane: 'bulk' });
  }

  /** Ends all faults of the links between brokers. */
  healLinks(): void {
    this.#world.network.heal();
  }

  /** Messages from one broker to another take `delayFactor` times as long. */
  slowDown(from: SimHost, to: SimHost, delayFactor: number): void {
    this.#world.network.setLink(from.id, to.id, { delayFactor });
  }

  limitBandwidth(from: SimHost, to: SimHost, bytesPerMs: number): void {
    this.#world.network.setLink(from.id, to.id, { bytesPerMs });
  }

  /** The scenario fails unless the memory accounts of these processes disappear. */
  checkAccountsEnd(clients: readonly string[]): Promise<void> {
    return checkAccountsEnd(this.#world, this.main, clients);
  }

  /** Adds these round-trip times between applications and brokers, and between the brokers. */
  setRoundTrips({ clientMs = 0, nodesMs = 0 }): void {
    this.network.roundTripMs = clientMs;
    this.#world.network.roundTripMs = nodesMs;
  }

  /** From now on, the checkers report only crashes, because the test is about to lose committed records. */
  allowDataLoss(): void {
    this.#world.violations.only = ['node-failed'];
  }

  /** Replaces `brokerSettings` for the brokers that are started from now on. */
  useBrokerSettings(settings: readonly string[]): void {
    this.#brokerSettings.splice(0, Infinity, ...settings);
    this.#variant.configs.clear();
  }

  /** Kills all brokers at once, and starts them again. */
  async restartBrokers(): Promise<void> {
    for (const host of this.#world.hosts) host.end('kill');
    await this.pause(100);
    for (const host of this.#world.hosts) host.start();
  }

  /**
   * Calls `listener` in the turn in which records of a partition are committed, before any response to them
   * is sent.
   */
  onCommitted(listener: (topic: string, partition: number) => void): void {
    this.#world.onCommitted(listener);
  }

  pause(ms: number): Promise<void> {
    return this.main.pause(ms);
  }

  async until(isTrue: () => unknown): Promise<void> {
    const endMs = this.nowMs + 60_000;
    while (!(await isTrue())) {
      if (this.nowMs > endMs) throw new Error(`not within a minute: ${isTrue.toString()}`);
      await this.pause(20);
    }
  }

  async configureGroup(name: string, changes: Readonly<Record<string, string>>): Promise<void> {
    await this.admin.configs.alter({ resource: { type: 'group', name }, changes });
  }

  async configureTopic(name: string, changes: Readonly<Record<string, string | null>>): Promise<void> {
    await this.admin.configs.alter({ resource: { type: 'topic', name }, changes });
  }

  /** The committed records of a topic. */
  async records(topic: string): Promise<readonly ConsumerRecord<Uint8Array, string>[]> {
    const config = { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' } as const;
    const consumer = new Consumer({ ...this.main.options, config, valueDeserializer: stringDeserializer });
    await consumer.assignAll([topic]);
    const records: ConsumerRecord<Uint8Array, string>[] = [];
    for (;;) {
      const polled = await consumer.poll({ timeoutMs: 500 });
      if (polled.length === 0) break;
      records.push(...polled);
    }
    await consumer.close();
    return records;
  }

  async values(topic: string): Promise<readonly (string | null)[]> {
    return (await this.records(topic)).map(({ value }) => value);
  }
}

/** The text of the error with which the promise rejects. */
export const failureOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(() => 'no error', String);
