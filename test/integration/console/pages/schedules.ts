import { Producer } from '@tidemark/client';
import { eventually } from '../../../eventually.ts';
import { runInProcess } from '../../start-server.ts';
import { expect } from 'chai';
import type { ConsoleTest } from '../console-fixture.ts';

export function testSchedules(test: ConsoleTest): void {
  test('shows when a schedule ran and runs next, and warns that a deploy undoes an edit', async ({
    admin,
    brokers,
    ui,
  }) => {
    const [reports, digests] = [
      { topic: 'finance-reports', partition: 0 },
      { topic: 'mail-digests', partition: 0 },
    ];
    await Promise.all(
      [reports, digests].map(({ topic }) => admin.topics.create({ name: topic, partitions: 1 })),
    );
    const value = '{"ledger":9007199254740993}';
    const closing = { ...reports, name: 'year-end-closing', value, headers: { format: 'pdf' } };
    await admin.schedules.putRecurring({ ...closing, cron: '* * * * * ?' });
    await admin.schedules.putRecurring({
      ...digests,
      name: 'digest',
      cron: '* * * * * ?',
      value: 'x'.repeat(5_000),
    });
    await admin.schedules.putRecurring({ ...reports, name: '2099', cron: '0 0 6 1 1 ? 2099' });
    const cli = (...args: string[]) => runInProcess([...args, '--brokers', brokers.join()]);
    expect(await cli('topic', 'alter', digests.topic, '--set', 'max.message.bytes=2000')).to.include({
      code: 0,
    });
    const stored = async () => (await admin.schedules.getRecurring(reports, closing.name))!;
    await eventually('a run', async () => (await stored()).lastAtMs);
    await eventually(
      'a pause',
      async () => (await admin.schedules.listAll({ maxRecurring: 1 })).recurring[0]?.pauseReason,
    );

    await ui.open('schedules');
    await ui.see(/max.message.bytes/, ui.row(/digest.*paused/));
    await ui.see('None recorded', ui.row('2099'));
    await ui.click('Reschedule', ui.row(closing.name));
    await ui.see(value, ui.dialog);
    await ui.see('The next deploy may undo this', ui.dialog);
    await ui.dialog.getByLabel('Cron expression').fill('30 2 1 1 *');
    await ui.dialog.getByLabel('Time zone').fill('Europe/Berlin');
    expect(await ui.submit('Reschedule')).to.equal(
      "tidemark schedule change finance-reports:0:year-end-closing --cron '30 2 1 1 *' --time-zone Europe/Berlin",
    );
    const { lastAtMs, content } = await eventually('the new time', async () => {
      const record = await stored();
      return record.nextAtMs > Date.now() + 2_000 ? record : undefined;
    });
    expect([String(content.value), content.headers.length]).to.deep.equal([value, 1]);
    const lastRun = new Date(lastAtMs!).toISOString();
    await ui.open('schedules');
    await ui.see(lastRun.slice(11, 19), ui.row(/closing.*01-01 01:30:00/));
    await ui.audit('schedules');
    expect((await cli('schedule', 'list')).stdout).to.include(lastRun.slice(0, 19));

    const end = async () => (await admin.topics.listOffsets([{ ...reports, spec: 'end' }]))[0]!.offset;
    const before = await end();
    await ui.click('Run now', ui.row(closing.name));
    await cli(...(await ui.submit('Run now')).split(' ').slice(1));
    expect(await end(), 'one run of the console, and one of its command').to.equal(before + 2);
    await ui.click('Delete', ui.row('2099'));
    await ui.see('The next deploy may undo this', ui.dialog);
    expect(await ui.submit('Delete schedule')).to.equal(
      'tidemark schedule cancel finance-reports:0:2099 --recurring',
    );
    expect(await admin.schedules.getRecurring(reports, '2099')).to.equal(undefined);
    await admin.schedules.cancelRecurring(digests, 'digest');
  });

  test('lists delayed records by their due time, and moves, delivers and deletes them', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'trial-reminders';
    await admin.topics.create({ name: topic, partitions: 3 });
    const producer = own(new Producer({ brokers }));
    await Promise.all(
      Array.from({ length: 53 }, (_, at) =>
        producer.send({ topic, partition: at % 3, value: `account ${at}`, delayMs: (53 - at) * 86_400_000 }),
      ),
    );
    const list = () => admin.schedules.listAll({ filter: topic });
    const untilWaiting = (count: number) =>
      eventually(`${count} records`, async () => (await list()).waitingCount === count || undefined);
    await untilWaiting(53);
    await ui.open('schedules', { tab: 'delayed', filter: 'TRIAL', page: '2' });
    await ui.see('51–53 of 53');
    await ui.audit('delayed-records');

    await ui.click('Reschedule', ui.row('in 53 d'));
    await ui.see('account 0', ui.dialog);
    const time = new Date(Date.now() + 90 * 86_400_000).toISOString().slice(0, 16);
    await ui.dialog.getByLabel('Due time').fill(time);
    await ui.submit('Reschedule');
    expect((await list()).waiting.at(-1)!.deliverAtMs).to.equal(Date.parse(`${time}Z`));
    await ui.click('Deliver now', ui.row('in 52 d'));
    await ui.submit('Deliver now');
    await untilWaiting(52);
    const deleted = (await list()).waiting[50]!;
    await ui.click('Delete', ui.row('in 51 d'));
    await ui.submit('Delete record');
    expect(await admin.schedules.reschedule(deleted, 0)).to.equal('CANCELLED');
  });
}
