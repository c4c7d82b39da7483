// Implements `tidemark topic ...`. Commands for several topics show the outcome of each one. The first error
// determines the exit code.
import type { RetentionGroupInfo } from '@tidemark/client/admin';
import { ACCESS_MODE_CONFIG } from '@tidemark/config';
import type { TidemarkError } from '@tidemark/core';
import {
  inspectTopic,
  planReplicationFactor,
  topicOverview,
  topicRow,
  type ListedTopic,
  type PartitionRow,
} from '@tidemark/operations';
import { responseTimeoutMs, missingDataNote } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import {
  parseKeyValues,
  terminalSize,
  writeWithBackpressure,
  type CommandContext,
} from '../../command-context.ts';
import { formatBytes, roundToTenths } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderList, renderTable, type Column } from '../../output/report.ts';
import { hangingIndent } from '../../output/wrap.ts';
import { configChanges, configColumns } from '../config-changes.ts';
import { exitCodeOf, runMoves, type RunMovesOptions } from '../partition/run-moves.ts';
import { confirm } from '../confirmation.ts';
import { lagText } from '../group/lag-text.ts';
import { renderTiers } from './tiers-view.ts';

const MIN_ISR = 'min.insync.replicas';

interface Outcome {
  readonly topic: string;
  readonly status: string;
  readonly error?: TidemarkError | undefined;
}

const outcomeColumns: readonly Column<Outcome>[] = [
  { header: 'topic', cell: (row) => row.topic },
  { header: 'status', cell: (row) => row.status },
];

/** If there is only one topic and it failed, the error is thrown without printing a row. */
async function showOutcomes(context: CommandContext, outcomes: readonly Outcome[]): Promise<void> {
  const failed = outcomes.find(({ error }) => error !== undefined);
  if (outcomes.length > 1 || failed === undefined) {
    const shown = outcomes.map(({ error, ...outcome }) =>
      error === undefined
        ? outcome
        : { ...outcome, status: 'failed', error: error.error, message: error.message },
    );
    await writeWithBackpressure(
      context.io.stdout,
      renderList<Outcome>(context.output ?? 'table', shown as readonly Outcome[], outcomeColumns),
    );
  }
  if (failed?.error !== undefined) throw failed.error;
}

/** Brokers use the replication factor if `min.insync.replicas` is higher, as in Kafka. */
function warnOfUnreachableMinIsr(
  { io }: CommandContext,
  topic: string,
  minIsr: string | null | undefined,
  replicationFactor: number,
): void {
  if (Number(minIsr ?? 0) <= replicationFactor) return;
  io.stderr.write(
    `Warning: min.insync.replicas is ${minIsr!}, but the replication factor of ${topic} is ${replicationFactor}, so acks=all needs only ${replicationFactor}. To add replicas: tidemark topic alter ${topic} -r ${minIsr!}\n`,
  );
}

interface CreateOptions {
  readonly set?: readonly string[];
  readonly partitions?: number;
  readonly replicas?: number;
  readonly topicConfig?: readonly string[];
  readonly ifNotExists?: boolean;
  readonly dryRun?: boolean;
}

export async function createTopics(
  context: CommandContext,
  names: readonly string[],
  options: CreateOptions,
): Promise<undefined> {
  const configs = parseKeyValues([...(options.topicConfig ?? []), ...(options.set ?? [])]);
  const { partitions, replicas, dryRun = false } = options;
  const results = await withAdmin(context.cluster, (admin) =>
    admin.topics.createMany(
      names.map((name) => ({ name, partitions, replicationFactor: replicas, configs })),
      { validateOnly: dryRun },
    ),
  );
  for (const { name, replicationFactor, error } of results)
    if (error === undefined) warnOfUnreachableMinIsr(context, name, configs[MIN_ISR], replicationFactor);
  await showOutcomes(
    context,
    results.map(({ name, topicId, partitionCount, replicationFactor, error }) => {
      if (error?.error === 'TOPIC_ALREADY_EXISTS' && options.ifNotExists === true) {
        return { topic: name, status: 'exists' };
      }
      if (error !== undefined) return { topic: name, status: 'failed', error };
      const status = dryRun ? 'would be created' : 'created';
      return { topic: name, status, topicId, partitionCount, replicationFactor };
    }),
  );
  return undefined;
}

