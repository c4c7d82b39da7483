// Plans the queues of a manifest. A plan never deletes one. The sections `topics` and `groups` can give the
// parts of a queue further settings.
import { isDeepStrictEqual } from 'node:util';
import {
  fixedGroupSettings,
  hasRetentionGroup,
  queueOptionOf,
  eventLogRetention,
  queueTopicSettings,
  RETENTION_GROUPS_CONFIG,
  retentionGroupsOf,
  type QueueOptionName,
} from '@tidemark/config';
import { deadLetterTopicName, jobEventsTopicName, namespacePart, parseQueueTopicName } from '@tidemark/core';
import { formatQueueOption, namedOptions, pickOptions } from '../queues/queue-options.ts';
import type { ManifestChange } from './manifest-change.ts';
import type { GroupManifest, Manifest, QueueManifest, TopicManifest } from './manifest.ts';

type Configs = Readonly<Record<string, string>>;

/** The option `backoff` resets this setting, but cannot express it. */
const BACKOFF_MAX_CONFIG = 'share.retry.backoff.max.ms';
const HOUR_MS = 3_600_000;

const byName = <T extends { readonly name: string }>(entries: readonly T[] = []): Map<string, T> =>
  new Map(entries.map((each) => [each.name, each]));

const filtered = (configs: Configs | undefined, isKept: (name: string, value: string) => boolean): Configs =>
  Object.fromEntries(Object.entries(configs ?? {}).filter(([name, value]) => isKept(name, value)));

export const queueNamesIn = (...manifests: readonly Pick<Manifest, 'queues'>[]): ReadonlySet<string> =>
  new Set(manifests.flatMap(({ queues = [] }) => queues.map(({ name }) => name)));

export const topicsOfQueue = (name: string): readonly string[] => [
  name,
  deadLetterTopicName(name),
  jobEventsTopicName(name),
];

/** The settings that a topic has because it belongs to one of the queues. */
function settingsFromQueue(topic: string, queues: ReadonlySet<string>): Configs {
  const { queue, role } = parseQueueTopicName(topic);
  return queues.has(queue) ? Object.fromEntries(queueTopicSettings(queue, role)) : {};
}

const EVENT_LOG_RETENTION = eventLogRetention(new Map());

/** Whether a setting of a queue's topic follows from the option `keepFinished`. */
const isDerived = (topic: string, setting: string): boolean =>
  parseQueueTopicName(topic).role === 'job-events' && EVENT_LOG_RETENTION.has(setting);

/** `wanted` with the settings that a queue gives its topics, so that a file need not repeat them. */
export function withQueueSettings(current: Manifest, wanted: Manifest): Manifest {
  const queues = queueNamesIn(current, wanted);
  const topics = wanted.topics.map((topic) =>
    topic.configs
      ? { ...topic, configs: { ...settingsFromQueue(topic.name, queues), ...topic.configs } }
      : topic,
  );
  return { ...wanted, topics };
}

/**
 * Plans the creation and alteration of queues. Requested changes that are impossible are appended to
 * `conflicts`.
 */
export function queueChanges(current: Manifest, wanted: Manifest, conflicts: string[]): ManifestChange[] {
  const [queues, existing, listed] = [byName(current.queues), byName(current.topics), byName(wanted.topics)];
  const all = queueNamesIn(current, wanted);
  const given = byName(wanted.queues);
  for (const group of wanted.groups ?? [])
    if (all.has(group.name)) conflicts.push(...groupConflicts(group, given.get(group.name)));
  conflicts.push(...wanted.topics.flatMap((topic) => topicConflicts(topic, all)));
  return (wanted.queues ?? []).flatMap((queue) => {
    const { name } = queue;
    const now = queues.get(name);
    const layout = { ...listed.get(name), ...queue };
    const { partitions, replicas } = existing.get(name) ?? layout;
    // For an existing queue, only its entry under `queues` is checked. Its entry under `topics` may add
    // partitions, if the brokers allow that.
    for (const asked of now === undefined ? [queue, listed.get(name)] : [queue]) {
      if ((asked?.partitions ?? partitions) !== partitions)
        conflicts.push(
          `queue ${name} has ${partitions!} partitions, not ${asked!.partitions!}: another number would break the order of jobs with the same key, so correct the file or use a new queue`,
        );
    }
    if ((queue.replicas ?? replicas) !== replicas)
      conflicts.push(
        `queue ${name} has ${replicas!} replicas, not ${queue.replicas!}: change them with \`tidemark topic alter ${name} -r ${queue.replicas}\`, which moves data`,
      );
    if (now !== undefined) return alterations(now, queue, optionsToSet(current, wanted, now, queue));
    const dead = listed.get(deadLetterTopicName(name));
    if (dead?.replicas !== undefined && dead.replicas !== replicas && !existing.has(dead.name))
      conflicts.push(`topic ${dead.name} gets the replicas of the queue ${name}: set replicas only there`);
    const adopted = topicsOfQueue(name).filter((topic) => existing.has(topic));
    if (adopted.length > 0 && queue.adopt !== true)
      conflicts.push(
        `queue ${name} would take over the existing ${adopted.join(' and ')}: use another name, or set adopt: true`,
      );
    return [creation(layout, adopted)];
  });
}

