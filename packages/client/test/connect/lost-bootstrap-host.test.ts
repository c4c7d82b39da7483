// `connect()` creates its inner clients on first use, which can be long after its bootstrap addresses have
// gone.
import { Admin } from '@tidemark/client/admin';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

describe('an application whose only bootstrap host has died', () => {
  it('starts to use further topics, groups, queues and transactions', () =>
    ClientFixture.run(async (fixture) => {
      const { clock, random, transport } = fixture.process('application').options;
      const tidemark = connect(fixture.network.addresses[2]!, { clock, random, transport });
      await tidemark.topic('first').send('record');
      fixture.hosts[2]!.end('kill');
      await fixture.pause(1_500);

      const [orders, mails] = [tidemark.topic('orders'), tidemark.queue('mails')];
      const seen = new Promise((resolve) => orders.process('billing', ({ data }) => resolve(data)));
      mails.process(() => 'sent');
      const committed = tidemark.transaction((transaction) => orders.send('order', { transaction }));
      const results = Promise.all([committed.then(() => seen), mails.request('mail')]);
      expect(await Promise.race([results, fixture.pause(5_000)])).to.deep.equal(['order', 'sent']);
      await tidemark.close({ timeout: '1s' });
    }));
});

describe('an admin client that has already made a change', () => {
  for (const fault of ['is silent', 'refuses connections']) {
    it(`turns to other brokers if its only bootstrap host ${fault}`, () =>
      ClientFixture.run(async (fixture) => {
        const admin = new Admin({
          ...fixture.process('operator').options,
          brokers: [fixture.network.addresses[2]!],
        });
        await admin.topics.create({ name: 'orders' });
        if (fault === 'is silent') fixture.hosts[2]!.pause();
        else fixture.hosts[2]!.end('kill');
        await fixture.pause(1_500);

        const changes = { 'retention.ms': '60000' };
        const changed = admin.configs.alter({ resource: { type: 'topic', name: 'orders' }, changes });
        const result = changed.then(() => admin.cluster.describe()).then(() => 'done');
        expect(await Promise.race([result, fixture.pause(8_000)])).to.equal('done');
        await admin.close();
      }));
  }
});
