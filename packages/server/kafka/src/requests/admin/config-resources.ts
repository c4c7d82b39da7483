// Kafka's numbers for the resources that have configs, and for the sources and types of configs.

import { brokerConfigs, groupConfigs, specOf, topicConfigs, type ConfigKeys } from '@tidemark/config';
import { errorTable } from '@tidemark/core';
import type { ConfigEntry, ConfigResourceOutput, ResponseError } from '@tidemark/messages';
import { errorCode } from '../../server/handler.ts';

export const TOPIC_RESOURCE = 2;
export const BROKER_RESOURCE = 4;
export const BROKER_LOGGER_RESOURCE = 8;
export const GROUP_RESOURCE = 32;

/** Map from the Kafka resource types that Tidemark does not support to the error message for the client. */
const UNSUPPORTED: ReadonlyMap<number, string> = new Map([
  [
    BROKER_LOGGER_RESOURCE,
    'loggers have no levels of their own: set logging.level in the configuration of the broker, and restart it',
  ],
  [16, 'client metrics (KIP-714) are not supported: read them in the clients'],
]);

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

const RESOURCES: ReadonlyMap<number, ConfigResourceOutput['type']> = new Map([
  [TOPIC_RESOURCE, 'CONFIG_RESOURCE_TYPE_TOPIC'],
  [BROKER_RESOURCE, 'CONFIG_RESOURCE_TYPE_BROKER'],
  [GROUP_RESOURCE, 'CONFIG_RESOURCE_TYPE_GROUP'],
]);

/**
 * Converts a Kafka config resource. An unsupported type becomes UNSPECIFIED, which the `api` package rejects
 * with INVALID_REQUEST.
 */
export const configResource = ({ resourceType, resourceName }: Resource): ConfigResourceOutput => ({
  type: RESOURCES.get(resourceType) ?? 'CONFIG_RESOURCE_TYPE_UNSPECIFIED',
  name: resourceName,
});

type Problem = Partial<ResponseError> | null | undefined;

/**
 * Returns a specific message if `error` is the rejection of a resource type in `UNSUPPORTED`, and otherwise
 * undefined.
 */
export const unsupportedResourceMessage = ({ resourceType }: Resource, error: Problem): string | undefined =>
  error?.code === errorTable.INVALID_REQUEST.code ? UNSUPPORTED.get(resourceType) : undefined;

/** The outcome for one resource of a request. */
export const resourceResult = (resource: Resource, error: Problem) => ({
  errorCode: errorCode(error),
  errorMessage: unsupportedResourceMessage(resource, error) ?? error?.message ?? null,
  resourceType: resource.resourceType,
  resourceName: resource.resourceName,
});

const SOURCES: Readonly<Record<string, number>> = {
  CONFIG_SOURCE_DYNAMIC_TOPIC: 1,
  CONFIG_SOURCE_DYNAMIC_BROKER: 2,
  CONFIG_SOURCE_STATIC_BROKER: 4,
  CONFIG_SOURCE_DEFAULT: 5,
  CONFIG_SOURCE_DYNAMIC_GROUP: 8,
};

const DYNAMIC_DEFAULT_BROKER = 3;

/**
 * Map from Tidemark's setting types to Kafka's type codes. Kafka has no enum type, so enums are reported as
 * strings.
 */
const TYPES: Readonly<Record<string, number>> = {
  boolean: 1,
  string: 2,
  enum: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
  password: 9,
};

const TABLES = new Map<number, ConfigKeys>([
  [TOPIC_RESOURCE, topicConfigs],
  [BROKER_RESOURCE, brokerConfigs],
  [GROUP_RESOURCE, groupConfigs],
]);

function isOwnSetting(resourceType: number, name: string): boolean {
  const table = TABLES.get(resourceType);
  return table !== undefined && specOf(table, name)?.own === true;
}

/**
 * Converts a config entry for CreateTopics and DescribeConfigs responses. Sensitive values become null.
 * Settings that exist only in Tidemark are reported as read-only although they can be altered: MirrorMaker
 * copies every setting that is not read-only, and Kafka rejects a topic with a setting that it does not know.
 */
export const configEntry = (
  resourceType: number,
  {
    name = '',
    value = '',
    source = 'CONFIG_SOURCE_UNSPECIFIED',
    readOnly = false,
    sensitive = false,
    type = '',
    documentation = '',
    dynamicDefault = false,
  }: ConfigEntry,
) => ({
  name,
  readOnly: readOnly || isOwnSetting(resourceType, name),
  documentation,
  value: sensitive ? null : value,
  configSource: dynamicDefault ? DYNAMIC_DEFAULT_BROKER : (SOURCES[source] ?? 0),
  isSensitive: sensitive,
  configType: TYPES[type] ?? 0,
});
