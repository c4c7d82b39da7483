// Reads a cluster as a manifest, to export it or to compare it with a file.
import type { Admin } from '@tidemark/client/admin';
import { isInternalTopic, parseQueueTopicName, TidemarkError } from '@tidemark/core';
import { listBindings } from '../groups/group-bindings.ts';
import { replicationFactorOf } from '../moves/reassignment-plan.ts';
import { OperationError } from '../operation-error.ts';
import { pickOptions } from '../queues/queue-options.ts';
import { withoutTemporarySettings } from './config-plan.ts';
import { formatCronTarget, toCronEntry, type CronEntry } from './cron-entry.ts';
import { refusedChanges } from './manifest-apply.ts';
import type { ManifestChange } from './manifest-change.ts';
import { planManifest, topicsNamedBy } from './manifest-plan.ts';
import {
  configsOf,
  type GroupManifest,
  type Manifest,
  type NamespaceManifest,
  type QueueManifest,
  type TopicManifest,
} from './manifest.ts';
import { withNamespaceDefaults, withoutGroupDefaults } from './namespace-defaults.ts';
import {
  afterQueueChanges,
  queueNamesIn,
  topicsOfQueue,
  withoutQueueParts,
  withQueueSettings,
} from './queue-plan.ts';

const byName = (one: { readonly name: string }, other: { readonly name: string }): number =>
  one.name < other.name ? -1 : 1;

async function settingsOf(
  admin: Admin,
  type: 'group' | 'topic',
  names: readonly string[],
): Promise<readonly Required<GroupManifest>[]> {
  if (names.length === 0) return [];
  const described = await admin.configs.describeMany(names.map((name) => ({ type, name })));
  return described.map(({ resource, entries, error }) => {
    if (error !== undefined) throw error;
    const own = entries.filter(({ source }) => source === `dynamic-${type}`);
    return { name: resource.name, configs: Object.fromEntries(own.map(({ name, value }) => [name, value])) };
  });
}

/** Returns the named topics, or all except internal ones. */
async function topicsOf(
  admin: Admin,
  names: ReadonlySet<string> | undefined,
): Promise<readonly TopicManifest[]> {
  const known = await admin.topics.list();
  const chosen = known.filter(({ name, internal }) => names?.has(name) ?? !internal).sort(byName);
  const settings = await settingsOf(
    admin,
    'topic',
    chosen.map(({ name }) => name),
  );
  return chosen.map(({ name, partitions }, index) => ({
    name,
    partitions: partitions.length,
    replicas: replicationFactorOf(partitions),
    configs: settings[index]!.configs,
  }));
}

async function queuesOf(admin: Admin): Promise<readonly QueueManifest[]> {
  return (await admin.queues.list()).map(({ name, partitions, replicationFactor: replicas, options }) => ({
    name,
    partitions,
    replicas,
    ...pickOptions(options),
  }));
}

async function cronOf({ schedules }: Admin, topics: readonly TopicManifest[]): Promise<readonly CronEntry[]> {
  const partitions = topics
    .filter(({ name }) => !isInternalTopic(name))
    .flatMap(({ name, partitions: length = 0 }) =>
      Array.from({ length }, (_, partition) => ({ topic: name, partition })),
    );
  const entries: CronEntry[] = [];
  for (const listed of await schedules.listRecurring(partitions)) {
    const record = await schedules.getRecurring(listed, listed.name);
    if (record === undefined) continue;
    entries.push(toCronEntry(record, record.content));
  }
  return entries.sort((one, other) => (formatCronTarget(one) < formatCronTarget(other) ? -1 : 1));
}

async function namespacesOf(admin: Admin): Promise<readonly NamespaceManifest[]> {
  return (await admin.namespaces.list())
    .filter(({ deleting }) => !deleting)
    .map(({ name, users, limits, topicDefaults, groupDefaults }) => ({
      name,
      users,
      limits,
      topicDefaults: configsOf('topic', topicDefaults, name),
      groupDefaults: configsOf('group', groupDefaults, name),
    }));
}

const isUnreadable = (error: unknown): error is TidemarkError =>
  error instanceof TidemarkError && error.error.endsWith('AUTHORIZATION_FAILED');

function ignoreUnreadable(error: unknown): undefined {
  if (!isUnreadable(error)) throw error;
}

const exported = <T extends GroupManifest>(each: T): T => ({
  ...each,
  configs: withoutTemporarySettings(each.configs),
});

/**
 * Exports the cluster as a manifest. If `names` is empty, the manifest covers everything except internal
 * topics. Otherwise it covers the named topics and queues, with their bindings, cron entries and group
 * settings.
 *
 * A section that the user may not read is left out as a whole, so that applying the file leaves that section
 * alone.
 */
