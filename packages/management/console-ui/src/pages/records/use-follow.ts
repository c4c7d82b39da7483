// Adds new records to the newest page while the tab is visible. Each poll returns at most one page, however
// fast the topic grows.

import type { ApiError } from '@tidemark/console';
import { useEffect, useState } from 'preact/hooks';
import { errorOf, get, type Input, type Output } from '../../api.ts';
import type { Scan } from './use-scan.ts';

export interface RecordList extends Output<'records'> {
  /** Following has left out records between the ones in the list. */
  readonly hasGaps?: boolean | undefined;
  /** The list no longer ends at its `older` cursor. */
  readonly isTrimmed?: boolean | undefined;
}

const PAUSE_MS = { min: 2_000, max: 10_000 };
/** The share of the time that polls should take. */
const MAX_LOAD = 0.02;
const MAX_ROWS = 100;

/** Returns the error of the last poll. */
export function useFollow(
  input: Input<'records'>,
  { data, replace }: Scan<RecordList>,
  isFollowing: boolean,
): ApiError | undefined {
  const [lastPoll, setLastPoll] = useState<{ tookMs: number; error?: ApiError }>({ tookMs: 0 });
  useEffect(() => {
    if (!isFollowing) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    // Each outcome sets a new `lastPoll`, which schedules the next poll.
    const poll = async (): Promise<void> => {
      const startedMs = performance.now();
      try {
        if (!document.hidden) replace(await withNewRecords(input, data, signal));
        setLastPoll({ tookMs: performance.now() - startedMs });
      } catch (thrown) {
        if (!signal.aborted) setLastPoll({ tookMs: performance.now() - startedMs, error: errorOf(thrown) });
      }
    };
    const pauseMs = Math.min(Math.max(lastPoll.tookMs / MAX_LOAD, PAUSE_MS.min), PAUSE_MS.max);
    const timer = setTimeout(() => void poll(), pauseMs);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [isFollowing, data, lastPoll]);
  return isFollowing ? lastPoll.error : undefined;
}

async function withNewRecords(
  input: Input<'records'>,
  list: RecordList | undefined,
  signal: AbortSignal,
): Promise<RecordList> {
  // The transaction may have ended.
  if (list === undefined || list.records.some(({ visibility }) => visibility === 'unstable'))
    return get('records', input, signal);
  const page = await get('records', { ...input, since: list.newer.cursor }, signal);
  const records = [...page.records, ...list.records];
  return {
    ...page,
    records: records.slice(0, MAX_ROWS),
    older: list.older,
    scannedOffsets: list.scannedOffsets + page.scannedOffsets,
    hasGaps: list.hasGaps || page.older.offsetCount > 0,
    isTrimmed: list.isTrimmed || records.length > MAX_ROWS,
  };
}
