// Unusual timestamps that Kafka accepts. Its producers in Go, Python and C can write any 64-bit number.

import { expect } from 'chai';
import { errorName } from '@tidemark/core';
import {
  BatchBuilder,
  crc32c,
  JOB_ID_HEADER,
  readBatchHeader,
  validateBatches,
  type RecordHeader,
} from '@tidemark/record';
import { TestBroker } from '../../broker/test/harness.ts';
import { createTopics, fetch, produce } from '../src/generated/apis.ts';
import { recordsOf, streamed } from '../../../../test/streamed-calls.ts';
import { RawClient } from './raw-client.ts';

const MOON_LANDING = Date.UTC(1969, 6, 20);
const [CRC_AT, CHECKED_FROM, BASE_TIMESTAMP_AT] = [17, 21, 27];

/** Two records, one second apart. */
function batchAt(timestampMs: number): Buffer {
  const builder = new BatchBuilder({ capacityBytes: 100 });
  for (const delta of [0, 1_000]) builder.append(delta, null, null);
  const batch = Buffer.from(builder.build());
  batch.writeBigInt64BE(BigInt(timestampMs), BASE_TIMESTAMP_AT);
  batch.writeUInt32BE(crc32c(batch, CHECKED_FROM), CRC_AT);
  return batch;
}

describe('records with timestamps before 1970', () => {
  let broker: TestBroker;
  afterEach(() => broker.stop());

  async function produceOldRecord() {
    const listeners = 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0';
    broker = await TestBroker.start({ listeners });
    await broker.createTopic('history');
    const client = await RawClient.connect(broker.broker.ports.get('KAFKA')!);
    const topicData = [
      { name: 'history', topicId: '', partitionData: [{ index: 0, records: batchAt(MOON_LANDING) }] },
    ];
    const { responses } = await client.call(produce, 9, { acks: -1, timeoutMs: 60_000, topicData });
    client.socket.destroy();
    return responses[0]!.partitionResponses[0]!;
  }

  it("keep their timestamps, also after a restart and for Tidemark's own API", async () => {
    expect((await produceOldRecord()).errorCode).to.equal(0);
    await broker.stop(true);
    broker = await TestBroker.start({}, broker.folder);
    const { results } = await broker.call(streamed.Fetch, {
      partitions: [{ topic: 'history' }],
    });
    expect(recordsOf(results[0]!).map(({ timestampMs }) => timestampMs)).to.eql([
      MOON_LANDING,
      MOON_LANDING + 1_000,
    ]);
  });
});

describe('timestamps that the broker replaces', () => {
  const NANOSECONDS = 1_800_000_000_000_000_000n;
  const [ATTRIBUTES_AT, MAX_TIMESTAMP_AT] = [21, 35];
  let broker: TestBroker;
  let client: RawClient;
  let topics = 0;

  before(async () => {
    broker = await TestBroker.start({ listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0' });
    client = await RawClient.connect(broker.broker.ports.get('KAFKA')!);
  });
  after(async () => {
    client.socket.destroy();
    await broker.stop();
  });

  /** Two records, as far apart as the builder allows unless `deltaMs` is given. */
  function changed(change: (batch: Buffer) => unknown, headers: RecordHeader[] = [], deltaMs = 2 ** 53 - 1) {
    const builder = new BatchBuilder({ capacityBytes: 200 });
    for (const delta of [0, deltaMs]) builder.append(delta, null, null, headers);
    const batch = Buffer.from(builder.build());
    change(batch);
    batch.writeUInt32BE(crc32c(batch, CHECKED_FROM), CRC_AT);
    return batch;
  }

  const inNanoseconds = (batch: Buffer): void => {
    for (const at of [BASE_TIMESTAMP_AT, MAX_TIMESTAMP_AT]) batch.writeBigInt64BE(NANOSECONDS, at);
  };

  /** Returns the error, or the header of the stored batch. */
  async function store(type: string, records: Buffer) {
    const name = `topic-${++topics}`;
    const configs = [{ name: 'message.timestamp.type', value: type }];
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs };
    await client.call(createTopics, 7, { topics: [topic], timeoutMs: 60_000 });
    const topicData = [{ name, topicId: '', partitionData: [{ index: 0, records }] }];
    const { responses } = await client.call(produce, 9, { acks: -1, timeoutMs: 60_000, topicData });
    const { errorCode, logAppendTimeMs } = responses[0]!.partitionResponses[0]!;
    if (errorCode !== 0) return errorName(errorCode);
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }];
    const request = {
      maxBytes: 1_000,
      minBytes: 1,
      maxWaitMs: 60_000,
      topics: [{ topic: name, partitions }],
    };
    const fetched = await client.call(fetch, 12, request as never);
    const stored = fetched.responses[0]!.partitions[0]!.records as Uint8Array;
    const rules = {
      origin: 'replica',
      maxBatchBytes: 1_000,
      maxInflatedBytes: 1_000,
      codecs: {} as never,
    } as const;
    expect(validateBatches(stored, rules), 'a follower accepts it').to.include({ ok: true });
    const { timestampType, maxTimestamp } = readBatchHeader(stored);
    return `${timestampType} ${maxTimestamp === logAppendTimeMs ? 'of the broker' : maxTimestamp}`;
  }

  it('can have any value with LogAppendTime @extended', async () => {
    const smallest = (batch: Buffer) => batch.writeBigInt64BE(-(2n ** 63n), BASE_TIMESTAMP_AT);
    const jobId = { key: JOB_ID_HEADER, value: Buffer.from('a') };
    const due = { key: 'tidemark.delay.ms', value: Buffer.from('0') };
    const batches = [changed(smallest), ...[[], [jobId], [due]].map((each) => changed(inNanoseconds, each))];
    for (const batch of batches)
      expect(await store('LogAppendTime', batch)).to.equal('LogAppendTime of the broker');
    expect(await store('CreateTime', changed(inNanoseconds))).to.equal('INVALID_TIMESTAMP');
  });

  it('include the maximum and the type in the header, also if the batch is rebuilt', async () => {
    const wrong = (batch: Buffer): void => {
      batch.writeBigInt64BE(NANOSECONDS, MAX_TIMESTAMP_AT);
      batch.writeInt16BE(0x08, ATTRIBUTES_AT);
    };
    for (const headers of [[], [{ key: 'tidemark.delay.ms', value: Buffer.from('0') }]])
      expect(await store('CreateTime', changed(wrong, headers, 1_000))).to.equal('CreateTime 1000');
  });
});
