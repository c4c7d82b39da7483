// The workers of `connect()` with handlers that hang or crash, missing brokers, deleted topics and wrong
// clocks.
import { expect } from 'chai';
import { connect, Producer, type ErrorListener, type Tidemark } from '@tidemark/client';
import type { Clock, Timer } from '@tidemark/core';
import { ClientFixture, failureOf, type ClientProcess } from '@tidemark/simulation/fixtures';

function connected(
  { options: { brokers, clock, random, transport } }: ClientProcess,
  onError: ErrorListener = () => undefined,
): Tidemark {
  return connect(brokers, { clock, random, transport, onError });
}

const scenario = (body: (fixture: ClientFixture, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run((fixture) => body(fixture, connected(fixture.process('application'))));

const never = (): Promise<never> => new Promise(() => undefined);

/** Skips time in one process, because minutes of an idle cluster take long to simulate. */
class LeapingClock implements Clock {
  readonly #clock: Clock;
  /** The timers of more than a minute. Others keep their delay, so that no request times out. */
  readonly #long = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  #skippedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs() + this.#skippedMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (delayMs <= 60_000) return this.#clock.setTimer(delayMs, callback);
    const timer = { dueMs: this.monotonicMs() + delayMs, callback };
    this.#long.add(timer);
    return { cancel: () => void this.#long.delete(timer) };
  }

  leap(ms: number): void {
    this.#skippedMs += ms;
    for (const timer of [...this.#long])
      if (timer.dueMs <= this.monotonicMs() && this.#long.delete(timer)) timer.callback();
  }
}

/** The value and the error of each dead letter, as soon as there are `count`. */
async function deadLetters(fixture: ClientFixture, topic: string, count = 1): Promise<readonly string[]> {
  await fixture.until(async () => (await fixture.values(topic)).length >= count);
  return (await fixture.records(topic)).map(
    (record) => `${record.value} ${Buffer.from(record.header('__dlq.errors.message') ?? []).toString()}`,
  );
}

describe('a handler that does not return @extended', () => {
  it(
    'fails its job or request after maxProcessingTime, and the worker continues',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { attempts: 2, backoff: 0 });
      await queue.add('hangs');
      const signals: AbortSignal[] = [];
      queue.process(({ data, signal }) => (data === 'good' ? data : (signals.push(signal), never())), {
        maxProcessingTime: '1s',
      });
      expect(await failureOf(queue.request('hangs', { timeout: '10s' }))).to.contain('longer than 1000 ms');
      expect(await queue.request('good', { timeout: '10s' })).to.equal('good');
      expect((await deadLetters(fixture, 'jobs-dead')).join()).to.match(/^"hangs" .*maxProcessingTime\)$/);
      expect(signals.map(({ aborted }) => aborted)).to.deep.equal([true, true, true]);
    }),
  );

  it(
    'fails its record after maxProcessingTime, but keeps its partition until then',
    scenario(async (fixture) => {
      const { options, clock } = fixture.process('worker');
      const { brokers, random, transport } = options;
      const leaping = new LeapingClock(clock);
      const orders = connect(brokers, {
        clock: leaping,
        random,
        transport,
        onError: () => undefined,
      }).topic<string>('orders');
      for (const order of ['hangs', 'next']) await orders.send(order);
      const seen: string[] = [];
      orders.process(
        'billing',
        async ({ data, signal }) => {
          seen.push(data);
          signal.addEventListener('abort', () => seen.push('aborted'));
          if (data === 'hangs') await never();
        },
        { attempts: 1, maxProcessingTime: '10m' },
      );
      await fixture.until(() => seen.length > 0);
      leaping.leap(6 * 60_000);
      await fixture.pause(500);
      expect(seen).to.deep.equal(['hangs']);
      leaping.leap(4 * 60_000);
      expect((await deadLetters(fixture, 'billing-dead')).join()).to.contain('longer than 600000 ms');
      await fixture.until(() => seen.includes('next'));
      expect(seen).to.deep.equal(['hangs', 'aborted', 'next']);
    }),
  );
});

describe('the attempts at a record of a topic @extended', () => {
  it(
    'include crashes of the process, and the other records are written once',
    scenario(async (fixture, tidemark) => {
      await fixture.admin.topics.create({ name: 'invoices' });
      for (const order of ['a', 'crashes', 'b']) await tidemark.topic('orders').send(order);
      const seen: string[] = [];
      for (let starts = 1; !seen.includes('b 1') && starts < 6; starts++) {
        const process = fixture.process(`worker-${starts}`);
        const client = connected(process);
        let hasCrashed = false;
        client.topic<string>('orders').process(
          'billing',
          ({ data, attempt, transaction }) => {
            seen.push(`${data} ${attempt}`);
            if (data !== 'crashes') return client.topic('invoices').send(data, { transaction });
            hasCrashed = true;
            process.kill();
            return never();
          },
          { attempts: 2 },
        );
        await fixture.until(() => hasCrashed || seen.includes('b 1'));
      }
      expect(seen).to.deep.equal(['a 1', 'crashes 1', 'a 1', 'crashes 1', 'crashes 2', 'b 1']);
      expect((await deadLetters(fixture, 'billing-dead')).join()).to.match(
        /^"crashes" attempt 2 has not ended/,
      );
      expect(await fixture.values('invoices')).to.deep.equal(['"a"', '"b"']);
    }),
  );

  it(
    'continue in the next worker, after the backoff',
    scenario(async (fixture, tidemark) => {
      const orders = tidemark.topic('orders');
      await orders.send('bad');
      const starts: (readonly [attempt: number, ms: number])[] = [];
      const handler = ({ attempt }: { attempt: number }): never => {
        starts.push([attempt, fixture.nowMs]);
        throw new Error('no luck');
      };
      const first = orders.process('billing', handler, { backoff: '4s' });
      await fixture.until(() => starts.length === 1);
      await first.close();
      orders.process('billing', handler, { backoff: '4s' });
      await fixture.until(() => starts.length === 2);
      expect(starts.map(([attempt]) => attempt)).to.deep.equal([1, 2]);
      expect(starts[1]![1] - starts[0]![1]).to.be.within(4_000, 5_000);
    }),
  );
});

describe('close() of connect() @extended', () => {
  it(
    'ends soon after its timeout if no broker responds',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      queue.process(() => 1);
      await queue.request(1);
      fixture.isolate('application');
      const failures = [queue.request(2), queue.add(3)].map(failureOf);
      await fixture.pause(100);
      const startMs = fixture.nowMs;
      await tidemark.close({ timeout: '1s' });
      expect(fixture.nowMs - startMs).to.be.below(5_000);
      expect(await Promise.all(failures)).not.to.include('no error');
    }),
  );

  it(
    'can be shortened by a second call, and then still leaves the groups',
    scenario(async (fixture, tidemark) => {
      await tidemark.queue('jobs').add(1);
      await tidemark.topic('orders').send(1);
      const signals: AbortSignal[] = [];
      const handler = ({ signal }: { signal: AbortSignal }): Promise<never> => (
        signals.push(signal),
        never()
      );
      tidemark.queue('jobs').process(handler);
      tidemark.topic('orders').process('billing', handler);
      await fixture.until(() => signals.length === 2);
      const startMs = fixture.nowMs;
      await Promise.all([tidemark.close(), tidemark.close({ timeout: 0 })]);
      expect(fixture.nowMs - startMs).to.be.below(1_000);
      expect(signals.map(({ aborted }) => aborted)).to.deep.equal([true, true]);
      for (const group of ['jobs', 'billing'])
        expect((await fixture.admin.groups.describe(group)).members, group).to.deep.equal([]);
    }),
  );
});

