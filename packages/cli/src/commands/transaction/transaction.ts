// Implements `tidemark transaction ...`.
import type { TransactionFilter, TransactionInfo, TransactionListing } from '@tidemark/client/admin';
import { formatPartitions } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes } from '../../exit.ts';
import { isoTime } from '../../format/output-format.ts';
import { formatMs } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderList, type Column } from '../../output/report.ts';
import { confirm, willPrompt } from '../confirmation.ts';

const columns: readonly Column<TransactionListing>[] = [
  { header: 'transactional id', cell: ({ transactionalId }) => transactionalId },
  { header: 'state', cell: ({ state }) => state },
  { header: 'age', cell: ({ startTimestampMs }) => ageOf(startTimestampMs), align: 'right' },
  { header: 'producer id', cell: ({ producerId }) => producerId, align: 'right' },
  { header: 'coordinator', cell: ({ coordinatorId }) => coordinatorId, align: 'right' },
];

const UNFINISHED = ['Ongoing', 'Prepared', 'PrepareCommit', 'PrepareAbort'];

const ageOf = (timestampMs: number | undefined): string =>
  timestampMs === undefined ? '-' : formatMs(Math.max(0, Date.now() - timestampMs));

export function listTransactions(
  context: CommandContext,
  _: readonly string[],
  { state }: { readonly state?: readonly string[] },
): Promise<number | undefined> {
  return list(context, { states: state ?? [] });
}

export function findHangingTransactions(
  context: CommandContext,
  _: readonly string[],
  { longerThan }: { readonly longerThan: number },
): Promise<number | undefined> {
  return list(context, { states: UNFINISHED, minDurationMs: longerThan });
}

async function list(context: CommandContext, filter: TransactionFilter): Promise<number | undefined> {
  const found = await withAdmin(context.cluster, (admin) => admin.transactions.list(filter));
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', found.transactions, columns),
  );
  for (const { brokerId, error } of found.incomplete) {
    context.io.stderr.write(`transactions of broker ${brokerId} may be missing: ${error.message}\n`);
  }
  return found.incomplete.length === 0 ? undefined : exitCodes.unhealthy;
}

export async function describeTransaction(
  context: CommandContext,
  [transactionalId]: readonly string[],
): Promise<undefined> {
  const info = await withAdmin(context.cluster, (admin) => admin.transactions.describe(transactionalId!));
  const text = renderDocument(context.output ?? 'table', info, () => [transactionView(info)]);
  await writeWithBackpressure(context.io.stdout, text);
  return undefined;
}

function transactionView(info: TransactionInfo): string {
  const { startTimestampMs, preparedTimestampMs, partitions } = info;
  return renderFields([
    ['transactional id', info.transactionalId],
    ['state', info.state],
    ['producer', `${info.producerId}, epoch ${info.producerEpoch}`],
    ['started', startTimestampMs < 0 ? '-' : isoTime(startTimestampMs)],
    ...(preparedTimestampMs === undefined
      ? []
      : [['prepared', `${ageOf(preparedTimestampMs)} ago`] as const]),
    ['timeout', formatMs(info.timeoutMs)],
    ['partitions', partitions.length === 0 ? '-' : formatPartitions(partitions)],
    ['coordinator', `broker ${info.coordinatorId}`],
  ]);
}

/**
 * Asks for confirmation, and returns the transaction that was current before the prompt, if there is a
 * prompt. The producer may begin another transaction while the user decides, and the answer must not apply to
 * that one.
 */
async function confirmTransaction(
  context: CommandContext,
  transactionalId: string,
  question: string,
): Promise<TransactionInfo | undefined> {
  const current = willPrompt(context)
    ? await withAdmin(context.cluster, (admin) => admin.transactions.describe(transactionalId))
    : undefined;
  await confirm(context, question);
  return current;
}

export async function commitTransaction(
  context: CommandContext,
  [transactionalId]: readonly string[],
): Promise<undefined> {
  const what = `Commit the prepared transaction of ${transactionalId!}? Its application must have committed its part.`;
  const expected = await confirmTransaction(context, transactionalId!, what);
  await withAdmin(context.cluster, (admin) => admin.transactions.commit(transactionalId!, expected));
  context.io.stderr.write(`committed the prepared transaction of ${transactionalId!}\n`);
  return undefined;
}

export async function abortTransaction(
  context: CommandContext,
  [transactionalId]: readonly string[],
): Promise<undefined> {
  const what = `Abort the transaction of ${transactionalId!}? Unless it is prepared, its producer must then be restarted.`;
  const expected = await confirmTransaction(context, transactionalId!, what);
  await withAdmin(context.cluster, (admin) => admin.transactions.abort(transactionalId!, expected));
  context.io.stderr.write(`aborted the transaction of ${transactionalId!}\n`);
  return undefined;
}
