// Groups that do not get all records, or not in any order.

import { expect } from 'chai';
import { groupConfigOf, resolveConfig, brokerConfigs } from '@tidemark/config';
import type { ShareStateSummary } from '@tidemark/coordinators';
import { encodeUtf8, type PartitionIndex } from '@tidemark/core';
import { shareGroupSettings } from '@tidemark/delivery';
import { BatchBuilder, RecordCursor, type Codecs, type RecordHeader } from '@tidemark/record';
import { at, from } from '../../../replica/test/replica-node.ts';
import { ShareNode } from '../share-node.ts';

describe('a share group', () => {
  let node: ShareNode;
  beforeEach(async () => {
    node = await ShareNode.start();
    await node.initialize();
  });
  afterEach(() => node.close());

  it('with a filter gets only records that match, and finishes the others', async () => {
    configure(node, { 'share.filter.tags': 'paid || sent' });
    await node.produce('t', records({ TAGS: 'paid' }, {}, { TAGS: 'open' }, { TAGS: 'sent' }));
    expect(await node.took('x')).equal('0-0 #1, 3-3 #1');
    expect([...node.shares.countsByGroup('filteredCount')]).deep.equal([['g', 2]]);
    await node.restart();
    expect(await node.tookAgain('x')).equal('0-0 #2, 3-3 #2');
    configure(node, { 'share.filter.selector': "TAGS = 'open'" });
    await node.produce('t', records({ TAGS: 'paid' }, { TAGS: 'open' }));
    expect(await node.took('x')).equal('5-5 #1');
  });

  it('with a new filter also finishes records that wait for a retry', async () => {
    configure(node, { 'share.filter.tags': 'a', 'share.retry.backoff.ms': '10000' });
    await node.produce('t', records({ TAGS: 'a' }, { TAGS: 'b' }));
    expect(await node.took('x')).equal('0-0 #1');
    await node.say('x', 'fail', 0);
    configure(node, { 'share.filter.tags': 'c' });
    expect(await node.took('x')).equal('');
    expect(node.shares.status()).deep.equal({ available: 0, locked: 0, waiting: 0, blocked: 0, dead: 0 });
  });

  it('finds the few records that match among many, also with a short wait', async () => {
    configure(node, { 'share.filter.selector': 'a IS NOT NULL' });
    for (let batch = 0; batch < 20; batch++) {
      await node.produce('t', records(...Array.from({ length: 1_000 }, () => ({}))));
    }
    await node.produce('t', records({ a: '1' }));
    const taking = node.take('x', { maxWaitMs: 1_000 });
    await node.clock.advance(1_000);
    expect(taking.text).equal('20000-20000 #1');
    expect(await node.accept('x', 20_000)).equal('ok');
    await node.restart();
    expect(await node.took('x')).equal('');
    expect([...node.shares.countsByGroup('filteredCount')]).deep.equal([]);
  });

  it('with a filter stops in the middle of a batch when its stored state has become too large @extended', async () => {
    configure(node, { 'share.filter.tags': 'a' });
    node.settings = { ...node.settings, maxStoredBatches: 1_000 };
    const alternating = Array.from({ length: 12_000 }, (_, at) => (at % 2 === 0 ? { TAGS: 'a' } : {}));
    await node.produce('t', records(...alternating));
    await node.took('x');
    expect([...node.shares.countsByGroup('filteredCount')]).deep.equal([['g', 2_500]]);
  });

  it('with an order gets one record per key at a time, and a failing one blocks only its key', async () => {
    configure(node, { 'share.order': 'key', 'share.retry.backoff.ms': '10000' });
    await node.produce('t', keys('a', 'b', 'a', null, 'b', null, 'a'));
    expect(await node.took('x')).equal('0-1 #1, 3-3 #1, 5-5 #1');
    await node.say('x', 'fail', 0);
    await node.accept('x', 1);
    await node.accept('x', 3);
    expect(await node.took('y')).equal('4-4 #1');
    expect(node.shares.status()).deep.equal({ available: 0, locked: 2, waiting: 1, blocked: 2, dead: 0 });
    await node.clock.advance(10_000);
    expect(await node.took('y')).equal('0-0 #2');
    await node.restart();
    expect(await node.tookAgain('y')).equal('0-0 #3, 4-4 #2');
    expect(await node.tookAgain('x')).equal('5-5 #2');
    expect(await node.say('y', 'reject', 0)).equal('ok');
    expect(await node.took('y')).equal('2-2 #1');
    expect(await node.accept('y', 2)).equal('ok');
    expect(await node.took('y')).equal('6-6 #1');
  });

  it('with an order reads past many records with a blocked key @extended', async () => {
    configure(node, { 'share.order': 'key' });
    for (let batch = 0; batch < 5; batch++) {
      await node.produce('t', keys(...Array.from({ length: 10_000 }, () => 'a')));
    }
    expect(await node.took('x')).equal('0-0 #1');
    await node.produce('t', keys('b'));
    expect(await node.took('x')).equal('50000-50000 #1');
    expect(node.shares.status().blocked).equal(49_999);
  });

  it('does not get records after their time, also if they fail, and keeps them as dead letters', async () => {
    await node.createTopic('dead');
    const dead = { 'errors.deadletterqueue.topic.name': 'dead' };
    configure(node, { 'share.expiration.enable': 'true', ...dead });
    const inMs = (ms: number) => ({ 'tidemark.expire.at': String(node.clock.wallMs() + ms) });
    await node.produce(
      't',
      records(inMs(-1), inMs(5_000), inMs(5_000), inMs(9_000), { 'tidemark.expire.at': '?' }),
    );
    expect(await node.took('x', 1)).equal('1-4 #1');
    await node.say('x', 'release', 3, 4);
    await node.clock.advance(6_000);
    expect(await node.accept('x', 1)).equal('ok');
    expect(await node.say('x', 'fail', 2)).equal('ok');
    expect(await node.took('x')).equal('3-4 #1');
    await node.say('x', 'release', 3, 4);
    await node.clock.advance(4_000);
    const { outcomes } = await node.clock.settle(node.poll([from('dead')], 0));
    const cursor = new RecordCursor({ codecs: {} as Codecs });
    const letters: string[] = [];
    for (const part of outcomes[0]!.parts) {
      cursor.load(part);
      while (cursor.next()) {
        const headers = cursor
          .headers()
          .map(({ key, value }) => [key, new TextDecoder().decode(value)] as const);
        const {
          'tidemark.expire.at': own,
          '__dlq.errors.offset': offset,
          '__dlq.errors.message': message,
        } = Object.fromEntries(headers);
        expect([own, message]).deep.equal([undefined, 'The record has expired.']);
        letters.push(offset!);
      }
    }
    expect(letters).deep.equal(['0', '2', '3']);
  });

  it('archives expired records without any member, also after a restart', async () => {
    configure(node, { 'share.expiration.enable': 'true' });
    const inMs = (ms: number) => ({ 'tidemark.expire.at': String(node.clock.wallMs() + ms) });
    await node.produce('t', records({}, inMs(5_000), inMs(60_000)));
    await node.clock.advance(5_100);
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 1]]);
    await node.restart();
    await node.clock.advance(60_000);
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 1]]);
    expect(await node.took('x')).equal('0-0 #1');
  });

  it('gets its dead letters from a new leader without any member', async () => {
    configure(node, { 'errors.deadletterqueue.topic.name': 'dead', 'share.delivery.count.limit': '2' });
    const startOffset = async (): Promise<unknown> => {
      await node.clock.advance(40_000);
      const id = { groupId: 'g', topicId: node.topicId, partition: 0 as PartitionIndex };
      return ((await node.clock.settle(node.states.summary(id))) as ShareStateSummary).startOffset;
    };
    await node.produce('t', records({}, {}));
    await node.took('x');
    await node.say('x', 'reject', 0);
    await node.say('x', 'fail', 1);
    await node.restart();
    node.errors.length = 0;
    await node.createTopic('dead');
    expect(await startOffset()).equal(1);
    expect(await node.took('x')).equal('1-1 #2');
    await node.restart();
    expect(await startOffset()).equal(2);
  });

  it('archives records that are older than its limit', async () => {
    configure(node, { 'share.record.ttl.ms': '60000' });
    await node.produce('t', records({}));
    await node.clock.advance(50_000);
    expect(await node.took('x')).equal('0-0 #1');
    await node.say('x', 'release', 0);
    await node.clock.advance(10_000);
    expect(await node.took('x')).equal('');
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 1]]);
  });

  it('archives records that are older than the limit of their topic, unless its own is lower', async () => {
    await node.produce('t', records({}));
    await node.produce('t', later(30_000, {}));
    await node.clock.advance(50_000);
    expect(await node.took('x')).equal('0-1 #1');
    await node.say('x', 'release', 0, 1);
    node.change({ type: 'topicConfig', topicId: node.topicId, name: 'share.record.ttl.ms', value: '40000' });
    await node.clock.advance(10);
    expect(await node.took('x')).equal('1-1 #1');
    await node.say('x', 'release', 1);
    configure(node, { 'share.record.ttl.ms': '10000' });
    expect(await node.took('x')).equal('');
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 2]]);
  });

  it('with priorities gets urgent records first, behind any number of others, also when they fail', async () => {
    configure(node, { 'share.priority.enable': 'true' });
    const normal = Array.from({ length: 10_000 }, () => ({}));
    await node.produce('t', records({ JMSPriority: '1' }, ...normal));
    await node.produce('t', records({ JMSPriority: '9' }, { JMSPriority: '7' }, { JMSPriority: '9' }));
    expect(await node.took('x')).equal('10001-10001 #1, 10003-10003 #1');
    await node.say('x', 'fail', 10_001);
    expect(await node.took('x')).equal('10001-10001 #2');
    expect(await node.took('x')).equal('10002-10002 #1');
    await node.restart();
    expect(await node.tookAgain('x')).equal('10001-10001 #3, 10003-10003 #2');
    expect(await node.took('x')).equal('10002-10002 #2');
    expect(await node.took('x')).equal('1-10000 #1');
    expect(await node.took('x')).equal('');
    await node.accept('x', 1, 10_000);
    expect(await node.took('x')).equal('0-0 #1');
  });

  it('with priorities tells the next leader which records of a mixed backlog are finished', async () => {
    configure(node, { 'share.priority.enable': 'true' });
    const [low, urgent] = [{ JMSPriority: '1' }, { JMSPriority: '9' }];
    await node.produce('t', records(low, urgent, {}, urgent, low, {}));
    expect(await node.took('x')).equal('1-1 #1, 3-3 #1');
    await node.accept('x', 1);
    await node.accept('x', 3);
    await node.restart();
    expect(await node.took('x')).equal('2-2 #1, 5-5 #1');
    await node.accept('x', 2);
    await node.accept('x', 5);
    configure(node, {});
    await node.restart();
    expect(await node.took('x')).equal('0-0 #1, 4-4 #1');
    await node.produce('t', records(low, urgent));
    expect(await node.took('x')).equal('6-7 #1');
  });

  describe('is told to get records again', () => {
    const redeliver = async (...offsets: number[]): Promise<string> =>
      (await node.clock.settle(node.shares.redeliver('g', at('t'), offsets)))?.error ?? 'ok';

    it('only as long as its stored state has space, and then gets all that were accepted', async () => {
      node.settings = { ...node.settings, maxStoredBatches: 10 };
      await node.produce('t', records(...Array.from({ length: 20 }, () => ({}))));
      await node.initialize(20, 2);
      expect(await Promise.all([redeliver(0, 2, 4), redeliver(6, 8, 10)])).deep.equal([
        'ok',
        'POLICY_VIOLATION',
      ]);
      expect([await redeliver(6, 8, 10), await redeliver(6, 7, 8)]).deep.equal(['POLICY_VIOLATION', 'ok']);
      expect(await node.took('x')).equal('0-0 #1, 2-2 #1, 4-4 #1, 6-8 #1');
    });

    it('unless one of them has expired or does not match the filter', async () => {
      configure(node, { 'share.filter.tags': 'a', 'share.expiration.enable': 'true' });
      await node.produce(
        't',
        records({ TAGS: 'a' }, { TAGS: 'b' }, { TAGS: 'a', 'tidemark.expire.at': '1' }),
      );
      await node.initialize(3, 2);
      expect([await redeliver(0, 1), await redeliver(0, 2)]).deep.equal([
        'INVALID_RECORD_STATE',
        'INVALID_RECORD_STATE',
      ]);
      expect(await node.took('x')).equal('');
      expect([await redeliver(0), await node.took('x')]).deep.equal(['ok', '0-0 #1']);
    });

    it('but not while their dead letters are pending', async () => {
      configure(node, { 'errors.deadletterqueue.topic.name': 'dead' });
      await node.produce('t', records({}));
      await node.took('x');
      await node.say('x', 'reject', 0);
      expect(await redeliver(0)).equal('OFFSET_NOT_AVAILABLE');
      await node.createTopic('dead');
      await node.clock.advance(20_000);
      node.errors.length = 0;
      expect([await redeliver(0), await node.took('x')]).deep.equal(['ok', '0-0 #1']);
    });

    it('also if a new leader needs their priorities to know that they are finished', async () => {
      configure(node, { 'share.priority.enable': 'true' });
      await node.produce('t', records({}, { JMSPriority: '9' }, {}));
      await node.took('x');
      await node.accept('x', 1);
      await node.restart();
      expect([await redeliver(1), await node.took('x')]).deep.equal(['ok', '1-1 #1']);
    });
  });

  it('with priorities gets records with a low one when they are old enough', async () => {
    configure(node, { 'share.priority.enable': 'true', 'share.priority.aging.ms': '60000' });
    const old = Array.from({ length: 1_024 }, () => ({ JMSPriority: '3' }));
    await node.produce('t', records(...old));
    await node.produce('t', later(190_000, { JMSPriority: '6' }, { JMSPriority: '7' }));
    expect(await node.took('x')).equal('1025-1025 #1');
    expect(await node.took('x')).equal('0-1023 #1');
  });
});

