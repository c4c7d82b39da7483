// While the brokers that hold replicas disagree about a default for data, the value that keeps most data
// applies on all nodes. So a shorter retention begins with the last restart of a rolling change, and a
// mistake on one broker deletes nothing.
//
// A stopped broker counts until its replicas are replaced. A broker without replicas never counts, because it
// could otherwise stop the retention of data that it has nothing to do with, and fill all disks.

import {
  brokerConfigs,
  brokerConfigWith,
  checkSetting,
  formatConfigValue,
  NO_LIMIT,
  nodeRole,
  type BrokerConfig,
  type ConfigSetting,
} from '@tidemark/config';
import { MAX_INT32, type BrokerId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import { DATA_DEFAULTS, settingOf, settingText, type DataDefault } from './broker-settings.ts';
import { differsIn } from './fitness.ts';

export interface SafestDefault {
  readonly name: DataDefault;
  /**
   * As text; see `settingText`. No broker has this value if their cleanup policies have nothing in common.
   */
  readonly value: string;
  /** The brokers with replicas that have this value. */
  readonly holders: readonly BrokerId[];
  /** The brokers with replicas that have another value. */
  readonly overruled: readonly BrokerId[];
}

/** A broker asks once for each topic, and the answer depends on all brokers. */
const knownDefaults = new WeakMap<MetadataImage, readonly SafestDefault[]>();

/**
 * Returns the value that applies for each default. The result is empty while no broker has replicas, and
 * below `metadata.version` 5, where the metadata lacks the settings of brokers.
 */
export function safestDefaults(image: MetadataImage): readonly SafestDefault[] {
  const defaults = knownDefaults.get(image) ?? findSafestDefaults(image);
  knownDefaults.set(image, defaults);
  return defaults;
}

function findSafestDefaults(image: MetadataImage): readonly SafestDefault[] {
  const brokers = image
    .brokers()
    .filter(({ id, settings }) => settings !== undefined && image.hasReplicas(id));
  if (brokers.length === 0) return [];
  const ids = brokers.map(({ id }) => id);
  return (Object.keys(DATA_DEFAULTS) as DataDefault[]).map((name) => {
    const values = brokers.map(({ id, settings }) => settingOf(image, id, settings, name)!);
    const value = values.reduce((one, other) => DATA_DEFAULTS[name](one, other));
    const holders = ids.filter((_, at) => values[at] === value);
    return { name, value, holders, overruled: ids.filter((_, at) => values[at] !== value) };
  });
}

/**
 * Whether brokers differ in this default. Unlike `safestDefaults`, this includes brokers without replicas,
 * and works below `metadata.version` 5.
 */
export const isDisputedDefault = (image: MetadataImage, name: DataDefault): boolean =>
  safestDefaults(image).some((each) => each.name === name && each.overruled.length > 0) ||
  image.brokers().some(({ id }) => differsIn(image, id, name));

/** Whether `effectiveConfig` can differ between two images for the node `self`. */
export function hasEffectiveConfigChanged(
  image: MetadataImage,
  previous: MetadataImage,
  self: BrokerId,
): boolean {
  if (image.brokerConfigs('') !== previous.brokerConfigs('')) return true;
  if (image.brokerConfigs(self) !== previous.brokerConfigs(self)) return true;
  if (image.hasReplicas(self) !== previous.hasReplicas(self)) return true;
  const [paused, pausedBefore] = [pausedDefaults(image, self), pausedDefaults(previous, self)];
  if (paused.join() !== pausedBefore.join()) return true;
  const hasSameInputs =
    image.parts.brokerConfigs === previous.parts.brokerConfigs &&
    image.parts.brokers.size === previous.parts.brokers.size &&
    image
      .brokers()
      .every(
        ({ id, settings }) =>
          settings === previous.broker(id)?.settings && image.hasReplicas(id) === previous.hasReplicas(id),
      );
  const valuesOf = (each: MetadataImage) => safestDefaults(each).map(({ value }) => value);
  return !hasSameInputs && valuesOf(image).join(';') !== valuesOf(previous).join(';');
}

/**
 * Returns the configuration that applies on a node: `config`, which it was started with, overlaid with the
 * dynamic settings and the safest defaults. Everything that reads a default for data must use this.
 */
export function effectiveConfig(image: MetadataImage, config: BrokerConfig): BrokerConfig {
  const self = config.get('node.id') as BrokerId;
  let effective = brokerConfigWith(config, image.brokerConfigs(''), image.brokerConfigs(self));
  for (const { name, value: safest, overruled } of safestDefaults(image)) {
    const own = settingText(effective, name);
    if (own === safest) continue;
    // As in Kafka, a node without the broker role may allow unclean elections by itself. It must use the
    // brokers' `min.insync.replicas`, which decides whether a replica outside the ISR has all records.
    if (name === 'unclean.leader.election.enable' && overruled.length === 0 && !nodeRole(config).isBroker)
      continue;
    // A broker that has just started knows its new value before the metadata does.
    const value = image.hasReplicas(self) ? DATA_DEFAULTS[name](own, safest) : safest;
    if (value === own) continue;
    effective =
      name === 'min.insync.replicas' && value === ''
        ? effective.without(name)
        : effective.overlaid(new Map([[name, settingFrom(name, value)]]));
  }
  return effective.overlaid(
    new Map(pausedDefaults(image, self).map(([name, value]) => [name, settingFrom(name, value)])),
  );
}

/** Values with which a broker loses nothing, whatever the others have. */
const KEEPING_ALL: readonly (readonly [DataDefault, string])[] = [
  ['log.retention.ms', String(NO_LIMIT)],
  ['log.retention.bytes', String(NO_LIMIT)],
  ['log.cleanup.policy', ''],
  ['log.cleaner.delete.retention.ms', String(NO_LIMIT)],
  ['offsets.retention.minutes', String(MAX_INT32)],
  ['flush.policy', 'ack'],
  ['unclean.leader.election.enable', 'false'],
];

/**
 * Without the settings in the metadata, an unfit broker knows only in which defaults it differs. It deletes
 * nothing by those. As a follower, it still removes the records that its leaders have deleted.
 */
const pausedDefaults = (image: MetadataImage, self: BrokerId): typeof KEEPING_ALL =>
  image.allows('brokerFitness') || !image.hasReplicas(self)
    ? []
    : KEEPING_ALL.filter(([name]) => differsIn(image, self, name));

function settingFrom(name: DataDefault, value: string): ConfigSetting {
  const { noLimit = formatConfigValue(NO_LIMIT) }: { readonly noLimit?: number | string } =
    brokerConfigs.specs[name];
  const source = { kind: 'file', where: 'the configuration of another broker' } as const;
  return checkSetting(
    brokerConfigs,
    name,
    value === String(NO_LIMIT) ? noLimit : value,
    source,
  ) as ConfigSetting;
}
