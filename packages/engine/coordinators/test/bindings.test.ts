// Stored bindings. The first part follows the behavior of RabbitMQ 4.2; docs/guides/routing.md lists the
// differences. `RoutingLoad` adds faults.
import { Consumer, Producer, ShareConsumer, type Binding, type ConsumerRecord } from '@tidemark/client';
import { expect } from 'chai';
import { ClientFixture, failureOf, type FixtureOptions } from '@tidemark/simulation/fixtures';

const [topic, groupId] = ['orders', 'billing'];

/** One topic and one group. Records are shown as `ROUTING_KEY@OFFSET`. */
class BoundGroup {
  readonly fixture: ClientFixture;
  readonly producer: Producer;
  readonly #type: 'share' | 'consumer';

  constructor(fixture: ClientFixture, type: 'share' | 'consumer') {
    this.fixture = fixture;
    this.producer = new Producer(fixture.main.options);
    this.#type = type;
  }

  bind = (...bindings: Binding[]) => this.fixture.admin.groups.bind(groupId, topic, bindings);
  unbind = (...bindings: Binding[]) => this.fixture.admin.groups.unbind(groupId, topic, bindings);
  send = (...keys: string[]) =>
    Promise.all(keys.map((routingKey) => this.producer.send({ topic, routingKey, value: '' })));

  /** Runs a member for a while, and `meanwhile` after it has joined. */
  async read(meanwhile?: () => Promise<unknown>): Promise<readonly string[]> {
    const seen: string[] = [];
    const see = ({ routingKey, offset }: ConsumerRecord<unknown, unknown>): void =>
      void seen.push(`${routingKey}@${offset}`);
    const options = { ...this.fixture.main.options, groupId };
    const member =
      this.#type === 'share' ? new ShareConsumer({ ...options, topics: [topic] }) : new Consumer(options);
    if (member instanceof Consumer) member.subscribe([topic]);
    const running =
      member instanceof Consumer ? member.run({ eachMessage: see }) : member.run(({ record }) => see(record));
    await this.fixture.pause(1_500);
    await meanwhile?.();
    await this.fixture.pause(500);
    await Promise.all([member.close(), running]);
    return seen;
  }
}

const scenario =
  (
    type: 'share' | 'consumer',
    body: (group: BoundGroup, fixture: ClientFixture) => Promise<void>,
    options?: FixtureOptions,
  ) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: topic, partitions: 1, replicationFactor: 3 });
      return body(new BoundGroup(fixture, type), fixture);
    }, options);

const direct = (key: string): Binding => ({ type: 'direct', key });

const cases: Readonly<Record<string, (group: BoundGroup, fixture: ClientFixture) => Promise<void>>> = {
  'three matching bindings deliver one copy': async (g) => {
    await g.bind('a.*', '#.b', direct('a.b'));
    await g.send('a.b', 'c');
    expect(await g.read()).to.deep.equal(['a.b@0']);
  },
  'bind twice and unbind once removes the binding, but not one of another type': async (g) => {
    expect([await g.bind('a', 'b', direct('b')), await g.bind('a')]).to.deep.equal([true, false]);
    expect([await g.unbind('a', 'b'), await g.unbind('a')]).to.deep.equal([true, false]);
    await g.send('a', 'b');
    expect(await g.read()).to.deep.equal(['b@1']);
  },
  'a change is in force from its response on, and the backlog stays': async (g) => {
    const rounds = async (): Promise<void> => {
      for (let round = 0; round < 5; round++) {
        await g.send('a');
        await g.bind('a');
        await g.send('a');
        await g.unbind('a');
      }
    };
    await rounds();
    expect(await g.read(rounds)).to.deep.equal(
      Array.from({ length: 10 }, (_, round) => `a@${2 * round + 1}`),
    );
  },
  'a deleted group or topic loses its bindings': async (g, { admin }) => {
    for (const hasStarted of [false, true]) {
      await g.bind('a');
      if (hasStarted) await g.read();
      expect((await admin.groups.deleteMany([groupId]))[0]!.error).to.equal(undefined);
      expect(await admin.groups.listBindings()).to.deep.equal([]);
    }
    await g.bind('a');
    await admin.topics.delete(topic);
    await admin.topics.create({ name: topic, partitions: 1 });
    expect(await admin.groups.listBindings()).to.deep.equal([]);
  },
  'a binding covers partitions that are added later': async (g, { admin, main }) => {
    await g.bind('a', 'b');
    await g.unbind('b');
    await admin.topics.createPartitions({ name: topic, totalCount: 2 });
    const producer = new Producer(main.options);
    for (const routingKey of ['b', 'a']) await producer.send({ topic, partition: 1, routingKey, value: '' });
    expect(await g.read()).to.deep.equal(['a@1']);
  },
  'the first binding leaves a group its backlog': async (g) => {
    expect(await g.read(() => g.send('x'))).to.deep.equal(['x@0']);
    await g.send('y');
    await g.bind('a');
    await g.send('z', 'a');
    expect(await g.read()).to.deep.equal(['y@1', 'a@3']);
  },
  'the first binding applies to a member that is waiting for records': async (g) => {
    expect(await g.read(() => g.bind('a').then(() => g.send('z', 'a')))).to.deep.equal(['a@1']);
  },
};

