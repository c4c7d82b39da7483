// Queues that are bound to other topics.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError, type Queue, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf, type FixtureOptions } from '@tidemark/simulation/fixtures';

interface Scenario {
  readonly fixture: ClientFixture;
  readonly tidemark: Tidemark;
  readonly queue: Queue<string>;
  /** Sends each routing key to `events`, also as the data. */
  readonly send: (...keys: readonly string[]) => Promise<void>;
  /** Starts a worker in another process. Returns its jobs so far, as `TOPIC/ROUTING-KEY`. */
  readonly work: (queue?: string) => readonly string[];
}

const NONE = { waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 };

const scenario =
  (body: (scenario: Scenario) => Promise<void>, options?: FixtureOptions) => (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      const errors: string[] = [];
      const onError = (error: unknown, record: unknown): unknown => record ?? errors.push(String(error));
      const start = (name: string): Tidemark => {
        const { brokers, clock, random, transport } = fixture.process(name).options;
        return connect(brokers, { clock, random, transport, onError });
      };
      const tidemark = start('application');
      const events = tidemark.topic('events', { partitions: 2 });
      await body({
        fixture,
        tidemark,
        queue: tidemark.queue('mails', { attempts: 2, backoff: '1s' }),
        send: async (...keys) => {
          for (const key of keys) await events.send(key, { key: 'k', routingKey: key });
        },
        work: (name = 'mails') => {
          const done: string[] = [];
          start(`worker of ${name}`)
            .queue(name)
            .process(({ topic, routingKey = '' }) => done.push(`${topic}/${routingKey}`));
          return done;
        },
      });
      expect(errors).to.deep.equal([]);
    }, options);

async function retentionGroups({ admin }: ClientFixture): Promise<readonly string[]> {
  const [described] = await admin.configs.describeMany(
    [{ type: 'topic', name: 'events' }],
    ['share.retention.groups'],
  );
  return described!.entries[0]!.value.split(',').sort();
}

