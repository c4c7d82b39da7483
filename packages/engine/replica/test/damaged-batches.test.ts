// Whole nodes with default settings on simulated ports. Bits flip in the segments of a partition while they
// run.

import { type GroupId, NO_GENERATION, NO_MEMBER_ID } from '@tidemark/group';
import { expect } from 'chai';
import { brokerConfigs, resolveConfig, type Listener } from '@tidemark/config';
import type { NodeId, Offset, PartitionIndex, TopicName } from '@tidemark/core';
import { nodeSettings, openNode, withConstants, type OpenNode } from '@tidemark/node';
import type { Codecs } from '@tidemark/record';
import {
  SimClock,
  SimDisk,
  SimKeyValueStore,
  SimNetwork,
  SimPrng,
  withSmallReserve,
} from '@tidemark/simulation';
import { readPartition } from '../src/fetch/partition-read.ts';
import { batch } from './replica-node.ts';

const TOPIC = 't' as TopicName;
const partition = 0 as PartitionIndex;
const RECORDS = 20;
const BATCH_BYTES = batch('00').length;
const SEGMENT = `t-0/${'0'.repeat(20)}.log`;
const noClients = { stop: () => undefined, drained: () => Promise.resolve() };

class Cluster {
  readonly clock = new SimClock();
  readonly errors: string[] = [];
  readonly #network = new SimNetwork({ clock: this.clock, prng: new SimPrng(2) });
  readonly #nodes = new Map<number, OpenNode>();
  readonly #storage = new Map<number, { readonly disk: SimDisk; readonly store: SimKeyValueStore }>();
  #settings = '';
  #starts = 0;

  /** Node 4 is the only controller. The partition has `RECORDS` batches, and its first replica leads. */
  static async start(replicas: readonly number[], settings = ''): Promise<Cluster> {
    const cluster = new Cluster();
    const { clock } = cluster;
    cluster.#settings = settings;
    await clock.settle(Promise.all([4, ...replicas].map((id) => cluster.open(id))));
    await clock.advance(2_000);
    const topic = { name: TOPIC, assignments: [{ partition, replicas }], configs: new Map<string, string>() };
    const topics = [{ ...topic, partitionCount: 0, replicationFactor: 0 }];
    await clock.settle(cluster.metadata.submit({ type: 'createTopics', topics, validateOnly: false }, 1_000));
    await clock.advance(1_000);
    for (let at = 0; at < RECORDS; at++) expect(await cluster.write()).to.equal(undefined);
    return cluster;
  }

  async open(id: number): Promise<void> {
    const { clock } = this;
    const file = `node.id=${id}\ncluster.id=test\ncontroller.quorum.voters=4@node-4:9291
      process.roles=${id === 4 ? 'controller' : 'broker'}\nauto.leader.rebalance.enable=false\n${this.#settings}`;
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) throw new RangeError('not a configuration');
    const old = this.#storage.get(id);
    const prng = new SimPrng(++this.#starts);
    const disk = old?.disk ?? new SimDisk({ clock });
    const store = old?.store.fork('all', prng, { clock }) ?? new SimKeyValueStore({ clock });
    this.#storage.set(id, { disk, store });
    const peer: Listener = { name: 'PEER', kind: 'PEER', host: `node-${id}`, port: 9291 };
    const error = (_: unknown, line: string): void => void this.errors.push(`${id}: ${line}`);
    const node = await openNode(
      {
        clock,
        prng,
        disk,
        directory: '/data',
        codecs: {} as Codecs,
        openStore: () => Promise.resolve(store),
        openNetwork: () => this.#network.join(id as NodeId),
        advertised: [peer],
        log: { info: () => undefined, warn: () => undefined, error },
        failure: { isRaised: false, raise: (cause) => expect.fail(String(cause)) },
        observer: {},
      },
      withConstants(withSmallReserve(nodeSettings(resolved.config)), { folder: { tailBytes: 0 } }),
    );
    this.#nodes.set(id, node);
  }

