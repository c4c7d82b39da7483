// A queue that accepts nothing does not delay the other work of its client, and a call ends when its timeout
// has passed.
import { expect } from 'chai';
import { connect, partitionForKey, Producer, type ConnectOptions, type Tidemark } from '@tidemark/client';
import { borrowClient } from '@tidemark/client/internal';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const FULL = /THROTTLING_QUOTA_EXCEEDED.*queue uploads is full/;
const MEGABYTE = 'x'.repeat(1_000_000);

const repeat = <T>(count: number, call: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => call(at));

function connected(fixture: ClientFixture, options: ConnectOptions = {}, name = 'application'): Tidemark {
  const { brokers, clock, random, transport } = fixture.process(name).options;
  return connect(brokers, { clock, random, transport, onError: () => undefined, ...options });
}

async function timed(
  fixture: ClientFixture,
  call: Promise<unknown>,
): Promise<{ outcome: string; ms: number }> {
  const startMs = fixture.nowMs;
  return { outcome: await failureOf(call), ms: fixture.nowMs - startMs };
}

async function expectPrompt(fixture: ClientFixture, call: Promise<unknown>): Promise<void> {
  const { outcome, ms } = await timed(fixture, call);
  expect(outcome).to.equal('no error');
  expect(ms).to.be.below(1_000);
}

/** `uploads` is full, and `mails` is empty. One broker leads both. */
async function queues(fixture: ClientFixture, options: ConnectOptions = {}) {
  const tidemark = connected(fixture, options);
  const uploads = tidemark.queue<string>('uploads', { partitions: 1, maxBacklog: { jobs: 1 } });
  const mails = tidemark.queue<string>('mails', { partitions: 1 });
  await Promise.all([uploads.add('first'), mails.add('first')]);
  await moveTo(
    fixture,
    [
      { topic: 'uploads', partition: 0 },
      { topic: 'mails', partition: 0 },
    ],
    fixture.hosts[0]!.id,
  );
  await mails.add('second');
  return { tidemark, uploads, mails };
}

async function moveTo(
  fixture: ClientFixture,
  partitions: readonly { readonly topic: string; readonly partition: number }[],
  brokerId: number,
): Promise<void> {
  const { cluster } = fixture.admin;
  await cluster.reassignPartitions(partitions.map((each) => ({ ...each, brokerIds: [brokerId] })));
  await fixture.until(async () => (await cluster.listPartitionReassignments()).length === 0);
  await fixture.pause(1_000);
}

