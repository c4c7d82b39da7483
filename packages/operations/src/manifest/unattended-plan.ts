// Plans a manifest that is applied without a review of the changes. It can be older than the cluster's state, as in a rollback.
import type { Admin } from '@tidemark/client';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { planSettingChange } from '../settings/settings.ts';
import { manifestChanges } from './cluster-manifest.ts';
import type { ManifestAction, ManifestChange } from './manifest-change.ts';
import type { Manifest } from './manifest.ts';

/**
 * Like `manifestChanges`, but the number of partitions is a minimum. A topic that is not in `allowDataLoss` keeps all of its settings if one of
 * the changes can lose records. `withheld` describes these changes.
 */
export async function unattendedChanges(
  admin: Admin,
  wanted: Manifest,
  { prune, allowDataLoss }: { readonly prune: boolean; readonly allowDataLoss: readonly string[] },
): Promise<{ readonly changes: readonly ManifestChange[]; readonly withheld: readonly string[] }> {
  const counts = new Map(
    (await describeLatestTopics(admin)).map(({ name, partitions }) => [name, partitions.length]),
  );
  const topics = wanted.topics.map((topic) =>
    topic.partitions === undefined
      ? topic
      : { ...topic, partitions: Math.max(topic.partitions, counts.get(topic.name) ?? 0) },
  );
  const changes = await manifestChanges(admin, { ...wanted, topics }, { prune });
  const risks = new Map<ManifestAction, readonly string[]>();
  for (const { action } of changes) {
    if (!risks.has(action)) risks.set(action, await risksOf(admin, action, allowDataLoss));
  }
  return {
    changes: changes.filter(({ action }) => risks.get(action)!.length === 0),
    withheld: [...risks.values()].flat(),
  };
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