describe('the setup of a queue @extended', () => {
  it(
    'stops transactions if another client has replaced the queue with a plain topic',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      const add = (): Promise<unknown> =>
        tidemark.transaction((transaction) => queue.add(1, { transaction }));
      await add();
      await fixture.admin.queues.delete('jobs');
      await fixture.admin.topics.create({ name: 'jobs' });
      for (let count = 0; count < 2; count++) expect(await failureOf(add())).to.include('--adopt');
    }),
  );

  for (const partitions of [2, 7]) {
    it(
      `keeps the order of each key if the queue is created again with ${partitions} partitions instead of 4`,
      scenario(async (fixture, tidemark) => {
        const queue = tidemark.queue<number>('jobs', { partitions: 4 });
        const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
        const addAll = (values: readonly number[], options = {}): Promise<unknown> =>
          Promise.all(values.flatMap((value) => keys.map((key) => queue.add(value, { key, ...options }))));
        const inTransaction = (values: readonly number[]): Promise<unknown> =>
          tidemark.transaction((transaction) => addAll(values, { transaction }));
        await Promise.all([addAll([0]), inTransaction([0])]);
        await fixture.admin.queues.delete('jobs');
        await fixture.admin.queues.create('jobs', { partitions });
        const startMs = fixture.nowMs;
        await addAll([1, 2]);
        await inTransaction([3, 4]);
        await addAll([5]);
        expect(fixture.nowMs - startMs).to.be.below(5_000);
        const records = await fixture.records('jobs');
        for (const key of keys) {
          const own = records.filter((record) => Buffer.from(record.key!).toString() === key);
          expect(new Set(own.map(({ partition }) => partition)).size, key).to.equal(1);
          expect(own.map(({ value }) => value).join(), key).to.equal('1,2,3,4,5');
        }
      }),
    );
  }

  it(
    'is repeated with its options after it was deleted',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { attempts: 2, backoff: 0, partitions: 2 });
      const done: string[] = [];
      queue.process(({ data }) => {
        if (data === 'bad') throw new Error('no luck');
        done.push(data);
      });
      const adds = [
        () => queue.add('plain'),
        () => tidemark.transaction((transaction) => queue.add('in a transaction', { transaction })),
      ];
      for (const [at, add] of [...adds, ...adds].entries()) {
        if (at >= adds.length) await fixture.admin.queues.delete('jobs');
        await add();
        await fixture.until(() => done.length > at);
      }
      expect((await fixture.admin.topics.describe('jobs')).partitions).to.have.length(2);
      await queue.add('bad');
      await fixture.pause(1_000);
      expect(await deadLetters(fixture, 'jobs-dead')).to.deep.equal([
        '"bad" The record was delivered 2 times without success: no luck',
      ]);
    }),
  );

  it(
    'keeps the options of a producer that starts together with a worker',
    scenario(async (fixture, tidemark) => {
      for (const [name, backoff] of [
        ['first', '1s'],
        ['second', ['1s']],
      ] as const) {
        let isDone = false;
        connected(fixture.process(name))
          .queue(name)
          .process(() => (isDone = true));
        await tidemark.queue(name, { backoff }).add(1);
        await fixture.until(() => isDone);
        const [described] = await fixture.admin.configs.describeMany([{ type: 'group', name }]);
        expect(Object.fromEntries(described!.entries.map((each) => [each.name, each.value]))).to.include({
          ...(backoff === '1s' ? { 'share.retry.backoff.ms': '1000' } : { 'share.retry.delays': '1000ms' }),
        });
      }
    }),
  );
});

