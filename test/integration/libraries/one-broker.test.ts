// What the libraries for Python and Go must do with one secured broker. Each has its own proxy and its own
// topics.
import { rmSync } from 'node:fs';
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { connect, type Tidemark } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import type { FaultyProxy } from '../../clients/faulty-proxy.ts';
import type { Failure, Item, LibraryClient, Settings } from '../../clients/library-client.ts';
import { PASSWORD, startProxiedBroker, type ProxiedBroker } from '../../clients/proxied-broker.ts';
import { until } from '../../eventually.ts';
import { Authority } from '../certificates.ts';
import { forEachLibrary, numbers, useLibraries } from './each-library.ts';

interface Scene {
  readonly client: LibraryClient;
  readonly proxy: FaultyProxy;
  /** It exists, and has one partition. Tests also use its name for a group or a user. */
  readonly topic: string;
  /** It does not exist yet. */
  readonly queue: string;
  readonly open: (settings?: Partial<Settings>) => LibraryClient;
}

const MIB = 1024 * 1024;
const LOCK_MS = 15_000;
/** Longer than a lock, and than the time after which a silent member loses its partitions. */
const BLOCKED_MS = 22_000;

const records = (from: number, to: number) => numbers(from, to).map((data) => ({ data }));
const failureOf = (call: Promise<unknown>): Promise<Failure> =>
  call.then(
    () => expect.fail('the call has succeeded'),
    (error: unknown) => ({ ...(error as Failure), message: (error as Error).message }),
  );