  async stop(id: number): Promise<void> {
    await this.clock.settle(this.#nodes.get(id)!.close(noClients));
  }

  /** The node restarts with what a power failure at this moment leaves on its disk. */
  async losePower(id: number, seed: number): Promise<void> {
    const { disk, store } = this.#storage.get(id)!;
    const ports = { clock: this.clock };
    const prng = new SimPrng(seed);
    const left = { disk: disk.fork('reordered', prng, ports), store: store.fork('nothing', prng, ports) };
    await this.stop(id);
    this.#storage.set(id, left);
    await this.clock.settle(this.open(id));
  }

  broker(id: number) {
    return this.#nodes.get(id)!.broker!;
  }

  get metadata(): OpenNode['metadata'] {
    return this.#nodes.get(4)!.metadata;
  }

  get image() {
    return this.metadata.image.topicByName(TOPIC)!.partitions[0]!;
  }

  /** What the controller reports as damaged. */
  get reported(): readonly string[] {
    const reported = this.metadata.sessions.damagedReplicas(this.metadata.image);
    return reported.map(({ brokerId, cause }) => `${brokerId}: ${cause}`).sort();
  }

  replica(id: number) {
    return this.#nodes.get(id)!.broker!.replicas.partition(TOPIC, partition)!;
  }

  segment(id: number): Uint8Array {
    return this.#storage.get(id)!.disk.contents().get(SEGMENT)!;
  }

  isSetAside(id: number): boolean {
    return [...this.#storage.get(id)!.disk.contents().keys()].some((path) => path.includes('-stray/'));
  }

  flip(id: number, offset: number): Promise<void> {
    return this.flipByte(id, SEGMENT, (offset + 1) * BATCH_BYTES - 2);
  }

  /** A negative position counts from the end of the file. */
  async flipByte(id: number, path: string, position: number): Promise<void> {
    const { disk } = this.#storage.get(id)!;
    const bytes = disk.contents().get(path)!;
    const file = await this.clock.settle(disk.open(path, 'write'));
    await this.clock.settle(
      file.write([Uint8Array.of(bytes.at(position)! ^ 1)], (bytes.length + position) % bytes.length),
    );
    await this.clock.settle(file.close());
  }

  /** Resolves with the name of the error, if there is one. */
  async write(): Promise<string | undefined> {
    const address = { topic: TOPIC, topicId: undefined, partition };
    const partitions = [{ address, currentLeaderEpoch: undefined, bytes: batch('00') }];
    const { producePath } = this.#nodes.get(this.image.leader)!.broker!;
    const { outcomes } = producePath.produce({ acks: 'all', timeoutMs: 1_000, partitions });
    return (await this.clock.settle(outcomes))[0]!.failure?.error;
  }

  /** Reads as a consumer. Resolves with the name of the error, if there is one. */
  async read(offset: number): Promise<string | undefined> {
    const reading = readPartition(this.replica(this.image.leader), {
      offset: offset as Offset,
      currentLeaderEpoch: undefined,
      isolationLevel: undefined,
      maxBytes: 1,
      atLeastOne: true,
    });
    return (await this.clock.settle(Promise.resolve(reading))).failure?.error;
  }

  /** Lets a broker find its damage without a consumer. */
  async verify(id: number): Promise<void> {
    await this.clock.settle(this.replica(id).localLog.verify());
  }

  async until(isDone: () => boolean): Promise<void> {
    for (let leftMs = 30_000; !isDone(); leftMs -= 1) {
      expect(leftMs, 'time left').to.be.above(0);
      await this.clock.advance(1);
    }
  }

  /**
   * Waits until the replicas are in sync and identical, and `copied` are exactly those that were copied
   * again.
   */
  async expectRepaired(...copied: number[]): Promise<void> {
    await this.clock.advance(20_000);
    const { replicas, isr, leader } = this.image;
    expect(isr).to.have.members([...replicas]);
    expect(replicas.filter((id) => this.isSetAside(id))).to.have.members(copied);
    expect(this.segment(leader).length).to.be.at.least(RECORDS * BATCH_BYTES);
    for (const id of replicas) {
      expect(this.segment(id)).to.deep.equal(this.segment(leader));
      expect(await this.clock.settle(this.replica(id).localLog.verify())).to.equal(undefined);
    }
    expect(this.reported).to.deep.equal([]);
    expect(await this.write()).to.equal(undefined);
  }
}

describe('a replica with a damaged batch', () => {
  it('hands over leadership and is copied again, while consumers retry and producers continue', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    await cluster.flip(1, 5);
    expect(await cluster.read(5)).to.equal('KAFKA_STORAGE_ERROR');
    expect(await cluster.write()).to.equal(undefined);
    await cluster.clock.advance(4_000);
    expect(await cluster.read(5)).to.equal(undefined);
    expect(cluster.errors.filter((line) => line === '1: t-0 is damaged')).to.have.length(1);
    await cluster.expectRepaired(1);
  });

  it('is found by a follower that catches up', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    await cluster.stop(3);
    await cluster.write();
    await cluster.flip(1, RECORDS);
    await cluster.clock.settle(cluster.open(3));
    await cluster.expectRepaired(1);
  });

  it('is copied from the only intact replica, which need not be the next leader', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    await cluster.flip(1, 5);
    await cluster.flip(2, 15);
    await cluster.read(5);
    await cluster.expectRepaired(1, 2);
  });

