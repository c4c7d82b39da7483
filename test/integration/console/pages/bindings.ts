import { expect } from 'chai';
import { runInProcess } from '../../start-server.ts';
import type { ConsoleTest } from '../console-fixture.ts';

export function testBindings(test: ConsoleTest): void {
  test('adds and removes a binding, and warns about the first and the last one', async ({
    admin,
    brokers,
    ui,
  }) => {
    const [groupId, topic] = ['claims/fraud-check', 'claim-events'];
    const bindings = async () => (await admin.groups.listBindings({ groupId }))[0]!.bindings;
    const repeat = async (command: string) =>
      (await runInProcess([...command.replaceAll("'", '').split(' ').slice(1), '--brokers', brokers.join()]))
        .stdout;
    await admin.topics.create({ name: topic, partitions: 1 });
    await admin.groups.bind('claims-archive', topic, { type: 'fanout' });
    await admin.groups.bind('claims-payout', topic, [
      { type: 'direct', key: 'claim.approved' },
      { type: 'headers', selector: "region = 'eu' AND amount < 500" },
    ]);
    await ui.open('bindings');
    await ui.click('Add binding');
    await ui.dialog.getByLabel('Group or queue').fill(groupId);
    await ui.dialog.getByLabel('Topic').fill(topic);
    await ui.dialog.getByLabel('Pattern').fill('claim.*.filed');
    await ui.see('This is the first binding');
    const added = await ui.submit('Add binding');
    expect(await bindings()).to.deep.equal([{ type: 'topic', pattern: 'claim.*.filed' }]);
    expect(await repeat(added)).to.include('already has');
    await ui.audit('bindings');

    await ui.click('Remove', ui.row(groupId));
    await ui.see('This is the last binding');
    const removed = await ui.submit('Remove binding');
    expect(await bindings()).to.deep.equal([]);
    expect(await repeat(removed)).to.include('has none');
    await ui.see('No new records', ui.row(groupId));
  });
}
