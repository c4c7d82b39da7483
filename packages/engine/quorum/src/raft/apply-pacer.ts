// Limits the committed records that a node applies in one turn of the event loop. A node that has fallen
// behind receives tens of thousands at once. This does not use `LongWork`, because metadata must never wait
// behind the work of clients.

import { sleep } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import type { Entry } from '@tidemark/raft';

/** A larger entry has a turn of its own. */
export const METADATA_RECORDS_PER_TURN = 300;

/**
 * Resolves after the event loop has read its sockets. One timer is not enough, because after long work it is
 * already due and can run at once.
 */
export async function afterSockets(clock: Clock): Promise<void> {
  await sleep(clock, 1);
  await sleep(clock, 0);
}

export class ApplyPacer {
  /**
   * The records since the last wait. Turns that have ended by themselves are not noticed, which needs no
   * timer.
   */
  #recordCount = 0;

  /** Counts the entries and returns true if they may be applied now. */
  admit(entries: readonly Entry[]): boolean {
    if (entries.length === 0) return true;
    const total = this.#recordCount + entries.at(-1)!.endOffset - entries[0]!.baseOffset;
    if (total > METADATA_RECORDS_PER_TURN && (this.#recordCount > 0 || entries.length > 1)) return false;
    this.#recordCount = total;
    return true;
  }

  async nextTurn(clock: Clock): Promise<void> {
    await afterSockets(clock);
    this.#recordCount = 0;
  }
}