const topicColumns: readonly Column<ListedTopic>[] = [
  { header: 'name', cell: (row) => row.name },
  { header: 'partitions', cell: (row) => row.partitionCount, align: 'right', optional: true },
  { header: 'replicas', cell: (row) => row.replicationFactor, align: 'right', optional: true },
  { header: 'size', cell: (row) => formatBytes(row.sizeBytes), align: 'right' },
  { header: 'records', cell: (row) => row.records, align: 'right' },
  { header: 'in/s', cell: (row) => knownRate(row.bytesInPerSecond), align: 'right' },
  { header: 'out/s', cell: (row) => knownRate(row.bytesOutPerSecond), align: 'right' },
  { header: 'max lag', cell: (row) => lagText(row.maxGroupLag, row.isLagUpperBound), align: 'right' },
  { header: 'group', cell: (row) => row.maxLagGroup || '-', optional: true },
  { header: 'leaderless', cell: (row) => row.leaderless, align: 'right', wide: true },
  { header: 'under-replicated', cell: (row) => row.underReplicated, align: 'right', wide: true },
  { header: 'topic-id', cell: (row) => row.topicId, wide: true },
];

const knownRate = (rate: number): string => (rate < 0 ? '-' : formatBytes(Math.round(rate)));

export async function listTopics(
  context: CommandContext,
  names: readonly string[],
  options: { readonly internal?: boolean },
): Promise<undefined> {
  const { io, cluster } = context;
  const {
    rows: topics,
    unreachable,
    error,
  } = await withAdmin(cluster, (admin) =>
    topicOverview(admin, names, { ...options, timeoutMs: responseTimeoutMs(cluster) }),
  );
  const rows = topics.map((row) => ({
    ...row,
    bytesInPerSecond: roundToTenths(row.bytesInPerSecond),
    bytesOutPerSecond: roundToTenths(row.bytesOutPerSecond),
    recordsInPerSecond: roundToTenths(row.recordsInPerSecond),
    recordsOutPerSecond: roundToTenths(row.recordsOutPerSecond),
  }));
  const { width: terminalWidth } = terminalSize(io);
  await writeWithBackpressure(
    io.stdout,
    renderList(context.output ?? 'table', rows, topicColumns, { terminalWidth }),
  );
  for (const broker of unreachable) {
    io.stderr.write(`${missingDataNote(cluster, broker, 'size and traffic')}\n`);
  }
  if (error !== undefined) throw error;
  return undefined;
}

const known = (value: number): string | number => (value < 0 ? '-' : value);

const partitionColumns: readonly Column<PartitionRow>[] = [
  { header: 'partition', cell: (row) => row.partition, align: 'right' },
  { header: 'leader', cell: (row) => (row.leaderId < 0 ? 'none' : row.leaderId), align: 'right' },
  { header: 'epoch', cell: (row) => row.leaderEpoch, align: 'right' },
  { header: 'replicas', cell: (row) => row.replicas.join(',') },
  { header: 'isr', cell: (row) => row.inSyncReplicas.join(',') },
  { header: 'start', cell: (row) => known(row.logStartOffset), align: 'right' },
  { header: 'high-watermark', cell: (row) => known(row.highWatermark), align: 'right' },
  { header: 'log-end', cell: (row) => known(row.logEndOffset), align: 'right', wide: true },
  { header: 'size', cell: (row) => (row.sizeBytes < 0 ? '-' : formatBytes(row.sizeBytes)), align: 'right' },
  { header: 'segments', cell: (row) => known(row.segments), align: 'right', wide: true },
];

function holdText({
  partition,
  groupId,
  heldBytes,
  offset,
  reason,
}: RetentionGroupInfo & { readonly partition: number }): string {
  const why = reason === '' ? `has not finished offset ${offset}` : `keeps all records: ${reason}`;
  return `partition ${partition} has ${formatBytes(heldBytes)} above its limits, because share group ${groupId} ${why}`;
}

