// Implements `tidemark queue limit`.
import { alterQueueLimit, queueLimit, requireQueue, type QueueLimit } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { formatBytes } from '../../output/quantity.ts';
import { renderDocument } from '../../output/report.ts';

export function formatQueueLimit({ jobs, bytes, overflow }: QueueLimit): string {
  const sizes = [...(jobs === null ? [] : [`${jobs} jobs`]), ...(bytes === null ? [] : [formatBytes(bytes)])];
  return `${sizes.join(' or ')} (overflow: ${overflow})`;
}

export async function limitQueue(
  context: CommandContext,
  [name]: readonly string[],
  options: Partial<QueueLimit> & { readonly remove?: boolean },
): Promise<undefined> {
  const maxBacklog = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, name!);
    await alterQueueLimit(admin, name!, options.remove === true ? null : options);
    return queueLimit(admin, name!);
  });
  const text = `queue ${name} ${maxBacklog === null ? 'has no backlog limit' : `is limited to ${formatQueueLimit(maxBacklog)}`}\n`;
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { name, maxBacklog }, () => [text]),
  );
  return undefined;
}
