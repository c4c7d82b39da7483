// The part of `tidemark topic describe` for tiered topics.
import type { ReplicaTiers } from '@tidemark/client/admin';
import type { PartitionRow } from '@tidemark/operations';
import { formatBytes, formatMs } from '../../output/quantity.ts';
import { renderTable, type Column } from '../../output/report.ts';

const columns: readonly Column<ReplicaTiers & { readonly partition: number }>[] = [
  { header: 'partition', cell: (row) => row.partition, align: 'right' },
  { header: 'local-start', cell: (row) => row.localStartOffset, align: 'right' },
  { header: 'remote-end', cell: (row) => row.remoteEndOffset, align: 'right' },
  { header: 'remote-size', cell: (row) => formatBytes(row.remoteBytes), align: 'right' },
  {
    header: 'upload-lag',
    cell: ({ uploadLagBytes, uploadLagMs, uploadOverdue }) =>
      formatBytes(uploadLagBytes) +
      (uploadLagMs > 0 ? ` for ${formatMs(uploadLagMs)}` : '') +
      (uploadOverdue ? ' (overdue)' : ''),
  },
];

/** Empty if the topic is not tiered. */
export function renderTiers(partitions: readonly PartitionRow[]): string {
  const rows = partitions.flatMap(({ partition, tiers }) => (tiers ? [{ partition, ...tiers }] : []));
  if (rows.length === 0) return '';
  const hint = rows.some((row) => row.uploadOverdue)
    ? 'Find the cause with `tidemark cluster health`.\n'
    : '';
  return renderTable(rows, columns, { wide: false }) + hint;
}
