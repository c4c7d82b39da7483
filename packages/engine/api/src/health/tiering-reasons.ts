// Reports problems with the object store, backups and restores.

import { counted, MAX_NAMED, named, type HealthInputs, type HealthReason } from './health-reason.ts';

const BACKUP_STATUS = 'tidemark backup status';

const TIERING_REASONS = [
  {
    activity: 'access',
    what: 'unusable-bucket',
    summary: () => 'the bucket cannot be used',
    remedy:
      'check the object store, the access key and its permissions, and the settings remote.log.storage.*; until then, backups, uploads and reads from the bucket can fail (docs/operations/tiered-storage.md)',
    command: BACKUP_STATUS,
  },
  {
    activity: 'ownership',
    what: 'doubtful-objects',
    summary: () => 'the bucket has objects that another cluster may need',
    remedy:
      'make sure that no copy of this cluster uses the bucket; until the conflict is resolved, these objects are not deleted (docs/operations/restore.md)',
    command: 'tidemark objects list-doubtful',
  },
  {
    activity: 'inventory',
    what: 'missing-objects',
    summary: (count: number) => `objects of ${counted(count, 'partition')} have disappeared from the bucket`,
    remedy:
      'find out what deletes them, such as a lifecycle rule; brokers upload the records again that are still on their disks (docs/operations/tiered-storage.md)',
  },
  {
    activity: 'upload',
    what: 'overdue-uploads',
    summary: (count: number) => `${counted(count, 'partition')} with overdue uploads`,
    remedy:
      'check the object store, the settings remote.log.storage.* and the upload quota; until then, records stay on the disks and can fill them',
  },
  {
    activity: 'backup',
    what: 'overdue-backup',
    summary: () => 'the backup of the cluster is overdue',
    remedy:
      'check the object store, the upload quota and the links between the nodes; until then, a restore uses the previous backup',
    command: BACKUP_STATUS,
  },
  {
    activity: 'held-back',
    what: 'held-back-backup',
    summary: (count: number) => `offline partitions hold back ${counted(count, 'part')} of the backup`,
    remedy:
      'bring the partition back, or exclude its topic with backup.enable=false; all other parts are still backed up. If it is back already, wait for the backup that follows within 30 s',
    command: BACKUP_STATUS,
  },
  {
    activity: 'omission',
    what: 'records-not-backed-up',
    summary: (count: number) => `backups lack the records of ${counted(count, 'topic')}`,
    remedy:
      'set remote.log.copy.disable=false, or exclude the topic with backup.enable=false. A new backup replaces damaged objects',
    command: BACKUP_STATUS,
  },
  {
    activity: 'credentials',
    what: 'users-not-backed-up',
    summary: () => 'backups leave out the passwords of users',
    remedy: 'set remote.backup.secret on all brokers, and keep a copy of it outside of the cluster',
    command: BACKUP_STATUS,
  },
  {
    activity: 'restore',
    what: 'awaited-restore',
    summary: () => 'no topic can be created, and Kafka clients are disconnected',
    remedy: 'restore the cluster (docs/operations/restore.md)',
    command: 'tidemark restore',
  },
  {
    activity: 'read',
    what: 'failed-remote-reads',
    summary: () => 'reads from the object store have failed in the last minute',
    remedy:
      'check the object store; consumers continue when it is back. Only a missing or damaged object needs a repair (docs/operations/tiered-storage.md)',
  },
  {
    activity: 'deletion',
    what: 'failed-remote-deletions',
    summary: () => 'objects that are no longer needed cannot be deleted',
    remedy: 'check the object store, and the permissions to list and delete objects; brokers keep retrying',
  },
] as const;

/**
 * Returns the problems with the object store and backups. All are warnings rather than critical, because
 * writes and local reads continue.
 */
export function tieringReasons({ tiering = [] }: HealthInputs): HealthReason[] {
  return TIERING_REASONS.flatMap(({ activity, summary, ...reason }) => {
    const reports = tiering.filter((each) => each.activity === activity);
    const [first] = reports;
    if (first === undefined) return [];
    const count = reports.reduce((sum, each) => sum + each.count, 0);
    const brokers = named(
      reports.slice(0, MAX_NAMED).map(({ brokerId }) => String(brokerId)),
      reports.length,
    );
    const describe = first.topic === '' ? 'tidemark cluster info' : `tidemark topic describe ${first.topic}`;
    return {
      severity: 'warning',
      ...reason,
      detail: `${summary(count)} on ${reports.length === 1 ? 'broker' : 'brokers'} ${brokers}: ${first.cause}`,
      command: 'command' in reason ? reason.command : describe,
    };
  });
}

export function restoreReasons({ image: { clusterRestore } }: HealthInputs): HealthReason[] {
  if (clusterRestore?.isRunning !== true) return [];
  return [
    {
      severity: 'critical',
      what: 'unfinished-restore',
      detail: `groups, transactions, queues and schedules wait for the restore of ${clusterRestore.prefix}`,
      remedy: 'if the restore was interrupted, run it again',
      command: `tidemark restore --from-cluster=${clusterRestore.prefix.split('/')[0]}`,
    },
  ];
}
