// Implements `tidemark partition ...`: lists and explains unhealthy partitions, moves replicas and elects
// leaders.
import { explainPartition, type PartitionExplanation } from '@tidemark/operations';
import {
  findBlockedReads,
  diagnosePartition,
  electPartitionLeader,
  formatPartition,
  noSuchPartition,
  fetchPartitionPlacements,
} from '@tidemark/operations';
import { responseTimeoutMs } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes, usageFailure } from '../../exit.ts';
import { renderDocument, renderList } from '../../output/report.ts';
import { parseBrokerIds } from '../../partition-selection.ts';
import { statusTimeoutMs } from '../cluster/cluster.ts';
import { confirm } from '../confirmation.ts';
import {
  suggestTransactionFixes,
  describeBlockingTransactions,
} from '../transaction/blocking-transactions-view.ts';
import { partitionExplanationView, partitionColumns } from './partition-view.ts';
import { exitCodeOf, runMoves, type RunMovesOptions } from './run-moves.ts';

interface ListOptions {
  readonly underReplicated?: boolean;
  readonly offline?: boolean;
  readonly underMinIsr?: boolean;
  readonly atMinIsr?: boolean;
  readonly topic?: string;
}

/** Parses `TOPIC:PARTITION`. */
export function parsePartitionName(text: string): { readonly topic: string; readonly partition: number } {
  const match = /^([a-zA-Z0-9._-]{1,249}):(\d{1,9})$/.exec(text);
  if (match === null) throw usageFailure(`"${text}" is not of the form TOPIC:PARTITION`, 'e.g. orders:0');
  return { topic: match[1]!, partition: Number(match[2]) };
}

/**
 * With several filters, lists partitions that match any of them. Returns exit code 3 if a filter matches,
 * like `cluster health`.
 */
export async function listPartitions(
  context: CommandContext,
  _: readonly string[],
  options: ListOptions,
): Promise<number | undefined> {
  const timeoutMs = statusTimeoutMs(context.cluster);
  const statuses = await withAdmin(context.cluster, (admin) =>
    admin.topics.describePartitions(options.topic === undefined ? [] : [options.topic], { timeoutMs }),
  );
  const filters: ((row: PartitionExplanation) => boolean)[] = [
    ...(options.underReplicated === true ? [(row: PartitionExplanation) => row.underReplicated] : []),
    ...(options.offline === true ? [(row: PartitionExplanation) => row.leaderId < 0] : []),
    ...(options.underMinIsr === true
      ? [(row: PartitionExplanation) => row.inSyncReplicas.length < row.minInsyncReplicas]
      : []),
    ...(options.atMinIsr === true
      ? [(row: PartitionExplanation) => row.inSyncReplicas.length === row.minInsyncReplicas]
      : []),
  ];
  const rows = statuses
    .map(explainPartition)
    .filter((row) => filters.length === 0 || filters.some((takes) => takes(row)));
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, partitionColumns),
  );
  return filters.length > 0 && rows.length > 0 ? exitCodes.unhealthy : undefined;
}

export async function explainPartitionCommand(
  context: CommandContext,
  [name]: readonly string[],
): Promise<undefined> {
  const { topic, partition } = parsePartitionName(name!);
  const timeoutMs = statusTimeoutMs(context.cluster);
  const { explanation, blocked } = await withAdmin(context.cluster, async (admin) => {
    const found = await diagnosePartition(admin, { topic, partition }, timeoutMs);
    return { explanation: found, blocked: await findBlockedReads(admin, found) };
  });
  const document = {
    ...explanation,
    blocked,
    next: [...explanation.next, ...suggestTransactionFixes(blocked)],
  };
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, (wide) =>
      partitionExplanationView(document, wide, describeBlockingTransactions(blocked, Date.now())),
    ),
  );
  return undefined;
}

/** Moves one partition without a file. `tidemark reassign` moves several. */
export async function movePartition(
  context: CommandContext,
  [name]: readonly string[],
  { to, ...options }: RunMovesOptions & { readonly to: string },
): Promise<number | undefined> {
  const { topic, partition } = parsePartitionName(name!);
  const replicas = parseBrokerIds(to, '--to');
  return withAdmin(context.cluster, async (admin) => {
    const places = await fetchPartitionPlacements(admin, responseTimeoutMs(context.cluster), [topic]);
    const place = places.find((each) => each.partition === partition);
    if (place === undefined) throw noSuchPartition(topic, partition, places.length);
    const isPresent = place.replicas.join() === replicas.join();
    const plan = isPresent ? [] : [{ topic, partition, replicas }];
    return exitCodeOf(await runMoves(context, admin, places, plan, options), options);
  });
}

/**
 * Elects the preferred leader of every partition where it does not lead. Returns exit code 3 if that is not
 * possible for all of them.
 */
async function electPreferredLeaders(context: CommandContext): Promise<number | undefined> {
  const outcomes = await withAdmin(context.cluster, (admin) => admin.cluster.electLeaders('preferred', []));
  const rows = outcomes.map(({ topic, partition, error }) => ({
    topic,
    partition,
    status: error === undefined ? 'elected' : error.error,
  }));
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, [
      { header: 'partition', cell: formatPartition },
      { header: 'status', cell: ({ status }) => status },
    ]),
  );
  return outcomes.some(({ error }) => error !== undefined) ? exitCodes.unhealthy : undefined;
}

interface ElectOptions {
  readonly all?: boolean;
  readonly unclean?: boolean;
}

/** Before an unclean election, shows the expected data loss and prompts for confirmation. */
export async function electLeader(
  context: CommandContext,
  [name]: readonly string[],
  options: ElectOptions,
): Promise<number | undefined> {
  if ((name === undefined) !== (options.all === true)) {
    throw usageFailure('name one partition, or give --all', 'e.g. tidemark partition elect-leader orders:0');
  }
  const isUnclean = options.unclean === true;
  if (name === undefined) {
    if (isUnclean) throw usageFailure('--unclean requires a partition, because it can lose records');
    return electPreferredLeaders(context);
  }
  const { topic, partition } = parsePartitionName(name);
  const timeoutMs = statusTimeoutMs(context.cluster);
  const leaderId = await withAdmin(context.cluster, async (admin) => {
    if (!isUnclean) return electPartitionLeader(admin, { topic, partition });
    const explanation = await diagnosePartition(admin, { topic, partition }, timeoutMs);
    const chosen = explanation.candidates.find(({ available }) => available);
    if (chosen !== undefined) context.io.stderr.write(`Broker ${chosen.brokerId} ${chosen.loss.text}.\n`);
    await confirm(context, `Run an unclean election for ${name}?`);
    return electPartitionLeader(admin, { topic, partition }, explanation);
  });
  const document = { topic, partition, leaderId };
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, () => [
      leaderId < 0 ? `${name} has no leader yet\n` : `broker ${leaderId} is the leader of ${name}\n`,
    ]),
  );
  return undefined;
}
