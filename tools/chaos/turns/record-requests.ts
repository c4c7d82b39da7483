// Sends the largest valid requests for records, jobs and offsets.
import { nodeCodecs } from '@tidemark/compression';
import { BatchBuilder, DELAY_HEADER, type CompressionType, type RecordHeader } from '@tidemark/record';
import { setTimeout as sleep } from 'node:timers/promises';
import { QUEUE, TOPIC } from '../../../test/integration/memory/filled-requests.ts';
import { fill, GROUP_COUNT, PARTITION_COUNT, times, type Trial } from './trial.ts';

const value = Buffer.from('x');

function batchOf(
  count: number,
  bytes: number,
  compression: CompressionType,
  headers: RecordHeader[] = [],
): Buffer {
  const builder = new BatchBuilder({ capacityBytes: 1024 });
  const [nowMs, zeros] = [Date.now(), Buffer.alloc(bytes)];
  for (let at = 0; at < count; at++) builder.append(nowMs, null, zeros, headers);
  return Buffer.from(builder.build({ compression, codecs: nodeCodecs() }));
}

export async function sendRecords(trial: Trial): Promise<void> {
  const { measure, grpc, kafka } = trial;
  const topicId = await fill(trial);
  const call = (name: string, what: string, request: object) =>
    measure(`${name}, ${what}`, () => grpc(name, request));
  const callKafka = (name: string, what: string, request: object) =>
    measure(`Kafka's ${name}, ${what}`, () => kafka(name, request));
  const produce = (what: string, partitionCount: number, records: Buffer) =>
    callKafka('Produce', what, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 120_000,
      topicData: [{ topicId, partitionData: times(partitionCount, (index) => ({ index, records })) }],
    });
  const topic = TOPIC;
  const partitions = times(PARTITION_COUNT, (partition) => ({ topic, partition }));
  const start = { earliest: {} };

  await produce('8 compressed batches of 300,000 records', 8, batchOf(300_000, 30, 'gzip'));
  await call('ReadRecords', 'those batches', { topic, partitions: times(8, (at) => at), start });
  await call('SearchRecords', 'those batches', {
    topic,
    endOffset: 300_000,
    selectors: ["a = 'b'"],
    maxRecords: 10,
  });
  await produce('100 batches that inflate to 15 MB', 100, batchOf(30, 500_000, 'gzip'));
  await call('ReadRecords', 'those batches', { topic, partitions: times(90, (at) => 10 + at), start });
  await produce('8 batches of 100,000 records', 8, batchOf(100_000, 0, 'none'));
  await produce('3,000 partitions', PARTITION_COUNT, batchOf(100, 10, 'none'));
  await produce('3,000 compressed batches', PARTITION_COUNT, batchOf(100, 500, 'gzip'));
  await call('ListOffsets', '3,000 searches by time', {
    partitions: partitions.map((each) => ({ ...each, timestampMs: 1 })),
  });
  await callKafka('Fetch', '3,000 partitions', {
    maxBytes: 50e6,
    topics: [{ topicId, partitions: partitions.map((each) => ({ ...each, partitionMaxBytes: 1e6 })) }],
  });
  await call('ReadRecords', '3,000 partitions', { topic, start });

  const records = (count: number, fields: (at: number) => object) =>
    times(count, (at) => ({ value, ...fields(at) }));
  const keyed = (at: number): object => ({ key: Buffer.from(`${at}`) });
  await call('ProduceRecords', '100,000 records', {
    topic,
    partition: 0,
    records: records(100_000, () => ({})),
  });
  await call('ProduceRecords', '100,000 keys', { topic, records: records(100_000, keyed) });
  await call('ProduceRecords', '100,000 IDs', {
    topic,
    records: records(100_000, (at) => ({ id: `${at}` })),
  });
  await call('CommitTransaction', '50,000 keys', {
    writes: [{ topic, records: records(50_000, keyed) }],
    sequence: { transactionalId: 't0', number: 1 },
  });
  await call('ProduceRecords', '50,000 delayed records', {
    topic,
    partition: 0,
    records: records(50_000, () => ({ delayMs: 2_000 })),
  });
  await produce(
    '10,000 delayed records',
    1,
    batchOf(10_000, 1, 'none', [{ key: DELAY_HEADER, value: Buffer.from('2000') }]),
  );
  await measure('the delayed records become due', () => sleep(5_000));

  const jobs = (prefix: string, fields = {}) =>
    times(10_000, (at) => ({ data: Buffer.from('1'), id: `${prefix}${at}`, ...fields }));
  await call('AddJobs', '10,000 jobs', { queue: QUEUE, jobs: jobs('a') });
  await call('AddJobs', '10,000 delayed jobs', { queue: QUEUE, jobs: jobs('b', { delayMs: 600_000 }) });
  await call('GetJobCounts', '20,000 jobs', { queue: QUEUE });

  const groupIds = times(GROUP_COUNT, (at) => `g${at}`);
  await call('CommitOffsets', '3,000 partitions', { groupId: 'g0', generationId: -1, offsets: partitions });
  await call('DescribeConsumerGroup', '3,000 partitions', { group: 'g0' });
  await callKafka('OffsetFetch', '100,000 offsets', {
    groups: groupIds.map((groupId) => ({ groupId, topics: null })),
  });
  await call('DescribeGroups', '1,000 groups', { groupIds });
  await call('DeleteGroups', '1,000 groups', { groupIds });
  await call('DeleteRecords', '3,000 partitions', {
    partitions: partitions.map((each) => ({ ...each, beforeOffset: 1 })),
    timeoutMs: 120_000,
  });
}
