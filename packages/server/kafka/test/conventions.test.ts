// What Kafka's tools and frameworks expect of topics and settings.

import { expect } from 'chai';
import { errorTable } from '@tidemark/core';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

const TOPIC = 2;
const BROKER = 4;

describe('Kafka’s conventions on a single broker', () => {
  let broker: TestBroker;
  let client: KafkaClient;

  before(async () => {
    const started = await startWithContext({
      'auto.create.topics.enable': 'true',
      'delete.topic.enable': 'false',
    });
    broker = started.broker;
    client = await KafkaClient.connect(started.context);
  });

  after(async () => {
    client.close();
    await broker.stop();
  });

  const metadata = (names: readonly string[], rest: object = {}) =>
    client.send(apis.metadata, 10, {
      topics: names.map((name) => ({ name })),
      allowAutoTopicCreation: true,
      ...rest,
    } as never);

  async function configsOf(resourceType: number, resourceName: string) {
    const resources = [{ resourceType, resourceName, configurationKeys: [] }];
    const { results } = await client.send(apis.describeConfigs, 4, { resources });
    return Object.fromEntries(results[0]!.configs.map(({ name, value }) => [name, value]));
  }

  it('creates topics with two underscores on first use, except those of the cluster', async () => {
    const { topics } = await metadata([
      '__debezium-heartbeat.shop',
      '__transaction_state',
      '__cluster_metadata',
    ]);
    expect(topics.map(({ errorCode }) => errorCode)).deep.equal([0, 3, 3]);
  });

  it('returns authorized operations with metadata if they are requested', async () => {
    const without = await metadata(['orders']);
    const flags = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true };
    const requested = await metadata(['orders'], flags);
    const operations = (of: typeof requested) => [
      of.clusterAuthorizedOperations,
      of.topics[0]!.topicAuthorizedOperations,
    ];
    expect(operations(without)).deep.equal([-(2 ** 31), -(2 ** 31)]);
    expect(operations(requested)).deep.equal([8096, 3576]);
  });

  it('reports the defaults in effect, for an empty list of keys too', async () => {
    await metadata(['orders']);
    expect(await configsOf(TOPIC, 'orders')).include({
      'min.insync.replicas': '1',
      'remote.storage.enable': 'false',
    });
    expect(await configsOf(BROKER, '1')).include({
      'broker.id': '1',
      'default.replication.factor': '1',
      'min.insync.replicas': '1',
      'offsets.topic.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
    });
  });

  it('accepts a topic definition for production and reads it back', async () => {
    const given = {
      'min.insync.replicas': '2',
      'segment.jitter.ms': '500',
      'flush.ms': '0',
      'retention.bytes': '-2',
    };
    const configs = Object.entries(given).map(([name, value]) => ({ name, value }));
    const topics = [{ name: 'payments', numPartitions: 1, replicationFactor: -1, assignments: [], configs }];
    await client.send(apis.createTopics, 7, { topics, timeoutMs: 60_000, validateOnly: false });
    expect(await configsOf(TOPIC, 'payments')).include(given);
  });

  it('keeps topics if their deletion is disabled', async () => {
    await metadata(['orders']);
    const { responses } = await client.send(apis.deleteTopics, 5, {
      topicNames: ['orders'],
      timeoutMs: 60_000,
    });
    expect(responses[0]!.errorCode).equal(errorTable.TOPIC_DELETION_DISABLED.code);
  });

  it('says that ACLs are not enforced', async () => {
    const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    expect((await client.send(apis.describeAcls, 3, any)).errorCode).equal(errorTable.SECURITY_DISABLED.code);
  });
});
