// Implements `tidemark disk`: shows disk usage by broker and by topic, and the free space.
import { diskOverview, freePercent, type BrokerDisk, type TopicSize } from '@tidemark/operations';
import { answerTimeoutMs, missingNote } from '../../broker-answers.ts';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, write, type CommandContext } from '../../command-context.ts';
import { formatBytes } from '../../output/quantity.ts';
import { renderDocument, renderList, renderTable, type Column } from '../../output/report.ts';

/** Returns `-` for sizes below 0, which are unknown. */
export const size = (bytes: number): string => (bytes < 0 ? '-' : formatBytes(bytes));

const brokerColumns: readonly Column<BrokerDisk>[] = [
  { header: 'broker', cell: ({ id }) => id, align: 'right' },
  { header: 'topics', cell: ({ sizeBytes }) => size(sizeBytes), align: 'right' },
  { header: 'free', cell: ({ usableBytes }) => size(usableBytes), align: 'right' },
  {
    header: 'free%',
    cell: (disk) => freePercent(disk) ?? '-',
    align: 'right',
  },
  { header: 'disk size', cell: ({ totalBytes }) => size(totalBytes), align: 'right' },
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
  const timeoutMs = answerTimeoutMs(cluster);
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
  await write(io.stdout, text);
  for (const broker of described.unreachable) {
    io.stderr.write(`${missingNote(cluster, broker, 'disk usage')}\n`);
  }
  return undefined;
}
