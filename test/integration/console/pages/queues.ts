import { once } from 'node:events';
import { connect, UnrecoverableError } from '@tidemark/client';
import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import type { ConsoleTest } from '../console-fixture.ts';
import { runShownCommand, runTidemark } from '../shown-command.ts';

export function testQueues(test: ConsoleTest): void {
  test('shows why a queue is stuck and why its job fails, and gets it moving', async (fixture) => {
    const { admin, brokers, own, ui } = fixture;
    const name = 'merchant-transfers';
    const queue = own(connect(brokers, { onError: () => undefined })).queue<{ cents: number }>(name, {
      partitions: 1,
      backoff: ['10m'],
    });
    for (const cents of [1250, 8900, 430])
      await queue.add({ cents }, { key: 'seller-17', id: `payout-${cents}` });
    await ui.open('queues');
    await ui.see('No workers', ui.row(name));
    await ui.click(name);
    await ui.click('Pause');
    expect(await ui.submit('Pause')).to.equal(`tidemark queue pause ${name}`);
    await ui.see('until you resume');
    await ui.audit('queue-paused');

    const paid: number[] = [];
    queue.process(({ data: { cents } }) => {
      if (cents === 1250) throw new Error('The bank rejected the IBAN');
      paid.push(cents);
    });
    await ui.click('Resume', ui.page.getByRole('region', { name: 'Why it is behind' }));
    expect((await admin.queues.status(name)).counts.waiting).to.equal(3);
    await ui.submit('Resume');
    await until(async () => (await admin.queues.status(name)).counts.retrying === 1);
    await ui.open('queue', { name });
    await ui.see(/key "seller-17".*payout-1250/);
    expect(await ui.row('payout-1250').innerText()).to.match(
      /rejected the IBAN.*127\.0\.0\.1\s+1\s+in [\d.]+ min/s,
    );
    await ui.audit('queue');
    const explained = await runTidemark(fixture, `tidemark queue describe ${name}`);
    await ui.click('Skip the job');
    await ui.see('1250', ui.dialog);
    expect(explained)
      .to.include('Failing key')
      .and.include(await ui.submit('Skip job'));
    await until(() => paid.length === 2);
    expect(paid).to.deep.equal([8900, 430]);
    await ui.open('queue', { name, state: 'dead' });
    await ui.row('1250').getByRole('button', { name: 'Resend' }).waitFor();
  });

  test('changes only the edited options, and deletes only the queue that the dialog shows', async (fixture) => {
    const { admin, ui } = fixture;
    const name = 'parcel-labels';
    await admin.queues.create(name, { partitions: 1, backoff: ['10s'], maxBacklog: { jobs: 50 } });
    await ui.open('topic', { name: `${name}-dead` });
    await ui.click('Open its queue');
    await ui.click('Options');
    await ui.audit('queue-options-tab');
    await ui.click('Change the options');
    await ui.dialog.getByLabel('Rate limit').fill('5/1m');
    await ui.audit('queue-options');
    await runShownCommand(fixture);
    await ui.click('Change the options');
    await ui.dialog.getByLabel('backlog in bytes').fill('1KiB');
    await admin.queues.alter(name, { attempts: 9 });
    expect(await ui.submit('Save')).to.equal(`tidemark queue alter ${name} --max-bytes 1KiB`);
    expect((await admin.queues.describe(name)).options).to.deep.include({
      attempts: 9,
      backoff: [10_000],
      rateLimit: { max: 5, per: 60_000 },
      maxBacklog: { jobs: 50, bytes: 1_024, overflow: 'reject' },
    });

    await ui.click('Delete');
    await ui.see('Dead jobs', ui.dialog);
    await admin.queues.delete(name);
    await admin.queues.create(name, { partitions: 1 });
    await ui.dialog.getByLabel('to confirm').fill(name);
    await ui.click('Delete queue', ui.dialog);
    await ui.dialog.getByRole('alert').waitFor();
    await admin.queues.describe(name);
    await ui.open('queue', { name });
    await ui.click('Delete');
    await ui.dialog.getByLabel('to confirm').fill(name);
    expect(await ui.submit('Delete queue')).to.equal(`tidemark queue delete ${name}`);
    expect(await admin.queues.find(name)).to.equal(undefined);
  });

  test('resends and discards dead jobs, one or all', async ({ admin, brokers, own, ui }) => {
    const name = 'partner-webhooks';
    const queue = own(connect(brokers, { onError: () => undefined })).queue<{ partner: string }>(name, {
      partitions: 1,
    });
    for (const partner of ['alder', 'birch', 'cedar', 'maple']) await queue.add({ partner });
    const delivered: string[] = [];
    let isDown = true;
    queue.process(({ data: { partner } }) => {
      if (isDown) throw new UnrecoverableError(`${partner}.example.com responded with 410 Gone`);
      delivered.push(partner);
    });
    await until(async () => (await admin.queues.status(name)).counts.dead === 4);
    isDown = false;
    await ui.open('queue', { name, state: 'dead' });
    await ui.see('410 Gone', ui.row('alder'));
    await ui.audit('dead-jobs');
    await ui.click('Discard', ui.row('alder'));
    await ui.submit('Discard');
    await ui.click('Resend', ui.row('cedar'));
    await ui.submit('Resend');
    await until(() => delivered.length > 0);
    expect(delivered).to.deep.equal(['cedar']);
    await ui.click('Resend all');
    expect(await ui.submit('Resend all')).to.equal(`tidemark queue resend ${name} --all`);
    await ui.see('No dead jobs');
    await until(() => delivered.length === 3);
    expect(delivered).to.have.members(['birch', 'cedar', 'maple']);
  });

  test('changes no delivery count or lock by looking, removes a rate limit, and drains', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const name = 'video-encoding';
    const queue = own(connect(brokers)).queue(name, { partitions: 1, rateLimit: { max: 1, per: '1h' } });
    await Promise.all(Array.from({ length: 30 }, (_, at) => queue.add({ file: `clip-${at}.mov` })));
    const gate = new AbortController();
    queue.process(() => gate.signal.aborted || once(gate.signal, 'abort'));
    try {
      await until(async () => (await admin.queues.status(name)).counts.active === 1);
      const states = () =>
        Promise.all(
          [0, 1, 29].map(async (offset) => ({
            ...(await admin.groups.describeShareRecord(name, { topic: name, partition: 0, offset })),
            remainingMs: 0,
          })),
        );
      const before = await states();
      await ui.open('queues');
      await ui.see('Rate limit', ui.row(name));
      await ui.audit('queues');
      await ui.click(name);
      await ui.click('Next');
      await ui.see('clip-29.mov');
      await ui.click('Active 1');
      await ui.see('127.0.0.1', ui.row('clip-0.mov'));
      expect(await states()).to.deep.equal(before);

      await ui.click('Remove jobs');
      await ui.dialog.getByLabel('to confirm').fill(name);
      await ui.submit('Remove jobs');
      expect((await admin.queues.status(name)).counts).to.include({ waiting: 0, active: 1 });
      await ui.click('Add a job');
      await ui.dialog.getByLabel('Value', { exact: true }).fill('{"file":"trailer.mov"}');
      await ui.submit('Send');
      await ui.click('Remove the limit');
      await ui.submit('Remove limit');
    } finally {
      gate.abort();
    }
    await until(async () => (await admin.queues.status(name)).counts.waiting === 0);
  });
}
