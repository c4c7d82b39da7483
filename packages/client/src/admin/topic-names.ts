// Implements `Admin.topics.listNames`.
import { hasRetentionGroup, RETENTION_GROUPS_CONFIG } from '@tidemark/config';
import { adminService, clusterService, grpcStatusOf } from '@tidemark/grpc';
import type { AnyBroker } from './any-broker.ts';
import { ConfigCalls } from './configs.ts';

export async function listTopicNamesOf(broker: AnyBroker, queuesOnly: boolean): Promise<readonly string[]> {
  try {
    return (await broker.read(adminService.ListTopicNames, { queuesOnly })).topics;
  } catch (error) {
    if (grpcStatusOf(error) !== 'UNIMPLEMENTED') throw error;
    return listWithMetadata(broker, queuesOnly);
  }
}

/** For brokers of the previous version. */
async function listWithMetadata(broker: AnyBroker, queuesOnly: boolean): Promise<readonly string[]> {
  const names = (await broker.read(clusterService.GetMetadata, { allTopics: true })).topics.map(
    ({ name }) => name,
  );
  if (!queuesOnly || names.length === 0) return names;
  const resources = names.map((name) => ({ type: 'topic', name }) as const);
  const described = await new ConfigCalls(broker).describeMany(resources, [RETENTION_GROUPS_CONFIG]);
  return names.filter((name, at) => hasRetentionGroup(described[at]!.entries[0]?.value, name));
}
