import { expect } from 'chai';
import { nodeCodecs } from '@tidemark/compression';
import { logService } from '@tidemark/grpc';
import { batchBaseOffset, batchLeaderEpoch, RecordCursor } from '@tidemark/record';
import { recordsOf, streamed } from '../../../../test/streamed-calls.ts';
import { batchOf, TestBroker } from './harness.ts';

describe('Produce and Fetch', () => {
  let broker: TestBroker;
  before(async () => {
    broker = await TestBroker.start();
  });
  after(() => broker.stop());

  const values = (batches: Uint8Array): string[] => {
    const cursor = new RecordCursor({ codecs: nodeCodecs() });
    cursor.load(batches);
    const found: string[] = [];
    while (cursor.next()) found.push(Buffer.from(cursor.value()!).toString());
    expect(cursor.failure).to.equal(undefined);
    return found;
  };

  it('return batches unchanged except for base offset and leader epoch', async () => {
    const { topicId, error } = await broker.createTopic('orders', 2);
    expect(error).to.equal(null);
    const sent = batchOf(['a', 'b', 'c']);
    const first = await broker.produce({ topic: 'orders', partition: 1, batches: sent });
    expect(first).to.deep.include({ error: null, baseOffset: 0, topicId, onDisk: true, duplicate: false });
    expect(first.inSyncReplicas).to.deep.equal([1]);
    const second = await broker.produce({ topicId, partition: 1, batches: batchOf(['d']) });
    expect(second.baseOffset).to.equal(3);
    const fetched = await broker.fetch({ topic: 'orders', partition: 1 });
    expect(fetched).to.deep.include({
      error: null,
      highWatermark: 4,
      lastStableOffset: 4,
      logStartOffset: 0,
    });
    expect(values(fetched.batches)).to.deep.equal(['a', 'b', 'c', 'd']);
    expect(batchLeaderEpoch(fetched.batches, 0)).to.equal(first.leaderEpoch);
    // Everything after the leader epoch is unchanged: magic, CRC, attributes and records.
    expect(fetched.batches.subarray(16, sent.length)).to.deep.equal(sent.subarray(16));
    const later = await broker.fetch({ topic: 'orders', partition: 1, fetchOffset: 3 });
    expect(batchBaseOffset(later.batches, 0)).to.equal(3);
  });

  for (const acks of ['ACKS_LEADER', 'ACKS_ALL'] as const) {
    it(`store records sent with ${acks}`, async () => {
      await broker.createTopic(acks);
      const { error } = await broker.produce({ topic: acks, batches: batchOf(['x']) }, { acks });
      expect(error).to.equal(null);
      const fetched = await broker.fetch({ topic: acks }, { maxWaitMs: 300_000, minBytes: 1 });
      expect(values(fetched.batches)).to.deep.equal(['x']);
    });
  }

  it('use the time of the broker with LogAppendTime', async () => {
    await broker.createTopic('stamped', 1, { 'message.timestamp.type': 'LogAppendTime' });
    const before = Date.now();
    // The timestamp is far out of range. With LogAppendTime it is ignored.
    const receipt = await broker.produce({ topic: 'stamped', batches: batchOf(['x'], { timestampMs: 5 }) });
    expect(receipt.error).to.equal(null);
    expect(receipt.logAppendTimeMs).to.be.at.least(before);
    const records = recordsOf(await broker.fetch({ topic: 'stamped' }));
    expect(records[0]?.timestampMs).to.equal(receipt.logAppendTimeMs);
  });

  it('return the existing offset for a retried batch of an idempotent producer', async () => {
    await broker.createTopic('idempotent');
    const one = await broker.call(logService.InitProducerId, {});
    const two = await broker.call(logService.InitProducerId, {});
    expect(one.error).to.equal(null);
    expect(two.producerId).to.not.equal(one.producerId);
    const batch = (baseSequence: number): Buffer =>
      batchOf(['x'], { producerId: one.producerId, producerEpoch: 0, baseSequence });
    await broker.produce({ topic: 'idempotent', batches: batch(0) });
    await broker.produce({ topic: 'idempotent', batches: batch(1) });
    const again = await broker.produce({ topic: 'idempotent', batches: batch(0) });
    expect(again).to.deep.include({ error: null, duplicate: true, baseOffset: 0 });
    const gap = await broker.produce({ topic: 'idempotent', batches: batch(7) });
    expect(gap.error?.name).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
  });

  it('find offsets by timestamp, and the end offset of a leader epoch', async () => {
    await broker.createTopic('times');
    const now = Date.now();
    for (const back of [3_000, 2_000, 1_000]) {
      await broker.produce({ topic: 'times', batches: batchOf(['x'], { timestampMs: now - back }) });
    }
    const offsetAt = async (timestampMs: number): Promise<number> => {
      const { results } = await broker.call(logService.ListOffsets, {
        partitions: [{ topic: 'times', timestampMs }],
      });
      expect(results[0]?.error).to.equal(null);
      return results[0]!.offset;
    };
    expect(await offsetAt(-1)).to.equal(3);
    expect(await offsetAt(-2)).to.equal(0);
    expect(await offsetAt(-3)).to.equal(2);
    expect(await offsetAt(now - 2_500)).to.equal(1);
    expect(await offsetAt(now + 1)).to.equal(-1);
    const { leaderEpoch } = await broker.fetch({ topic: 'times' });
    const endOf = async (epoch: number) => {
      const { results } = await broker.call(logService.OffsetForLeaderEpoch, {
        partitions: [{ topic: 'times', leaderEpoch: epoch }],
      });
      return results[0]!;
    };
    expect(await endOf(leaderEpoch)).to.deep.include({ error: null, leaderEpoch, endOffset: 3 });
    // An epoch that does not exist yet has no end offset, as in Kafka.
    expect(await endOf(leaderEpoch + 9)).to.deep.include({ error: null, leaderEpoch: -1, endOffset: -1 });
  });

  it('delete records up to an offset, and reject fetches below it', async () => {
    await broker.createTopic('trimmed');
    for (let at = 0; at < 4; at++) await broker.produce({ topic: 'trimmed', batches: batchOf([String(at)]) });
    const trim = async (beforeOffset: number) => {
      const { results } = await broker.call(logService.DeleteRecords, {
        partitions: [{ topic: 'trimmed', beforeOffset }],
      });
      return results[0]!;
    };
    expect(await trim(2)).to.deep.include({ error: null, logStartOffset: 2 });
    expect((await trim(9)).error?.name).to.equal('OFFSET_OUT_OF_RANGE');
    const below = await broker.fetch({ topic: 'trimmed', fetchOffset: 1 });
    expect(below.error?.name).to.equal('OFFSET_OUT_OF_RANGE');
    expect(below.logStartOffset).to.equal(2);
    expect(await trim(-1)).to.deep.include({ error: null, logStartOffset: 4 });
  });

  it('return one result per partition, in request order', async () => {
    await broker.createTopic('many', 3);
    const batches = batchOf(['x']);
    const { results } = await broker.call(streamed.Produce, {
      partitions: [
        { topic: 'many', partition: 2, batches },
        { topic: 'many', partition: 9, batches },
        { topic: 'nowhere', batches },
        { topic: 'many', partition: 0, batches },
      ],
    });
    expect(results.map((each) => [each.partition, each.error?.name])).to.deep.equal([
      [2, undefined],
      [9, 'UNKNOWN_TOPIC_OR_PARTITION'],
      [0, 'UNKNOWN_TOPIC_OR_PARTITION'],
      [0, undefined],
    ]);
  });
});

