// Implements `tidemark dlq resend`: the group gets the original records again.
import type { RecordsToRedeliver } from '@tidemark/client';
import { formatPartition, resendRecords } from '@tidemark/operations';
import { withOperations } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { parseRecordAddress } from '../../partition-selection.ts';

export async function resendDeadLetters(
  context: CommandContext,
  [groupId, ...origins]: readonly string[],
  { force = false }: { readonly force?: boolean },
): Promise<undefined> {
  const named = recordsOf(origins);
  await withOperations(context, (operation) =>
    resendRecords(operation, groupId!, named, {
      force,
      onStillOpen: (partition, error) =>
        context.io.stderr.write(
          `the dead letters of ${formatPartition(partition)} are still listed as open: ${error.message}\n`,
        ),
    }),
  );
  const count = new Set(origins).size;
  const text = `${groupId} gets ${count === 1 ? 'this record' : `these ${count} records`} again\n`;
  await writeWithBackpressure(context.io.stdout, text);
  return undefined;
}

/** By partition. */
function recordsOf(origins: readonly string[]): readonly RecordsToRedeliver[] {
  const byPartition = new Map<string, { topic: string; partition: number; offsets: number[] }>();
  for (const origin of origins) {
    const name = parseRecordAddress(origin, 'list the dead letters with `tidemark dlq list GROUP`');
    const { topic, partition, offset } = name;
    const known = byPartition.get(formatPartition(name)) ?? { topic, partition, offsets: [] };
    known.offsets.push(offset);
    byPartition.set(formatPartition(name), known);
  }
  return [...byPartition.values()];
}
