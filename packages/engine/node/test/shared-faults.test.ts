// Whole nodes on simulated ports, which run out of disk space or shut down, alone and all at once.

import { expect } from 'chai';
import type { Offset, PartitionIndex, TopicName } from '@tidemark/core';
import { NO_GENERATION, NO_MEMBER_ID, type GroupId } from '@tidemark/group';
import { BatchBuilder, type BuildOptions } from '@tidemark/record';
import { noClients, startCluster } from './node-cluster.ts';

const MIB = 2 ** 20;
const TOPIC = 'orders' as TopicName;
const GROUP = 'billing' as GroupId;
const FIRST = 0 as PartitionIndex;
const address = { topic: TOPIC, topicId: undefined, partition: FIRST };
const TIMEOUT_MS = 4_000;
const FULL = /^The disk is full on broker \d/;

async function start(hasRealReserve = false) {
  const settings =
    'offsets.topic.num.partitions=1\nlog.segment.delete.delay.ms=0\nlog.retention.check.interval.ms=1000';
  const cluster = await startCluster(3, settings, { hasRealReserve });
  const { clock, machines, controller } = cluster;
  const { metadata, broker } = controller().node;
  const topics = [
    { name: TOPIC, partitionCount: 1, replicationFactor: 3, assignments: [], configs: new Map() },
  ];
  await clock.settle(metadata.submit({ type: 'createTopics', topics, validateOnly: false }, TIMEOUT_MS));
  await clock.settle(broker!.offsetsTopic.ensure(TIMEOUT_MS));
  await clock.advance(500);
  const state = () => controller().node.metadata.image.topicByName(TOPIC)!.partitions[0]!;
  const leader = () => machines.find(({ node }) => node.self === state().leader)!;
  const batch = (valueBytes: number, options: BuildOptions = {}): Uint8Array => {
    const builder = new BatchBuilder({ capacityBytes: valueBytes + 100 });
    builder.append(clock.wallMs(), null, new Uint8Array(valueBytes));
    return builder.build(options).slice();
  };
  const produce = async (bytes = batch(10)): Promise<string> => {
    const partitions = [{ address, currentLeaderEpoch: undefined, bytes }];
    const { outcomes } = leader().node.broker!.producePath.produce({
      acks: 'all',
      timeoutMs: TIMEOUT_MS,
      partitions,
    });
    return (await clock.settle(outcomes))[0]!.failure?.message ?? 'stored';
  };
  const commit = async (): Promise<boolean> => {
    const groups = machines
      .map(({ node }) => node.broker!.groups)
      .find((each) => each.fetchOffsets(GROUP, []).ok);
    if (groups === undefined) return false;
    const { response } = groups.send<'commitOffsets'>({
      type: 'commitOffsets',
      groupId: GROUP,
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      generation: NO_GENERATION,
      offsets: [{ topic: TOPIC, partition: FIRST, offset: 1, leaderEpoch: -1, metadata: 'x'.repeat(4_000) }],
    });
    return (await clock.settle(response)).ok;
  };
  return { ...cluster, state, leader, batch, produce, commit };
}

