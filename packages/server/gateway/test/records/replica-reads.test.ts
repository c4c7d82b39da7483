// Where readers and consumers get their records: from the replica on their own broker while that is safe, and
// otherwise from the leader. Their broker is the first one.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import type { PartitionIndex } from '@tidemark/core';
import { TIERED, type ResumingReader } from '@tidemark/simulation/fixtures';
import {
  MIXED_PLACEMENTS,
  numbers,
  PLACEMENTS,
  topic,
  withTopic,
  type ReadingScenario,
} from './reading-scenario.ts';

const replicaOn = ({ fixture }: ReadingScenario, at: number, partition = 0) =>
  fixture.hosts[at]!.node!.serving!.node.broker!.replicas.partition(topic, partition as PartitionIndex)!;

/** Returns a function that counts the calls with this name that brokers have got since. */
function countCalls({ fixture }: ReadingScenario, name: string): () => number {
  let count = 0;
  fixture.network.observers.push({
    arrived: (_broker, path) => void (count += Number(path.endsWith(`/${name}`))),
  });
  return () => count;
}

async function follow(s: ReadingScenario): Promise<ResumingReader> {
  const reader = s.read({ follow: true });
  await s.until(() => reader.told('caughtUp').length);
  return reader;
}

describe('a broker with a follower', () => {
  it(
    'serves readers and consumers without fetching from the leader',
    withTopic([PLACEMENTS.follower], async (s) => {
      await s.send(['old']);
      await s.fixture.pause(100);
      const fetches = countCalls(s, 'ForwardFetch');
      const clients = [await follow(s), await s.holding(1)];
      await s.send(['new']);
      const sentMs = s.fixture.nowMs;
      await s.until(() => clients.every(({ values }) => values.join() === 'old,new'));
      expect(s.fixture.nowMs - sentMs).to.be.below(100);
      expect(fetches()).to.equal(0);
    }),
  );

  describe('@extended', () => {
    it(
      'includes every write that was committed before a read began, although it learns of them late',
      withTopic([PLACEMENTS.follower], async (s) => {
        const [own, leader] = s.fixture.hosts;
        s.fixture.slowDown(leader!, own!, 30);
        for (const [at, value] of numbers(10).entries()) {
          await s.send([value]);
          expect((await s.readAll()).values).to.deep.equal(numbers(at + 1));
        }
      }),
    );

    it(
      'asks the leader while its replica gets no records',
      withTopic([PLACEMENTS.follower], async (s) => {
        const reader = await follow(s);
        const [own, leader] = s.fixture.hosts;
        const fetches = countCalls(s, 'ForwardFetch');
        s.fixture.stopReplication(leader!, own!);
        await s.send(['missed']);
        await s.until(() => reader.values.join() === 'missed');
        expect(replicaOn(s, 0).log.logEndOffset).to.equal(0);
        s.fixture.healLinks();
        await s.until(() => replicaOn(s, 0).isInSync);
        await s.fixture.pause(1_000);
        await s.send(['first']);
        await s.until(() => reader.values.length === 2);
        const count = fetches();
        await s.send(['second']);
        await s.until(() => reader.values.join() === 'missed,first,second');
        expect(fetches(), 'it has returned to its replica').to.equal(count);
      }),
    );

    it(
      'sends no record that its replica has, but that is not committed',
      withTopic([PLACEMENTS.follower], async (s) => {
        const reader = await follow(s);
        const [, leader, other] = s.fixture.hosts;
        s.fixture.stopReplication(leader!, other!);
        await new Producer({ ...s.fixture.main.options, config: { acks: 1 } }).send({ topic, value: 'open' });
        await s.fixture.pause(100);
        expect([replicaOn(s, 0).log.logEndOffset, replicaOn(s, 1).highWatermark]).to.deep.equal([1, 0]);
        expect(reader.values).to.deep.equal([]);
        await s.until(() => reader.values.join() === 'open');
      }),
    );
  });
});

describe('a reader whose stream ends while its records are on the way', () => {
  it(
    'leaves no reference to a pooled buffer',
    withTopic([PLACEMENTS.leader], async (s) => {
      const reader = await follow(s);
      s.fixture.isolate(reader.process.name);
      await s.send(['unread']);
      await s.fixture.pause(100);
      // A clean shutdown fails the test if a buffer is still in use.
      const host = s.fixture.hosts[0]!;
      host.stop('kill');
      await s.until(() => !host.isUp);
    }),
  );
});

