// Backups of the whole cluster in the object store, and their restore.

import { BackupManager } from '@tidemark/backup';
import { brokerConfigWith } from '@tidemark/config';
import { isFailure } from '@tidemark/core';
import { serveTieringProblems, type TieredStorageSettings, type TieringProblem } from '@tidemark/tiering';
import type { Feature, FeatureContext } from './feature.ts';
import type { JobServices } from './jobs.ts';
import type { ScheduleServices } from './schedules.ts';
import type { TieredStorageServices } from './tiered-storage.ts';
import type { TransactionServices } from './transactions.ts';

export interface BackupServices {
  readonly backups: BackupManager;
  /** What keeps this broker from using the object store, for uploads and for backups. */
  readonly storeProblems: () => Promise<readonly TieringProblem[]>;
}

export function openBackups(
  context: FeatureContext,
  settings: TieredStorageSettings,
  { remoteLogs, restores, watchedStore }: TieredStorageServices,
  { transactions }: TransactionServices,
  { scheduleForwarder }: ScheduleServices,
  { jobs }: JobServices,
): Feature<BackupServices> {
  const { calls, codecs, config, metadata, onError, replicas } = context;
  const backups = new BackupManager({
    ...restores.context,
    calls,
    codecs,
    config,
    settings,
    replicas,
    remoteLogs,
    transactions,
    scheduleForwarder,
    awaitedLogs: (logId) => {
      const log = jobs.ledLogs.find(logId);
      return isFailure(log) ? undefined : log.parents.awaitedLogs;
    },
    newProducerId: () => context.producerIds.next(),
    onError,
    cipher: context.backupCipher,
    intervalMs: () =>
      brokerConfigWith(config, metadata.image.brokerConfigs(''), new Map()).get(
        'log.remote.upload.interval.ms',
      ),
    onFatal: context.fatalIn('a backup'),
  });
  if (context.objectStore !== undefined) backups.start();
  const storeProblems = async () => [
    ...((await watchedStore?.problems()) ?? []),
    ...remoteLogs.problems(),
    ...backups.problems(),
  ];
  serveTieringProblems(calls, storeProblems);
  return { services: { backups, storeProblems }, close: () => backups.close() };
}
