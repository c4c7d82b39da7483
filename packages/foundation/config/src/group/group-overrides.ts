// Settings of single groups, as in Kafka: overrides of broker settings, and settings that only groups have.
// The settings belong to the group ID, so they can be set before the group exists and outlast its deletion.

import { MAX_INT32 } from '@tidemark/core';
import { brokerSpecs, type BrokerConfig, type BrokerSpecs } from '../broker/broker-configs.ts';
import { Config, configTable, type ConfigSetting } from '../config.ts';
import {
  boolean,
  int,
  long,
  oneOf,
  string,
  type ConfigName,
  type ConfigSpec,
  type ConfigValue,
} from '../descriptor.ts';
import { kafkaGroupSpecs } from '../kafka/kafka-overrides.ts';
import { NO_LIMIT } from '../no-limit.ts';
import { checkOverrides, type ConfigOverrides } from '../overrides.ts';
import type { ConfigProblem, ConfigSource } from '../problem.ts';
import { validateOffsetReset } from './offset-reset.ts';
import { checkShareBacklog, shareBacklogSpecs } from './share-backlog.ts';
import { checkShareFilter, shareFilterSpecs } from './share-filter.ts';
import { checkShareRetry, shareRetrySpecs } from './share-retry.ts';

export const DEAD_LETTER_TOPIC_CONFIG = 'errors.deadletterqueue.topic.name';
export const FINISHED_AGE_CONFIG = 'share.finished.retention.ms';
export const FINISHED_BYTES_CONFIG = 'share.finished.retention.bytes';
export const FINISHED_DEFAULTS = { ageMs: 86_400_000, bytes: 256 * 1024 * 1024 };
export const PAUSED_CONFIG = 'share.paused';
export const MAX_ACTIVE_CONFIG = 'share.max.active.records';
export const RATE_LIMIT_MAX_CONFIG = 'share.rate.limit.max';
export const RATE_LIMIT_WINDOW_CONFIG = 'share.rate.limit.window.ms';
export const MAX_RATE_WINDOW_MS = 7 * 24 * 3_600_000;

const SESSION = { min: 45_000, max: 60_000 };
const HEARTBEAT = { min: 5_000, max: 15_000 };

/** Maps each group setting to the broker setting that it overrides, with its own range. */
const groupToBrokerConfig = {
  'consumer.session.timeout.ms': ['group.consumer.session.timeout.ms', SESSION],
  'consumer.heartbeat.interval.ms': ['group.consumer.heartbeat.interval.ms', HEARTBEAT],
  'share.session.timeout.ms': ['group.share.session.timeout.ms', SESSION],
  'share.heartbeat.interval.ms': ['group.share.heartbeat.interval.ms', HEARTBEAT],
  'share.record.lock.duration.ms': ['group.share.record.lock.duration.ms', {}],
  'share.delivery.count.limit': ['group.share.delivery.count.limit', { min: 1 }],
  'share.partition.max.record.locks': ['group.share.partition.max.record.locks', {}],
} as const satisfies Record<string, readonly [ConfigName<BrokerSpecs>, Partial<ConfigSpec>]>;

const ofGroup = { scope: 'group', dynamic: true } as const;

function shareResetProblem(value: ConfigValue) {
  if (value !== 'none') return validateOffsetReset(value);
  return {
    cause: 'is not possible for share groups',
    remedy: 'Use latest, earliest or by_duration:DURATION.',
  };
}

