// The features of a broker. To add one, write its module and list it here. Request handlers then find its
// services in their context.

import type { BrokerConfig } from '@tidemark/config';
import { defaultCoordinatorLimits } from '@tidemark/coordinators';
import { tieredStorageSettings } from '@tidemark/tiering';
import { openBackups, type BackupServices } from './backups.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { groupFeatureSettings, openGroups, type GroupServices } from './groups.ts';
import { jobFeatureSettings, openJobs, type JobServices } from './jobs.ts';
import { type NamespaceServices, openNamespaces } from './namespaces.ts';
import { openRecordIds, type RecordIdServices } from './record-ids.ts';
import { openSchedules, scheduleFeatureSettings, type ScheduleServices } from './schedules.ts';
import { openShareGroups, shareFeatureSettings, type ShareServices } from './share-groups.ts';
import { openTieredStorage, type TieredStorageServices } from './tiered-storage.ts';
import { openTransactions, transactionFeatureSettings, type TransactionServices } from './transactions.ts';

export type FeatureServices = GroupServices &
  TransactionServices &
  NamespaceServices &
  ShareServices &
  ScheduleServices &
  TieredStorageServices &
  BackupServices &
  RecordIdServices &
  JobServices;

export type FeatureSettings = Readonly<ReturnType<typeof featureSettings>>;

export function featureSettings(config: BrokerConfig) {
  const limits = {
    ...defaultCoordinatorLimits,
    appendLingerMs: config.get('group.coordinator.append.linger.ms'),
  };
  return {
    groups: groupFeatureSettings(config, limits),
    transactions: transactionFeatureSettings(config, limits),
    shares: shareFeatureSettings(config, limits),
    jobs: jobFeatureSettings(config),
    tiering: tieredStorageSettings(config),
    schedules: scheduleFeatureSettings(config, limits),
  };
}

export function openFeatures(context: FeatureContext, settings: FeatureSettings): Feature<FeatureServices> {
  const tiering = openTieredStorage(context, settings.tiering);
  const groups = openGroups(context, settings.groups);
  const transactions = openTransactions(context, settings.transactions, groups.services);
  const shares = openShareGroups(context, settings.shares, groups.services, transactions.services);
  const schedules = openSchedules(context, settings.schedules);
  const namespaces = openNamespaces(context, groups.services, transactions.services, schedules.services);
  const jobs = openJobs(context, settings.jobs, settings.shares, shares.services, schedules.services);
  const recordIds = openRecordIds(context);
  const backups = openBackups(
    context,
    settings.tiering,
    tiering.services,
    transactions.services,
    schedules.services,
    jobs.services,
  );
  return {
    services: {
      ...groups.services,
      ...transactions.services,
      ...namespaces.services,
      ...shares.services,
      ...schedules.services,
      ...jobs.services,
      ...recordIds.services,
      ...tiering.services,
      ...backups.services,
    },
    close: async () => {
      // Close the groups early, so that their pending requests end before the shutdown waits for other
      // features. A member can wait for a rebalance for longer than the shutdown's grace period.
      for (const feature of [
        backups,
        groups,
        tiering,
        jobs,
        recordIds,
        transactions,
        shares,
        schedules,
        namespaces,
      ])
        await feature.close();
    },
  };
}
