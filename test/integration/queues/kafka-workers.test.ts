// Share consumers of Kafka's protocol know nothing of flows, `maxActive` and cancellations, which brokers
// enforce for them.
import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { connect, type Tidemark } from '@tidemark/client';
import type { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { KafkaClient, startWithContext } from '../../../packages/server/kafka/test/kafka-client.ts';
import { until } from '../../eventually.ts';
import { kafkaUser } from './kafka-user.ts';
import { nextJob } from './queue-users.ts';

describe("a worker with Kafka's protocol", () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let tidemark: Tidemark;
  const connections: KafkaClient[] = [];
  const kafka = kafkaUser(async () => {
    const client = await KafkaClient.connect(context, { ...ANONYMOUS_CALLER, host: '127.0.0.1' });
    connections.push(client);
    return client;
  });

  before(async () => {
    ({ broker, context } = await startWithContext({
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.share.record.lock.duration.ms': '3600000',
      'group.share.session.timeout.ms': '600000',
    }));
    tidemark = connect(`127.0.0.1:${broker.port}`);
  });
  after(async () => {
    for (const connection of connections) connection.close();
    await tidemark.close();
    await broker.stop();
  });

  it('runs the children of a flow and then their parent, but not a parent that has lost a child', async () => {
    const queue = tidemark.queue<string>('steps', { partitions: 1, backoff: 0 });
    const step = (id: string, delay?: string) => ({ queue, id, data: id, delay });
    await tidemark.addFlow({ ...step('dead'), children: [step('lost', '1h')] });
    await tidemark.addFlow({ ...step('root'), children: [step('child')] });
    await queue.cancel('lost');
    const worker = await kafka.work('steps', 5);
    await until(async () => (await queue.counts()).dead === 1);
    await (await nextJob(worker)).fail();
    const child = await nextJob(worker);
    expect([child.data, child.attempt, (await queue.find('root'))!.state]).to.deep.equal([
      'child',
      2,
      'waiting-children',
    ]);
    await child.complete();
    const parent = await nextJob(worker);
    expect(parent.data).to.equal('root');
    await parent.complete();
    expect(await queue.wait('root')).to.equal(undefined);
    expect(await worker.poll()).to.equal(undefined);
  });

  it('shares maxActive with others, and keeps the slot of a cancelled job until its result, which is ignored', async () => {
    const queue = tidemark.queue<string>('limited', { partitions: 1, maxActive: 1 });
    for (const id of ['a', 'b', 'c', 'd']) await queue.add(id, { id });
    const first = await kafka.work('limited', 5);
    const running = await nextJob(first);
    const second = await kafka.work('limited', 5);
    for (const id of ['a', 'b']) expect(await queue.cancel(id)).to.equal('cancelled');
    expect([running.data, await first.poll(), await second.poll()]).to.deep.equal([
      'a',
      undefined,
      undefined,
    ]);
    await running.complete();
    expect((await nextJob(second)).data).to.equal('c');
    expect([await first.poll(), await second.poll()]).to.deep.equal([undefined, undefined]);
    expect((await queue.find('a'))!.state).to.equal('cancelled');
  });
});