function configure(node: ShareNode, overrides: Record<string, string>): void {
  const broker = resolveConfig(brokerConfigs, {});
  if (!broker.ok) throw new Error('invalid');
  node.settings = shareGroupSettings(groupConfigOf(broker.config, new Map(Object.entries(overrides))));
}

type Headers = Readonly<Record<string, string>>;

/** A batch with a record for each set of headers. */
const records = (...all: Headers[]): Uint8Array => later(0, ...all);

/** A batch that was written later than the others. */
function later(ms: number, ...all: Headers[]): Uint8Array {
  const headersOf = (headers: Headers): RecordHeader[] =>
    Object.entries(headers).map(([key, value]) => ({ key, value: encodeUtf8(value) }));
  return batchOf(
    all.map((headers) => ({ key: null, headers: headersOf(headers) })),
    ms,
  );
}

/** A batch with a record for each key. */
const keys = (...all: (string | null)[]): Uint8Array =>
  batchOf(all.map((key) => ({ key: key === null ? null : encodeUtf8(key), headers: [] })));

function batchOf(all: readonly { key: Uint8Array | null; headers: RecordHeader[] }[], ms = 0): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 128 });
  for (const { key, headers } of all) {
    builder.append(1_800_000_000_000 + ms, key, encodeUtf8('v'), headers);
  }
  return builder.build().slice();
}
