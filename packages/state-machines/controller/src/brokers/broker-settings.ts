// The settings in which brokers must not differ, and how two values of each compare. `unfit-settings.ts`
// judges brokers by them, and `safest-defaults.ts` chooses among their defaults for data.

import {
  brokerConfigs,
  brokerListeners,
  checkSetting,
  Config,
  isTls,
  listenerConfig,
  listenerKind,
  listenerProtocol,
  type BrokerConfig,
  type BrokerSpecs,
  type ConfigName,
  type ConfigValue,
} from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import { hashOf } from '../image/persistent-map.ts';

type SettingName = ConfigName<BrokerSpecs>;

/**
 * What a broker was started with, as text. A setting that has its built-in default is left out, so these
 * defaults are part of the format. Further entries describe the security of each client listener.
 */
export type BrokerSettings = ReadonlyMap<string, string>;

/** The value of a setting that a broker of an earlier version does not report. */
export const NOT_REPORTED = '?';

/** Returns the value that keeps more data. */
type Safer = (one: string, other: string) => string;

const higher: Safer = (one, other) => (Number(one) >= Number(other) ? one : other);
const lower: Safer = (one, other) => (Number(one) <= Number(other) ? one : other);
const preferring =
  (safe: string): Safer =>
  (one, other) =>
    other === safe ? other : one;

/** The defaults that decide what is kept. */
export const DATA_DEFAULTS = {
  'log.retention.ms': higher,
  'log.retention.bytes': higher,
  // Each policy removes records that the other one keeps, so a policy is safe only if all brokers have it.
  'log.cleanup.policy': (one, other) =>
    one
      .split(',')
      .filter((policy) => other.split(',').includes(policy))
      .join(),
  'log.cleaner.delete.retention.ms': higher,
  'log.cleaner.min.compaction.lag.ms': higher,
  'log.backup.enable': preferring('true'),
  'flush.policy': preferring('ack'),
  'log.flush.interval.messages': lower,
  'log.flush.interval.ms': lower,
  // A higher minimum can refuse writes, but their producers learn of that, and a lower one loses them
  // silently. Without a value, the minimum is 1 or 2, depending on the number of replicas.
  'min.insync.replicas': (one, other) => (Number(one || 1.5) >= Number(other || 1.5) ? one : other),
  'unclean.leader.election.enable': preferring('false'),
  'offsets.retention.minutes': higher,
  'producer.id.expiration.ms': higher,
  'transactional.id.expiration.ms': higher,
  'transaction.prepared.max.age.ms': higher,
} as const satisfies Partial<Record<SettingName, Safer>>;
export type DataDefault = keyof typeof DATA_DEFAULTS;

/** A broker with a stricter limit would reject clients, or give up jobs, that the others accept. */
const LIMITS = {
  'message.max.bytes': higher,
  'log.message.timestamp.before.max.ms': higher,
  'log.message.timestamp.after.max.ms': higher,
  'group.min.session.timeout.ms': lower,
  'group.max.session.timeout.ms': higher,
  'group.share.delivery.count.limit': higher,
  'group.share.record.lock.duration.ms': higher,
  'transaction.max.timeout.ms': higher,
  'transaction.two.phase.commit.enable': preferring('true'),
} as const satisfies Partial<Record<SettingName, Safer>>;

const asItIs = (value: string): string => value;
const isGiven = (value: string): string => String(value !== '');

/** A folder is named by a hash, so that the metadata and its backups have no path of a host. */
function bucketText(value: string): string {
  const url = value.replace(/\/$/, '');
  return url.startsWith('file://') ? `file:${hashOf(url)}` : url;
}

/** Any difference in these can do harm. Each function removes what does not matter about a value. */
const EXACT = {
  'log.message.timestamp.type': asItIs,
  'log.cleaner.enable': asItIs,
  'authorizer.class.name': isGiven,
  'allow.everyone.if.no.acl.found': asItIs,
  'super.users': (value) =>
    value
      .split(';')
      .map((user) => user.trim())
      .filter((user) => user !== '')
      .sort()
      .join(';'),
  // Each host may have a proxy of its own.
  'trusted.proxies': isGiven,
  'sasl.enabled.mechanisms': asItIs,
  'sasl.oauthbearer.expected.audience': asItIs,
  'sasl.oauthbearer.expected.issuer': asItIs,
  'sasl.oauthbearer.sub.claim.name': asItIs,
  'remote.log.storage.url': bucketText,
  // Hosts may reach the same store at different addresses.
  'remote.log.storage.s3.endpoint': isGiven,
  'remote.backup.secret': asItIs,
} as const satisfies Partial<Record<SettingName, typeof asItIs>>;

