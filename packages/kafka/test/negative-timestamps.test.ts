// Records from before 1970, which Kafka's producers in Go, Python and C can write.

import { expect } from 'chai';
import { errorTable } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import { BatchBuilder, crc32c } from '@tidemark/record';
import { TestBroker } from '../../broker/test/harness.ts';
import { produce } from '../src/generated/apis.ts';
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

  async function produceAtLevel(level: number) {
    const listeners = 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0';
    broker = await TestBroker.start({ listeners, 'metadata.version.initial': String(level) });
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
    expect((await produceAtLevel(2)).errorCode).to.equal(0);
    await broker.stop(true);
    broker = await TestBroker.start({}, broker.folder);
    const { results } = await broker.call(logService.Fetch, {
      decodeRecords: true,
      partitions: [{ topic: 'history' }],
    });
    expect(results[0]!.records.map(({ timestampMs }) => timestampMs)).to.eql([
      MOON_LANDING,
      MOON_LANDING + 1_000,
    ]);
  });

  it('are rejected while followers of the previous version could not copy them', async () => {
    const { errorCode, errorMessage } = await produceAtLevel(1);
    expect(errorCode).to.equal(errorTable.INVALID_TIMESTAMP.code);
    expect(errorMessage).to.include('tidemark cluster upgrade');
  });
});
