import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { connect, Producer, ShareConsumer } from '@tidemark/client';
import { expect } from 'chai';
import {
  AVRO_PAYOUT,
  framed,
  PROTOBUF_PAYOUT,
} from '../../../../packages/management/console/test/fake-registry.ts';
import { until } from '../../../eventually.ts';
import { runInProcess } from '../../start-server.ts';
import type { ConsoleBrowser } from '../console-browser.ts';
import type { ConsoleTest } from '../console-fixture.ts';

const browse = (ui: ConsoleBrowser, name: string, parameters = {}) =>
  ui.open('topic', { name, tab: 'records', ...parameters });
const openRecord = (ui: ConsoleBrowser, topic: string, offset: number) =>
  ui.open('record', { topic, partition: '0', offset: String(offset) });
const field = ({ page }: ConsoleBrowser, label: string) => page.getByLabel(label, { exact: true }).last();
const cells = ({ page }: ConsoleBrowser, table: string, column: number) =>
  page.locator(`table[aria-label=${table}] td:nth-child(${column})`).allTextContents();

async function downloaded(ui: ConsoleBrowser, button: string): Promise<string> {
  const [download] = await Promise.all([ui.page.waitForEvent('download'), ui.click(button)]);
  return readFile(await download.path(), 'utf8');
}

