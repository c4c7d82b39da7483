// Implements `tidemark cluster can-restart`: shows which nodes can be stopped now, or waits until they can.
// For rolling restarts and upgrades, by hand or from a script. Contract: it waits only for conditions that
// can change by themselves, says which, and ends by `--timeout`.
import { awaitRestartable, checkRestart, nodesOf, type RestartRow } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { renderList, type Column } from '../../output/report.ts';
import { statusTimeoutMs } from './cluster.ts';

interface RestartOptions {
  readonly wait?: boolean;
  readonly allowUnavailable?: boolean;
}

/** Returns the rows of the nodes in question. `timeoutMs` applies to each request. */
export type RestartCheck = (timeoutMs: number) => Promise<readonly RestartRow[]>;

const columns: readonly Column<RestartRow>[] = [
  { header: 'node', cell: (row) => `${nodesOf(row).join()}${row.isController ? '*' : ''}` },
  { header: 'restart', cell: ({ canRestart }) => (canRestart ? 'yes' : 'NO') },
  { header: 'reason', cell: ({ reasons }) => reasons.join('; ') || '-' },
];

/** Returns exit code 3 if the named node, or without a name any node, cannot be restarted. */
export async function canRestart(
  context: CommandContext,
  [name]: readonly string[],
  { wait = false, allowUnavailable = false }: RestartOptions,
): Promise<number | undefined> {
  if (name !== undefined && !/^\d{1,9}$/.test(name)) {
    throw usageFailure(`"${name}" is not a node ID`, 'list the nodes with `tidemark cluster info`');
  }
  const rows = await withAdmin(context.cluster, (admin) => {
    const check: RestartCheck = async (timeoutMs) => {
      const all = await checkRestart(admin, timeoutMs, allowUnavailable);
      const chosen = all.filter((row) => name === undefined || nodesOf(row).includes(Number(name)));
      if (chosen.length > 0) return chosen;
      throw usageFailure(`there is no node ${name ?? ''}`, 'list the nodes with `tidemark cluster info`');
    };
    return wait ? waitForRestart(context, check) : check(statusTimeoutMs(context.cluster));
  });
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', rows, columns));
  if (rows.some((row) => row.isPermanent)) {
    throw new CommandFailure(
      'a restart causes downtime even when all nodes are healthy, so waiting does not help',
      {
        exitCode: exitCodes.unhealthy,
        hint: 'add replicas or voters (`tidemark topic alter NAME -r 3`, `tidemark quorum add-voter`), lower min.insync.replicas, or accept the downtime with --allow-unavailable',
      },
    );
  }
  return rows.length > 0 && rows.every((row) => row.canRestart) ? undefined : exitCodes.unhealthy;
}

/**
 * Returns the last rows when all nodes can be restarted, when waiting cannot help, or after Ctrl-C. Throws a
 * failure with exit code 3 after `--timeout`.
 */
export async function waitForRestart(
  { cluster, io, interruption }: Pick<CommandContext, 'cluster' | 'io' | 'interruption'>,
  check: RestartCheck,
): Promise<readonly RestartRow[]> {
  const { signal } = interruption;
  const timeoutMs = cluster.patient ? cluster.timeoutMs : Infinity;
  // `--timeout` is for the whole wait. One frozen broker must not use it up.
  const requestMs = statusTimeoutMs({ ...cluster, patient: false });
  const onWaiting = (reason: string) => io.stderr.write(`waiting: ${reason}\n`);
  const { rows, awaited } = await awaitRestartable(() => check(requestMs), { signal, timeoutMs, onWaiting });
  if (awaited === undefined || signal.aborted) return rows;
  throw new CommandFailure(
    `a restart is still not safe after ${cluster.timeoutMs} ms (--timeout): ${awaited}`,
    {
      exitCode: exitCodes.unhealthy,
      hint: 'find the cause with `tidemark cluster health`',
    },
  );
}
