// What a consumer of ConsumeRecords gets when its partitions are stuck, paused or recalled.
import { expect } from 'chai';
import { recordService } from '@tidemark/grpc';
import type { ConsumeJoin, ReceivedRecordOutput } from '@tidemark/messages';
import type { ResumingConsumer } from '@tidemark/simulation/fixtures';
import { numbers, topic, withTopic, type ReadingScenario } from './reading-scenario.ts';

const FIRST = [{ topic, partition: 0 }];

const offsetsOf = (records: readonly ReceivedRecordOutput[], partition: number): number[] =>
  records.filter((each) => each.partition === partition).map(({ offset }) => offset);

/** The consumer acknowledges the matching records at once, and keeps the others. */
function accepting(
  consumer: ResumingConsumer,
  matches: (record: ReceivedRecordOutput) => boolean,
): ResumingConsumer {
  consumer.onResponse = ({ records }) => consumer.acknowledge(records?.records.filter(matches) ?? []);
  return consumer;
}

/** Finishes a record every `recordMs` until a new member has records. Returns that member and its wait. */
async function rebalance(s: ReadingScenario, first: ResumingConsumer, recordMs: number) {
  const [startMs, second] = [s.fixture.nowMs, s.consume()];
  while (second.held.length === 0 && s.fixture.nowMs < startMs + 60_000) {
    await s.fixture.pause(recordMs);
    first.acknowledge(first.held.slice(0, 1));
  }
  return { second, waitedMs: s.fixture.nowMs - startMs };
}

async function slowedDown(s: ReadingScenario): Promise<ResumingConsumer> {
  for (const partition of [0, 1]) await s.send(numbers(300), partition);
  const consumer = accepting(s.consume(), ({ offset }) => offset < 100);
  await s.until(() => consumer.held.length === 400);
  return consumer;
}

describe('a paused partition', () => {
  it(
    'continues at its first released record, after a resume and its processing timeout',
    withTopic(2, async (s) => {
      await s.send(numbers(5));
      const consumer = await s.holding(5, { processingTimeoutMs: 500 });
      consumer.hasBegun = ({ offset }) => offset === 0;
      consumer.pause(FIRST);
      await s.fixture.pause(1_000);
      expect(consumer.end).to.equal(undefined);
      accepting(consumer, ({ partition }) => partition === 1).open(s.brokers[1]);
      await s.send(['other'], 1);
      await s.fixture.pause(1_000);
      consumer.pause([]);
      await s.fixture.pause(200);
      expect([consumer.end, consumer.values.slice(5)]).to.deep.equal([undefined, ['other']]);
      consumer.acknowledge();
      await s.until(() => consumer.held.length === 4);
      expect(offsetsOf(consumer.held, 0)).to.deep.equal([1, 2, 3, 4]);
    }),
  );

  it(
    'keeps its order for transactions if it is unpaused before the release @extended',
    withTopic(1, async (s) => {
      const connection = s.fixture.main.options.transport!(s.brokers[1]);
      const commit = (request: object) =>
        connection.unary(recordService.CommitTransaction, request, { timeoutMs: 10_000 });
      // A marker follows each record.
      for (const number of [1, 2, 3])
        await commit({ writes: [{ topic, records: [{}] }], sequence: { transactionalId: 'writer', number } });
      const consumer = await s.holding(3);
      const commitHeld = () => {
        const deliveryIds = consumer.held.map(({ deliveryId }) => deliveryId);
        return commit({ consumed: { resumeToken: consumer.token, deliveryIds } });
      };
      consumer.hasBegun = ({ offset }) => offset === 0;
      consumer.pause(FIRST);
      consumer.pause([]);
      await s.until(() => consumer.held.length === 1);
      await commitHeld();
      await s.until(() => consumer.records.length === 5);
      await commitHeld();
      expect(offsetsOf(consumer.records, 0)).to.deep.equal([0, 2, 4, 2, 4]);
      expect(await s.committed()).to.be.at.least(5);
    }),
  );

  it(
    'holds up a rebalance only for the processing timeout @extended',
    withTopic(2, async (s) => {
      for (const partition of [0, 1]) await s.send(['a'], partition);
      const first = await s.holding(2, { processingTimeoutMs: 2_000 });
      first.pause([0, 1].map((partition) => ({ topic, partition })));
      await s.fixture.pause(3_000);
      const startMs = s.fixture.nowMs;
      await s.holding(1);
      expect(s.fixture.nowMs - startMs).to.be.within(2_000, 3_000);
    }),
  );

  it(
    'must belong to a topic of the consumer @extended',
    withTopic(1, async (s) => {
      const consumer = s.consume({ paused: [{ topic: 'other', partition: 0 }] });
      await s.until(() => consumer.end);
      expect(String(consumer.end)).to.match(/INVALID_REQUEST.*join.paused\[0\]/);
    }),
  );
});