for (const [role, replicas] of Object.entries(PLACEMENTS)) {
  describe(`a broker that is the ${role} of a partition @extended`, () => {
    it(
      'tells a reader that an unclean election has replaced its records',
      withTopic([[3, ...replicas.filter((id) => id !== 3)]], async (s) => {
        const { fixture } = s;
        const first = fixture.hosts[2];
        fixture.allowDataLoss();
        await fixture.configureTopic(topic, {
          'min.insync.replicas': '1',
          'unclean.leader.election.enable': 'true',
        });
        await s.send(['kept']);
        fixture.stopReplicationFrom(first!);
        await s.send(['lost', 'lost too']);
        const reader = await follow(s);
        reader.cancel();
        first!.end('kill');
        fixture.healLinks();
        await s.until(() => replicaOn(s, 1).leaderEpoch > 0 && replicaOn(s, 1).hasLeader);
        await s.send(['a', 'b', 'c']);
        await fixture.pause(500);
        reader.open(s.brokers[0]);
        await s.until(() => reader.values.includes('c'));
        expect(reader.values.join()).to.equal('kept,lost,lost too,a,b,c');
        expect(reader.told('gap')[0]).to.include({
          fromOffset: 3,
          toOffset: 1,
          reason: 'GAP_REASON_TRUNCATED',
        });
      }),
    );

    it(
      'serves other partitions while the object store is down, warns, and continues when it is back',
      withTopic(
        [replicas, replicas],
        async (s) => {
          const { fixture } = s;
          await fixture.configureTopic(topic, { ...TIERED, 'local.retention.bytes': '0' });
          const old = numbers(30).map((each) => each.padEnd(100));
          for (const value of old) await s.send([value]);
          const hosted = replicas.map((id) => replicaOn(s, id - 1));
          await s.until(() => hosted.every(({ localLog }) => localLog.logStartOffset >= 10));
          fixture.store.inject({ state: 'down' });
          const reader = s.read({ follow: true });
          await s.until(() => reader.told('started').length);
          await s.send(['new'], 1);
          await s.until(() => reader.told('warning').length);
          expect([reader.values, reader.told('warning')[0]!.name]).to.deep.equal([
            ['new'],
            'KAFKA_STORAGE_ERROR',
          ]);
          fixture.store.clearFaults();
          await s.until(() => reader.told('caughtUp').length);
          expect(reader.values).to.deep.equal(['new', ...old]);
        },
        { hasStore: true, hasCleanup: true, segmentBytes: 1_024, maxEvents: 1_000_000 },
      ),
    );

    it(
      'ends a reader when its topic becomes write-only',
      withTopic([replicas], async (s) => {
        const reader = await follow(s);
        await s.fixture.configureTopic(topic, { 'access.mode': 'write-only' });
        await s.until(() => reader.end);
        expect(String(reader.end)).to.contain('access.mode=write-only');
      }),
    );
  });
}

describe('idle streams @extended', () => {
  const PARTITION_COUNT = 10;
  it(
    'share one waiting request for each partition without a replica, and ask for no metadata',
    withTopic(
      MIXED_PLACEMENTS.flatMap((replicas) => numbers(PARTITION_COUNT).map(() => replicas)),
      async (s) => {
        await s.fixture.pause(500);
        const [fetches, ...others] = ['ForwardFetch', 'GetMetadata', 'FindCoordinator'].map((name) =>
          countCalls(s, name),
        );
        const clients = numbers(10).map((group, at) =>
          at < 5 ? s.read({ follow: true }) : s.consume({ group }),
        );
        await s.until(() => clients.every(({ responses }) => responses.some(({ caughtUp }) => caughtUp)));
        await s.fixture.pause(5_000);
        expect([fetches!(), ...others.map((count) => count())]).to.deep.equal([PARTITION_COUNT, 0, 0]);
      },
      { maxEvents: 1_000_000 },
    ),
  );
});

describe('idle consumers @extended', () => {
  it(
    'send their heartbeats together',
    withTopic(
      1,
      async (s) => {
        const consumers = [];
        for (const group of numbers(20)) {
          consumers.push(s.consume({ group }));
          await s.fixture.pause(12);
        }
        await s.fixture.pause(10_000);
        const arrivalsMs: number[] = [];
        s.fixture.network.observers.push({
          arrived: (_broker, path) => {
            if (path.endsWith('Heartbeat')) arrivalsMs.push(s.fixture.nowMs);
            return undefined;
          },
        });
        await s.fixture.pause(3_000);
        const gaps = arrivalsMs.filter((ms, at) => at > 0 && ms - arrivalsMs[at - 1]! > 8);
        expect(arrivalsMs.length).to.be.at.least(consumers.length);
        expect(gaps.length).to.be.at.most(4);
      },
      { hasDefaultTimeouts: true },
    ),
  );
});
