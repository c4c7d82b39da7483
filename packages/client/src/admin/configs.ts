// Implements `admin.configs`.
import { TidemarkError } from '@tidemark/core';
import { adminService, errorFromDetail, throwFromDetail } from '@tidemark/grpc';
import type {
  ChangeOptions,
  ConfigAlteration,
  ConfigAltered,
  ConfigDescription,
  ConfigOrigin,
  ConfigReadOptions,
  ConfigResourceRef,
} from './admin-types.ts';
import type { AnyBroker } from './any-broker.ts';
import { onlyResult } from './item-results.ts';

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

/**
 * The settings of topics, brokers and groups.
 *
 * @example
 * await admin.configs.alter({ resource: { type: 'topic', name: 'orders' }, changes: { 'min.insync.replicas': '2' } });
 */
export class ConfigCalls {
  readonly #any: AnyBroker;

  /** @internal */
  constructor(any: AnyBroker) {
    this.#any = any;
  }

  /**
   * Returns the effective settings. `keys` limits the result to these names. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION for an unknown topic.
   */
  async describe(
    resource: ConfigResourceRef,
    keys: readonly string[] = [],
    options: ConfigReadOptions = {},
  ): Promise<ConfigDescription> {
    return onlyResult(await this.describeMany([resource], keys, options));
  }

  /** Like `describe`, with a result for each resource, in order. */
  async describeMany(
    resources: readonly ConfigResourceRef[],
    keys: readonly string[] = [],
    options: ConfigReadOptions = {},
  ): Promise<readonly ConfigDescription[]> {
    const request = { resources: resources.map(wireResource), keys: [...keys], ...options };
    const { results } = await this.#any.read(adminService.DescribeConfigs, request);
    const failures = new Map<number, TidemarkError>();
    // Only a broker itself knows its configuration, and other brokers respond with INVALID_REQUEST. In that
    // case, ask the broker in question directly.
    await Promise.all(
      resources.map(async (resource, at) => {
        if (resource.type !== 'broker' || errorFromDetail(results[at]!.error)?.error !== 'INVALID_REQUEST')
          return;
        const own = { ...request, resources: [wireResource(resource)] };
        try {
          results[at] = (
            await this.#any.readFromBroker(Number(resource.name), adminService.DescribeConfigs, own)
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

  /**
   * Changes the given settings, and keeps the others. `null` removes an override. Rejects with
   * INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION or BROKER_ID_NOT_REGISTERED.
   */
  async alter(alteration: ConfigAlteration, options: ChangeOptions = {}): Promise<void> {
    onlyResult(await this.alterMany([alteration], options));
  }

  /** Like `alter`, with a result for each resource, in order. */
  async alterMany(
    alterations: readonly ConfigAlteration[],
    { validateOnly = false }: ChangeOptions = {},
  ): Promise<readonly ConfigAltered[]> {
    const response = await this.#any.change(adminService.AlterConfigs, {
      resources: alterations.map(({ resource, changes, append = {} }) => ({
        resource: wireResource(resource),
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

  /** The IDs of the groups that have settings, including groups that no member has joined. */
  async listGroups(): Promise<readonly string[]> {
    const { error, groupIds } = await this.#any.read(adminService.ListConfiguredGroups, {});
    throwFromDetail(error);
    return groupIds;
  }
}
