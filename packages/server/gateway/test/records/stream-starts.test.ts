// What readers and consumers ask of the cluster when they start, and while they are idle.
import { expect } from 'chai';
import { ITEMS_PER_STEP } from '@tidemark/async';
import { contextsOf } from '@tidemark/simulation/fixtures';
import { withTopic, type ReadingScenario } from './reading-scenario.ts';

const WIDTH = 150;
const LATEST = { start: { latest: {} } };

const withWideTopic = (test: (s: ReadingScenario) => Promise<void>) =>
  withTopic(
    Array.from({ length: WIDTH }, () => [1]),
    test,
  );

/** The result counts the partitions in all later requests of this RPC. */
function countPartitions({ fixture }: ReadingScenario, name: string): { count: number } {
  const counter = { count: 0 };
  fixture.network.observers.push({
    arrived: (_broker, path, request): undefined => {
      if (path.endsWith(`/${name}`)) counter.count += (request as { partitions: [] }).partitions.length;
    },
  });
  return counter;
}

/** Makes each partition that a stream on the first broker adds take a millisecond of its turn. */
function slowDownPartitions({ fixture }: ReadingScenario): { mostInTurn: number } {
  const { partitionSources, scheduler, clock } = contextsOf(fixture)[0]!;
  const acquire = partitionSources.acquire.bind(partitionSources);
  const result = { mostInTurn: 0 };
  let count = 0;
  partitionSources.acquire = (...parameters) => {
    if (count++ === 0) clock.setTimer(0, () => (count = 0));
    result.mostInTurn = Math.max(result.mostInTurn, count);
    scheduler.prepay(1);
    return acquire(...parameters);
  };
  return result;
}

describe('the start of a stream @extended', () => {
  it(
    'reads each offset of a group once, or twice if the group is new',
    withWideTopic(async (s) => {
      const fetched = countPartitions(s, 'FetchOffsets');
      const consumer = s.consume(LATEST);
      await s.until(() => consumer.told('caughtUp').length === 1);
      expect(fetched.count).to.equal(2 * WIDTH + 1);
      fetched.count = 0;
      consumer.open(s.brokers[0]);
      await s.until(() => consumer.told('caughtUp').length === 2);
      expect(fetched.count).to.equal(WIDTH);
    }),
  );

  it(
    'looks up the start and the end of each partition once, although a consumer needs several turns',
    withWideTopic(async (s) => {
      slowDownPartitions(s);
      const listed = countPartitions(s, 'ListOffsets');
      const consumer = s.consume();
      await s.until(() => consumer.told('caughtUp').length);
      expect(consumer.told('assigned').length).to.be.above(1);
      expect(listed.count).to.equal(2 * WIDTH);
    }),
  );

  it(
    'adds the partitions of a reader in several turns, and sends nothing before `started`',
    withWideTopic(async (s) => {
      await Promise.all([s.send(['first']), s.send(['last'], WIDTH - 1)]);
      const turns = slowDownPartitions(s);
      const reader = s.read({ follow: true });
      await s.until(() => reader.told('caughtUp').length);
      expect(turns.mostInTurn).to.be.at.most(ITEMS_PER_STEP + 1);
      expect(reader.responses[0]!.started!.positions).to.have.length(WIDTH);
      expect(reader.values).to.have.members(['first', 'last']);
    }),
  );
});

describe('an idle consumer @extended', () => {
  it(
    'sends a heartbeat without partitions as soon as the previous one has returned',
    withTopic(3, async (s) => {
      const consumer = s.consume();
      await s.until(() => consumer.told('caughtUp').length);
      await s.fixture.pause(1_000);
      const requests: unknown[] = [];
      const pausesMs: number[] = [];
      let respondedMs = Infinity;
      s.fixture.network.observers.push({
        arrived(_broker, path, request) {
          if (!path.endsWith('/ConsumerGroupHeartbeat')) return undefined;
          requests.push(request);
          pausesMs.push(s.fixture.nowMs - respondedMs);
          return () => (respondedMs = s.fixture.nowMs);
        },
      });
      await s.fixture.pause(9_000);
      // A simulated coordinator holds a heartbeat for 300 ms.
      expect(requests.length).to.be.within(25, 31);
      for (const request of requests) expect(request).to.include({ ownedPartitions: null });
      expect(Math.max(...pausesMs)).to.be.below(100);
    }),
  );
});
