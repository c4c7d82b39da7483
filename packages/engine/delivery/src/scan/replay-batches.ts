// Reads the log from which a new leader rebuilds its job IDs or record IDs.

import type { Sleeper } from '@tidemark/async';
import { failure, isFailure, type Failure } from '@tidemark/core';
import { CpuThrottle, type Partition } from '@tidemark/replica';
import type { SourcePosition } from '@tidemark/schedule';
import { ALL_RECORDS } from './job-selection.ts';
import { scanRecords, type ScanSource } from './scan-records.ts';

const POLL_MS = 5;

/**
 * Visits all batches in the range, also those of transactions, and waits for those that are not committed
 * yet. Fails like `scanRecords`, and with LEADER_NOT_AVAILABLE after `sleeper` was closed.
 */
export async function replayBatches(
  source: ScanSource,
  offsets: { readonly from: number; readonly to: number },
  sleeper: Sleeper,
  visit: (batch: Uint8Array) => void,
): Promise<Failure | undefined> {
  // Producers are blocked until the IDs are loaded, so the scan yields to the event loop but does not pause.
  const budget = { throttle: new CpuThrottle(source.clock, 0) };
  // Producing must not depend on the object store. So where thinning has removed finished records from the
  // local disk, `nextNeeded` tells the log not to download them.
  const range = { selection: ALL_RECORDS, ...offsets, nextNeeded: () => Infinity };
  while (range.from < range.to) {
    if (range.from >= source.partition.highWatermark) await sleeper.sleep(POLL_MS);
    let batches: readonly Uint8Array[] = [];
    const scanned = await scanRecords(source, range, budget, (records) => {
      batches = records.storedBatches();
      return 'stop';
    });
    if (isFailure(scanned)) return scanned;
    // The batches of one read can be far larger after decompression, so other work may run between them.
    for (const batch of batches) {
      if (sleeper.isClosed) break;
      visit(batch);
      await budget.throttle.keep();
    }
    if (sleeper.isClosed) return failure('LEADER_NOT_AVAILABLE', 'the IDs are loaded again');
    range.from = scanned.nextOffset;
  }
  return undefined;
}

/**
 * Whether the batch that accompanies a scheduled record's control record has survived at `offset`. A failover
 * can truncate the log between the two, and `offset` is then outside the leader epoch that wrote them.
 */
export function isStagedCompletely({ log }: Partition, source: SourcePosition, offset: number): boolean {
  const epoch = log.endOffsetForEpoch(source.leaderEpoch);
  return epoch?.epoch === source.leaderEpoch && offset < epoch.endOffset;
}
