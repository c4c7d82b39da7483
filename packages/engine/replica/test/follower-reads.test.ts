// Broker N is in the rack `zone-N`. Broker 1 leads, and the consumer is in `zone-2`.
import { expect } from 'chai';
import {
  failure,
  isFailure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import { type FetchOutcome, type FetchRequest } from '@tidemark/replica';
import { ReplicaCluster, type ClusterPlan } from './replica-cluster.ts';

const address = { topic: 'table' as TopicName, topicId: undefined, partition: 0 as PartitionIndex };
const WAIT = { maxWaitMs: 60_000 };

interface Options extends Partial<FetchRequest> {
  readonly rack?: string;
  readonly client?: string;
  readonly epoch?: number;
  readonly lastEpoch?: number;
}

describe('reads from followers', () => {
  let cluster: ReplicaCluster;
  let clients = 0;

  async function start(plan: Partial<ClusterPlan> = {}): Promise<void> {
    cluster = await ReplicaCluster.start({ purgeWaitMs: 0, configs: {}, ...plan });
    await cluster.write('a', '1');
    await cluster.write('b', '2');
  }

  afterEach(() => cluster.close());

  async function outcomeOf(broker: number, offset: number, options: Options = {}): Promise<FetchOutcome> {
    const { rack = 'zone-2', client = `${clients++}`, epoch, lastEpoch, ...rest } = options;
    const { replicas } = cluster.node(broker);
    const epochs = { currentLeaderEpoch: epoch as LeaderEpoch, lastFetchedEpoch: lastEpoch as LeaderEpoch };
    const partitions = [{ address, fetchOffset: offset as Offset, maxBytes: 10_000, ...epochs }];
    const limits = { maxWaitMs: 0, minBytes: 1, maxBytes: 10_000 };
    const result = await replicas.fetch({ ...limits, partitions, location: { rack, client }, ...rest })
      .response;
    if (isFailure(result)) throw new Error(result.message);
    return result.outcomes[0]!;
  }

  /** Also checks that the response takes less than `withinMs` from now. */
  async function summary(pending: Promise<FetchOutcome>, withinMs = 45): Promise<string> {
    const startedMs = cluster.clock.monotonicMs();
    const { failure: failed, preferredReadReplica: to, nextOffset } = await cluster.clock.settle(pending);
    expect(cluster.clock.monotonicMs() - startedMs).to.be.below(withinMs);
    return failed?.error ?? (to === undefined ? `read to ${nextOffset}` : `go to ${to}`);
  }

  const fetch = (...args: Parameters<typeof outcomeOf>) => summary(outcomeOf(...args));

  it('redirects without waiting, and only to an in-sync replica in the rack that has the offset', async () => {
    await start();
    expect(await fetch(1, 2, WAIT)).to.equal('go to 2');
    expect(await fetch(2, 0)).to.equal('read to 2');
    expect(await fetch(2, 0, { location: undefined })).to.equal('NOT_LEADER_OR_FOLLOWER');
    for (const rack of ['zone-1', 'zone-4']) expect(await fetch(1, 0, { rack })).to.equal('read to 2');
    expect(await fetch(1, 3)).to.equal('OFFSET_OUT_OF_RANGE');
    await cluster.stop(2);
    expect(await fetch(1, 0)).to.equal('read to 2');
  });

  it('serves a consumer that returns from the follower without progress', async () => {
    await start();
    expect(await fetch(1, 0, { client: 'c' })).to.equal('go to 2');
    expect(await fetch(1, 0, { client: 'c' })).to.equal('read to 2');
    expect(await fetch(1, 2, { client: 'c' })).to.equal('go to 2');
  });

  it('wakes a waiting fetch as soon as enough bytes are committed', async () => {
    await start();
    const [one, two] = [outcomeOf(2, 2, WAIT), outcomeOf(2, 2, { ...WAIT, minBytes: 100 })];
    await cluster.clock.advance(100);
    cluster.append('c', '3');
    expect(await summary(one)).to.equal('read to 3');
    cluster.append('d', '4');
    expect(await summary(two)).to.equal('read to 4');
  });

  it('returns no record that another in-sync replica lacks', async () => {
    await start();
    await cluster.stop(3);
    cluster.alter({ isr: [1, 2, 3] });
    await cluster.write('c', '3');
    expect(cluster.replica(2).log.logEndOffset).to.equal(3);
    expect(await fetch(2, 0)).to.equal('read to 2');
    expect(await outcomeOf(2, 3)).to.include({ sizeBytes: 0, nextOffset: 3 });
  });

  it('stops at the last stable offset, and reports aborted transactions', async () => {
    await start();
    await cluster.write('c', '3', { isTransactional: true });
    expect(await fetch(2, 0, { isolationLevel: 'read_committed' })).to.equal('read to 2');
    const waiting = outcomeOf(2, 2, { ...WAIT, isolationLevel: 'read_committed' });
    await cluster.end('abort');
    expect(await summary(waiting)).to.equal('read to 4');
    expect((await waiting).aborted.map(({ firstOffset }) => firstOffset)).to.deep.equal([2]);
  });

  it('continues after the records that compaction has removed', async () => {
    await start({
      configs: { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' },
    });
    await cluster.write('a', '3');
    await cluster.work(5);
    expect(await cluster.records(2)).to.deep.equal(['b=2', 'a=3']);
    expect(await fetch(1, 0)).to.equal('go to 2');
    expect(await fetch(2, 0, { maxBytes: 1 })).to.equal('read to 2');
  });

  it('names the leader instead of an error', async () => {
    await start();
    expect(await fetch(2, 3), 'beyond the end').to.equal('go to 1');
    expect(await fetch(3, 0), 'another rack').to.equal('go to 1');
    expect(await fetch(4, 0), 'no replica').to.equal('go to 1');
    expect(await fetch(2, 1, { lastEpoch: 5 }), 'another history').to.equal('go to 1');
    await cluster.clock.settle(
      cluster.node(1).replicas.deleteRecords([{ address, beforeOffset: 1 as Offset }], 1_000),
    );
    expect(await fetch(2, 0), 'deleted').to.equal('go to 1');
    expect(await fetch(1, 0)).to.equal('OFFSET_OUT_OF_RANGE');
    cluster.replica(2).log.read = () => failure('CORRUPT_MESSAGE');
    expect(await fetch(2, 1), 'damaged').to.equal('go to 1');
  });

  for (const [event, change] of Object.entries({
    'leaves the ISR': { isr: [1, 3] },
    'is reassigned': { isr: [1, 3], replicas: [1, 3] },
  })) {
    it(`redirects a waiting fetch when the follower ${event}`, async () => {
      await start();
      const waiting = outcomeOf(2, 2, WAIT);
      await cluster.clock.advance(100);
      cluster.fence(2, true);
      cluster.alter(change);
      expect(await summary(waiting)).to.equal('go to 1');
    });
  }

  it('serves its backlog without the leader, but lets no consumer wait', async () => {
    await start();
    const waiting = outcomeOf(2, 2, WAIT);
    await cluster.stop(1);
    expect(await summary(waiting, 2_500)).to.equal('go to 1');
    expect(await fetch(2, 0)).to.equal('read to 2');
  });

  it('makes a consumer with another leader epoch refresh its metadata', async () => {
    await start();
    cluster.alter({ leader: 3 });
    expect(await fetch(2, 0, { epoch: 0 })).to.equal('FENCED_LEADER_EPOCH');
    expect(await fetch(2, 0, { epoch: 2 })).to.equal('UNKNOWN_LEADER_EPOCH');
    expect(await fetch(2, 0, { epoch: 1 })).to.equal('read to 2');
  });

  it('returns no lost records after an unclean election, even from a read in progress', async () => {
    await start();
    await cluster.stop(3);
    await cluster.write('lost', '3');
    const reading = outcomeOf(2, 2);
    cluster.alter({ leader: 3, isr: [3] });
    expect(await summary(reading)).to.equal('go to 3');
    expect(await fetch(2, 2, { epoch: 1 })).to.equal('go to 3');
  });

  it('serves any rack without a leader, if the log agrees with the position', async () => {
    await start();
    cluster.alter({ leader: -1, isr: [] });
    expect(await fetch(3, 1, { epoch: 1, lastEpoch: 0 })).to.equal('read to 2');
    expect(await fetch(3, 1, { epoch: 1, lastEpoch: 1 })).to.equal('LEADER_NOT_AVAILABLE');
    expect(await fetch(3, 1)).to.equal('LEADER_NOT_AVAILABLE');
    for (const offset of [2, 3])
      expect(await fetch(3, offset, { epoch: 1 })).to.equal('LEADER_NOT_AVAILABLE');
  });

  for (const [name, plan, atLeader, atFollower] of [
    ['LeaderSelector', { readsFromLeaderOnly: true }, 'read to 2', 'go to 1'],
    [
      'access.mode=write-only',
      { configs: { 'access.mode': 'write-only' } },
      'TOPIC_AUTHORIZATION_FAILED',
      'go to 1',
    ],
  ] as const) {
    it(`leaves the response to the leader with ${name}`, async () => {
      await start(plan);
      expect([await fetch(1, 0), await fetch(2, 0)]).to.deep.equal([atLeader, atFollower]);
    });
  }
});
