// Implements `tidemark restore`. A topic that fails does not stop the others.
import type { Admin, RestoreOptions } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { parseKeyValues, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure, type ExitCode } from '../../exit.ts';
import { confirm } from '../confirmation.ts';
import { renderRestore, type RestoreRow } from './restore-view.ts';

export interface RestoreCommandOptions extends Omit<
  RestoreOptions,
  'acceptedLosses' | 'configs' | 'sourceCluster' | 'validateOnly'
> {
  readonly fromCluster?: string;
  readonly topicConfig?: readonly string[];
  readonly acceptLoss?: readonly string[];
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const CONCURRENT_TOPICS = 4;

export async function restore(
  context: CommandContext,
  names: readonly string[],
  options: RestoreCommandOptions,
): Promise<ExitCode> {
  const { dryRun = false, yes = false, detach = false, takeOver = false } = options;
  if ((options.as ?? options.generation) !== undefined && names.length !== 1)
    throw usageFailure('--as and --generation need exactly one topic');
  if (options.acceptLoss !== undefined && !takeOver) throw usageFailure('--accept-loss needs --take-over');
  const configs = parseKeyValues(options.topicConfig ?? []);
  return withAdmin(context.cluster, async (admin) => {
    const { sourceCluster, topics: stored } = await admin.topics.listStored(
      detach ? (await admin.cluster.describe()).clusterId : options.fromCluster,
    );
    if (!dryRun && !yes && takeOver)
      await confirm(
        context,
        `Take over the objects of cluster ${sourceCluster}? If it runs again, it cannot upload or read them.`,
      );
    if (!dryRun && !yes && detach)
      await confirm(
        context,
        'Detach outdated topics from their objects? They keep their records, and upload below a new prefix.',
      );

    const wanted = names.length > 0 ? [...new Set(names)] : stored;
    const request = {
      ...options,
      sourceCluster,
      configs,
      acceptedLosses: options.acceptLoss,
      validateOnly: dryRun,
    };
    const rows: RestoreRow[] = [];
    for (let at = 0; at < wanted.length && !context.interruption.signal.aborted; at += CONCURRENT_TOPICS) {
      const batch = wanted.slice(at, at + CONCURRENT_TOPICS);
      rows.push(...(await Promise.all(batch.map((name) => restoreOne(admin, name, request)))));
    }
    const isSelection = names.length > 0;
    const report = renderRestore(
      context.output ?? 'table',
      { sourceCluster, dryRun, topics: rows },
      { isSelection, detach },
    );
    await writeWithBackpressure(context.io.stdout, report);
    if (rows.length < wanted.length)
      throw new CommandFailure(`interrupted after ${rows.length} of ${wanted.length} topics`, {
        hint: 'run the command again',
      });
    const results = new Set(rows.map(({ result }) => result));
    if (results.has('failed') || results.has('incomplete') || (results.has('exists') && !detach))
      return exitCodes.failure;
    // The folder of a deleted topic can remain in the bucket.
    const isMissing = isSelection
      ? results.has('not-found')
      : rows.every(({ result }) => result === 'not-found');
    return isMissing ? exitCodes.notFound : exitCodes.ok;
  });
}

async function restoreOne(admin: Admin, storedTopic: string, options: RestoreOptions): Promise<RestoreRow> {
  const names = { topic: options.as ?? storedTopic, storedTopic };
  try {
    return { ...names, ...(await admin.topics.restore(storedTopic, options)) };
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    const result = error.error === 'RESOURCE_NOT_FOUND' ? 'not-found' : 'failed';
    return {
      ...names,
      result,
      error: error.message,
      prefix: '',
      ownsObjects: false,
      warnings: [],
      awaitedTopics: [],
      partitions: [],
    };
  }
}
