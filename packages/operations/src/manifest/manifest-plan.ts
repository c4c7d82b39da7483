// Computes the changes that make a cluster match a manifest. Pure: the same cluster and file result in the same plan. If the cluster
// already matches, the plan is empty.
import type { AclEntry, NewTopicSpec, QuotaDescription } from '@tidemark/client';
import { isMoveSetting } from '../moves/reassignment-throttle.ts';
import { formatAcl } from './acl-entry.ts';
import { formatQuotaTarget, type Manifest, type TopicManifest } from './manifest.ts';

/** One change in a plan. `remove` deletes an ACL or quota, or resets a topic setting. */
export interface ManifestChange {
  readonly kind: 'add' | 'change' | 'remove';
  /** The line printed by `apply`, without its sign. */
  readonly text: string;
  readonly action: ManifestAction;
}

export type ManifestAction =
  | { readonly type: 'createTopic'; readonly topic: NewTopicSpec }
  | { readonly type: 'addPartitions'; readonly name: string; readonly totalCount: number }
  | {
      readonly type: 'alterTopic';
      readonly name: string;
      readonly config: string;
      /** Null resets the setting to the cluster's value. */
      readonly value: string | null;
    }
  | { readonly type: 'createAcl' | 'deleteAcl'; readonly acl: AclEntry }
  | {
      readonly type: 'alterQuota';
      readonly target: Pick<QuotaDescription, 'user' | 'clientId' | 'ip'>;
      readonly name: string;
      readonly value: number | undefined;
    };

export interface ManifestPlan {
  readonly changes: readonly ManifestChange[];
  /** Requested changes that `apply` cannot make. If there are any, nothing is applied. */
  readonly conflicts: readonly string[];
}

/** `current` must contain all existing topics of `wanted`. With `prune`, ACLs and quotas that are not in the file are removed. */
export function planManifest(current: Manifest, wanted: Manifest, prune: boolean): ManifestPlan {
  const conflicts: string[] = [];
  const existing = new Map(current.topics.map((topic) => [topic.name, topic]));
  const changes = [
    ...wanted.topics.flatMap((topic) => {
      const now = existing.get(topic.name);
      return now === undefined ? [creation(topic)] : alterations(now, topic, conflicts);
    }),
    ...(wanted.acls === undefined ? [] : aclChanges(current.acls ?? [], wanted.acls, prune)),
    ...(wanted.quotas === undefined ? [] : quotaChanges(current.quotas ?? [], wanted.quotas, prune)),
  ];
  return { changes, conflicts };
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
      `topic ${name} has ${now.replicas!} replicas, not ${replicas}: change them with \`tidemark reassign\`, which moves data`,
    );
  }
  return wanted.configs === undefined ? changes : [...changes, ...configChanges(name, now, wanted.configs)];
}

function configChanges(
  name: string,
  { configs: now = {} }: TopicManifest,
  wanted: Readonly<Record<string, string>>,
): ManifestChange[] {
  const kept = Object.keys(now).filter((config) => !isMoveSetting(config));
  const names = [...new Set([...kept, ...Object.keys(wanted)])].sort();
  return names
    .filter((config) => now[config] !== wanted[config])
    .map((config) => {
      const value = wanted[config] ?? null;
      return {
        kind: now[config] === undefined ? 'add' : value === null ? 'remove' : 'change',
        text: `topic ${name} ${config}: ${now[config] ?? '(default)'} -> ${value ?? '(default)'}`,
        action: { type: 'alterTopic', name, config, value },
      };
    });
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
