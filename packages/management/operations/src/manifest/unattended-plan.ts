// Plans a manifest that is applied without a review of the changes. It can be older than the cluster's state,
// as in a rollback.
import type { Admin } from '@tidemark/client/admin';
import { REMOTE_STORAGE_CONFIG } from '@tidemark/config';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { planSettingChange } from '../settings/settings.ts';
import { manifestChanges, topicConflicts } from './cluster-manifest.ts';
import type { ManifestAction, ManifestChange } from './manifest-change.ts';
import type { Manifest, TopicManifest } from './manifest.ts';

/**
 * Like `manifestChanges`, but the number of partitions is a minimum. A topic that is not in `allowDataLoss`
 * keeps all of its settings if one of the changes can lose records. `withheld` describes these changes.
 */
export async function unattendedChanges(
  admin: Admin,
  wanted: Manifest,
  { prune, allowDataLoss }: { readonly prune: boolean; readonly allowDataLoss: readonly string[] },
): Promise<{ readonly changes: readonly ManifestChange[]; readonly withheld: readonly string[] }> {
  const counts = await partitionCounts(admin);
  const changes = await manifestChanges(admin, withAtLeast(counts, wanted), { prune });
  // The topics of a new queue get their settings after they are created, and have no records to lose.
  const allowed = [
    ...allowDataLoss,
    ...wanted.topics.map(({ name }) => name).filter((name) => !counts.has(name)),
  ];
  const risks = new Map<ManifestAction, readonly string[]>();
  for (const { action } of changes) {
    if (!risks.has(action)) risks.set(action, await risksOf(admin, action, allowed));
  }
  return {
    changes: changes.filter(({ action }) => risks.get(action)!.length === 0),
    withheld: [...risks.values()].flat(),
  };
}

/**
 * Describes the topics and queues that `unattendedChanges` would refuse, whatever else changes in the cluster
 * before it runs.
 */
export async function unattendedConflicts(admin: Admin, wanted: Manifest): Promise<readonly string[]> {
  return topicConflicts(admin, withAtLeast(await partitionCounts(admin), wanted));
}

const partitionCounts = async (admin: Admin): Promise<ReadonlyMap<string, number>> =>
  new Map((await describeLatestTopics(admin)).map(({ name, partitions }) => [name, partitions.length]));

/** Raises the partitions of each topic and queue to its entry in `counts`. */
function withAtLeast(counts: ReadonlyMap<string, number>, wanted: Manifest): Manifest {
  const atLeast = <T extends TopicManifest>(each: T): T =>
    each.partitions === undefined
      ? each
      : { ...each, partitions: Math.max(each.partitions, counts.get(each.name) ?? 0) };
  return { ...wanted, topics: wanted.topics.map(atLeast), queues: (wanted.queues ?? []).map(atLeast) };
}

/**
 * Describes the changes that shorten the retention of a tiered topic only because the manifest lacks a
 * setting. A restore adds such settings, so that the defaults of its cluster delete nothing.
 */
export async function omittedRetention(
  admin: Admin,
  changes: readonly ManifestChange[],
): Promise<readonly string[]> {
  const risks: string[] = [];
  for (const action of new Set(changes.map((change) => change.action))) {
    if (action.type !== 'alterConfigs' || action.alteration.resource.type !== 'topic') continue;
    const { alteration } = action;
    const removed = Object.entries(alteration.changes).filter(
      ([name, value]) => value === null && name.startsWith('retention.'),
    );
    if (removed.length === 0) continue;
    const [described] = await admin.configs.describeMany([alteration.resource], [REMOTE_STORAGE_CONFIG]);
    if (described!.entries[0]?.value !== 'true') continue;
    risks.push(
      ...(await risksOf(
        admin,
        { ...action, alteration: { ...alteration, changes: Object.fromEntries(removed) } },
        [],
      )),
    );
  }
  return risks;
}

async function risksOf(
  admin: Admin,
  action: ManifestAction,
  allowed: readonly string[],
): Promise<readonly string[]> {
  if (action.type !== 'alterConfigs') return [];
  const { type, name } = action.alteration.resource;
  if (type !== 'topic' || allowed.includes(name)) return [];
  const risks: string[] = [];
  for (const [setting, value] of Object.entries(action.alteration.changes)) {
    const { before, after, warning } = await planSettingChange(
      admin,
      { type, name },
      setting,
      typeof value === 'string' ? value : undefined,
    );
    if (warning !== undefined) risks.push(`topic ${name} ${setting}: ${before} -> ${after}. ${warning}`);
  }
  return risks;
}
