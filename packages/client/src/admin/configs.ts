// Implements Admin's methods for the settings of topics, brokers and groups.
import { TidemarkError } from '@tidemark/core';
import { adminService, errorFromDetail, grpcStatusOf, throwFromDetail } from '@tidemark/grpc';
import type {
  ConfigAlteration,
  ConfigAltered,
  ConfigDescription,
  ConfigOrigin,
  ConfigResourceRef,
} from './admin-types.ts';
import type { AnyBroker } from './any-broker.ts';

const ORIGINS: Readonly<Record<string, ConfigOrigin>> = {
  CONFIG_SOURCE_DEFAULT: 'default',
  CONFIG_SOURCE_STATIC_BROKER: 'static-broker',
  CONFIG_SOURCE_DYNAMIC_BROKER: 'dynamic-broker',
  CONFIG_SOURCE_DYNAMIC_TOPIC: 'dynamic-topic',
  CONFIG_SOURCE_DYNAMIC_GROUP: 'dynamic-group',
};

const RESOURCE_TYPES = {
  topic: 'CONFIG_RESOURCE_TYPE_TOPIC',
  broker: 'CONFIG_RESOURCE_TYPE_BROKER',
  group: 'CONFIG_RESOURCE_TYPE_GROUP',
} as const;

const wireResource = ({ type, name }: ConfigResourceRef) => ({ type: RESOURCE_TYPES[type], name });

export async function describeConfigsOf(
  broker: AnyBroker,
  resources: readonly ConfigResourceRef[],
  keys: readonly string[],
): Promise<readonly ConfigDescription[]> {
  const response = await broker.read(adminService.DescribeConfigs, {
    resources: resources.map(wireResource),
    keys: [...keys],
  });
  return response.results.map(({ entries, error }, index) => ({
    resource: resources[index]!,
    entries: entries.map((entry) => ({ ...entry, source: ORIGINS[entry.source] ?? 'unknown' })),
    error: errorFromDetail(error),
  }));
}

export async function alterConfigsOf(
  broker: AnyBroker,
  alterations: readonly ConfigAlteration[],
  validateOnly: boolean,
): Promise<readonly ConfigAltered[]> {
  const response = await broker.change(adminService.AlterConfigs, {
    resources: alterations.map(({ resource, changes, append = {}, expectedAbsent = [] }) => ({
      resource: wireResource(resource),
      expectedAbsent: [...expectedAbsent],
      changes: [
        ...Object.entries(changes).map(([name, value]) => (value === null ? { name } : { name, value })),
        ...Object.entries(append).map(([name, value]) => ({
          name,
          value,
          operation: 'CONFIG_OPERATION_APPEND' as const,
        })),
      ],
    })),
    validateOnly,
  });
  return response.results.map(({ error }, index) => ({
    resource: alterations[index]!.resource,
    error: errorFromDetail(error),
  }));
}

export async function listConfiguredGroupsOf(broker: AnyBroker): Promise<readonly string[]> {
  const { error, groupIds } = await broker
    .read(adminService.ListConfiguredGroups, {})
    .catch((cause: unknown) => {
      if (grpcStatusOf(cause) !== 'UNIMPLEMENTED') throw cause;
      throw new TidemarkError(
        'UNSUPPORTED_VERSION',
        'the broker is too old to list the groups that have settings: upgrade it',
        { cause },
      );
    });
  throwFromDetail(error);
  return groupIds;
}
