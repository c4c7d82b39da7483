// Finds the aborted transactions of a range of offsets in the indexes of all segments, and rebuilds damaged
// or unverified indexes from the log. Contract: the search is synchronous if the entries are in memory, as
// they are for recent segments.

import type { LogContext } from '../log-context.ts';
import { rebuildProducers, replayProducer } from './producer-rebuild.ts';
import { ProducerState } from './producer-state.ts';
import { replayHeaders } from '../segment/header-replay.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import type { Segment } from '../segment/segment.ts';
import type { AbortedTransaction } from '../indexes/aborted-transaction.ts';
import type { AbortedRange } from '../indexes/transaction-index.ts';

interface SearchedLog {
  readonly directory: string;
  readonly segments: SegmentList;
}

/**
 * Returns the aborted transactions with records below `upTo` and a marker at or above `from`, as Kafka does.
 * Their first offset can be below `from`. Rejects with a DiskError, e.g. if a segment was removed during the
 * search, and with CORRUPT_MESSAGE.
 */
export function findAbortedTransactions(
  context: LogContext,
  log: SearchedLog,
  range: AbortedRange,
): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
  const found: AbortedTransaction[] = [];
  const { segments } = log;
  for (let index = Math.max(segments.floorIndex(range.from), 0); index < segments.count; index++) {
    const { aborted } = segments.at(index)!;
    if (!aborted.mayHaveEntries) continue;
    if (isBeyond(segments.at(index)!, range)) break;
    if (!aborted.isLoaded) return findStored(context, log, range);
    if (aborted.collect(context.disk, range, found) === 'complete') break;
  }
  return found;
}

async function findStored(
  context: LogContext,
  log: SearchedLog,
  range: AbortedRange,
): Promise<readonly AbortedTransaction[]> {
  const found: AbortedTransaction[] = [];
  const { segments } = log;
  const { version } = segments;
  for (const segment of segments.slice(Math.max(segments.floorIndex(range.from), 0), segments.count)) {
    const { aborted, baseOffset } = segment;
    if (!aborted.mayHaveEntries) continue;
    if (isBeyond(segment, range)) break;
    const search = await aborted.collect(context.disk, range, found);
    if (search === 'complete') break;
    if (search !== 'damaged') continue;
    // Repair the index only if the segment list is unchanged. Otherwise the file may just have been removed
    // or truncated with its segment, and the search is simply repeated.
    if (segments.version === version) {
      // For a segment after the range, first find out whether any transaction from the range is still open at
      // its start. If none is, the repeated search stops there. Otherwise, one read of a log without a
      // manifest would rebuild the indexes of all later segments.
      if (baseOffset >= range.upTo && aborted.firstOpenOffset < 0)
        await producersAtBase(context, log, segment);
      else await rebuildOnce(context, log, segment);
    }
    return findAbortedTransactions(context, log, range);
  }
  return found;
}

/** Whether all transactions with records in the range are known to have ended before the segment. */
const isBeyond = ({ baseOffset, aborted }: Segment, { upTo }: AbortedRange): boolean =>
  baseOffset >= upTo && aborted.firstOpenOffset >= upTo;

/** Loads the entries below `endOffset` into memory, because the segment will be written to from there on. */
export async function loadAbortedTransactions(
  context: LogContext,
  log: SearchedLog,
  segment: Segment,
  endOffset: number,
): Promise<void> {
  const isIntact = await segment.aborted.load(context.disk);
  if (!isIntact) await rebuildAborted(context, log, segment, endOffset);
  segment.aborted.truncateTo(endOffset);
}

/** Rebuilds the segment's index of aborted transactions. Concurrent readers share one rebuild. */
function rebuildOnce(context: LogContext, log: SearchedLog, segment: Segment): Promise<void> {
  const { aborted } = segment;
  if (aborted.isLoaded) return Promise.resolve();
  aborted.rebuilding ??= rebuildAborted(context, log, segment, endOffsetOf(log, segment)).finally(() => {
    aborted.rebuilding = undefined;
  });
  return aborted.rebuilding;
}

/**
 * Reads the markers of the segment again. Has no effect if segments are removed or replaced in the meantime.
 * The entries stay in memory until the next checkpoint.
 */
async function rebuildAborted(
  context: LogContext,
  log: SearchedLog,
  segment: Segment,
  endOffset: number,
): Promise<void> {
  const { aborted, baseOffset, path } = segment;
  const { version } = log.segments;
  const found: AbortedTransaction[] = [];
  if (endOffset > baseOffset) {
    const producers = await producersAtBase(context, log, segment);
    await replayHeaders(context, log.segments, baseOffset, endOffset, (bytes, at, base, last) => {
      const transaction = replayProducer(producers, bytes, at, base, last);
      if (transaction !== undefined) found.push(transaction);
    });
  }
  if (log.segments.version !== version || aborted.isLoaded) return;
  if (aborted.hasChecksum) {
    context.warn(`The index of aborted transactions of ${path} was missing or damaged and has been rebuilt.`);
  }
  aborted.reset(found);
}

/**
 * Rebuilds the producer state at the start of the segment, and records the first offset of the oldest
 * transaction that is open there. This is needed because a transaction can begin in an earlier segment than
 * its marker.
 */
async function producersAtBase(
  context: LogContext,
  log: SearchedLog,
  segment: Segment,
): Promise<ProducerState> {
  const { directory, segments } = log;
  const { version } = segments;
  const producers = new ProducerState(context.maxProducerIds);
  await rebuildProducers(context, { directory, segments, producers }, segment.baseOffset);
  const firstOpenOffset = producers.oldestOpen?.currentTxnFirstOffset ?? Infinity;
  if (segments.version === version) segment.aborted.firstOpenOffset = firstOpenOffset;
  return producers;
}

function endOffsetOf({ segments }: SearchedLog, segment: Segment): number {
  return segments.endOffsetOf(segments.floorIndex(segment.baseOffset), Infinity);
}