describe('a rebalance @extended', () => {
  it(
    'waits only for the record that is being processed',
    withTopic(2, async (s) => {
      const first = await slowedDown(s);
      first.hasBegun = (record) => record === first.held[0];
      const { second, waitedMs } = await rebalance(s, first, 100);
      const { partition, offset } = second.held[0]!;
      expect(waitedMs).to.be.below(1_000);
      expect(offset).to.be.within(100, 110);
      expect(first.told('revoked')).to.deep.equal([
        { positions: [{ topic, partition, offset }], lost: false },
      ]);
    }),
  );

  it(
    'waits 30 s for a backlog that is not released',
    withTopic(2, async (s) => {
      const first = await slowedDown(s);
      expect((await rebalance(s, first, 500)).waitedMs).to.be.within(30_000, 33_000);
      expect([first.told('revoked')[0]!.lost, first.end]).to.deep.equal([true, undefined]);
    }),
  );

  it(
    'waits longer for a few slow records',
    withTopic(2, async (s) => {
      for (const partition of [0, 1]) await s.send(numbers(4), partition);
      const first = await s.holding(8);
      await rebalance(s, first, 15_000);
      expect(first.told('revoked').filter(({ lost }) => lost)).to.deep.equal([]);
    }),
  );

  it(
    'does not take the probes of a slow consumer for a backlog',
    withTopic(
      30,
      async (s) => {
        await Promise.all(numbers(30).map((value, partition) => s.send([value], partition)));
        const first = await s.holding(30);
        s.consume();
        await s.until(() => first.told('recalled').length);
        first.acknowledge(first.held.slice(0, 1));
        await s.fixture.pause(60_000);
        expect(first.told('revoked')).to.deep.equal([]);
      },
      { maxEvents: 1_000_000 },
    ),
  );

  it(
    'takes a stuck record after the processing timeout, while other partitions go on',
    withTopic(2, async (s) => {
      for (const partition of [0, 1]) await s.send(['stuck'], partition);
      const first = accepting(await s.holding(2, { processingTimeoutMs: 2_000 }), () => true);
      const second = s.consume();
      for (let round = 0; round < 15; round++)
        await Promise.all([s.send(['a'], 0), s.send(['a'], 1), s.fixture.pause(200)]);
      expect([second.values[0], first.end]).to.deep.equal(['stuck', undefined]);
    }),
  );
});

describe('a stuck partition does not stop the others @extended', () => {
  interface Case {
    readonly join?: ConsumeJoin;
    readonly isStuck?: (offset: number) => boolean;
    readonly valueBytes?: number;
  }
  const afterFastStart = (offset: number): boolean => offset >= 100;
  const cases: Record<string, Case> = {
    'with the whole first window': {},
    'with a limit on records': { join: { maxUnacknowledged: 50 }, isStuck: afterFastStart },
    'with a limit on bytes': { join: { maxUnacknowledgedBytes: 5_000 }, isStuck: afterFastStart },
    'with a record above the limit on bytes': { join: { maxUnacknowledgedBytes: 2_000 }, valueBytes: 2_500 },
    'with one record': { join: { maxUnacknowledged: 50 }, isStuck: (offset) => offset === 0 },
    'with one of its keys': { join: { maxUnacknowledged: 50 }, isStuck: (offset) => offset % 2 === 0 },
    'with batches that fill the fetch window': { valueBytes: 2_500 },
  };
  for (const [name, { join, isStuck = () => true, valueBytes = 1 }] of Object.entries(cases)) {
    it(
      name,
      withTopic(2, async (s) => {
        const records = numbers(300).map(() => ({ value: new Uint8Array(valueBytes) }));
        await s.fixture.main.options.transport!(s.brokers[0]).unary(
          recordService.ProduceRecords,
          { topic, partition: 0, records },
          { timeoutMs: 5_000 },
        );
        const consumer = accepting(
          s.consume(join),
          ({ partition, offset }) => partition === 1 || !isStuck(offset),
        );
        await s.until(() => consumer.held.length);
        await s.fixture.pause(500);
        await s.send(numbers(300), 1);
        await s.fixture.pause(4_000);
        expect(offsetsOf(consumer.records, 1)).to.have.length(300);
        expect(consumer.held.length).to.be.at.most(join?.maxUnacknowledged ?? 200);
        accepting(consumer, () => true).acknowledge();
        await s.until(() => consumer.records.length === 600);
        expect(offsetsOf(consumer.records, 0)).to.deep.equal(numbers(300).map(Number));
      }),
    );
  }

  it(
    'with many others that are stuck, too',
    withTopic(9, async (s) => {
      await s.send(numbers(20));
      const consumer = accepting(await s.holding(10), ({ partition }) => partition === 8);
      for (let partition = 1; partition <= 8; partition++) await s.send(numbers(20), partition);
      await s.fixture.pause(4_000);
      expect(offsetsOf(consumer.records, 8)).to.have.length(20);
    }),
  );

  it(
    'with a large record that is kept during a pause',
    withTopic(2, async (s) => {
      await s.send(['x'.repeat(3_000)]);
      const consumer = await s.holding(1, { maxUnacknowledgedBytes: 2_000 });
      await s.send(['other'], 1);
      consumer.pause(FIRST);
      await s.fixture.pause(300);
      expect(consumer.values.slice(1)).to.deep.equal(['other']);
    }),
  );

  it(
    'but only one partition is exempt from the limit on bytes',
    withTopic(4, async (s) => {
      for (const partition of [0, 1, 2, 3]) await s.send(new Array(3).fill('x'.repeat(3_000)), partition);
      const consumer = await s.holding(1, { maxUnacknowledgedBytes: 2_000, minUnacknowledged: 10 });
      await s.fixture.pause(10_000);
      expect(consumer.held.map(({ offset }) => offset)).to.deep.equal([0, 0]);
    }),
  );

  it(
    'but one partition can supply all records that a consumer waits for',
    withTopic(2, async (s) => {
      await s.send(numbers(100));
      const consumer = await s.holding(50, { minUnacknowledged: 50, maxUnacknowledged: 50 });
      consumer.acknowledge();
      await s.until(() => consumer.held.length === 50);
    }),
  );
});
