// Decides how long a rebalance waits for a consumer that does not release its recalled records.
//
// Taking a partition away lets two members process the same records. So the group waits for a consumer that
// works through a few records in order, however slowly. `ProgressWatch` ends the wait for one that has
// stopped.

import type { DeliveryLedger } from './delivery-ledger.ts';
import type { DeliveryWindow } from './delivery-window.ts';

/** A consumer gets this part of its processing timeout for a backlog, but at least `MIN_BACKLOG_MS`. */
const BACKLOG_SHARE = 0.1;
const MIN_BACKLOG_MS = 30_000;

export class RevocationDeadline {
  readonly #window: DeliveryWindow;
  readonly #timeoutMs: number;
  readonly #recalledMs: number;
  readonly #acknowledgedBefore: number;
  /** The time of the first acknowledgement since the recall. Until then, one long batch may be running. */
  #answeredMs: number | undefined;

  constructor(window: DeliveryWindow, processingTimeoutMs: number, nowMs: number) {
    this.#window = window;
    this.#timeoutMs = processingTimeoutMs;
    this.#recalledMs = nowMs;
    this.#acknowledgedBefore = window.acknowledgedCount;
  }

  /** Call this after acknowledgements, with the ledgers of the partitions that are being revoked. */
  hasPassed(ledgers: readonly DeliveryLedger[], nowMs: number): boolean {
    const { acknowledgedCount, initialSize, workMs } = this.#window;
    if (acknowledgedCount === this.#acknowledgedBefore) return false;
    this.#answeredMs ??= nowMs;
    // Finished work is committed first, so that the next owner does not repeat it.
    if (ledgers.some(({ isDue }) => isDue)) return false;
    // Acknowledgements in other partitions keep `ProgressWatch` from noticing a stuck record.
    if (nowMs >= this.#recalledMs + this.#timeoutMs && ledgers.some((each) => each.overtakenCount > 0))
      return true;
    const backlogMs = Math.max(MIN_BACKLOG_MS, BACKLOG_SHARE * this.#timeoutMs, 2 * workMs);
    // One record of each partition may be a probe, which the client has got beyond its window.
    const backlog = ledgers.reduce((sum, each) => sum + Math.max(0, each.openCount - 1), 0);
    return nowMs >= this.#answeredMs + backlogMs && backlog > initialSize;
  }
}
