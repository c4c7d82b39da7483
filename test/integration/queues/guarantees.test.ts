// The table of job queues in docs/reference/guarantees.md, for each kind of client and in every order of
// first use. Each row gets a new queue for each order. Its worker has the job `first` when the row's check
// begins.
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { connect, type JobCounts, type Queue, type Tidemark } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { batchOf, type TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { KafkaClient, startWithContext } from '../../../packages/server/kafka/test/kafka-client.ts';
import { TransactionalProducer } from '../../../packages/server/kafka/test/transactional-producer.ts';
import { until } from '../../eventually.ts';
import { kafkaUser } from './kafka-user.ts';
import {
  grpcUser,
  libraryUser,
  nextJob,
  type QueueUser,
  type ReceivedJob,
  type TestJob,
  type TestWorker,
} from './queue-users.ts';

const KINDS = ['Queue', 'QueueService', 'Kafka'] as const;
type Kind = (typeof KINDS)[number];

interface Order {
  readonly adder: Kind;
  readonly worker: Kind;
  /**
   * The adder also reads. Kafka's protocol cannot declare a queue, so an operator does that after its first
   * use, unless `first` says so.
   */
  readonly first: 'add' | 'declare' | 'read' | 'work';
}

/** A queue that is in use. */
interface Scene {
  /** That of an operator. */
  readonly queue: Queue;
  readonly first: ReceivedJob;
  readonly add: (...jobs: readonly TestJob[]) => Promise<unknown>;
  /** Waits for the next job, which must have this data and attempt. */
  readonly receive: (data: string, attempt?: number) => Promise<ReceivedJob>;
  readonly untilCounts: (expected: Partial<JobCounts>) => Promise<void>;
  readonly setPaused: (isPaused: boolean) => Promise<unknown>;
  readonly resendAll: () => Promise<unknown>;
  readonly replaceWorker: () => Promise<void>;
  readonly worker: TestWorker;
}

interface Guarantee {
  /** As in the first column of the table. */
  readonly title: string;
  readonly options?: { readonly attempts?: number; readonly backoff?: number };
  readonly slots?: number;
  /** Runs right after `first` was added. */
  readonly alsoAdd?: (name: string, add: Scene['add']) => Promise<unknown>;
  readonly check: (scene: Scene) => Promise<unknown>;
}

const WAIT_MS = 200;
/** Brokers round times to whole milliseconds, on another clock. */
const AT_LEAST_MS = WAIT_MS - 10;
/** Plain stubs do not retry, and a slow node may refuse an owner that has 16 waiting calls. */
const ORDERS_AT_ONCE = 4;

describe('the guarantees of job queues', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let admin: Admin;
  let operator: Tidemark;
  let library: Tidemark;
  let caller: TestCaller;
  let users: Readonly<Record<Kind, QueueUser>>;
  let count = 0;
  const connections: KafkaClient[] = [];

  const guarantees: readonly Guarantee[] = [
    {
      title: 'Jobs wait for the first worker',
      alsoAdd: (_name, add) => add({ data: 'second' }),
      async check({ first, receive, untilCounts }) {
        await first.complete();
        await (await receive('second')).complete();
        await untilCounts({});
      },
    },
    {
      title: 'Jobs of an aborted transaction never run',
      async alsoAdd(name, add) {
        const producer = new TransactionalProducer(await connectKafka(), name);
        await producer.init();
        expect([await producer.send(name, ['"aborted"']), await producer.end('abort')]).to.deep.equal([
          'ok',
          'ok',
        ]);
        await add({ data: 'last' });
      },
      async check({ first, receive }) {
        await first.complete();
        await receive('last');
      },
    },
    {
      title: 'A job is dead after its last attempt, and can be resent',
      options: { attempts: 2, backoff: 0 },
      async check({ first, receive, resendAll, untilCounts }) {
        await first.fail();
        await (await receive('first', 2)).fail();
        await untilCounts({ dead: 1 });
        await resendAll();
        await (await receive('first', 1)).complete();
        await untilCounts({});
      },
    },
    {
      title: 'A failed job waits for its backoff',
      options: { backoff: WAIT_MS },
      async check({ first, receive }) {
        const failedMs = performance.now();
        await first.fail();
        await receive('first', 2);
        expect(performance.now() - failedMs).to.be.above(AT_LEAST_MS);
      },
    },
    {
      title: 'Jobs with the same key run one after the other',
      options: { backoff: 0 },
      slots: 4,
      async check({ add, receive, untilCounts }) {
        await add({ data: 'ann 1', key: 'ann' }, { data: 'ann 2', key: 'ann' }, { data: 'bob', key: 'bob' });
        const ann = await receive('ann 1');
        await receive('bob');
        await ann.fail();
        const again = await receive('ann 1', 2);
        await untilCounts({ active: 3, waiting: 1 });
        await again.complete();
        await receive('ann 2');
      },
    },
    {
      title: 'Higher priorities run first',
      async check({ first, add, receive }) {
        await add(
          { data: 'low', priority: 0 },
          { data: 'usual' },
          { data: 'high', priority: 9 },
          { data: 'high', priority: 9 },
        );
        await first.complete();
        await receive('high');
      },
    },
    {
      title: 'A job whose ID is taken is dropped',
      async check({ first, add, receive }) {
        await add({ data: 'original', id: 'one' });
        await add({ data: 'copy', id: 'one' }, { data: 'last', id: 'two' });
        await first.complete();
        await (await receive('original')).complete();
        await receive('last');
      },
    },
    {
      title: 'A delayed job does not run early',
      async check({ first, add, receive }) {
        await first.complete();
        const addedMs = performance.now();
        await add({ data: 'delayed', delayMs: WAIT_MS });
        await receive('delayed');
        expect(performance.now() - addedMs).to.be.above(AT_LEAST_MS);
      },
    },
    {
      title: 'A paused queue hands out no job',
      async check({ first, worker, add, receive, setPaused, untilCounts }) {
        await setPaused(true);
        await first.complete();
        // The worker has until the delayed job is due to get the other one.
        await add({ data: 'second' }, { data: 'delayed', delayMs: WAIT_MS });
        expect(await worker.poll()).to.equal(undefined);
        await untilCounts({ waiting: 2 });
        expect(await worker.poll()).to.equal(undefined);
        await setPaused(false);
        await receive('second');
      },
    },
    {
      title: 'Unfinished and dead jobs outlive retention',
      options: { attempts: 1 },
      async check({ queue, first, add, receive, resendAll, untilCounts }) {
        await first.fail();
        await add({ data: 'active' }, { data: 'waiting' });
        const active = await receive('active');
        await untilCounts({ dead: 1, active: 1, waiting: 1 });
        await runRetention(queue.name);
        await active.complete();
        await (await receive('waiting')).complete();
        await resendAll();
        await receive('first');
      },
    },
    {
      title: 'A clean shutdown of a worker uses no attempt',
      options: { attempts: 1 },
      async check({ receive, replaceWorker }) {
        await replaceWorker();
        await receive('first', 1);
      },
    },
  ];

  before(async () => {
    ({ broker, context } = await startWithContext({
      'auto.create.topics.enable': 'true',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.share.record.lock.duration.ms': '3600000',
      'group.share.session.timeout.ms': '600000',
      'log.retention.check.interval.ms': '100',
    }));
    const brokers = [`127.0.0.1:${broker.port}`];
    admin = new Admin({ brokers });
    operator = connect(brokers);
    library = connect(brokers, { onError: () => undefined });
    caller = new TestCaller(broker.port);
    users = { Queue: libraryUser(library), QueueService: grpcUser(caller), Kafka: kafkaUser(connectKafka) };
  });
  afterEach(async () => {
    for (const connection of connections.splice(0)) connection.close();
    await setRetention(null);
  });
  after(async () => {
    caller.client.close();
    await Promise.all([admin.close(), operator.close(), library.close({ timeout: 0 })]);
    await broker.stop();
  });

  async function connectKafka(): Promise<KafkaClient> {
    const client = await KafkaClient.connect(context, { ...ANONYMOUS_CALLER, host: '127.0.0.1' });
    connections.push(client);
    return client;
  }

  async function setRetention(ms: string | null): Promise<void> {
    await admin.configs.alter({
      resource: { type: 'broker', name: '' },
      changes: { 'log.retention.ms': ms },
    });
  }

  /** Resolves when the broker has deleted what it can, with a default retention of 1 ms. */
  async function runRetention(name: string): Promise<void> {
    const witness = { topic: `${name}.witness`, partition: 0 };
    await setRetention('1');
    await broker.createTopic(witness.topic);
    // The second deletion shows that the round of the first one has ended.
    for (const offset of [0, 1]) {
      await broker.produce({ ...witness, batches: batchOf(['expires']) });
      await until(async () => {
        const [start] = await admin.topics.listOffsets([{ ...witness, spec: 'start' }]);
        return start!.offset > offset;
      });
    }
  }

  async function setUp({ options, slots = 1, alsoAdd }: Guarantee, order: Order): Promise<Scene> {
    const name = `jobs-${++count}`;
    const [adder, working] = [users[order.adder], users[order.worker]];
    const add: Scene['add'] = (...jobs) => adder.add(name, jobs);
    let worker: TestWorker | undefined;
    const steps = {
      declare: () => admin.queues.declare(name, options ?? {}),
      read: () => adder.read(name),
      add: () => add({ data: 'first' }).then(() => alsoAdd?.(name, add)),
      async work() {
        worker = await working.work(name, slots);
        await until(
          async () => ((await admin.groups.describe(name).catch(() => undefined))?.members.length ?? 0) > 0,
        );
      },
    };
    await steps[order.first]();
    const isKafkaFirst = (order.first === 'work' ? order.worker : order.adder) === 'Kafka';
    if (order.first !== 'declare' && isKafkaFirst) await admin.queues.create(name, options, { adopt: true });
    else if (options !== undefined) await steps.declare();
    for (const step of ['add', 'work'] as const) if (step !== order.first) await steps[step]();

    const queue = operator.queue(name);
    const receive: Scene['receive'] = async (data, attempt = 1) => {
      const job = await nextJob(worker!);
      expect(job).to.include({ data, attempt });
      return job;
    };
    const none = { waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 };
    return {
      queue,
      first: await receive('first'),
      get worker() {
        return worker!;
      },
      add,
      receive,
      untilCounts: (expected) =>
        until(async () => isDeepStrictEqual(await queue.counts(), { ...none, ...expected })),
      setPaused: (isPaused) => adder.setPaused(name, isPaused),
      resendAll: () => working.resendAll?.(name) ?? queue.resendAll(),
      async replaceWorker() {
        await worker!.close();
        await steps.work();
      },
    };
  }

  /** Reports all orders that fail. */
  async function verify(guarantee: Guarantee, orders: readonly Order[]): Promise<void> {
    const failures: string[] = [];
    for (let at = 0; at < orders.length; at += ORDERS_AT_ONCE) {
      failures.push(...(await failuresOf(guarantee, orders.slice(at, at + ORDERS_AT_ONCE))));
      await setRetention(null);
    }
    if (failures.length > 0) expect.fail(failures.join('\n'));
  }

  /** All queues are set up before the first check, which can change the broker's retention. */
  async function failuresOf(guarantee: Guarantee, orders: readonly Order[]): Promise<string[]> {
    const scenes = orders.map((order) => setUp(guarantee, order));
    await Promise.allSettled(scenes);
    const results = await Promise.allSettled(
      scenes.map(async (pending) => {
        const scene = await pending;
        await guarantee.check(scene).finally(() => scene.worker.close());
        await admin.queues.delete(scene.queue.name);
      }),
    );
    return results.flatMap((result, at) =>
      result.status === 'rejected' ? `${JSON.stringify(orders[at])}: ${String(result.reason)}` : [],
    );
  }

  const allOrders = KINDS.flatMap((adder) =>
    KINDS.flatMap((worker) => {
      const hasKafka = adder === 'Kafka' || worker === 'Kafka';
      const firsts = ['add', 'work', 'read', ...(hasKafka ? (['declare'] as const) : [])] as const;
      return firsts.map((first) => ({ adder, worker, first }));
    }),
  );

  for (const guarantee of guarantees) {
    it(guarantee.title, () =>
      verify(
        guarantee,
        KINDS.map((kind) => ({ adder: kind, worker: kind, first: 'add' })),
      ),
    );
    it(`${guarantee.title}, in every order of first use @extended`, () => verify(guarantee, allOrders));
  }

  it('are those of the documentation', () => {
    const page = readFileSync(new URL('../../../docs/reference/guarantees.md', import.meta.url), 'utf8');
    const section = page.split('\n## ').find((each) => each.startsWith('Job queues'))!;
    const [, , ...titles] = [...section.matchAll(/^\| ([^|]+?) +\|/gm)].map(([, title]) => title);
    expect(titles).to.deep.equal(guarantees.map(({ title }) => title));
  });
});