  it('is kept and stays in sync if the other replica is damaged at another place @extended', async () => {
    const cluster = await Cluster.start([1, 2]);
    await cluster.flip(1, 5);
    await cluster.flip(2, 15);
    await cluster.read(5);
    await cluster.clock.advance(20_000);
    expect(cluster.image).to.deep.include({ isr: [1, 2], leaderEpoch: 0 });
    expect(await cluster.read(5)).to.equal('CORRUPT_MESSAGE');
    expect(await cluster.read(15)).to.equal(undefined);
    expect(await cluster.write()).to.equal(undefined);
    expect(cluster.reported).to.have.length(2);
    expect(cluster.reported[1]).to.match(/^2: Offset 15 of t-0 .* No intact replica is in sync/);
    // An operator restores one of the files.
    await cluster.flip(2, 15);
    await cluster.clock.advance(60_000);
    await cluster.expectRepaired(1);
  });

  it('keeps leading as the last in-sync replica, until another one returns', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    for (const id of [3, 2]) await cluster.stop(id);
    await cluster.flip(1, 5);
    expect(await cluster.read(5)).to.equal('CORRUPT_MESSAGE');
    await cluster.clock.advance(10_000);
    expect(cluster.image).to.deep.include({ leader: 1, isr: [1], elr: [2] });
    expect(await cluster.read(6)).to.equal(undefined);
    for (const id of [2, 3]) await cluster.clock.settle(cluster.open(id));
    await cluster.expectRepaired(1);
  });

  it('is kept if the intact replica leaves before the controller decides', async () => {
    const cluster = await Cluster.start([1, 2]);
    await cluster.flip(1, 5);
    await cluster.read(5);
    await cluster.until(() => cluster.replica(1).repair.source === 2);
    await cluster.stop(2);
    await cluster.clock.advance(10_000);
    expect(cluster.image.leader).to.equal(1);
    expect(await cluster.read(6)).to.equal(undefined);
  });

  it('waits as a follower while writes depend on it', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    await cluster.stop(3);
    await cluster.flip(2, 5);
    await cluster.verify(2);
    await cluster.clock.advance(10_000);
    expect(cluster.isSetAside(2)).to.equal(false);
    expect(cluster.reported.join()).to.contain('when more replicas are in sync');
    await cluster.clock.settle(cluster.open(3));
    await cluster.expectRepaired(2);
  });

  it('keeps its log within a leader epoch, in which the leader may add it to the ISR again', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    await cluster.flip(2, 5);
    await cluster.verify(2);
    const replica = cluster.replica(2);
    await cluster.until(() => replica.repair.source !== undefined);
    const { id: brokerId, epoch: brokerEpoch } = cluster.metadata.image.broker(2)!;
    const partitions = [{ topicId: replica.topicId, partition, cause: '' }];
    void cluster.metadata.submit({ type: 'reportOfflineReplicas', brokerId, brokerEpoch, partitions }, 1_000);
    await cluster.until(() => !cluster.image.isr.includes(brokerId));
    await cluster.until(() => cluster.image.isr.includes(brokerId));
    expect(cluster.image.leaderEpoch).to.equal(0);
    expect(cluster.replica(2) === replica, 'the log is still open').to.equal(true);
    await cluster.expectRepaired(2);
  });

  it('continues the copy after a restart @extended', async () => {
    const cluster = await Cluster.start([1, 2, 3]);
    await cluster.flip(1, 5);
    await cluster.read(5);
    await cluster.until(() => cluster.isSetAside(1));
    await cluster.stop(1);
    await cluster.clock.settle(cluster.open(1));
    await cluster.expectRepaired(1);
  });

  for (const afterMs of [0, 2, 5, 10, 20]) {
    it(`is repaired after a power failure ${afterMs} ms into the copy${afterMs === 5 ? '' : ' @extended'}`, async () => {
      const cluster = await Cluster.start([1, 2, 3], 'controlled.shutdown.enable=false');
      await cluster.flip(1, 5);
      await cluster.read(5);
      await cluster.until(() => cluster.isSetAside(1));
      await cluster.clock.advance(afterMs);
      await cluster.losePower(1, afterMs);
      await cluster.expectRepaired(1);
    });
  }

  it('is repaired in the compacted partition of a coordinator, which keeps its offsets @extended', async () => {
    const settings =
      'offsets.topic.num.partitions=1\nlog.roll.ms=2000\nlog.cleaner.backoff.ms=1000\nlog.flush.offset.checkpoint.interval.ms=1000';
    const cluster = await Cluster.start([1, 2, 3], settings);
    const { clock } = cluster;
    const topic = '__consumer_offsets' as TopicName;
    const image = () => cluster.metadata.image.topicByName(topic)!.partitions[0]!;
    const groups = () => cluster.broker(image().leader).groups;
    const groupId = 'g' as GroupId;
    await clock.settle(cluster.broker(1).offsetsTopic.ensure(1_000));
    await clock.advance(1_000);
    for (let offset = 1; offset <= 10; offset++) {
      const { response } = groups().send<'commitOffsets'>({
        type: 'commitOffsets',
        groupId,
        memberId: NO_MEMBER_ID,
        instanceId: undefined,
        generation: NO_GENERATION,
        offsets: [
          {
            topic: TOPIC,
            topicId: cluster.replica(1).topicId,
            partition,
            offset,
            leaderEpoch: -1,
            metadata: '',
          },
        ],
      });
      expect(await clock.settle(response)).to.include({ ok: true });
    }
    const damaged = image().leader;
    const log = () => cluster.broker(damaged).replicas.partition(topic, partition)!.localLog;
    await cluster.until(() => log().firstDirtyOffset >= 10);
    await cluster.flipByte(damaged, `${topic}-0/${'0'.repeat(20)}.log`, -2);
    expect(await clock.settle(log().verify())).to.include({ error: 'CORRUPT_MESSAGE' });
    await clock.advance(20_000);
    expect(cluster.isSetAside(damaged)).to.equal(true);
    expect(image().isr).to.have.members([1, 2, 3]);
    while (image().leader !== damaged) await cluster.stop(image().leader);
    await clock.advance(2_000);
    expect(groups().fetchOffsets(groupId, undefined)).to.nested.include({
      'offsets[0].committed.offset': 10,
    });
  });
});
