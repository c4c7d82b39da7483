// What readers and consumers cost on simulated time, and that sharing a fetch changes nothing for any of
// them.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import {
  contextsOf,
  memoryInUse,
  type ResumingConsumer,
  type ResumingReader,
  type SimListener,
} from '@tidemark/simulation/fixtures';
import {
  MIXED_PLACEMENTS,
  numbers,
  PLACEMENTS,
  ReadingScenario,
  topic,
  withTopic,
} from './reading-scenario.ts';

type Client = ResumingConsumer | ResumingReader;

const MB = 1_000_000;

function total({ fixture }: ReadingScenario, count: (context: SimListener['context']) => number): number {
  const listeners = fixture.hosts.flatMap(
    ({ node }) => (node?.serving?.clients as SimListener | undefined) ?? [],
  );
  return listeners.reduce((sum, { context }) => sum + count(context), 0);
}
const fetchedBytes = (s: ReadingScenario) =>
  total(s, ({ metrics }) => metrics.rpc('ForwardFetch').responseBytes);
const storedBytes = (s: ReadingScenario) => total(s, ({ traffic }) => traffic.totals.bytesIn);

/** Expects that the batches that `send` stores cross the network once, however many clients get them. */
async function expectOneFetch(s: ReadingScenario, send: () => Promise<void>): Promise<void> {
  await s.fixture.pause(1_000);
  const before = fetchedBytes(s) - storedBytes(s);
  await send();
  await s.fixture.pause(200);
  expect(fetchedBytes(s) - storedBytes(s)).to.be.at.most(before);
}
const readMemory = ({ fixture }: ReadingScenario) => contextsOf(fixture)[0]!.memoryShares.data.read.buffers;
const allHave = (s: ReadingScenario, clients: readonly Client[], count: number) =>
  s.until(() => clients.every(({ records }) => records.length === count));

/** Each client has its own identity. The first one that catches up fetches for the others. */
async function caughtUp<T extends Client>(s: ReadingScenario, client: T): Promise<T> {
  await s.until(() => client.responses.some(({ kind }) => kind === 'caughtUp'));
  return client;
}
const follow = (s: ReadingScenario) => caughtUp(s, s.read({ follow: true }));
const join = (s: ReadingScenario, group: string) => caughtUp(s, s.consume({ group }));

function acknowledging(consumer: ResumingConsumer): ResumingConsumer {
  consumer.onResponse = ({ records }) => records && consumer.acknowledge(records.records);
  return consumer;
}

/** Stores records of 100 KB without compression. */
async function sendLarge(s: ReadingScenario, count: number, partition = 0): Promise<void> {
  const producer = new Producer(s.fixture.main.options);
  for (let at = 0; at < count; at++)
    await producer.send({ topic, partition, value: new Uint8Array(MB / 10) });
}

