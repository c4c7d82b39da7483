// A job runs once and in one worker at a time, whatever happens to connections and handlers.
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { PeerLink } from '@tidemark/launcher';
import type { Call } from '../../../clients/library-client.ts';
import { until } from '../../../eventually.ts';
import { COMMITS, failureOf, LIMIT_MS, MIB, never, WRITES, type Subject } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/**
 * Loses the response to `add`, and lets its retry through only when the job has ended. The queue has then
 * forgotten the job's ID. Returns the data of the jobs that have run.
 */
async function retryAfterTheJobHasEnded(scene: Scene, methods: RegExp, add: () => Promise<unknown>) {
  const { proxy, queue, admin, tidemark } = scene;
  await admin.queues.create(queue, { deduplicationWindow: 0 });
  const [jobs, runs] = [tidemark.queue(queue), [] as unknown[]];
  const isIdle = async () => Object.values(await jobs.counts()).every((count) => count === 0);
  const worker = jobs.process(({ data }) => void runs.push(data));
  proxy.cutAtResponse(methods, () => (proxy.state = 'down'));
  // A library may also report that the outcome is unknown.
  const added = add().catch((error: unknown) => expect(error).to.have.property('kind', 'Unavailable'));
  await until(async () => proxy.state === 'down' && runs.includes('job') && (await isIdle()));
  proxy.state = 'up';
  await added;
  await until(isIdle);
  await worker.close();
  return runs;
}

export const jobSafety: Subject = {
  title: 'Safety of jobs',
  scenarios: [
    {
      promise: 'stores a job once although the response is lost',
      atVersion4: true,
      async check({ client, proxy, queue, stored }) {
        let cuts = 0;
        for (const id of ['', 'one']) {
          proxy.cutAtResponse(WRITES, () => cuts++);
          await client.add(queue, id, id);
        }
        expect(cuts).to.equal(2);
        expect(await stored(queue)).to.deep.equal(['', 'one']);
      },
    },
    {
      promise: 'never runs a job twice by retrying its add, even without a deduplication window',
      atVersion4: true,
      async check(scene) {
        const add = () => scene.client.add(scene.queue, 'one', 'job');
        expect(await retryAfterTheJobHasEnded(scene, WRITES, add)).to.deep.equal(['job']);
      },
    },
    {
      promise: 'never runs a debounced job twice by retrying its add',
      atVersion4: true,
      async check(scene) {
        const add = () => scene.client.add(scene.queue, 'one', 'job', { debounceMs: 100 });
        expect(await retryAfterTheJobHasEnded(scene, WRITES, add)).to.deep.equal(['job']);
      },
    },
    {
      promise: 'never runs a flow twice by retrying its add',
      atVersion4: true,
      async check(scene) {
        const { client, queue } = scene;
        const add = () => client.addFlow({ queue, data: 'job', children: [{ queue, data: 'child' }] });
        expect(await retryAfterTheJobHasEnded(scene, COMMITS, add)).to.deep.equal(['child', 'job']);
      },
    },
    {
      promise: 'runs a job once although its stream is cut',
      async check({ client, proxy, queue }) {
        let runs = 0;
        await client.add(queue, 'one', 1);
        client.work(queue, () => {
          proxy.cut();
          return ++runs;
        });
        expect(await client.wait(queue, 'one')).to.equal(1);
        await client.close();
        expect(runs).to.equal(1);
      },
    },
    {
      promise: 'tells the handler of a worker that is cut off, before another worker gets the job',
      async check({ open, broker, queue, admin, tidemark }) {
        // Unlike the proxy, this link also holds back pings and the end of a connection.
        const link = new PeerLink(broker.port);
        try {
          const port = await link.listen();
          const cutOff = open({ brokers: `localhost:${port}`, route: [broker.port, port] });
          await admin.queues.create(queue, { backoff: 0 });
          await cutOff.add(queue, 'one', 1);
          const call = await new Promise<Call>((resolve) =>
            cutOff.work(queue, (_, each) => (resolve(each), never())),
          );
          link.set('stalled');
          const other = tidemark.queue(queue).process(() => call.isTold);
          expect(await tidemark.queue(queue).wait('one'), 'the handler was told').to.equal(true);
          await other.close();
        } finally {
          await link.close();
        }
      },
    },
    {
      promise: 'frees the slot of a stuck job at its time limit, and voids its result and writes',
      async check({ client, topic, queue, admin, stored }) {
        const released = deferred();
        let stuck: Call | undefined;
        await admin.queues.create(queue, { backoff: 0 });
        await client.add(queue, 'one', 1);
        client.work(
          queue,
          async ({ attempt }, call) => {
            call.outputs.push({ topic, data: attempt });
            if ((stuck ??= call) === call) await released.promise;
            return attempt;
          },
          { maxProcessingMs: LIMIT_MS },
        );
        expect(await client.wait(queue, 'one')).to.equal(2);
        await client.until(() => stuck!.isTold && client.program.stderr !== '');
        released.resolve();
        await client.until(async () => (await client.status()).workers[0]!.abandoned === 0);
        await client.close();
        await until(async () => (await stored(topic)).length > 0);
        expect(await stored(topic)).to.deep.equal([2]);
      },
    },
    {
      promise: 'runs a job above 4 MiB, and survives a result or error that is too large',
      async check({ client, queue, admin }) {
        const large = 'x'.repeat(6 * MIB);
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
        expect(await client.wait(queue, 'allowed')).to.have.length(900_000);
      },
    },
  ],
};
