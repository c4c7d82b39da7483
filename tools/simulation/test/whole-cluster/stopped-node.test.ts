// Everything that is created on first use must work while one of three nodes is stopped.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { ClientFixture } from '../fixtures/client-fixture.ts';

describe('a new cluster with a stopped node', () => {
  it('creates topics, groups, queues, schedules and transactions', () =>
    ClientFixture.run(async (fixture) => {
      const stopped = fixture.hosts[2]!;
      stopped.stop('kill');
      while (stopped.isUp) await fixture.pause(50);
      const { brokers, clock, random, transport } = fixture.process('application').options;
      const tidemark = connect(brokers, { clock, random, transport });
      const [orders, mails] = [tidemark.topic('orders'), tidemark.queue('mails')];
      const seen: unknown[] = [];
      orders.process('billing', ({ data }) => void seen.push(data));
      mails.process(({ data }) => void seen.push(data));
      await tidemark.transaction((transaction) => orders.send('order', { transaction }));
      await mails.add('mail', { delay: '100ms' });
      await fixture.pause(5_000);
      expect(seen).to.have.members(['order', 'mail']);
      expect(fixture.hosts[0]!.node!.partitionsOf('mails')[0]!.replicas).to.have.members([1, 2, 3]);
      await tidemark.close({ timeout: '1s' });
    }));
});
