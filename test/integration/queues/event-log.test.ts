// The event log of a queue with retention and namespaces.
// `packages/engine/delivery/test/job-events/job-event-log.test.ts` tests the rest.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { until } from '../../eventually.ts';
import { NamespaceBroker } from '../namespaces/namespace-broker.ts';

describe('the event log of a queue @extended', () => {
  let broker: NamespaceBroker;
  before(async () => {
    broker = await NamespaceBroker.start({
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'log.retention.check.interval.ms': '100',
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    });
  });
  after(() => broker.stop());

  it('forgets finished jobs after keepFinished, although a partition of the queue is idle', async () => {
    const tidemark = connect(broker.brokers);
    try {
      const queue = tidemark.queue('mails', { partitions: 2, keepFinished: { age: '1s' } });
      let id: string | undefined;
      queue.process((job) => void (id = job.id));
      await queue.add('a');
      await until(async () => id !== undefined && (await queue.find(id)) === undefined);
      expect(await queue.list('completed')).to.deep.equal([]);
    } finally {
      await tidemark.close();
    }
  });

  it('takes the transactions of a user in a namespace', async () => {
    const { brokers, ...options } = await broker.create('shop', {});
    const tidemark = connect(brokers, options);
    try {
      const [uploads, mails] = [
        tidemark.queue<string, string>('uploads'),
        tidemark.queue<string, string>('mails'),
      ];
      uploads.process(
        async ({ data, transaction }) => (await mails.add(data, { id: 'mail', transaction })).id,
      );
      mails.process(({ data }) => `sent ${data}`);
      expect(await uploads.request('photo', { timeout: '1h' })).to.equal('mail');
      await until(async () => (await mails.find('mail'))?.state === 'completed');
    } finally {
      await tidemark.close();
    }
  });
});
