// Requests over topics, with a real server: workers of consumer groups and share groups reply.
import { expect } from 'chai';
import { Consumer, ShareConsumer, Requester, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { eventually } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

describe('requests and replies', () => {
  let server: ServerProcess;
  let brokers: readonly string[];
  const open: { close(): Promise<unknown> }[] = [];
  const opened = <T extends { close(): Promise<unknown> }>(client: T): T => {
    open.push(client);
    return client;
  };

  before(async () => {
    server = await startServer({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
    brokers = [server.address];
    const admin = opened(new Admin({ brokers }));
    await admin.topics.create({ name: 'prices' });
    const changes = { 'share.auto.offset.reset': 'earliest', 'share.expiration.enable': 'true' };
    await admin.configs.alterMany([{ resource: { type: 'group', name: 'sellers' }, changes }]);
  });
  afterEach(async () => {
    await Promise.all(open.splice(0).map((client) => client.close()));
  });
  after(() => server.dispose());

  it('reach the instance that has sent the request, also if others use the same topic', async () => {
    const worker = opened(
      new Consumer({ brokers, groupId: 'shop', config: { 'auto.offset.reset': 'earliest' } }),
    );
    worker.subscribe(['prices']);
    void worker.run({
      eachMessage: async (record) => {
        const text = `${Buffer.from(record.value!).toString()} costs 3`;
        expect(await worker.reply(record, text, { headers: { currency: 'EUR' } })).to.equal(true);
      },
    });
    const options = { brokers, replyDeserializer: stringDeserializer };
    const [one, other] = [opened(new Requester(options)), opened(new Requester(options))];
    const send = async (requester: typeof one, value: string): Promise<string | null> =>
      (await requester.request({ topic: 'prices', value })).value;
    expect(await Promise.all([send(one, 'tea'), send(other, 'milk'), send(one, 'jam')])).to.deep.equal([
      'tea costs 3',
      'milk costs 3',
      'jam costs 3',
    ]);
    const reply = await one.request({ topic: 'prices', key: 'k', value: 'ink', headers: { of: 'me' } });
    expect(Buffer.from(reply.header('currency')!).toString()).to.equal('EUR');
  });

  it('time out, and do not reach workers of a share group after that @extended', async () => {
    const requester = opened(new Requester({ brokers }));
    const late = await requester
      .request({ topic: 'prices', value: 'late' }, { timeoutMs: 1_000 })
      .catch(String);
    expect(late).to.match(/REQUEST_TIMED_OUT: prices: the request got no reply within 1000 ms/);
    const queue = opened(new ShareConsumer({ brokers, groupId: 'sellers', topics: ['prices'] }));
    const seen: string[] = [];
    void queue.run(async (job) => {
      seen.push(Buffer.from(job.record.value!).toString());
      await queue.reply(job, 'sold');
    });
    const { value } = await requester.request({ topic: 'prices', value: 'in time' });
    expect(Buffer.from(value!).toString()).to.equal('sold');
    expect(seen).not.to.include('late');
  });

  it('notify workers when the requester is gone @extended', async () => {
    const consumer = opened(new Consumer({ brokers }));
    consumer.assign([{ topic: 'prices', partition: 0, position: 'end' }]);
    await consumer.position({ topic: 'prices', partition: 0 });
    const requester = new Requester({ brokers });
    const failed = requester.request({ topic: 'prices', partition: 0, value: 'who?' }).catch(String);
    for await (const request of consumer.records()) {
      expect(await consumer.isAwaited(request)).to.equal(true);
      await requester.close();
      expect(await failed).to.include('the requester is closed');
      const isGone = async (): Promise<true | undefined> =>
        (await consumer.isAwaited(request)) ? undefined : true;
      await eventually('the end of the requester', isGone);
      expect(await consumer.reply(request, 'me')).to.equal(false);
      break;
    }
  });

  it('are the only records that can be replied to', async () => {
    const consumer = opened(new Consumer({ brokers }));
    const record = { topic: 'prices', partition: 0, offset: 7, headers: [] };
    const rejected = await consumer.reply(record as never, 'x').catch(String);
    expect(rejected).to.include('prices-0@7 is not a request');
    const requester = new Requester({ brokers });
    await requester.close();
    expect(await requester.request({ topic: 'prices' }).catch(String)).to.include('the requester is closed');
  });
});
