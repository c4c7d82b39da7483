// Schedules check-backs, in which the coordinator asks a live producer whether a prepared transaction should
// be committed or aborted. The transaction's own producer first has `transaction.timeout.ms` to end it.
// Afterwards, the coordinator asks one producer at a time, with increasing backoff. It gives up when the
// transaction is too old, regardless of the number of check-backs.
//
// The schedule is kept only in memory, so a new coordinator starts with the shortest backoff.

import type { Transaction, TransactionalId } from './transaction.ts';

const INITIAL_BACKOFF_MS = 10_000;
const LAST_PAUSE_MS = 10 * 60_000;

interface CheckBack {
  readonly nextMs: number;
  readonly pauseMs: number;
}

export class TransactionCheckBacks {
  readonly #checkBacks = new Map<TransactionalId, CheckBack>();

  /** Schedules the first check-back of a prepared transaction for `firstMs`, in monotonic time. */
  expect(transactionalId: TransactionalId, firstMs: number): void {
    this.#checkBacks.set(transactionalId, { nextMs: firstMs, pauseMs: INITIAL_BACKOFF_MS });
  }

  /**
   * Returns the prepared transactions whose check-back is due, and schedules the next check-back of each
   * after a backoff. `latest` returns the current state of a transactional ID.
   */
  take(
    nowMs: number,
    maxCount: number,
    matches: (transactionalId: TransactionalId) => boolean,
    latest: (transactionalId: TransactionalId) => Transaction | undefined,
  ): readonly TransactionalId[] {
    const taken: TransactionalId[] = [];
    for (const [transactionalId, { nextMs, pauseMs }] of this.#checkBacks) {
      if (taken.length >= maxCount) break;
      if (latest(transactionalId)?.state !== 'Prepared') this.#checkBacks.delete(transactionalId);
      else if (nextMs <= nowMs && matches(transactionalId)) {
        const next = { nextMs: nowMs + pauseMs, pauseMs: Math.min(LAST_PAUSE_MS, 2 * pauseMs) };
        this.#checkBacks.set(transactionalId, next);
        taken.push(transactionalId);
      }
    }
    return taken;
  }
}
