// AdminService.DescribeConfigs: returns the effective configs with their sources. Sensitive values are never
// returned.

import {
  type BrokerConfig,
  brokerConfigWith,
  type ConfigEntry as Entry,
  defaultReplicationFactor,
  groupConfigOf,
  minInsyncReplicas,
  topicConfigOf,
} from '@tidemark/config';
import { admittedBrokers, effectiveConfig } from '@tidemark/controller';
import { failure, type Failure, hostCount, isFailure } from '@tidemark/core';
import {
  errorDetail,
  failureDetail,
  type ConfigEntry,
  type ConfigResourceOutput,
  type ConfigSource,
  type DescribeConfigsRequestOutput,
  type DescribeConfigsResponse,
} from '@tidemark/messages';
import { onConfigs } from '../../access/access-rule.ts';
import { perEntry, type CostContext } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { checkTopicName } from '../partition-validation.ts';
import { configSynonyms } from './config-synonyms.ts';

/**
 * A group gets a full list of configs even if it does not exist, and each list takes tens of KB of the heap.
 * Without this limit, a short request with invented names could fill the heap.
 */
const MAX_GROUPS = 200;
const TOO_MANY_GROUPS = errorDetail(
  'INVALID_REQUEST',
  `a request can describe at most ${MAX_GROUPS} groups; ask for the others in another request`,
);

function sourceOf({ kind }: Entry['source']): ConfigSource {
  switch (kind) {
    case 'default':
      return 'CONFIG_SOURCE_DEFAULT';
    case 'file':
    case 'environment':
    case 'flag':
    case 'option':
      return 'CONFIG_SOURCE_STATIC_BROKER';
    case 'dynamic-default':
    case 'dynamic-broker':
      return 'CONFIG_SOURCE_DYNAMIC_BROKER';
    case 'dynamic-topic':
      return 'CONFIG_SOURCE_DYNAMIC_TOPIC';
    case 'dynamic-group':
      return 'CONFIG_SOURCE_DYNAMIC_GROUP';
  }
}

const valueResponse = ({ name, value, source, descriptor }: Entry) => ({
  name,
  value: descriptor.sensitive ? '' : value,
  source: sourceOf(source),
  dynamicDefault: source.kind === 'dynamic-default',
});

function entryResponse(entry: Entry, synonyms: readonly Entry[]): ConfigEntry {
  const { descriptor } = entry;
  const { name, value, source, dynamicDefault } = valueResponse(entry);
  return {
    name,
    value,
    source,
    dynamicDefault,
    readOnly: !descriptor.dynamic,
    sensitive: descriptor.sensitive,
    type: descriptor.type,
    documentation: descriptor.doc,
    synonyms: synonyms.map(valueResponse),
  };
}

/** This node's configuration including dynamic configs. */
function effectiveBrokerConfig(context: NodeContext): BrokerConfig {
  const { image } = context.metadata;
  return brokerConfigWith(context.config, image.brokerConfigs(''), image.brokerConfigs(context.self));
}

/**
 * Replaces the defaults that depend on the state of the cluster. Values that were set are reported as they
 * are.
 */
function withDefaults(
  entries: readonly Entry[],
  defaults: Readonly<Record<string, number>>,
): readonly Entry[] {
  return entries.map((entry) => {
    const value = entry.source.kind === 'default' ? defaults[entry.name] : undefined;
    return value === undefined ? entry : { ...entry, value: String(value) };
  });
}

function brokerEntries(context: NodeContext): readonly Entry[] {
  const config = effectiveBrokerConfig(context);
  const factor = defaultReplicationFactor(config, hostCount(admittedBrokers(context.metadata.image)));
  return withDefaults(config.entries(), {
    'default.replication.factor': factor,
    'min.insync.replicas': minInsyncReplicas(topicConfigOf(config, new Map()), factor),
  });
}

