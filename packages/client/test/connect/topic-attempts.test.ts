// What uses an attempt in `Topic.process`, and what becomes of a partition whose handler is stuck.
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { connect, Postpone, Producer, RetryAfter, type Tidemark, type TopicEvent } from '@tidemark/client';
import { decodeUtf8 } from '@tidemark/core';
import { ClientFixture, ResumingConsumer, type ClientProcess } from '@tidemark/simulation/fixtures';

const connected = ({ options: { brokers, clock, random, transport } }: ClientProcess): Tidemark =>
  connect(brokers, {
    clock,
    random,
    transport,
    onError: () => undefined,
    config: { 'metadata.max.age.ms': 5_000 },
  });

const never = (): Promise<never> => new Promise(() => undefined);

class Scenario {
  readonly fixture: ClientFixture;
  /** The calls of all handlers, as the worker's name, the data and the attempt. */
  readonly seen: string[] = [];
  readonly #producer: Producer;

  constructor(fixture: ClientFixture) {
    this.fixture = fixture;
    this.#producer = new Producer(fixture.main.options);
  }

  async send(data: string, partition = 0, topic = 'orders'): Promise<void> {
    await this.#producer.send({ topic, partition, value: JSON.stringify(data) });
  }

  /** Starts a process with a worker of the group `billing`. */
  start(name: string, handler: (event: TopicEvent<string>) => unknown = () => undefined, options = {}) {
    const process = this.fixture.process(name);
    const client = connected(process);
    const noting = (event: TopicEvent<string>): unknown => {
      this.seen.push(`${name} ${event.data} ${event.attempt}`);
      return handler(event);
    };
    client.topic<string>('orders').process('billing', noting, { backoff: 0, ...options });
    return { process, client };
  }

  untilSeen(count: number): Promise<void> {
    return this.fixture.until(() => this.seen.length >= count);
  }

  /** Leaves the first record of `orders` as a suspect. */
  async crash(): Promise<void> {
    const { process } = this.start('crashed', never);
    await this.untilSeen(1);
    process.kill();
    this.seen.length = 0;
  }

  async note(): Promise<string | undefined> {
    return (await this.fixture.admin.groups.listOffsets('billing'))[0]?.metadata;
  }

  untilAssigned(memberCount: number): Promise<void> {
    return this.fixture.until(async () => {
      const { members, state } = await this.fixture.admin.groups.describe('billing');
      return members.length === memberCount && state === 'Stable';
    });
  }
}

const scenario = (partitions: number, body: (s: Scenario) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(async (fixture) => {
    await fixture.admin.topics.create({ name: 'orders', partitions });
    await body(new Scenario(fixture));
  });

describe('the attempts of Topic.process @extended', () => {
  it(
    'are not used by a close that interrupts a handler, not even for a suspect',
    scenario(1, async (s) => {
      await s.send('a');
      await s.crash();
      for (const count of [1, 2, 3]) {
        const { client } = s.start(`worker-${count}`, never, { attempts: 1 });
        await s.untilSeen(count);
        await client.close({ timeout: 0 });
      }
      expect(s.seen).to.deep.equal(['worker-1 a 1', 'worker-2 a 1', 'worker-3 a 1']);
    }),
  );

  it(
    'leave no suspects after a close',
    scenario(1, async (s) => {
      await s.send('a');
      const { client } = s.start('worker', never);
      await s.untilSeen(1);
      expect(await s.note()).to.include('"suspectsTo":0');
      await client.close({ timeout: 0 });
      expect(await s.note()).to.equal('');
    }),
  );

  it(
    'are not used by Postpone, and the next worker waits as long as RetryAfter says',
    scenario(1, async (s) => {
      await s.send('a');
      const { client } = s.start('first', () => {
        throw s.seen.length === 1 ? new Postpone('1s') : new RetryAfter('8s');
      });
      await s.untilSeen(2);
      const failedMs = s.fixture.nowMs;
      await client.close();
      s.start('second');
      await s.untilSeen(3);
      expect(s.seen).to.deep.equal(['first a 1', 'first a 1', 'second a 2']);
      expect(s.fixture.nowMs - failedMs).to.be.within(7_900, 9_000);
    }),
  );

  it(
    'are shared with the consumers of ConsumeRecords',
    scenario(1, async (s) => {
      await s.send('a');
      await s.crash();
      const { process } = s.start('node', never);
      await s.untilSeen(1);
      process.kill();
      const join = { group: 'billing', topics: ['orders'], countAttempts: true };
      const stub = new ResumingConsumer(s.fixture.process('stub'), join).open(
        s.fixture.network.addresses[0]!,
      );
      await s.fixture.until(() => stub.held.length > 0);
      expect(stub.held[0]).to.include({ usedAttempts: 1, suspect: true });
      stub.report({ deliveryId: stub.held[0]!.deliveryId, attempt: 2, failed: { delayMs: 0 } });
      stub.leave();
      s.start('last');
      await s.untilSeen(2);
      expect(s.seen).to.deep.equal(['node a 1', 'last a 3']);
    }),
  );

  it(
    'end with their topic, and so does the backoff',
    scenario(1, async (s) => {
      await s.send('a');
      s.start('worker', ({ data }) => (data === 'a' ? Promise.reject(new RetryAfter('1h')) : undefined));
      await s.fixture.until(async () => s.seen.length > 0 && (await s.note())!.includes('attempts'));
      await s.fixture.admin.topics.delete('orders');
      await s.fixture.admin.topics.create({ name: 'orders', partitions: 1 });
      await s.send('b');
      await s.untilSeen(2);
      expect(s.seen).to.deep.equal(['worker a 1', 'worker b 1']);
    }),
  );

  it(
    'of a suspect run while no other worker of the client runs a handler',
    scenario(1, async (s) => {
      await s.fixture.admin.topics.create({ name: 'clicks', partitions: 1 });
      for (const data of ['a', 'b', 'c']) await s.send(data);
      await s.crash();
      let running = 0;
      const counts: number[] = [];
      const { client, process } = s.start('worker', async () => {
        counts.push(running);
        await process.pause(300);
        counts.push(running);
      });
      let clicks = 0;
      client.topic('clicks').process('analytics', async () => {
        running++;
        await Promise.all([process.pause(700), s.send('next', 0, 'clicks')]);
        running--;
        clicks++;
      });
      await s.send('first', 0, 'clicks');
      await s.fixture.until(() => counts.length === 6);
      expect(counts).to.deep.equal([0, 0, 0, 0, 0, 0]);
      const before = clicks;
      await s.fixture.until(() => clicks > before);
    }),
  );
});

describe('a stuck handler of Topic.process @extended', () => {
  it(
    'gives its partition to another worker, and keeps the others',
    scenario(3, async (s) => {
      s.start('stuck', ({ data }) => (data === 'bad' ? never() : undefined), { maxProcessingTime: '2s' });
      await s.send('hello');
      await s.untilSeen(1);
      s.start('healthy');
      await s.untilAssigned(2);
      for (const data of ['bad', 'behind']) await s.send(data);
      await s.untilSeen(4);
      await s.send('other', 1);
      await s.untilSeen(5);
      expect(s.seen.slice(1)).to.deep.equal([
        'stuck bad 1',
        'healthy bad 2',
        'healthy behind 1',
        'stuck other 1',
      ]);
    }),
  );

  it(
    'gets the partition again after the backoff if its worker is alone',
    scenario(1, async (s) => {
      await s.send('a');
      s.start('alone', ({ attempt }) => attempt > 1 || never(), { maxProcessingTime: '2s', backoff: '3s' });
      await s.untilSeen(1);
      const startMs = s.fixture.nowMs;
      await s.untilSeen(2);
      expect(s.seen).to.deep.equal(['alone a 1', 'alone a 2']);
      expect(s.fixture.nowMs - startMs).to.be.within(5_900, 7_000);
    }),
  );

  it(
    'is told when its partition is lost, which uses no attempt',
    scenario(1, async (s) => {
      await s.send('a');
      s.start('worker', ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject)));
      await s.untilSeen(1);
      await s.fixture.admin.groups.seek('billing', [{ topic: 'orders', partition: 0, to: 'start' }]);
      await s.untilSeen(2);
      expect(s.seen).to.deep.equal(['worker a 1', 'worker a 1']);
    }),
  );
});

