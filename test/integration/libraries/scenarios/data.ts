// Data means the same in all libraries. Each library writes to its own topic, and then reads those of all.
import { expect } from 'chai';
import { bytesSerializer } from '@tidemark/client';
import { TOMBSTONE, type Item } from '../../../clients/driver-protocol.ts';
import { failureOf, numbers, type Subject } from '../scenario.ts';

const INTEGERS = [
  2 ** 53 - 1,
  2n ** 53n + 1n,
  -(2n ** 63n),
  2n ** 64n - 1n,
  10n ** 30n,
  { id: [2n ** 53n + 1n] },
];
const VALUES = [null, '', 'ü "€" <😀>\n', 0, -1.5, 1e300, false, [], { a: [1, { b: null }] }, ...INTEGERS];
const BYTES = Buffer.from(numbers(0, 256));
const HEADERS = { text: Buffer.from('ü'), binary: BYTES, empty: Buffer.alloc(0), none: null };

/** What the libraries of version 0.1.0 have stored, and what it means. */
const OLD_VALUES: readonly (readonly [stored: string | undefined, data: unknown])[] = [
  [undefined, TOMBSTONE],
  ['null', null],
  ['{"type":"Buffer","data":[1,2]}', { type: 'Buffer', data: [1, 2] }],
  ['9007199254740993', 2n ** 53n + 1n],
  ['1e+21', 1e21],
  ['"\\u003c"', '<'],
];

export const data: Subject = {
  title: 'Data',
  scenarios: [
    {
      promise: 'exchanges JSON, null, large integers and tombstones with every library',
      atVersion4: true,
      async check({ client, topic, allTopics, together }) {
        const values = [...VALUES, TOMBSTONE];
        for (const value of values) await client.send(topic, value, { key: 'ann' });
        await client.produce(
          topic,
          values.map((value) => ({ key: 'ann', data: value })),
        );
        await client.transaction(values.map((value) => ({ topic, key: 'ann', data: value })));
        await client.until(async () => (await client.read(topic)).length === 3 * values.length);
        await together();
        for (const each of allTopics)
          expect(await client.read(each), each).to.deep.equal([...values, ...values, ...values]);
        const processed: unknown[] = [];
        client.process(topic, topic, (item) => void processed.push(item.data));
        await client.until(() => processed.length >= values.length);
        expect(processed.slice(0, values.length)).to.deep.equal(values);
      },
    },
    {
      promise: 'exchanges the data and results of jobs with every library',
      async check({ client, queue, allTopics }) {
        client.work(queue, (job) => job.data);
        for (const other of allTopics.map((topic) => `${topic}-jobs`)) {
          const ids = await Promise.all(VALUES.map((value) => client.add(other, '', value)));
          expect(await Promise.all(ids.map((id) => client.wait(other, id))), other).to.deep.equal(VALUES);
        }
      },
    },
    {
      promise: 'exchanges bytes with every library, and tells empty bytes from a tombstone',
      async check({ client, topic, allTopics, together }) {
        const values = [BYTES, Buffer.alloc(0), TOMBSTONE];
        for (const value of values) await client.send(topic, value, { key: 'ann', raw: true });
        await together();
        for (const each of allTopics)
          expect(await client.read(each, { raw: true }), each).to.deep.equal(values);
      },
    },
    {
      promise: "exchanges headers with every library, and hides Tidemark's own",
      async check({ client, topic, queue, allTopics, together }) {
        await client.send(topic, 0, { headers: HEADERS });
        await client.add(queue, 'one', 0, { headers: HEADERS, delayMs: 1 });
        await together();
        for (const each of allTopics)
          expect(
            (await client.readItems(each)).map(({ headers }) => headers),
            each,
          ).to.deep.equal([HEADERS]);
        const job = await new Promise<Item>((resolve) => client.work(queue, resolve));
        expect(job.headers).to.deep.equal(HEADERS);
      },
    },
    {
      promise: 'chooses the same partition for a key as every library',
      async check({ client, createTopic, allTopics, together }) {
        const topic = await createTopic('five', 5);
        for (const at of numbers(0, 10)) await client.send(topic, at, { key: `ü${at}` });
        await together();
        const places = async (name: string) =>
          (await client.readItems(name)).map(({ key, partition }) => `${key} ${partition}`);
        const own = await places(topic);
        for (const each of allTopics) expect(await places(`${each}-five`), each).to.have.members(own);
      },
    },
    {
      promise: 'changes no value silently',
      async check({ client, library, topic, queue }) {
        for (const call of [client.send(topic, { ratio: NaN }), client.add(queue, '', [NaN])].map(failureOf))
          expect(await call).to.include({ kind: 'InvalidRequest' });
        const sent = client.send(topic, BYTES);
        if (library === 'node') expect((await failureOf(sent)).message).to.contain('bytesSerializer');
        else await sent;
        expect(await client.read(topic, { raw: true })).to.deep.equal(library === 'node' ? [] : [BYTES]);
      },
    },
    {
      promise: 'reads what the libraries of version 0.1.0 have written',
      async check({ client, topic, queue, tidemark }) {
        const format = { serializer: (text: string | undefined) => bytesSerializer(text!, topic) };
        for (const [stored] of OLD_VALUES) await tidemark.topic(topic, format).send(stored, { key: 'ann' });
        expect(await client.read(topic)).to.deep.equal(OLD_VALUES.map(([, value]) => value));
        client.work(queue, (job) => [job.data ?? null]);
        for (const withoutData of [undefined, 'null']) {
          const { id } = await tidemark.queue(queue, format).add(withoutData);
          expect(await client.wait(queue, id)).to.deep.equal([null]);
        }
      },
    },
  ],
};
