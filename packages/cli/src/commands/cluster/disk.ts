// Implements `tidemark disk`: shows disk usage by broker and by topic, and the free space.
import { diskOverview, freeDiskPercent, type BrokerDisk, type TopicSize } from '@tidemark/operations';
import { responseTimeoutMs, missingDataNote } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { formatBytes } from '../../output/quantity.ts';
import { renderDocument, renderList, renderTable, type Column } from '../../output/report.ts';

/** Returns `-` for sizes below 0, which are unknown. */
export const formatDiskSize = (bytes: number): string => (bytes < 0 ? '-' : formatBytes(bytes));

const brokerColumns: readonly Column<BrokerDisk>[] = [
  { header: 'broker', cell: ({ id }) => id, align: 'right' },
  { header: 'topics', cell: ({ sizeBytes }) => formatDiskSize(sizeBytes), align: 'right' },
  { header: 'free', cell: ({ usableBytes }) => formatDiskSize(usableBytes), align: 'right' },
  {
    header: 'free%',
    cell: (disk) => freeDiskPercent(disk) ?? '-',
    align: 'right',
  },
  { header: 'disk size', cell: ({ totalBytes }) => formatDiskSize(totalBytes), align: 'right' },
  { header: 'directory', cell: ({ path }) => path || '-', optional: true },
];

const topicColumns: readonly Column<TopicSize>[] = [
  { header: 'topic', cell: ({ name }) => name },
  { header: 'size', cell: ({ sizeBytes }) => formatBytes(sizeBytes), align: 'right' },
  {
    header: 'by broker',
    cell: ({ brokers }) => brokers.map(({ id, sizeBytes }) => `${id}: ${formatBytes(sizeBytes)}`).join(', '),
    optional: true,
  },
];

export async function diskUsage(
  context: CommandContext,
  [what]: readonly string[],
  { num }: { readonly num?: number },
): Promise<undefined> {
  const { io, cluster, output = 'table' } = context;
  const timeoutMs = responseTimeoutMs(cluster);
  const described = await withAdmin(cluster, (admin) => diskOverview(admin, timeoutMs));
  const { brokers } = described;
  const topics = described.topics.slice(0, num);
  const { width: terminalWidth } = terminalSize(io);
  const text =
    what === 'brokers'
      ? renderList(output, brokers, brokerColumns, { terminalWidth })
      : what === 'topics'
        ? renderList(output, topics, topicColumns, { terminalWidth })
        : renderDocument(output, { brokers, topics }, (wide) => [
            renderTable(brokers, brokerColumns, { wide, terminalWidth }),
            renderTable(topics, topicColumns, { wide, terminalWidth }),
          ]);
  await writeWithBackpressure(io.stdout, text);
  for (const broker of described.unreachable) {
    io.stderr.write(`${missingDataNote(cluster, broker, 'disk usage')}\n`);
  }
  return undefined;
}
