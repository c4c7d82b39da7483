// Records that are delivered later, with a real server.
import { expect } from 'chai';
import {
  Consumer,
  Producer,
  ShareConsumer,
  stringDeserializer,
  type ConsumerOptions,
  type ConsumerRecord,
} from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { until } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

type TextRecord = ConsumerRecord<string | null, string | null>;

describe('scheduled records @extended', () => {
  let server: ServerProcess;
  let brokers: readonly string[];
  let producer: Producer;
  let topics = 0;

  before(async () => {
    server = await startServer();
    brokers = [server.address];
    producer = new Producer({ brokers, config: { 'linger.ms': 20 } });
  });
  after(async () => {
    await producer.close();
    await server.dispose();
  });

  async function newTopic(configs: Record<string, string> = {}): Promise<string> {
    const admin = new Admin({ brokers });
    const name = `later-${++topics}`;
    await admin.topics.create({ name, partitions: 1, configs });
    await admin.close();
    return name;
  }

  /** Reads `count` records, and when each of them arrived. */
  async function read(
    topic: string,
    count: number,
    config: ConsumerOptions['config'] = {},
  ): Promise<readonly { readonly record: TextRecord; readonly arrivedMs: number }[]> {
    const options = { keyDeserializer: stringDeserializer, valueDeserializer: stringDeserializer };
    const consumer = new Consumer({ brokers, config, ...options });
    consumer.assign([{ topic, partition: 0, position: 'start' }]);
    const found: { record: TextRecord; arrivedMs: number }[] = [];
    for await (const record of consumer.records()) {
      found.push({ record, arrivedMs: Date.now() });
      if (found.length === count) break;
    }
    await consumer.close();
    return found;
  }

  const delayed = (topic: string, value: string, delayMs: number) => ({
    topic,
    value,
    headers: { 'tidemark.delay.ms': String(delayMs), trace: value },
  });

  it('arrive when they are due, in this order, and never early', async () => {
    const topic = await newTopic();
    const sentMs = Date.now();
    const receipts = await Promise.all([
      producer.send({ topic, value: 'now' }),
      producer.send(delayed(topic, 'third', 600)),
      producer.send(delayed(topic, 'first', 200)),
      producer.send(delayed(topic, 'second', 400)),
      producer.send({ topic, value: 'also now' }),
    ]);
    const first = receipts[0].offset;
    expect(receipts.map(({ offset }) => offset - first)).to.deep.equal([0, 1, 2, 3, 4]);
    const found = await read(topic, 5);
    expect(found.map(({ record }) => record.value)).to.deep.equal([
      ...['now', 'also now', 'first', 'second', 'third'],
    ]);
    for (const [at, delayMs] of [200, 400, 600].entries()) {
      const { record, arrivedMs } = found[at + 2]!;
      expect(arrivedMs - sentMs).to.be.at.least(delayMs);
      expect(record.headers.map(({ key }) => key)).to.deep.equal(['trace']);
    }
  });

  it('of a transaction wait from its commit, and are dropped if it is aborted', async () => {
    const topic = await newTopic();
    const transactional = new Producer({ brokers, config: { 'transactional.id': 'later', 'linger.ms': 20 } });
    const abort = transactional.transaction(async (transaction) => {
      await transaction.send(delayed(topic, 'never', 0));
      throw new Error('changed my mind');
    });
    expect(await abort.catch(String)).to.include('changed my mind');
    let committingMs = 0;
    await transactional.transaction(async (transaction) => {
      // In the same batch.
      await Promise.all([
        transaction.send({ topic, value: 'now' }),
        transaction.send(delayed(topic, 'later', 300)),
      ]);
      await new Promise((resolve) => setTimeout(resolve, 400));
      committingMs = Date.now();
    });
    await transactional.close();
    const found = await read(topic, 2, { 'isolation.level': 'read_committed' });
    expect(found.map(({ record }) => record.value)).to.deep.equal(['now', 'later']);
    expect(found[1]!.arrivedMs - committingMs).to.be.at.least(300);
  });

  it('can be listed, changed and cancelled by the offset in their receipt', async () => {
    const topic = await newTopic();
    const inAnHour = { topic, key: 'k', headers: { trace: 'x' }, delayMs: 3_600_000 };
    const values = ['moved', 'cancelled', 'waiting'];
    const receipts = await Promise.all(values.map((value) => producer.send({ ...inAnHour, value })));
    const [moved, cancelled, waiting] = receipts.map(({ offset }) => ({ topic, partition: 0, offset }));
    const admin = new Admin({ brokers });
    const { schedules } = admin;
    expect(await schedules.cancel(cancelled!)).to.equal('CANCELLED');
    expect(await schedules.cancel(cancelled!)).to.equal('CANCELLED');
    expect(await schedules.cancel({ ...cancelled!, offset: 99 })).to.equal('NOT_FOUND');
    expect(await schedules.reschedule(moved!, Date.now())).to.equal('RESCHEDULED');
    const [record] = await read(topic, 1);
    expect(record!.record).to.include({ key: 'k', value: 'moved' });
    expect(await schedules.cancel(moved!)).to.equal('ALREADY_DELIVERED');
    const listed = await schedules.list({ topic, partition: 0 }, { includeContent: true });
    expect(listed.map(({ offset }) => offset)).to.deep.equal([waiting!.offset]);
    const { key, value, headers } = listed[0]!.content!;
    expect([key, value, headers[0]!.value].map(String)).to.deep.equal(
      ['k', 'waiting', 'x'].map((text) => String(Buffer.from(text))),
    );
    expect(headers.map((header) => header.key)).to.deep.equal(['trace']);
    await admin.close();
  });

  it('of a recreated topic are not affected by receipts of the former one', async () => {
    const topic = await newTopic();
    const former = await producer.send({ topic, value: 'ann', delayMs: 3_600_000 });
    const admin = new Admin({ brokers });
    await admin.topics.delete(topic);
    await admin.topics.create({ name: topic, partitions: 1 });
    const other = new Producer({ brokers });
    const { topicId, offset } = await other.send({ topic, value: 'bob', delayMs: 3_600_000 });
    expect(offset).to.equal(former.offset);
    const { schedules } = admin;
    const outcomes = [
      await schedules.cancel(former),
      await schedules.reschedule(former, 0),
      await schedules.list(former),
    ];
    expect(outcomes).to.deep.equal(['NOT_FOUND', 'NOT_FOUND', []]);
    expect((await schedules.list({ topic, partition: 0 }))[0]).to.include({ topicId, offset });
    await Promise.all([admin.close(), other.close()]);
  });

  it('are rejected if the time is invalid or after their expiry', async () => {
    const topic = await newTopic();
    const errorOf = (record: object): Promise<unknown> => producer.send({ topic, ...record }).catch(String);
    expect(await errorOf({ delayMs: 367 * 86_400_000 })).to.match(/INVALID_RECORD.*above the maximum of/);
    expect(await errorOf({ delayMs: 5, deliverAtMs: 5 })).to.match(/INVALID_RECORD.*set only one/);
    const expiring = { 'tidemark.expire.at': String(Date.now() + 600_000) };
    expect(await errorOf({ delayMs: 700_000, headers: expiring })).to.match(/INVALID_RECORD.*expires at/);
    const inAnHour = Date.now() + 3_600_000;
    const headers = { 'tidemark.expire.at': String(inAnHour) };
    const waiting = await producer.send({ topic, value: 'x', delayMs: 600_000, headers });
    const admin = new Admin({ brokers });
    const moved = await admin.schedules.reschedule(waiting, inAnHour).catch(String);
    expect(moved).to.match(/INVALID_RECORD.*expires at/);
    await admin.close();
  });

  it('reach workers of a queue, which do not wait for the others', async () => {
    const topic = await newTopic();
    const admin = new Admin({ brokers });
    const changes = { 'share.auto.offset.reset': 'earliest' };
    await admin.configs.alterMany([{ resource: { type: 'group', name: topic }, changes }]);
    const second = await producer.send(delayed(topic, 'second', 3_600_000));
    await producer.send({ topic, value: 'first' });
    const queue = new ShareConsumer({ brokers, groupId: topic, topics: [topic] });
    const seen: string[] = [];
    void queue.run((job) => void seen.push(Buffer.from(job.record.value!).toString()));
    await until(() => seen.length === 1);
    await admin.schedules.reschedule(second, Date.now());
    await until(() => seen.length === 2);
    await Promise.all([queue.close(), admin.close()]);
    expect(seen).to.deep.equal(['first', 'second']);
  });

  it('can be repeated @extended', async () => {
    const topic = await newTopic();
    const admin = new Admin({ brokers });
    const partition = { topic, partition: 0 };
    const recurring = { ...partition, name: 'tick', cron: '* * * * * ?', value: 'tick' };
    const putMs = Date.now();
    expect(await admin.schedules.putRecurring(recurring)).to.be.at.least(putMs);
    const found = await read(topic, 2);
    const times = found.map(({ record }) => record.timestampMs);
    // A busy broker can miss an occurrence.
    expect(times[1]).to.be.above(times[0]!);
    expect(times.map((timeMs) => timeMs % 1_000)).to.deep.equal([0, 0]);
    const [listed] = await admin.schedules.listRecurring(partition);
    expect(listed).to.include({ name: 'tick', cron: '* * * * * ?', timeZone: 'UTC' });
    expect(await admin.schedules.cancelRecurring(partition, 'tick')).to.equal('CANCELLED');
    expect(await admin.schedules.cancelRecurring(partition, 'tick')).to.equal('NOT_FOUND');
    const never = { ...recurring, cron: '0 0 0 30 2 ?' };
    expect(await admin.schedules.putRecurring(never).catch(String)).to.match(/INVALID_REQUEST.*never/);
    await admin.close();
  });
});
