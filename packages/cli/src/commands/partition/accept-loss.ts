// Implements `tidemark partition accept-loss`. Partitions that only wait for a stopped broker are left alone.
// A partition continues with a retired log if that is its best copy.
import { electUncleanly, explainPartition, formatPartition } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderList } from '../../output/report.ts';
import { statusTimeoutMs } from '../cluster/cluster.ts';
import { confirm } from '../confirmation.ts';

const RESTORE_FIRST = `If a backup has these records, save them first, because later backups will lack them:
  tidemark restore TOPIC --as TOPIC-saved
`;

/** Shows the loss of each partition, prompts for confirmation, and runs unclean elections. */
export async function acceptLoss(
  context: CommandContext,
  topics: readonly string[],
  { dryRun = false }: { readonly dryRun?: boolean },
): Promise<undefined> {
  const timeoutMs = statusTimeoutMs(context.cluster);
  await withAdmin(context.cluster, async (admin) => {
    const lost = (await admin.topics.describePartitions(topics, { timeoutMs }))
      .map(explainPartition)
      .filter(({ candidates }) => candidates.every(({ by }) => by === 'unclean' || by === 'retired'));
    // Any stopped broker may have a retired log.
    const { brokers } = await admin.cluster.describe();
    const stopped = brokers.filter(({ fenced }) => fenced).map(({ id }) => id);
    const rows = lost.map(({ topic, partition, candidates }) => {
      const chosen = candidates.find(({ available }) => available);
      return { topic, partition, leaderId: chosen?.brokerId ?? -1, loss: chosen?.loss.text ?? '', stopped };
    });
    await writeWithBackpressure(
      context.io.stdout,
      renderList(context.output ?? 'table', rows, [
        { header: 'partition', cell: formatPartition },
        {
          header: 'new leader',
          cell: ({ leaderId, loss }) => (leaderId < 0 ? '-' : `broker ${leaderId} ${loss}`),
        },
      ]),
    );
    if (rows.length === 0) context.io.stderr.write('No partition has lost its last copy.\n');
    for (const id of rows.length > 0 ? stopped : [])
      context.io.stderr.write(
        `Broker ${id} is stopped and may have more records. Start it first if you can.\n`,
      );
    if (rows.length > 0) context.io.stderr.write(RESTORE_FIRST);
    if (dryRun || rows.length === 0) return;
    await confirm(context, 'Give up these records for good?');
    await electUncleanly(admin, lost);
    context.io.stderr.write('The partitions have leaders again.\n');
  });
  return undefined;
}
