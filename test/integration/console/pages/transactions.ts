import { Producer } from '@tidemark/client';
import { expect } from 'chai';
import type { ConsoleTest } from '../console-fixture.ts';

export function testTransactions(test: ConsoleTest): void {
  test('shows what transactions block, and ends only the one that the user has checked', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'payout-events';
    await admin.topics.create({ name: topic, partitions: 1 });
    const producerOf = (id: string) => own(new Producer({ brokers, config: { 'transactional.id': id } }));
    const [worker, outbox] = [producerOf('payout-worker'), producerOf('payout-outbox')];
    const prepare = () => outbox.prepareTransaction((tx) => tx.send({ topic, value: 'approved' }));
    const stateOf = async (id: string) => (await admin.transactions.describe(id)).state;
    await producerOf('payout-audit').transaction((tx) => tx.send({ topic, value: 'checked' }), {
      waitUntilVisible: true,
    });
    await worker.beginTransaction();
    await worker.send({ topic, value: 'sent' });
    const first = await prepare();

    await ui.open('transactions', { filter: 'payout-' });
    expect(await ui.page.locator('td strong').allInnerTexts()).to.deep.equal([
      'payout-worker',
      'payout-outbox',
      'payout-audit',
    ]);
    await ui.see('blocks up to 2 records', ui.row('payout-worker'));
    await ui.see('blocks up to 1 record', ui.row('payout-outbox'));
    await ui.audit('transactions');
    await ui.click('Abort', ui.row('payout-worker'));
    expect(await ui.submit('Abort transaction')).to.equal('tidemark transaction abort payout-worker');
    expect(await worker.commitTransaction().catch(String)).to.match(/FENCED|EPOCH/);

    const openCommit = async () => {
      await ui.open('transactions');
      await ui.click('Commit', ui.row('payout-outbox'));
      await ui.dialog.getByLabel('Type commit').fill('commit');
    };
    await openCommit();
    await first.abort();
    await prepare();
    await ui.click('Commit transaction');
    await ui.see('has changed or ended', ui.dialog);
    expect(await stateOf('payout-outbox')).to.equal('Prepared');
    await openCommit();
    await ui.submit('Commit transaction');
    expect(await stateOf('payout-outbox')).to.match(/Commit$/);
  });
}
