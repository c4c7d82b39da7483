// One link between two running nodes is cut, and stays so. Nodes and clients have their default timeouts.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { hasCutLink } from '@tidemark/controller';
import type { SimHost } from '../../src/cluster/nodes/sim-host.ts';
import { ClientFixture, type FixtureOptions } from '../fixtures/client-fixture.ts';
import { application } from '../fixtures/distant-cluster.ts';
import { TimedDeliveries } from './timed-deliveries.ts';

const LIMIT_MS = 10_000;
/** Longer than the time for which a link counts as cut after its last outage. */
const LASTING_MS = 35_000;
const BALANCING = 'leader.imbalance.check.interval.seconds=2';

/** Node 1 is the active controller, and nodes 1 to 3 are voters. */
class Scene {
  readonly fixture: ClientFixture;

  private constructor(fixture: ClientFixture) {
    this.fixture = fixture;
  }

  static run(body: (scene: Scene) => Promise<void>, options: FixtureOptions = {}): Promise<void> {
    const prepare = async (fixture: ClientFixture): Promise<void> => {
      await fixture.admin.cluster.transferLeadership(1);
      await fixture.until(() => fixture.hosts.every(({ node }) => node?.serving !== undefined));
      await body(new Scene(fixture));
    };
    const defaults = { hasDefaultTimeouts: true, maxEvents: 2_000_000, brokerSettings: [BALANCING] };
    return ClientFixture.run(prepare, { ...defaults, ...options });
  }

