// Implements `tidemark backup create`, `status`, `verify` and `prune`.
import type { Admin, BackupPart, BackupStatus } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, type ExitCode } from '../../exit.ts';
import { formatAge, formatBytes, formatCount } from '../../output/quantity.ts';
import { renderDocument, renderTable, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import { lines } from '../topic/restored-cluster-view.ts';

const columns: readonly Column<BackupPart>[] = [
  { header: 'part', cell: ({ type, name }) => (type === 'cluster' ? name : `${type} ${name}`) },
  { header: 'state', cell: ({ state }) => state },
  { header: 'age', cell: ({ ageMs }) => (ageMs < 0 ? '-' : formatAge(ageMs)), align: 'right' },
  { header: 'cause', cell: ({ detail }) => detail || '-' },
];

const isProblem = ({ state }: BackupPart): boolean => ['held-back', 'missing', 'overdue'].includes(state);

/** Returns a function that prints what a backup waits for, whenever that changes. */
export function waitReporter({ io }: CommandContext): (cause: string) => void {
  let shown = '';
  return (cause) => {
    if (cause !== shown) io.stderr.write(`Waiting: ${cause}\n`);
    shown = cause;
  };
}

export const prunedText = (folders: readonly string[]): string =>
  folders.length === 0
    ? 'The bucket has no earlier backups.'
    : `Deleted the earlier backups in ${folders.join(', ')}.`;

export async function pruneBackups(
  context: CommandContext,
  _arguments: readonly string[],
  { fromCluster, acceptLoss }: { readonly fromCluster?: string; readonly acceptLoss?: readonly string[] },
): Promise<ExitCode> {
  await confirm(
    context,
    `Delete the backups of all other clusters with the ID ${fromCluster ?? 'of this one'}?`,
  );
  const options = {
    sourceCluster: fromCluster,
    acceptedLosses: acceptLoss,
    onWaiting: waitReporter(context),
  };
  const deletedFolders = await withAdmin(context.cluster, (admin) => admin.backups.prune(options));
  const text = renderDocument(context.output ?? 'table', { deletedFolders }, () => [
    lines([prunedText(deletedFolders)]),
  ]);
  await writeWithBackpressure(context.io.stdout, text);
  return exitCodes.ok;
}

export async function createBackup(context: CommandContext): Promise<ExitCode> {
  const onWaiting = waitReporter(context);
  const status = await withAdmin(context.cluster, (admin) => admin.backups.create({ onWaiting }));
  const exceptions = status.parts.filter(({ state }) => state !== 'current');
  return showStatus(context, status, `Created backup ${status.backup}.`, exceptions);
}

export async function latestBackupText(admin: Admin, backup: string): Promise<string> {
  if (backup !== '') return `The latest backup is ${backup}.`;
  // The status is also shown if the health check fails.
  const health = await admin.cluster.health().catch((error: unknown) => {
    if (!(error instanceof TidemarkError)) throw error;
    return undefined;
  });
  return health?.reasons.some(({ what }) => what === 'awaited-restore') === true
    ? 'This cluster is empty and waits for its restore from the bucket: run `tidemark restore`.'
    : 'There is no backup yet.';
}

export async function showBackupStatus(context: CommandContext): Promise<ExitCode> {
  const { status, latest } = await withAdmin(context.cluster, async (admin) => {
    const found = await admin.backups.status();
    return { status: found, latest: await latestBackupText(admin, found.backup) };
  });
  const goal = `A backup is due every ${formatAge(status.intervalMs)}, and overdue after ${formatAge(status.goalMs)}.`;
  return showStatus(context, status, `${latest} ${goal}`, status.parts);
}

async function showStatus(
  context: CommandContext,
  status: BackupStatus,
  headline: string,
  rows: readonly BackupPart[],
): Promise<ExitCode> {
  const { backup, wholeBackup, parts } = status;
  const hasProblems = parts.some(isProblem);
  const text = renderDocument(context.output ?? 'table', status, () => [
    lines([headline]),
    rows.length === 0 ? '' : renderTable(rows, columns),
    [backup, ''].includes(wholeBackup)
      ? ''
      : lines([`The last backup in which nothing is held back is ${wholeBackup}.`]),
    hasProblems ? lines(['`tidemark cluster health` has the next steps.']) : '',
  ]);
  await writeWithBackpressure(context.io.stdout, text);
  return hasProblems ? exitCodes.unhealthy : exitCodes.ok;
}

export async function verifyBackup(
  context: CommandContext,
  [id]: readonly string[],
  options: { readonly fromCluster?: string },
): Promise<ExitCode> {
  const verification = await withAdmin(context.cluster, (admin) =>
    admin.backups.verify({ backup: id, sourceCluster: options.fromCluster }).catch((cause: unknown) => {
      if (!(cause instanceof TidemarkError) || cause.error !== 'RESOURCE_NOT_FOUND') throw cause;
      throw new CommandFailure(cause.message, { exitCode: exitCodes.notFound, cause });
    }),
  );
  const { backup, sizeBytes, problemCount, problems, warnings } = verification;
  const headline =
    problemCount === 0
      ? `Backup ${backup} can be restored. ${formatBytes(sizeBytes)} were read and checked.`
      : `Backup ${backup} cannot be restored completely. docs/operations/backup.md has the remedies.`;
  const unlisted = problemCount - problems.length;
  const text = renderDocument(context.output ?? 'table', verification, () => [
    lines([headline]),
    lines(unlisted === 0 ? problems : [...problems, `... and ${formatCount(unlisted)} more`]),
    lines(warnings),
  ]);
  await writeWithBackpressure(context.io.stdout, text);
  return problemCount === 0 ? exitCodes.ok : exitCodes.unhealthy;
}