export const COMPARED_SETTINGS = Object.keys({ ...DATA_DEFAULTS, ...LIMITS, ...EXACT }) as SettingName[];

const valueText = (value: ConfigValue): string => [value].flat().map(String).sort().join();

/** The value in a form that is the same for equal values. */
export function settingText(config: BrokerConfig, name: SettingName): string {
  if (name === 'remote.log.storage.url' && !config.get('remote.log.storage.system.enable')) return '';
  // A secret never leaves its node.
  if (name === 'remote.backup.secret') return isGiven(config.get(name));
  // Without a value, this setting depends on the number of replicas of each partition.
  return name === 'min.insync.replicas' && !config.isSet(name) ? '' : valueText(config.get(name));
}

const storedText = (config: BrokerConfig, name: SettingName): string =>
  (name === 'remote.log.storage.url' ? bucketText : asItIs)(settingText(config, name));

const BUILT_IN: BrokerSettings = new Map(
  COMPARED_SETTINGS.map((name) => [name, settingText(new Config(brokerConfigs, new Map()), name)]),
);

export const isClientListener = (name: string): boolean => ['CLIENT', 'KAFKA'].includes(listenerKind(name));

/** The name under which `BrokerSettings` has the security protocol of a listener. */
export const protocolSetting = (listener: string): string => `the security protocol of ${listener}`;

/** `config` is that of the node, without dynamic settings. */
export function brokerSettings(config: BrokerConfig): BrokerSettings {
  const settings = new Map<string, string>(
    COMPARED_SETTINGS.map((name) => [name, storedText(config, name)] as const).filter(
      ([name, value]) => value !== BUILT_IN.get(name),
    ),
  );
  for (const { name } of brokerListeners(config).filter((each) => isClientListener(each.name))) {
    const protocol = listenerProtocol(config, name);
    settings.set(protocolSetting(name), protocol);
    if (!isTls(protocol)) continue;
    for (const key of ['ssl.client.auth', 'ssl.principal.mapping.rules'] as const)
      settings.set(`${key} of ${name}`, listenerConfig(config, name, key));
  }
  return settings;
}

export const areSameSettings = (one: BrokerSettings, other: BrokerSettings | undefined): boolean =>
  one.size === other?.size && [...one].every(([name, value]) => other.get(name) === value);

/**
 * The value that applies on a broker that was started with `settings`, including the dynamic settings.
 * Undefined if it is not known, or belongs to a listener that the broker lacks.
 */
export function settingOf(
  image: MetadataImage,
  id: BrokerId,
  settings: BrokerSettings | undefined,
  name: string,
): string | undefined {
  for (const scope of [id, ''] as const) {
    const text = image.brokerConfigs(scope).get(name);
    if (text === undefined) continue;
    const checked = checkSetting(brokerConfigs, name, text, { kind: 'dynamic-default', where: '' });
    if (!('cause' in checked)) return valueText(checked.value);
  }
  const value = settings && (settings.get(name) ?? BUILT_IN.get(name));
  return value === NOT_REPORTED ? undefined : value;
}

/**
 * Whether a broker with `value` can stand in for one with `reference`. A default that keeps more data does no
 * harm on a broker that has replicas. On any other, it would stop the retention of the whole cluster as soon
 * as that broker got its first replica.
 */
export function isCompatible(name: string, value: string, reference: string, hasReplicas: boolean): boolean {
  if (value === reference) return true;
  const safer = entryOf(LIMITS, name) ?? (hasReplicas ? entryOf<Safer>(DATA_DEFAULTS, name) : undefined);
  if (safer !== undefined) return safer(value, reference) === value;
  const essence = entryOf(EXACT, name) ?? asItIs;
  return essence(value) === essence(reference);
}

const entryOf = <T>(table: Readonly<Record<string, T>>, name: string): T | undefined => table[name];
