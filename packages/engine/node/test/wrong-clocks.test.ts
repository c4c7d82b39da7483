// What whole nodes delete and deliver when the clocks of their hosts are wrong.

import { expect } from 'chai';
import { JUMP_DOUBT_MS } from '@tidemark/controller';
import {
  encodeUtf8,
  isFailure,
  wallTimeAgo,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import { NO_GENERATION, NO_MEMBER_ID, type GroupId } from '@tidemark/group';
import { BatchBuilder, type RecordHeader } from '@tidemark/record';
import { SimClock } from '@tidemark/simulation';
import type { TransactionalId } from '@tidemark/transaction';
import { decodeClockMessage, encodeClockMessage } from '../src/clock/clock-codec.ts';
import { ClusterClock } from '../src/clock/cluster-clock.ts';
import { noClients, startCluster } from './node-cluster.ts';

const DAY_MS = 86_400_000;
const MONTH_MS = 30 * DAY_MS;
/** Time for the nodes to compare their clocks, and then for every periodic deletion. */
const SETTLE_MS = 5_000;
/** A new coordinator removes no offsets for half of their retention time. */
const OFFSETS_GRACE_MS = 30_000;
const TOPIC = 'orders' as TopicName;
const FIRST = 0 as PartitionIndex;
const GROUP = 'billing' as GroupId;
const PRODUCER = 'checkout' as TransactionalId;
const SETTINGS = `
log.retention.check.interval.ms=1000
offsets.retention.minutes=1
offsets.retention.check.interval.ms=1000
transaction.remove.expired.transaction.cleanup.interval.ms=1000`;

const UNTOUCHED = { hasRecord: true, hasOffset: true, hasProducer: true, isDelivered: false };

/** Starts a cluster with a record, a delayed record, an offset and a transactional ID. Node 1 leads. */
async function filledCluster(count: number) {
  const internal = ['offsets.topic', 'transaction.state.log'].map(
    (prefix) => `${prefix}.num.partitions=1\n${prefix}.replication.factor=${count}`,
  );
  const { clock, aheadMs, machines } = await startCluster(count, [...internal, SETTINGS].join('\n'));
  const running = new Map(machines.map((each) => [each.node.self as number, each]));
  const nodes = () => [...running.values()].map(({ node }) => node);
  const brokers = () => nodes().map(({ broker }) => broker!);
  const topic = () => nodes()[0]!.metadata.image.topicByName(TOPIC)!;
  const leader = (): number => topic().partitions[FIRST]!.leader;
  const write = async (timestampMs: number, headers: readonly RecordHeader[] = []): Promise<void> => {
    const builder = new BatchBuilder({ capacityBytes: 256 });
    builder.append(timestampMs, null, encodeUtf8('order'), headers);
    const address = { topic: TOPIC, topicId: undefined, partition: FIRST };
    const partitions = [{ address, currentLeaderEpoch: undefined, bytes: builder.build() }];
    const { producePath } = running.get(leader())!.node.broker!;
    const [outcome] = await clock.settle(
      producePath.produce({ acks: 'all', timeoutMs: SETTLE_MS, partitions }).outcomes,
    );
    expect(outcome!.failure).to.equal(undefined);
  };

  const assignments = [{ partition: FIRST, replicas: [...running.keys()] }];
  // The delayed record gets a segment of its own, so that its delivery does not keep the older records.
  const configs = new Map([['segment.ms', `${DAY_MS}`]]);
  const topics = [{ name: TOPIC, partitionCount: 0, replicationFactor: 0, assignments, configs }];
  await clock.settle(
    nodes()[0]!.metadata.submit({ type: 'createTopics', topics, validateOnly: false }, SETTLE_MS),
  );
  await clock.settle(brokers()[0]!.offsetsTopic.ensure(SETTLE_MS));
  await clock.settle(brokers()[0]!.transactionsTopic.ensure(SETTLE_MS));
  await clock.advance(500);
  await write(clock.wallMs());
  await write(clock.wallMs(), [{ key: 'tidemark.delay.ms', value: encodeUtf8(`${DAY_MS}`) }]);
  const position = { offset: 1 as Offset, leaderEpoch: -1 as LeaderEpoch, metadata: '' };
  // Only the coordinators accept these requests.
  for (const { groups, transactions } of brokers()) {
    groups.send<'commitOffsets'>({
      type: 'commitOffsets',
      groupId: GROUP,
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      generation: NO_GENERATION,
      offsets: [{ topicId: topic().id, topic: TOPIC, partition: FIRST, ...position }],
    });
    transactions.send<'initProducerId'>({
      type: 'initProducerId',
      transactionalId: PRODUCER,
      timeoutMs: SETTLE_MS,
      expected: undefined,
    });
  }
  await clock.advance(1_000);

  return {
    clock,
    aheadMs,
    nodes,
    leader,
    write,
    async stop(...ids: number[]): Promise<void> {
      await clock.settle(Promise.all(ids.map((id) => running.get(id)!.node.close(noClients))));
      for (const id of ids) running.delete(id);
    },
    async start(...ids: number[]): Promise<void> {
      const started = await clock.settle(Promise.all(ids.map((id) => machines[id - 1]!.startAgain())));
      for (const each of started) running.set(each.node.self, each);
    },
    expectRightTime(): void {
      for (const node of nodes()) expect(node.clock.wallMs()).to.be.closeTo(clock.wallMs(), 100);
    },
    async settled(): Promise<typeof UNTOUCHED> {
      await clock.advance(SETTLE_MS);
      const logs = brokers().map(({ replicas }) => replicas.partition(TOPIC, FIRST)!.localLog);
      const fetched = brokers().map(({ groups }) => groups.fetchOffsets(GROUP, undefined));
      return {
        hasRecord: logs.every(({ logStartOffset }) => logStartOffset === 0),
        hasOffset: fetched.some((each) => !isFailure(each) && each.offsets.length > 0),
        hasProducer: brokers().some(({ transactions }) => !isFailure(transactions.describe(PRODUCER))),
        isDelivered: logs.some(({ logEndOffset }) => logEndOffset > 2),
      };
    },
  };
}

for (const [direction, errorMs] of [
  ['ahead', MONTH_MS],
  ['behind @extended', -MONTH_MS],
] as const) {
  describe(`a clock that is a month ${direction}`, () => {
    it('is ignored from the moment of the jump, and its node stops leading', async () => {
      const cluster = await filledCluster(3);
      for (const id of [1, 2, 3]) {
        cluster.aheadMs.clear();
        cluster.aheadMs.set(id, errorMs);
        cluster.expectRightTime();
        expect(await cluster.settled()).to.deep.equal(UNTOUCHED);
        expect(cluster.leader()).not.to.equal(id);
      }
    });

    it('moves no leader of two nodes, and stops deletions until it is corrected', async () => {
      const cluster = await filledCluster(2);
      cluster.aheadMs.set(1, errorMs);
      expect(await cluster.settled()).to.deep.equal(UNTOUCHED);
      cluster.expectRightTime();
      expect(cluster.leader()).to.equal(1);
      for (const { clock } of cluster.nodes()) expect(clock.confirmedWallMs()).to.equal(0);
      cluster.aheadMs.clear();
      expect(await cluster.settled()).to.deep.equal(UNTOUCHED);
      for (const { clock } of cluster.nodes()) expect(clock.confirmedWallMs()).to.equal(clock.wallMs());
    });

    for (const restarted of [[1], [1, 2]]) {
      it(`is ignored when ${restarted.length} of three nodes restart while one is stopped`, async () => {
        const cluster = await filledCluster(3);
        await cluster.stop(3);
        await cluster.stop(...restarted);
        cluster.aheadMs.set(1, errorMs);
        await cluster.start(...restarted);
        cluster.expectRightTime();
        expect(await cluster.settled()).to.deep.equal(UNTOUCHED);
      });
    }
  });
}

describe('clocks that jump ahead by a month', () => {
  const KEPT = { ...UNTOUCHED, isDelivered: true };
  const DELETED = { hasRecord: false, hasOffset: false, hasProducer: false, isDelivered: true };
  type Cluster = Awaited<ReturnType<typeof filledCluster>>;
  const controllerOf = (cluster: Cluster) => cluster.nodes().find(({ metadata }) => metadata.isActive)!;
  const accept = (cluster: Cluster) => cluster.clock.settle(controllerOf(cluster).clocks.acceptTime());
  const skippedOn = (cluster: Cluster): number[] =>
    cluster.nodes().map(({ clock }) => Math.round((clock.wallMs() - clock.confirmedWallMs()) / DAY_MS));

  for (const [where, count, jumping] of [
    ['on a single node', 1, [1]],
    ['on all hosts @extended', 3, [1, 2, 3]],
    ['on most hosts @extended', 3, [2, 3]],
  ] as const) {
    it(`deliver, but delete nothing until the time is accepted, ${where}`, async () => {
      const cluster = await filledCluster(count);
      await cluster.clock.advance(OFFSETS_GRACE_MS);
      for (const id of jumping) cluster.aheadMs.set(id, MONTH_MS);
      expect(await cluster.settled()).to.deep.equal(KEPT);
      expect(controllerOf(cluster).metadata.sessions.clocks?.jump?.byMs).to.be.closeTo(MONTH_MS, 100);
      expect(await accept(cluster)).to.be.closeTo(MONTH_MS, 100);
      expect(skippedOn(cluster)).to.have.members(Array(count).fill(0));
      expect(controllerOf(cluster).metadata.sessions.clocks?.jump).to.equal(undefined);
      await cluster.clock.advance(OFFSETS_GRACE_MS);
      expect(await cluster.settled()).to.deep.equal(DELETED);
    });
  }

  for (const ids of [[1], [1, 2, 3]]) {
    for (const when of ['after', 'during']) {
      it(`delete nothing if ${ids.length} of ${ids.length} nodes restart ${when} the jump @extended`, async () => {
        const cluster = await filledCluster(ids.length);
        if (when === 'during') await cluster.stop(...ids);
        cluster.clock.jumpWall(MONTH_MS);
        await cluster.clock.advance(SETTLE_MS);
        if (when === 'after') await cluster.stop(...ids);
        await cluster.start(...ids);
        await cluster.clock.advance(OFFSETS_GRACE_MS);
        expect(await cluster.settled()).to.deep.equal(KEPT);
      });
    }
  }

  it('are known to a node that was stopped, and so is their acceptance @extended', async () => {
    const cluster = await filledCluster(3);
    await cluster.stop(3);
    cluster.clock.jumpWall(MONTH_MS);
    await cluster.clock.advance(SETTLE_MS);
    await cluster.start(3);
    expect(skippedOn(cluster)).to.deep.equal([30, 30, 30]);
    await cluster.stop(3);
    await cluster.clock.advance(SETTLE_MS);
    await accept(cluster);
    await cluster.stop(1, 2);
    await cluster.start(1, 2, 3);
    expect(skippedOn(cluster)).to.deep.equal([0, 0, 0]);
  });

  it('count after an hour, which a restart does not prolong @extended', async () => {
    const cluster = await filledCluster(3);
    cluster.clock.jumpWall(MONTH_MS);
    await cluster.clock.advance(SETTLE_MS);
    await cluster.stop(1, 2, 3);
    await cluster.clock.advance(JUMP_DOUBT_MS - 60_000);
    await cluster.start(1, 2, 3);
    expect(await cluster.settled()).to.deep.equal(KEPT);
    await cluster.clock.advance(60_000);
    expect(await cluster.settled()).to.deep.equal(DELETED);
  });

  it('cannot be accepted while no majority agrees @extended', async () => {
    const cluster = await filledCluster(2);
    cluster.aheadMs.set(1, MONTH_MS);
    await cluster.clock.advance(SETTLE_MS);
    expect(await accept(cluster)).to.include({ error: 'INVALID_REQUEST' });
  });

  it('accept records with the new time at once', async () => {
    const cluster = await filledCluster(3);
    cluster.clock.jumpWall(MONTH_MS);
    await cluster.write(cluster.clock.wallMs());
  });

  it('are not confirmed by other nodes on the same host', async () => {
    const { clock, machines } = await startCluster(3, 'host.id=only');
    for (const [jumpMs, skippedMs] of [
      [MONTH_MS, MONTH_MS],
      [-MONTH_MS, 0],
    ] as const) {
      clock.jumpWall(jumpMs);
      for (const waitMs of [0, SETTLE_MS]) {
        await clock.advance(waitMs);
        for (const { node } of machines)
          expect(node.clock.confirmedWallMs()).to.be.closeTo(clock.wallMs() - skippedMs, 100);
      }
    }
  });
});

describe('the clock of a node', () => {
  function aloneClock() {
    const host = new SimClock();
    const clock = new ClusterClock(host);
    expect(clock.confirmedWallMs()).to.equal(0);
    clock.set({ basis: 'alone', originMs: host.wallMs() - host.monotonicMs() });
    const skippedAfter = (jumpMs: number): number => {
      host.jumpWall(jumpMs);
      return host.wallMs() - clock.confirmedWallMs();
    };
    return { host, clock, skippedAfter };
  }

  it('leaves out a jump ahead for an hour, unless it is undone', async () => {
    const { host, skippedAfter } = aloneClock();
    // A return from the past is a jump too, because the data that was written meanwhile now looks old.
    expect([DAY_MS, -DAY_MS, -DAY_MS, DAY_MS].map(skippedAfter)).to.deep.equal([DAY_MS, 0, 0, DAY_MS]);
    await host.advance(JUMP_DOUBT_MS - 1);
    expect(skippedAfter(0)).to.equal(DAY_MS);
    await host.advance(1);
    expect(skippedAfter(0)).to.equal(0);
  });

  it('counts only the jumps since the start of a lifetime', async () => {
    const { host, clock, skippedAfter } = aloneClock();
    const times: number[] = [];
    for (const jumpMs of [DAY_MS, MONTH_MS, 0]) {
      await host.advance(1_000);
      times.push(host.wallMs());
      await host.advance(1_000);
      skippedAfter(jumpMs);
    }
    expect(times.map((sinceMs) => clock.confirmedWallMs(sinceMs) - sinceMs)).to.deep.equal([
      5_000, 3_000, 1_000,
    ]);
    expect([5_000, 3_000, 1_000].map((ageMs) => wallTimeAgo(clock, ageMs))).to.deep.equal(times);
  });

  it('sends its jumps in bytes that 0.1.0 does not read', () => {
    const { clock, skippedAfter } = aloneClock();
    skippedAfter(DAY_MS);
    const old = { sentMs: 1, response: { hostMs: 2, clusterMs: 3, basis: 'majority' } } as const;
    const message = { ...old, history: clock.witness.history };
    const released = Uint8Array.of(1, 1, 1, 2, 3, 1, 0);
    expect(encodeClockMessage(message).subarray(0, released.length)).to.deep.equal(released);
    expect([released, encodeClockMessage(message)].map(decodeClockMessage)).to.deep.equal([old, message]);
  });
});