  get #metadata() {
    return this.host(1).node!.serving!.node.metadata;
  }

  get impaired(): readonly number[] {
    return this.fixture.hosts.map(({ id }) => id).filter((id) => hasCutLink(this.#metadata.image, id));
  }

  get partitions() {
    return [...this.#metadata.image.topics()].flatMap(({ partitions }) => partitions);
  }

  /** Changes with every election, and with every change of a leader or an ISR. */
  get epochs(): readonly number[] {
    return [this.#metadata.term, ...this.partitions.map(({ partitionEpoch }) => partitionEpoch)];
  }

  host(id: number): SimHost {
    return this.fixture.hosts[id - 1]!;
  }

  cut(one: number, other: number): void {
    this.fixture.cutLink(this.host(one), this.host(other));
  }

  heal(): void {
    this.fixture.healLinks();
    this.fixture.network.heal();
  }

  /** Creates a topic, and returns a function that writes to all its partitions and returns the time in ms. */
  async writer(assignments: number[][], minInSync = 2): Promise<() => Promise<number>> {
    const { fixture } = this;
    const configs = { 'min.insync.replicas': String(minInSync) };
    await fixture.admin.topics.create({ name: 'orders', assignments, configs });
    const producer = new Producer(fixture.main.options);
    const write = async (): Promise<number> => {
      const startMs = fixture.nowMs;
      await Promise.all(
        assignments.map((_, partition) => producer.send({ topic: 'orders', partition, value: 'x' })),
      );
      return fixture.nowMs - startMs;
    };
    await write();
    return write;
  }

  /**
   * Starts all kinds of clients. The two `ends` lead all partitions in turn. Stubs connect to both, or, if
   * the partitions have no other replica, to the third broker.
   */
  async deliveries(ends: readonly number[], hasThirdReplica = true): Promise<TimedDeliveries> {
    const { admin, network } = this.fixture;
    const deliveries = new TimedDeliveries(this.fixture);
    deliveries.addNodeClients();
    const third = [1, 2, 3].find((id) => !ends.includes(id))!;
    for (const id of hasThirdReplica ? ends : [third])
      await deliveries.addStubs(`at-${id}`, network.addresses[id - 1]!, network.addresses[id - 1]!);
    await deliveries.measure(1);
    if (!hasThirdReplica)
      for (const { name } of this.#metadata.image.topics())
        await this.fixture.configureTopic(name, { 'min.insync.replicas': '1' });
    const others = hasThirdReplica ? [third] : [];
    await admin.cluster.reassignPartitions(
      [...this.#metadata.image.topics()].flatMap(({ name: topic, partitions }, at) =>
        partitions.map(({ partition }) => ({
          topic,
          partition,
          brokerIds: [...((at + partition) % 2 === 0 ? ends : ends.toReversed()), ...others],
        })),
      ),
    );
    await this.fixture.until(() =>
      this.partitions.every(({ replicas }) => replicas.length === 2 + others.length),
    );
    await admin.cluster.electLeaders('preferred');
    await deliveries.measure(1_000);
    return deliveries;
  }
}

async function expectWithin(limitMs: number, deliveries: TimedDeliveries, forMs: number): Promise<void> {
  const longest = Object.entries(await deliveries.measure(forMs));
  expect(deliveries.errors).to.deep.equal([]);
  expect(Object.fromEntries(longest.filter(([, ms]) => ms > limitMs))).to.deep.equal({});
}

describe('a cut link', () => {
  const CUTS = [
    { name: 'between two followers of the controller', from: 2, to: 3 },
    { name: 'at the active controller @extended', from: 1, to: 2 },
    { name: 'in one direction @extended', from: 2, to: 3, isOneWay: true },
    { name: 'only from the controller @extended', from: 1, to: 3, isOneWay: true },
    { name: 'only to the controller @extended', from: 3, to: 1, isOneWay: true },
    { name: 'among five brokers @extended', from: 2, to: 5, observers: 2 },
    { name: 'between the controller and a broker without a vote @extended', from: 1, to: 4, observers: 2 },
  ];
  for (const { name, from, to, isOneWay = false, observers = 0 } of CUTS) {
    it(`delays nothing by more than 10 s, and shrinks no ISR, if it is ${name}`, () =>
      Scene.run(
        async (scene) => {
          const { fixture } = scene;
          const deliveries = await scene.deliveries([from, to]);
          fixture.main.clock.setTimer(410, () =>
            isOneWay ? fixture.cutOneWay(scene.host(from), scene.host(to)) : scene.cut(from, to),
          );
          await expectWithin(LIMIT_MS, deliveries, 6_000);
          const { epochs } = scene;
          await expectWithin(2_000, deliveries, 1_000);
          expect(scene.epochs).to.deep.equal(epochs);
          expect(scene.partitions.filter(({ isr }) => isr.length < 3)).to.deep.equal([]);
        },
        { observers },
      ));
  }

  it('moves leaders once, also if it flaps, and returns them after the repair @extended', () =>
    Scene.run(async (scene) => {
      const { fixture } = scene;
      const write = await scene.writer([[2, 3, 1]], 3);
      for (let count = 0; count < 10; count++) {
        scene.cut(2, 3);
        const written = write();
        await fixture.pause(2_500);
        scene.heal();
        expect(await written).to.be.below(count < 2 ? LIMIT_MS : 1_000);
        await fixture.pause(4_000);
      }
      expect(scene.partitions[0]).to.include({ leader: 1, partitionEpoch: 1 });
      await fixture.pause(LASTING_MS);
      expect(scene.partitions[0]).to.include({ leader: 2, partitionEpoch: 2 });
    }));

  it('moves no leader when one of its ends becomes the active controller @extended', () =>
    Scene.run(async (scene) => {
      const { admin } = scene.fixture;
      const write = await scene.writer([[2, 3, 1]], 3);
      scene.cut(2, 3);
      await write();
      await admin.cluster.transferLeadership(2);
      await scene.fixture.pause(LIMIT_MS);
      const { epochs } = scene;
      await scene.fixture.pause(LASTING_MS);
      expect(scene.epochs).to.deep.equal(epochs);
      expect(scene.partitions[0]).to.include({ leader: 1, partitionEpoch: 1 });
      const { nodes } = await admin.cluster.describe();
      expect(nodes.map(({ impairments }) => impairments.join())).to.deep.equal(['', 'link', 'link']);
      const { reasons } = await admin.cluster.health({ timeoutMs: 5_000 });
      expect(reasons.map(({ what }) => what)).to.deep.equal(['broken-links']);
      expect(reasons[0]!.detail).to.contain('has moved the leaders away from broker 2');
    }));

  it('shrinks the ISR of a partition that has no third replica @extended', () =>
    Scene.run(async (scene) => {
      const write = await scene.writer(
        [
          [2, 3],
          [3, 2],
        ],
        1,
      );
      scene.cut(2, 3);
      expect(await write()).to.be.below(LIMIT_MS / 2);
      await scene.fixture.pause(LIMIT_MS);
      expect(scene.partitions.map(({ partitionEpoch }) => partitionEpoch)).to.deep.equal([2, 1]);
    }));

  it('delays nothing by more than 10 s if all replicas are at its ends @extended', () =>
    Scene.run(async (scene) => {
      const deliveries = await scene.deliveries([2, 3], false);
      scene.cut(2, 3);
      await expectWithin(LIMIT_MS, deliveries, 6_000);
      expect(scene.partitions.filter(({ leader }) => leader !== 3)).to.deep.equal([]);
    }));

  it('lets workers finish their jobs if the third broker is full @extended', () =>
    Scene.run(async (scene) => {
      const { fixture } = scene;
      const queue = application(fixture, 'worker').queue('jobs', { partitions: 6 });
      const ids = Array.from({ length: 12 }, (_, at) => `job-${at}`);
      for (const id of ids) await queue.add(id, { id });
      scene.host(1).leaveSpace(2 ** 29);
      await fixture.until(() => scene.partitions.every(({ leader }) => leader !== 1));
      scene.cut(2, 3);
      const startMs = fixture.nowMs;
      queue.process(({ data }) => data, { concurrency: 12 });
      expect(await Promise.all(ids.map((id) => queue.wait(id, { timeout: LIMIT_MS })))).to.deep.equal(ids);
      expect(fixture.nowMs - startMs).to.be.below(LIMIT_MS);
    }));

  it('is blamed on the end that has a second one @extended', () =>
    Scene.run(
      async (scene) => {
        const write = await scene.writer([
          [5, 3, 4],
          [3, 4, 5],
        ]);
        for (const id of [3, 4]) scene.cut(5, id);
        expect(await write()).to.be.below(LIMIT_MS);
        // The second cut can be confirmed a round of probes after the first.
        await scene.fixture.pause(1_000);
        expect(scene.impaired).to.deep.equal([5]);
      },
      { observers: 2 },
    ));

  it('is found between brokers that are not witnesses of each other @extended', () =>
    Scene.run(
      async (scene) => {
        await scene.fixture.pause(1_000);
        const { reachability } = scene.host(8).node!.serving!.node.metadata;
        const { id } = scene.fixture.hosts.find((host) => reachability.silentMs(host.id) === undefined)!;
        const write = await scene.writer([[8, id, 1]]);
        scene.cut(8, id);
        expect(await write()).to.be.below(LIMIT_MS);
        expect(scene.impaired).to.deep.equal([id, 8]);
      },
      { observers: 5 },
    ));

  it('ends the session of the broker if the other end is the preferred controller @extended', () =>
    Scene.run(
      async (scene) => {
        const write = await scene.writer([
          [2, 3, 1],
          [1, 2, 3],
        ]);
        const [term] = scene.epochs;
        scene.cut(1, 2);
        expect(await write()).to.be.below(LIMIT_MS);
        expect(scene.epochs[0]).to.equal(term);
      },
      { brokerSettings: ['controller.quorum.preferred.leader=1'] },
    ));
});
