// Ordered and broadcast consumers with bindings and filters.
import { expect } from 'chai';
import { connect, Consumer, Producer, type ConsumerOptions } from '@tidemark/client';
import { ClientFixture, failureOf, type FixtureOptions } from '@tidemark/simulation/fixtures';

const topic = 'logs';
const EARLIEST = { 'auto.offset.reset': 'earliest' } as const;
const recordOf = (routingKey: string) => ({
  topic,
  routingKey,
  value: `"${'x'.repeat(150)}"`,
  headers: { TAGS: routingKey },
});

type Send = (...routingKeys: string[]) => Promise<unknown>;

const scenario =
  (body: (fixture: ClientFixture, send: Send) => Promise<void>, options?: FixtureOptions) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: topic, partitions: 1 });
      const producer = new Producer(fixture.main.options);
      return body(fixture, (...keys) => Promise.all(keys.map((key) => producer.send(recordOf(key)))));
    }, options);

async function start(fixture: ClientFixture, options: Partial<ConsumerOptions>) {
  const consumer = new Consumer({ ...fixture.main.options, ...options });
  if (options.groupId === undefined) await consumer.assignAll([topic]);
  else consumer.subscribe([topic]);
  const seen: string[] = [];
  void consumer.run({ eachMessage: ({ routingKey, offset }) => void seen.push(`${routingKey}@${offset}`) });
  const reach = (offset: number) =>
    fixture.until(async () => (await consumer.position({ topic, partition: 0 })) === offset);
  return { consumer, seen, reach };
}

const committed = (fixture: ClientFixture, offset: number): Promise<void> =>
  fixture.until(async () => (await fixture.admin.groups.listOffsets('g'))[0]?.offset === offset);

describe('a consumer with its own bindings @extended', () => {
  it(
    'receives only the matching records of committed transactions',
    scenario(async (fixture) => {
      const config = { ...EARLIEST, 'isolation.level': 'read_committed' } as const;
      const { consumer, seen, reach } = await start(fixture, { bindings: ['*.error', 'db.#'], config });
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'tx' } });
      for (const isAborted of [true, false]) {
        await failureOf(
          producer.transaction(async (transaction) => {
            await Promise.all(
              ['web.info', 'db.error', 'web.info'].map((key) => transaction.send(recordOf(key))),
            );
            if (isAborted) throw new Error('aborted');
          }),
        );
      }
      await reach(8);
      expect(seen).to.deep.equal(['db.error@5']);
      expect(consumer.metrics.bytesConsumed).to.be.below(350);
    }),
  );

  it(
    'reports invalid bindings, and cannot have a group',
    scenario(async ({ main }) => {
      expect(() => new Consumer({ ...main.options, groupId: 'g', bindings: ['a'] })).to.throw(
        'admin.groups.bind',
      );
      const consumer = new Consumer({ ...main.options, bindings: [{ type: 'headers', selector: 'a =' }] });
      await consumer.assignAll([topic]);
      expect(await failureOf(consumer.poll({ timeoutMs: 5_000 }))).to.include('INVALID_REQUEST');
    }),
  );
});

describe('a consumer group with bindings @extended', () => {
  for (const [protocol, reset] of [
    ['classic', 'latest'],
    ['consumer', 'none'],
  ] as const) {
    it(
      `starts at its first binding, and follows changes through a restart (${protocol}, ${reset})`,
      scenario(async (fixture, send) => {
        const { groups } = fixture.admin;
        await send('a');
        await groups.bind('g', topic, 'a');
        await send('a', 'b');
        const config = { 'group.protocol': protocol, 'auto.offset.reset': reset };
        const { seen } = await start(fixture, { groupId: 'g', config });
        await committed(fixture, 3);
        await groups.bind('g', topic, 'b');
        await groups.unbind('g', topic, 'a');
        await fixture.restartBrokers();
        await send('a', 'b', 'a');
        await committed(fixture, 6);
        expect(seen).to.deep.equal(['a@1', 'b@4']);
      }),
    );
  }

  it(
    'also applies its filter settings, and commits past filtered records but not past a failed one',
    scenario(async (fixture, send) => {
      await fixture.admin.groups.bind('g', topic, ['a', 'b']);
      await fixture.configureGroup('g', { 'share.filter.tags': 'b || c' });
      const { brokers, clock, random, transport } = fixture.process('application').options;
      const seen: string[] = [];
      connect(brokers, { clock, random, transport, onError: () => undefined })
        .topic(topic)
        .process(
          'g',
          ({ routingKey, attempt }) => {
            seen.push(`${routingKey}/${attempt}`);
            if (attempt === 1) throw new Error('not yet');
          },
          { backoff: '5s' },
        );
      await send('a', 'b', 'c');
      await fixture.until(() => seen.length > 0);
      await send('c');
      await fixture.pause(2_000);
      await committed(fixture, 1);
      await committed(fixture, 4);
      expect(seen).to.deep.equal(['b/1', 'b/2']);
    }),
  );
});
