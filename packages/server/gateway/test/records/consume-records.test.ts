// ConsumeRecords through three brokers on simulated time: what a consumer is told, and how it resumes.
import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { failure } from '@tidemark/core';
import {
  BackedUpCluster,
  contextsOf,
  type ResumingConsumer,
  type ResumingReader,
} from '@tidemark/simulation/fixtures';
import { PartitionFeed } from '../../src/records/partition-feed.ts';
import { group, numbers, ReadingScenario, topic, withTopic } from './reading-scenario.ts';

const PARTITION_COUNT = 200;
const LATEST = { start: { latest: {} } };

describe('ConsumeRecords', () => {
  it(
    'resumes with processed and held records, and fences the old stream',
    withTopic(1, async (s) => {
      await s.send(['a', 'b', 'c']);
      const consumer = await s.holding(3);
      const { name } = consumer.process;
      s.fixture.network.cut(name, s.brokers[0]);
      consumer.acknowledge(consumer.held.filter(({ offset }) => offset !== 1));
      consumer.open(s.brokers[1]);
      await s.until(() => consumer.processed.length === 1);
      expect(await s.committed()).to.equal(1);
      s.fixture.network.heal();
      await s.send(['d']);
      await s.until(() => consumer.ends[0] && consumer.held.length === 2);
      consumer.acknowledge();
      consumer.leave();
      await s.until(() => consumer.end === 'OK');
      expect(consumer.ends[0]).to.include({ error: 'FENCED_INSTANCE_ID' });
      expect([consumer.values.join(), await s.committed()]).to.deep.equal(['a,b,c,d', 4]);
    }),
  );

  describe('@extended', () => {
    it(
      'pauses between the commits of a consumer whose window is always full',
      withTopic(1, async (s) => {
        await s.send(numbers(600));
        const consumer = await s.holding(200, { minUnacknowledged: 200, maxUnacknowledged: 200 });
        for (let ms = 0; ms < 300; ms++) {
          consumer.acknowledge(consumer.held.slice(0, 1));
          await s.fixture.pause(1);
        }
        await s.until(() => consumer.processed.length === 0);
        expect(consumer.told('acknowledged').length).to.be.within(1, 10);
      }),
    );

    it(
      'does not let a delayed resume replace a later one',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1);
        s.fixture.network.cut(consumer.process.name, s.brokers[1]);
        consumer.open(s.brokers[1]).open(s.brokers[2]);
        await s.until(() => consumer.told('assigned').length === 2);
        s.fixture.network.heal();
        await s.until(() => consumer.ends[1] ?? consumer.end);
        expect(consumer.ends[1]).to.include({ error: 'FENCED_INSTANCE_ID' });
        consumer.acknowledge();
        await s.until(() => consumer.processed.length === 0);
        expect([consumer.end, await s.committed()]).to.deep.equal([undefined, 1]);
        consumer.open(s.brokers[0], { streamNumber: 2 });
        await s.until(() => consumer.end);
        expect(consumer.end).to.include({ error: 'INVALID_REQUEST' });
      }),
    );

    it(
      'waits with a warning while its group has no coordinator',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1, { resumeTimeoutMs: 2_000 });
        const coordinators = contextsOf(s.fixture).map((context) => (context as BrokerContext).groups);
        const loading = { response: Promise.resolve(failure('COORDINATOR_LOAD_IN_PROGRESS')), cancel() {} };
        for (const each of coordinators) Object.assign(each, { send: () => loading });
        await s.fixture.pause(10_000);
        expect(consumer.end).to.equal(undefined);
        expect(consumer.told('warning')[0]).to.include({ name: 'COORDINATOR_NOT_AVAILABLE' });
        for (const each of coordinators) Reflect.deleteProperty(each, 'send');
        await s.send(['b']);
        await s.until(() => consumer.values.includes('b'));
      }),
    );

    it(
      'shows the checkers every leave, also that of a member on the broker of its coordinator',
      withTopic(1, async (s) => {
        let leaveCount = 0;
        s.fixture.network.observers.push({
          arrived: (_broker, path, request): undefined => {
            if (path.endsWith('Heartbeat') && (request as { memberEpoch?: number }).memberEpoch === -1)
              leaveCount++;
          },
        });
        for (const address of s.brokers) {
          const consumer = s.consume({}, address);
          await s.until(() => consumer.told('caughtUp').length);
          consumer.leave();
          await s.until(() => consumer.end);
        }
        expect(leaveCount).to.equal(3);
      }),
    );

    it(
      'accepts acknowledgements of earlier deliveries that the join has not named',
      withTopic(1, async (s) => {
        await s.send(numbers(30));
        const consumer = await s.holding(30, { minUnacknowledged: 30 });
        consumer.open(s.brokers[1], { heldDeliveryIds: [], minUnacknowledged: 1 });
        await s.until(() => consumer.told('assigned').length === 2);
        consumer.acknowledge();
        await s.until(() => consumer.processed.length === 0);
        expect([consumer.told('lost'), await s.committed()]).to.deep.equal([[], 30]);
      }),
    );

    it(
      'stores the processed records of a client that resumes only to leave',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1);
        consumer.cancel();
        consumer.acknowledge();
        consumer.open(s.brokers[1]).leave();
        await s.until(() => consumer.end === 'OK');
        expect(await s.committed()).to.equal(1);
        expect((await s.fixture.admin.groups.describe(group)).members).to.deep.equal([]);
      }),
    );

    it(
      'keeps a partition that is being revoked through a resume',
      withTopic(2, async (s) => {
        for (const partition of [0, 1]) await s.send(['old'], partition);
        const first = await s.holding(2);
        const second = s.consume();
        await s.fixture.pause(500);
        first.cancel();
        await s.fixture.pause(500);
        first.open(s.brokers[1]);
        await s.fixture.pause(1_000);
        expect(second.responses.map(({ kind }) => kind)).to.deep.equal(['joined']);
        first.acknowledge();
        await s.until(() => second.told('caughtUp').length);
        expect([first.told('revoked')[0]?.lost, second.values]).to.deep.equal([false, []]);
      }),
    );

    it(
      'warns a consumer that waits for more records than its first window has',
      withTopic(1, async (s) => {
        await s.send(numbers(30));
        const consumer = await s.holding(10);
        await s.fixture.pause(30_000);
        expect(
          consumer.told('warning').map(({ message }) => message.includes('min_unacknowledged')),
        ).to.deep.equal([true]);
      }),
    );

    it(
      'never expels a slow consumer, and serves its partitions in turn',
      withTopic(2, async (s) => {
        for (const partition of [0, 1]) await s.send(numbers(30), partition);
        const join = { processingTimeoutMs: 300 };
        const consumers = [await s.holding(1, join)];
        const done: string[] = [];
        for (let round = 0; done.length < 60; round++) {
          if (round === 20) consumers.push(s.consume(join));
          await s.fixture.pause(100);
          for (const consumer of consumers) {
            done.push(...consumer.held.slice(0, 1).map(({ partition, offset }) => `${partition}:${offset}`));
            consumer.acknowledge(consumer.held.slice(0, 1));
            expect(consumer.end).to.equal(undefined);
          }
        }
        expect(new Set(done).size).to.equal(60);
        expect(done.slice(0, 20)).to.include.members(['0:3', '1:3']);
        expect(consumers[1]!.values).not.to.deep.equal([]);
      }),
    );

    it(
      'misses nothing after `joined`, although it crashes and a partition is added',
      withTopic(2, async (s) => {
        await s.send(['old']);
        const crashing = s.consume(LATEST);
        await new Promise((resolve) => (crashing.onResponse = resolve));
        crashing.process.kill();
        const crashMs = s.fixture.nowMs;
        await s.fixture.admin.topics.createPartitions({ name: topic, totalCount: 3 });
        for (const partition of [0, 1, 2]) await s.send(['new'], partition);
        expect((await s.holding(3, LATEST)).values).to.deep.equal(['new', 'new', 'new']);
        expect(s.fixture.nowMs - crashMs).to.be.within(5_000, 6_000);
      }),
    );

    for (const kind of ['earliest', 'latest', 'timestampMs', 'offsets'] as const) {
      it(
        `reads a partition that was added while it was away from the beginning, with the start ${kind}`,
        withTopic(1, async (s) => {
          const starts = { earliest: {}, latest: {}, timestampMs: 2 ** 42, offsets: { positions: [] } };
          const join = { start: { [kind]: starts[kind] } };
          const first = s.consume(join);
          await s.until(() => first.told('assigned').length);
          first.leave();
          await s.until(() => first.end === 'OK');
          await s.fixture.admin.topics.createPartitions({ name: topic, totalCount: 2 });
          for (const partition of [0, 1]) await s.send([`in ${partition}`], partition);
          expect((await s.holding(2, join)).values).to.have.members(['in 0', 'in 1']);
        }),
      );
    }

    it(
      'does not look at all partitions for each partition that it starts',
      withTopic(PARTITION_COUNT, async (s) => {
        const { prototype } = PartitionFeed;
        const original = Object.getOwnPropertyDescriptor(prototype, 'isCaughtUp')!;
        let visitCount = 0;
        Object.defineProperty(prototype, 'isCaughtUp', {
          get(this: PartitionFeed): unknown {
            visitCount += 1;
            return original.get!.call(this);
          },
        });
        const consumer = s.consume();
        await s
          .until(() => consumer.told('caughtUp').length)
          .finally(() => Object.defineProperty(prototype, 'isCaughtUp', original));
        expect(visitCount / PARTITION_COUNT).to.be.within(1, 20);
      }),
    );

    it(
      'tells of a deleted topic, and does not apply its IDs to the next one',
      withTopic(1, async (s) => {
        await s.send(['old']);
        const consumer = await s.holding(1);
        const processedDeliveryIds = consumer.held.map(({ deliveryId }) => deliveryId);
        await s.fixture.admin.topics.delete(topic);
        await s.fixture.admin.topics.create({ name: topic, partitions: 1 });
        await new ReadingScenario(s.fixture).send(['new']);
        await s.until(() => consumer.values.includes('new'));
        expect(consumer.told('topicDeleted')).to.deep.equal([{ topic }]);
        consumer.open(s.brokers[1], { processedDeliveryIds });
        await s.until(() => consumer.told('lost').length);
        expect(await s.committed()).to.equal(0);
      }),
    );

    for (const isRecreated of [false, true]) {
      it(
        `tells once of a topic that was ${isRecreated ? 'recreated' : 'deleted'} while its stream was broken`,
        withTopic(2, async (s) => {
          const create = () => s.fixture.admin.topics.create({ name: topic, partitions: 1 });
          await s.send(['old'], 1);
          const consumer = await s.holding(1, { start: { offsets: { positions: [{ partition: 1 }] } } });
          consumer.cancel();
          await s.fixture.admin.topics.delete(topic);
          if (isRecreated) await create();
          for (const address of s.brokers) {
            consumer.open(address);
            await s.fixture.pause(500);
          }
          expect([consumer.end, consumer.told('topicDeleted')]).to.deep.equal([undefined, [{ topic }]]);
          if (!isRecreated) await create();
          await new ReadingScenario(s.fixture).send(['new']);
          await s.until(() => consumer.values.includes('new'));
          expect(consumer.held).to.have.length(1);
        }),
      );
    }

    it(
      'does not apply its start offsets to a recreated topic when it joins again',
      withTopic(1, async (s) => {
        const join = { start: { offsets: { positions: [{ offset: 1 }] } } };
        await s.send(['a', 'b']);
        (await s.holding(1, join)).leave();
        await s.fixture.pause(500);
        await s.fixture.admin.topics.delete(topic);
        await s.fixture.admin.topics.create({ name: topic, partitions: 1 });
        await new ReadingScenario(s.fixture).send(['c', 'd']);
        expect((await s.holding(1, join)).values[0]).to.equal('c');
      }),
    );

    it(
      'does not take its name back from a successor when it resumes',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const old = await s.holding(1, { member: 'host' });
        old.cancel();
        const successor = await s.holding(1, { member: 'host' });
        old.open(s.brokers[1]);
        await s.fixture.pause(1_000);
        expect(successor.end).to.equal(undefined);
        expect(old.end).to.include({ error: 'FENCED_INSTANCE_ID' });
      }),
    );

    it(
      'follows a seek, also when it resumes with later records',
      withTopic(1, async (s) => {
        const rewind = () => s.fixture.admin.groups.seek(group, [{ topic, partition: 0, to: 'start' }]);
        await s.send(['a', 'b']);
        const consumer = await s.holding(2);
        await rewind();
        await s.until(() => consumer.values.length === 4);
        expect(consumer.told('revoked')[0]).to.include({ lost: true });
        consumer.acknowledge(consumer.held.slice(0, 1));
        await s.until(() => consumer.processed.length === 0);
        consumer.cancel();
        consumer.acknowledge();
        await rewind();
        consumer.open(s.brokers[1]);
        await s.until(() => consumer.values.join('') === 'ababab');
      }),
    );

    it(
      'warns of each record that is too large, and goes on without its content',
      withTopic(1, async (s) => {
        await s.send(['before', 'x'.repeat(65_500), 'y'.repeat(65_500), 'after']);
        const consumer = await s.holding(4, { maxMessageBytes: 65_536 });
        expect(consumer.held.map(({ omittedBytes }) => omittedBytes > 0)).to.deep.equal([
          false,
          true,
          true,
          false,
        ]);
        expect(consumer.told('warning').map(({ name }) => name)).to.deep.equal([
          'MESSAGE_TOO_LARGE',
          'MESSAGE_TOO_LARGE',
        ]);
        consumer.acknowledge();
        await s.until(() => consumer.processed.length === 0);
        expect(await s.committed()).to.equal(4);
        const { values } = await s.readAll({ maxMessageBytes: consumer.records[1]!.omittedBytes });
        expect(values[1]).to.have.length(65_500);
      }),
    );

    it(
      'keeps up with a trickle although each message costs it 300 ms',
      withTopic(1, async (s) => {
        const consumer = s.consume();
        let working = Promise.resolve();
        consumer.onResponse = ({ records }) => {
          if (records)
            working = working
              .then(() => s.fixture.pause(300))
              .then(() => consumer.acknowledge(records.records));
        };
        for (let round = 0; round < 200; round++)
          await Promise.all([s.send(numbers(5)), s.fixture.pause(40)]);
        await s.fixture.pause(2_000);
        expect(await s.committed()).to.equal(1_000);
      }),
    );

    for (const fault of ['killed', 'frozen'] as const) {
      for (const victim of [0, 1, 2]) {
        it(
          `continues within 4 s when broker ${victim + 1} is ${fault}`,
          withTopic(3, async (s) => {
            const sendToAll = () => Promise.all([0, 1, 2].map((partition) => s.send(['a'], partition)));
            await sendToAll();
            const consumer = await s.holding(3);
            const faultMs = s.fixture.nowMs;
            if (fault === 'killed') s.fixture.hosts[victim]!.end('kill');
            else s.fixture.hosts[victim]!.pause();
            consumer.acknowledge();
            if (victim === 0) consumer.open(s.brokers[1]);
            await sendToAll();
            await s.until(() => consumer.held.length === 3 && consumer.processed.length === 0);
            expect(s.fixture.nowMs - faultMs).to.be.below(4_000);
            await s.fixture.pause(6_000);
            expect([consumer.values.length, consumer.told('revoked')]).to.deep.equal([6, []]);
          }),
        );
      }
    }

    it('does not let tokens and IDs name other records after a restore', async () => {
      let consumer!: ResumingConsumer;
      let reader!: ResumingReader;
      const lost = await BackedUpCluster.run(async (cluster) => {
        const s = new ReadingScenario(cluster.fixture);
        await cluster.createTopics([topic]);
        await s.send(['kept']);
        await cluster.backUp();
        await s.fixture.configureTopic(topic, { 'remote.upload.interval.ms': '3600000' });
        await s.send(['lost']);
        reader = s.read({ follow: true });
        consumer = await s.holding(2);
        await s.until(() => reader.values.length === 2);
        consumer.cancel();
        consumer.acknowledge();
      });
      await lost.restored(async ({ fixture }) => {
        const s = new ReadingScenario(fixture);
        await s.send(['new', 'newer']);
        for (const client of [consumer, reader]) {
          client.process = fixture.main;
          client.open(s.brokers[1]);
          await s.until(() => client.values.includes('newer'));
          expect(client.values).to.deep.equal(['kept', 'lost', 'new', 'newer']);
        }
        expect(reader.told('gap')[0]).to.include({ toOffset: 1, reason: 'GAP_REASON_TRUNCATED' });
        expect([consumer.told('lost').length, await s.committed()]).to.deep.equal([1, 1]);
      });
    });

    it(
      'takes the group back if its offset is beyond the log',
      withTopic(1, async (s) => {
        await s.send(['a']);
        await s.fixture.admin.groups.alterOffsets(group, [{ topic, partition: 0, offset: 5 }]);
        const consumer = await s.holding(1);
        expect(consumer.told('gap')[0]).to.include({ fromOffset: 5, toOffset: 0 });
        expect(await s.committed()).to.equal(0);
      }),
    );
  });
});
