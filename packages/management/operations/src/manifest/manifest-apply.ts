// Carries out a plan.
import type { Admin } from '@tidemark/client/admin';
import { deadLetterTopicName, namespacePart, TidemarkError } from '@tidemark/core';
import { toRecurringRecord } from './cron-entry.ts';
import type { ManifestAction, ManifestChange } from './manifest-change.ts';

const NO_RECORD = { type: 'headers', selector: 'FALSE' } as const;

/**
 * Calls `onApplied` after each change. After a partial failure, `manifestChanges` returns the changes that
 * are left.
 */
export async function applyChanges(
  admin: Admin,
  changes: readonly ManifestChange[],
  onApplied: () => void,
): Promise<void> {
  for (const [at, { action }] of changes.entries()) {
    if (action !== changes[at - 1]?.action) await applyAction(admin, action);
    onApplied();
  }
}

/**
 * Asks the brokers about the changes of queues and partition counts. Returns one line for each rejection. The
 * brokers still apply the old limits of a namespace, so a POLICY_VIOLATION does not count in a namespace
 * whose limits the plan changes first.
 */
export async function refusedChanges(
  admin: Admin,
  changes: readonly ManifestChange[],
): Promise<readonly string[]> {
  const only = { validateOnly: true };
  const rejections: string[] = [];
  const newTopics = new Set<string>();
  const withNewLimits = new Set<string>();
  for (const action of new Set(changes.map((change) => change.action))) {
    if (action.type === 'alterNamespace' && Object.keys(action.changes.limits ?? {}).length > 0)
      withNewLimits.add(action.name);
    try {
      if (action.type === 'createQueue') {
        newTopics.add(deadLetterTopicName(action.name));
        await admin.queues.create(action.name, action.options, { ...only, adopt: action.adopt });
      } else if (action.type === 'alterQueue') await admin.queues.alter(action.name, action.options, only);
      else if (action.type === 'addPartitions' && !newTopics.has(action.name))
        await admin.topics.createPartitions(action, only);
    } catch (error) {
      if (!(error instanceof TidemarkError && /^(INVALID_|POLICY_)/.test(error.error) && 'name' in action))
        throw error;
      if (error.error === 'POLICY_VIOLATION' && withNewLimits.has(namespacePart(action.name))) continue;
      rejections.push(
        `${action.type === 'addPartitions' ? 'topic' : 'queue'} ${action.name}: ${error.message}`,
      );
    }
  }
  return rejections;
}

async function applyAction(admin: Admin, action: ManifestAction): Promise<void> {
  const { security } = admin;
  switch (action.type) {
    case 'createNamespace':
      return admin.namespaces.create(action.name, action.options);
    case 'alterNamespace':
      return admin.namespaces.alter(action.name, action.changes);
    case 'createQueue':
      return admin.queues.create(action.name, action.options, { adopt: action.adopt });
    case 'alterQueue':
      return admin.queues.alter(action.name, action.options);
    case 'createTopic':
      await admin.topics.create(action.topic);
      return;
    case 'addPartitions': {
      await admin.topics.createPartitions(action);
      return;
    }
    case 'alterConfigs': {
      await admin.configs.alter(action.alteration);
      return;
    }
    case 'bind':
      await admin.groups.bind(action.group, action.topic, action.bindings);
      return;
    case 'unbind':
      await admin.groups.unbind(action.group, action.topic, action.bindings);
      return;
    case 'bindToNothing':
      await admin.groups.bind(action.group, action.topic, NO_RECORD);
      await admin.groups.unbind(action.group, action.topic, NO_RECORD);
      return;
    case 'putCron':
      await admin.schedules.putRecurring(toRecurringRecord(action.entry));
      return;
    case 'removeCron':
      await admin.schedules.cancelRecurring(action.entry, action.entry.name);
      return;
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
