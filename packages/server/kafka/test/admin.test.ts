import { pbkdf2Sync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL, errorTable } from '@tidemark/core';
import { scramKeysOf } from '@tidemark/net';
import { batchOf, type TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
import type { ResponseOf } from '../src/wire/api.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

const TOPIC = 2;
const BROKER = 4;
const GROUP = 32;

/** The settings of Kafka 4.3.1. */
const kafkaSettings = JSON.parse(
  readFileSync(new URL('../../../foundation/config/test/kafka-defaults.json', import.meta.url), 'utf8'),
) as Record<'topic' | 'group', object>;

describe('the admin requests of the Kafka protocol', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let client: KafkaClient;

  before(async () => {
    ({ broker, context } = await startWithContext({
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    }));
    client = await KafkaClient.connect(context);
  });

  after(async () => {
    client.close();
    await broker.stop();
  });

  const newTopic = (name: string, rest: object = {}) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [],
    configs: [],
    ...rest,
  });
  const create = async (version: number, ...topics: ReturnType<typeof newTopic>[]) =>
    (await client.send(apis.createTopics, version, { topics, timeoutMs: 60_000, validateOnly: false }))
      .topics;

  describe('CreateTopics', () => {
    it('creates topics with defaults, assignments and configs, and returns their configs', async () => {
      const configs = [{ name: 'retention.ms', value: '5000' }];
      const [plain, assigned] = await create(
        7,
        newTopic('plain', { configs }),
        newTopic('assigned', {
          assignments: [
            { partitionIndex: 0, brokerIds: [1] },
            { partitionIndex: 1, brokerIds: [1] },
          ],
        }),
      );
      expect(plain).to.include({ errorCode: 0, errorMessage: null, numPartitions: 1, replicationFactor: 1 });
      expect(plain!.topicId).to.equal(context.metadata.image.topicByName('plain')!.id);
      expect(plain!.configs!.find(({ name }) => name === 'retention.ms')).to.deep.equal({
        name: 'retention.ms',
        value: '5000',
        readOnly: false,
        configSource: 1,
        isSensitive: false,
      });
      expect(assigned).to.include({ errorCode: 0, numPartitions: 2 });
    });

    it('rejects each topic with its own error, in every version', async () => {
      for (const version of [2, 4, 5, 7]) {
        const responses = await create(
          version,
          newTopic('no/name'),
          newTopic('none', { numPartitions: 0 }),
          newTopic('misset', { configs: [{ name: 'retention.ms', value: 'x' }] }),
        );
        expect(responses.map(({ errorCode }) => errorCode)).to.deep.equal([17, 37, 40]);
        const nulls = newTopic('nulls', { configs: [{ name: 'retention.ms', value: null }] });
        expect((await create(version, nulls))[0]!.errorCode).to.equal(40);
      }
    });

    it('creates nothing if the request only validates', async () => {
      const request = { topics: [newTopic('tried')], timeoutMs: 60_000, validateOnly: true };
      const { topics } = await client.send(apis.createTopics, 7, request);
      expect(topics[0]).to.include({ errorCode: 0, numPartitions: 1 });
      expect(context.metadata.image.topicByName('tried')).to.equal(undefined);
    });
  });

  it('deletes topics by name, and by ID from version 6 on', async () => {
    const [, second] = await create(7, newTopic('first'), newTopic('second'));
    const byName = await client.send(apis.deleteTopics, 5, {
      topicNames: ['first', 'nowhere'],
      timeoutMs: 60_000,
    });
    expect(byName.responses.map(({ name, errorCode }) => [name, errorCode])).to.deep.equal([
      ['first', 0],
      ['nowhere', errorTable.UNKNOWN_TOPIC_OR_PARTITION.code],
    ]);
    const unknown = Buffer.alloc(16, 9).toString('base64url');
    const topics = [second!.topicId, unknown].map((topicId) => ({ name: null, topicId }));
    const byId = await client.send(apis.deleteTopics, 6, { topics, timeoutMs: 60_000 });
    expect(byId.responses.map(({ name, topicId, errorCode }) => [name, topicId, errorCode])).to.deep.equal([
      ['second', second!.topicId, 0],
      [null, unknown, errorTable.UNKNOWN_TOPIC_ID.code],
    ]);
  });

  it('describes the configs of topics and of this broker', async () => {
    await create(7, newTopic('set', { configs: [{ name: 'retention.ms', value: '7000' }] }));
    const resource = (resourceType: number, resourceName: string, keys: string[] | null = null) => ({
      resourceType,
      resourceName,
      configurationKeys: keys,
    });
    const { results } = await client.send(apis.describeConfigs, 4, {
      resources: [
        resource(TOPIC, 'set', ['retention.ms', 'unknown.config']),
        resource(BROKER, '1', ['num.partitions']),
        resource(TOPIC, 'nowhere'),
        resource(8, '1'),
        resource(16, 'metrics'),
      ],
      includeSynonyms: true,
      includeDocumentation: true,
    });
    expect(results.map(({ errorCode }) => errorCode)).to.deep.equal([0, 0, 3, 42, 0]);
    expect(results[4]!.configs).to.deep.equal([]);
    expect(results[0]!.configs).to.have.length(1);
    expect(results[0]!.configs[0]).to.include({ value: '7000', configSource: 1, configType: 5 });
    expect(results[0]!.configs[0]!.documentation).to.match(/\w/);
    expect(results[1]!.configs[0]).to.include({ name: 'num.partitions', configSource: 5, configType: 3 });
  });

  it('distinguishes the dynamic configs of all brokers from those of one', async () => {
    const configs = [{ name: 'log.retention.ms', configOperation: 0, value: '700000' }];
    const resources = [{ resourceType: BROKER, resourceName: '', configs }];
    const altered = await client.send(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false });
    expect(altered.responses[0]).to.include({ errorCode: 0 });
    for (const resourceName of ['', '1']) {
      const { results } = await client.send(apis.describeConfigs, 4, {
        resources: [{ resourceType: BROKER, resourceName, configurationKeys: ['log.retention.ms'] }],
        includeSynonyms: true,
      });
      const found = results[0]!.configs[0]!;
      expect(found).to.include({ value: '700000', configSource: 3 });
      expect(found.synonyms[0]).to.deep.equal({ name: 'log.retention.ms', value: '700000', source: 3 });
    }
  });

  it('lists the values that a topic config overrides, in order of precedence', async () => {
    const set = (resourceType: number, resourceName: string, name: string, value: string) => ({
      resourceType,
      resourceName,
      configs: [{ name, configOperation: 0, value }],
    });
    await create(7, newTopic('layered'));
    const resources = [
      set(TOPIC, 'layered', 'segment.bytes', '1048576'),
      set(BROKER, '1', 'log.segment.bytes', '2097152'),
      set(BROKER, '', 'log.segment.bytes', '3145728'),
    ];
    await client.send(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false });
    const describe = async (includeSynonyms: boolean, name: string) => {
      const { results } = await client.send(apis.describeConfigs, 4, {
        resources: [{ resourceType: TOPIC, resourceName: 'layered', configurationKeys: [name] }],
        includeSynonyms,
      });
      return results[0]!.configs[0]!.synonyms.map(({ name: at, value, source }) => [source, at, value]);
    };
    expect(await describe(true, 'segment.bytes')).to.deep.equal([
      [1, 'segment.bytes', '1048576'],
      [2, 'log.segment.bytes', '2097152'],
      [3, 'log.segment.bytes', '3145728'],
      [5, 'log.segment.bytes', '1073741824'],
    ]);
    expect(await describe(true, 'segment.ms')).to.deep.equal([[5, 'log.roll.ms', '604800000']]);
    expect(await describe(false, 'segment.bytes')).to.deep.equal([]);
  });

  it('reports the features of the cluster, and can only confirm their levels', async () => {
    const { supportedFeatures, finalizedFeatures } = await client.send(apis.apiVersions, 4, {
      clientSoftwareName: 'test',
      clientSoftwareVersion: '1',
    });
    const name = 'tidemark.metadata.version';
    const level = METADATA_VERSION_LEVEL;
    const transactions = 'transaction.version';
    expect(supportedFeatures).to.deep.equal([
      { name, minVersion: FIRST_METADATA_VERSION_LEVEL, maxVersion: level },
      { name: 'metadata.version', minVersion: 30, maxVersion: 30 },
      { name: 'group.version', minVersion: 1, maxVersion: 1 },
      { name: transactions, minVersion: 2, maxVersion: 2 },
      { name: 'share.version', minVersion: 1, maxVersion: 1 },
    ]);
    expect(finalizedFeatures).to.deep.equal([
      { name, minVersionLevel: level, maxVersionLevel: level },
      { name: 'metadata.version', minVersionLevel: 30, maxVersionLevel: 30 },
      { name: 'group.version', minVersionLevel: 1, maxVersionLevel: 1 },
      { name: transactions, minVersionLevel: 2, maxVersionLevel: 2 },
      { name: 'share.version', minVersionLevel: 1, maxVersionLevel: 1 },
    ]);
    const change = (feature: string, maxVersionLevel: number) => ({
      feature,
      maxVersionLevel,
      allowDowngrade: false,
      upgradeType: 1,
    });
    const featureUpdates = [change(name, level), change(name, 1), change('metadata.version', 31)];
    const { results } = await client.send(apis.updateFeatures, 1, { featureUpdates });
    const invalid = errorTable.INVALID_UPDATE_VERSION.code;
    expect(results!.map(({ errorCode }) => errorCode)).to.deep.equal([invalid, invalid, invalid]);
    expect(results![1]!.errorMessage).to.include(`is at level ${level} and cannot change to 1`);
    expect(await client.send(apis.updateFeatures, 2, { featureUpdates })).to.include({ errorCode: invalid });
    const errorFor = async (update: ReturnType<typeof change>) =>
      (await client.send(apis.updateFeatures, 2, { featureUpdates: [update] })).errorCode;
    expect(await errorFor(change(name, level))).to.equal(0);
    expect(await errorFor({ ...change(name, level), upgradeType: 0 })).to.equal(invalid);
  });

  it('alters configs one by one, or replaces all of them', async () => {
    await create(7, newTopic('altered', { configs: [{ name: 'retention.ms', value: '7000' }] }));
    const overrides = () => Object.fromEntries(context.metadata.image.topicConfigs('altered'));
    const alter = async (name: string, configOperation: number, value: string | null) => {
      const configs = [{ name, configOperation, value }];
      const resources = [{ resourceType: TOPIC, resourceName: 'altered', configs }];
      const response = await client.send(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false });
      return response.responses[0]!.errorCode;
    };
    const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3] as const;
    expect(await alter('cleanup.policy', APPEND, 'compact')).to.equal(0);
    expect(overrides()).to.deep.equal({ 'retention.ms': '7000', 'cleanup.policy': 'delete,compact' });
    expect(await alter('cleanup.policy', SUBTRACT, 'delete')).to.equal(0);
    expect(await alter('retention.ms', DELETE, null)).to.equal(0);
    expect(await alter('segment.ms', SET, '60000')).to.equal(0);
    expect(overrides()).to.deep.equal({ 'cleanup.policy': 'compact', 'segment.ms': '60000' });
    expect(await alter('segment.ms', APPEND, '1')).to.equal(40);
    expect(await alter('segment.ms', 9, '1')).to.equal(42);
    const configs = [{ name: 'retention.ms', value: '9000' }];
    const resources = [
      { resourceType: TOPIC, resourceName: 'altered', configs },
      { resourceType: 16, resourceName: 'metrics', configs },
    ];
    const replaced = await client.send(apis.alterConfigs, 2, { resources, validateOnly: false });
    expect(replaced.responses.map(({ errorCode }) => errorCode)).to.deep.equal([0, 42]);
    expect(replaced.responses[1]!.errorMessage).to.include('client metrics (KIP-714) are not supported');
    expect(overrides()).to.deep.equal({ 'retention.ms': '9000' });
  });

  it('marks the settings that Kafka lacks as read-only, and keeps them when a tool writes the others back', async () => {
    const own = { name: 'flush.policy', value: 'os' };
    const [created] = await create(
      7,
      newTopic('mirrored', { configs: [own, { name: 'retention.ms', value: '1d' }] }),
    );
    const writable = (configs: readonly { name: string; value: string | null; readOnly: boolean }[]) =>
      configs.filter(({ readOnly }) => !readOnly).map(({ name }) => name);
    expect(writable(created!.configs!)).to.have.members(Object.keys(kafkaSettings.topic));
    const resources = [TOPIC, GROUP].map((resourceType) => ({
      resourceType,
      resourceName: 'mirrored',
      configurationKeys: null,
    }));
    const { results } = await client.send(apis.describeConfigs, 4, {
      resources,
      includeSynonyms: false,
      includeDocumentation: false,
    });
    expect(writable(results[0]!.configs)).to.have.members(Object.keys(kafkaSettings.topic));
    // Kafka 4.4 has added dead-letter topics (KIP-1191).
    const ofGroup = writable(results[1]!.configs).filter(
      (name) => !name.startsWith('errors.deadletterqueue.'),
    );
    expect(ofGroup).to.have.members(Object.keys(kafkaSettings.group));

    const replace = async (...configs: { name: string; value: string | null }[]) => {
      const replaced = [{ resourceType: TOPIC, resourceName: 'mirrored', configs }];
      await client.send(apis.alterConfigs, 2, { resources: replaced, validateOnly: false });
      return Object.fromEntries(context.metadata.image.topicConfigs('mirrored'));
    };
    expect(await replace({ name: 'segment.ms', value: '60000' })).to.deep.equal({
      'flush.policy': 'os',
      'segment.ms': '60000',
    });
    expect(await replace({ ...own, value: null })).to.deep.equal({});
  });

  it('has configs of groups that need not exist, with their defaults', async () => {
    const GROUP = 32;
    const name = 'share.heartbeat.interval.ms';
    const configs = [
      { name, configOperation: 0, value: '6000' },
      { name: 'share.order', configOperation: 0, value: 'key' },
    ];
    const resources = ['workers', ''].map((resourceName) => ({ resourceType: GROUP, resourceName, configs }));
    const altered = await client.send(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false });
    expect(altered.responses.map(({ errorCode }) => errorCode)).to.deep.equal([0, 42]);
    const { results } = await client.send(apis.describeConfigs, 4, {
      includeSynonyms: true,
      includeDocumentation: false,
      resources: [{ resourceType: GROUP, resourceName: 'workers', configurationKeys: null }],
    });
    const found = new Map(results[0]!.configs.map((config) => [config.name, config]));
    expect(found.get(name)).to.include({ value: '6000', configSource: 8 });
    expect(found.get(name)!.synonyms).to.deep.equal([
      { name, value: '6000', source: 8 },
      { name: `group.${name}`, value: '5000', source: 5 },
    ]);
    expect(found.get('share.order')!.synonyms).to.deep.equal([
      { name: 'share.order', value: 'key', source: 8 },
      { name: 'share.order', value: 'none', source: 5 },
    ]);
    expect(found.get('share.auto.offset.reset')).to.include({ value: 'latest', configSource: 5 });
    const listed = await client.send(apis.listConfigResources, 1, { resourceTypes: [GROUP] });
    expect(listed.configResources).to.deep.equal([{ resourceName: 'workers', resourceType: GROUP }]);
  });

  it('describes the cluster, with the permitted operations if the client requests them', async () => {
    const requested = {
      includeClusterAuthorizedOperations: true,
      endpointType: 1,
      includeFencedBrokers: false,
    };
    const cluster = await client.send(apis.describeCluster, 2, requested);
    expect(cluster).to.include({ errorCode: 0, clusterId: context.clusterId, controllerId: 1 });
    expect(cluster.brokers).to.deep.equal([
      { brokerId: 1, host: '127.0.0.1', port: broker.port, rack: null, isFenced: false },
    ]);
    // CREATE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS and IDEMPOTENT_WRITE.
    expect(cluster.clusterAuthorizedOperations).to.equal(0b1111110100000);
    const controllers = await client.send(apis.describeCluster, 1, { ...requested, endpointType: 2 });
    expect(controllers.errorCode).to.equal(42);
  });

  it('adds partitions, with assignments for the new ones', async () => {
    await create(7, newTopic('growing'));
    const send = async (name: string, count: number, assignments: { brokerIds: number[] }[] | null = null) =>
      (
        await client.send(apis.createPartitions, 3, {
          topics: [{ name, count, assignments }],
          timeoutMs: 60_000,
          validateOnly: false,
        })
      ).results[0]!.errorCode;
    expect(await send('growing', 3, [{ brokerIds: [1] }, { brokerIds: [1] }])).to.equal(0);
    expect(context.metadata.image.topicByName('growing')!.partitions).to.have.length(3);
    expect(await send('growing', 2)).to.equal(errorTable.INVALID_PARTITIONS.code);
    expect(await send('growing', 4, [{ brokerIds: [9] }])).to.equal(39);
    expect(await send('nowhere', 2)).to.equal(3);
  });

  it('deletes records', async () => {
    await create(7, newTopic('shrinking'));
    await broker.produce({ topic: 'shrinking', partition: 0, batches: batchOf(['a', 'b', 'c']) });
    const send = async (offset: number) => {
      const partitions = [{ partitionIndex: 0, offset }];
      const topics = [{ name: 'shrinking', partitions }];
      const response = await client.send(apis.deleteRecords, 2, { topics, timeoutMs: 60_000 });
      return response.topics[0]!.partitions[0]!;
    };
    expect(await send(2)).to.deep.equal({ partitionIndex: 0, lowWatermark: 2, errorCode: 0 });
    expect(await send(-1)).to.include({ lowWatermark: 3, errorCode: 0 });
    expect(await send(9)).to.include({ lowWatermark: -1, errorCode: 1 });
  });

  it('creates, describes and deletes ACLs by Kafka’s numbers', async () => {
    const acl = {
      resourceType: 2,
      resourceName: 'orders',
      resourcePatternType: 4,
      principal: 'User:ann',
      host: '*',
      operation: 3,
      permissionType: 3,
    };
    const { results } = await client.send(apis.createAcls, 3, {
      // A user resource, which Tidemark does not have, and an operation that is only valid in filters.
      creations: [acl, { ...acl, resourceType: 7 }, { ...acl, operation: 1 }],
    });
    expect(results.map(({ errorCode }) => errorCode)).to.deep.equal([0, 42, 42]);
    expect(results[1]!.errorMessage).to.equal('"user" is not one of topic, group, cluster, transactional-id');
    const any = {
      resourceTypeFilter: 1,
      resourceNameFilter: null,
      patternTypeFilter: 1,
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    };
    const { resources } = await client.send(apis.describeAcls, 3, any);
    expect(resources).to.deep.equal([
      {
        resourceType: 2,
        resourceName: 'orders',
        patternType: 4,
        acls: [{ principal: 'User:ann', host: '*', operation: 3, permissionType: 3 }],
      },
    ]);
    const filters = [{ ...any, principalFilter: 'User:bob' }, any];
    const { filterResults } = await client.send(apis.deleteAcls, 3, { filters });
    expect(
      filterResults.map(({ errorCode, matchingAcls }) => [errorCode, matchingAcls.length]),
    ).to.deep.equal([
      [0, 0],
      [0, 1],
    ]);
    expect((await client.send(apis.describeAcls, 3, any)).resources).to.deep.equal([]);
  });

  it('stores SCRAM credentials of salted passwords', async () => {
    const salted = pbkdf2Sync('secret', 'salt of ann, which is long enough', 4096, 32, 'sha256');
    const salt = Buffer.from('salt of ann, which is long enough');
    const upsertion = { name: 'ann', mechanism: 1, iterations: 4096, salt, saltedPassword: salted };
    const altered = await client.send(apis.alterUserScramCredentials, 0, {
      upsertions: [upsertion, { ...upsertion, name: 'bob', mechanism: 0 }],
      deletions: [],
    });
    expect(altered.results.map(({ user, errorCode }) => [user, errorCode])).to.deep.equal([
      ['ann', 0],
      ['bob', errorTable.UNSUPPORTED_SASL_MECHANISM.code],
    ]);
    const expected = await scramKeysOf('SCRAM-SHA-256', 'secret', 4096, salt);
    const stored = [...context.metadata.image.access.scram.values()].find(({ user }) => user === 'ann')!;
    expect(Buffer.from(stored.storedKey).equals(expected.storedKey)).to.equal(true);
    expect(Buffer.from(stored.serverKey).equals(expected.serverKey)).to.equal(true);
    const described = await client.send(apis.describeUserScramCredentials, 0, {
      users: [{ name: 'ann' }, { name: 'eve' }],
    });
    expect(described.results.map(({ user, errorCode }) => [user, errorCode])).to.deep.equal([
      ['ann', 0],
      ['eve', errorTable.RESOURCE_NOT_FOUND.code],
    ]);
    expect(described.results[0]!.credentialInfos).to.deep.equal([{ mechanism: 1, iterations: 4096 }]);
  });

  it('alters and describes client quotas', async () => {
    const entity = [
      { entityType: 'user', entityName: 'ann' },
      { entityType: 'client-id', entityName: null },
    ];
    const alter = async (components: typeof entity, key: string, value = 2048) => {
      // An invalid entity does not affect the others.
      const invalid = { entity: [{ entityType: 'user', entityName: '' }], ops: [] };
      const entries = [invalid, { entity: components, ops: [{ key, value, remove: false }] }];
      const altered = await client.send(apis.alterClientQuotas, 1, { entries, validateOnly: false });
      expect(altered.entries[0]!.errorMessage).to.equal('the name of the user is empty');
      expect(altered.entries[1]!.entity).to.deep.equal(components);
      return altered.entries[1]!.errorMessage;
    };
    expect(await alter(entity, 'producer_byte_rate')).to.equal(null);
    expect(await alter(entity, 'producer_byte_rate', 1.5)).to.include('use a whole number');
    expect(await alter(entity, 'no_rate')).to.include('is not one of');
    const principal = { entityType: 'user', entityName: 'User:ann' };
    expect(await alter([principal], 'producer_byte_rate')).to.include('omit "User:"');
    const ip = { entityType: 'ip', entityName: '::1' };
    const CONNECTIONS = 'connection_creation_rate';
    expect(await alter([ip], CONNECTIONS)).to.equal(null);
    expect(await alter([ip], 'producer_byte_rate')).to.include('does not apply to IP addresses');
    expect(await alter(entity, CONNECTIONS)).to.include('applies to IP addresses');
    expect(await alter([ip, entity[0]!], CONNECTIONS)).to.include('Invalid quota entity combination');
    expect(await alter([{ ...ip, entityName: 'nowhere' }], CONNECTIONS)).to.include('not a valid IP');
    expect(await alter([{ ...ip, entityType: 'rack' }], CONNECTIONS)).to.include('not to "rack"');
    const describeQuotas = async (components: object[], strict: boolean) => {
      const requested = { components: components as never, strict };
      return (await client.send(apis.describeClientQuotas, 1, requested)).entries;
    };
    const ann = { entityType: 'user', matchType: 0, match: 'ann' };
    const found = [{ entity, values: [{ key: 'producer_byte_rate', value: 2048 }] }];
    expect(await describeQuotas([ann], false)).to.deep.equal(found);
    expect(await describeQuotas([ann], true)).to.deep.equal([]);
    const byDefault = { entityType: 'client-id', matchType: 1, match: null };
    expect(await describeQuotas([ann, byDefault], true)).to.deep.equal(found);
    expect(await describeQuotas([{ ...ann, match: 'bob' }], false)).to.deep.equal([]);
    const anyIp = { entityType: 'ip', matchType: 2, match: null };
    expect(await describeQuotas([anyIp], true)).to.deep.equal([
      { entity: [ip], values: [{ key: CONNECTIONS, value: 2048 }] },
    ]);
    const rejected = [[anyIp, ann], [ann, ann], [{ ...ann, entityType: 'rack' }]];
    const codes = [];
    for (const components of rejected) {
      codes.push((await client.send(apis.describeClientQuotas, 1, { components, strict: true })).errorCode);
    }
    expect(codes).to.deep.equal([42, 42, errorTable.UNSUPPORTED_VERSION.code]);
  });

  it('reassigns partitions and elects leaders', async () => {
    await create(7, newTopic('moving'));
    const reassign = async (replicas: number[] | null) => {
      const topics = [{ name: 'moving', partitions: [{ partitionIndex: 0, replicas }] }];
      const response = await client.send(apis.alterPartitionReassignments, 1, { timeoutMs: 60_000, topics });
      return response.errorCode || response.responses[0]!.partitions[0]!.errorCode;
    };
    expect(await reassign([1])).to.equal(0);
    expect(await reassign([9])).to.equal(39);
    expect(await reassign([])).to.equal(39);
    expect(await reassign(null)).to.equal(errorTable.NO_REASSIGNMENT_IN_PROGRESS.code);
    const ongoing = await client.send(apis.listPartitionReassignments, 0, {
      timeoutMs: 60_000,
      topics: null,
    });
    expect(ongoing).to.deep.include({ errorCode: 0, topics: [] });
    const elect = (version: number) =>
      client.send(apis.electLeaders, version, {
        electionType: 0,
        timeoutMs: 60_000,
        topicPartitions: [{ topic: 'moving', partitions: [0, 7] }],
      });
    for (const version of [0, 2]) {
      const { replicaElectionResults } = await elect(version);
      expect(replicaElectionResults[0]!.partitionResult.map(({ errorCode }) => errorCode)).to.deep.equal([
        84, 3,
      ]);
    }
  });

  it('describes log directories, with the sizes of the replicas', async () => {
    await create(7, newTopic('stored'));
    await broker.produce({ topic: 'stored', partition: 0, batches: batchOf(['a']) });
    const topics = [{ topic: 'stored', partitions: [0, 5] }];
    const { errorCode, results } = await client.send(apis.describeLogDirs, 4, { topics });
    expect([errorCode, results.length]).to.deep.equal([0, 1]);
    expect(results[0]).to.include({ errorCode: 0, logDir: broker.folder });
    expect(results[0]!.totalBytes).to.be.above(0);
    const partitionSize = batchOf(['a']).length;
    expect(results[0]!.topics).to.deep.equal([
      {
        name: 'stored',
        partitions: [{ partitionIndex: 0, partitionSize, offsetLag: 0, isFutureKey: false }],
      },
    ]);
  });

  it('accepts its own log directory for a replica, and no other one', async () => {
    const dirs = [broker.folder, '/elsewhere'].map((path, at) => ({
      path,
      topics: [{ name: 'stored', partitions: [at] }],
    }));
    const { results } = await client.send(apis.alterReplicaLogDirs, 2, { dirs });
    expect(results).to.deep.equal([
      {
        topicName: 'stored',
        partitions: [
          { partitionIndex: 0, errorCode: 0 },
          { partitionIndex: 1, errorCode: errorTable.LOG_DIR_NOT_FOUND.code },
        ],
      },
    ]);
  });

  it('describes the producers of partitions', async () => {
    await create(7, newTopic('produced'));
    const batches = batchOf(['a', 'b'], {
      producerId: 7,
      producerEpoch: 1,
      baseSequence: 0,
      timestampMs: 5000,
    });
    expect((await broker.produce({ topic: 'produced', partition: 0, batches })).error).to.equal(null);
    const topics = [{ name: 'produced', partitionIndexes: [0, 3] }];
    const [known, unknown] = (await client.send(apis.describeProducers, 0, { topics })).topics[0]!.partitions;
    expect(known!.activeProducers).to.deep.equal([
      {
        producerId: 7,
        producerEpoch: 1,
        lastSequence: 1,
        lastTimestamp: 5000,
        coordinatorEpoch: -1,
        currentTxnStartOffset: -1,
      },
    ]);
    expect(unknown!.errorCode).to.equal(3);
  });

  it('describes the quorum', async () => {
    const partitions = [{ partitionIndex: 0 }];
    const quorum = await client.send(apis.describeQuorum, 2, {
      topics: [
        { topicName: '__cluster_metadata', partitions },
        { topicName: 'other', partitions },
      ],
    });
    expect(quorum.errorCode).to.equal(0);
    const [log, other] = quorum.topics.map((topic) => topic.partitions[0]!);
    expect(log).to.include({ errorCode: 0, leaderId: 1 });
    expect(log!.currentVoters).to.have.length(1);
    expect(log!.currentVoters[0]!.logEndOffset).to.be.at.least(log!.highWatermark);
    expect(other!.errorCode).to.equal(3);
    expect(quorum.nodes.map(({ nodeId }) => nodeId)).to.deep.equal([1]);
  });

  it('describes the partitions of topics in pages', async () => {
    await create(7, newTopic('paged-a', { numPartitions: 3 }), newTopic('paged-b', { numPartitions: 2 }));
    const topics = ['paged-b', 'paged-a', 'paged-none'].map((name) => ({ name }));
    const seen: string[] = [];
    let cursor: { topicName: string; partitionIndex: number } | null = null;
    do {
      const page: ResponseOf<typeof apis.describeTopicPartitions> = await client.send(
        apis.describeTopicPartitions,
        0,
        { topics, responsePartitionLimit: 2, cursor },
      );
      for (const { name, errorCode, partitions } of page.topics) {
        seen.push(`${name} ${errorCode}: ${partitions.map(({ partitionIndex }) => partitionIndex).join()}`);
      }
      cursor = page.nextCursor ?? null;
    } while (cursor !== null);
    expect(seen).to.deep.equal([
      'paged-a 0: 0,1',
      'paged-a 0: 2',
      'paged-b 0: 0',
      'paged-b 0: 1',
      'paged-none 3: ',
    ]);
    const wrong = { topics, responsePartitionLimit: 2, cursor: { topicName: 'other', partitionIndex: 0 } };
    const rejected = await client.send(apis.describeTopicPartitions, 0, wrong);
    expect(rejected.topics[0]!.errorCode).to.equal(42);
  });

  it('does not unregister a live broker, and lists resources with configs', async () => {
    const unregistered = await client.send(apis.unregisterBroker, 0, { brokerId: 1 });
    expect(unregistered.errorCode).to.equal(42);
    const brokers = await client.send(apis.listConfigResources, 1, { resourceTypes: [BROKER] });
    expect(brokers.configResources).to.deep.equal([{ resourceName: '1', resourceType: BROKER }]);
    const topics = await client.send(apis.listConfigResources, 1, { resourceTypes: [] });
    expect(topics.configResources.some(({ resourceType }) => resourceType === TOPIC)).to.equal(true);
  });

  it('returns the error for every item if the client may not alter the cluster', async () => {
    const stranger = { ...context, authorizer: { ...context.authorizer, allows: () => false } };
    const denied = await KafkaClient.connect(stranger);
    const topics = [newTopic('denied')];
    const created = await denied.send(apis.createTopics, 7, { topics, timeoutMs: 0, validateOnly: false });
    expect(created.topics[0]!.errorCode).to.equal(errorTable.TOPIC_AUTHORIZATION_FAILED.code);
    const { code } = errorTable.CLUSTER_AUTHORIZATION_FAILED;
    expect(await denied.send(apis.unregisterBroker, 0, { brokerId: 1 })).to.include({ errorCode: code });
    expect(await denied.send(apis.updateFeatures, 2, { featureUpdates: [] })).to.include({ errorCode: code });
    const dirs = [{ path: broker.folder, topics: [{ name: 'stored', partitions: [0] }] }];
    const { results } = await denied.send(apis.alterReplicaLogDirs, 2, { dirs });
    expect(results[0]!.partitions).to.deep.equal([{ partitionIndex: 0, errorCode: code }]);
    denied.close();
  });
});
