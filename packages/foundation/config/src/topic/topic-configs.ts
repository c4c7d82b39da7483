// Topic settings: overrides of broker settings, and settings that only topics have. The order of precedence
// is the same as in Kafka: topic override, dynamic setting of the broker, dynamic setting of all brokers,
// configuration of the node, default.

import { encodeUtf8, isInternalTopic } from '@tidemark/core';
import { brokerSpecs, type BrokerConfig, type BrokerSpecs } from '../broker/broker-configs.ts';
import { brokerConfigs } from '../broker/broker-rules.ts';
import { Config, configTable, specOf, type ConfigSetting } from '../config.ts';
import { list, long, type ConfigName, type ConfigSpec, type ConfigValue } from '../descriptor.ts';
import { kafkaTopicSpecs } from '../kafka/kafka-overrides.ts';
import { NO_LIMIT } from '../no-limit.ts';
import { checkOverrides, type ConfigOverrides } from '../overrides.ts';
import { REDACTED, type ConfigProblem, type ConfigSource } from '../problem.ts';
import { accessModeSpecs } from './access-mode.ts';
import { remoteStorageSpecs } from './remote-storage-configs.ts';
import { throttledReplicaSpecs } from './replication-throttle.ts';
import { unroutableSpecs } from './unroutable-configs.ts';

export const MAX_RECORD_ID_WINDOW_MS = 600_000;

/** Maps each topic setting to the broker setting that it overrides. */
export const topicToBrokerConfig = {
  'backup.enable': 'log.backup.enable',
  'cleanup.policy': 'log.cleanup.policy',
  'compression.type': 'compression.type',
  'delete.retention.ms': 'log.cleaner.delete.retention.ms',
  'file.delete.delay.ms': 'log.segment.delete.delay.ms',
  'flush.messages': 'log.flush.interval.messages',
  'flush.ms': 'log.flush.interval.ms',
  'flush.policy': 'flush.policy',
  'index.interval.bytes': 'log.index.interval.bytes',
  'local.retention.bytes': 'log.local.retention.bytes',
  'local.retention.ms': 'log.local.retention.ms',
  'max.compaction.lag.ms': 'log.cleaner.max.compaction.lag.ms',
  'max.message.bytes': 'message.max.bytes',
  'message.timestamp.after.max.ms': 'log.message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms': 'log.message.timestamp.before.max.ms',
  'message.timestamp.type': 'log.message.timestamp.type',
  'min.cleanable.dirty.ratio': 'log.cleaner.min.cleanable.ratio',
  'min.compaction.lag.ms': 'log.cleaner.min.compaction.lag.ms',
  'min.insync.replicas': 'min.insync.replicas',
  'remote.upload.interval.ms': 'log.remote.upload.interval.ms',
  'retention.bytes': 'log.retention.bytes',
  'retention.ms': 'log.retention.ms',
  'segment.bytes': 'log.segment.bytes',
  'segment.index.bytes': 'log.index.size.max.bytes',
  'segment.ms': 'log.roll.ms',
  'unclean.leader.election.enable': 'unclean.leader.election.enable',
} as const satisfies Record<string, ConfigName<BrokerSpecs>>;

export const BACKUP_CONFIG = 'backup.enable';

export const RETENTION_GROUPS_CONFIG = 'share.retention.groups';
const MAX_RETENTION_GROUPS = 1_000;
/** The longest string in Kafka's DescribeConfigs response. */
const MAX_RETENTION_GROUPS_BYTES = 32_767;
const MAX_RETENTION_GROUP_LENGTH = 1_000;

/** Why these groups do not fit into `share.retention.groups`. */
export function retentionGroupsProblem(
  value: ConfigValue,
): { readonly cause: string; readonly remedy: string } | undefined {
  const groups = value as readonly string[];
  if (groups.length > MAX_RETENTION_GROUPS)
    return { cause: `has more than ${MAX_RETENTION_GROUPS} groups`, remedy: 'Remove some.' };
  if (encodeUtf8(groups.join()).length > MAX_RETENTION_GROUPS_BYTES)
    return { cause: `has more than ${MAX_RETENTION_GROUPS_BYTES} bytes`, remedy: 'Remove some groups.' };
  if (groups.every(({ length }) => length <= MAX_RETENTION_GROUP_LENGTH)) return undefined;
  return {
    cause: `has a group ID with more than ${MAX_RETENTION_GROUP_LENGTH} characters`,
    remedy: 'Use a shorter one.',
  };
}

