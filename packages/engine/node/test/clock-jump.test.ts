// The clock of the only host jumps ahead, and its nodes cannot tell whether that time has really passed.
import { expect } from 'chai';
import { connect, Producer } from '@tidemark/client';
import { RECORD_ID_HEADER } from '@tidemark/record';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const DAY_MS = 86_400_000;
const WINDOW_MS = 5_000;
const INTERNAL = ['default', 'offsets.topic', 'share.coordinator.state.topic'];
const brokerSettings = ['host.id=only', ...INTERNAL.map((prefix) => `${prefix}.replication.factor=1`)];

const scenario = (body: (fixture: ClientFixture, jump: () => void) => Promise<void>) => () =>
  ClientFixture.run(
    (fixture) =>
      body(fixture, () => {
        for (const host of fixture.hosts) host.setClock(1, DAY_MS);
      }),
    { brokerSettings },
  );

describe('a jump of the only clock', () => {
  it(
    'does not shorten the window of a record ID',
    scenario(async (fixture, jump) => {
      await fixture.admin.topics.create({
        name: 'orders',
        configs: { 'record.id.window.ms': `${WINDOW_MS}` },
      });
      await using producer = new Producer(fixture.main.options);
      const record = { topic: 'orders', partition: 0, value: '', headers: { [RECORD_ID_HEADER]: 'a' } };
      const isDuplicate = async () => (await producer.send(record)).isDuplicateJob === true;
      await isDuplicate();
      jump();
      expect(await isDuplicate()).to.equal(true);
      await fixture.pause(WINDOW_MS + 1_000);
      expect(await isDuplicate()).to.equal(false);
    }),
  );

  it(
    'neither expires a job nor frees its ID',
    scenario(async (fixture, jump) => {
      const { brokers, clock, random, transport } = fixture.main.options;
      await fixture.admin.queues.create('mails', { partitions: 1 });
      await fixture.configureGroup('mails', { 'share.record.ttl.ms': '60000' });
      const queue = connect(brokers, { clock, random, transport }).queue<string>('mails');
      await queue.add('first', { id: 'a' });
      jump();
      const handled: string[] = [];
      queue.process(({ data }) => void handled.push(data));
      await fixture.pause(WINDOW_MS);
      await queue.add('again', { id: 'a' });
      await fixture.pause(1_000);
      expect(handled).to.deep.equal(['first']);
    }),
  );
});
