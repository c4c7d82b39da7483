// Members of consumer groups: lost messages, several topics, and handlers that get stuck.
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import type { Call, LibraryClient } from '../../../clients/library-client.ts';
import { COMMITS, LIMIT_MS, never, numbers, type Subject } from '../scenario.ts';

export const consumers: Subject = {
  title: 'Consumer groups',
  scenarios: [
    {
      promise: 'processes each record once although acknowledgements are lost',
      async check({ client, proxy, topic, store, committed }) {
        const seen: unknown[] = [];
        await store(topic, numbers(0, 500));
        client.process(topic, topic, ({ data }) => {
          if (seen.push(data) === 2) proxy.lose('requests');
          if (seen.length === 5) proxy.cut();
        });
        await client.until(() => seen.includes(499));
        await client.close();
        expect(seen).to.deep.equal(numbers(0, 500));
        expect(await committed(topic)).to.equal(500);
      },
    },
    {
      promise: 'transforms each record once although the outcome of a commit is lost',
      atVersion4: true,
      async check({ client, proxy, topic, store, stored, committed }) {
        let cuts = 0;
        await store(topic, numbers(0, 300));
        proxy.cutAtResponse(COMMITS, () => cuts++);
        client.transform(topic, topic, ({ data }) => [{ topic: `${topic}-copy`, data }]);
        await client.until(async () => (await committed(topic)) === 300);
        await client.until(async () => (await stored(`${topic}-copy`)).includes(299));
        await client.close();
        expect(cuts).to.equal(1);
        expect(await stored(`${topic}-copy`)).to.deep.equal(numbers(0, 300));
      },
    },
    {
      promise: 'processes several topics in one consumer, each with its own deserializer',
      async check({ client, topic, createTopic, store, committed, admin }) {
        const [raw, seen] = [await createTopic('raw'), new Map<string, unknown>()];
        await Promise.all([store(topic, ['text']), store(raw, ['text'])]);
        client.processBoth(topic, raw, topic, (item) => void seen.set(item.topic, item.data));
        await client.until(async () => (await committed(topic)) === 2);
        expect(Object.fromEntries(seen)).to.deep.equal({ [topic]: 'text', [raw]: Buffer.from('"text"') });
        expect((await admin.groups.describe(topic)).members).to.have.length(1);
      },
    },
    {
      promise: 'runs two workers with the same group and member name on two topics',
      async check({ client, topic, createTopic, store, committed }) {
        const topics = [topic, await createTopic('second')];
        for (const each of topics) client.process(each, topic, () => 0, { member: 'pod-0' });
        for (const round of [1, 2]) {
          for (const each of topics) await store(each, [round]);
          await client.until(async () => (await committed(topic)) === 2 * round);
        }
      },
    },
    {
      promise: 'continues with other partitions while a handler runs',
      except: {
        node: 'A worker runs one handler at a time, so its other partitions wait until the time limit.',
      },
      async check({ client, createTopic, store }) {
        const topic = await createTopic('two', 2);
        let [isStuck, others] = [false, 0];
        await store(topic, numbers(0, 30_000), 0);
        client.process(topic, topic, ({ partition }) => {
          if (partition === 1) return others++;
          isStuck = true;
          return never();
        });
        await client.until(() => isStuck);
        await store(topic, numbers(0, 200), 1);
        await client.until(() => others >= 200);
      },
    },
    {
      promise: 'moves the partition of a stuck handler to another member, logs that, and voids its writes',
      atVersion4: true,
      async check({ open, nextLibrary, createTopic, store, stored }) {
        const [topic, copies] = [await createTopic('three', 3), await createTopic('copy')];
        const members = [open(), open({}, nextLibrary())] as const;
        const [busy, released] = [new Set<LibraryClient>(), deferred()];
        const attempts: { member: LibraryClient; attempt: number; call: Call }[] = [];
        for (const member of members)
          member.transform(
            topic,
            topic,
            async ({ data, attempt }, call) => {
              busy.add(member);
              if (data !== 'stuck') return data === 'probe' ? [] : [{ topic: copies, data }];
              if (attempts.push({ member, attempt, call }) > 1) return [{ topic: copies, data: 'retried' }];
              await released.promise;
              return [{ topic: copies, data: 'late' }];
            },
            { maxProcessingMs: LIMIT_MS, attempts: 5 },
          );
        async function storeInAll(data: string): Promise<void> {
          for (const partition of [0, 1, 2]) await store(topic, [data], partition);
        }
        async function passThroughAll(data: string): Promise<void> {
          await storeInAll(data);
          await members[0].until(
            async () => (await stored(copies)).filter((each) => each === data).length === 3,
          );
        }

        await members[0].until(() => storeInAll('probe').then(() => busy.size === 2));
        await passThroughAll('before');
        await store(topic, ['stuck']);
        await passThroughAll('behind');
        const [first, second] = [attempts[0]!, attempts[1]!];
        expect([first.attempt, second.attempt]).to.deep.equal([1, 2]);
        expect(second.member === first.member, 'the partition has stayed').to.equal(false);
        await first.member.until(() => first.call.isTold && first.member.program.stderr.includes(topic));
        released.resolve();
        await passThroughAll('after');
        await Promise.all(members.map((member) => member.close()));
        expect(await stored(copies))
          .to.have.length(10)
          .and.include('retried');
      },
    },
    {
      promise: 'makes a dead letter of a record that is always stuck, also as the only member',
      async check({ client, topic, store, stored, committed }) {
        await store(topic, ['stuck', 'behind']);
        client.process(topic, topic, ({ data }) => (data === 'stuck' ? never() : 0), {
          maxProcessingMs: LIMIT_MS,
          attempts: 1,
        });
        await client.until(
          async () => (await committed(topic)) === 2 && (await stored(`${topic}-dead`)).length > 0,
        );
        expect(await stored(`${topic}-dead`)).to.deep.equal(['stuck']);
      },
    },
  ],
};
