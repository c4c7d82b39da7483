// How a closing member of a group gives up its partitions, with either group protocol.
import { Interrupted, unlessAborted } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import type { PartitionHolder } from './membership.ts';

/**
 * Waits for `ended`, the end of the member's other work, and gives up all partitions. After `timeoutMs` it resolves anyway, and uncommitted
 * records are read again.
 */
export async function surrenderAll(
  holder: PartitionHolder,
  ended: Promise<unknown>,
  clock: Clock,
  timeoutMs: number,
): Promise<void> {
  const over = new AbortController();
  const timer = clock.setTimer(timeoutMs, () => over.abort(new Interrupted()));
  try {
    // A rebalance callback may still be running.
    await unlessAborted(ended, over.signal);
    const owned = holder.owned();
    if (owned.length > 0) await unlessAborted(holder.surrender(owned, over.signal), over.signal);
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
  } finally {
    timer.cancel();
  }
}
