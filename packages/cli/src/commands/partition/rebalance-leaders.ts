// Balances leaders: shows which partitions get another leader, prompts once, changes the order of their
// replicas, and elects the preferred leaders. No data is copied.
import type { Admin } from '@tidemark/client/admin';
import {
  changeLeaders,
  formatPartition,
  planLeaderRebalance,
  requireNoMoves,
  type LeaderChange,
} from '@tidemark/operations';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderList, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import type { RunMovesOptions } from './run-moves.ts';

const leaderName = (id: number): string => (id < 0 ? 'none' : `${id}`);

const columns: readonly Column<LeaderChange>[] = [
  { header: 'partition', cell: formatPartition },
  {
    header: 'leader',
    cell: ({ leaderId, newLeaderId }) =>
      leaderId === newLeaderId
        ? leaderName(leaderId)
        : `${leaderName(leaderId)} -> ${leaderName(newLeaderId)}`,
  },
  { header: 'replicas', cell: ({ from }) => from.join(',') },
  { header: 'new replicas', cell: ({ to }) => to.join(',') },
];

/** Returns true if all planned leaders were elected, or if there was nothing to do. */
export async function rebalanceLeaders(
  context: CommandContext,
  admin: Admin,
  { dryRun = false }: RunMovesOptions,
): Promise<boolean> {
  const { stdout, stderr } = context.io;
  const { changes, fenced } = await planLeaderRebalance(admin);
  const isTable = context.output === undefined || context.output === 'table' || context.output === 'wide';
  if (changes.length > 0 || !isTable) {
    await writeWithBackpressure(stdout, renderList(context.output ?? 'table', changes, columns));
  }
  if (fenced.length > 0) {
    stderr.write(
      `fenced brokers cannot lead partitions: ${fenced.join(', ')}. When they run again, repeat the command.\n`,
    );
  }
  if (changes.length === 0) {
    stderr.write(fenced.length > 0 ? 'No leader can change now.\n' : 'The leaders are already balanced.\n');
    return true;
  }
  const elected = changes.filter(({ leaderId, newLeaderId }) => leaderId !== newLeaderId);
  const what = `${elected.length} ${elected.length === 1 ? 'leader' : 'leaders'}`;
  stderr.write(`${what} to change, no data to copy\n`);
  if (dryRun) return true;
  const reordered = changes.filter(({ from, to }) => from !== to);
  if (reordered.length > 0) await requireNoMoves(admin);
  await confirm(
    context,
    elected.length > 0 ? `Change ${what}?` : `Change the preferred leader of ${changes.length} partitions?`,
  );
  const failed = await changeLeaders(admin, changes, context.interruption.signal);
  if (elected.length === 0) return true;
  if (failed.length > 0) {
    const [first] = failed;
    stderr.write(
      `${failed.length} of ${elected.length} leaders did not change, e.g. ${formatPartition(first!)}: ${first!.error!.message}. To try again, repeat the command.\n`,
    );
    return false;
  }
  stderr.write(`changed ${what}\n`);
  return true;
}