for (const type of ['share', 'consumer'] as const) {
  describe(`the bindings of a ${type} group @extended`, () => {
    for (const [name, body] of Object.entries(cases)) it(name, scenario(type, body));
  });
}

describe('stored bindings @extended', () => {
  it(
    'need a topic but no group, and ignore CC and BCC',
    scenario('share', async (g, { admin }) => {
      expect([await g.unbind('a'), await admin.groups.listBindings()]).to.deep.equal([false, []]);
      expect(await failureOf(admin.groups.bind(groupId, 'missing', 'a'))).to.contain('does not exist');
      expect(await failureOf(admin.groups.bind(groupId, '__consumer_offsets', 'a'))).to.contain(
        'internal topic',
      );
      await g.bind('c', direct('b'));
      const bindings = [{ type: 'topic', pattern: 'c' }, direct('b')];
      expect(await admin.groups.listBindings({ topic })).to.deep.equal([{ groupId, topic, bindings }]);
      await g.producer.send({ topic, routingKey: 'a', headers: { CC: 'c', BCC: 'b' }, value: '' });
      await g.send('c');
      expect(await g.read()).to.deep.equal(['c@1']);
    }),
  );

  it(
    'apply to the offsets that a new leader uses again',
    scenario('consumer', async (g, fixture) => {
      await g.bind('old');
      await g.send('old');
      const { leaderId } = (await fixture.admin.topics.describe(topic)).partitions[0]!;
      const host = fixture.hosts.find(({ id }) => id === leaderId)!;
      fixture.stopReplicationFrom(host);
      const careless = new Producer({
        ...fixture.main.options,
        config: { acks: 1, 'enable.idempotence': false },
      });
      await Promise.all([1, 2, 3].map(() => careless.send({ topic, value: '' })));
      await g.bind('new');
      await g.unbind('old');
      host.end('kill');
      await g.send('old', 'new');
      expect(await g.read()).to.deep.equal(['old@0', 'new@2']);
    }),
  );

  it(
    'apply when a record is written, not when its transaction commits',
    scenario('consumer', async (g, fixture) => {
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'tx' } });
      await producer.transaction(async (transaction) => {
        await transaction.send({ topic, routingKey: 'a', value: '' });
        await g.bind('a');
        await transaction.send({ topic, routingKey: 'a', value: '' });
        await g.unbind('a');
      });
      expect(await g.read()).to.deep.equal(['a@1']);
    }),
  );

  it(
    'are added completely or not at all at a limit',
    scenario('share', async (g, { admin }) => {
      const selectors = Array.from({ length: 101 }, (_, at): Binding => ({
        type: 'headers',
        selector: `n = ${at}`,
      }));
      await g.bind(...selectors.slice(0, 99));
      expect(await failureOf(g.bind(...selectors.slice(99)))).to.contain(
        '101 selectors, above the limit of 100',
      );
      expect((await admin.groups.listBindings())[0]!.bindings).to.have.length(99);
    }),
  );

  it(
    'keep their positions when the records and leader epochs there are deleted',
    scenario('consumer', async (g, fixture) => {
      await g.bind('a');
      await g.send('a', 'a');
      await fixture.restartBrokers();
      await g.send('a', 'b');
      await g.unbind('a');
      await g.bind('b');
      await g.send('a', 'b');
      await fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 2 }]);
      expect(await g.read()).to.deep.equal(['a@2', 'b@5']);
    }),
  );

  it(
    'apply to the records that compaction leaves',
    scenario(
      'share',
      async (g, fixture) => {
        await fixture.configureTopic(topic, {
          'cleanup.policy': 'compact',
          'max.compaction.lag.ms': '100',
          'segment.ms': '100',
        });
        const send = (key: string) => g.producer.send({ topic, key, routingKey: 'a', value: key });
        await send('before');
        await g.bind('a');
        await Promise.all(['replaced', 'kept', 'replaced'].map(send));
        await g.unbind('a');
        await send('replaced');
        await fixture.until(async () => {
          await send('filler');
          return (await fixture.values(topic)).join().startsWith('before,kept,replaced,filler');
        });
        expect(await g.read()).to.deep.equal(['a@2']);
      },
      { hasCleanup: true },
    ),
  );

  it(
    'do not cross the border of a namespace',
    scenario('share', async (_g, { admin }) => {
      await admin.namespaces.create('shop', { allowAnonymous: true });
      await admin.topics.create({ name: 'shop.orders', partitions: 1 });
      expect(await failureOf(admin.groups.bind(groupId, 'shop.orders', 'a'))).to.contain('border');
      expect(await failureOf(admin.groups.bind('shop.billing', topic, 'a'))).to.contain('border');
      expect(await admin.groups.bind('shop.billing', 'shop.orders', 'a')).to.equal(true);
    }),
  );
});

describe('a binding to an unknown topic', () => {
  it('fails at once', () =>
    ClientFixture.run(async ({ admin, main: { clock } }) => {
      const startMs = clock.monotonicMs();
      for (const change of ['bind', 'unbind'] as const) {
        const error = await admin.groups[change](groupId, topic, '#').catch((thrown: unknown) => thrown);
        expect(error).to.include({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
      }
      expect(clock.monotonicMs() - startMs).to.be.below(1_000);
    }));
});
