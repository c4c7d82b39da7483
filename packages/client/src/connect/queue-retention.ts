// Creates the topic of a queue so that it keeps unfinished jobs. If that cannot be set, the queue still works, and the process gets a warning.
import process from 'node:process';
import { RETENTION_GROUPS_CONFIG, retentionGroupsOf, TidemarkError } from '@tidemark/core';
import type { NewTopicSpec } from '../admin/admin-types.ts';
import { isDenied, type Provisioner } from './provisioner.ts';
import type { SharedClients } from './shared-clients.ts';

/** The cluster does not have the setting yet. */
const isUnsupported = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error === 'INVALID_CONFIG';

export async function ensureQueueTopic(provisioner: Provisioner, topic: NewTopicSpec): Promise<void> {
  // The default of the cluster may be compaction, which rejects jobs without a key.
  const configs = { ...topic.configs, 'cleanup.policy': 'delete' };
  try {
    const kept = { ...topic, configs: { ...configs, [RETENTION_GROUPS_CONFIG]: topic.name } };
    if (await provisioner.createTopic(kept)) return;
  } catch (error) {
    if (!isUnsupported(error)) throw error;
    await provisioner.ensureTopic({ ...topic, configs });
  }
  await keepUnfinishedJobs(provisioner, topic.name);
}

/** Returns a function for the topic ID of each added job. If the topic was deleted and created again, it has lost the setting. */
export function watchRecreation(
  { provisioner, onError }: Pick<SharedClients, 'onError' | 'provisioner'>,
  name: string,
): (topicId: string) => Promise<void> | undefined {
  let knownId: string | undefined;
  return (topicId) => {
    if (topicId === (knownId ??= topicId)) return undefined;
    knownId = topicId;
    return keepUnfinishedJobs(provisioner, name).catch((error: unknown) => {
      // The next job tries again.
      knownId = '';
      onError(error);
    });
  };
}

/** Adds the group of the queue to the setting of an existing topic. */
async function keepUnfinishedJobs(provisioner: Provisioner, name: string): Promise<void> {
  try {
    await provisioner.configure({ type: 'topic', name }, (own) => {
      const value = own.get(RETENTION_GROUPS_CONFIG);
      const groups = retentionGroupsOf(value);
      // An operator can switch it off with an empty list.
      if (value === '' || groups.includes(name)) return {};
      return { [RETENTION_GROUPS_CONFIG]: [...groups, name].join() };
    });
  } catch (error) {
    if (isUnsupported(error)) warn(name, error);
    else if (isDenied(error)) void warnUnlessKept(provisioner, name, error);
    else throw error;
  }
}

/** This request needs no permission beyond that to add or process jobs. */
async function warnUnlessKept({ admin }: Provisioner, name: string, cause: unknown): Promise<void> {
  // If it fails, so do the requests for jobs, which report the reason.
  const described = await admin.describeReplicas([name]).catch(() => undefined);
  const replica = described?.replicas.find(({ error }) => error === undefined);
  if (replica?.retentionGroups.every(({ groupId }) => groupId !== name) === true) warn(name, cause);
}

function warn(name: string, cause: unknown): void {
  const remedy = `tidemark topic alter ${name} --set ${RETENTION_GROUPS_CONFIG}=${name}`;
  const text = `retention can delete unfinished jobs of the queue ${name} until an operator runs: ${remedy} (${(cause as Error).message})`;
  process.emitWarning(text, 'TidemarkWarning');
}
