import { expect } from 'chai';
import type { ConsoleTest } from '../console-fixture.ts';

export function testNamespaces(test: ConsoleTest): void {
  test('creates and changes a namespace, and shows what its deletion removes', async ({
    admin,
    cluster,
    ui,
  }) => {
    const name = 'logistics';
    await Promise.all(
      ['logistics.parcels', 'logistics-archive'].map((topic) =>
        admin.topics.create({ name: topic, partitions: 2 }),
      ),
    );
    await ui.open('namespaces');
    await ui.click('Create namespace');
    await ui.dialog.getByLabel('Name', { exact: true }).fill(name);
    await ui.dialog.getByLabel('Users').fill('dispatch-api\nroute-planner');
    await ui.dialog.getByLabel('Partitions').fill('5');
    await ui.dialog.getByLabel('Storage').fill('50GiB');
    await ui.dialog.getByLabel('Adopt').check();
    await ui.dialog.getByLabel('Allow anonymous').check();
    await ui.submit('Create namespace');
    await ui.see('2 of 5', ui.row(name));
    const password = await ui.page
      .getByText(/^[0-9a-f]{40}$/)
      .first()
      .innerText();
    await ui.audit('namespaces');

    await ui.click(name);
    await ui.click('Change');
    await ui.dialog.getByLabel('Storage').fill('');
    await ui.dialog.getByLabel('Defaults for new topics').fill('retention.ms=86400000');
    expect(await ui.submit('Save')).to.equal(
      'tidemark namespace alter logistics --max-storage none --topic-default retention.ms=86400000',
    );
    await ui.click('Remove', ui.row('route-planner'));
    await ui.submit('Remove user');
    await ui.click('Add users');
    await ui.dialog.getByRole('textbox').fill('CN=scanner,O=Depot');
    await ui.dialog.getByLabel('Generate').uncheck();
    await ui.submit('Add users');
    expect(await admin.namespaces.describe(name)).to.deep.include({
      users: ['CN=scanner,O=Depot', 'dispatch-api'],
      limits: { maxPartitions: 5 },
      topicDefaults: { 'retention.ms': '86400000' },
    });
    await ui.audit('namespace');

    await ui.click('Delete');
    await ui.see('logistics.parcels', ui.dialog);
    expect(await ui.dialog.innerText())
      .to.include('locks 2 users')
      .and.not.include('archive');
    await ui.dialog.getByLabel('to confirm').fill(name);
    await ui.submit('Delete namespace');
    expect((await admin.topics.describeMany(['logistics.parcels']))[0]!.error?.error).to.equal(
      'UNKNOWN_TOPIC_OR_PARTITION',
    );
    await ui.open('access');
    await ui.click('Unlock', ui.row('route-planner'));
    await ui.submit('Unlock user');
    expect(await admin.namespaces.lockedUsers()).to.deep.equal(['CN=scanner,O=Depot', 'dispatch-api']);
    expect(cluster.node(1).stderr).to.not.include(password);
  });
}
