// Implements `tidemark reassign ...`: reassigns partitions with files in Kafka's format.
import type { PartitionOutcome } from '@tidemark/client/admin';
import { hostLookup } from '@tidemark/core';
import {
  beginReassignment,
  cancelMoves,
  currentAssignment,
  formatPartition,
  parseReassignment,
  proposeReassignment,
  reassignmentFile,
  removeThrottle,
  verifyReassignment,
  type MoveRow,
  type PlannedPartition,
  type ReassignmentOptions,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes, usageFailure } from '../../exit.ts';
import { inputName, readInput } from '../../input-stream.ts';
import { renderDocument, renderTable, type Column } from '../../output/report.ts';
import { parseBrokerIds } from '../../partition-selection.ts';
import { watchMoves } from './run-moves.ts';

const MAX_FILE_BYTES = 64 * 1_024 * 1_024;

async function readPlan(
  context: CommandContext,
  path: string | undefined,
): Promise<readonly PlannedPartition[]> {
  return parseReassignment(await readInput(context.io, path, MAX_FILE_BYTES), inputName(path));
}

/**
 * Always prints JSON, regardless of `-o`, because the output is the input for `apply`. `--current` prints the
 * current assignment, which can be used to revert a reassignment.
 */
export async function planReassignment(
  context: CommandContext,
  topics: readonly string[],
  { to, current = false }: { readonly to?: string; readonly current?: boolean },
): Promise<undefined> {
  if (!current && to === undefined)
    throw usageFailure('no brokers are given', 'give --to 1,2,3, or --current');
  const brokerIds = to === undefined ? [] : parseBrokerIds(to, '--to');
  const plan = await withAdmin(context.cluster, async (admin) => {
    const placements = await currentAssignment(admin, topics);
    if (current) return placements;
    return proposeReassignment(placements, brokerIds, hostLookup((await admin.cluster.describe()).nodes));
  });
  await writeWithBackpressure(context.io.stdout, `${JSON.stringify(reassignmentFile(plan), null, 2)}\n`);
  return undefined;
}

const moveColumns: readonly Column<MoveRow>[] = [
  { header: 'partition', cell: formatPartition },
  { header: 'replicas', cell: ({ replicas }) => replicas.join(',') },
  {
    header: 'status',
    cell: ({ status, message }) => (message === undefined ? status : `${status}: ${message}`),
  },
];

async function show(context: CommandContext, moves: readonly MoveRow[], throttle: string): Promise<void> {
  const text = renderDocument(context.output ?? 'table', { moves, throttle }, (wide) => [
    renderTable(moves, moveColumns, { wide }),
    throttle === '' ? '' : `${throttle}\n`,
  ]);
  await writeWithBackpressure(context.io.stdout, text);
}

function rowsOf(
  plan: readonly PlannedPartition[],
  outcomes: readonly PartitionOutcome[],
  done: string,
): readonly MoveRow[] {
  return plan.map((each, at) => {
    const error = outcomes[at]?.error;
    return error === undefined
      ? { ...each, status: done }
      : { ...each, status: 'refused', message: error.message };
  });
}

export async function applyReassignment(
  context: CommandContext,
  [path]: readonly string[],
  options: ReassignmentOptions,
): Promise<undefined> {
  const plan = await readPlan(context, path);
  if (options.throttle !== undefined && options.throttle < 1)
    throw usageFailure('--throttle is at least 1 byte a second');
  const { outcomes, throttle } = await withAdmin(context.cluster, (admin) =>
    beginReassignment(admin, plan, options),
  );
  await show(context, rowsOf(plan, outcomes, 'begun'), throttle);
  const error = outcomes.find(({ error }) => error !== undefined)?.error;
  if (error !== undefined) throw error;
  return undefined;
}

/**
 * Shows the status of each partition in the file. Like Kafka's --verify, removes the throttles when no
 * reassignments are left in the cluster.
 */
export async function reassignmentStatus(
  context: CommandContext,
  [path]: readonly string[],
  { wait = false }: { readonly wait?: boolean },
): Promise<number | undefined> {
  if (wait && !(await waitForMoves(context))) return exitCodes.unhealthy;
  if (path === undefined) return showOngoing(context);
  const plan = await readPlan(context, path);
  const { rows, throttle } = await withAdmin(context.cluster, (admin) => verifyReassignment(admin, plan));
  await show(context, rows, throttle);
  return rows.every(({ status }) => status === 'complete') ? undefined : exitCodes.unhealthy;
}

/** Returns false if the command was interrupted. */
async function waitForMoves(context: CommandContext): Promise<boolean> {
  return withAdmin(context.cluster, async (admin) => {
    const ongoing = await admin.cluster.listPartitionReassignments();
    if (!(await watchMoves(context, admin, ongoing.length))) return false;
    const topics = (await admin.topics.list()).map(({ name }) => name);
    context.io.stderr.write(`${await removeThrottle(admin, topics)}\n`);
    return true;
  });
}

async function showOngoing(context: CommandContext): Promise<undefined> {
  const ongoing = await withAdmin(context.cluster, (admin) => admin.cluster.listPartitionReassignments());
  const rows = ongoing.map((move): MoveRow => ({
    topic: move.topic,
    partition: move.partition,
    replicas: move.replicas,
    status: 'moving',
    message: `adding ${move.addingReplicas.join(',') || '-'}, removing ${move.removingReplicas.join(',') || '-'}`,
  }));
  await show(context, rows, '');
  return undefined;
}

export async function cancelReassignment(
  context: CommandContext,
  [path]: readonly string[],
  { topic, all }: { readonly topic?: string; readonly all?: true },
): Promise<undefined> {
  if ([path, topic, all].filter((each) => each !== undefined).length !== 1)
    throw usageFailure('give a file, --topic or --all', 'e.g. tidemark reassign cancel --topic orders:0');
  const names = new Set(path === undefined ? [topic] : (await readPlan(context, path)).map(formatPartition));
  const { moving, outcomes } = await withAdmin(context.cluster, (admin) =>
    cancelMoves(admin, (move) => all ?? (names.has(move.topic) || names.has(formatPartition(move)))),
  );
  const restored = moving.map(({ topic: name, partition, replicas, addingReplicas }) => ({
    topic: name,
    partition,
    replicas: replicas.filter((id) => !addingReplicas.includes(id)),
  }));
  await show(context, rowsOf(restored, outcomes, 'cancelled'), '');
  if (moving.length === 0) context.io.stderr.write('No such move is in progress.\n');
  if (moving.some(({ repairCause }) => repairCause !== ''))
    context.io.stderr.write(
      'The controller starts its own moves again while auto.replica.repair.enable is true.\n',
    );
  const error = outcomes.find(({ error }) => error !== undefined)?.error;
  if (error !== undefined) throw error;
  return undefined;
}
