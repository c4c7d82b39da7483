// The files of partition logs: batches, indexes, producer state, compaction, and the objects of tiered
// storage.
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import type { Content } from '../content.ts';
import { MINUTE_MS, OBJECT_BYTES, WRITTEN_AT_MS, type FixtureNode } from '../fixture-node.ts';

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const text = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();
const compressible = (codec: string): string => `${codec} `.repeat(50);

/** Each record starts a new segment, because their timestamps are a second apart. */
const SEGMENT_PER_RECORD = { 'segment.ms': '100' };
const timeOf = (index: number): number => WRITTEN_AT_MS + index * 1_000;

async function offsetOf(node: FixtureNode, topic: string, spec: 'last-uploaded' | 'local-start') {
  const [found] = await node.admin.topics.listOffsets([{ topic, partition: 0, spec }]);
  return found!.offset;
}

const search = (node: FixtureNode) =>
  node.admin.topics.searchRecords({
    topic: 'records',
    partition: 0,
    fromOffset: 1,
    endOffset: 6,
    selectors: ["codec = 'lz4'"],
  });

export const records: Content = {
  name: 'records of every codec, with their settings, producers and indexes',
  since: '0.1.0',
  async write(node) {
    const { topics } = node.admin;
    await topics.create({ name: 'records', partitions: 1, configs: SEGMENT_PER_RECORD });
    await topics.createPartitions({ name: 'records', totalCount: 2 });
    await node.plain.send({ topic: 'records', partition: 0, value: 'deleted', timestampMs: timeOf(0) });
    for (const [index, codec] of CODECS.entries()) {
      await node.producer({ 'compression.type': codec }).send({
        topic: 'records',
        partition: 0,
        key: `key ${index}`,
        value: compressible(codec),
        headers: { codec },
        timestampMs: timeOf(index + 1),
      });
    }
    await topics.deleteRecords([{ topic: 'records', partition: 0, beforeOffset: 1 }]);
    // The first search of a closed segment creates its search index.
    await until(async () => (await search(node)).skippedBytes > 0);
    await topics.create({ name: 'deleted', partitions: 1 });
    await topics.delete('deleted');
  },
  async check(node) {
    const { topics, configs } = node.admin;
    const read = await node.readUntil('records', compressible('zstd'));
    expect(
      read.map(({ offset, timestampMs, key, value, headers }) => [
        offset,
        timestampMs,
        key,
        value,
        headers.map((each) => `${each.key}=${text(each.value)}`),
      ]),
    ).to.deep.equal(
      CODECS.map((codec, index) => [
        index + 1,
        timeOf(index + 1),
        `key ${index}`,
        compressible(codec),
        [`codec=${codec}`],
      ]),
    );
    const partition = { topic: 'records', partition: 0 };
    expect((await topics.listOffsets([{ ...partition, spec: { timestampMs: timeOf(3) } }]))[0]).to.include({
      offset: 3,
    });
    expect((await search(node)).records.map(({ offset }) => offset)).to.deep.equal([4]);
    expect((await topics.describeProducers([partition]))[0]!.producers).to.have.length(1 + CODECS.length);
    expect((await topics.describe('records')).partitions).to.have.length(2);
    const { entries } = (
      await configs.describeMany([{ type: 'topic', name: 'records' }], ['segment.ms'])
    )[0]!;
    expect(entries[0]).to.include({ value: '100' });
    expect(await topics.listNames()).not.to.include('deleted');
    // A producer ID that was given out again would make this record a duplicate.
    expect(await node.plain.send({ ...partition, value: 'new' })).to.include({ offset: 6 });
  },
};

const compactedRecords = async (node: FixtureNode): Promise<string[]> =>
  (await node.readUntil('compacted', 'end')).map(({ offset, key, value }) => `${offset} ${key}=${value}`);
const COMPACTED = ['2 ann=2', '3 bob=null', '4 last=end'];

export const compaction: Content = {
  name: 'a compacted topic with a tombstone',
  since: '0.1.0',
  async write(node) {
    const configs = { ...SEGMENT_PER_RECORD, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' };
    await node.admin.topics.create({ name: 'compacted', partitions: 1, configs });
    const updates = [
      ['ann', '1'],
      ['bob', '1'],
      ['ann', '2'],
      ['bob', null],
      ['last', 'end'],
    ] as const;
    for (const [index, [key, value]] of updates.entries())
      await node.plain.send({ topic: 'compacted', key, value, timestampMs: timeOf(index) });
    await until(async () => (await compactedRecords(node)).length === COMPACTED.length);
  },
  async check(node) {
    expect(await compactedRecords(node)).to.deep.equal(COMPACTED);
  },
};

/** Each record fills an object. There are enough for the manifest to move some to a page. */
const TIERED = Array.from({ length: 140 }, (_, index) => `record ${index}`.padEnd(OBJECT_BYTES));

export const tiering: Content = {
  name: 'a tiered topic with a committed and an aborted transaction',
  since: '0.1.0',
  isInBucket: true,
  async write(node) {
    const topic = 'tiered';
    const configs = {
      'remote.storage.enable': 'true',
      'remote.upload.interval.ms': '1',
      'local.retention.bytes': '1',
      'segment.ms': `${5 * MINUTE_MS}`,
    };
    await node.admin.topics.create({ name: topic, partitions: 1, configs });
    const producer = node.producer({ 'transactional.id': 'tiered' });
    await producer.transaction((transaction) => transaction.send({ topic, value: 'committed' }));
    await producer.beginTransaction();
    await producer.send({ topic, value: 'aborted' });
    await producer.abortTransaction();
    for (const value of TIERED) await node.plain.send({ topic, value });
    // Starts a new segment, so that the earlier records are only in the bucket.
    const { offset } = await node.plain.send({
      topic,
      value: 'end',
      timestampMs: WRITTEN_AT_MS + 9 * MINUTE_MS,
    });
    await until(async () => (await offsetOf(node, topic, 'last-uploaded')) === offset);
    await until(async () => (await offsetOf(node, topic, 'local-start')) >= offset);
  },
  async check(node) {
    expect(await node.valuesUntil('tiered', 'end')).to.deep.equal(['committed', ...TIERED, 'end']);
  },
};
