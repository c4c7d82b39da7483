import { connect, Consumer, Producer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { expect } from 'chai';
import type { Request } from 'playwright-core';
import { until } from '../../../eventually.ts';
import { runInProcess } from '../../start-server.ts';
import type { ConsoleBrowser } from '../console-browser.ts';
import type { ConsoleTest } from '../console-fixture.ts';

const send = (producer: Producer, topic: string, length: number) =>
  Promise.all(
    Array.from({ length }, (_, id) => producer.send({ topic, partition: 0, value: JSON.stringify({ id }) })),
  );

const cells = async (ui: ConsoleBrowser, row: string | RegExp): Promise<string[]> =>
  (await ui.row(row).getByRole('cell').allInnerTexts()).map((text) => text.replaceAll(/\s+/g, ' ').trim());

const settingOf = async (admin: Admin, name: string, key: string) =>
  (await admin.configs.describeMany([{ type: 'topic', name }], [key]))[0]!.entries[0]?.value;

/** The command line accepts what a dialog has shown. */
async function expectValid(command: string, brokers: readonly string[]): Promise<void> {
  const { code, stderr } = await runInProcess([
    ...command.split(' ').slice(1),
    '--dry-run',
    '--brokers',
    brokers.join(),
  ]);
  expect(code, stderr).to.equal(0);
}

export function testTopics(test: ConsoleTest): void {
  test('shows which topics have a backlog, and whether they have consumers', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'freight.bookings';
    await admin.topics.createMany([
      { name: topic, partitions: 3 },
      { name: 'freight.tariffs', partitions: 1, configs: { 'access.mode': 'read-only' } },
    ]);
    await send(own(new Producer({ brokers })), topic, 40);
    await admin.groups.alterOffsets('freight-customs', [{ topic, partition: 0, offset: 12 }]);
    await admin.groups.alterOffsets('freight-planner', [{ topic, partition: 0, offset: 40 }]);
    await admin.groups.alterShareOffsets('freight-insurance', [{ topic, partition: 0, startOffset: 35 }]);
    await own(connect(brokers.join())).queue('freight.labels').add({ booking: 7 });
    const planner = own(new Consumer({ brokers, groupId: 'freight-planner' }));
    planner.subscribe([topic]);
    await until(async () => {
      await planner.poll({ timeoutMs: 10 });
      return (await admin.groups.describe('freight-planner')).state === 'Stable';
    });

    await ui.open('topics', { filter: 'freight' });
    expect(await cells(ui, topic)).to.include.members([
      'in sync',
      '3',
      '1 in 3 groups',
      '28',
      'freight-customs no consumers',
    ]);
    expect(await cells(ui, 'freight.labels')).to.include.members([
      'freight.labels queue',
      'freight.labels no consumers',
    ]);
    await ui.see('read-only', ui.row('freight.tariffs'));
    await ui.audit('topics');
    await ui.click('3 groups');
    await ui.see('freight-insurance');
    expect(await cells(ui, 'freight-insurance')).to.deep.equal([
      'freight-insurance',
      'Share group',
      'none',
      '5',
    ]);
    await ui.click('Partitions');
    await ui.see('40', ui.row('Broker'));
    await ui.page.emulateMedia({ colorScheme: 'dark' });
    await ui.audit('topic-partitions').finally(() => ui.page.emulateMedia({ colorScheme: 'light' }));
    await ui.click('Delete');
    await ui.see('freight-customs', ui.dialog);
    await ui.audit('delete-topic');
  });

  test('pages and filters many topics, without a request per row or keystroke', async ({ admin, ui }) => {
    const names = Array.from({ length: 52 }, (_, at) => `turbine-${100 + at}`);
    await admin.topics.createMany(names.map((name) => ({ name, partitions: 1, replicationFactor: 1 })));
    await ui.open('topics', { filter: '__' });
    await ui.see('Nothing matches');
    const requests = new Set<string>();
    const record = (request: Request): void => void requests.add(request.url().slice(ui.url.length));
    ui.page.on('request', record);
    // Real keystrokes can be far apart on a busy machine.
    await ui.page.evaluate(`(async () => {
      const input = document.querySelector('input[type=search]');
      for (input.value of ['t', 'tur', 'turbine']) {
        input.dispatchEvent(new Event('input'));
        await new Promise((resolve) => setTimeout(resolve, 30));
      }
    })()`);
    await ui.see('1–50 of 52');
    await ui.click('Next');
    await ui.see('turbine-151');
    ui.page.off('request', record);
    expect([...requests].filter((url) => url.startsWith('api') && !url.includes('__'))).to.deep.equal(
      [1, 2].map((page) => `api/topics?filter=turbine&page=${page}&internal=false`),
    );
    await admin.topics.deleteMany(names);
  });

  test('creates, extends, empties and deletes a topic', async ({ admin, brokers, own, ui }) => {
    const name = 'meter-readings';
    await ui.open('topics');
    await ui.click('Create topic');
    await ui.dialog.getByLabel('Name').fill(name);
    await ui.dialog.getByLabel('Partitions').fill('2');
    await ui.dialog.getByLabel('Settings').fill('retention.ms = 30d');
    await ui.see('2 partitions with 3 replicas each');
    await ui.audit('create-topic');
    await expectValid(`${await ui.submit('Create topic')} --if-not-exists`, brokers);
    expect(await settingOf(admin, name, 'retention.ms')).to.equal('2592000000');

    await ui.click('Partitions');
    await ui.click('Add partitions');
    await expectValid(await ui.submit('Add partitions'), brokers);
    await until(async () => (await admin.topics.describe(name)).partitions.length === 3);

    const producer = own(new Producer({ brokers }));
    await send(producer, name, 5);
    await ui.click('Empty');
    await ui.see('up to 5', ui.dialog);
    await send(producer, name, 2);
    await ui.dialog.getByLabel('to confirm').fill(name);
    await expectValid(await ui.submit('Delete records'), brokers);
    expect(
      (await admin.topics.listOffsets([{ topic: name, partition: 0, spec: 'start' }]))[0]!.offset,
    ).to.equal(5);

    await ui.click('Delete');
    await ui.dialog.getByLabel('to confirm').fill(name);
    expect(await ui.submit('Delete topic')).to.equal(`tidemark topic delete ${name}`);
    expect(await admin.topics.listNames()).to.not.include(name);
  });

  test('does not delete a topic that was created again after the preview', async ({ admin, ui }) => {
    const name = 'price-imports';
    await admin.topics.create({ name, partitions: 1 });
    await ui.open('topic', { name, tab: 'groups' });
    await ui.click('Delete');
    await ui.dialog.getByLabel('to confirm').fill(name);
    await ui.dialog.locator('[aria-busy]').waitFor({ state: 'detached' });
    await admin.topics.delete(name);
    const { topicId } = await admin.topics.create({ name, partitions: 2 });
    // After the first attempt, the page behind the dialog shows the new topic.
    for (let attempt = 0; attempt < 2; attempt++) {
      await ui.click('Delete topic', ui.dialog);
      await ui.see('was deleted and created again', ui.dialog);
      await ui.see(/^2$/, ui.dialog);
    }
    expect(await admin.topics.describe(name)).to.include({ topicId });
  });

  test('keeps 64-bit settings exact, and warns before a reset deletes records', async ({
    admin,
    brokers,
    ui,
  }) => {
    const [name, large] = ['contracts', '9007199254740993'];
    await admin.topics.create({ name, partitions: 1, configs: { 'retention.ms': '365d' } });
    await ui.open('topic', { name, tab: 'settings' });
    const first = ui.page.getByRole('row').nth(1);
    await ui.see('(365 d)', first);
    await ui.audit('topic-settings');
    await ui.click('Change', first);
    await ui.dialog.getByLabel('Value').fill(large);
    await expectValid(await ui.submit('Change setting'), brokers);
    expect(await settingOf(admin, name, 'retention.ms')).to.equal(large);
    await ui.see(large, first);

    await ui.click('Reset', first);
    await ui.see('permanently deletes records', ui.dialog);
    await ui.audit('reset-setting');
    await ui.dialog.getByLabel('to confirm').fill(name);
    await expectValid(await ui.submit('Reset setting'), brokers);
    expect(await settingOf(admin, name, 'retention.ms')).to.equal('604800000');
  });

  test('reads the settings of each broker from that broker', async ({ admin }) => {
    const described = await admin.configs.describeMany(
      ['1', '2', '3', '9'].map((name) => ({ type: 'broker', name })),
      ['node.id'],
    );
    expect(described.map(({ entries, error }) => error?.error ?? entries[0]!.value)).to.deep.equal([
      '1',
      '2',
      '3',
      'BROKER_ID_NOT_REGISTERED',
    ]);
  });
}