export function testRecords(test: ConsoleTest): void {
  test('shows the newest records, pages, searches and follows them, without a group', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'parcel-scans';
    await admin.topics.create({ name: topic, partitions: 3 });
    const producer = own(new Producer({ brokers }));
    const startMs = Date.now() - 3_600_000;
    const scan = (at: number) =>
      producer.send({
        topic,
        partition: at % 3,
        timestampMs: startMs + 1_000 * at,
        key: `parcel-${100 + at}`,
        value: JSON.stringify({
          status: at === 7 ? 'damaged' : 'in transit',
          depot: ['Leipzig', 'Lyon', 'Porto', 'Gdańsk'][at % 4],
        }),
        headers: { carrier: 'nordpost', grams: String(50 * at) },
      });
    await Promise.all(Array.from({ length: 60 }, (_, at) => scan(at)));
    const groupIds = async () => (await admin.groups.list()).groups.map(({ groupId }) => groupId);
    const groupsBefore = await groupIds();
    const seeKeys = (first: number, count: number, step = -1) =>
      until(
        async () =>
          String(await cells(ui, 'Records', 3)) ===
          String(Array.from({ length: count }, (_, at) => `parcel-${first + step * at}`)),
      );
    const search = async (by: string, text: string): Promise<void> => {
      await field(ui, 'Search by').selectOption(by);
      await field(ui, 'Search for').fill(text);
      await ui.page.keyboard.press('Enter');
    };

    await browse(ui, topic);
    await seeKeys(159, 50);
    await ui.click('Older');
    await seeKeys(109, 10);
    await ui.audit('records');
    await ui.click('Newer');
    await seeKeys(159, 50);
    await search('Text', 'damaged');
    await seeKeys(107, 1);
    await ui.see('1 match in 60 offsets');
    await search('Selector', 'grams < 200');
    await seeKeys(103, 4);
    await search('Selector', 'record.grams === 200');
    await ui.see('Invalid filter at character');
    await search('Key', 'parcel-120');
    await seeKeys(120, 1);
    await browse(ui, topic, { partition: '1', offset: '19' });
    await seeKeys(158, 1);
    await browse(ui, topic, { time: String(startMs + 55_000) });
    await seeKeys(155, 5, 1);
    await ui.click('Follow live');
    await seeKeys(159, 50);
    await scan(60);
    await seeKeys(160, 51);
    expect(groupsBefore).to.include.members(await groupIds());
  });

  test('keeps long numbers, HTML, null and repeated headers as they are, also in a changed copy', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'product-reviews';
    await admin.topics.create({ name: topic, partitions: 1 });
    const value = `{"id":9223372036854775807,"price":1.10,"2":[],"text":"<b>It's good</b>, \\"ok\\""}`;
    const key = Buffer.of(0xff, 0x00);
    const headers = ['web', 'a\r\nb', '', null].map((text) => ({
      key: 'via',
      value: text === null ? null : Buffer.from(text),
    }));
    await own(new Producer({ brokers })).send({ topic, key, value, headers });
    await openRecord(ui, topic, 0);
    expect(await field(ui, 'Value').locator('pre').innerText()).to.equal(
      `{\n  "id": 9223372036854775807,\n  "price": 1.10,\n  "2": [],\n  "text": "<b>It's good</b>, \\"ok\\""\n}`,
    );
    expect(await cells(ui, 'Headers', 2)).to.deep.equal(['web', 'a\r\nb', 'empty', 'null']);
    await ui.click('Hex');
    await ui.see('7b 22 69 64');
    await ui.click('Send a copy');
    const edited = ui.dialog.getByLabel('Value', { exact: true });
    await edited.fill((await edited.inputValue()).replace('good', 'très bon'));
    await ui.audit('send-copy');
    const [input, command] = (await ui.submit('Send')).split(' | tidemark ');
    await runInProcess(
      [...command!.split(' '), '--brokers', brokers[0]!],
      execFileSync('sh', ['-c', input!]),
    );
    const { records } = await admin.topics.searchRecords({
      topic,
      partition: 0,
      fromOffset: 1,
      endOffset: 3,
      selectors: [],
    });
    const copy = { key, value: Buffer.from(value.replace('good', 'très bon')), headers };
    for (const at of [0, 1]) expect(records[at]).to.deep.include(copy);

    await browse(ui, topic);
    await ui.see("<b>It's good</b>");
    await ui.click('Send a record');
    await ui.submit('Send');
    await ui.row(/0:3.*nullempty/).waitFor();
  });

  test('cuts a large payload, and downloads and copies all of it', async ({ admin, brokers, own, ui }) => {
    const [topic, value] = ['scanned-contracts', 'Fee: 10 €. '.repeat(50_000)];
    await admin.topics.create({ name: topic, partitions: 1 });
    const producer = own(new Producer({ brokers }));
    for (let at = 0; at < 3; at++) await producer.send({ topic, value });
    await browse(ui, topic);
    expect(await cells(ui, 'Records', 5)).to.deep.equal(['635 KiB', '635 KiB', '635 KiB']);
    expect((await cells(ui, 'Records', 4))[0]).to.match(/^Fee.{800,1024}$/);
    await ui.click('0:2');
    await ui.see('only the first 64 KiB');
    await ui.click('Send a copy');
    expect(await downloaded(ui, 'Download record.json for the command')).to.equal(
      JSON.stringify({ key: null, valueBase64: Buffer.from(value).toString('base64') }),
    );
    await ui.submit('Send');
    await openRecord(ui, topic, 3);
    expect(await downloaded(ui, 'Download')).to.equal(value);
  });

  test('marks the records of aborted and open transactions', async ({ admin, brokers, own, ui }) => {
    const topic = 'wallet-moves';
    await admin.topics.create({ name: topic, partitions: 1 });
    const producer = own(new Producer({ brokers, config: { 'transactional.id': 'wallet-writer' } }));
    for (const end of ['commitTransaction', 'abortTransaction', undefined] as const) {
      await producer.beginTransaction();
      await producer.send({ topic, key: 'wallet-7', value: '{"cents":1200}' });
      if (end) await producer[end]();
    }
    await browse(ui, topic);
    expect(await cells(ui, 'Records', 1)).to.deep.equal(['0:4pending', '0:2aborted', '0:0']);
    await ui.click('0:2');
    await ui.see('skip this record');
    await openRecord(ui, topic, 1);
    await ui.see('is a transaction marker');
  });

  test('shows the schema ID first, decodes on request, and says why that fails', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'seller-payouts';
    await admin.topics.create({ name: topic, partitions: 1 });
    const producer = own(new Producer({ brokers }));
    await Promise.all(
      [AVRO_PAYOUT.bytes, PROTOBUF_PAYOUT.bytes, framed(9, '02'), 'plain text'].map((value) =>
        producer.send({ topic, value }),
      ),
    );
    await browse(ui, topic);
    await ui.see('00 00 00 00 2a', ui.row('schema 42'));
    await field(ui, 'Value decoder').selectOption('Avro');
    await ui.see(AVRO_PAYOUT.json);
    await ui.see('The schema registry has no schema 9.');
    await ui.see('does not begin with a zero byte', ui.row('plain text'));
    await ui.click('0:1');
    await ui.see('The value cannot be decoded as Avro');
    await ui.click('Protobuf');
    await ui.see('"payout_id": 18446744073709551615');
  });

  test('finds a record by key, and shows its state in each group without changing it', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const topic = 'hotel-bookings';
    const record = { topic, partition: 0, offset: 0 };
    await admin.topics.createMany([topic, `${topic}-failed`].map((name) => ({ name, partitions: 1 })));
    await admin.groups.bind('hotel-refunds', topic, '*.cancelled');
    await admin.groups.bind('hotel-surveys', topic, '*.confirmed');
    await admin.groups.bind('hotel-mailer', topic, '#');
    const value = '{"hotel":"Seehof","nights":3,"guest":{"name":"Ada Moreau","country":"FR"},"total":412.50}';
    await own(new Producer({ brokers })).send({
      topic,
      key: 'booking-7731',
      routingKey: 'booking.confirmed',
      value,
    });
    await admin.groups.alterOffsets('hotel-analytics', [{ ...record, offset: 1 }]);
    await admin.groups.alterOffsets('hotel-archive', [record]);
    const take = async (groupId: string) => {
      const changes = {
        'errors.deadletterqueue.topic.name': `${topic}-failed`,
        'share.auto.offset.reset': 'earliest',
        'share.record.lock.duration.ms': '60000',
      };
      await admin.configs.alterMany([{ resource: { type: 'group', name: groupId }, changes }]);
      for await (const job of own(
        new ShareConsumer({ brokers, groupId, topics: [topic], config: { 'client.id': `${groupId}-1` } }),
      ))
        return job;
      throw new Error('the consumer was closed');
    };
    const [, mail, points] = await Promise.all([
      take('hotel-billing'),
      take('hotel-mailer'),
      take('hotel-points'),
    ]);
    await Promise.all([
      mail.fail({ delayMs: 600_000, reason: 'SMTP 451: try again later' }),
      points.reject({ reason: 'unknown loyalty card' }),
    ]);
    await until(
      async () => (await admin.groups.describeShareRecord('hotel-points', record)).state === 'passed',
    );

    await ui.open('find');
    await field(ui, 'Key or job ID').fill('booking-7731');
    await ui.click('Find');
    await ui.see(/2 matches in \d+ topics/);
    await ui.audit('find');
    await ui.click(`${topic}-failed:0:0`);
    await ui.see('dead letter of');
    await ui.click(`${topic}:0:0`);
    await ui.see('held by hotel-billing-1');
    expect(await cells(ui, 'Groups', 2)).to.deep.equal([
      'done',
      'waiting',
      'held',
      'retrying',
      'dead',
      'filtered out',
      'not started',
    ]);
    await ui.see('unknown loyalty card', ui.row('hotel-points'));
    await ui.see('SMTP 451', ui.row('hotel-mailer'));
    await ui.audit('record');
    expect(await admin.groups.describeShareRecord('hotel-billing', record)).to.include({
      state: 'acquired',
      deliveryCount: 1,
    });
    expect(await admin.groups.listOffsets('hotel-surveys')).to.deep.equal([]);
  });

  test('finds jobs by their ID, and sends a copy that is not dropped as a duplicate', async ({
    brokers,
    own,
    ui,
  }) => {
    const topic = 'visa-letters';
    const queue = own(connect(brokers)).queue(topic);
    await queue.add({ guest: 'Ada' }, { id: "visa-o'neil" });
    await queue.add({ guest: 'Bo' }, { id: 'visa-later', delay: '1h' });
    await ui.open('find', { q: 'visa-later', topic });
    await ui.see('A job with this ID is delayed');
    await ui.open('find', { q: "visa-o'neil", topic });
    await ui.row('Ada').getByRole('link').last().click();
    await ui.see('not started', ui.row(topic));
    await ui.click('Send a copy');
    await ui.submit('Send');
    await until(async () => (await queue.counts()).waiting === 2);
  });
}