/**
 * Describes the settings that a queue's topic must not have. The brokers would refuse them too, but only
 * after the earlier changes of the plan had been applied.
 */
function topicConflicts({ name, configs = {} }: TopicManifest, queues: ReadonlySet<string>): string[] {
  const { queue, role } = parseQueueTopicName(name);
  if (!queues.has(queue)) return [];
  const { 'cleanup.policy': policy = 'delete', [RETENTION_GROUPS_CONFIG]: groups = queue } = configs;
  const rules = [
    ...Object.keys(configs).flatMap((setting) =>
      isDerived(name, setting) ? [`${setting} follows from keepFinished`] : [],
    ),
    ...(policy === 'delete' ? [] : ['cleanup.policy is always delete']),
    ...(role !== 'jobs' || hasRetentionGroup(groups, queue)
      ? []
      : [`${RETENTION_GROUPS_CONFIG} must contain ${queue}`]),
  ];
  return rules.map((rule) => `topic ${name} belongs to the queue ${queue}, so its ${rule}`);
}

function groupConflicts({ name, configs = {} }: GroupManifest, queue: QueueManifest | undefined): string[] {
  const fixed = fixedGroupSettings(name);
  return Object.entries(configs).flatMap(([setting, value]) => {
    if ((fixed.get(setting) ?? value) !== value)
      return [`${setting} of the queue ${name} is always ${fixed.get(setting)!}`];
    const option = queueOptionOf(setting);
    if (option === undefined || queue?.[option] === undefined || setting === BACKOFF_MAX_CONFIG) return [];
    return [`queue ${name} has ${option}, so remove ${setting} from its group`];
  });
}

/** `adopted` are the existing topics that become part of the queue, and would be deleted with it. */
function creation(queue: QueueManifest, adopted: readonly string[]): ManifestChange {
  const { name, partitions, replicas, adopt = false } = queue;
  const details = [
    ...(partitions === undefined ? [] : [`partitions=${partitions}`]),
    ...(replicas === undefined ? [] : [`replicas=${replicas}`]),
    ...namedOptions(queue).map((option) => `${option}=${formatQueueOption(option, queue)}`),
    ...(adopted.length === 0 ? [] : [`(takes over the existing ${adopted.join(' and ')})`]),
  ];
  const options = { ...pickOptions(queue), partitions, replicationFactor: replicas };
  return {
    kind: 'add',
    text: ['queue', name, ...details].join(' '),
    action: { type: 'createQueue', name, options, adopt },
  };
}

/**
 * Returns the options of the file's `entry` that must be written to the existing queue `now`. These are the
 * options that differ, and the options whose namespace default the file changes, because the queue may only
 * have inherited its current value.
 */
function optionsToSet(
  current: Manifest,
  wanted: Manifest,
  now: QueueManifest | undefined,
  entry: QueueManifest,
): readonly QueueOptionName[] {
  const defaultsIn = ({ namespaces }: Manifest): Configs | undefined =>
    namespaces?.find(({ name }) => name === namespacePart(entry.name))?.groupDefaults;
  const before = defaultsIn(current) ?? {};
  const after = defaultsIn(wanted) ?? before;
  const withNewDefault = Object.keys({ ...before, ...after })
    .filter((setting) => before[setting] !== after[setting])
    .map(queueOptionOf);
  return namedOptions(entry).filter(
    (option) => withNewDefault.includes(option) || !isDeepStrictEqual(now?.[option], entry[option]),
  );
}

function alterations(
  now: QueueManifest,
  wanted: QueueManifest,
  changed: readonly QueueOptionName[],
): ManifestChange[] {
  const { name } = wanted;
  const action = { type: 'alterQueue', name, options: pickOptions(wanted, changed) } as const;
  return changed.map((option) => {
    const [before, after] = [formatQueueOption(option, now), formatQueueOption(option, wanted)];
    const change = before === after ? `stays ${after}` : `${before} -> ${after}`;
    return { kind: 'change', text: `queue ${name} ${option}: ${change}`, action };
  });
}

/**
 * Predicts the cluster's state after {@link queueChanges}, against which the rest of the plan is computed. In
 * a queue's group, a setting that stores a queue option is kept only if the file lists it as a group setting.
 */