describe('a worker of a queue @extended', () => {
  it(
    'rejects a handler with the done callback of Bull',
    scenario(async (_fixture, tidemark) => {
      const handler = (_job: unknown, done?: () => void): void => done?.();
      expect(() => tidemark.queue('jobs').process(handler)).to.throw('no done callback');
      expect(() => tidemark.topic('orders').process('billing', handler)).to.throw('no done callback');
      await tidemark
        .queue('jobs')
        .process((_job, factor = 2) => String(factor))
        .close();
    }),
  );

  it(
    'retries a resent request, and keeps it if it fails again',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue('jobs', { attempts: 2, backoff: 0 });
      expect(await failureOf(queue.request(1, { timeout: '2s' }))).to.include('REQUEST_TIMED_OUT');
      let attempts = 0;
      queue.process(() => Promise.reject(new Error(`attempt ${++attempts}`)));
      await fixture.until(async () => (await queue.resendAll()) === 1);
      await fixture.pause(1_000);
      expect((await queue.list('dead')).map(({ lastError }) => lastError)).to.deep.equal(['attempt 2']);
    }),
  );

  it(
    'keeps the causes of errors, and continues if onError throws',
    scenario(async (fixture) => {
      const warnings: string[] = [];
      // oxlint-disable-next-line typescript/unbound-method -- restored below
      const { emitWarning } = process;
      process.emitWarning = (warning) => void warnings.push(String(warning));
      try {
        const queue = connected(fixture.process('worker'), () => {
          throw new Error('no logger');
        }).queue('jobs', { attempts: 2, backoff: 0 });
        await queue.add(1);
        queue.process(() => {
          throw new Error('no mail', { cause: new AggregateError([new Error('refused'), 'timed out']) });
        });
        expect(await deadLetters(fixture, 'jobs-dead')).to.deep.equal([
          '1 The record was delivered 2 times without success: no mail: refused: timed out',
        ]);
      } finally {
        process.emitWarning = emitWarning;
      }
      expect(warnings).to.have.length(2);
      expect(warnings[0]).to.contain('onError has failed (no logger) for: no mail');
    }),
  );

  it(
    'replies although its clock is ahead',
    scenario(async (fixture, tidemark) => {
      const worker = fixture.process('worker');
      worker.clock.jumpWall(60_000);
      connected(worker)
        .queue('jobs')
        .process(() => 'done');
      expect(await tidemark.queue('jobs').request(1, { timeout: '10s' })).to.equal('done');
    }),
  );
});

