// Delays the repeated refusals of a client. POLICY_VIOLATION reports a limit, such as the memory for stored
// state, that lasts until an operator acts. Some clients ask again without a pause all the same.
//
// Contract: only refusals wait, for at most a second, and never so that they hold up another request.

import { backoffMs } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { ownerOf } from '../access/caller.ts';
import type { ApiCall } from '../request.ts';

/** This many refusals in a row are not delayed, so that a person or a program learns of the limit at once. */
const FREE_REFUSALS = 3;
const DELAYS = { firstMs: 100, maxMs: 1_000 };
/** A row of refusals ends after this time without one, in ms. */
const FORGET_MS = 10_000;
/** Beyond this number of rows, the one with the oldest refusal is forgotten. */
const MAX_ROWS = 4_096;

interface Row {
  readonly count: number;
  readonly lastMs: number;
}

export class RefusalDelays {
  readonly #clock: Clock;
  /**
   * By request and owner, so that a new connection, client ID or group does not begin a new row. The map is
   * ordered by `lastMs`.
   */
  readonly #rows = new Map<string, Row>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a refusal of the request `name`, and resolves when it may be sent. */
  async delay(name: string, call: ApiCall): Promise<void> {
    const repeats = this.#count(`${name} ${ownerOf(call.caller)}`) - FREE_REFUSALS;
    if (repeats <= 0 || call.isClosed) return;
    // The client must get the refusal, and not a time-out.
    const leftMs = (call.deadlineMs ?? Infinity) - this.#clock.monotonicMs();
    const delayMs = Math.max(0, Math.floor(Math.min(backoffMs(DELAYS, repeats), leftMs / 2)));
    await new Promise<void>((resolve) => {
      const timer = this.#clock.setTimer(delayMs, resolve);
      const end = (): void => {
        timer.cancel();
        resolve();
      };
      call.onEnd(end);
      // On a Kafka connection, heartbeats would pile up behind the refused commits of a running consumer.
      call.onNextRequest?.(end);
    });
  }

  #count(key: string): number {
    const nowMs = this.#clock.monotonicMs();
    for (const [oldest, { lastMs }] of this.#rows) {
      if (this.#rows.size < MAX_ROWS && nowMs - lastMs < FORGET_MS) break;
      this.#rows.delete(oldest);
    }
    const count = (this.#rows.get(key)?.count ?? 0) + 1;
    this.#rows.delete(key);
    this.#rows.set(key, { count, lastMs: nowMs });
    return count;
  }
}
