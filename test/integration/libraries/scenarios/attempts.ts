// What uses an attempt of a record, and what does not. With `attempts: 1`, an attempt that is wrongly used
// shows as a dead letter.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { Postpone, RetryAfter } from '@tidemark/client';
import type { Item, Output } from '../../../clients/driver-protocol.ts';
import type { Handler, LibraryClient } from '../../../clients/library-client.ts';
import { never, numbers, type Subject } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** A group finds the guilty record in a few crashes. */
const MAX_STARTS = 6;
/** The handlers of another partition and of another group take this long, so that they run during a crash. */
const NEIGHBOR_MS = 300;

/** Restarts a member like a supervisor, until the group has passed a record that kills its process. */
async function surviveCrashes(scene: Scene, style: 'records' | 'batches' | 'transactions'): Promise<void> {
  const { open, createTopic, store, stored, committed } = scene;
  const [topic, copies] = [await createTopic(style, 2), await createTopic(`${style}-copy`)];
  const [unrelated, calls] = [await createTopic(`${style}-unrelated`), [] as unknown[]];
  const hasPassed = async () => (await committed(topic)) + (await committed(unrelated)) === 10;
  await Promise.all([
    store(topic, [0, 1, 'crashes', 2], 0),
    store(topic, [3, 4, 5], 1),
    store(unrelated, [0, 1, 2]),
  ]);
  for (let starts = 1; !(await hasPassed()); starts++) {
    expect(starts, `the starts after these ${style}: ${calls.join(' ')}`).to.be.at.most(MAX_STARTS);
    const member = open();
    let killed: Promise<unknown> | undefined;
    const handler = async ({ data, partition }: Item) => {
      calls.push(data);
      if (data === 'crashes') return (killed = member.kill()).then(never);
      if (partition === 1) await sleep(NEIGHBOR_MS);
      return [{ topic: copies, data }];
    };
    const options = { attempts: 1, member: 'pod-0', inBatches: style === 'batches' };
    if (style === 'transactions') member.transform(topic, topic, handler, options);
    else member.process(topic, topic, handler, options);
    member.process(unrelated, unrelated, () => sleep(NEIGHBOR_MS), options);
    await member.program.until(async () => (await hasPassed()) || killed !== undefined);
    await (killed ?? member.close());
  }
  expect(await stored(`${topic}-dead`), style).to.deep.equal(['crashes']);
  expect(await stored(`${unrelated}-dead`), style).to.deep.equal([]);
  expect(calls, style).to.include.members(numbers(0, 6));
  if (style === 'transactions') expect(await stored(copies)).to.have.members(numbers(0, 6));
}

