// Explains which open transactions delay consumers with `isolation.level=read_committed`, and what to do
// about it. Pure functions.
import type { NextStep } from '@tidemark/operations';
import { formatPartitions, type OpenTransaction, type UnstablePartition } from '@tidemark/operations';
import { isoTime } from '../../format/output-format.ts';
import { formatCount, formatMs } from '../../output/quantity.ts';
import { CONTROL_CHARACTERS } from '../../output/table.ts';

/** Partitions that wait for the same transaction, in the order of the first one. */
function byTransaction(partitions: readonly UnstablePartition[]): readonly (readonly UnstablePartition[])[] {
  const groups = new Map<number, UnstablePartition[]>();
  for (const each of partitions) {
    const producerId = each.transaction?.producerId ?? -1;
    groups.set(producerId, [...(groups.get(producerId) ?? []), each]);
  }
  return [...groups.values()];
}

/** One sentence for each transaction, without a full stop. */
export function describeBlockingTransactions(
  partitions: readonly UnstablePartition[],
  nowMs: number,
): readonly string[] {
  return byTransaction(partitions).map((group) => {
    const count = group.reduce((sum, each) => sum + each.highWatermark - each.lastStableOffset, 0);
    const [{ lastStableOffset, transaction }] = group as [UnstablePartition];
    const where = group.length === 1 ? `last stable offset (${lastStableOffset})` : 'last stable offsets';
    const records = count === 1 ? '1 record is' : `${formatCount(count)} records are`;
    return `${formatPartitions(group)}: ${records} waiting behind the ${where}, because ${transactionText(transaction, nowMs)}`;
  });
}

function transactionText(transaction: OpenTransaction | undefined, nowMs: number): string {
  if (transaction === undefined) return 'a transaction is open';
  const { producerId, transactionalId, sinceTimestampMs } = transaction;
  const since = `${isoTime(sinceTimestampMs)} (${formatMs(Math.max(0, nowMs - sinceTimestampMs))})`;
  return transactionalId === undefined
    ? `a transaction of producer ID ${producerId} is open, which last wrote at ${since}`
    : `the transaction of ${clean(transactionalId)} (producer ID ${producerId}) has been open since ${since}`;
}

/** Suggestions never skip records: those behind the transaction become readable when it ends. */
export function suggestTransactionFixes(partitions: readonly UnstablePartition[]): readonly NextStep[] {
  return byTransaction(partitions).flatMap(([first]) => stepsFor(first!));
}

function stepsFor({
  topic,
  partition,
  lastStableOffset,
  transaction,
}: UnstablePartition): readonly NextStep[] {
  if (transaction === undefined) {
    return [{ text: 'find the open transaction', command: 'tidemark transaction list --state Ongoing' }];
  }
  const { transactionalId, state } = transaction;
  if (transactionalId === undefined) {
    const text = 'if no coordinator knows the transaction any more, end it in this partition';
    const at = `--topic ${topic} --partition ${partition} --start-offset ${lastStableOffset}`;
    return [{ text, command: `kafka-transactions.sh --bootstrap-server HOST:PORT abort ${at}` }];
  }
  const id = shellWord(clean(transactionalId));
  const observation = { text: 'see the transaction', command: `tidemark transaction describe ${id}` };
  const abort = `tidemark transaction abort ${id}`;
  switch (state) {
    case 'Ongoing':
      return [observation, { text: 'if its producer is gone or hangs, abort it', command: abort }];
    case 'Prepared':
      return [
        observation,
        { text: 'if its application is gone and its database has not committed, abort it', command: abort },
      ];
    case undefined:
    default:
      // The outcome is decided. The coordinator retries until all partitions have it.
      return [observation];
  }
}

const clean = (text: string): string => text.replace(CONTROL_CHARACTERS, '\ufffd');

/** Quotes the text for a POSIX shell, if necessary. */
const shellWord = (text: string): string =>
  /^[\w.:/@%+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
