// Implements `tidemark restore`: first the backup of the cluster, then the stored topics that it lacks. A
// topic that fails does not stop the others.
import type { Admin, ClusterRestoreOptions, RestoredCluster, RestoreOptions } from '@tidemark/client/admin';
import { parseQueueTopicName, TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { parseKeyValues, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure, type ExitCode } from '../../exit.ts';
import { prunedText, waitReporter } from '../cluster/backup.ts';
import { confirm } from '../confirmation.ts';
import { renderRestore, type RestoreRow } from './restore-view.ts';
import { clusterReport } from './restored-cluster-view.ts';

export interface RestoreCommandOptions extends Omit<
  RestoreOptions,
  'acceptedLosses' | 'configs' | 'sourceCluster' | 'validateOnly'
> {
  readonly fromCluster?: string;
  readonly backup?: string;
  readonly topicsOnly?: boolean;
  readonly topicConfig?: readonly string[];
  readonly acceptLoss?: readonly string[];
  readonly dryRun?: boolean;
}

/**
 * The result of restoring the cluster's backup. `cluster` is set if a backup was used. If the command tried
 * but could not use a backup, `note` explains why.
 */
interface ClusterStep {
  readonly cluster?: RestoredCluster;
  readonly note?: string;
}

const CONCURRENT_TOPICS = 4;

export async function restore(
  context: CommandContext,
  names: readonly string[],
  options: RestoreCommandOptions,
): Promise<ExitCode> {
  const { dryRun = false, detach = false, takeOver = false } = options;
  if ((options.as ?? options.generation) !== undefined && names.length !== 1)
    throw usageFailure('--as and --generation need exactly one topic');
  if (options.acceptLoss !== undefined && !takeOver) throw usageFailure('--accept-loss needs --take-over');
  const isSelection = names.length > 0;
  if (options.backup !== undefined && options.generation !== undefined)
    throw usageFailure('--generation selects a tiered topic and --backup any other, so use only one of them');
  const configs = parseKeyValues(options.topicConfig ?? []);
  return withAdmin(context.cluster, async (admin) => {
    const {
      sourceCluster,
      topics: tiered,
      backedUpTopics,
    } = await admin.topics.listStored(
      detach ? (await admin.cluster.describe()).clusterId : options.fromCluster,
    );
    if (!dryRun && takeOver)
      await confirm(
        context,
        `Take over the objects of cluster ${sourceCluster}${isSelection || options.topicsOnly === true ? '' : ', and delete its backups'}? If it runs again, it cannot upload or read them.`,
      );
    if (!dryRun && detach)
      await confirm(
        context,
        'Detach outdated topics from their objects? They keep their records, and upload below a new prefix.',
      );

    const request = {
      ...options,
      sourceCluster,
      configs,
      acceptedLosses: options.acceptLoss,
      validateOnly: dryRun,
    };
    const { cluster, note }: ClusterStep =
      isSelection || detach || options.topicsOnly === true ? {} : await restoreCluster(admin, request);
    const stored =
      cluster !== undefined || detach ? tiered : [...new Set([...tiered, ...backedUpTopics])].sort();
    const wanted = isSelection ? [...new Set(names)] : remainingTopics(stored, cluster, takeOver && !dryRun);
    const skipped = isSelection || detach ? new Set<string>() : await missingEventLogs(admin, stored);
    // After a cluster restore, repeated jobs need no consent. If a queue is not in the backup, all its jobs
    // are newer than the backup, and jobs that finished after the backup always run again.
    const allowRepeatedJobs = cluster?.contents !== undefined || options.allowRepeatedJobs;
    const generation = (name: string): string | undefined =>
      options.generation ?? (isSelection || !tiered.includes(name) ? options.backup : undefined);
    const rows: RestoreRow[] = [];
    for (let at = 0; at < wanted.length && !context.interruption.signal.aborted; at += CONCURRENT_TOPICS) {
      const batch = wanted.slice(at, at + CONCURRENT_TOPICS);
      const restoring = batch.map(async (name) =>
        skipped.has(name)
          ? unchanged(name, name, 'skipped', EVENT_LOG_NOTE)
          : restoreOne(admin, name, { ...request, allowRepeatedJobs, generation: generation(name) }),
      );
      rows.push(...(await Promise.all(restoring)));
    }
    const results = new Set(rows.map(({ result }) => result));
    const hasFailed = results.has('failed') || results.has('incomplete') || cluster?.result === 'incomplete';
    // The source's backups are deleted last, because restoring the topics reads them.
    const isDone = cluster !== undefined && !hasFailed && rows.length === wanted.length;
    const sourceBackups =
      takeOver && !dryRun && isDone ? await pruneSource(context, admin, request) : undefined;
    const report = renderRestore(
      context.output ?? 'table',
      {
        sourceCluster,
        dryRun,
        cluster: cluster && clusterReport(cluster, Date.now()),
        note,
        topics: rows,
        sourceBackups,
      },
      { isSelection, detach, takeOver, hasTieredTopics: tiered.length > 0 },
    );
    await writeWithBackpressure(context.io.stdout, report);
    if (rows.length < wanted.length)
      throw new CommandFailure(`interrupted after ${rows.length} of ${wanted.length} topics`, {
        hint: 'run the command again',
      });
    if (hasFailed) return exitCodes.failure;
    // After a cluster restore, the result `exists` is not a failure. It occurs if a topic became tiered only
    // after the backup, or if the restored cluster has a new topic with that name.
    if (cluster !== undefined) return exitCodes.ok;
    if (results.has('exists') && !detach) return exitCodes.failure;
    // Unless the user named topics, individual `not-found` results are tolerated, because the folder of a
    // deleted topic can remain in the bucket.
    const isMissing = isSelection
      ? results.has('not-found')
      : rows.every(({ result }) => result === 'not-found');
    return isMissing ? exitCodes.notFound : exitCodes.ok;
  });
}

async function restoreCluster(admin: Admin, options: ClusterRestoreOptions): Promise<ClusterStep> {
  try {
    const cluster = await admin.cluster.restore(options);
    if (cluster.result !== 'no-backup') return { cluster };
    return {
      note: `The bucket has no backup of cluster ${options.sourceCluster} that this cluster can restore, so only tiered topics are restored.`,
    };
  } catch (error) {
    if (
      options.validateOnly !== true ||
      !(error instanceof TidemarkError) ||
      error.error !== 'POLICY_VIOLATION'
    )
      throw error;
    return { note: `${error.message}\nThis report is that of --topics-only.` };
  }
}

/**
 * Deletes the source cluster's backups, and returns the text for the report. An error from the cluster does
 * not fail the take-over, because leftover backups only take space.
 */
async function pruneSource(context: CommandContext, admin: Admin, options: RestoreOptions): Promise<string> {
  try {
    return prunedText(await admin.backups.prune({ ...options, onWaiting: waitReporter(context) }));
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    return `The backups of the source stay until you repeat this command.\n${error.message}`;
  }
}

/**
 * Returns the stored topics that must still be restored or taken over individually after the cluster restore.
 */
function remainingTopics(
  stored: readonly string[],
  cluster: RestoredCluster | undefined,
  takesOver: boolean,
): readonly string[] {
  // Restores no topics after an incomplete cluster restore, because the next attempt requires a cluster
  // without topics.
  if (cluster?.result === 'incomplete') return [];
  if (cluster === undefined) return stored;
  const restored = cluster.topics.filter(({ hasRecords }) => hasRecords && !takesOver);
  const done = new Set([...restored.map(({ topic }) => topic), ...cluster.deletedTopics]);
  return stored.filter((name) => !done.has(name));
}

const EVENT_LOG_NOTE =
  'The event log of a queue is restored only with a backup that has the queue. To read it, name it and add --as NAME.';

/**
 * Returns the stored event logs of queues that this cluster lacks. They are skipped, because restoring them
 * as plain topics would prevent the creation of their queues.
 */
async function missingEventLogs(admin: Admin, stored: readonly string[]): Promise<ReadonlySet<string>> {
  const [existing, all] = [new Set(await admin.topics.listNames()), new Set(stored)];
  return new Set(
    stored.filter((name) => {
      const { queue, role } = parseQueueTopicName(name);
      return role === 'job-events' && all.has(queue) && !existing.has(name);
    }),
  );
}

async function restoreOne(admin: Admin, storedTopic: string, options: RestoreOptions): Promise<RestoreRow> {
  const topic = options.as ?? storedTopic;
  try {
    return { topic, storedTopic, ...(await admin.topics.restore(storedTopic, options)) };
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    const result = error.error === 'RESOURCE_NOT_FOUND' ? 'not-found' : 'failed';
    return unchanged(topic, storedTopic, result, error.message);
  }
}

const unchanged = (
  topic: string,
  storedTopic: string,
  result: RestoreRow['result'],
  error: string,
): RestoreRow => ({
  topic,
  storedTopic,
  result,
  error,
  prefix: '',
  ownsObjects: false,
  warnings: [],
  awaitedTopics: [],
  partitions: [],
});