describe('a topic that is created again while Topic.process is busy with a record @extended', () => {
  const FRESH = ['u', 'v', 'w', 'x', 'y', 'z'];

  for (const event of [
    'the handler succeeds',
    'the handler fails',
    'the record waits after a failure',
    'the worker stops',
  ])
    it(
      `is read from its start if ${event}`,
      scenario(1, async (s) => {
        const { admin, network } = s.fixture;
        for (const data of ['a', 'b', 'slow', 'c']) await s.send(data);
        const recreated = deferred();
        const { client } = s.start('worker', async ({ data }) => {
          if (data !== 'slow') return;
          if (event !== 'the record waits after a failure') await recreated.promise;
          if (event.includes('fail')) throw new RetryAfter('1h');
        });
        await s.untilSeen(3);
        await s.fixture.pause(500);
        // The worker misses the deletion, so the group does not revoke its partition.
        s.fixture.isolate('worker');
        await admin.topics.delete('orders');
        await admin.topics.create({ name: 'orders', partitions: 1 });
        for (const data of FRESH) await s.send(data);
        network.reset('worker');
        network.heal();
        await s.fixture.pause(10_000);
        if (event === 'the worker stops') void client.close().then(() => s.start('next'));
        recreated.resolve();
        await s.fixture.until(() => s.seen.at(-1)!.endsWith('z 1'));
        expect(s.seen.slice(3).map((call) => call.split(' ')[1])).to.deep.equal(FRESH);
      }),
    );
});

describe('a worker for several topics', () => {
  it(
    'decodes each record as its topic says, and keeps equal partition numbers apart',
    scenario(1, async ({ fixture, seen }) => {
      const client = connected(fixture.process('worker'));
      const orders = client.topic<number>('orders');
      const notes = client.topic<string>('notes', { deserializer: (bytes) => `raw ${decodeUtf8(bytes)}` });
      await Promise.all([orders.send(7), notes.send('n')]);
      client.process([orders, notes], 'billing', ({ topic, data, attempt }) => {
        seen.push(`${topic} ${data} ${attempt}`);
        if (topic === 'orders' && attempt === 1) throw new RetryAfter(10);
      });
      await fixture.until(() => seen.length === 3);
      expect(seen).to.have.members(['orders 7 1', 'orders 7 2', 'notes raw "n" 1']);
      expect(() => client.process(['orders'] as never, 'billing', () => 1)).to.throw(
        "tidemark.topic('orders')",
      );
      expect(() => client.process([orders, orders], 'billing', () => 1)).to.throw('orders twice');
    }),
  );
});
