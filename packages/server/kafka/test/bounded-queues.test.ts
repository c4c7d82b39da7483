// `packages/engine/delivery/test/backlog/bounded-queues.test.ts` tests the rules of the limit.

import { expect } from 'chai';
import { errorName } from '@tidemark/core';
import { until } from '../../../../test/eventually.ts';
import { batchOf } from '../../broker/test/harness.ts';
import { incrementalAlterConfigs, produce } from '../src/generated/apis.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

const [TOPIC, GROUP] = [2, 32];

describe('a full queue over the Kafka protocol', () => {
  it('returns an error that all clients retry', async () => {
    const { broker, context } = await startWithContext({
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    });
    const client = await KafkaClient.connect(context);
    const set = (resourceType: number, name: string, value: string) =>
      client.send(incrementalAlterConfigs, 1, {
        resources: [{ resourceType, resourceName: 'jobs', configs: [{ name, configOperation: 0, value }] }],
        validateOnly: false,
      });
    const send = async () => {
      // The base offset of a client means nothing, and must not hide its records.
      const partitionData = [{ index: 0, records: Buffer.from(batchOf(['a'])).fill(0xff, 0, 8) }];
      const { responses } = await client.send(produce, 9, {
        transactionalId: null,
        acks: -1,
        timeoutMs: 60_000,
        topicData: [{ name: 'jobs', topicId: '', partitionData }],
      });
      return responses[0]!.partitionResponses[0]!;
    };
    try {
      await broker.createTopic('jobs');
      await set(TOPIC, 'share.retention.groups', 'jobs');
      await set(GROUP, 'share.backlog.max.records', '1');
      await until(async () => (await send()).errorCode === 0);
      const { errorCode, errorMessage } = await send();
      expect(errorName(errorCode)).to.equal('NOT_ENOUGH_REPLICAS');
      expect(errorMessage).to.contain('queue jobs is full');
    } finally {
      client.close();
      await broker.stop();
    }
  });
});