describe('a cluster with full disks', () => {
  it('refuses producers when all fill together, commits and deletes, and then accepts them again', async () => {
    const { clock, machines, fenced, leader, batch, produce, commit } = await start();
    for (const { disk } of machines) Object.assign(disk, { totalBytes: 40 * MIB, capacityBytes: 3 * MIB });
    await clock.advance(1_000);
    const first = () => batch(10, { producerId: 1, producerEpoch: 0, baseSequence: 0 });
    let outcome = await produce(first());
    while (outcome === 'stored') outcome = await produce(batch(200_000));
    await clock.advance(3_000);
    expect(await produce()).to.match(FULL);
    expect([fenced(), await commit(), await produce(first())]).to.deep.equal([[], true, 'stored']);
    const { replicas } = leader().node.broker!;
    const write = (bytes: Uint8Array) =>
      clock.settle(replicas.appendAccepted(address, bytes, TIMEOUT_MS, () => undefined));
    expect(await write(batch(10)), 'a dead letter').to.equal(undefined);
    const due = batch(10, { producerId: 2, producerEpoch: 0, baseSequence: 0 });
    expect((await write(due))?.message, 'a scheduled record').to.match(FULL);
    await clock.settle(replicas.deleteRecords([{ address, beforeOffset: undefined }], TIMEOUT_MS));
    await clock.advance(5_000);
    expect(await produce()).to.equal('stored');
  });

  it('goes on without one full follower, but keeps the second one and refuses producers', async () => {
    const { clock, machines, fenced, state, leader, produce, commit } = await start();
    const [one, other] = machines.filter((each) => each !== leader());
    one!.disk.capacityBytes = 100 * MIB;
    await clock.advance(1_000);
    expect([await produce(), await commit(), fenced()]).to.deep.equal(['stored', true, []]);
    expect(state().isr).not.to.contain(one!.node.self);
    const { leading } = leader().node.broker!.replicas.partition(TOPIC, FIRST)!;
    expect(leading!.hasFollowerCatchingUp, 'compaction waits without a limit').to.equal(false);
    other!.disk.capacityBytes = 100 * MIB;
    await clock.advance(3_000);
    expect(await produce()).to.match(FULL);
    expect(await commit()).to.equal(true);
  });

  it('deletes records on a full follower that has stopped copying @extended', async () => {
    const { clock, machines, leader, produce } = await start();
    const full = machines.find((each) => each !== leader())!;
    for (let count = 0; count < 3; count++) await produce();
    full.disk.capacityBytes = 100 * MIB;
    await clock.advance(3_000);
    for (let count = 0; count < 3; count++) await produce();
    for (const beforeOffset of [2, 5] as Offset[]) {
      await clock.settle(
        leader().node.broker!.replicas.deleteRecords([{ address, beforeOffset }], TIMEOUT_MS),
      );
      await clock.advance(5_000);
      expect(full.node.broker!.replicas.partition(TOPIC, FIRST)!.log.logStartOffset).to.equal(beforeOffset);
    }
  });

  for (const fault of ['one stops', 'their link is cut']) {
    it(`commits with the full broker if, of the other two, ${fault} @extended`, async () => {
      const { clock, network, machines, produce, commit } = await start();
      const { disk } = machines[0]!;
      disk.capacityBytes = 100 * MIB;
      await clock.advance(3_000);
      expect([await produce(), await commit()]).to.deep.equal(['stored', true]);
      if (fault === 'one stops') await clock.settle(machines.pop()!.node.close(noClients));
      else network.block(machines[1]!.node.metadata.self.nodeId, machines[2]!.node.metadata.self.nodeId);
      await produce();
      await commit();
      await clock.advance(6_000);
      expect(await produce()).to.match(FULL);
      expect(await commit()).to.equal(true);
      disk.capacityBytes = Infinity;
      await clock.advance(5_000);
      expect(await produce()).to.equal('stored');
    });
  }

  it('commits after other programs have taken all space, also after a restart @extended', async () => {
    const { clock, machines, fenced, produce, commit } = await start(true);
    for (const { disk } of machines) disk.capacityBytes = disk.usedBytes;
    await clock.advance(3_000);
    expect([fenced(), await commit()]).to.deep.equal([[], true]);
    await clock.settle(Promise.all(machines.map(({ node }) => node.close(noClients))));
    const restarted = await clock.settle(Promise.all(machines.map((each) => each.startAgain())));
    machines.splice(0, 3, ...restarted);
    await clock.advance(4_000);
    expect(await produce()).to.match(FULL);
    expect([fenced(), await commit()]).to.deep.equal([[], true]);
  });

  it('fences a broker that has used up its headroom only while others have not', async () => {
    const { clock, machines, fenced, produce } = await start();
    const leave = (count: number, usableBytes: number): Promise<unknown> => {
      for (const { disk } of machines.slice(0, count))
        disk.space = () => Promise.resolve({ totalBytes: 40 * MIB, usableBytes });
      return clock.advance(5_000);
    };
    await leave(1, 0);
    expect([fenced(), await produce()]).to.deep.equal([[1], 'stored']);
    await leave(3, 0);
    expect(fenced()).to.deep.equal([]);
    expect(await produce()).to.match(FULL);
    await leave(3, 20 * MIB);
    expect(await produce()).to.equal('stored');
  });
});

describe('a cluster whose nodes all shut down at once', () => {
  for (const missing of [0, 1, 2]) {
    it(`stops within 5 s, and works again without node ${missing + 1} @extended`, async () => {
      const { clock, machines, produce, commit } = await start();
      await produce();
      const startMs = clock.monotonicMs();
      await clock.settle(Promise.all(machines.map(({ node }) => node.close(noClients))));
      expect(clock.monotonicMs() - startMs).to.be.below(5_000);
      const others = machines.toSpliced(missing, 1);
      machines.splice(0, 3, ...(await clock.settle(Promise.all(others.map((each) => each.startAgain())))));
      await clock.advance(12_000);
      expect([await produce(), await commit()]).to.deep.equal(['stored', true]);
    });
  }
});