describe('a queue that accepts nothing @extended', () => {
  it('leaves memory for other queues', () =>
    ClientFixture.run(async (fixture) => {
      const { uploads, mails } = await queues(fixture);
      const failed: number[] = [];
      void repeat(75, (at) => uploads.add(MEGABYTE).catch(() => failed.push(at)));
      await expectPrompt(fixture, mails.add('meanwhile'));
      expect(failed, 'beyond the memory of the client').to.deep.equal([70, 71, 72, 73, 74]);
    }));

  it('loses its newest records when those of another queue need the memory, and gets the others in order', () =>
    ClientFixture.run(async (fixture) => {
      const { uploads } = await queues(fixture);
      const config = { 'buffer.memory': 8_192, 'batch.size': 200, 'linger.ms': 0 };
      const producer = new Producer({ ...fixture.main.options, config, isolatesTopics: true });
      const send = (topic: string, at: number) =>
        failureOf(producer.send({ topic, value: `${at}`.padEnd(at % 2 === 0 ? 400 : 40) }));
      await send('mails', 0);
      const blocked = repeat(28, (at) => send('uploads', at));
      await fixture.pause(500);
      expect(await Promise.all(repeat(12, (at) => send('mails', at)))).to.deep.equal(
        repeat(12, () => 'no error'),
      );
      await uploads.setMaxBacklog(null);
      const outcomes = await Promise.all(blocked);
      const kept = outcomes.lastIndexOf('no error') + 1;
      expect(kept).to.be.within(18, 26);
      for (const outcome of outcomes.slice(kept)) expect(outcome).to.match(FULL);
      expect((await fixture.values('uploads')).slice(1).map(Number)).to.deep.equal(repeat(kept, (at) => at));
      expect(producer.metrics).to.include({ bufferedBytes: 0, recordsWaiting: 0 });
    }));

  it('in one partition does not delay its other partitions', () =>
    ClientFixture.run(async (fixture) => {
      const jobs = connected(fixture).queue<string>('jobs', { partitions: 2 });
      await jobs.add('first');
      const [lost, kept] = fixture.hosts;
      await moveTo(fixture, [{ topic: 'jobs', partition: partitionForKey(Buffer.from('a'), 2) }], lost!.id);
      await moveTo(fixture, [{ topic: 'jobs', partition: partitionForKey(Buffer.from('d'), 2) }], kept!.id);
      expect(partitionForKey(Buffer.from('a'), 2)).not.to.equal(partitionForKey(Buffer.from('d'), 2));
      await jobs.add('second', { key: 'd' });
      lost!.end('kill');
      await fixture.pause(3_000);
      void repeat(75, () => failureOf(jobs.add(MEGABYTE, { key: 'a' })));
      await expectPrompt(fixture, jobs.add('meanwhile', { key: 'd' }));
    }));

  it('because its requests wait at the broker does not delay the requests of other queues', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, mails } = await queues(fixture);
      const orders = tidemark.queue<string>('orders', { partitions: 1 });
      await orders.add('first');
      await moveTo(fixture, [{ topic: 'orders', partition: 0 }], fixture.hosts[0]!.id);
      await orders.add('second');
      const holder = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'holder' } });
      await holder.beginTransaction();
      await holder.send({ topic: 'orders', value: '"held"', headers: { 'tidemark.job.id': 'x' } });
      const waiting = [];
      for (let round = 0; round < 7; round++) {
        waiting.push(orders.add('again', { id: 'x' }));
        await expectPrompt(fixture, mails.add('meanwhile'));
      }
      await holder.commitTransaction();
      expect((await Promise.all(waiting)).map(({ isDuplicate }) => isDuplicate)).to.deep.equal(
        repeat(7, () => true),
      );
    }));

  it('delays neither other transactions nor the workers of queues in its own transaction', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, uploads, mails } = await queues(fixture);
      const seen: string[] = [];
      mails.process(({ data }) => seen.push(data));
      await tidemark.transaction((transaction) => mails.add('third', { transaction }));
      await fixture.until(() => seen.length === 3);
      const blocked = tidemark.transaction((transaction) =>
        Promise.all([mails.add('blocked', { transaction }), uploads.add('blocked', { transaction })]),
      );
      for (const data of ['a', 'b', 'c']) {
        await fixture.pause(700);
        await expectPrompt(
          fixture,
          tidemark.transaction((transaction) => mails.add(data, { transaction })),
        );
        await expectPrompt(
          fixture,
          fixture.until(() => seen.includes(data)),
        );
      }
      await uploads.setMaxBacklog(null);
      await blocked;
      await fixture.until(() => seen.includes('blocked'));
      expect(await fixture.values('uploads')).to.deep.equal(['"first"', '"blocked"']);
      expect((await fixture.values('mails')).filter((value) => value === '"blocked"')).to.have.length(1);
    }));

  it('delays close() only until its timeout, and all of its calls end', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, uploads, mails } = await queues(fixture);
      const blocked = [
        ...repeat(5, () => failureOf(uploads.add(MEGABYTE))),
        ...repeat(2, () =>
          failureOf(tidemark.transaction((transaction) => uploads.add('', { transaction }))),
        ),
      ];
      const added = mails.add('last');
      const [closed, ended] = await Promise.all([
        timed(fixture, tidemark.close({ timeout: '1s' })),
        timed(fixture, Promise.all([...blocked, added])),
      ]);
      expect([closed.outcome, ended.outcome]).to.deep.equal(['no error', 'no error']);
      expect(Math.max(closed.ms, ended.ms)).to.be.below(2_200);
      expect(await Promise.all(blocked)).not.to.include('no error');
    }));
});

