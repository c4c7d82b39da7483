// Implements Admin's methods for the settings of topics, brokers and groups.
import { TidemarkError } from '@tidemark/core';
import { adminService, errorFromDetail, grpcStatusOf, throwFromDetail } from '@tidemark/grpc';
import type {
  ConfigAlteration,
  ConfigAltered,
  ConfigDescription,
  ConfigOrigin,
  ConfigReadOptions,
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

const withOrigin = <Entry extends { readonly source: string }>({ source, ...entry }: Entry) => ({
  ...entry,
  source: ORIGINS[source] ?? 'unknown',
});

export async function describeConfigsOf(
  broker: AnyBroker,
  resources: readonly ConfigResourceRef[],
  keys: readonly string[],
  options: ConfigReadOptions,
): Promise<readonly ConfigDescription[]> {
  const request = { resources: resources.map(wireResource), keys: [...keys], ...options };
  const { results } = await broker.read(adminService.DescribeConfigs, request);
  const failures = new Map<number, TidemarkError>();
  // Only a broker itself knows its configuration. The others reject the resource.
  await Promise.all(
    resources.map(async (resource, at) => {
      if (resource.type !== 'broker' || errorFromDetail(results[at]!.error)?.error !== 'INVALID_REQUEST')
        return;
      const own = { ...request, resources: [wireResource(resource)] };
      try {
        results[at] = (
          await broker.readFromBroker(Number(resource.name), adminService.DescribeConfigs, own)
        ).results[0]!;
      } catch (error) {
        if (!(error instanceof TidemarkError)) throw error;
        failures.set(at, error);
      }
    }),
  );
  return results.map(({ entries, error }, index) => ({
    resource: resources[index]!,
    entries: entries.map((entry) => ({ ...withOrigin(entry), synonyms: entry.synonyms.map(withOrigin) })),
    error: failures.get(index) ?? errorFromDetail(error),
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
