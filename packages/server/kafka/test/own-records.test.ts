// What Kafka's clients see of the control batches that only Tidemark has.

import { gunzipSync } from 'node:zlib';
import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import type { FetchPartitionResponse } from '@tidemark/messages';
import {
  BATCH_HEADER_BYTES,
  BatchBuilder,
  batchEndTxnMarker,
  readBatchHeader,
  toBlankBatch,
  type CompressionType,
} from '@tidemark/record';
import { fetchedBatches } from '../../../engine/replica/src/fetch/read-batches.ts';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as messages from '../src/generated/apis.ts';
import { withoutOwnRecords } from '../src/requests/own-records.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

/** The kind and the last offset of each batch. */
const outline = (parts: readonly Uint8Array[]): string[] =>
  [...fetchedBatches({ parts })].map((batch) => {
    const { isControl, recordCount, lastOffset } = readBatchHeader(batch);
    const control = batchEndTxnMarker(batch)?.type ?? 'own';
    return `${isControl ? control : recordCount === 0 ? 'empty' : 'data'} ${lastOffset}`;
  });

describe("Tidemark's own batches in a read", () => {
  const producer = { producerId: 7, producerEpoch: 0 };
  const kinds = {
    data: {},
    blank: {},
    abort: { ...producer, isControl: true, isTransactional: true },
    scheduled: { isControl: true },
    scheduledInTransaction: { ...producer, baseSequence: 0, isControl: true, isTransactional: true },
    resolution: { ...producer, isControl: true },
  };

  function read(...batches: (keyof typeof kinds)[]): FetchPartitionResponse {
    const encoded = batches.map((kind, offset) => {
      const builder = new BatchBuilder({ capacityBytes: 100 });
      builder.append(1, Uint8Array.of(0, 0, 0, kind === 'abort' ? 0 : 0x54), new Uint8Array(6));
      const batch = builder.build({ ...kinds[kind], baseOffset: offset });
      return kind === 'blank' ? toBlankBatch(batch) : batch;
    });
    const parts = [Buffer.concat(encoded.slice(0, 3)), ...encoded.slice(3)];
    return { topic: 'orders', parts, abortedTransactions: [] } as unknown as FetchPartitionResponse;
  }

  it('cost no copy if there are none', () => {
    const result = read('data', 'data', 'abort', 'data');
    expect(withoutOwnRecords(result, 12)).to.equal(result);
  });

  it('become gaps between the other batches', () => {
    const result = read(
      'data',
      'scheduled',
      'data',
      'resolution',
      'blank',
      'scheduledInTransaction',
      'abort',
    );
    for (const version of [4, 10, 12])
      expect(outline(withoutOwnRecords(result, version).parts)).to.eql(['data 0', 'data 2', 'abort 6']);
  });

  it('become one batch at the end, in the form that the clients of the version skip', () => {
    const partsIn = (version: number) => withoutOwnRecords(read('data', 'scheduled', 'blank'), version).parts;
    expect(outline(partsIn(11))).to.eql(['data 0', 'commit 2']);
    expect(readBatchHeader(partsIn(11)[1]!)).to.include({ producerId: -1, isTransactional: false });
    for (const version of [4, 10]) expect(outline(partsIn(version))).to.eql(['data 0', 'empty 2']);
    expect(partsIn(4)[1]).to.have.length(BATCH_HEADER_BYTES);
    expect(readBatchHeader(partsIn(10)[1]!).compression).to.equal('gzip');
    expect(gunzipSync(partsIn(10)[1]!.subarray(BATCH_HEADER_BYTES))).to.have.length(0);
  });

  it('leave a record where an aborted transaction begins', () => {
    const abortedTransactions = [{ producerId: 7, firstOffset: 0 }];
    const result = { ...read('scheduledInTransaction', 'data', 'abort'), abortedTransactions };
    expect(outline(withoutOwnRecords(result, 11).parts)).to.eql(['commit 0', 'data 1', 'abort 2']);
  });
});

describe('Fetch of a partition with scheduled records', () => {
  const DELAY = [{ key: 'tidemark.delay.ms', value: Buffer.from('36000000') }];
  let broker: TestBroker;
  let context: BrokerContext;
  let client: KafkaClient;
  let topic = 't';
  before(async () => {
    ({ broker, context } = await startWithContext());
    client = await KafkaClient.connect(context);
  });
  beforeEach(() => broker.createTopic((topic += 't')));
  after(async () => {
    client.close();
    await broker.stop();
  });

  async function write(batches: readonly ('now' | 'later')[][], compression: CompressionType = 'none') {
    for (const batch of batches) {
      const builder = new BatchBuilder({ capacityBytes: 200 });
      for (const due of batch) builder.append(Date.now(), null, null, due === 'later' ? DELAY : []);
      const records = builder.build({ compression, codecs: context.codecs });
      const topicData = [{ name: topic, topicId: '', partitionData: [{ index: 0, records }] }];
      const { responses } = await client.send(messages.produce, 9, {
        acks: -1,
        timeoutMs: 60_000,
        topicData,
      });
      expect(responses[0]!.partitionResponses[0]!.errorCode).to.equal(0);
    }
  }

  async function fetch(fetchOffset: number, { version = 4, maxBytes = 10_000, maxWaitMs = 0 } = {}) {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: maxBytes }] }];
    const request = { maxBytes, minBytes: 1, maxWaitMs, topics };
    const { responses } = await client.send(messages.fetch, version, request as never);
    return outline([responses[0]!.partitions[0]!.records as Uint8Array]).join();
  }

  it('returns only the other records, and leads to the end of the log', async () => {
    await write([['now'], ['later'], ['now'], ['later']]);
    expect(await fetch(0)).to.equal('data 0,data 2,empty 3');
    expect(await fetch(0, { version: 12 })).to.equal('data 0,data 2,commit 3');
  });

  it('gets a client that repeats its offset through a gap that exceeds a response', async () => {
    await write([['now'], ['later'], ['later'], ['now']]);
    for (const expected of ['empty 1', 'empty 2', 'data 3'])
      expect(await fetch(1, { maxBytes: 1 })).to.equal(expected);
  });

  it('skips no record for a client that goes back', async () => {
    await write([['now'], ['later']]);
    expect(await fetch(1)).to.equal('empty 1');
    expect(await fetch(0)).to.equal('data 0,empty 1');
  });

  for (const compression of ['none', 'gzip'] as const) {
    it(`waits in a gap that begins inside a batch, with compression ${compression}`, async () => {
      await write([['now', 'later', 'now', 'later']], compression);
      expect(await fetch(4)).to.equal('data 5,empty 6');
      expect(await fetch(5)).to.equal('empty 6');
      const startMs = performance.now();
      expect(await fetch(5, { maxWaitMs: 50 })).to.equal('empty 6');
      expect(performance.now() - startMs).to.be.above(45);
    });
  }

  it('does not apply a gap to a new topic with the same name', async () => {
    await write([['later']]);
    expect(await fetch(0)).to.equal('empty 0');
    await client.send(messages.deleteTopics, 5, { topicNames: [topic], timeoutMs: 60_000 });
    await broker.createTopic(topic);
    await write([['now']]);
    expect(await fetch(0)).to.equal('data 0');
  });
});
