// Checks what a reader of committed data gets from a log after a crash. The expected result comes from the
// batches in the log and from the history of appends, not from the log's own state. Rules:
//
//   T1  the last stable offset is the first offset of the oldest open transaction, or the log end
//   T2  the aborted transactions are those with a marker in the log
//   T3  a reader of committed data gets every batch below the last stable offset except those of aborted transactions

import type { Offset } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { AbortedFilter, batchIsControl } from '@tidemark/record';
import { parseBatches, type LogView } from './log-checks.ts';
import type { DurabilityExpectation, ModelBatch } from './log-model.ts';

const READ_BYTES = 8 * 1024;

interface Transaction {
  readonly producerId: number;
  readonly batches: ModelBatch[];
  end: ModelBatch | undefined;
}

export async function transactionViolations(
  log: PartitionLog,
  view: LogView,
  expected: DurabilityExpectation,
): Promise<string[]> {
  const faults: string[] = [];
  const { startOffset, endOffset } = view;
  const transactions = transactionsOf(historyOf(view, expected));
  const isLeft = ({ lastOffset }: ModelBatch): boolean => lastOffset >= startOffset;
  // The log may have forgotten the removed part of a transaction.
  const firsts = transactions
    .filter(({ end }) => end === undefined)
    .map(({ batches }) => ({ known: batches[0], left: batches.find(isLeft) }));
  const stable = (offsets: readonly (number | undefined)[]): number =>
    Math.max(startOffset, Math.min(endOffset, ...offsets.map((offset) => offset ?? endOffset)));
  const least = stable(firsts.map(({ known }) => known?.baseOffset));
  const most = stable(firsts.map(({ left }) => left?.baseOffset));
  const found = log.lastStableOffset(endOffset as Offset);
  if (found < least || found > most)
    faults.push(`T1: the last stable offset is ${found}, not ${least}..${most}`);

  const aborted = transactions.filter(({ end }) => end?.marker === 'abort');
  const listed = await log.abortedTransactions(startOffset as Offset, endOffset as Offset);
  for (const { producerId, batches, end } of aborted.filter((each) => each.batches.some(isLeft))) {
    const entry = listed.find(({ lastOffset }) => lastOffset === end!.baseOffset);
    const first = batches.find(isLeft)!.baseOffset;
    if (entry?.producerId !== producerId || entry.firstOffset > first) {
      const what = `${producerId} from ${first} to ${end!.baseOffset}`;
      faults.push(`T2: the aborted transaction of ${what} is listed as ${JSON.stringify(entry)}`);
    }
  }
  const ends = new Set(aborted.map(({ end }) => end!.baseOffset));
  // Each marker is listed once.
  const phantom = listed.find(({ lastOffset }) => !ends.delete(lastOffset));
  if (phantom !== undefined)
    faults.push(`T2: ${JSON.stringify(phantom)} was not aborted, or is listed twice`);

  const hidden = new Set(aborted.flatMap(({ batches }) => batches.map(({ baseOffset }) => baseOffset)));
  const wanted = parseBatches(view.bytes)
    .filter(({ bytes, baseOffset, lastOffset }) => {
      return !batchIsControl(bytes) && !hidden.has(baseOffset) && lastOffset < found;
    })
    .map(({ baseOffset }) => baseOffset);
  const got = await committedBatches(log, startOffset, found);
  if (got.join() !== wanted.join())
    faults.push(`T3: committed batches at ${got.join()}, not ${wanted.join()}`);
  return faults;
}

/** Batches that were removed from the start of the log, followed by those that are still in it. */
function historyOf(view: LogView, expected: DurabilityExpectation): ModelBatch[] {
  const found = parseBatches(view.bytes);
  const first = found[0]?.baseOffset ?? view.endOffset;
  // While the log restarts at another offset, all batches are leaving.
  const history = expected.batches.length > 0 ? expected.batches : expected.leaving;
  const removed = history.filter(({ lastOffset }) => lastOffset < first);
  // During a truncation, the log can contain removed batches or the new ones at their offsets.
  const known = [...expected.batches, ...expected.leaving];
  const present = found.map(({ bytes, baseOffset }) =>
    known.find((batch) => batch.baseOffset === baseOffset && Buffer.compare(batch.stored, bytes) === 0),
  );
  return [...removed, ...present.filter((batch) => batch !== undefined)];
}

function transactionsOf(history: readonly ModelBatch[]): Transaction[] {
  const open = new Map<number, Transaction>();
  const all: Transaction[] = [];
  for (const batch of history) {
    const { producerId } = batch;
    if (batch.marker !== undefined) {
      const ended = open.get(producerId);
      if (ended !== undefined) ended.end = batch;
      open.delete(producerId);
    } else if (batch.isTransactional === true) {
      let transaction = open.get(producerId);
      if (transaction === undefined) {
        transaction = { producerId, batches: [], end: undefined };
        open.set(producerId, transaction);
        all.push(transaction);
      }
      transaction.batches.push(batch);
    }
  }
  return all;
}

async function committedBatches(log: PartitionLog, from: number, upTo: number): Promise<number[]> {
  const offsets: number[] = [];
  for (let offset = from; offset < upTo;) {
    const options = { maxBytes: READ_BYTES, upTo: upTo as Offset, atLeastOne: true };
    const result = await log.readCommitted(offset as Offset, options);
    if (!result.ok) throw new Error(result.message);
    if (result.sizeBytes === 0) break;
    const filter = new AbortedFilter(result.aborted);
    for (const part of result.parts) {
      for (const { bytes, baseOffset } of parseBatches(part)) {
        if (!filter.isAborted(bytes) && !batchIsControl(bytes)) offsets.push(baseOffset);
      }
    }
    offset = result.nextOffset;
  }
  return offsets;
}