describe('a fetch that waits', () => {
  let broker: TestBroker;
  beforeEach(async () => {
    broker = await TestBroker.start();
    await broker.createTopic('t', 3);
  });
  afterEach(() => broker.stop());

  it('returns as soon as data is available', async () => {
    const waiting = broker.fetch({ topic: 't', partition: 1 }, { maxWaitMs: 300_000, minBytes: 1 });
    await broker.produce({ topic: 't', partition: 1, batches: batchOf(['x']) });
    const fetched = await waiting;
    expect(fetched.highWatermark).to.equal(1);
    expect(fetched.batches.length).to.be.above(0);
  });

  it('applies min_bytes to the sum of all partitions', async () => {
    const batch = batchOf(['x'.repeat(100)]);
    const waiting = broker.call(streamed.Fetch, {
      maxWaitMs: 60_000,
      minBytes: batch.length * 2,
      partitions: [
        { topic: 't', partition: 0 },
        { topic: 't', partition: 1 },
      ],
    });
    let responded = false;
    void waiting.then(() => {
      responded = true;
    });
    await broker.produce({ topic: 't', partition: 0, batches: batch });
    await broker.produce({ topic: 't', partition: 2, batches: batch });
    expect(responded).to.equal(false);
    await broker.produce({ topic: 't', partition: 1, batches: batch });
    const { results } = await waiting;
    expect(results.map((each) => each.batches.length)).to.deep.equal([batch.length, batch.length]);
  });

  it('respects the size limits of request and partition, but always returns one batch', async () => {
    const batch = batchOf(['x'.repeat(1_000)]);
    for (let at = 0; at < 4; at++) {
      await broker.produce({ topic: 't', partition: 0, batches: batch });
      await broker.produce({ topic: 't', partition: 1, batches: batch });
    }
    const tiny = await broker.fetch({ topic: 't', partition: 0 }, { maxBytes: 10 });
    expect(tiny.batches.length).to.equal(batch.length);
    const two = await broker.fetch({ topic: 't', partition: 0, partitionMaxBytes: batch.length * 2 + 5 });
    expect(two.batches.length).to.equal(batch.length * 2);
  });

  it('returns an error when the topic is deleted', async () => {
    const { adminService } = await import('@tidemark/grpc');
    const waiting = broker.fetch({ topic: 't', partition: 1 }, { maxWaitMs: 60_000, minBytes: 1 });
    await broker.call(adminService.DeleteTopics, { topics: [{ name: 't' }] });
    expect((await waiting).error?.name).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
  });
});