/** Group settings that do not override a broker setting. */
const groupOnlySpecs = {
  'share.auto.offset.reset': string('latest', {
    ...ofGroup,
    check: shareResetProblem,
    doc: 'Where a share group starts in a partition: `latest`, the end when the group first subscribed to the topic; `earliest`, the beginning; or `by_duration:P1D`, the records of the last day before that. Partitions that are created later are always read from the beginning.',
  }),
  'share.isolation.level': oneOf(['read_uncommitted', 'read_committed'], 'read_uncommitted', {
    ...ofGroup,
    doc: 'Whether a share group gets records of open and aborted transactions. With `read_committed`, it gets only those of committed ones.',
  }),
  'share.renew.acknowledge.enable': boolean(true, {
    ...ofGroup,
    doc: 'Whether members of a share group can renew the locks of their records. If not, they must finish each record within `share.record.lock.duration.ms`.',
  }),
  'errors.deadletterqueue.topic.name': string('', {
    ...ofGroup,
    doc: 'The topic that gets copies of the records that a share group has given up, with their origin in headers. Without it, they are only counted. Brokers write the copies with the permissions and the quota of the client that has set this last.',
  }),
  ...shareFilterSpecs,
  'share.order': oneOf(['none', 'key'], 'none', {
    ...ofGroup,
    own: true,
    doc: 'With `key`, a share group gets the records with the same key one after the other: the next one is delivered when the previous one is finished or has become a dead letter. While a record waits for a retry, only records with its key wait, too. Records without a key have no order. With `none`, records are delivered at the same time, regardless of their keys.',
  }),
  'share.expiration.enable': boolean(false, {
    ...ofGroup,
    own: true,
    doc: 'Whether records expire for a share group at the time in their header `tidemark.expire.at`, in ms since the Unix epoch as decimal text. The group does not get expired records: they become dead letters, or are only counted if the group has no dead-letter topic. A member that has received a record before that can still accept it.',
  }),
  'share.record.ttl.ms': long(NO_LIMIT, {
    ...ofGroup,
    own: true,
    min: 1,
    noLimit: -1,
    unit: 'ms',
    doc: 'How long after its timestamp a record expires for a share group. An earlier time in the header of the record also counts (share.expiration.enable). -1: never.',
  }),
  'share.deduplication.window.ms': long(3_600_000, {
    ...ofGroup,
    own: true,
    min: 0,
    unit: 'ms',
    doc: 'For the topic with the name of the group: how long after a job was added its ID (header `tidemark.job.id`) stays taken. It also stays taken until the group has finished the job. Brokers drop records whose ID is taken.',
  }),
  [FINISHED_AGE_CONFIG]: long(FINISHED_DEFAULTS.ageMs, {
    ...ofGroup,
    own: true,
    min: 1_000,
    unit: 'ms',
    doc: 'For a queue: how long its event log keeps the states, results and failures of jobs. It is the `retention.ms` of the topic `NAME-job-events`.',
  }),
  [FINISHED_BYTES_CONFIG]: long(FINISHED_DEFAULTS.bytes, {
    ...ofGroup,
    own: true,
    min: 1024 * 1024,
    unit: 'bytes',
    doc: 'For a queue: the size above which its event log deletes the oldest events. It is the `retention.bytes` of the topic `NAME-job-events`.',
  }),
  'share.priority.enable': boolean(false, {
    ...ofGroup,
    own: true,
    doc: 'Whether a share group gets records with a higher priority first. The priority is in the header `JMSPriority`, from 0 to 9 as text, and 4 without it. It applies within each partition. The broker reads ahead to find urgent records, so deliveries take more CPU time.',
  }),
  'share.priority.aging.ms': long(3_600_000, {
    ...ofGroup,
    own: true,
    min: 1,
    noLimit: -1,
    unit: 'ms',
    doc: 'How much older a record counts for each level of its priority. So a record with priority 5 overtakes those with priority 4 that were written up to this time before it, and records with a low priority do not wait forever. -1: records with a higher priority are always first.',
  }),
  [PAUSED_CONFIG]: boolean(false, {
    ...ofGroup,
    own: true,
    doc: 'Stops deliveries to the members of a share group. They can still acknowledge and renew their locked records. A request that sets it returns when all brokers have applied it.',
  }),
  [MAX_ACTIVE_CONFIG]: long(NO_LIMIT, {
    ...ofGroup,
    own: true,
    min: 1,
    max: MAX_INT32,
    noLimit: -1,
    doc: 'How many records the members of a share group may have locked at the same time, over all members and partitions. -1: no limit.',
  }),
  [RATE_LIMIT_MAX_CONFIG]: long(NO_LIMIT, {
    ...ofGroup,
    own: true,
    min: 1,
    noLimit: -1,
    doc: 'How many records the members of a share group may start within any `share.rate.limit.window.ms`, over all members and partitions. Each attempt counts. -1: no limit.',
  }),
  [RATE_LIMIT_WINDOW_CONFIG]: int(1_000, {
    ...ofGroup,
    own: true,
    min: 1,
    max: MAX_RATE_WINDOW_MS,
    unit: 'ms',
    doc: 'The length of the sliding window of `share.rate.limit.max`.',
  }),
  ...shareBacklogSpecs,
  'share.retry.delays': { ...shareRetrySpecs['share.retry.delays'], ...ofGroup },
  'share.retry.backoff.ms': { ...shareRetrySpecs['share.retry.backoff.ms'], ...ofGroup },
  'share.retry.backoff.max.ms': { ...shareRetrySpecs['share.retry.backoff.max.ms'], ...ofGroup },
  'share.retry.jitter': { ...shareRetrySpecs['share.retry.jitter'], ...ofGroup },
  ...kafkaGroupSpecs,
};

type OverridingName = keyof typeof groupToBrokerConfig;
export type GroupSpecs = {
  readonly [N in OverridingName]: BrokerSpecs[(typeof groupToBrokerConfig)[N][0]];
} & typeof groupOnlySpecs;
export type GroupConfig = Config<GroupSpecs>;

export const groupConfigs = configTable<GroupSpecs>({
  title: 'group',
  specs: {
    ...Object.fromEntries(
      Object.entries(groupToBrokerConfig).map(([name, [brokerDefault, range]]) => [
        name,
        { ...brokerSpecs[brokerDefault], ...range, ...ofGroup, brokerDefault },
      ]),
    ),
    ...groupOnlySpecs,
  } as unknown as GroupSpecs,
  rules: [checkShareRetry, checkShareFilter, checkShareBacklog],
});

const SOURCE: ConfigSource = { kind: 'dynamic-group', where: 'group config' };

/** Checks the names and values of a group's overrides, and whether they contradict each other. */
export function checkGroupOverrides(overrides: ConfigOverrides): readonly ConfigProblem[] {
  const { problems, settings } = checkOverrides(groupConfigs, overrides, SOURCE);
  const config = new Config(groupConfigs, settings);
  return [...problems, ...(groupConfigs.rules ?? []).flatMap((rule) => rule(config))];
}

/**
 * Applies a group's overrides to the node's configuration. `broker` already includes dynamic settings.
 * Invalid settings are ignored.
 */
export function groupConfigOf(broker: BrokerConfig, overrides: ConfigOverrides): GroupConfig {
  const inherited = new Map<string, ConfigSetting>();
  for (const [name, [brokerName]] of Object.entries(groupToBrokerConfig)) {
    const setting = broker.setting(brokerName);
    if (setting !== undefined) inherited.set(name, setting);
  }
  return new Config(groupConfigs, inherited).overlaid(
    checkOverrides(groupConfigs, overrides, SOURCE).settings,
  );
}
