// Enforces `partition_timeout_ms`: finds the partitions of which the client holds records, but acknowledges
// none. `ProgressWatch` does not notice them while other partitions make progress.

import { DeadlineTimer, type Clock } from '@tidemark/core';
import type { DeliveryLedger } from './delivery-ledger.ts';
import type { OpenDeliveries } from './open-deliveries.ts';

export interface PartitionWatchOptions {
  /** The listening clock. A delay of this broker is not the consumer's fault. */
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly deliveries: OpenDeliveries;
  /** Reloads the committed offsets, which a transaction may have advanced. The promise never rejects. */
  readonly refresh: () => Promise<void>;
  readonly onTimeout: (ledger: DeliveryLedger) => void;
}

interface Stall {
  readonly sinceMs: number;
  readonly closedCount: number;
}

export class PartitionWatch {
  readonly #options: PartitionWatchOptions;
  readonly #timer: DeadlineTimer;
  /** The partitions that are not paused and have unacknowledged records. */
  #stalls = new Map<DeliveryLedger, Stall>();
  #isChecking = false;
  #isClosed = false;

  constructor(options: PartitionWatchOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => void this.#check());
  }

  /** Schedules the next check. Call this method after deliveries have changed. */
  update(): void {
    const { clock, deliveries, timeoutMs } = this.#options;
    const before = this.#stalls;
    this.#stalls = new Map();
    if (this.#isClosed) return;
    for (const ledger of deliveries.ledgers) {
      const { openCount, isPaused, closedCount } = ledger;
      if (openCount === 0 || isPaused) continue;
      const known = before.get(ledger);
      const stall =
        known?.closedCount === closedCount ? known : { sinceMs: clock.monotonicMs(), closedCount };
      this.#stalls.set(ledger, stall);
      if (!this.#isChecking) this.#timer.setAt(stall.sinceMs + timeoutMs);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  async #check(): Promise<void> {
    const { clock, refresh, onTimeout } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#isChecking = true;
    if (this.#findOverdue(nowMs).length > 0) {
      await refresh();
      for (const ledger of this.#findOverdue(nowMs)) onTimeout(ledger);
    }
    this.#isChecking = false;
    this.update();
  }

  #findOverdue(nowMs: number): DeliveryLedger[] {
    this.update();
    const overdue = [...this.#stalls].filter(([, { sinceMs }]) => sinceMs + this.#options.timeoutMs <= nowMs);
    return overdue.map(([ledger]) => ledger);
  }
}