export async function clusterManifest(
  admin: Admin,
  names: readonly string[],
  onOmitted: (section: string, error: TidemarkError) => void,
): Promise<Manifest> {
  const isWhole = names.length === 0;
  const allQueues = await queuesOf(admin);
  const owners = new Set(names.map((name) => parseQueueTopicName(name).queue));
  const queues = allQueues.filter(({ name }) => isWhole || owners.has(name));
  const chosen = new Set([...names, ...queues.flatMap(({ name }) => topicsOfQueue(name))]);
  const topics = (await topicsOf(admin, isWhole ? undefined : chosen)).map(exported);
  const missing = names.find((name) => !topics.some((topic) => topic.name === name));
  if (missing !== undefined) {
    throw new OperationError({ type: 'unknown-topic' }, `topic ${missing} does not exist`);
  }
  const omit =
    (section: keyof Manifest) =>
    (error: unknown): undefined => {
      if (!isUnreadable(error)) throw error;
      onOmitted(section, error);
    };
  const cron = await cronOf(admin, topics).catch(omit('cron'));
  const bindings = (await listBindings(admin)).filter(({ topic }) => isWhole || chosen.has(topic));
  const related = new Set([...chosen, ...bindings.map(({ group }) => group)]);
  // A bound queue is exported without its topics, so that it is a queue again where the file is applied.
  const exportedQueues = allQueues.filter(({ name }) => isWhole || related.has(name));
  const configured = await admin.configs.listGroups().catch(omit('groups'));
  const groupIds =
    configured &&
    [...new Set([...configured, ...queueNamesIn({ queues: exportedQueues })])]
      .filter((name) => isWhole || related.has(name))
      .sort();
  const { security } = admin;
  const scope = admin.namespaces.current;
  const isCluster = isWhole && scope === undefined;
  const namespaces = await namespacesOf(admin).catch(isCluster ? omit('namespaces') : ignoreUnreadable);
  const groups =
    groupIds &&
    withoutGroupDefaults(
      await settingsOf(admin, 'group', groupIds),
      namespaces,
      scope,
      queueNamesIn({ queues: allQueues }),
    );
  return {
    ...(isCluster && namespaces && { namespaces }),
    ...withoutQueueParts(exportedQueues, topics, groups?.map(exported)),
    bindings,
    ...(cron && { cron }),
    ...(isCluster && {
      acls: await security.describeAcls(),
      quotas: await security.describeQuotas(),
    }),
  };
}

/**
 * Describes what `manifestChanges` would refuse in the topics and queues of `wanted`, such as another number
 * of replicas. The result does not depend on the number, settings or version of the brokers, so it is also
 * valid after an upgrade that changes them.
 */
export async function topicConflicts(
  admin: Admin,
  { topics, queues = [] }: Manifest,
): Promise<readonly string[]> {
  const current = await currentTopics(admin, { topics, queues });
  return planManifest(current, withQueueSettings(current, { topics, queues }), false).conflicts;
}

/** All queues, and the existing topics that `wanted` names or that belong to its queues. */
async function currentTopics(admin: Admin, wanted: Manifest) {
  const names = new Set([...topicsNamedBy(wanted), ...[...queueNamesIn(wanted)].flatMap(topicsOfQueue)]);
  return { queues: await queuesOf(admin), topics: await topicsOf(admin, names) };
}

/**
 * Throws if one of the changes is impossible. `prune` removes the ACLs and quotas that `wanted` lacks, and
 * such bindings and cron entries of the topics that it names.
 */
export async function manifestChanges(
  admin: Admin,
  wanted: Manifest,
  { prune }: { readonly prune: boolean },
): Promise<readonly ManifestChange[]> {
  const { security } = admin;
  const scope = admin.namespaces.current;
  if (scope !== undefined && (wanted.namespaces ?? wanted.acls ?? wanted.quotas) !== undefined) {
    throw new OperationError(
      { type: 'manifest-conflict' },
      'nothing was changed: namespaces, acls and quotas apply to the whole cluster; remove them, or apply them without a namespace',
    );
  }
  const named = topicsNamedBy(wanted);
  const { queues, topics } = await currentTopics(admin, wanted);
  // Unless `prune` is set, cron entries are read only from the topics that have one in the file, because
  // reading them needs available leaders and the permission to read records.
  const scheduled = new Set(wanted.cron?.map(({ topic }) => topic));
  const namespaces = await (wanted.namespaces
    ? namespacesOf(admin)
    : namespacesOf(admin).catch(ignoreUnreadable));
  const groups = await settingsOf(admin, 'group', wanted.groups?.map(({ name }) => name) ?? []);
  const current: Manifest = {
    namespaces: namespaces ?? [],
    queues,
    topics,
    groups: withoutGroupDefaults(groups, namespaces, scope, queueNamesIn({ queues }, wanted)),
    bindings: (await listBindings(admin)).filter(({ topic }) => named.has(topic)),
    ...(wanted.cron && {
      cron: await cronOf(
        admin,
        topics.filter(({ name }) => (prune ? named : scheduled).has(name)),
      ),
    }),
    ...(wanted.acls === undefined ? {} : { acls: await security.describeAcls() }),
    ...(wanted.quotas === undefined ? {} : { quotas: await security.describeQuotas() }),
  };
  const withQueues = afterQueueChanges(current, wanted);
  const complete = withNamespaceDefaults(
    { ...current, topics: withQueues.topics },
    withQueueSettings(current, wanted),
    scope,
  );
  const { changes, conflicts } = planManifest(current, complete, prune);
  // The import is dynamic, so that other commands need not load the brokers' validation rules.
  const { validatePlan } = await import('./plan-validation.ts');
  const existingTopics = [...(await admin.topics.list()), ...withQueues.topics].map(({ name }) => name);
  const problems = [...conflicts, ...validatePlan(wanted, changes, existingTopics, Date.now())];
  if (problems.length === 0) problems.push(...(await refusedChanges(admin, changes)));
  if (problems.length > 0) {
    throw new OperationError({ type: 'manifest-conflict' }, `nothing was changed: ${problems.join('; ')}`);
  }
  return changes;
}
