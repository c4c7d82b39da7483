// Implements `tidemark topic producers`.
import type { PartitionProducers, ProducerInfo } from '@tidemark/client/admin';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { isoTime } from '../../format/output-format.ts';
import { renderList, type Column } from '../../output/report.ts';

type Row = Pick<PartitionProducers, 'partition'> & ProducerInfo;

const columns: readonly Column<Row>[] = [
  { header: 'partition', cell: (row) => row.partition, align: 'right' },
  { header: 'producer id', cell: (row) => row.producerId, align: 'right' },
  { header: 'epoch', cell: (row) => row.producerEpoch, align: 'right' },
  { header: 'last sequence', cell: (row) => row.lastSequence, align: 'right' },
  {
    header: 'transaction from',
    cell: ({ transactionStartOffset: start }) => (start < 0 ? '' : start),
    align: 'right',
  },
  { header: 'last batch', cell: (row) => isoTime(row.lastTimestampMs) },
];

export async function listProducers(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  const found = await withAdmin(context.cluster, async (admin) => {
    const { error, partitions } = await admin.topics.describe(name!);
    if (error !== undefined) throw error;
    return admin.topics.describeProducers(partitions.map(({ partition }) => ({ topic: name!, partition })));
  });
  const rows = found.flatMap(({ partition, producers }) => producers.map((each) => ({ partition, ...each })));
  await writeWithBackpressure(context.io.stdout, renderList<Row>(context.output ?? 'table', rows, columns));
  return undefined;
}