function entriesOf(context: NodeContext, resource: ConfigResourceOutput): readonly Entry[] | Failure {
  const { image } = context.metadata;
  switch (resource.type) {
    case 'CONFIG_RESOURCE_TYPE_TOPIC': {
      const name = checkTopicName(resource.name);
      if (isFailure(name)) return name;
      const topic = image.topicByName(name);
      if (topic === undefined) {
        return failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} does not exist`);
      }
      const config = topicConfigOf(effectiveConfig(image, context.config), image.topicConfigs(name));
      const factor = topic.partitions.reduce(
        (least, { replicas }) => Math.min(least, replicas.length),
        Infinity,
      );
      return withDefaults(config.entries(), { 'min.insync.replicas': minInsyncReplicas(config, factor) });
    }
    case 'CONFIG_RESOURCE_TYPE_BROKER': {
      if (resource.name === '') {
        // Without a broker id: only the dynamic configs that are set for all brokers.
        const set = image.brokerConfigs('');
        return brokerConfigWith(context.config, set, new Map())
          .entries()
          .filter(({ name }) => set.has(name));
      }
      if (resource.name === String(context.self)) return brokerEntries(context);
      return failure(
        'INVALID_REQUEST',
        `this is broker ${context.self}; ask broker ${resource.name} for its configs, or leave the name empty for the cluster-wide configs`,
      );
    }
    case 'CONFIG_RESOURCE_TYPE_GROUP':
      if (resource.name === '') return failure('INVALID_REQUEST', 'the ID of the group is empty');
      return groupConfigOf(effectiveBrokerConfig(context), image.groupConfigs(resource.name)).entries();
    case 'CONFIG_RESOURCE_TYPE_UNSPECIFIED':
    default:
      return failure('INVALID_REQUEST', 'the type of a config resource must be TOPIC, BROKER or GROUP');
  }
}

function synonymsIn({ config, metadata: { image }, self }: NodeContext) {
  const synonymsOf = configSynonyms(config, image.brokerConfigs(''), image.brokerConfigs(self));
  // The cluster-wide broker configs (empty name) are listed without synonyms, because they do not depend on
  // this broker's configuration.
  return (entry: Entry, { type, name }: ConfigResourceOutput): readonly Entry[] =>
    type === 'CONFIG_RESOURCE_TYPE_BROKER' && name === '' ? [entry] : synonymsOf(entry);
}

/** The heap for the configs of one topic or group, without synonyms. A broker has ten times as many. */
const RESOURCE_BYTES = 8 * 1024;

function configsCost(request: DescribeConfigsRequestOutput, context: CostContext): number {
  const { resources, includeSynonyms } = request;
  const count = (type: ConfigResourceOutput['type'], maxCount: number): number =>
    Math.min(maxCount, resources.filter((resource) => resource.type === type).length);
  const describedCount =
    count('CONFIG_RESOURCE_TYPE_TOPIC', context.metadata.image.topicCount) +
    count('CONFIG_RESOURCE_TYPE_GROUP', MAX_GROUPS) +
    10 * count('CONFIG_RESOURCE_TYPE_BROKER', 2);
  return perEntry(request, context) + describedCount * RESOURCE_BYTES * (includeSynonyms ? 1.5 : 1);
}

export const describeConfigs = defineRequest({
  name: 'DescribeConfigs',
  cost: configsCost,
  allow: onConfigs('describe-configs', (resource: ConfigResourceOutput | null) => resource),
  async handle(
    context: NodeContext,
    request: DescribeConfigsRequestOutput,
    call: ApiCall,
  ): Promise<DescribeConfigsResponse> {
    const stale = await waitForReadBarrier(context, { allowStale: request.allowStale, timeoutMs: 0 });
    if (stale !== undefined)
      return { results: request.resources.map((resource) => ({ resource, error: stale })) };
    const keys = request.keys.length === 0 ? undefined : new Set(request.keys);
    const synonymsOf = request.includeSynonyms ? synonymsIn(context) : () => [];
    // Rejects duplicates, because a resource takes a few bytes in the request and thousands in the response.
    const seen = new Set<string>();
    let groupCount = 0;
    const results = await longWork(context, call.caller).map(request.resources, (resource) => {
      const named = `${resource.type}/${resource.name}`;
      if (seen.has(named)) {
        return {
          resource,
          error: errorDetail('INVALID_REQUEST', 'the request contains the resource more than once'),
        };
      }
      seen.add(named);
      if (resource.type === 'CONFIG_RESOURCE_TYPE_GROUP' && ++groupCount > MAX_GROUPS)
        return { resource, error: TOO_MANY_GROUPS };
      const entries = entriesOf(context, resource);
      if (isFailure(entries)) return { resource, error: failureDetail(entries) };
      const unknown = [...(keys ?? [])].find((key) => !entries.some(({ name }) => name === key));
      if (unknown !== undefined && resource.name !== '') {
        return { resource, error: errorDetail('INVALID_CONFIG', `unknown config ${unknown}`) };
      }
      return {
        resource,
        entries: entries
          .filter(({ name }) => keys?.has(name) ?? true)
          .map((entry) => entryResponse(entry, synonymsOf(entry, resource))),
      };
    });
    return { results };
  },
});
