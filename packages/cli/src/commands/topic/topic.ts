// Implements `tidemark topic ...`. Commands for several topics show the outcome of each one. The first error determines the exit code.
import type {
  Admin,
  ConfigItem,
  PartitionDescription,
  ReplicaInfo,
  RetentionGroupInfo,
  TopicDescription,
  UnreachableBroker,
} from '@tidemark/client';
import type { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { parseAssignments, terminalSize, write, type CommandContext } from '../../command-context.ts';
import { formatBytes, tenths } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderList, renderTable, type Column } from '../../output/report.ts';
import { hanging } from '../../output/wrap.ts';
import { answerTimeoutMs, missingNote } from '../../broker-answers.ts';
import { configChanges, configColumns } from '../config-changes.ts';
import { confirm } from '../confirmation.ts';
import { topicLags } from '../group/group-situation.ts';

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
    await write(
      context.io.stdout,
      renderList<Outcome>(context.output ?? 'table', shown as readonly Outcome[], outcomeColumns),
    );
  }
  if (failed?.error !== undefined) throw failed.error;
}

interface CreateOptions {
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
  const configs = parseAssignments(options.topicConfig ?? []);
  const { partitions, replicas, dryRun = false } = options;
  const results = await withAdmin(context.cluster, (admin) =>
    admin.createTopics(
      names.map((name) => ({ name, partitions, replicationFactor: replicas, configs })),
      { validateOnly: dryRun },
    ),
  );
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

interface TopicRow {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly topicId: string;
  readonly internal: boolean;
  readonly leaderless: number;
  readonly underReplicated: number;
}

function topicRow({ name, topicId, internal, partitions }: TopicDescription): TopicRow {
  return {
    name,
    partitionCount: partitions.length,
    replicationFactor: partitions[0]?.replicas.length ?? 0,
    topicId,
    internal,
    leaderless: partitions.filter(({ leaderId }) => leaderId < 0).length,
    underReplicated: partitions.filter(isUnderReplicated).length,
  };
}

function isUnderReplicated({ replicas, inSyncReplicas }: PartitionDescription): boolean {
  return inSyncReplicas.length < replicas.length;
}

interface ListedTopic extends TopicRow {
  /** Total size of all replicas on all brokers, in bytes. */
  readonly sizeBytes: number;
  /** Number of offsets in the partitions. Compacted topics may contain fewer records. */
  readonly records: number;
  /** The largest total lag of a consumer group on this topic, or -1 without a group. */
  readonly maxGroupLag: number;
  /** The group with that lag, or an empty string. */
  readonly maxLagGroup: string;
  /** Client traffic as an average over the last minute, or -1 if a leader did not respond. */
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly recordsInPerSecond: number;
  readonly recordsOutPerSecond: number;
}

const topicColumns: readonly Column<ListedTopic>[] = [
  { header: 'name', cell: (row) => row.name },
  { header: 'partitions', cell: (row) => row.partitionCount, align: 'right', optional: true },
  { header: 'replicas', cell: (row) => row.replicationFactor, align: 'right', optional: true },
  { header: 'size', cell: (row) => formatBytes(row.sizeBytes), align: 'right' },
  { header: 'records', cell: (row) => row.records, align: 'right' },
  { header: 'in/s', cell: (row) => knownRate(row.bytesInPerSecond), align: 'right' },
  { header: 'out/s', cell: (row) => knownRate(row.bytesOutPerSecond), align: 'right' },
  { header: 'max lag', cell: (row) => known(row.maxGroupLag), align: 'right' },
  { header: 'group', cell: (row) => row.maxLagGroup || '-', optional: true },
  { header: 'leaderless', cell: (row) => row.leaderless, align: 'right', wide: true },
  { header: 'under-replicated', cell: (row) => row.underReplicated, align: 'right', wide: true },
  { header: 'topic-id', cell: (row) => row.topicId, wide: true },
];

const knownRate = (rate: number): string => (rate < 0 ? '-' : formatBytes(Math.round(rate)));

type TopicDetails = Omit<ListedTopic, keyof TopicRow>;
const NO_DETAILS: TopicDetails = {
  sizeBytes: 0,
  records: 0,
  maxGroupLag: -1,
  maxLagGroup: '',
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
};
const UNKNOWN_RATES = {
  bytesInPerSecond: -1,
  bytesOutPerSecond: -1,
  recordsInPerSecond: -1,
  recordsOutPerSecond: -1,
};
/** The maximum number of entries that a broker returns. */
const MAX_RATES = 10_000;

/** Fetches sizes and traffic from all brokers that respond, and the lag of consumer groups. Without names, for all topics. */
async function topicDetails(
  admin: Admin,
  names: readonly string[],
  timeoutMs: number,
): Promise<{
  readonly details: ReadonlyMap<string, TopicDetails>;
  readonly unreachable: readonly UnreachableBroker[];
}> {
  const details = new Map<string, TopicDetails>();
  const change = (topic: string, by: (known: TopicDetails) => Partial<TopicDetails>): void => {
    const before = details.get(topic) ?? NO_DETAILS;
    details.set(topic, { ...before, ...by(before) });
  };
  const [{ replicas }, { entries, unreachable }, { groups }] = await Promise.all([
    admin.describeReplicas(names, { timeoutMs }),
    admin.describeTraffic('topics', { limit: MAX_RATES, timeoutMs }),
    admin.listGroups([], { timeoutMs }),
  ]);
  for (const { topic, ...rates } of entries) {
    change(topic, () => ({
      bytesInPerSecond: tenths(rates.bytesInPerSecond),
      bytesOutPerSecond: tenths(rates.bytesOutPerSecond),
      recordsInPerSecond: tenths(rates.recordsInPerSecond),
      recordsOutPerSecond: tenths(rates.recordsOutPerSecond),
    }));
  }
  for (const { topic, isLeader, sizeBytes, logStartOffset, highWatermark, error } of replicas) {
    if (error !== undefined) continue;
    change(topic, ({ sizeBytes: size, records }) => ({
      sizeBytes: size + Math.max(0, sizeBytes),
      records: records + (isLeader ? Math.max(0, highWatermark - logStartOffset) : 0),
    }));
  }
  const groupIds = groups.map(({ groupId }) => groupId);
  for (const { groupId, topic, lag } of await topicLags(admin, groupIds)) {
    change(topic, ({ maxGroupLag }) => (lag > maxGroupLag ? { maxGroupLag: lag, maxLagGroup: groupId } : {}));
  }
  return { details, unreachable };
}

export async function listTopics(
  context: CommandContext,
  names: readonly string[],
  options: { readonly internal?: boolean },
): Promise<undefined> {
  const { io, cluster } = context;
  const { topics, details, unreachable } = await withAdmin(cluster, async (admin) => {
    const found = await (names.length === 0 ? admin.listTopics() : admin.describeTopics(names));
    return { topics: found, ...(await topicDetails(admin, names, answerTimeoutMs(cluster))) };
  });
  const silent = new Set(unreachable.map(({ brokerId }) => brokerId));
  const missing = topics.find(({ error }) => error !== undefined);
  const rows = topics
    .filter(
      ({ error, internal }) =>
        error === undefined && (!internal || options.internal === true || names.length > 0),
    )
    .map((topic) => {
      const row = { ...topicRow(topic), ...(details.get(topic.name) ?? NO_DETAILS) };
      const isKnown = !topic.partitions.some(({ leaderId }) => silent.has(leaderId));
      return isKnown ? row : { ...row, ...UNKNOWN_RATES };
    })
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  const { width: terminalWidth } = terminalSize(io);
  await write(io.stdout, renderList(context.output ?? 'table', rows, topicColumns, { terminalWidth }));
  for (const broker of unreachable) {
    io.stderr.write(`${missingNote(cluster, broker, 'size and traffic')}\n`);
  }
  if (missing?.error !== undefined) throw missing.error;
  return undefined;
}

interface PartitionRow extends PartitionDescription {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
  readonly sizeBytes: number;
  readonly segments: number;
}

/** Values are -1 if the leader did not respond. */
function partitionRow(partition: PartitionDescription, leader: ReplicaInfo | undefined): PartitionRow {
  return {
    ...partition,
    logStartOffset: leader?.logStartOffset ?? -1,
    highWatermark: leader?.highWatermark ?? -1,
    logEndOffset: leader?.logEndOffset ?? -1,
    sizeBytes: leader?.sizeBytes ?? -1,
    segments: leader?.segmentCount ?? -1,
  };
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

async function topicConfigs(admin: Admin, topic: string): Promise<readonly ConfigItem[]> {
  const [result] = await admin.describeConfigs([{ type: 'topic', name: topic }]);
  if (result?.error !== undefined) throw result.error;
  return result?.entries ?? [];
}

export async function describeTopic(
  context: CommandContext,
  [name]: readonly string[],
  options: { readonly configs?: boolean },
): Promise<undefined> {
  const { topic, rows, holds, unreachable, configs } = await withAdmin(context.cluster, async (admin) => {
    const found = await admin.describeTopic(name!);
    const { replicas, unreachable } = await admin.describeReplicas([name!]);
    const leaders = new Map(
      replicas.filter(({ isLeader }) => isLeader).map((replica) => [replica.partition, replica]),
    );
    return {
      topic: found,
      rows: found.partitions.map((partition) => partitionRow(partition, leaders.get(partition.partition))),
      holds: [...leaders.values()].flatMap(({ partition, retentionGroups }) =>
        retentionGroups.filter(({ heldBytes }) => heldBytes > 0).map((hold) => ({ partition, ...hold })),
      ),
      unreachable,
      configs: await topicConfigs(admin, name!),
    };
  });
  const overrides = configs.filter(({ source }) => source === 'dynamic-topic');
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
  await write(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, (wide) => [
      renderFields([
        ['name', topic.name],
        ['topic-id', topic.topicId],
        ['partitions', rows.length],
        ['replicas', document.replicationFactor],
      ]) + holds.map((hold) => hanging('RETENTION   ', holdText(hold))).join(''),
      renderTable(rows, partitionColumns, { wide }),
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

interface AlterOptions {
  readonly set?: readonly string[];
  readonly topicConfig?: readonly string[];
  readonly unset?: readonly string[];
  readonly dryRun?: boolean;
}

export async function alterTopic(
  context: CommandContext,
  [name]: readonly string[],
  { set: settings = [], topicConfig = [], unset = [], dryRun = false }: AlterOptions,
): Promise<undefined> {
  const changes = configChanges([...settings, ...topicConfig], unset);
  const [result] = await withAdmin(context.cluster, (admin) =>
    admin.alterConfigs([{ resource: { type: 'topic', name: name! }, changes }], { validateOnly: dryRun }),
  );
  await showOutcomes(context, [
    { topic: name!, status: dryRun ? 'would be altered' : 'altered', error: result?.error },
  ]);
  return undefined;
}

export async function deleteTopics(
  context: CommandContext,
  names: readonly string[],
  options: { readonly yes?: boolean },
): Promise<undefined> {
  if (options.yes !== true) {
    await confirm(
      context,
      `Delete ${names.join(', ')} and every record in ${names.length === 1 ? 'it' : 'them'}?`,
    );
  }
  const results = await withAdmin(context.cluster, (admin) => admin.deleteTopics(names));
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
    const { partitions } = await admin.describeTopic(name!);
    const totalCount = partitions.length + num;
    const [result] = await admin.createPartitions([{ name: name!, totalCount }], { validateOnly: dryRun });
    const status = `${dryRun ? 'would have' : 'has'} ${totalCount} partitions`;
    return { topic: name!, status, partitionCount: totalCount, error: result?.error };
  });
  await showOutcomes(context, [outcome]);
  return undefined;
}
