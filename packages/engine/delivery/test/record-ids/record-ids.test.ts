// Record IDs in the leader of a partition. Each attempt has a producer of its own, so no sequence number
// helps.
import { expect } from 'chai';
import { Producer, type ProducerRecord } from '@tidemark/client';
import { RECORD_ID_HEADER } from '@tidemark/record';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const topic = 'orders';
type Send = (id: string, fields?: Partial<ProducerRecord<string, string>>) => Promise<'duplicate' | 'stored'>;

const scenario = (body: (fixture: ClientFixture, send: Send) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(async (fixture) => {
    const assignments = [fixture.hosts.map(({ id }) => id)];
    await fixture.admin.topics.create({ name: topic, assignments });
    await body(fixture, async (id, fields) => {
      await using producer = new Producer(fixture.main.options);
      const record = { topic, value: id, headers: { [RECORD_ID_HEADER]: id }, ...fields };
      return (await producer.send(record)).isDuplicateJob === true ? 'duplicate' : 'stored';
    });
  });

describe('record IDs', () => {
  it(
    'store one of several concurrent attempts, for each key and window',
    scenario(async (fixture, send) => {
      await fixture.configureTopic(topic, { 'record.id.window.ms': '2000' });
      expect(await Promise.all([send('a'), send('a'), send('a')])).to.have.members([
        'stored',
        'duplicate',
        'duplicate',
      ]);
      expect(await send('a', { key: 'other' })).to.equal('stored');
      await fixture.pause(1_000);
      expect(await send('a')).to.equal('duplicate');
      await fixture.pause(1_300);
      expect(await send('a')).to.equal('stored');
      expect(await fixture.values(topic)).to.deep.equal(['a', 'a', 'a']);
    }),
  );

  it(
    'survive a failover and a restart, also with an old timestamp or a delay @extended',
    scenario(async (fixture, send) => {
      const delayed = { headers: { [RECORD_ID_HEADER]: 'later', 'tidemark.delay.ms': '4000' } };
      const attempt = async () =>
        [await send('old', { timestampMs: 1 }), await send('later', delayed)].join();
      expect([await attempt(), await attempt()]).to.deep.equal(['stored,stored', 'duplicate,duplicate']);
      fixture.hosts[0]!.end('kill');
      expect(await attempt()).to.equal('duplicate,duplicate');
      fixture.hosts[0]!.start();
      await fixture.pause(500);
      await fixture.restartBrokers();
      await fixture.pause(4_000);
      expect(await attempt()).to.equal('duplicate,duplicate');
      expect(await fixture.values(topic)).to.deep.equal(['old', 'later']);
    }),
  );

  it(
    'confirm no duplicate of a record that a failover then loses',
    scenario(async (fixture, send) => {
      await send('first');
      const leader = fixture.hosts[0]!;
      fixture.stopReplicationFrom(leader);
      const attempts = [send('a'), send('a')];
      expect(await Promise.race([...attempts, fixture.pause(200)])).to.equal(undefined);
      leader.end('kill');
      expect(await Promise.all(attempts)).to.have.members(['stored', 'duplicate']);
      expect(await fixture.values(topic)).to.deep.equal(['first', 'a']);
    }),
  );

  it(
    'do not apply to copies of a stored record, or to a new topic with the same name',
    scenario(async (fixture, send) => {
      await send('a');
      const { headers } = (await fixture.records(topic))[0]!;
      expect([await send('a', { headers }), await send('a', { headers })]).to.deep.equal([
        'stored',
        'stored',
      ]);
      expect((await fixture.records(topic))[1]!.headers).to.have.length(0);
      await fixture.admin.topics.delete(topic);
      await fixture.admin.topics.create({ name: topic, partitions: 1 });
      expect([await send('a', { headers }), await send('a')]).to.deep.equal(['stored', 'stored']);
    }),
  );

  it(
    'drop single records of a batch, together with duplicate jobs',
    scenario(async (fixture, send) => {
      await using producer = new Producer(fixture.main.options);
      const [record, job] = [{ [RECORD_ID_HEADER]: 'a' }, { 'tidemark.job.id': 'a' }];
      const sent = [record, job, record, {}, job].map((headers, at) =>
        producer.send({ topic, value: `${at}`, headers }),
      );
      expect(
        (await Promise.all(sent)).flatMap((each, at) => (each.isDuplicateJob === true ? at : [])),
      ).to.deep.equal([2, 4]);
      expect(await fixture.values(topic)).to.deep.equal(['0', '1', '3']);
      for (const headers of [{ [RECORD_ID_HEADER]: '' }, { [RECORD_ID_HEADER]: 'x'.repeat(257) }])
        expect(await failureOf(send('', { headers }))).to.contain('INVALID_RECORD');
    }),
  );
});
