// A configuration that lists a broker as the only voter, as Kafka's for a single node do, needs no settings
// for the internal topics.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';

describe('a lone broker that lists itself as the only voter', () => {
  it('has queues, groups, transactions and scheduled records', async () => {
    const broker = await TestBroker.start({
      'node.id': '1',
      'controller.quorum.voters': '1@127.0.0.1:9291',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    });
    const tidemark = connect(`127.0.0.1:${broker.port}`);
    try {
      const [orders, mails] = [tidemark.topic<string>('orders'), tidemark.queue<string>('mails')];
      const sent = new Promise((resolve) => mails.process(({ data }) => resolve(data)));
      orders.process('billing', ({ data, transaction }) => mails.add(data, { transaction }));
      await orders.send('order', { delay: 1 });
      expect(await sent).to.equal('order');
    } finally {
      await tidemark.close();
      await broker.stop();
    }
  });
});
