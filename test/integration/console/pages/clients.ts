import { Producer } from '@tidemark/client';
import { expect } from 'chai';
import type { ConsoleTest } from '../console-fixture.ts';

export function testClients(test: ConsoleTest): void {
  test('shows what a client writes, and closes its connection', async ({ admin, brokers, own, ui }) => {
    await admin.topics.create({ name: 'clicks', partitions: 1 });
    await own(new Producer({ brokers, config: { 'client.id': 'storefront' } })).send({
      topic: 'clicks',
      value: 'x',
    });
    const { id } = (await admin.cluster.listConnections({ topic: 'clicks' })).connections[0]!;
    await ui.open('clients');
    await ui.audit('clients');
    await ui.page.keyboard.type('/clicks');
    await ui.page.waitForURL(/filter=clicks/);
    await ui.page.getByRole('row').nth(2).waitFor({ state: 'detached' });
    await ui.click('Close', ui.row('storefront'));
    await ui.audit('close-connection');
    expect(await ui.submit('Close connection')).to.equal(`tidemark connection close ${id}`);
    await ui.see('Nothing matches');
  });
}
