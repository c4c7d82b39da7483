// A consumer that acknowledges whole messages with their IDs.
import { expect } from 'chai';
import { recordService } from '@tidemark/grpc';
import type { ConsumeJoin } from '@tidemark/messages';
import { PlainCaller, write, type ResumingConsumer } from '@tidemark/simulation/fixtures';
import { group, numbers, withTopic, type ReadingScenario } from './reading-scenario.ts';

const answered = (consumer: ResumingConsumer, kind: 'acknowledged' | 'lost'): string[] =>
  consumer.told(kind).flatMap(({ deliveryIds }) => deliveryIds.map((id) => id.join()));
const messageIds = (consumer: ResumingConsumer): string[] =>
  consumer.told('records').map(({ deliveryId }) => deliveryId.join());
const committed = async ({ fixture }: ReadingScenario): Promise<number[]> =>
  (await fixture.admin.groups.listOffsets(group)).map(({ offset }) => offset);

/** The consumer holds one message, with three records of each of two partitions. */
async function holdingMessage(s: ReadingScenario, join: ConsumeJoin = {}): Promise<ResumingConsumer> {
  for (const partition of [0, 1]) await s.send(numbers(3), partition);
  await s.fixture.pause(200);
  const consumer = s.consume(join);
  consumer.usesMessageIds = true;
  await s.until(() => consumer.held.length === 6);
  expect(messageIds(consumer)).to.have.length(1);
  return consumer;
}

/** The first broker leads both partitions, so it reads them in one go. */
const LOCAL = [
  [1, 2, 3],
  [1, 3, 2],
];

/** With its default cache, the broker reads neither partition from the disk, whose delays would differ. */
const withLocalTopic = (test: Parameters<typeof withTopic>[1]) =>
  withTopic(LOCAL, test, { hasDefaultTimeouts: true });

describe('the ID of a message', () => {
  it(
    'acknowledges all its records, and is confirmed once',
    withLocalTopic(async (s) => {
      const consumer = await holdingMessage(s);
      consumer.acknowledge();
      await s.until(() => consumer.processed.length === 0);
      expect(answered(consumer, 'acknowledged')).to.deep.equal(messageIds(consumer));
      expect(await committed(s)).to.deep.equal([3, 3]);
    }),
  );

  describe('@extended', () => {
    for (const state of ['held', 'processed']) {
      it(
        `keeps its records from being sent again if the consumer resumes with it ${state}`,
        withLocalTopic(async (s) => {
          const consumer = await holdingMessage(s);
          consumer.cancel();
          if (state === 'processed') consumer.acknowledge();
          consumer.open(s.brokers[1]);
          await s.until(() => consumer.told('caughtUp').length === 2);
          await s.fixture.pause(500);
          expect(await committed(s)).to.deep.equal(state === 'held' ? [0, 0] : [3, 3]);
          consumer.acknowledge();
          await s.until(() => consumer.processed.length === 0);
          expect([consumer.records.length, await committed(s)]).to.deep.equal([6, [3, 3]]);
          expect(answered(consumer, 'acknowledged')).to.deep.equal(messageIds(consumer));
        }),
      );
    }

    it(
      'is accepted by CommitTransaction',
      withLocalTopic(async (s) => {
        const consumer = await holdingMessage(s);
        const deliveryIds = consumer.told('records').map(({ deliveryId }) => deliveryId);
        await s.fixture.admin.topics.create({ name: 'out', partitions: 1 });
        const commit = (ids: Uint8Array[]): Promise<string> =>
          new PlainCaller(s.fixture).call(recordService.CommitTransaction, {
            writes: [write('out', 'sum')],
            consumed: { resumeToken: consumer.token, deliveryIds: ids },
          });
        expect(await commit([...deliveryIds, consumer.records[1]!.deliveryId])).to.equal('INVALID_REQUEST');
        expect(await commit(deliveryIds)).to.equal('OK');
        await s.until(async () => (await committed(s)).join() === '3,3');
        expect(await s.fixture.values('out')).to.deep.equal(['sum']);
      }),
    );
  });
});