export function afterQueueChanges(current: Manifest, wanted: Manifest): Manifest {
  const [queues, topics, listed] = [byName(current.queues), byName(current.topics), byName(wanted.topics)];
  const all = queueNamesIn(current, wanted);
  for (const queue of (wanted.queues ?? []).filter(({ name }) => !queues.has(name))) {
    const jobs = queue.name;
    const { partitions, replicas } = { ...listed.get(jobs), ...queue };
    if (!topics.has(jobs))
      topics.set(jobs, {
        name: jobs,
        ...(partitions && { partitions }),
        ...(replicas && { replicas }),
      });
    for (const name of topicsOfQueue(jobs).filter((each) => !topics.has(each)))
      topics.set(name, { ...topics.get(jobs), ...listed.get(name), name, partitions: 1, configs: {} });
    for (const topic of topicsOfQueue(jobs).flatMap((name) => topics.get(name) ?? [])) {
      const groups = new Set([...retentionGroupsOf(topic.configs?.[RETENTION_GROUPS_CONFIG]), jobs]);
      const retention = topic.name === jobs && { [RETENTION_GROUPS_CONFIG]: [...groups].join() };
      topics.set(topic.name, {
        ...topic,
        configs: { ...topic.configs, ...settingsFromQueue(topic.name, all), ...retention },
      });
    }
  }
  const [given, listedGroups] = [byName(wanted.queues), byName(wanted.groups)];
  const groups = (current.groups ?? []).map((group) => {
    const { name, configs } = group;
    if (!all.has(name)) return group;
    const reset = optionsToSet(current, wanted, queues.get(name), given.get(name) ?? { name });
    const isManaged = (setting: string): boolean => {
      const option = queueOptionOf(setting);
      return (
        option === undefined ||
        (listedGroups.get(name)?.configs?.[setting] !== undefined && !reset.includes(option))
      );
    };
    return { name, configs: filtered(configs, isManaged) };
  });
  const managed = [...topics.values()].map((topic) =>
    topic.configs && all.has(parseQueueTopicName(topic.name).queue)
      ? { ...topic, configs: filtered(topic.configs, (setting) => !isDerived(topic.name, setting)) }
      : topic,
  );
  return { ...current, topics: managed, groups };
}

/**
 * Removes redundancy from an export, so that each fact about a queue appears once. A queue keeps the options
 * that were set explicitly, or all options if `groups` could not be read. The queue's topics and group are
 * exported only if they have properties that the queue does not imply.
 */
export function withoutQueueParts(
  queues: readonly QueueManifest[],
  topics: readonly TopicManifest[],
  groups: readonly GroupManifest[] | undefined,
): Pick<Manifest, 'groups' | 'queues' | 'topics'> {
  const [known, names, settings] = [byName(queues), queueNamesIn({ queues }), byName(groups)];
  const ownOptions = (queue: QueueManifest): QueueManifest => {
    const set = new Set(Object.keys(settings.get(queue.name)?.configs ?? {}).map(queueOptionOf));
    const inherited = new Set<string>(
      namedOptions(queue).filter((option) => groups !== undefined && !set.has(option)),
    );
    return {
      name: queue.name,
      ...Object.fromEntries(Object.entries(queue).filter(([key]) => !inherited.has(key))),
    };
  };
  const ownTopic = (topic: TopicManifest): readonly TopicManifest[] => {
    const { name, partitions = 1 } = topic;
    const { queue, role } = parseQueueTopicName(name);
    if (!names.has(queue)) return [topic];
    const implied = settingsFromQueue(name, names);
    const configs = filtered(
      topic.configs,
      (setting, value) => implied[setting] !== value && !isDerived(name, setting),
    );
    if (role === 'dead-letters' && partitions > 1) return [{ name, partitions, configs }];
    return Object.keys(configs).length === 0 ? [] : [{ name, configs }];
  };
  const ownGroup = (group: GroupManifest): readonly GroupManifest[] => {
    const queue = known.get(group.name);
    if (queue === undefined) return [group];
    const impliedMax = typeof queue.backoff === 'number' ? `${Math.max(queue.backoff, HOUR_MS)}` : undefined;
    const configs = filtered(group.configs, (setting, value) =>
      setting === BACKOFF_MAX_CONFIG ? value !== impliedMax : queueOptionOf(setting) === undefined,
    );
    return Object.keys(configs).length === 0 ? [] : [{ name: group.name, configs }];
  };
  return {
    ...(queues.length > 0 && { queues: queues.map(ownOptions) }),
    topics: topics.flatMap(ownTopic),
    ...(groups && { groups: groups.flatMap(ownGroup) }),
  };
}