describe('the libraries for Python and Go @extended', () => {
  const connectLibrary = useLibraries();
  const cleanUp: (() => unknown)[] = [];
  let folder: string;
  let broker: ProxiedBroker;
  let tidemark: Tidemark;
  let admin: Admin;
  let topicCount = 0;

  before(async () => {
    folder = temporaryFolder();
    broker = await startProxiedBroker(folder, {
      'num.partitions': '1',
      'message.max.bytes': `${8 * MIB}`,
      'group.share.record.lock.duration.ms': `${LOCK_MS}`,
    });
    tidemark = connect(broker.openAddress);
    admin = new Admin({ brokers: [broker.openAddress] });
    cleanUp.push(
      () => tidemark.close({ timeout: 0 }),
      () => admin.close(),
      () => broker.stop(),
      () => rmSync(folder, { recursive: true }),
    );
  });
  after(async () => {
    for (const step of cleanUp) await step();
  });

  function each(title: string, check: (scene: Scene) => Promise<void>): void {
    it(title, () =>
      forEachLibrary(async (library) => {
        const topic = `${library}-${++topicCount}`;
        const { proxy, address } = await broker.openProxy();
        const login = { brokers: address, caFile: broker.caFile, user: 'ann', password: PASSWORD };
        const open: Scene['open'] = (settings) => connectLibrary(library, { ...login, ...settings });
        await admin.topics.create({ name: topic });
        await check({ client: open(), proxy, topic, queue: `${topic}-jobs`, open });
      }),
    );
  }

  const stored = async (topic: string): Promise<unknown[]> =>
    (await broker.values(topic)).map((text): unknown => JSON.parse(text));
  const store = (topic: string, from: number, to: number) =>
    broker.cli(`produce ${topic}`, numbers(from, to).map(String));
  const committed = async (group: string): Promise<number> =>
    (await admin.groups.listOffsets(group)).reduce((sum, { offset }) => sum + offset, 0);

  describe('behind a failing proxy', () => {
    each(
      'store a record or job once although the response is lost',
      async ({ client, proxy, topic, queue }) => {
        proxy.cutsAtResponse = 'ProduceRecords';
        await client.send(topic, 1);
        expect(proxy.cutsAtResponse).to.equal(undefined);
        expect(await stored(topic)).to.deep.equal([1]);
        proxy.cutsAtResponse = 'AddJobs';
        await client.add(queue, 'one', 1);
        expect(proxy.cutsAtResponse).to.equal(undefined);
        expect(await stored(queue)).to.deep.equal([1]);
      },
    );

    each('leave a connection that answers only pings', async ({ client, proxy, topic }) => {
      proxy.hangsAtCall = 'ProduceRecords';
      await client.send(topic, 1);
      expect(proxy.hangsAtCall).to.equal(undefined);
      expect(await stored(topic)).to.deep.equal([1]);
    });

    each(
      'produce once and in order through a cut, HTTP errors and silence',
      async ({ client, proxy, topic }) => {
        await client.produce(topic, records(0, 1));
        proxy.lose('responses');
        const unanswered = client.produce(topic, records(1, 2000));
        await until(async () => (await stored(topic)).length > 1);
        proxy.errorStatuses.push(404, 500, 400);
        proxy.cut();
        expect(await Promise.all([unanswered, client.produce(topic, records(2000, 3000))])).to.deep.equal([
          [],
          [],
        ]);
        proxy.lose('responses');
        expect(await client.produce(topic, records(3000, 3010))).to.deep.equal([]);
        await client.close();
        expect(await stored(topic)).to.deep.equal(numbers(0, 3010));
      },
    );

    each('read each record once through silence', async ({ client, proxy, topic }) => {
      const seen: unknown[] = [];
      await store(topic, 0, 10);
      client.follow(topic, ({ data }) => seen.push(data));
      await client.until(() => seen.length >= 10);
      proxy.lose('responses');
      await store(topic, 10, 20);
      await client.until(() => seen.length >= 20);
      expect(seen).to.deep.equal(numbers(0, 20));
      await client.close();
    });

    each('process each record once although acknowledgements are lost', async ({ client, proxy, topic }) => {
      const seen: unknown[] = [];
      await store(topic, 0, 500);
      client.process(topic, topic, ({ data }) => {
        if (seen.push(data) === 2) proxy.lose('requests');
        if (seen.length === 5) proxy.cut();
      });
      await client.until(() => seen.includes(499));
      await client.close();
      expect(seen).to.deep.equal(numbers(0, 500));
      expect(await committed(topic)).to.equal(500);
    });

    each(
      'transform each record once although the outcome of a commit is lost',
      async ({ client, proxy, topic }) => {
        await store(topic, 0, 300);
        proxy.cutsAtResponse = 'CommitTransaction';
        client.transform(topic, topic, ({ data }) => [{ topic: `${topic}-copy`, data }]);
        await client.until(async () => (await committed(topic)) === 300);
        await client.until(async () => (await stored(`${topic}-copy`)).includes(299));
        await client.close();
        expect(proxy.cutsAtResponse).to.equal(undefined);
        expect(await stored(`${topic}-copy`)).to.deep.equal(numbers(0, 300));
      },
    );

    each('run a job once although its stream is cut', async ({ client, proxy, queue }) => {
      let runs = 0;
      await client.add(queue, 'one', 1);
      client.work(queue, () => {
        proxy.cut();
        return ++runs;
      });
      expect(await client.wait(queue, 'one')).to.equal(1);
      await client.close();
      expect(runs).to.equal(1);
    });
  });

  describe('with handlers that block or fail', () => {
    each('keep their record and job past all timeouts', async ({ client, topic, queue, open }) => {
      const [worker, released] = [open(), deferred()];
      let runs = 0;
      const block = (): Promise<void> => {
        runs++;
        return released.promise;
      };
      await Promise.all([client.send(topic, 1), worker.add(queue, 'one', 1)]);
      client.process(topic, topic, block, { blocks: true });
      worker.work(queue, block, { blocks: true, concurrency: 2 });
      await client.until(() => runs === 2);
      const endMs = performance.now() + BLOCKED_MS;
      await client.until(() => performance.now() > endMs);
      released.resolve();
      await worker.wait(queue, 'one');
      await client.until(async () => (await committed(topic)) === 1);
      expect(runs).to.equal(2);
    });

    each('finish running handlers when they close', async ({ client, topic, queue }) => {
      const released = deferred();
      let runs = 0;
      const block = (): Promise<void> => {
        runs++;
        return released.promise;
      };
      await Promise.all([client.send(topic, 1), client.add(queue, 'one', 1)]);
      client.process(topic, topic, block);
      client.work(queue, block);
      await client.until(() => runs === 2);
      const closed = client.close();
      expect(await committed(topic)).to.equal(0);
      released.resolve();
      await closed;
      expect(await committed(topic)).to.equal(1);
      await tidemark.queue(queue).wait('one');
    });

    each('continue with other partitions while one is stuck', async ({ client, topic }) => {
      const name = `${topic}-two`;
      await broker.cli(`topic create ${name} -p 2`);
      let [isStuck, others] = [false, 0];
      await store(`${name} -p 0`, 0, 30_000);
      client.process(name, name, ({ partition }) => {
        if (partition === 1) return others++;
        isStuck = true;
        return deferred().promise;
      });
      await client.until(() => isStuck);
      await store(`${name} -p 1`, 0, 200);
      await client.until(() => others >= 200);
    });

    each('retry a record, and move it to the dead letters without its output', async ({ client, topic }) => {
      const [copies, small, attempts] = [`${topic}-copy`, `${topic}-small`, new Set<number>()];
      await admin.topics.create({ name: small, configs: { 'max.message.bytes': '1000' } });
      await broker.cli(`produce ${topic}`, ['0', '"throws"', '1', 'no JSON', '2', '"is refused"', '3']);
      client.transform(topic, topic, ({ data, attempt }) => {
        if (data === 'throws') {
          attempts.add(attempt);
          throw new Error('bad record');
        }
        return [
          { topic: copies, data },
          { topic: small, data: data === 'is refused' ? 'x'.repeat(2000) : 0 },
        ];
      });
      await client.until(async () => (await committed(topic)) === 7 && (await stored(copies)).includes(3));
      expect(await stored(copies)).to.deep.equal([0, 1, 2, 3]);
      expect([...attempts]).to.deep.equal([1, 2]);
      expect(await broker.values(`${topic}-dead`)).to.deep.equal(['"throws"', 'no JSON', '"is refused"']);
    });
  });

  describe('on a secured cluster', () => {
    const NO_PASSWORD = { user: undefined, password: undefined };

    each('log in with a token, and fail with a wrong login or authority', async ({ topic, open }) => {
      await open({ ...NO_PASSWORD, token: await broker.tokenOf('ann') }).send(topic, 1);
      for (const login of [{ password: 'wrong' }, { ...NO_PASSWORD, token: 'wrong' }])
        expect(await failureOf(open(login).send(topic, 2))).to.include({ kind: 'Authentication' });
      const suspicious = open({ caFile: new Authority(folder, topic).file, sendTimeoutMs: 2000 });
      await until(async () => /certificate/i.test((await failureOf(suspicious.send(topic, 3))).message));
      expect(await stored(topic)).to.deep.equal([1]);
    });

    each('report a missing ACL from every call', async ({ client, topic, queue, open }) => {
      await client.add(queue, 'one', 1);
      const stranger = open({ ...NO_PASSWORD, token: await broker.tokenOf('stranger') });
      stranger.process(topic, topic, () => 0);
      stranger.transform(topic, topic, () => []);
      stranger.work(queue, () => 0);
      const calls = [
        stranger.send(topic, 1),
        stranger.read(topic),
        stranger.add(queue, 'two', 2),
        stranger.wait(queue, 'one'),
      ];
      const failures = [
        ...(await Promise.all(calls.map(failureOf))),
        ...(await stranger.produce(topic, records(0, 1))),
      ];
      await until(() => stranger.failures.length === 3);
      expect(failures).to.have.length(5);
      for (const failure of [...failures, ...stranger.failures]) {
        expect(failure).to.have.property('kind', 'PermissionDenied');
        expect(failure.name).to.match(/^(TOPIC|GROUP)_AUTHORIZATION_FAILED$/);
      }
    });

    each('need only the permissions of `app create`', async ({ topic, queue, open }) => {
      const copies = `${topic}-copy`;
      await broker.cli(
        `app create ${topic} --produce ${topic} --produce ${copies} --consume ${topic} --add-jobs ${queue} --work ${queue}`,
      );
      const app = open({ ...NO_PASSWORD, token: await broker.tokenOf(topic) });
      expect(await app.produce(topic, records(0, 2))).to.deep.equal([]);
      app.transform(topic, topic, ({ data }) =>
        data === 0 ? Promise.reject(new Error('bad record')) : [{ topic: copies, data }],
      );
      await app.until(async () => (await stored(copies)).length === 1);
      expect(await stored(`${topic}-dead`)).to.deep.equal([0]);
      app.work(queue, () => 'done');
      await app.add(queue, 'one', 1);
      expect(await app.wait(queue, 'one')).to.equal('done');
    });

    each('wait for a quota, and do not call again during a pushback', async ({ proxy, topic, open }) => {
      await broker.cli(`acl add --allow User:${topic} --topic ${topic} --operation write`);
      await broker.cli(`quota set --user ${topic} --set producer_byte_rate=2000`);
      const login = { ...NO_PASSWORD, token: await broker.tokenOf(topic) };
      const patient = open(login);
      for (const data of ['x'.repeat(24_000), 1]) await patient.send(topic, data);
      expect(await stored(topic)).to.have.length(2);

      // After this record, the quota is exceeded for over ten minutes.
      patient.send(topic, 'x'.repeat(2 * MIB)).catch(() => undefined);
      await until(async () => (await stored(topic)).length === 3);
      await patient.kill();
      const hasty = open({ ...login, sendTimeoutMs: 3000 });
      await until(async () => {
        proxy.calls.length = 0;
        const { kind, name } = await failureOf(hasty.send(topic, 3));
        expect(kind).to.equal('Unavailable');
        return name === 'THROTTLING_QUOTA_EXCEEDED';
      });
      expect(proxy.calls.filter((method) => method === 'ProduceRecords').length).to.be.at.most(2);
    });
  });

  describe('with large data', () => {
    const large = 'x'.repeat(6 * MIB);
    const lengthOf = (data: unknown): number => (data as string).length;

    each('deliver records above 4 MiB, and fail only oversized records', async ({ client, topic }) => {
      const tooLarge = { kind: 'InvalidRequest', name: 'MESSAGE_TOO_LARGE' };
      expect(await failureOf(client.send(topic, large + large))).to.include(tooLarge);
      const failures = await client.produce(
        topic,
        ['a', large + large, large, 'bb'].map((data) => ({ data })),
      );
      expect(failures.map(({ kind, name }) => ({ kind, name }))).to.deep.equal([tooLarge]);
      expect((await client.read(topic)).map(lengthOf)).to.deep.equal([1, large.length, 2]);
      const lengths = new Set<number>();
      client.process(topic, topic, ({ data }) => void lengths.add(lengthOf(data)));
      await client.until(() => lengths.has(2));
      expect([...lengths]).to.deep.equal([1, large.length, 2]);
    });

    each(
      'run a job above 4 MiB, and survive a result or error that is too large',
      async ({ client, queue }) => {
        await admin.queues.create(queue, { attempts: 2, backoff: 0 });
        let hasLarge = false;
        client.work(queue, ({ data }) => {
          if (data === 'throw') throw new Error('€'.repeat(MIB));
          hasLarge ||= data === large;
          return typeof data === 'number' ? 'x'.repeat(data) : 0;
        });
        await client.send(queue, large);
        const jobs = { refused: 2 * MIB, failing: 'throw', allowed: 900_000 };
        for (const [id, data] of Object.entries(jobs)) await client.add(queue, id, data);
        await client.until(() => hasLarge);
        for (const id of ['refused', 'failing'])
          expect(await failureOf(client.wait(queue, id))).to.include({ kind: 'JobFailed' });
        expect(lengthOf(await client.wait(queue, 'allowed'))).to.equal(900_000);
      },
    );
  });

  each('continue with a recreated topic, except for a reader', async ({ client, topic, open }) => {
    const [reader, seen] = [open(), [] as unknown[]];
    await client.send(topic, 0);
    await client.produce(topic, records(1, 2));
    client.process(topic, topic, ({ data }) => seen.push(data));
    await new Promise((resolve) => reader.follow(topic, resolve));
    await client.until(async () => (await committed(topic)) === 2);
    await broker.cli(`topic delete ${topic} --yes`);
    await admin.topics.create({ name: topic });
    await client.send(topic, 2);
    // The producer may fail the write with which it learns of the deletion.
    const failures = await client.produce(topic, records(3, 4));
    expect(await client.produce(topic, records(4, 5))).to.deep.equal([]);
    await client.until(() => seen.includes(4));
    expect(seen).to.deep.equal(failures.length === 0 ? [0, 1, 2, 3, 4] : [0, 1, 2, 4]);
    await until(() => reader.failures.length > 0);
    expect(reader.failures[0]).to.have.property('kind', 'NotFound');
  });

  describe('next to the Node client', () => {
    const VALUES = ['', 'ü "€" <😀>\n', 0, -1.5, 2 ** 53 - 1, false, [], { a: [1, { b: null }] }];

    each('exchange values and bytes, and choose the same partition for a key', async ({ client, topic }) => {
      const shared = tidemark.topic(`${topic}-shared`, { partitions: 5 });
      for (const [at, data] of VALUES.entries()) {
        await shared.send(data, { key: `ü${at}` });
        await client.send(shared.name, data, { key: `ü${at}` });
      }
      const [theirs, ours]: [Item[], Pick<Item, 'data'>[]] = [[], []];
      client.follow(shared.name, (item) => theirs.push(item));
      const consumer = shared.process(topic, ({ data }) => void ours.push({ data }));
      await client.until(() => Math.min(theirs.length, ours.length) === 2 * VALUES.length);
      await consumer.close();
      for (const items of [theirs, ours])
        expect(items.map(({ data }) => data)).to.have.deep.members([...VALUES, ...VALUES]);
      expect(new Set(theirs.map(({ key, partition }) => `${key} ${partition}`)).size).to.equal(VALUES.length);

      const bytes = Buffer.from(numbers(0, 256));
      await tidemark.topic<Buffer>(topic, { serializer: (value) => value }).send(bytes);
      await client.send(topic, bytes.toString('base64'), { raw: true });
      expect(await client.read(topic, { raw: true })).to.deep.equal(
        [bytes, bytes].map((value) => value.toString('base64')),
      );
    });

    each('exchange jobs and results', async ({ client, queue }) => {
      const [theirs, ours] = [tidemark.queue(queue), tidemark.queue(`${queue}-node`)];
      client.work(queue, ({ data }) => [data]);
      const worker = ours.process(({ data }) => [data]);
      for (const [at, data] of VALUES.entries()) {
        expect(await theirs.request(data)).to.deep.equal([data]);
        await client.add(ours.name, `job${at}`, data);
        expect(await client.wait(ours.name, `job${at}`)).to.deep.equal([data]);
      }
      await worker.close();
    });
  });
});
