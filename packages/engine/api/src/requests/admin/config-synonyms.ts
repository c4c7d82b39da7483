// The values that a config has at each level, in order of precedence: topic or group, broker, all brokers,
// configuration of the node, default. Only the first one is in force.

import {
  type BrokerConfig,
  brokerConfigs,
  brokerConfigWith,
  type BrokerSpecs,
  Config,
  type ConfigEntry,
  type ConfigName,
  type ConfigOverrides,
  groupConfigOf,
} from '@tidemark/config';

const NONE: ConfigOverrides = new Map();
const DEFAULTS: BrokerConfig = new Config(brokerConfigs, new Map());

/**
 * Returns a function that lists a config's values at each level. `node` is the node's static configuration;
 * `allBrokers` and `thisBroker` are the dynamic overrides.
 */
export function configSynonyms(
  node: BrokerConfig,
  allBrokers: ConfigOverrides,
  thisBroker: ConfigOverrides,
): (entry: ConfigEntry) => readonly ConfigEntry[] {
  const levels = [
    brokerConfigWith(DEFAULTS, NONE, thisBroker),
    brokerConfigWith(DEFAULTS, allBrokers, NONE),
    node,
  ];
  return (entry) => {
    const { descriptor, source } = entry;
    const name = (descriptor.brokerDefault ?? entry.name) as ConfigName<BrokerSpecs>;
    const at = (config: BrokerConfig): ConfigEntry => ({
      name,
      value: config.shown(name),
      source: config.source(name),
      descriptor,
    });
    const overrides = source.kind === 'dynamic-topic' || source.kind === 'dynamic-group' ? [entry] : [];
    // This config exists only for topics or groups, so it has no values at the broker level.
    if (['topic', 'group'].includes(descriptor.scope) && descriptor.brokerDefault === undefined) {
      // Like Kafka, list the default below an override for groups, but not for topics.
      const defaults = source.kind === 'dynamic-group' ? groupConfigOf(node, NONE).entries() : [];
      return [entry, ...defaults.filter((each) => each.name === entry.name)];
    }
    const set = levels.filter((config) => config.isSet(name)).map(at);
    // The default can depend on other settings, so the value in force is more accurate.
    const byDefault = source.kind === 'default' ? { ...entry, name } : at(DEFAULTS);
    return [...overrides, ...set, byDefault];
  };
}
