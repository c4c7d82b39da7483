// Kafka's second names for some settings, partly in other units. An alias applies only if the main setting is
// not set.

import { MAX_INT32 } from '@tidemark/core';
import type { BrokerConfig } from '../broker/broker-configs.ts';
import type { ConfigSetting } from '../config.ts';
import { NO_LIMIT } from '../no-limit.ts';
import type { ConfigProblem } from '../problem.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;

/** Rounded up, so that a tool that copies the value does not shorten the time. */
const inUnits = (ms: number, unitMs: number): number =>
  ms === NO_LIMIT ? -1 : Math.min(Math.ceil(ms / unitMs), MAX_INT32);

/** Defaults of the aliases. An alias that is not set reports the effective value of its main setting. */
export const aliasDefaults = {
  'broker.id': (config: BrokerConfig) => config.get('node.id'),
  'log.dir': (config: BrokerConfig) => config.get('log.dirs').join(','),
  'log.retention.minutes': (config: BrokerConfig) => inUnits(config.get('log.retention.ms'), MINUTE_MS),
  'log.retention.hours': (config: BrokerConfig) => inUnits(config.get('log.retention.ms'), HOUR_MS),
  'log.roll.hours': (config: BrokerConfig) => inUnits(config.get('log.roll.ms'), HOUR_MS),
};

const toMs = (count: number, unitMs: number): number => (count < 0 ? NO_LIMIT : count * unitMs);

/** Returns the main settings that aliases set. Earlier aliases take precedence, as in Kafka. */
export function aliasedSettings(config: BrokerConfig): ReadonlyMap<string, ConfigSetting> {
  const id = config.get('broker.id');
  const aliases = [
    // A `broker.id` of -1 is Kafka's default and counts as not set.
    ['broker.id', 'node.id', id === -1 ? undefined : id],
    [
      'log.dir',
      'log.dirs',
      config
        .get('log.dir')
        .split(',')
        .filter((path) => path !== ''),
    ],
    ['log.retention.minutes', 'log.retention.ms', toMs(config.get('log.retention.minutes'), MINUTE_MS)],
    ['log.retention.hours', 'log.retention.ms', toMs(config.get('log.retention.hours'), HOUR_MS)],
    [
      'log.flush.scheduler.interval.ms',
      'log.flush.interval.ms',
      config.get('log.flush.scheduler.interval.ms'),
    ],
    ['log.roll.hours', 'log.roll.ms', toMs(config.get('log.roll.hours'), HOUR_MS)],
  ] as const;
  const settings = new Map<string, ConfigSetting>();
  for (const [alias, name, value] of aliases) {
    if (value === undefined || !config.isSet(alias) || config.isSet(name) || settings.has(name)) continue;
    settings.set(name, { value, source: config.source(alias) });
  }
  return settings;
}

export function checkAliases(config: BrokerConfig): readonly ConfigProblem[] {
  const [brokerId, nodeId] = [config.get('broker.id'), config.get('node.id')];
  if (brokerId === -1 || brokerId === nodeId) return [];
  return [config.problem('broker.id', `differs from node.id (${nodeId})`, 'Remove one of the two.')];
}
