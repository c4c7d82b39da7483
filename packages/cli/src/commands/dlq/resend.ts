// Implements `tidemark dlq resend`, after which the group gets the original records again, and `tidemark dlq discard`.
import {
  closeDeadLetters,
  formatPartition,
  offsetsByPartition,
  resendRecords,
  type RecordAddress,
  type ResendOptions,
} from '@tidemark/operations';
import { withOperations } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { parseRecordAddress } from '../../partition-selection.ts';
import { confirm } from '../confirmation.ts';

export async function resendDeadLetters(
  context: CommandContext,
  [groupId, ...origins]: readonly string[],
  { force = false, all = false }: { readonly force?: boolean; readonly all?: boolean },
): Promise<undefined> {
  const selected = selectionOf(origins, all);
  const onStillOpen: ResendOptions['onStillOpen'] = (partition, error) =>
    context.io.stderr.write(
      `the dead letters of ${formatPartition(partition)} are still listed as open: ${error.message}\n`,
    );
  const count = await withOperations(context, async (operation) => {
    if (selected === 'all') return closeDeadLetters(operation, groupId!, 'resend', 'all', { onStillOpen });
    await resendRecords(operation, groupId!, offsetsByPartition(selected), { force, onStillOpen });
    return selected.length;
  });
  const text =
    count === 0
      ? `${groupId} has no open dead letters\n`
      : `${groupId} gets ${count === 1 ? 'this record' : `these ${count} records`} again\n`;
  await writeWithBackpressure(context.io.stdout, text);
  return undefined;
}

export async function discardDeadLetters(
  context: CommandContext,
  [groupId, ...origins]: readonly string[],
  { yes = false, all = false }: { readonly yes?: boolean; readonly all?: boolean },
): Promise<undefined> {
  const selected = selectionOf(origins, all);
  if (all && !yes) await confirm(context, `Discard all dead letters of ${groupId}?`);
  const count = await withOperations(context, (operation) =>
    closeDeadLetters(operation, groupId!, 'discard', selected),
  );
  await writeWithBackpressure(
    context.io.stdout,
    `discarded ${count} dead ${count === 1 ? 'letter' : 'letters'} of ${groupId}\n`,
  );
  return undefined;
}

function selectionOf(origins: readonly string[], all: boolean): 'all' | readonly RecordAddress[] {
  const hint = 'list the dead letters with `tidemark dlq list GROUP`';
  if (all === origins.length > 0) throw usageFailure('give either records or --all', hint);
  return all ? 'all' : [...new Set(origins)].map((origin) => parseRecordAddress(origin, hint));
}