/** The groups in a value of `share.retention.groups`. */
export const retentionGroupsOf = (value = ''): readonly string[] =>
  value
    .split(',')
    .map((group) => group.trim())
    .filter((group) => group !== '');

/** Whether a value of `share.retention.groups` names the group. */
export const hasRetentionGroup = (value: string | undefined, groupId: string): boolean =>
  value !== undefined && retentionGroupsOf(value).includes(groupId);

/**
 * Whether a queue has to be added to a value of `share.retention.groups`. An operator can switch that off
 * with an empty list.
 */
export const lacksRetentionGroup = (value: string | undefined, queue: string): boolean =>
  value !== '' && !hasRetentionGroup(value, queue);

/** Topic settings that do not override a broker setting. */
const topicOnlySpecs = {
  ...accessModeSpecs,
  ...unroutableSpecs,
  ...throttledReplicaSpecs,
  ...remoteStorageSpecs,
  ...kafkaTopicSpecs,
  'share.record.ttl.ms': long(NO_LIMIT, {
    own: true,
    scope: 'topic',
    dynamic: true,
    min: 1,
    noLimit: -1,
    unit: 'ms',
    doc: 'How long after its timestamp a record of this topic expires for all share groups. If a group has a setting with this name, too, the shorter time counts. Consumer groups still get expired records. -1: never.',
  }),
  'record.id.window.ms': long(120_000, {
    own: true,
    scope: 'topic',
    dynamic: true,
    min: 1_000,
    max: MAX_RECORD_ID_WINDOW_MS,
    unit: 'ms',
    doc: 'For at least this long after a record with an ID was stored, its partition drops records with the same key and ID. A new leader reads the records of this period before it accepts IDs.',
  }),
  [RETENTION_GROUPS_CONFIG]: list([], {
    own: true,
    scope: 'topic',
    dynamic: true,
    check: retentionGroupsProblem,
    doc: 'Share groups whose unfinished records retention and compaction must keep. A partition keeps the records that one of them has not finished, and all records until the group has started. So it can exceed `retention.ms` and `retention.bytes` without limit. DeleteRecords still deletes them. A queue is in the list of its own topic and of its bound topics. Deleting a group or queue removes it.',
  }),
};

type OverridingName = keyof typeof topicToBrokerConfig;
export type TopicSpecs = {
  readonly [N in OverridingName]: BrokerSpecs[(typeof topicToBrokerConfig)[N]];
} & typeof topicOnlySpecs;
export type TopicConfig = Config<TopicSpecs>;

const topicSpecs = {
  ...Object.fromEntries(
    Object.entries(topicToBrokerConfig).map(([name, brokerName]) => {
      const inherited = Object.entries(brokerSpecs[brokerName]).filter(
        ([field]) => field !== 'topicOverride',
      );
      const own: Partial<ConfigSpec> = { scope: 'topic', brokerDefault: brokerName, dynamic: true };
      return [name, { ...Object.fromEntries(inherited), ...own }];
    }),
  ),
  ...topicOnlySpecs,
} as unknown as TopicSpecs;

export const topicConfigs = configTable<TopicSpecs>({
  title: 'topic',
  specs: topicSpecs,
  elsewhere: {
    ...Object.fromEntries(
      Object.entries(topicToBrokerConfig).map(([name, broker]) => [
        broker,
        `The topic setting is called ${name}.`,
      ]),
    ),
    acks: 'It belongs to the producer, not to the topic (docs/guides/durability.md).',
  },
});

/**
 * Checks the names and values of a topic's overrides. `min.insync.replicas` may exceed the replication
 * factor, as in Kafka: see `minInsyncReplicas`.
 */
export function checkTopicOverrides(overrides: ConfigOverrides): readonly ConfigProblem[] {
  return checkOverrides(topicConfigs, overrides, { kind: 'dynamic-topic', where: 'topic config' }).problems;
}