export const attempts: Subject = {
  title: 'Attempts of records',
  scenarios: [
    {
      promise: 'retries a record, and moves it to the dead letters without its writes',
      atVersion4: true,
      async check({ client, topic, admin, broker, stored, committed }) {
        const [copies, small, seen] = [`${topic}-copy`, `${topic}-small`, new Set<number>()];
        await admin.topics.create({ name: small, configs: { 'max.message.bytes': '1000' } });
        await broker.cli(`produce ${topic}`, ['0', '"throws"', '1', 'no JSON', '2', '"is refused"', '3']);
        client.transform(topic, topic, ({ data, attempt }, call) => {
          call.outputs.push({ topic: copies, data });
          if (data !== 'throws')
            return [{ topic: small, data: data === 'is refused' ? 'x'.repeat(2000) : 0 }];
          seen.add(attempt);
          throw new Error('bad record');
        });
        await client.until(async () => (await committed(topic)) === 7 && (await stored(copies)).includes(3));
        expect(await stored(copies)).to.deep.equal([0, 1, 2, 3]);
        expect([...seen]).to.deep.equal([1, 2]);
        expect(await broker.values(`${topic}-dead`)).to.deep.equal(['"throws"', 'no JSON', '"is refused"']);
      },
    },
    {
      promise: 'makes a dead letter of a record that crashes its process, and not of its neighbors',
      atVersion4: true,
      async check(scene) {
        await Promise.all([surviveCrashes(scene, 'records'), surviveCrashes(scene, 'transactions')]);
      },
    },
    {
      promise: 'finds the record that crashes its process within a batch',
      except: { node: '`connect()` has no handlers for batches.' },
      check: (scene) => surviveCrashes(scene, 'batches'),
    },
    {
      promise: 'continues with other records if a handler is stuck again after a crash',
      async check({ open, createTopic, topic, store, committed }) {
        const unrelated = await createTopic('unrelated');
        let calls = 0;
        const getStuck = async (): Promise<LibraryClient> => {
          const [member, before] = [open(), calls];
          member.process(topic, topic, () => (calls++, never()), { attempts: 5, member: 'pod-0' });
          await member.until(() => calls > before);
          return member;
        };
        await Promise.all([store(topic, ['stuck']), store(unrelated, [0])]);
        await (await getStuck()).kill();
        const restarted = await getStuck();
        restarted.process(unrelated, unrelated, () => 0);
        await restarted.until(async () => (await committed(unrelated)) === 1);
        await restarted.kill();
      },
    },
    {
      promise: 'counts attempts across restarts, and together with members in other languages',
      atVersion4: true,
      async check({ open, nextLibrary, topic, store, stored, committed }) {
        const failed: number[] = [];
        await store(topic, ['fails']);
        for (const turn of [0, 1, 2]) {
          const member = open({}, nextLibrary(turn % 2));
          let calls = 0;
          member.process(
            topic,
            topic,
            ({ attempt }) => {
              if (calls++ > 0) throw new Postpone(100);
              failed.push(attempt);
              throw new Error('bad record');
            },
            { attempts: 3 },
          );
          await member.until(async () => calls > 2 || (await committed(topic)) === 1);
          await member.close();
        }
        expect(failed).to.deep.equal([1, 2, 3]);
        expect(await stored(`${topic}-dead`)).to.deep.equal(['fails']);
      },
    },
    {
      promise: 'forgets what it knew about a partition when the partition moves',
      async check({ open, createTopic, store }) {
        const [topic, stays, visits] = [await createTopic('two', 2), open(), open()];
        const calls: { member: LibraryClient; partition: number; attempt: number }[] = [];
        const join = (member: LibraryClient): void =>
          member.process(
            topic,
            topic,
            ({ partition, attempt }) => {
              calls.push({ member, partition, attempt });
              throw new RetryAfter('1s');
            },
            { attempts: 100 },
          );
        await Promise.all([store(topic, [0], 0), store(topic, [1], 1)]);
        join(stays);
        await stays.until(() => new Set(calls.map(({ partition }) => partition)).size === 2);
        join(visits);
        await visits.until(() => calls.filter(({ member }) => member === visits).length >= 2);
        await visits.close();
        const moved = calls.find(({ member }) => member === visits)!.partition;
        const ofMoved = () => calls.filter(({ partition }) => partition === moved);
        await stays.until(() => ofMoved().at(-1)!.member === stays);
        expect(ofMoved().map(({ attempt }) => attempt)).to.deep.equal(numbers(1, ofMoved().length + 1));
      },
    },
    {
      promise: 'uses no attempt for a rebalance',
      async check({ open, nextLibrary, createTopic, store, stored, committed }) {
        const [topic, first] = [await createTopic('two', 2), open()];
        const busy = new Set<LibraryClient>();
        const join = (member: LibraryClient): void =>
          member.process(topic, topic, () => (busy.add(member).size < 2 ? sleep(NEIGHBOR_MS) : 0), {
            attempts: 1,
          });
        await Promise.all([0, 1].map((partition) => store(topic, numbers(0, 400), partition)));
        join(first);
        await first.until(() => busy.size === 1);
        join(open({}, nextLibrary()));
        await first.until(async () => (await committed(topic)) === 800);
        expect(await stored(`${topic}-dead`)).to.deep.equal([]);
      },
    },
    {
      promise: 'uses no attempt for a clean stop, even if its time runs out',
      atVersion4: true,
      async check({ open, topic, store }) {
        const seen: number[] = [];
        await store(topic, ['slow']);
        // A crash is only charged to a record after it was a suspect, which takes more than one round.
        for (const round of [1, 2, 3]) {
          const member = open({ closeTimeoutMs: 100 });
          member.process(topic, topic, ({ attempt }) => (seen.push(attempt), never()), { attempts: 5 });
          await member.until(() => seen.length === round);
          await member.disconnect();
          await member.kill();
        }
        expect(seen).to.deep.equal([1, 1, 1]);
      },
    },
    {
      promise: "uses no attempt for a broker's failure",
      async check({ client, topic, broker, together, store, stored, committed }) {
        const [seen, restarted] = [new Set<number>(), deferred()];
        await store(topic, [0, 1]);
        client.process(topic, topic, ({ attempt }) => (seen.add(attempt), restarted.promise), {
          attempts: 1,
        });
        await client.until(() => seen.size > 0);
        await together(() => broker.crashAndRestart());
        restarted.resolve();
        await client.until(async () => (await committed(topic)) === 2);
        expect([...seen]).to.deep.equal([1]);
        expect(await stored(`${topic}-dead`)).to.deep.equal([]);
      },
    },
    {
      promise: 'uses no attempt of a record or job when a deserializer says "later"',
      atVersion4: true,
      async check({ client, topic, queue, admin, store, stored, committed }) {
        const seen: unknown[] = [];
        await admin.queues.create(queue, { attempts: 1 });
        await Promise.all([store(topic, [0, 1]), client.add(queue, 'one', 2)]);
        client.process(topic, topic, ({ data, attempt }) => void seen.push([data, attempt]), {
          laterTimes: 4,
          attempts: 1,
        });
        client.work(queue, ({ data, attempt }) => [data, attempt], { laterTimes: 4 });
        expect(await client.wait(queue, 'one')).to.deep.equal([2, 1]);
        await client.until(async () => (await committed(topic)) === 2);
        expect(await stored(`${topic}-dead`)).to.deep.equal([]);
        expect(seen).to.deep.equal([
          [0, 1],
          [1, 1],
        ]);
      },
    },
    {
      promise: 'uses no attempt of a record or job when a serializer says "later" in its transaction',
      async check({ client, topic, queue, admin, createTopic, store, stored }) {
        const [target, followUps] = [await createTopic('out'), `${queue}-next`];
        const attempts: number[] = [];
        /** Each call writes its data, and the first calls also make one of the failing writes. */
        const writer =
          (failing: Output[]): Handler<Output[]> =>
          ({ data, attempt }) => {
            attempts.push(attempt);
            return [{ topic: target, data }, ...failing.splice(0, 1)];
          };
        const outage = (destination: { topic: string } | { queue: string }): Output[] =>
          (['RetryAfter', 'Postpone'] as const).map((later) => ({ ...destination, data: 0, later }));
        await admin.queues.create(queue, { attempts: 1 });
        await Promise.all([store(topic, ['record']), client.add(queue, 'one', 'job')]);
        client.transform(topic, topic, writer(outage({ topic: target })), { attempts: 1 });
        const writeForJob = writer([...outage({ topic: target }), ...outage({ queue: followUps })]);
        client.work(queue, async (job, call) => void call.outputs.push(...(await writeForJob(job, call))));
        await client.wait(queue, 'one');
        await client.until(
          async () => (await stored(target)).length + (await stored(`${topic}-dead`)).length >= 2,
        );
        expect(await stored(target)).to.have.members(['record', 'job']);
        expect(attempts).to.deep.equal([1, 1, 1, 1, 1, 1, 1, 1]);
      },
    },
  ],
};
