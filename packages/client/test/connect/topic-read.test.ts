// The receipts of `Topic.send`, and `Topic.read`.
import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import { Producer, UnrecoverableError, type ReadTopicOptions } from '@tidemark/client';
import { rejection } from '../fixture.ts';
import { collected, connectScenario } from './connect-scenario.ts';

describe('the receipt of a record', () => {
  connectScenario('has its position, in a transaction after the commit', async ({ tidemark }) => {
    const topic = tidemark.topic('orders', { partitions: 1 });
    expect(await topic.send(1)).to.deep.equal({ partition: 0, offset: 0 });
    const receipt = await tidemark.transaction(async (transaction) => {
      const early = await topic.send(2, { transaction });
      expect(() => early.offset).to.throw('INVALID_TXN_STATE');
      return early;
    });
    expect([receipt.partition, receipt.offset]).to.deep.equal([0, 1]);
    expect(await tidemark.topic('orders', { acks: 0 }).send(3)).to.deep.equal({
      partition: 0,
      offset: undefined,
    });
  });
});

describe('reading a topic', () => {
  connectScenario(
    'ends after the committed records that existed at its start',
    async ({ fixture, tidemark }) => {
      const topic = tidemark.topic('orders', { partitions: 1 });
      await topic.send(1);
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'aborts' } });
      await rejection(
        producer.transaction(async (transaction) => {
          await transaction.send({ topic: 'orders', value: '"aborted"' });
          throw new Error('abort');
        }),
      );
      await producer.close();
      await tidemark.transaction((transaction) => topic.send(2, { transaction }));
      const read: unknown[] = [];
      for await (const { data } of topic.read()) read.push(data, (await topic.send('later')).partition);
      expect(read).to.deep.equal([1, 0, 2, 0]);
    },
  );

  connectScenario('takes a start, partitions and a limit', async ({ fixture, tidemark }) => {
    const topic = tidemark.topic('orders', { partitions: 3 });
    const { partition } = await topic.send(0, { key: 'ann' });
    await fixture.pause(2_000);
    await topic.send(1, { key: 'ann' });
    await topic.send(2, { key: 'ann' });
    const read = async (options: ReadTopicOptions) =>
      (await collected(topic.read(options))).map(({ data }) => data);
    const second = new Date((await collected(topic.read()))[1]!.record.timestampMs);
    expect(await read({ start: second })).to.deep.equal([1, 2]);
    expect(await read({ start: { [partition]: 2 } })).to.deep.equal([2]);
    expect(await read({ start: { [partition]: 3 } })).to.deep.equal([]);
    expect(await read({ limit: 2, follow: true })).to.deep.equal([0, 1]);
    expect(await read({ partitions: [(partition + 1) % 3] })).to.deep.equal([]);
    const errorOf = async (options: ReadTopicOptions) => (await rejection(read(options))).error;
    expect(await errorOf({ start: { [partition]: 4 } })).to.equal('OFFSET_OUT_OF_RANGE');
    expect(await errorOf({ partitions: [3] })).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
    expect(await errorOf({ start: 'latest' })).to.equal('INVALID_REQUEST');
    expect(await errorOf({ start: 5 as never })).to.equal('INVALID_REQUEST');
    expect((await rejection(tidemark.topic('typo').read().next())).error).to.equal(
      'UNKNOWN_TOPIC_OR_PARTITION',
    );
  });

  connectScenario('continues after a record that cannot be deserialized', async ({ tidemark }) => {
    const topic = tidemark.topic('orders', {
      partitions: 1,
      serializer: (text: string) => Buffer.from(text),
    });
    for (const text of ['{', '"valid"']) await topic.send(text);
    const [broken, valid] = await collected(topic.read());
    expect(() => broken!.data).to.throw(UnrecoverableError);
    expect(valid!.data).to.equal('valid');
  });

  connectScenario(
    'fails if the topic is deleted, also if it is created again',
    async ({ fixture, tidemark }) => {
      const topic = tidemark.topic('orders');
      await topic.send('old');
      const reads = [undefined, [0]].map((partitions) =>
        rejection(collected(topic.read({ follow: true, partitions }))),
      );
      await fixture.pause(1_000);
      await fixture.admin.topics.delete('orders');
      await fixture.admin.topics.create({ name: 'orders', partitions: 1 });
      for (const read of reads) expect((await read).message).to.contain('orders was deleted');
    },
  );

  connectScenario('follows new records until an abort or the close', async ({ fixture, tidemark }) => {
    const topic = tidemark.topic('orders');
    await topic.send('old');
    const stop = new AbortController();
    const latest = collected(topic.read({ start: 'latest', follow: true, signal: stop.signal }));
    const endless = rejection(collected(topic.read({ follow: true })));
    await fixture.pause(1_000);
    await topic.send('new');
    await fixture.pause(1_000);
    stop.abort();
    expect((await latest).map(({ data }) => data)).to.deep.equal(['new']);
    expect(getEventListeners(stop.signal, 'abort')).to.deep.equal([]);
    await tidemark.close();
    expect((await endless).message).to.contain('the client is closed');
  });
});