describe('the timeout of a write @extended', () => {
  it('applies to each call for a full queue, and nothing is sent after it', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, uploads } = await queues(fixture, { sendTimeout: '2s' });
      const calls = [];
      for (const data of ['small', 'small', MEGABYTE, MEGABYTE, MEGABYTE, MEGABYTE, 'small']) {
        calls.push(timed(fixture, uploads.add(data)));
        await fixture.pause(130);
      }
      calls.push(
        timed(
          fixture,
          tidemark.transaction((transaction) => uploads.add('', { transaction })),
        ),
      );
      const request = timed(fixture, uploads.request('', { timeout: '2s' }));
      for (const { outcome, ms } of await Promise.all(calls)) {
        expect(outcome).to.match(FULL);
        expect(ms).to.be.within(1_950, 2_050);
      }
      expect((await request).outcome).to.include('REQUEST_TIMED_OUT');
      await uploads.setMaxBacklog(null);
      await fixture.pause(3_000);
      await uploads.add('last');
      expect(await fixture.values('uploads')).to.deep.equal(['"first"', '"last"']);
    }));

  it("is shared by all writes of a broker's call, so that none is stored after an earlier one has expired", () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, uploads } = await queues(fixture);
      const ofCall = borrowClient(tidemark, { call: { timeoutMs: 3_000 } }).queue('uploads');
      const early = failureOf(ofCall.add('early'));
      await fixture.pause(2_500);
      const late = failureOf(ofCall.add('late'));
      expect(await early).to.match(FULL);
      await uploads.setMaxBacklog(null);
      expect(await late).to.match(FULL);
      expect(await failureOf(ofCall.add('too late'))).to.include('REQUEST_TIMED_OUT');
      await uploads.add('last');
      expect(await fixture.values('uploads')).to.deep.equal(['"first"', '"last"']);
    }));

  it('passes for a whole call of a broker if one write fails early, with a batch that it shares with another call', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, mails } = await queues(fixture);
      const [hasty, patient, other] = [1_000, 100_000, 100_000].map((timeoutMs) =>
        borrowClient(tidemark, { call: { timeoutMs, signal: new AbortController().signal } }).queue('mails'),
      );
      await Promise.all([hasty!.add('warm'), patient!.add('warm'), other!.add('warm')]);
      const { length } = await fixture.values('mails');
      fixture.isolate('application');
      const outcomes = [failureOf(hasty!.add('hasty')), failureOf(patient!.add('1'))];
      await fixture.pause(50);
      outcomes.push(failureOf(patient!.add('2')));
      await fixture.pause(30_000);
      outcomes.push(failureOf(patient!.add('3')));
      const unrelated = failureOf(other!.add('unrelated'));
      fixture.network.heal();
      expect(await unrelated).to.equal('no error');
      expect((await fixture.values('mails')).slice(length)).to.deep.equal(['"unrelated"']);
      const errors = await Promise.all(outcomes);
      for (const error of errors) expect(error).to.match(/REQUEST_TIMED_OUT|NETWORK_EXCEPTION/);
      expect(errors.at(-1)).to.include('an earlier record has failed');
      await mails.add('last');
    }));

  it("has passed once a broker's call has ended, also for the writes that begin afterwards", () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, mails } = await queues(fixture);
      const stop = new AbortController();
      const ofCall = borrowClient(tidemark, { call: { timeoutMs: 3_000, signal: stop.signal } }).queue(
        'mails',
      );
      await ofCall.add('in time');
      const before = await fixture.values('mails');
      stop.abort();
      await fixture.pause(100);
      expect(await failureOf(ofCall.add('late'))).to.include('REQUEST_TIMED_OUT');
      await mails.add('last');
      expect(await fixture.values('mails')).to.deep.equal([...before, '"last"']);
    }));

  it('includes the setup and the metadata if the brokers do not respond', () =>
    ClientFixture.run(async (fixture) => {
      const tidemark = connected(fixture, { sendTimeout: '2s' });
      const [used, unused] = [tidemark.queue('used'), tidemark.queue('unused')];
      const known = tidemark.topic('known');
      await connected(fixture, {}, 'other').queue('unused').add('first');
      await Promise.all([
        used.add('first'),
        tidemark.transaction((transaction) => known.send('first', { transaction })),
      ]);
      fixture.isolate('application');
      const calls = [
        used.add('late'),
        unused.add('late'),
        known.send('late'),
        tidemark.topic('new').send('late'),
        used.cron('late', '* * * * *', 'late'),
        unused.cron('late', '* * * * *', 'late'),
        unused.request('late', { timeout: '2s' }),
        ...repeat(2, () => tidemark.transaction((transaction) => known.send('late', { transaction }))),
        tidemark.transaction((transaction) => unused.add('late', { transaction })),
      ];
      for (const { outcome, ms } of await Promise.all(calls.map((call) => timed(fixture, call)))) {
        expect(outcome).to.include('REQUEST_TIMED_OUT');
        expect(ms, outcome).to.be.within(1_950, 2_050);
      }
      fixture.network.heal();
      await fixture.pause(2_000);
      await Promise.all([
        unused.add('last'),
        tidemark.transaction((transaction) => unused.add('last', { transaction })),
      ]);
      expect(await fixture.values('unused')).to.deep.equal(['"first"', '"last"', '"last"']);
      expect(await fixture.values('known')).to.deep.equal(['"first"']);
      expect(await unused.removeCron('late')).to.equal(false);
    }));

  it('has a counterpart in every other call of a queue', () =>
    ClientFixture.run(async (fixture) => {
      const tidemark = connected(fixture);
      await tidemark.queue('used').add('first');
      for (const host of fixture.hosts) host.pause();
      const job = { record: { topic: 'used-dead', partition: 0, offset: 0 } };
      const calls = [tidemark.queue('used'), tidemark.queue('unused')].flatMap((queue) => [
        ...[
          queue.find('x'),
          queue.cancel('x'),
          queue.counts(),
          queue.list('dead'),
          queue.drain(),
          queue.removeCron('x'),
        ],
        ...[queue.resend(job), queue.resendAll(), queue.discard(job), queue.discardAll()],
        ...[
          queue.pause(),
          queue.resume(),
          queue.isPaused(),
          queue.setRateLimit(null),
          queue.setMaxBacklog(null),
        ],
        ...[queue.bind('events', '#'), queue.unbind('events', '#'), queue.bindings()],
      ]);
      for (const { outcome, ms } of await Promise.all(calls.map((call) => timed(fixture, call)))) {
        expect(outcome).not.to.equal('no error');
        expect(ms, outcome).to.be.at.most(121_000);
      }
    }));
});
