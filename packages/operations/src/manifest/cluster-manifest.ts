// Exports the topics, ACLs and quotas of a cluster as a manifest, and makes a cluster match one.
import type { Admin } from '@tidemark/client';
import { replicationFactorOf } from '../moves/reassignment-plan.ts';
import { isMoveSetting } from '../moves/reassignment-throttle.ts';
import { OperationError } from '../operation-error.ts';
import { planManifest, type ManifestChange } from './manifest-plan.ts';
import type { Manifest, TopicManifest } from './manifest.ts';

/** Returns the named topics, or all except internal ones. */
async function topicsOf(
  admin: Admin,
  names: readonly string[] | undefined,
): Promise<readonly TopicManifest[]> {
  const known = await admin.listTopics();
  const chosen = known
    .filter(({ name, internal }) => names?.includes(name) ?? !internal)
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  if (chosen.length === 0) return [];
  const described = await admin.describeConfigs(chosen.map(({ name }) => ({ type: 'topic', name })));
  return chosen.map(({ name, partitions }, index) => {
    const { entries, error } = described[index]!;
    if (error !== undefined) throw error;
    const own = entries.filter(({ source }) => source === 'dynamic-topic');
    return {
      name,
      partitions: partitions.length,
      replicas: replicationFactorOf(partitions),
      configs: Object.fromEntries(own.map((entry) => [entry.name, entry.value])),
    };
  });
}

function withoutMoves({ configs = {}, ...topic }: TopicManifest): TopicManifest {
  return {
    ...topic,
    configs: Object.fromEntries(Object.entries(configs).filter(([name]) => !isMoveSetting(name))),
  };
}

/** Without names, all topics except internal ones, with the ACLs and quotas. */
export async function clusterManifest(admin: Admin, names: readonly string[]): Promise<Manifest> {
  const topics = (await topicsOf(admin, names.length === 0 ? undefined : names)).map(withoutMoves);
  const missing = names.find((name) => !topics.some((topic) => topic.name === name));
  if (missing !== undefined) {
    throw new OperationError({ type: 'unknown-topic' }, `topic ${missing} does not exist`);
  }
  if (names.length > 0) return { topics };
  const { security } = admin;
  return { topics, acls: await security.describeAcls(), quotas: await security.describeQuotas() };
}

/** Throws if one of the changes is impossible. With `prune`, ACLs and quotas that are not in `wanted` are removed. */
export async function manifestChanges(
  admin: Admin,
  wanted: Manifest,
  { prune }: { readonly prune: boolean },
): Promise<readonly ManifestChange[]> {
  const { security } = admin;
  const current: Manifest = {
    topics: await topicsOf(
      admin,
      wanted.topics.map(({ name }) => name),
    ),
    ...(wanted.acls === undefined ? {} : { acls: await security.describeAcls() }),
    ...(wanted.quotas === undefined ? {} : { quotas: await security.describeQuotas() }),
  };
  const { changes, conflicts } = planManifest(current, wanted, prune);
  if (conflicts.length > 0) {
    throw new OperationError({ type: 'manifest-conflict' }, `nothing was changed: ${conflicts.join('; ')}`);
  }
  return changes;
}

/** After a partial failure, `manifestChanges` returns the changes that are left. */
export async function applyChange(admin: Admin, { action }: ManifestChange): Promise<void> {
  const { security } = admin;
  switch (action.type) {
    case 'createTopic':
      await admin.createTopic(action.topic);
      return;
    case 'addPartitions': {
      const [result] = await admin.createPartitions([action]);
      if (result?.error !== undefined) throw result.error;
      return;
    }
    case 'alterTopic': {
      const resource = { type: 'topic', name: action.name } as const;
      const [result] = await admin.alterConfigs([{ resource, changes: { [action.config]: action.value } }]);
      if (result?.error !== undefined) throw result.error;
      return;
    }
    case 'createAcl':
      await security.createAcls([action.acl]);
      return;
    case 'deleteAcl':
      await security.deleteAcls(action.acl);
      return;
    case 'alterQuota':
      return security.alterQuotas(action.target, { [action.name]: action.value });
  }
}
