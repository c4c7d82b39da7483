// Implements `tidemark reassign ...`: reassigns partitions with files in Kafka's format.
import type { Admin, OngoingMove, PartitionOutcome } from '@tidemark/client';
import { hostLookup } from '@tidemark/core';
import { currentTopics, withAdmin } from '../../cluster-access.ts';
import { write, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { chunks, openInput } from '../../input-stream.ts';
import { renderDocument, renderTable, type Column } from '../../output/report.ts';
import { nameOf } from '../../partition-selection.ts';
import {
  parseBrokerIds,
  parseReassignment,
  proposeReassignment,
  reassignmentFile,
  throttleOf,
  type PlacedPartition,
  type PlannedPartition,
} from '../../moves/reassignment-plan.ts';
import { removeThrottle, setThrottle } from '../../moves/reassignment-throttle.ts';
import { watchMoves } from '../../moves/run-moves.ts';

const MAX_FILE_BYTES = 64 * 1_024 * 1_024;

async function readPlan(
  context: CommandContext,
  path: string | undefined,
): Promise<readonly PlannedPartition[]> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunks(openInput(context.io, path), context.interruption.signal)) {
    size += chunk.length;
    if (size > MAX_FILE_BYTES) throw usageFailure(`the reassignment is larger than ${MAX_FILE_BYTES} bytes`);
    parts.push(chunk);
  }
  const source = path === undefined || path === '-' ? 'standard input' : path;
  return parseReassignment(Buffer.concat(parts).toString('utf8'), source);
}

async function placesOf(admin: Admin, topics: readonly string[]): Promise<readonly PlacedPartition[]> {
  const found = await currentTopics(admin, [...new Set(topics)]);
  return found.flatMap(({ name, partitions, error }) => {
    if (error !== undefined) throw error;
    return partitions.map(({ partition, replicas, addingReplicas }) => ({
      topic: name,
      partition,
      replicas,
      addingReplicas,
    }));
  });
}

const countOf = ({ length }: readonly unknown[]): string =>
  length === 1 ? '1 partition is' : `${length} partitions are`;

/**
 * Always prints JSON, regardless of `-o`, because the output is the input for `apply`. `--current` prints the current assignment, which can
 * be used to revert a reassignment.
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
    const places = await placesOf(admin, topics);
    if (current) return places;
    return proposeReassignment(places, brokerIds, hostLookup((await admin.describeCluster()).nodes));
  });
  await write(context.io.stdout, `${JSON.stringify(reassignmentFile(plan), null, 2)}\n`);
  return undefined;
}

interface MoveRow extends PlannedPartition {
  readonly status: string;
  readonly message?: string;
}

const moveColumns: readonly Column<MoveRow>[] = [
  { header: 'partition', cell: nameOf },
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
  await write(context.io.stdout, text);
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

interface ApplyOptions {
  /** In bytes per second. */
  readonly throttle?: number | undefined;
  readonly additional?: boolean;
}

/** If no move begins, removes the throttle again. */
export async function beginReassignment(
  admin: Admin,
  plan: readonly PlannedPartition[],
  { throttle: rate, additional = false }: ApplyOptions,
): Promise<{ readonly outcomes: readonly PartitionOutcome[]; readonly throttle: string }> {
  const ongoing = await admin.listPartitionReassignments();
  if (ongoing.length > 0 && !additional) {
    throw new CommandFailure(`${countOf(ongoing)} already being moved`, {
      hint: 'list them with `tidemark reassign status`, or add these moves with --additional',
    });
  }
  const topics = [...new Set(plan.map(({ topic }) => topic))];
  const places = await placesOf(admin, topics);
  const moves = plan.map(({ topic, partition, replicas }) => ({ topic, partition, brokerIds: replicas }));
  if (rate === undefined) return { outcomes: await admin.reassignPartitions(moves), throttle: '' };
  let hasBegun = false;
  try {
    // Set the throttle before the reassignment, so that it applies from the start.
    const throttle = await setThrottle(admin, throttleOf(places, plan), rate);
    const outcomes = await admin.reassignPartitions(moves);
    hasBegun = outcomes.some(({ error }) => error === undefined);
    return { outcomes, throttle: hasBegun ? throttle : '' };
  } finally {
    // Moves in progress keep their throttle. They may include these, if the response was lost.
    if (!hasBegun && (await admin.listPartitionReassignments()).length === 0) {
      await removeThrottle(admin, topics);
    }
  }
}

