// Sending and reading records, through a proxy that fails.
import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import { failureOf, MAX_MESSAGE_BYTES, numbers, records, WRITES, type Subject } from '../scenario.ts';

export const sending: Subject = {
  title: 'Sending and reading',
  scenarios: [
    {
      promise: 'returns a receipt, and reads a topic without a group',
      async check({ client, tidemark, createTopic }) {
        const topic = await createTopic('three', 3);
        const receipts = [
          await client.send(topic, 0, { key: 'ann' }),
          await client.send(topic, 1, { key: 'ann' }),
        ];
        const items = await client.readItems(topic);
        expect(items.map(({ key, data }) => `${key} ${String(data)}`)).to.deep.equal(['ann 0', 'ann 1']);
        // A slow send is hedged, and its copy leaves a gap in the offsets.
        const offsets: number[] = [];
        for await (const { offset } of tidemark.topic(topic).read()) offsets.push(offset);
        expect(receipts).to.deep.equal(
          items.map(({ partition }, at) => ({ partition, offset: offsets[at] })),
        );
      },
    },
    {
      promise: 'stores a record once although the response is lost',
      atVersion4: true,
      async check({ client, proxy, topic, stored, committed }) {
        let cuts = 0;
        proxy.cutAtResponse(WRITES, () => cuts++);
        await client.send(topic, 1);
        expect(cuts).to.equal(1);
        expect(await stored(topic)).to.deep.equal([1]);
        client.process(topic, topic, () => 0);
        await client.until(async () => (await committed(topic)) > 0);
        expect(await committed(topic)).to.equal(1);
      },
    },
    {
      promise: 'produces once and in order through a cut and HTTP errors',
      async check({ client, proxy, topic, stored }) {
        await client.produce(topic, records(0, 1));
        proxy.lose('responses');
        const unanswered = client.produce(topic, records(1, 2000));
        await until(async () => (await stored(topic)).length > 1);
        proxy.errorStatuses.push(404, 500, 400);
        proxy.cut();
        const failures = await Promise.all([unanswered, client.produce(topic, records(2000, 3000))]);
        expect(failures).to.deep.equal([[], []]);
        await client.close();
        expect(await stored(topic)).to.deep.equal(numbers(0, 3000));
      },
    },
    {
      promise: 'reads each record once through a cut',
      async check({ client, proxy, topic, store }) {
        const seen: unknown[] = [];
        await store(topic, numbers(0, 10));
        client.follow(topic, ({ data }) => seen.push(data));
        await client.until(() => seen.length >= 10);
        proxy.lose('responses');
        await store(topic, numbers(10, 20));
        proxy.cut();
        await client.until(() => seen.length >= 20);
        expect(seen).to.deep.equal(numbers(0, 20));
        await client.close();
      },
    },
    {
      promise: 'delivers records above 4 MiB, and fails only oversized records',
      async check({ client, topic }) {
        const large = 'x'.repeat(0.75 * MAX_MESSAGE_BYTES);
        const lengthOf = (data: unknown): number => (data as string).length;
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
      },
    },
    {
      promise: 'continues to send and to process if a topic is created again',
      async check({ client, topic, broker, admin, committed }) {
        const seen: unknown[] = [];
        await client.send(topic, 0);
        await client.produce(topic, records(1, 2));
        client.process(topic, topic, ({ data }) => seen.push(data));
        await client.until(async () => (await committed(topic)) === 2);
        await broker.cli(`topic delete ${topic} --yes`);
        await admin.topics.create({ name: topic });
        await client.send(topic, 2);
        // The producer may fail the write with which it learns of the deletion.
        const failures = await client.produce(topic, records(3, 4));
        expect(await client.produce(topic, records(4, 5))).to.deep.equal([]);
        await client.until(() => seen.includes(4));
        expect(seen).to.deep.equal(failures.length === 0 ? [0, 1, 2, 3, 4] : [0, 1, 2, 4]);
      },
    },
    {
      promise: 'ends a reader with an error if its topic is deleted',
      async check({ client, topic, broker, admin, store }) {
        await store(topic, [0]);
        await new Promise((resolve) => client.follow(topic, resolve));
        await broker.cli(`topic delete ${topic} --yes`);
        await admin.topics.create({ name: topic });
        await client.program.until(() => client.failures.length > 0);
        expect(client.failures[0]).to.have.property('kind', 'NotFound');
      },
    },
  ],
};
