// Computes the changes that make a cluster match a manifest. Pure: the same cluster and file result in the
// same plan. If the cluster already matches, the plan is empty.
import type { AclEntry, QuotaDescription } from '@tidemark/client/admin';
import { UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import { formatAcl } from './acl-entry.ts';
import { bindingChanges, withQueueRetention } from './binding-plan.ts';
import { configChanges } from './config-plan.ts';
import { formatCronTarget } from './cron-entry.ts';
import { cronChanges } from './cron-plan.ts';
import type { ManifestChange } from './manifest-change.ts';
import { formatQuotaTarget, type Manifest, type TopicManifest } from './manifest.ts';
import { namespaceChanges } from './namespace-plan.ts';
import { afterQueueChanges, queueChanges } from './queue-plan.ts';

export interface ManifestPlan {
  readonly changes: readonly ManifestChange[];
  /** Requested changes that `apply` cannot make. If there are any, nothing is applied. */
  readonly conflicts: readonly string[];
}

/** The topics that a manifest lists or refers to. */
export const topicsNamedBy = ({
  topics,
  queues = [],
  bindings = [],
  cron = [],
}: Manifest): ReadonlySet<string> =>
  new Set([
    ...[...queues, ...topics].map(({ name }) => name),
    ...[...bindings, ...cron].map(({ topic }) => topic),
  ]);

/**
 * `current` must contain the existing queues, and the topics and groups that `wanted` names. With `prune`,
 * its bindings, cron entries, ACLs and quotas that are not in the file are removed. Queues and topics precede
 * the settings that name them. Bindings precede the settings that reject unroutable records, and the cron
 * entries whose records they route. Partitions are added first, because a bound queue forbids that.
 */
export function planManifest(before: Manifest, wanted: Manifest, prune: boolean): ManifestPlan {
  const current = afterQueueChanges(before, wanted);
  const conflicts = missingTargets(current, wanted);
  const topics = new Map(current.topics.map((topic) => [topic.name, topic]));
  const groups = new Map(current.groups?.map(({ name, configs }) => [name, configs]));
  const wantedTopics = withQueueRetention(current, wanted);
  const namespaces = new Map(current.namespaces?.map((namespace) => [namespace.name, namespace]));
  const altered = wantedTopics.flatMap((topic) => {
    const now = topics.get(topic.name);
    return now === undefined ? [] : alterations(now, topic, conflicts);
  });
  const existing = new Set(before.topics.map(({ name }) => name));
  const widensExisting = ({ action }: ManifestChange): boolean =>
    action.type === 'addPartitions' && existing.has(action.name);
  const changes = [
    ...(wanted.namespaces ?? []).flatMap((each) => namespaceChanges(namespaces.get(each.name), each, prune)),
    ...altered.filter(widensExisting),
    ...queueChanges(before, wanted, conflicts),
    ...inCreationOrder(wantedTopics.filter(({ name }) => !topics.has(name))).map(creation),
    ...(wanted.bindings === undefined ? [] : bindingChanges(current.bindings ?? [], wanted.bindings, prune)),
    ...altered.filter((change) => !widensExisting(change)),
    ...(wanted.groups ?? []).flatMap(({ name, configs }) =>
      configChanges({ type: 'group', name }, groups.get(name), configs),
    ),
    ...(wanted.cron === undefined ? [] : cronChanges(current.cron ?? [], wanted.cron, prune)),
    ...(wanted.acls === undefined ? [] : aclChanges(current.acls ?? [], wanted.acls, prune)),
    ...(wanted.quotas === undefined ? [] : quotaChanges(current.quotas ?? [], wanted.quotas, prune)),
  ];
  return { changes, conflicts };
}

function missingTargets(current: Manifest, wanted: Manifest): string[] {
  const counts = new Map<string, number | undefined>();
  for (const { name, partitions } of [...current.topics, ...wanted.topics])
    counts.set(name, partitions ?? counts.get(name));
  return [
    ...[...topicsNamedBy(wanted)]
      .filter((name) => !counts.has(name))
      .map((name) => `topic ${name} does not exist: add it to the topics of the file`),
    ...(wanted.cron ?? [])
      .filter(({ topic, partition }) => partition >= (counts.get(topic) ?? Infinity))
      .map((entry) => `cron ${formatCronTarget(entry)} needs a partition below ${counts.get(entry.topic)!}`),
  ];
}

/** Orders the topics so that each is created after the topic that receives its unroutable records. */
function inCreationOrder(topics: readonly TopicManifest[]): readonly TopicManifest[] {
  const pending = new Map(topics.map((topic) => [topic.name, topic]));
  return topics.flatMap(({ name }) => {
    const chain: TopicManifest[] = [];
    for (let next = pending.get(name); next !== undefined;) {
      pending.delete(next.name);
      chain.push(next);
      next = pending.get(next.configs?.[UNROUTABLE_TOPIC_CONFIG] ?? '');
    }
    return chain.reverse();
  });
}

function creation({ name, partitions, replicas, configs = {} }: TopicManifest): ManifestChange {
  const details = [
    partitions === undefined ? '' : `partitions=${partitions}`,
    replicas === undefined ? '' : `replicas=${replicas}`,
    ...Object.entries(configs).map(([config, value]) => `${config}=${value}`),
  ].filter((detail) => detail !== '');
  return {
    kind: 'add',
    text: ['topic', name, ...details].join(' '),
    action: { type: 'createTopic', topic: { name, partitions, replicationFactor: replicas, configs } },
  };
}

function alterations(now: TopicManifest, wanted: TopicManifest, conflicts: string[]): ManifestChange[] {
  const { name } = wanted;
  const changes: ManifestChange[] = [];
  const { partitions = now.partitions!, replicas = now.replicas! } = wanted;
  if (partitions < now.partitions!) {
    conflicts.push(
      `topic ${name} has ${now.partitions!} partitions and cannot be reduced to ${partitions}: create another topic and copy the records`,
    );
  } else if (partitions > now.partitions!) {
    changes.push({
      kind: 'change',
      text: `topic ${name} partitions: ${now.partitions!} -> ${partitions}`,
      action: { type: 'addPartitions', name, totalCount: partitions },
    });
  }
  if (replicas !== now.replicas!) {
    conflicts.push(
      `topic ${name} has ${now.replicas!} replicas, not ${replicas}: change them with \`tidemark topic alter ${name} -r ${replicas}\`, which moves data`,
    );
  }
  return [...changes, ...configChanges({ type: 'topic', name }, now.configs, wanted.configs)];
}

function aclChanges(
  current: readonly AclEntry[],
  wanted: readonly AclEntry[],
  prune: boolean,
): ManifestChange[] {
  const keyed = (acls: readonly AclEntry[]): Map<string, AclEntry> =>
    new Map(acls.map((acl) => [`${acl.patternType} ${formatAcl(acl)}`, acl]));
  const [now, then] = [keyed(current), keyed(wanted)];
  const added = [...then].filter(([key]) => !now.has(key));
  const removed = prune ? [...now].filter(([key]) => !then.has(key)) : [];
  return [
    ...added.map(([, acl]): ManifestChange => ({
      kind: 'add',
      text: `acl ${formatAcl(acl)}`,
      action: { type: 'createAcl', acl },
    })),
    ...removed.map(([, acl]): ManifestChange => ({
      kind: 'remove',
      text: `acl ${formatAcl(acl)}`,
      action: { type: 'deleteAcl', acl },
    })),
  ];
}

function quotaChanges(
  current: readonly QuotaDescription[],
  wanted: readonly QuotaDescription[],
  prune: boolean,
): ManifestChange[] {
  const now = new Map(current.map((quota) => [formatQuotaTarget(quota), quota]));
  const then = new Map(wanted.map((quota) => [formatQuotaTarget(quota), quota]));
  const targets = [
    ...then.values(),
    ...(prune ? current.filter((quota) => !then.has(formatQuotaTarget(quota))) : []),
  ];
  return targets.flatMap((target) => {
    const label = formatQuotaTarget(target);
    const [before, after] = [now.get(label)?.values ?? {}, then.get(label)?.values ?? {}];
    const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort();
    return names
      .filter((name) => before[name] !== after[name])
      .map((name): ManifestChange => {
        const value = after[name];
        const { user, clientId, ip } = target;
        return {
          kind: before[name] === undefined ? 'add' : value === undefined ? 'remove' : 'change',
          text: `quota ${label} ${name}: ${before[name] ?? '(none)'} -> ${value ?? '(none)'}`,
          action: { type: 'alterQuota', target: { user, clientId, ip }, name, value },
        };
      });
  });
}