export async function applyReassignment(
  context: CommandContext,
  [path]: readonly string[],
  options: ApplyOptions,
): Promise<undefined> {
  const plan = await readPlan(context, path);
  if (options.throttle !== undefined && options.throttle < 1)
    throw usageFailure('--throttle is at least 1 byte a second');
  const { outcomes, throttle } = await withAdmin(context.cluster, (admin) =>
    beginReassignment(admin, plan, options),
  );
  await show(context, rowsOf(plan, outcomes, 'begun'), throttle);
  const refused = outcomes.find(({ error }) => error !== undefined)?.error;
  if (refused !== undefined) throw refused;
  if (throttle !== '') {
    context.io.stderr.write(
      'the throttles remain until `tidemark reassign status FILE` reports that all moves are complete\n',
    );
  }
  return undefined;
}

/**
 * Shows the status of each partition in the file. Like Kafka's --verify, removes the throttles when no reassignments are left in the
 * cluster.
 */
export async function reassignmentStatus(
  context: CommandContext,
  [path]: readonly string[],
  {
    preserveThrottles = false,
    wait = false,
  }: { readonly preserveThrottles?: boolean; readonly wait?: boolean },
): Promise<number | undefined> {
  if (wait && !(await waitForMoves(context, preserveThrottles))) return exitCodes.unhealthy;
  if (path === undefined) return showOngoing(context);
  const plan = await readPlan(context, path);
  const { rows, throttle } = await withAdmin(context.cluster, async (admin) => {
    const topics = [...new Set(plan.map(({ topic }) => topic))];
    const ongoing = await admin.listPartitionReassignments();
    const places = await placesOf(admin, topics);
    const moving = new Map(ongoing.map((move) => [nameOf(move), move]));
    const now = new Map(places.map((place) => [nameOf(place), place]));
    return {
      rows: plan.map((each) => ({
        ...each,
        ...statusOf(each, moving.get(nameOf(each)), now.get(nameOf(each))),
      })),
      throttle:
        ongoing.length > 0
          ? `throttles were not removed: ${countOf(ongoing)} being moved`
          : preserveThrottles
            ? 'throttles were not removed'
            : await removeThrottle(admin, topics),
    };
  });
  await show(context, rows, throttle);
  return rows.every(({ status }) => status === 'complete') ? undefined : exitCodes.unhealthy;
}

function statusOf(
  { replicas }: PlannedPartition,
  move: OngoingMove | undefined,
  place: PlacedPartition | undefined,
): { readonly status: string; readonly message?: string } {
  if (move !== undefined) {
    return { status: 'moving', message: `adding ${move.addingReplicas.join(',') || '-'}` };
  }
  if (place === undefined) return { status: 'missing', message: 'the partition does not exist' };
  if (place.replicas.join() === replicas.join()) return { status: 'complete' };
  return {
    status: 'different',
    message: `the partition is not being moved, and its replicas are ${place.replicas.join(',')}`,
  };
}

/** Returns false if the command was interrupted. */
async function waitForMoves(context: CommandContext, preserveThrottles: boolean): Promise<boolean> {
  return withAdmin(context.cluster, async (admin) => {
    const ongoing = await admin.listPartitionReassignments();
    if (!(await watchMoves(context, admin, ongoing.length))) return false;
    if (preserveThrottles) return true;
    const topics = (await admin.listTopics()).map(({ name }) => name);
    context.io.stderr.write(`${await removeThrottle(admin, topics)}\n`);
    return true;
  });
}

async function showOngoing(context: CommandContext): Promise<undefined> {
  const ongoing = await withAdmin(context.cluster, (admin) => admin.listPartitionReassignments());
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
  { preserveThrottles = false }: { readonly preserveThrottles?: boolean },
): Promise<undefined> {
  const plan = await readPlan(context, path);
  const { moving, outcomes, throttle } = await withAdmin(context.cluster, async (admin) => {
    const ongoing = await admin.listPartitionReassignments();
    const names = new Set(ongoing.map(nameOf));
    const found = plan.filter((each) => names.has(nameOf(each)));
    const taken = found.map(({ topic, partition }) => ({ topic, partition, brokerIds: null }));
    const results = taken.length === 0 ? [] : await admin.reassignPartitions(taken);
    const topics = [...new Set(plan.map(({ topic }) => topic))];
    const failed = results.some(({ error }) => error !== undefined);
    const others = ongoing.length - found.length;
    const keeps = preserveThrottles || failed || others > 0;
    return {
      moving: found,
      outcomes: results,
      throttle: keeps ? 'throttles were not removed' : await removeThrottle(admin, topics),
    };
  });
  await show(context, rowsOf(moving, outcomes, 'cancelled'), throttle);
  const refused = outcomes.find(({ error }) => error !== undefined)?.error;
  if (refused !== undefined) throw refused;
  return undefined;
}
