// Carries out a plan.
import type { Admin } from '@tidemark/client/admin';
import { toRecurringRecord } from './cron-entry.ts';
import type { ManifestAction, ManifestChange } from './manifest-change.ts';

const NO_RECORD = { type: 'headers', selector: 'FALSE' } as const;

/** Calls `onApplied` after each change. After a partial failure, `manifestChanges` returns the changes that are left. */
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

async function applyAction(admin: Admin, action: ManifestAction): Promise<void> {
  const { security } = admin;
  switch (action.type) {
    case 'createNamespace':
      return admin.namespaces.create(action.name, action.options);
    case 'alterNamespace':
      return admin.namespaces.alter(action.name, action.changes);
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
