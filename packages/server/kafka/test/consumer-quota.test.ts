// Fetch under a `consumer_byte_rate` so low that no debt is paid during the test.

import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { until } from '../../../../test/eventually.ts';
import { batchOf, type TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

describe('a Kafka consumer over its quota', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let client: KafkaClient;
  const batch = batchOf(['x'.repeat(10_000)]);
  before(async () => {
    ({ broker, context } = await startWithContext());
    await broker.createTopic('orders', 2);
    for (const partition of [0, 0, 1]) await broker.produce({ topic: 'orders', partition, batches: batch });
    client = await KafkaClient.connect(context);
  });
  after(async () => {
    client.close();
    await broker.stop();
  });

  async function fetch() {
    const partitions = [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1e6 }));
    const request = {
      maxWaitMs: 300_000,
      minBytes: 1,
      maxBytes: 1e6,
      topics: [{ topic: 'orders', partitions }],
    };
    const { throttleTimeMs, responses } = await client.send(apis.fetch, 11, request as never);
    const results = responses[0]!.partitions;
    return {
      throttleTimeMs,
      bytes: results.reduce((sum, { records }) => sum + Buffer.concat([records ?? []].flat()).length, 0),
      ends: results.map(({ errorCode, highWatermark }) => [errorCode, highWatermark]),
    };
  }

  it('gets one batch, and then an answer with the end offsets and without records', async () => {
    const entries = [
      {
        entity: [{ entityType: 'user', entityName: null }],
        ops: [{ key: 'consumer_byte_rate', value: 1, remove: false }],
      },
    ];
    await client.send(apis.alterClientQuotas, 1, { entries, validateOnly: false });
    await until(() => !context.quotas.isOff);
    const ends = [
      [0, 2],
      [0, 1],
    ];
    expect(await fetch()).to.deep.equal({ throttleTimeMs: 10_000, bytes: batch.length, ends });
    expect(await fetch()).to.deep.equal({ throttleTimeMs: 10_000, bytes: 0, ends });
  });
});
