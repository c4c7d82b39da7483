// Brokers report the defaults of a namespace as settings of its topics and groups. A file need not repeat
// them, so they are no differences.
import { fixedGroupSettings, inheritedTopicDefaults, QUEUE_DEFAULTS } from '@tidemark/config';
import { namespacePart } from '@tidemark/core';
import type { GroupManifest, Manifest, NamespaceManifest } from './manifest.ts';
import { queueNamesIn } from './queue-plan.ts';

type Configs = Readonly<Record<string, string>>;
type NamespaceLookup = (name: string) => NamespaceManifest | undefined;

const filtered = (configs: Configs | undefined, isKept: (name: string, value: string) => boolean): Configs =>
  Object.fromEntries(Object.entries(configs ?? {}).filter(([name, value]) => isKept(name, value)));

const mapOf = (configs: Configs = {}): ReadonlyMap<string, string> => new Map(Object.entries(configs));

/**
 * Finds the namespace of a topic or group. `scope` is that of the client, whose names have no prefix. Later
 * entries override earlier ones.
 */
function lookupIn(
  namespaces: readonly NamespaceManifest[] | undefined,
  scope: string | undefined,
): NamespaceLookup {
  const byName = new Map<string, NamespaceManifest>();
  for (const each of namespaces ?? []) byName.set(each.name, { ...byName.get(each.name), ...each });
  return (name) => byName.get(scope ?? namespacePart(name));
}

/**
 * Returns the settings that a group inherits from its namespace and, for a queue, from the queue defaults.
 */
function groupDefaultsOf(name: string, namespaceOf: NamespaceLookup, queues: ReadonlySet<string>): Configs {
  const defaults = namespaceOf(name)?.groupDefaults ?? {};
  if (!queues.has(name)) return defaults;
  return Object.fromEntries([...QUEUE_DEFAULTS, ...Object.entries(defaults), ...fixedGroupSettings(name)]);
}

/** The groups without the settings that they inherit. */
export function withoutGroupDefaults(
  groups: readonly GroupManifest[],
  namespaces: readonly NamespaceManifest[] | undefined,
  scope: string | undefined,
  queues: ReadonlySet<string>,
): readonly GroupManifest[] {
  const namespaceOf = lookupIn(namespaces, scope);
  return groups.map(({ name, configs }) => ({
    name,
    configs: filtered(configs, (key, value) => value !== groupDefaultsOf(name, namespaceOf, queues)[key]),
  }));
}

/**
 * `wanted` as the cluster reports it after it is applied. A topic setting that the file lacks is reset to the
 * default of the namespace, and a group does not need a value that it inherits. The groups of `current` are
 * without their defaults.
 */
export function withNamespaceDefaults(
  current: Manifest,
  wanted: Manifest,
  scope: string | undefined,
): Manifest {
  const namespaceOf = lookupIn([...(current.namespaces ?? []), ...(wanted.namespaces ?? [])], scope);
  const queues = queueNamesIn(current, wanted);
  const topics = new Map(current.topics.map(({ name, configs }) => [name, configs]));
  const groups = new Map(current.groups?.map(({ name, configs }) => [name, configs]));
  return {
    ...wanted,
    topics: wanted.topics.map((topic) => {
      const now = topics.get(topic.name);
      if (now !== undefined && topic.configs === undefined) return topic;
      const defaults = namespaceOf(topic.name)?.topicDefaults;
      const inherited = inheritedTopicDefaults(mapOf(defaults), mapOf(topic.configs));
      const copied = filtered(defaults, (key) => (now === undefined ? inherited.has(key) : key in now));
      return { ...topic, configs: { ...copied, ...topic.configs } };
    }),
    groups: (wanted.groups ?? []).map(({ name, configs }) => {
      const isNeeded = (key: string, value: string): boolean =>
        groups.get(name)?.[key] !== undefined || value !== groupDefaultsOf(name, namespaceOf, queues)[key];
      return { name, ...(configs && { configs: filtered(configs, isNeeded) }) };
    }),
  };
}
