// RecordService where it meets namespaces, filters, compaction, full queues and limits on memory.
import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import {
  callerScenario,
  contextsOf,
  fillShare,
  memoryInUse,
  PlainCaller,
  write,
  type ClientFixture,
} from '@tidemark/simulation/fixtures';

const { CommitTransaction, ProduceRecords, ProduceRecordStream } = recordService;
const sequence = { transactionalId: 'writer', number: 1 };

const committed = (fixture: ClientFixture, offset: number): Promise<void> =>
  fixture.until(async () => (await fixture.admin.groups.listOffsets('step'))[0]?.offset === offset);

describe('RecordService for the user of a namespace @extended', () => {
  callerScenario('allows every call inside, and none outside or after the removal', async (ann, fixture) => {
    const { namespaces, topics } = fixture.admin;
    const bob = new PlainCaller(fixture, 'gateway-bob');
    await namespaces.create('shop', { allowAnonymous: true, users: ['gateway-ann'] });
    for (const name of ['shop.in', 'shop.out']) await topics.create({ name, partitions: 1 });
    await fixture.pause(200);
    expect(await ann.produce('shop.in', 'a')).to.equal('OK');
    const producer = ann.open(
      ProduceRecordStream,
      { start: { topics: ['shop.in'] } },
      { write: write('shop.in', 'b') },
    );
    const own = await ann.consume(2, { group: 'shop.step', topics: ['shop.in'] });
    expect(await ann.commit(own, 1, write('shop.out', 'a'))).to.equal('OK');
    const writes = [write('shop.out', 'b')];
    expect(await ann.call(CommitTransaction, { writes, sequence: { transactionalId: 'shop.w' } })).to.equal(
      'OK',
    );
    await fixture.pause(100);
    const reader = await ann.read({ topic: 'shop.out', follow: true });
    expect(reader.values).to.deep.equal(['a', 'b']);

    await bob.produce('in', 'secret');
    const other = await bob.consume(1);
    const consumed = { resumeToken: own.token, deliveryIds: [other.held[0]!.deliveryId] };
    const outside = ann.open(ProduceRecordStream, { start: { topics: ['shop.in', 'in'] } });
    const outcomes = [
      await ann.produce('in', 'x'),
      await ann.produce('missing', 'x'),
      (await ann.read({ topic: 'in', resumeToken: (await bob.read({ topic: 'in' })).token })).end,
      (await ann.consume(1, { group: 'shop.other' })).end,
      (await ann.consume(1, { topics: ['shop.in'], resumeToken: other.token })).end,
      await ann.commit(other, 1),
      await ann.commit(own, 1, write('out', 'x')),
      await ann.call(CommitTransaction, { consumed }),
      await ann.call(CommitTransaction, { writes, sequence }),
      outside.end,
    ];
    await namespaces.alter('shop', { removeUsers: ['gateway-ann'] });
    await fixture.pause(200);
    producer.stream.write({ write: write('shop.in', 'c') });
    await fixture.until(() => producer.end && own.end && reader.end);
    for (const outcome of [...outcomes, producer.end, own.end, reader.end])
      expect(String(outcome)).to.include('AUTHORIZATION_FAILED');
    expect(other.end).to.equal(undefined);
  });
});

