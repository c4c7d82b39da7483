// Sends the largest valid changes of the metadata, and reads their results.
import { times, type Trial } from './trial.ts';

const ENTRY_COUNT = 16_000;
const TOPIC_COUNT = 4_000;
const timeoutMs = 120_000;

export async function changeMetadata({ measure, grpc, kafka, nodes }: Trial): Promise<void> {
  const call = (name: string, what: string, request: object) =>
    measure(`${name}, ${what}`, () => grpc(name, request));
  const callKafka = (name: string, what: string, request: object) =>
    measure(`Kafka's ${name}, ${what}`, () => kafka(name, request));

  const acl = {
    resourceType: 'topic',
    patternType: 'literal',
    principal: 'User:a',
    host: '*',
    operation: 'read',
    permission: 'allow',
  };
  const acls = (prefix: string) => times(ENTRY_COUNT, (at) => ({ ...acl, resourceName: `${prefix}${at}` }));
  await call('CreateAcls', '16,000 ACLs', { acls: acls('a') });
  await call('CreateAcls', '16,000 more', { acls: acls('b') });
  const codes = { resourceType: 2, resourcePatternType: 3, operation: 3, permissionType: 3 };
  await callKafka('CreateAcls', '16,000 more', {
    creations: acls('c').map((each) => ({ ...each, ...codes })),
  });
  await call('DescribeAcls', '48,000 ACLs', { filter: {} });
  const any = {
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    patternTypeFilter: 1,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  };
  await callKafka('DescribeAcls', '48,000 ACLs', any);
  await call('DeleteAcls', '16,000 filters', { filters: acls('a') });
  await callKafka('DeleteAcls', 'one filter for 32,000 ACLs', { filters: [any] });

  const quotas = (value?: number) => ({
    alterations: times(ENTRY_COUNT, (at) => ({
      entity: { user: `u${at}` },
      changes: [{ name: 'producer_byte_rate', value }],
    })),
  });
  await call('AlterClientQuotas', '16,000 users', quotas(1e6));
  await call('DescribeClientQuotas', '16,000 users', {});
  await callKafka('DescribeClientQuotas', '16,000 users', { components: [] });
  await call('AlterClientQuotas', 'removing them', quotas());

  const users = times(8_000, (at) => ({ user: `u${at}`, mechanism: 'SCRAM-SHA-256' }));
  const key = Buffer.alloc(32, 1);
  const secret = { salt: key.subarray(16), storedKey: key, serverKey: key, iterations: 4096 };
  await call('AlterScramCredentials', '8,000 users', {
    upsertions: users.map((user) => ({ ...user, ...secret })),
  });
  await callKafka('AlterUserScramCredentials', '8,000 users', {
    upsertions: users.map(({ user }) => ({ ...secret, name: user, mechanism: 1, saltedPassword: key })),
  });
  await call('DescribeScramCredentials', '8,000 users', {});
  await call('AlterScramCredentials', 'removing them', { deletions: users });

  const names = times(TOPIC_COUNT, (at) => `t${at}`);
  const configs = { 'retention.ms': '86400000', 'segment.ms': '3600000', 'max.message.bytes': '100000' };
  const topics = names.map((name) => ({ name, partitionCount: 1, replicationFactor: 1, configs }));
  await call('CreateTopics', 'validating 4,000 topics', { topics, timeoutMs, validateOnly: true });
  await call('CreateTopics', '4,000 topics', { topics, timeoutMs });
  const resources = names.map((name) => ({ type: 1, name }));
  const changes = Object.entries(configs).map(([name, value]) => ({ name, value: `${value}0` }));
  await call('AlterConfigs', '4,000 topics', {
    resources: resources.map((resource) => ({ resource, changes })),
  });
  await call('DescribeConfigs', '2,000 topics', { resources: resources.slice(2_000) });
  await callKafka('DescribeConfigs', '2,000 topics', {
    resources: names
      .slice(2_000)
      .map((resourceName) => ({ resourceType: 2, resourceName, configurationKeys: null })),
  });
  await call('GetMetadata', '4,000 topics', { allTopics: true });
  await callKafka('Metadata', '4,000 topics', { topics: null });
  await measure('a scrape, 4,000 topics', async () =>
    (await fetch(`http://${nodes[0]!.listeners.HTTP}/metrics`)).text(),
  );
  await call('CreatePartitions', '2,000 topics', {
    topics: names.slice(2_000).map((name) => ({ name, totalCount: 2 })),
    timeoutMs,
  });
  await call('DeleteTopics', '4,000 topics', { topics, timeoutMs });
  const wide = [{ name: 'wide', partitionCount: 6_000, replicationFactor: 1 }];
  await call('CreateTopics', '6,000 partitions', { topics: wide, timeoutMs });
  await call('DeleteTopics', '6,000 partitions', { topics: wide, timeoutMs });
}