describe('a bound queue', () => {
  it(
    'reaches a running worker at once, with the matching records that follow the binding @extended',
    scenario(async ({ fixture, queue, send, work }) => {
      const done = work();
      await send('order.before');
      await queue.add('own');
      await fixture.until(() => done.length === 1);
      expect(await queue.bind('events', ['order.*', '#.paid'])).to.equal(true);
      const boundMs = fixture.nowMs;
      await send('user.new', 'order.paid');
      await fixture.until(() => done.length === 2);
      expect(fixture.nowMs - boundMs).to.be.below(1_500);
      expect(done).to.deep.equal(['mails/', 'events/order.paid']);
      expect(await queue.bind('events', 'order.*')).to.equal(false);
      expect((await queue.bindings())[0]!.bindings).to.have.length(2);
    }),
  );

  it(
    'counts, lists and delivers its backlog after an unbind, a pause and a restart @extended',
    scenario(async ({ fixture, tidemark, queue, send, work }) => {
      await queue.bind('events', 'order.*');
      expect((await fixture.admin.topics.describeMany(['events']))[0]!.partitions).to.have.length(2);
      await queue.add('own');
      await send('order.a', 'user.new', 'order.b');
      await tidemark.topic('events').send('not due', { delay: '1h' });
      expect(await queue.unbind('events', 'order.*')).to.equal(true);
      expect(await queue.unbind('events', 'order.*')).to.equal(false);
      expect(await queue.unbind('missing', 'order.*')).to.equal(false);
      expect(await queue.bindings()).to.deep.equal([]);
      await send('order.late');
      expect(await queue.counts()).to.deep.equal({ ...NONE, waiting: 3 });
      const [, second] = await queue.list('waiting', { limit: 2 });
      expect(second).to.include({ topic: 'events', routingKey: 'order.a' });
      expect((await queue.list('waiting', { after: second })).map(({ data }) => data)).to.deep.equal([
        'order.b',
      ]);
      expect(await failureOf(queue.resend(second!))).to.include('the job is not dead');
      await queue.pause();
      await fixture.restartBrokers();
      const done = work();
      await fixture.pause(8_000);
      expect(await queue.counts()).to.deep.equal({ ...NONE, waiting: 3 });
      await queue.resume();
      await fixture.pause(3_000);
      expect(done).to.have.members(['mails/', 'events/order.a', 'events/order.b']);
      expect(await queue.counts()).to.deep.equal(NONE);
    }),
  );

  it(
    'gets the records of transactions, and delayed ones when they are due @extended',
    scenario(async ({ fixture, tidemark, queue, work }) => {
      const events = tidemark.topic('events');
      await events.send('', { delay: '3s', routingKey: 'delayed' });
      await queue.bind('events', '#');
      await tidemark.transaction((transaction) => events.send('', { transaction, routingKey: 'committed' }));
      const done = work();
      await fixture.until(() => done.length === 2);
      expect(done).to.have.members(['events/committed', 'events/delayed']);
    }),
  );

  it(
    'retries and resends jobs without repeating them for other queues @extended',
    scenario(async ({ fixture, tidemark, queue, send, work }) => {
      await queue.bind('events', '#');
      await tidemark.queue('audit').bind('events', '#');
      const audited = work('audit');
      await send('a', 'b');
      const failing = queue.process(({ data }) =>
        Promise.reject(data === 'a' ? new Error('busy') : new UnrecoverableError('invalid')),
      );
      await fixture.until(async () => (await queue.counts()).dead === 2);
      const [first, second] = await queue.list('dead');
      expect(first).to.include({ topic: 'events', routingKey: 'a', attempts: 2, lastError: 'busy' });
      expect(await queue.discard(second!)).to.equal(true);
      expect(await queue.resend(first!)).to.equal(true);
      await fixture.until(async () => (await queue.counts()).dead === 1);
      await failing.close();
      expect(audited).to.deep.equal(['events/a', 'events/b']);
      await fixture.admin.topics.delete('events');
      expect((await queue.list('dead'))[0]).to.include({ topic: 'events' });
      expect(await queue.resendAll()).to.equal(1);
      const done = work();
      await fixture.until(() => done.length === 1);
      expect(done).to.deep.equal(['events/a']);
    }),
  );

  it(
    'gets nothing from a recreated topic until it is bound again @extended',
    scenario(async ({ fixture, queue, send, work }) => {
      await fixture.configureGroup('mails', { 'share.session.timeout.ms': '60000' });
      await queue.bind('events', 'order.*');
      const done = work();
      await send('order.first');
      await fixture.until(() => done.length === 1);
      await fixture.pause(500);
      // The worker stays subscribed, and learns of the new topic before it learns that the binding is gone.
      const { coordinator } = await fixture.admin.groups.describe('mails');
      fixture.network.cut('worker of mails', coordinator);
      await fixture.admin.topics.delete('events');
      await fixture.admin.topics.create({ name: 'events', partitions: 2 });
      const producer = new Producer(fixture.main.options);
      for (const partition of [0, 1]) await producer.send({ topic: 'events', partition, value: '""' });
      // Creates the state of the partitions, as the heartbeat of another worker would.
      await fixture.admin.groups.seek(
        'mails',
        [0, 1].map((partition) => ({ topic: 'events', partition, to: 0 })),
      );
      await fixture.pause(10_000);
      fixture.network.heal();
      await fixture.pause(3_000);
      expect(await queue.counts()).to.deep.equal(NONE);
      await queue.bind('events', 'order.*');
      await send('order.second');
      await fixture.until(() => done.includes('events/order.second'));
      expect(done).to.deep.equal(['events/order.first', 'events/order.second']);
    }),
  );

  it(
    'cannot close a cycle of dead jobs, and does not lose its binding with the deletion of another queue @extended',
    scenario(async ({ fixture, tidemark, queue }) => {
      const [second, third] = [tidemark.queue('second'), tidemark.queue('third')];
      await queue.pause();
      await second.bind('mails-dead', '#');
      await third.bind('second-dead', '#');
      expect(await failureOf(queue.bind('third-dead', '#'))).to.include('would circle without end');
      expect(await failureOf(fixture.admin.queues.delete('second'))).to.include(
        'third is bound to second-dead',
      );
      await third.unbind('second-dead', '#');
      await fixture.admin.queues.delete('second');
      await queue.bind('third-dead', '#');
    }),
  );

  it(
    'holds the retention of the topic until it is deleted @extended',
    scenario(async ({ fixture, tidemark, queue, work }) => {
      await queue.bind('events', '#');
      await Promise.all(['a', 'b', 'c'].map((name) => tidemark.queue(name).bind('events', '#')));
      expect(
        await failureOf(tidemark.queue('d').bind('events', { type: 'headers', selector: '=' })),
      ).to.include('INVALID_REQUEST');
      expect(await retentionGroups(fixture)).to.deep.equal(['a', 'b', 'c', 'mails']);
      await fixture.admin.queues.delete('mails');
      expect(await queue.bindings()).to.deep.equal([]);
      await fixture.admin.groups.bind('e', 'events', '#');
      await fixture.admin.queues.create('e', {}, { adopt: true });
      work('e');
      await fixture.until(async () => (await retentionGroups(fixture)).join() === 'a,b,c,e');
    }),
  );

  it(
    'is retained however it is bound, and is rejected if the topic cannot keep its jobs @extended',
    scenario(async ({ fixture, tidemark, queue, send }) => {
      await Promise.all([send('a'), queue.add('own')]);
      const others = Array.from({ length: 999 }, (_, at) => `queue-${at}`);
      await fixture.configureTopic('events', { 'share.retention.groups': others.join() });
      await fixture.admin.groups.bind('mails', 'events', 'a');
      expect(await retentionGroups(fixture)).to.include('mails');
      expect(await queue.bind('events', 'b')).to.equal(true);
      const surplus = tidemark.queue('surplus');
      expect(await failureOf(surplus.bind('events', '#'))).to.match(
        /POLICY_VIOLATION.*more than 1000 groups/,
      );
      expect(await surplus.bindings()).to.deep.equal([]);
    }),
  );

  it(
    'holds retention only for its own jobs while it has no worker @extended',
    scenario(
      async ({ fixture, queue, send, work }) => {
        const logStartOffset = async (): Promise<number> => {
          await fixture.pause(2_000);
          const { replicas } = await fixture.admin.topics.describeReplicas(['events']);
          return Math.max(...replicas.map((replica) => replica.logStartOffset));
        };
        await queue.bind('events', 'order.*');
        const worker = queue.process(() => undefined);
        await fixture.pause(2_000);
        await worker.close();
        // As in other share groups. The search for expired records would pass over them, too.
        await fixture.configureGroup('mails', { 'share.expiration.enable': 'false' });
        await send('user.a', 'user.b');
        await fixture.configureTopic('events', { 'retention.bytes': '0' });
        expect(await logStartOffset()).to.equal(2);
        await send('order.c', 'user.d');
        await queue.unbind('events', 'order.*');
        expect(await logStartOffset()).to.equal(2);
        const done = work();
        await fixture.until(() => done.includes('events/order.c'));
        expect(await logStartOffset()).to.equal(4);
      },
      { hasCleanup: true },
    ),
  );

  it(
    'uses no rate limit and writes no dead letters for the records of other queues @extended',
    scenario(async ({ fixture, tidemark, send, work }) => {
      const queue = tidemark.queue('slow', { rateLimit: { max: 2, per: '1m' } });
      await queue.bind('events', 'order.*');
      await fixture.configureGroup('slow', { 'share.record.ttl.ms': '5000' });
      await send('user.a', 'user.b', 'order.c', 'user.d', 'order.e', 'user.f');
      const done = work('slow');
      await fixture.pause(9_000);
      expect(done).to.deep.equal(['events/order.c', 'events/order.e']);
      expect(await queue.counts()).to.deep.equal(NONE);
    }),
  );

  it(
    'is drained before its first worker',
    scenario(async ({ queue, send }) => {
      await queue.bind('events', '#');
      await send('a');
      await queue.drain();
      expect(await queue.counts()).to.deep.equal(NONE);
    }),
  );

  it(
    'shows short names in a namespace @extended',
    scenario(async ({ fixture }) => {
      const { brokers, clock, random, transport } = fixture.process('shop').options;
      const shop = connect(brokers, {
        clock,
        random,
        transport,
        namespace: 'shop',
        onError: () => undefined,
      });
      const queue = shop.queue('mails', { attempts: 1 });
      await queue.bind('events', '#');
      await shop.topic('events').send('a');
      queue.process(({ topic }) => Promise.reject(new Error(topic)));
      for (let round = 0; round < 2; round++) {
        await fixture.until(async () => (await queue.counts()).dead === 1);
        expect((await queue.list('dead'))[0]).to.include({ topic: 'events', lastError: 'events' });
        expect(await queue.resendAll()).to.equal(1);
      }
    }),
  );

  it(
    'cannot be bound to its own topic as a group, or without a binding @extended',
    scenario(async ({ queue, fixture }) => {
      expect(await failureOf(queue.bind('events', undefined as never))).to.include(
        'undefined is not a binding',
      );
      expect(await failureOf(fixture.admin.groups.bind('mails', 'mails', 'a'))).to.include(
        'belongs to the queue',
      );
    }),
  );

  it(
    'rejects its own topics @extended',
    scenario(async ({ queue }) => {
      for (const topic of ['mails', 'mails-dead'])
        expect(await failureOf(queue.bind(topic, '#'))).to.include('belongs to the queue mails');
    }),
  );
});