export async function describeTopic(
  context: CommandContext,
  [name]: readonly string[],
  options: { readonly configs?: boolean },
): Promise<undefined> {
  const { topic, rows, holds, unreachable, configs } = await withAdmin(context.cluster, (admin) =>
    inspectTopic(admin, name!),
  );
  const overrides = configs.filter(({ source }) => source === 'dynamic-topic');
  const accessMode = overrides.find((each) => each.name === ACCESS_MODE_CONFIG)?.value;
  const shownConfigs = options.configs === true ? configs : overrides;
  const document = {
    ...topicRow(topic),
    partitions: rows,
    ...(holds.length > 0 && { retentionHolds: holds }),
    configs: shownConfigs.map(({ name: config, value, source, type }) => ({
      name: config,
      value,
      source,
      type,
    })),
  };
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, (wide) => [
      renderFields([
        ['name', topic.name],
        ['topic-id', topic.topicId],
        ['partitions', rows.length],
        ['replicas', document.replicationFactor],
        ...(accessMode === undefined ? [] : [['access', accessMode] as const]),
      ]) + holds.map((hold) => hangingIndent('RETENTION   ', holdText(hold))).join(''),
      renderTable(rows, partitionColumns, { wide }),
      renderTiers(rows),
      shownConfigs.length === 0 ? '' : renderTable(shownConfigs, configColumns, { wide }),
    ]),
  );
  for (const { brokerId, error } of unreachable) {
    context.io.stderr.write(
      `broker ${brokerId} did not respond, so its offsets are missing: ${error.message}\n`,
    );
  }
  return undefined;
}

interface AlterOptions extends RunMovesOptions {
  readonly set?: readonly string[];
  readonly topicConfig?: readonly string[];
  readonly unset?: readonly string[];
  readonly replicas?: number;
}

/** The replicas change first, so that a higher `min.insync.replicas` can be met at once. */
export async function alterTopic(
  context: CommandContext,
  [name]: readonly string[],
  { set: settings = [], topicConfig = [], unset = [], replicas, ...options }: AlterOptions,
): Promise<number | undefined> {
  const { dryRun = false } = options;
  const isOnlyReplicas = replicas !== undefined && settings.length + topicConfig.length + unset.length === 0;
  const changes = isOnlyReplicas ? {} : configChanges([...settings, ...topicConfig], unset);
  if (replicas !== undefined) {
    const code = await withAdmin(context.cluster, async (admin) => {
      const { places, plan } = await planReplicationFactor(
        admin,
        name!,
        replicas,
        responseTimeoutMs(context.cluster),
      );
      return exitCodeOf(await runMoves(context, admin, places, plan, options), options);
    });
    if (isOnlyReplicas || code !== undefined) return code;
  }
  await withAdmin(context.cluster, async (admin) => {
    await admin.configs.alter(
      { resource: { type: 'topic', name: name! }, changes },
      { validateOnly: dryRun },
    );
    if (!(MIN_ISR in changes)) return;
    // The warning is skipped if the topic cannot be described, because a user may be allowed to alter its
    // settings but not to describe it.
    const [topic] = await admin.topics.describeMany([name!]);
    if (topic!.error === undefined)
      warnOfUnreachableMinIsr(
        context,
        name!,
        changes[MIN_ISR],
        replicas ?? topicRow(topic!).replicationFactor,
      );
  });
  // The output is one document, which is the plan if there is one.
  if (replicas === undefined)
    await showOutcomes(context, [{ topic: name!, status: dryRun ? 'would be altered' : 'altered' }]);
  return undefined;
}

export async function deleteTopics(context: CommandContext, names: readonly string[]): Promise<undefined> {
  await confirm(
    context,
    `Delete ${names.join(', ')} and every record in ${names.length === 1 ? 'it' : 'them'}?`,
  );
  const results = await withAdmin(context.cluster, (admin) => admin.topics.deleteMany(names));
  await showOutcomes(
    context,
    results.map(({ error }, at) => ({ topic: names[at]!, status: 'deleted', error })),
  );
  return undefined;
}

export async function addPartitions(
  context: CommandContext,
  [name]: readonly string[],
  { num, dryRun = false }: { readonly num: number; readonly dryRun?: boolean },
): Promise<undefined> {
  const outcome = await withAdmin(context.cluster, async (admin) => {
    const { partitions } = await admin.topics.describe(name!);
    const totalCount = partitions.length + num;
    await admin.topics.createPartitions({ name: name!, totalCount }, { validateOnly: dryRun });
    const status = `${dryRun ? 'would have' : 'has'} ${totalCount} partitions`;
    return { topic: name!, status, partitionCount: totalCount };
  });
  await showOutcomes(context, [outcome]);
  return undefined;
}
