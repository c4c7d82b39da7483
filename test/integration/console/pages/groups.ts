import { randomBytes } from 'node:crypto';
import { Producer } from '@tidemark/client';
import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import type { ConsoleTest } from '../console-fixture.ts';
import { runShownCommand, runTidemark } from '../shown-command.ts';

export function testGroups(test: ConsoleTest): void {
  test('shows the true lag and its cause, and skips a record behind transaction markers', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const [name, topic] = ['bookkeeping', 'journal-entries'];
    const at = { topic, partition: 0 };
    await admin.topics.create({ name: topic, partitions: 1 });
    const writer = own(new Producer({ brokers, config: { 'transactional.id': 'journal-import' } }));
    const write = async (value: string): Promise<void> => {
      await writer.beginTransaction();
      await writer.send({ topic, value });
    };
    const stableAt = (offset: number) =>
      until(
        async () =>
          (await admin.topics.countRecords([{ ...at, fromOffset: 0 }]))[0]!.lastStableOffset === offset,
      );
    await writer.initTransactions();
    await write('booked');
    await writer.commitTransaction();
    await write('withdrawn');
    await writer.abortTransaction();
    await stableAt(4);
    await admin.groups.alterOffsets(name, [{ ...at, offset: 1 }]);
    await ui.open('groups', { filter: name });
    expect(await ui.row(name).innerText()).to.match(/Up to date\s+Consumer group\s+0\s+0\s/);

    await write('undecided');
    await own(new Producer({ brokers })).send({
      topic,
      value: 'malformed entry',
      timestampMs: Date.now() - 7_200_000,
    });
    await ui.open('groups');
    expect(await ui.row(name).innerText()).to.match(
      /No consumers\s+Open transaction\s+Consumer group\s+0\s+1\s+2 h/,
    );
    await ui.audit('groups');
    await ui.click(name);
    await ui.see('journal-import is open at offset 4');
    await ui.audit('group');
    await ui.click('Skip', ui.row(topic));
    await ui.see('malformed entry', ui.dialog);
    await ui.click('Skip record');
    await ui.see('would also skip records', ui.dialog);
    await ui.click('Cancel');
    await writer.abortTransaction();
    await stableAt(7);
    await ui.click('Skip', ui.row(topic));
    await ui.submit('Skip record');
    expect((await admin.groups.listOffsets(name))[0]!.offset).to.equal(6);
  });

  test('seeks exactly as previewed, drops offsets, and deletes a group with "/" in its ID', async (fixture) => {
    const { admin, brokers, own, ui } = fixture;
    const [name, topic, former] = ['search/indexer', 'catalog-changes', 'catalog-legacy'];
    await admin.topics.createMany([topic, former].map((each) => ({ name: each, partitions: 1 })));
    const producer = own(new Producer({ brokers }));
    for (let at = 0; at < 5; at++) await producer.send({ topic, value: randomBytes(100_000) });
    await admin.groups.alterOffsets(
      name,
      [topic, former].map((each) => ({ topic: each, partition: 0, offset: 0 })),
    );
    const offsets = async () => (await admin.groups.listOffsets(name)).map(({ offset }) => offset);
    await ui.open('groups', { filter: name });
    await ui.see('≤ 5', ui.row(name));
    await ui.click(name);
    await ui.click('Delete offsets');
    await ui.dialog.getByRole('combobox').selectOption(former);
    const deletion = await ui.submit('Delete offsets');
    expect(await offsets()).to.deep.equal([0]);

    await ui.click('Seek');
    await ui.dialog.getByLabel('Continue at').selectOption('end');
    await ui.see('skips 5', ui.dialog);
    await producer.send({ topic, value: 'after the preview' });
    await ui.submit('Apply these offsets');
    expect(await offsets()).to.deep.equal([5]);
    await ui.click('Seek');
    await ui.see('repeats 5', ui.dialog);
    await ui.audit('seek');
    await runShownCommand(fixture);
    await admin.groups.alterOffsets(name, [{ topic: former, partition: 0, offset: 0 }]);
    await runTidemark(fixture, `${deletion} --yes`);
    expect(await offsets()).to.deep.equal([0]);

    await ui.click('Delete');
    await ui.dialog.getByLabel('to confirm').fill(name);
    await ui.submit('Delete group');
    expect((await admin.groups.list()).groups.map(({ groupId }) => groupId)).not.to.include(name);
  });

  test('resends dead letters only to the share group that has failed', async (fixture) => {
    const { admin, brokers, own, ui } = fixture;
    const [name, topic, letters] = ['label-printers', 'packed-parcels', 'unprinted-labels'];
    await admin.topics.createMany([topic, letters].map((each) => ({ name: each, partitions: 1 })));
    const producer = own(new Producer({ brokers }));
    for (const value of ['Oslo', 'Lyon', 'Graz', 'Cork']) await producer.send({ topic, value });
    await runTidemark(
      fixture,
      `tidemark group alter ${name} --set share.auto.offset.reset=earliest --set errors.deadletterqueue.topic.name=${letters}`,
    );
    await runTidemark(fixture, `tidemark consume ${topic} -q ${name} --ack reject -n 4`);
    await until(async () => (await admin.groups.listShareOffsets(name))[0]!.lag === 0);
    await ui.open('group', { name, state: 'dead' });
    await ui.click('Discard', ui.row('Oslo'));
    expect(await runShownCommand(fixture)).to.include('discarded 1 dead letter');
    await ui.click('Redeliver', ui.row('Lyon'));
    expect(await ui.submit('Redeliver')).to.equal(`tidemark dlq redeliver ${name} ${topic}:0:1`);
    await ui.click('Redeliver all');
    expect(await runShownCommand(fixture)).to.include('redelivered 2 dead letters');
    expect((await admin.queues.countJobsIn(name, { topic, partition: 0 })).waiting).to.equal(3);
    expect((await admin.topics.listOffsets([{ topic, partition: 0, spec: 'end' }]))[0]!.offset).to.equal(4);

    // More than the groups of other tests have.
    await Promise.all(Array.from({ length: 2_000 }, () => producer.send({ topic, value: 'Bern' })));
    await ui.open('overview');
    await ui.see('No workers', ui.row(/label-printers.*2,003/));
    await runTidemark(fixture, `tidemark group delete-offsets ${name} ${topic} --yes`);
    expect(await admin.groups.listShareOffsets(name)).to.deep.equal([]);
  });
}
