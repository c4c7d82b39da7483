// Runs reassignments interactively: shows the plan with the amount of data, prompts for confirmation, sets
// the throttle, and shows the progress until all moves are complete. If the command is interrupted, the moves
// continue, and it prints how to follow them.
import type { Admin } from '@tidemark/client/admin';
import {
  executeMoves,
  followMoves,
  formatPartition,
  previewMoves,
  requireFitTargets,
  requireNoMoves,
  type MovePreview,
  type PlannedPartition,
  type SizedPartition,
} from '@tidemark/operations';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes } from '../../exit.ts';
import { formatBytes } from '../../output/quantity.ts';
import { renderList, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';

export interface RunMovesOptions {
  /**
   * Limit of the data that each broker sends and receives for the moves, in bytes per second. No limit if
   * absent.
   */
  readonly throttle?: number;
  readonly dryRun?: boolean;
  /** Whether unfit brokers may get replicas. */
  readonly allowUnfit?: boolean;
}

const columns: readonly Column<MovePreview>[] = [
  { header: 'partition', cell: formatPartition },
  { header: 'replicas', cell: ({ from }) => from.join(',') },
  { header: 'new replicas', cell: ({ to }) => to.join(',') },
  { header: 'copied', cell: ({ copiedBytes }) => formatBytes(copiedBytes), align: 'right' },
];

/** Partitions that are named when their number of replicas changes. */
const MAX_NAMED = 5;

/**
 * `placements` must contain every partition of `plan`. `prepare` runs after the confirmation and before the
 * first move. Returns true if all moves are complete.
 */
export async function runMoves(
  context: CommandContext,
  admin: Admin,
  placements: readonly SizedPartition[],
  plan: readonly PlannedPartition[],
  { throttle, dryRun = false, allowUnfit = false }: RunMovesOptions,
  prepare: () => Promise<void> = () => Promise.resolve(),
): Promise<boolean> {
  const rows = previewMoves({ places: placements, plan });
  if (!allowUnfit) await requireFitTargets(admin, rows);
  const copiedBytes = rows.reduce((sum, row) => sum + row.copiedBytes, 0);
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', rows, columns));
  if (rows.length === 0) {
    if (!dryRun) await prepare();
    return true;
  }
  const what = `${rows.length} ${rows.length === 1 ? 'partition' : 'partitions'}, ${formatBytes(copiedBytes)} to copy`;
  context.io.stderr.write(`${what}\n`);
  const resized = rows.filter(({ from, to }) => from.length !== to.length);
  for (const { from, to, ...row } of resized.slice(0, MAX_NAMED)) {
    const verb = to.length < from.length ? 'reduces' : 'increases';
    context.io.stderr.write(
      `This ${verb} the replicas of ${formatPartition(row)} from ${from.length} to ${to.length}.\n`,
    );
  }
  if (resized.length > MAX_NAMED) {
    const more = resized.length - MAX_NAMED;
    context.io.stderr.write(`It also changes the number of replicas of ${more} more partitions.\n`);
  }
  if (dryRun) return false;
  await requireNoMoves(admin);
  await confirm(context, `Move ${what}?`);
  // Reading `signal` installs the Ctrl-C handler. From here on, Ctrl-C no longer exits immediately, so the
  // command can report that the moves continue.
  const { signal } = context.interruption;
  await prepare();
  const result = await executeMoves(
    admin,
    { places: placements, plan },
    {
      throttleBytesPerSecond: throttle,
      allowUnfit,
      signal,
      onProgress: printProgress(context),
      onBrokerAway: printBrokerAway(context),
      onThrottleLeft: () =>
        context.io.stderr.write(
          'Moves that have not begun may keep their throttle. To remove it: tidemark reassign status --wait\n',
        ),
    },
  );
  if (result.status === 'aborted') context.io.stderr.write(MOVES_CONTINUE);
  if (result.status === 'incomplete') {
    const { missed } = result;
    context.io.stderr.write(
      `${missed.length} of ${plan.length} partitions were not moved, e.g. ${missed[0]!}: their moves were cancelled or changed. To move them, repeat the command.\n`,
    );
  }
  return result.status === 'complete';
}

/**
 * Shows the progress of all reassignments until they are complete. Returns false if the command is
 * interrupted. `total` is the number of partitions that were started.
 */
export async function watchMoves(context: CommandContext, admin: Admin, total: number): Promise<boolean> {
  const { signal } = context.interruption;
  const isDone = await followMoves(admin, total, {
    signal,
    onProgress: printProgress(context),
    onBrokerAway: printBrokerAway(context),
  });
  if (!isDone) context.io.stderr.write(MOVES_CONTINUE);
  return isDone;
}

const MOVES_CONTINUE =
  'The moves continue without this command. To follow them: tidemark reassign status --wait\n';

export const printProgress =
  ({ io }: CommandContext) =>
  (moved: number, total: number): void => {
    io.stderr.write(`moved ${moved} of ${total} partitions\n`);
  };

const printBrokerAway =
  ({ io }: CommandContext) =>
  (id: number): void => {
    io.stderr.write(
      `Moves are waiting for broker ${id}, which is away, and keep their old replicas meanwhile. Start it, or cancel them: tidemark reassign cancel --topic TOPIC\n`,
    );
  };

export const exitCodeOf = (isDone: boolean, { dryRun = false }: RunMovesOptions): number | undefined =>
  isDone || dryRun ? undefined : exitCodes.unhealthy;