/**
 * Settings that internal topics reject, because they would have no effect on the records that coordinators
 * write.
 */
const CLIENT_TOPIC_CONFIGS = Object.keys({ ...accessModeSpecs, ...unroutableSpecs });

/**
 * Retention would remove the state of groups and transactions from an internal topic, so only compaction is
 * allowed.
 */
export function checkInternalTopicOverrides(
  topic: string,
  overrides: ConfigOverrides,
): readonly ConfigProblem[] {
  const value = overrides.get('cleanup.policy');
  if (!isInternalTopic(topic)) return [];
  const source: ConfigSource = { kind: 'dynamic-topic', where: 'topic config' };
  const problems = CLIENT_TOPIC_CONFIGS.filter((name) => overrides.has(name)).map((name) => ({
    name,
    value: overrides.get(name)!,
    source,
    cause: `does not apply to the internal topic ${topic}`,
    remedy: 'Remove it.',
  }));
  if (value === 'compact') return problems;
  const cause = `would delete the state of groups or transactions from ${topic}`;
  const remedy = 'Keep cleanup.policy=compact.';
  return [...problems, { name: 'cleanup.policy', value: value ?? 'delete', source, cause, remedy }];
}

/**
 * Checks the names and values of dynamic broker settings, and that they can be changed at run time. Conflicts
 * with the configuration file of a node are not detected here.
 */
export function checkBrokerOverrides(
  overrides: ConfigOverrides,
  kind: 'dynamic-default' | 'dynamic-broker',
): readonly ConfigProblem[] {
  const source: ConfigSource = { kind, where: 'broker config set at run time' };
  const { problems } = checkOverrides(brokerConfigs, overrides, source);
  const fixed = [...overrides].flatMap(([name, value]) => {
    const spec = specOf(brokerConfigs, name);
    if (spec === undefined || spec.dynamic) return [];
    const cause = 'cannot be changed at run time';
    const remedy = 'Set it in the configuration file or environment of the node, and restart the node.';
    return [{ name, value: spec.sensitive ? REDACTED : value, source, cause, remedy }];
  });
  return [...problems, ...fixed];
}

/** Applies the dynamic settings of all nodes and of this node to `base`. Invalid settings are ignored. */
export function brokerConfigWith(
  base: BrokerConfig,
  allNodes: ConfigOverrides,
  thisNode: ConfigOverrides,
): BrokerConfig {
  const where = 'broker config set at run time';
  return base
    .overlaid(checkOverrides(brokerConfigs, allNodes, { kind: 'dynamic-default', where }).settings)
    .overlaid(checkOverrides(brokerConfigs, thisNode, { kind: 'dynamic-broker', where }).settings);
}

/** Applies a topic's overrides to the node's configuration. `broker` already includes dynamic settings. */
export function topicConfigOf(broker: BrokerConfig, overrides: ConfigOverrides): TopicConfig {
  const inherited = new Map<string, ConfigSetting>();
  for (const [name, brokerName] of Object.entries(topicToBrokerConfig)) {
    const setting = broker.setting(brokerName);
    if (setting !== undefined) inherited.set(name, setting);
  }
  const source: ConfigSource = { kind: 'dynamic-topic', where: 'topic config' };
  return new Config(topicConfigs, inherited).overlaid(
    checkOverrides(topicConfigs, overrides, source).settings,
  );
}

/**
 * Returns the number of in-sync replicas that acks=all requires for a partition with `replicaCount` replicas:
 * the configured number, but at most `replicaCount`. The default is 2 with three or more replicas,
 * otherwise 1.
 */
export function minInsyncReplicas(config: TopicConfig, replicaCount: number): number {
  if (!config.isSet('min.insync.replicas')) return replicaCount >= 3 ? 2 : 1;
  return Math.min(config.get('min.insync.replicas'), replicaCount);
}

/**
 * The replication factor of a new topic whose request has none: the configured one, or the default, limited
 * to the number of hosts.
 */
export function defaultReplicationFactor(config: BrokerConfig, hostCount: number): number {
  const factor = config.get('default.replication.factor');
  return config.isSet('default.replication.factor') ? factor : Math.max(1, Math.min(factor, hostCount));
}
