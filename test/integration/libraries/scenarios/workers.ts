// What the workers of queues and of groups have in common: slow handlers, closing, and their status.
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import type { LibraryClient } from '../../../clients/library-client.ts';
import { LIMIT_MS, records, type Subject } from '../scenario.ts';

/** Longer than a lock, and than the time after which a silent member loses its partitions. */
const BLOCKED_MS = 22_000;

/** Waits until both workers of the client have these properties. */
async function untilBoth(client: LibraryClient, expected: object): Promise<void> {
  const matches = (worker: object) =>
    Object.entries(expected).every(([name, value]) => Reflect.get(worker, name) === value);
  await client.until(async () => (await client.status()).workers.filter(matches).length === 2);
}

export const workers: Subject = {
  title: 'Workers',
  scenarios: [
    {
      promise: 'keeps the record and the job of a slow handler, also if it blocks an asyncio loop',
      async check({ client, topic, queue, open, committed }) {
        const [worker, released] = [open(), deferred()];
        let runs = 0;
        const block = (): Promise<void> => (runs++, released.promise);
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
      },
    },
    {
      promise: 'lets running handlers finish when it closes',
      async check({ client, topic, queue, tidemark, committed }) {
        const released = deferred();
        let runs = 0;
        const block = (): Promise<void> => (runs++, released.promise);
        await Promise.all([client.send(topic, 1), client.add(queue, 'one', 1)]);
        client.process(topic, topic, block);
        client.work(queue, block);
        await client.until(() => runs === 2);
        const closed = client.close();
        await untilBoth(client, { state: 'stopping' });
        expect(await committed(topic)).to.equal(0);
        released.resolve();
        await closed;
        expect(await committed(topic)).to.equal(1);
        await tidemark.queue(queue).wait('one');
      },
    },
    {
      promise: 'shows whether its workers are starting, running or reconnecting',
      async check({ client, proxy, topic, queue }) {
        proxy.state = 'down';
        client.process(topic, topic, () => 0);
        client.work(queue, () => 0);
        await untilBoth(client, { state: 'starting' });
        proxy.state = 'up';
        await untilBoth(client, { state: 'running' });
        expect(await client.status()).to.include({ isHealthy: true });
        proxy.state = 'down';
        proxy.cut();
        await untilBoth(client, { state: 'reconnecting' });
        for (const { error } of (await client.status()).workers) expect(error).to.not.equal('');
        proxy.state = 'up';
        await untilBoth(client, { state: 'running' });
      },
    },
    {
      promise: 'counts the running and the abandoned handlers of a worker',
      async check({ client, topic, queue, admin }) {
        const released = deferred();
        await admin.queues.create(queue, { attempts: 1 });
        await Promise.all([client.send(topic, 1), client.add(queue, 'one', 1)]);
        const counts = new Set<string>();
        const block = async (): Promise<void> => {
          for (const { running } of (await client.status()).workers) counts.add(`${running} running`);
          await released.promise;
        };
        client.process(topic, topic, block, { maxProcessingMs: LIMIT_MS, attempts: 1 });
        client.work(queue, block, { maxProcessingMs: LIMIT_MS });
        await untilBoth(client, { running: 0, abandoned: 1 });
        expect([...counts]).to.include('1 running');
        released.resolve();
        await untilBoth(client, { running: 0, abandoned: 0 });
      },
    },
    {
      promise: 'takes no more jobs and is not healthy with 100 abandoned handlers',
      async check({ client, queue, admin }) {
        const released = deferred();
        // On a stalled machine, a job's time can be over before its handler has begun. It must then run
        // again.
        await admin.queues.create(queue, { attempts: 10, backoff: 2 * LIMIT_MS });
        await client.addMany(queue, records(0, 100));
        client.work(queue, () => released.promise, { concurrency: 100, maxProcessingMs: LIMIT_MS });
        await client.until(async () =>
          (await client.status()).workers.some(({ running, abandoned }) => running === 0 && abandoned >= 100),
        );
        await client.add(queue, 'next', 0);
        expect(await client.status()).to.include({ isHealthy: false });
        expect((await client.status()).workers[0]).to.include({ running: 0 });
        released.resolve();
        await client.wait(queue, 'next');
        expect(await client.status()).to.include({ isHealthy: true });
      },
    },
    {
      promise: 'is not healthy if a worker has failed',
      async check({ open, loginOf, topic, queue, admin }) {
        await admin.queues.create(queue);
        const stranger = open(await loginOf('stranger'));
        stranger.process(topic, topic, () => 0);
        stranger.work(queue, () => 0);
        await stranger.program.until(
          async () =>
            (await stranger.status()).workers.filter(({ state }) => state === 'failed').length === 2,
        );
        const { isHealthy, workers: failed } = await stranger.status();
        expect(isHealthy).to.equal(false);
        for (const { error } of failed) expect(error).to.match(/(TOPIC|GROUP)_AUTHORIZATION_FAILED/);
      },
    },
    {
      promise: "ends a handler's context variables with its record or job",
      except: { go: 'A handler cannot change its context.' },
      async check({ client, topic, queue, store }) {
        const inherited: unknown[] = [];
        await store(topic, [0, 1, 2, 3]);
        for (const id of ['a', 'b', 'c']) await client.add(queue, id, id);
        client.process(topic, topic, ({ hasInherited }) => void inherited.push(hasInherited));
        client.work(queue, ({ hasInherited }) => void inherited.push(hasInherited));
        await client.until(() => inherited.length === 7);
        expect([...new Set(inherited)]).to.deep.equal([false]);
      },
    },
  ],
};
