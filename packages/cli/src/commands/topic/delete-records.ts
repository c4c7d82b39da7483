// Implements `tidemark topic delete-records`: raises the log start offset of partitions. This cannot be
// undone, so the command shows the affected offsets and prompts for confirmation first.
import { formatPartition, planRecordDeletion, type PlannedRecordDeletion } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { parsePositionOption, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderList, type Column } from '../../output/report.ts';
import { parseTopicSelector } from '../../partition-selection.ts';
import { confirm } from '../confirmation.ts';

export interface DeleteRecordsOptions {
  readonly before: string;
  readonly dryRun?: boolean;
}

const columns: readonly Column<PlannedRecordDeletion>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'start', cell: ({ logStartOffset }) => logStartOffset, align: 'right' },
  { header: 'before', cell: ({ beforeOffset }) => beforeOffset, align: 'right' },
  { header: 'offsets', cell: ({ offsets }) => offsets, align: 'right' },
];

export async function deleteRecords(
  context: CommandContext,
  selectors: readonly string[],
  { before, dryRun = false }: DeleteRecordsOptions,
): Promise<undefined> {
  const spec = parsePositionOption(context, before);
  const rows = await withAdmin(context.cluster, (admin) =>
    planRecordDeletion(admin, selectors.map(parseTopicSelector), spec),
  );
  const due = rows.filter(({ offsets }) => offsets > 0);
  const total = due.reduce((sum, { offsets }) => sum + offsets, 0);
  if (!dryRun && due.length > 0) {
    const named = due.map((each) => `${formatPartition(each)} below ${each.beforeOffset}`).join(', ');
    await confirm(context, `Permanently delete ${total} offsets: ${named}?`);
  }
  // Partitions that already start at the offset are included, because some replicas may not have applied the
  // change yet.
  if (!dryRun) await withAdmin(context.cluster, (admin) => admin.topics.deleteRecords(rows));
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', rows, columns));
  return undefined;
}