describe('a transaction of connect() @extended', () => {
  it('is committed although the transactional ID has expired since the last one', () =>
    ClientFixture.run(
      async (fixture) => {
        const tidemark = connected(fixture.process('application'));
        const orders = tidemark.topic('orders');
        await tidemark.transaction((transaction) => orders.send(1, { transaction }));
        await fixture.until(async () => (await fixture.admin.transactions.list()).transactions.length === 0);
        await tidemark.transaction((transaction) => orders.send(2, { transaction }));
        expect(await fixture.values('orders')).to.deep.equal(['1', '2']);
      },
      { hasOutages: true },
    ));
});

describe('a new job @extended', () => {
  it(
    'can recur on named weekdays with the six fields of BullMQ',
    scenario(async (_fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      const next = await queue.cron('report', '0 0 5 * * TUE-wed,FRI', 1);
      expect(next).to.deep.equal(await queue.cron('report', '0 5 * * 2-3,5', 1));
      expect(await failureOf(queue.cron('report', '0 0 5 * * 1-5', 1))).to.include('prefer names');
    }),
  );

  it(
    'is rejected if JSON would lose its data',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      expect(await failureOf(queue.add(Promise.resolve(1)))).to.include('the value is a Promise');
      expect(await failureOf(queue.add({ user: Promise.resolve(1) }))).to.include('"user" is a Promise');
      expect(await failureOf(queue.add({ to: new Set([1]) }))).to.include('"to" is a Set');
      expect(await failureOf(queue.add(new Map([[1, 2]])))).to.include('the value is a Map');
      expect(await failureOf(queue.add(() => 1))).to.include('the value is a function');
      await queue.add({ empty: {}, to: Object.assign(new Set([1]), { toJSON: () => [1] }) });
      expect(await fixture.values('jobs')).to.deep.equal(['{"empty":{},"to":[1]}']);
    }),
  );

  it(
    'does not inherit the ID or the caller of a job whose headers it gets',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string, string>('jobs');
      const tenants: string[] = [];
      queue.process(
        async ({ data, record }) => {
          if (data === 'child') tenants.push(new TextDecoder().decode(record.header('tenant')));
          else {
            await queue.add('child', { headers: record.headers });
            await fixture.pause(500);
          }
          return data;
        },
        { concurrency: 3 },
      );
      await queue.add('parent', { id: 'x', headers: { tenant: 'a' } });
      const result = await queue.request('parent', { headers: { tenant: 'b' } });
      expect([result, ...tenants.toSorted()]).to.deep.equal(['parent', 'a', 'b']);
    }),
  );
});

describe('a record for a partition that the metadata lacks @extended', () => {
  it(
    'is delivered if the metadata is from a broker that lags',
    scenario(async (fixture, tidemark) => {
      const { admin, network, hosts } = fixture;
      const [lagging, ...others] = network.addresses;
      await admin.topics.create({ name: 'jobs', partitions: 1 });
      await fixture.pause(500);
      fixture.isolateBroker(hosts[0]!);
      for (const name of ['main', 'application']) network.cut(name, lagging!);
      await fixture.pause(10_000);
      await admin.topics.describe('jobs');
      await admin.topics.delete('jobs');
      await admin.queues.create('jobs', { partitions: 8, replicationFactor: 2 });
      const producer = new Producer(fixture.process('application').options);
      const queue = tidemark.queue('jobs');
      const send = (): Promise<string[]> =>
        Promise.all([producer.send({ topic: 'jobs', key: 'a' }), queue.add(1, { key: 'a' })].map(failureOf));
      await send();
      network.heal();
      for (const address of others) network.cut('application', address);
      const sent = send();
      await fixture.pause(20_000);
      network.heal();
      expect(await sent).to.deep.equal(['no error', 'no error']);
    }),
  );

  it(
    'waits in a plain Producer until the partition is added',
    scenario(async (fixture) => {
      const producer = new Producer(fixture.main.options);
      await fixture.admin.topics.create({ name: 'orders', partitions: 2 });
      await producer.send({ topic: 'orders', partition: 1 });
      await fixture.admin.topics.delete('orders');
      await fixture.admin.topics.create({ name: 'orders', partitions: 1 });
      const sent = failureOf(producer.send({ topic: 'orders', partition: 1 }));
      await fixture.pause(5_000);
      await fixture.admin.topics.delete('orders');
      await fixture.admin.topics.create({ name: 'orders', partitions: 2 });
      expect(await sent).to.equal('no error');
    }),
  );
});