describe('CommitTransaction with other features @extended', () => {
  callerScenario('passes filtered records and markers, and leaves no lag', async (ann, fixture) => {
    await fixture.configureGroup('step', { 'share.filter.tags': 'yes' });
    await fixture.pause(200);
    const records = ['no', 'yes', 'no', 'yes', 'no'].map((tag) => ({
      headers: [{ key: 'TAGS', value: encodeUtf8(tag) }],
    }));
    const send = (number: number) =>
      ann.call(CommitTransaction, { writes: [{ topic: 'in', records }], sequence: { ...sequence, number } });
    await send(1);
    const step = await ann.consume(2);
    expect(await ann.commit(step, 1, write('out', 'a'))).to.equal('OK');
    expect(await ann.commit(step, 1, write('out', 'b'))).to.equal('OK');
    await committed(fixture, 6);
    await send(2);
    await fixture.until(() => step.held.length === 2);
    step.open(fixture.network.addresses[1]!);
    await fixture.until(() => step.told('caughtUp').length === 2);
    expect(await ann.commit(step, 2, write('out', 'c'))).to.equal('OK');
    await committed(fixture, 12);
    expect(step.records.map(({ offset }) => offset)).to.deep.equal([1, 3, 7, 9]);
  });

  callerScenario(
    'acknowledges records that compaction has removed, and passes its holes',
    async (ann, fixture) => {
      await fixture.configureTopic('in', {
        'cleanup.policy': 'compact',
        'max.compaction.lag.ms': '100',
        'segment.ms': '100',
      });
      await ann.produce('in', 'a', 'b', 'c', 'd');
      const step = await ann.consume(2, { maxUnacknowledged: 2, resumeTimeoutMs: 45_000 });
      step.cancel();
      for (const values of [['a', 'c', 'd'], ['e'], ['f']]) {
        await ann.produce('in', ...values);
        await fixture.pause(1_000);
      }
      expect((await ann.read({ topic: 'in' })).values.join('')).to.equal('bacdef');
      step.open(fixture.network.addresses[1]!, { maxUnacknowledged: 10 });
      await fixture.until(() => step.held.length === 7);
      for (const count of [1, 2, 4]) expect(await ann.commit(step, count, write('out', 'x'))).to.equal('OK');
      await committed(fixture, 9);
    },
    { hasCleanup: true },
  );

  callerScenario('stores and acknowledges nothing if a queue stays full', async (ann, fixture) => {
    await fixture.admin.queues.create('jobs', { partitions: 1, maxBacklog: { jobs: 2 } });
    await fixture.pause(500);
    await ann.produce('jobs', '1', '2');
    await ann.produce('in', 'a');
    const step = await ann.consume(1);
    const startMs = fixture.nowMs;
    expect(await ann.commit(step, 1, write('out', 'a'), write('jobs', '3'))).to.equal(
      'THROTTLING_QUOTA_EXCEEDED',
    );
    expect(fixture.nowMs - startMs).to.be.below(6_000);
    expect(await ann.commit(step, 1, write('out', 'b'))).to.equal('OK');
    expect(await fixture.values('out')).to.deep.equal(['b']);
  });

  callerScenario('does not wait for the space that its own jobs take in a queue', async (ann, fixture) => {
    await fixture.admin.queues.create('jobs', { partitions: 1, maxBacklog: { jobs: 2 } });
    await fixture.pause(500);
    expect(await ann.call(CommitTransaction, { sequence, writes: [write('jobs', '1', '2', '3')] })).to.equal(
      'OK',
    );
  });

  callerScenario(
    'reports exhausted memory like ProduceRecords, also to the health check',
    async (ann, fixture) => {
      await ann.produce('in', 'a');
      const release = fillShare(fixture, 'write');
      const request = { sequence, writes: [write('out', 'a')] };
      await ann.call(ProduceRecords, write('out', 'a'), 500);
      expect(await ann.call(CommitTransaction, request, 70_000)).to.equal('THROTTLING_QUOTA_EXCEEDED');
      expect(contextsOf(fixture)[0]!.memory.refusedCounts.buffers).to.equal(2);
      const waiting = ann.call(CommitTransaction, request);
      await fixture.pause(200);
      release();
      expect(await waiting).to.equal('OK');
      expect(await fixture.values('out')).to.deep.equal(['a']);
      expect(memoryInUse(fixture)).to.deep.equal([]);
    },
  );

  callerScenario('accepts the longest names of a group and a topic', async (ann, fixture) => {
    const name = 'n'.repeat(249);
    await fixture.admin.topics.create({ name, partitions: 1 });
    await ann.produce(name, 'a');
    expect(await ann.commit(await ann.consume(1, { group: name, topics: [name] }), 1)).to.equal('OK');
  });
});

describe('streams of records @extended', () => {
  callerScenario('delay no other writer while they wait for space in a queue', async (ann, fixture) => {
    await fixture.admin.queues.create('jobs', { partitions: 1, maxBacklog: { jobs: 1 } });
    await fixture.pause(500);
    await ann.produce('jobs', '1');
    fillShare(fixture, 'write', 500_000);
    const value = 'x'.repeat(50_000);
    const writes = Array.from({ length: 10 }, () => ({ write: write('jobs', value) }));
    new PlainCaller(fixture, 'gateway-bob').open(
      ProduceRecordStream,
      { start: { topics: ['jobs'] } },
      ...writes,
    );
    await fixture.pause(200);
    expect(await ann.call(ProduceRecords, write('out', value), 1_000)).to.equal('OK');
  });

  callerScenario('go on when exhausted memory is free again', async (ann, fixture) => {
    await ann.produce('in', 'x'.repeat(100_000), 'y');
    const release = fillShare(fixture, 'read');
    const both = Promise.all([ann.read({ topic: 'in' }), ann.consume(2)]);
    await fixture.pause(2_000);
    release();
    for (const { records } of await both) expect(records).to.have.length(2);
  });

  callerScenario(
    'miss nothing if they begin at the end and break before their first record',
    async (ann, fixture) => {
      await ann.produce('in', 'old');
      const start = { latest: {} };
      const reader = await ann.read({ topic: 'in', follow: true, start });
      const consumer = await ann.consume(0, { start });
      await fixture.until(() => consumer.token.length);
      for (const each of [reader, consumer]) each.cancel();
      await ann.produce('in', 'new');
      for (const each of [reader, consumer]) each.open(fixture.network.addresses[1]!);
      await fixture.pause(1_000);
      expect([reader.values, consumer.values]).to.deep.equal([['new'], ['new']]);
    },
  );

  callerScenario('keep the limits of a window across a resume', async (ann, fixture) => {
    await ann.produce('in', ...Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(1_000)));
    const consumers = [
      await ann.consume(2, { group: 'records', maxUnacknowledged: 2 }),
      await ann.consume(2, { group: 'bytes', maxUnacknowledgedBytes: 3_000 }),
    ];
    for (const address of fixture.network.addresses) {
      for (const consumer of consumers) consumer.open(address);
      await fixture.pause(500);
    }
    expect(consumers.map(({ held }) => held.length)).to.deep.equal([2, 2]);
    for (const consumer of consumers) consumer.acknowledge();
    await fixture.until(() =>
      consumers.every(({ held, processed }) => held.length === 2 && processed.length === 0),
    );
  });
});