describe('readers at the same position', () => {
  it(
    'need one fetch for 30 identities, and each is counted @extended',
    withTopic([PLACEMENTS.outsider], async (s) => {
      await s.send(['old']);
      const clients = await Promise.all(
        numbers(30).map((name, at): Promise<Client> => (at < 27 ? follow(s) : join(s, name))),
      );
      await s.fixture.pause(50);
      const fetched = () => fetchedBytes(s);
      const counted = () => total(s, ({ traffic }) => traffic.totals.bytesOut);
      const before = [fetched(), counted()] as const;
      for (const value of numbers(3)) await s.send([value]);
      await allHave(s, clients, 4);
      expect(counted() - before[1]).to.equal(30 * (fetched() - before[0]));
      expect(fetched()).to.be.above(before[0]);
      for (const client of clients) client.cancel();
      await s.until(() => memoryInUse(s.fixture).length === 0);
    }),
  );

  for (const [role, replicas] of Object.entries(PLACEMENTS))
    describe(`on a broker that is the ${role} @extended`, () => {
      it(
        'lose their permission one by one',
        withTopic([replicas], async (s) => {
          const readers = [await follow(s), await follow(s), await follow(s)] as const;
          const acl = {
            host: '*',
            resourceType: 'topic',
            resourceName: topic,
            patternType: 'literal',
            operation: 'all',
          } as const;
          const denied = [readers[0], readers[2]];
          await s.fixture.admin.security.createAcls([
            { ...acl, principal: 'User:*', permission: 'allow' },
            ...denied.map(({ process }) => ({
              ...acl,
              principal: `User:${process.name}`,
              permission: 'deny' as const,
            })),
          ]);
          await s.fixture.pause(100);
          await s.send(['secret']);
          await allHave(s, [readers[1]], 1);
          for (const { values, end } of denied)
            expect(`${values.length} ${String(end)}`).to.match(/^0 .*TOPIC_AUTHORIZATION_FAILED/);
        }),
      );

      it(
        'keep to their own quotas, which delay no other',
        withTopic([replicas], async (s) => {
          const [first, free, last] = [await follow(s), await follow(s), await follow(s)];
          for (const { process } of [first, last])
            await s.fixture.admin.security.alterQuotas(
              { user: process.name },
              { consumer_byte_rate: MB / 10 },
            );
          await s.fixture.pause(100);
          await sendLarge(s, 10);
          await allHave(s, [free], 10);
          for (const { records } of [first, last]) expect(records.length).to.be.below(5);
          await allHave(s, [first, last], 10);
        }),
      );

      it(
        'keep their own filters',
        withTopic([replicas], async (s) => {
          const clients = [await join(s, 'first'), await join(s, 'all'), await join(s, 'last')];
          for (const name of ['first', 'last'])
            await s.fixture.configureGroup(name, { 'share.filter.tags': 'yes' });
          await s.fixture.pause(100);
          await s.send(['untagged']);
          await s.fixture.pause(500);
          expect(clients.map(({ records }) => records.length)).to.deep.equal([0, 1, 0]);
        }),
      );

      it(
        'get no open or aborted transaction',
        withTopic([replicas], async (s) => {
          const clients = [await follow(s), await follow(s), await join(s, 'a')];
          const producer = new Producer({
            ...s.fixture.main.options,
            config: { 'transactional.id': 'writer' },
          });
          for (const value of ['aborted', 'committed']) {
            await producer
              .transaction(async (transaction) => {
                await transaction.send({ topic, value });
                await s.fixture.pause(200);
                if (value === 'aborted') throw new Error('on purpose');
              })
              .catch(String);
          }
          await s.until(() => clients.every(({ values }) => values.join() === 'committed'));
        }),
      );

      it(
        'leave stalled consumers behind, which later learn of deleted records',
        withTopic([replicas], async (s) => {
          const [first, reader, last] = [await join(s, 'first'), await follow(s), await join(s, 'last')];
          await sendLarge(s, 50);
          await allHave(s, [reader], 50);
          await s.fixture.pause(4_000);
          expect(readMemory(s).usedBytes).to.be.below(2 * MB);
          await s.fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 45 }]);
          for (const consumer of [first, last]) {
            acknowledging(consumer).acknowledge();
            await s.until(() => consumer.records.at(-1)!.offset === 49);
            expect(consumer.told('gap')[0]).to.include({
              fromOffset: consumer.records.length - 5,
              toOffset: 45,
            });
          }
          await expectOneFetch(s, () => s.send(['next']));
          await allHave(s, [reader], 51);
        }),
      );

      it(
        'are each told of a position beyond the log, and of a new topic',
        withTopic([replicas], async (s) => {
          await s.send(['old']);
          for (const group of numbers(3))
            await s.fixture.admin.groups.alterOffsets(group, [{ topic, partition: 0, offset: 5 }]);
          const consumers = numbers(3).map((group) => s.consume({ group }));
          await allHave(s, consumers, 1);
          const reader = await follow(s);
          await s.fixture.admin.topics.delete(topic);
          await s.fixture.admin.topics.create({ name: topic, partitions: 1 });
          await new ReadingScenario(s.fixture).send(['a', 'b']);
          await allHave(s, consumers, 3);
          for (const each of consumers)
            expect([each.told('gap').length, each.values.join()]).to.deep.equal([1, 'old,a,b']);
          expect(reader.values).to.deep.equal(['old']);
        }),
      );
    });

  describe('@extended', () => {
    for (const fault of ['killed', 'frozen']) {
      it(
        `share again after a leader was ${fault}`,
        withTopic(MIXED_PLACEMENTS, async (s) => {
          await s.fixture.configureTopic(topic, { 'min.insync.replicas': '1' });
          const sendToAll = () => Promise.all([0, 1, 2].map((partition) => s.send(['a'], partition)));
          const readers = await Promise.all(numbers(10).map(() => follow(s)));
          await sendToAll();
          const faultMs = s.fixture.nowMs;
          if (fault === 'killed') s.fixture.hosts[1]!.end('kill');
          else s.fixture.hosts[1]!.pause();
          await sendToAll();
          await allHave(s, readers, 6);
          expect(s.fixture.nowMs - faultMs).to.be.below(4_000);
          await expectOneFetch(s, () => s.send(['b'], 2));
          await allHave(s, readers, 7);
        }),
      );
    }
  });
});

describe('a fast reader @extended', () => {
  it(
    'gets a megabyte in each round trip to the leader, and gives the memory back',
    withTopic([PLACEMENTS.outsider], async (s) => {
      await sendLarge(s, 120);
      s.fixture.setRoundTrips({ nodesMs: 60 });
      const reader = s.read({ follow: true });
      await s.until(() => reader.records.length >= 30);
      const startMs = s.fixture.nowMs;
      await allHave(s, [reader], 120);
      expect(s.fixture.nowMs - startMs).to.be.below(9 * 60);
      await s.until(() => readMemory(s).usedBytes === 0);

      const second = s.consume({ maxUnacknowledged: 20 });
      second.onResponse = ({ records }) =>
        second.records.length < 40 && records && second.acknowledge(records.records);
      await s.until(() => second.records.length >= 40);
      await s.fixture.pause(500);
      let isGranted = false;
      expect(readMemory(s).usedBytes).to.be.above(MB / 2);
      const { share, maxBytes } = readMemory(s);
      const other = contextsOf(s.fixture)[0]!.memory.open('other', { shares: [share] });
      void other.wait(0, maxBytes).then(() => {
        isGranted = true;
        other.close();
      });
      await s.fixture.pause(600);
      expect(isGranted).to.equal(true);
      acknowledging(second).acknowledge();
      await allHave(s, [second], 120);
    }),
  );
});

describe('busy consumers @extended', () => {
  it(
    'commit less often than they acknowledge, but soon after their last acknowledgement',
    withTopic(1, async (s) => {
      // A consumer counts as busy only if a commit takes longer than the time between two acknowledgements.
      s.fixture.setRoundTrips({ nodesMs: 6 });
      const consumers = (await Promise.all(numbers(5).map((group) => join(s, group)))).map(acknowledging);
      for (const value of numbers(200)) {
        void s.send([value]);
        await s.fixture.pause(10);
      }
      await allHave(s, consumers, 200);
      await s.fixture.pause(200);
      for (const consumer of consumers) {
        expect(consumer.processed).to.deep.equal([]);
        expect(consumer.told('acknowledged').length).to.be.below(50);
      }
    }),
  );
});
