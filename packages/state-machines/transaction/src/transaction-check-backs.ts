// Which prepared transactions the coordinator asks live producers about. Their own producer has `transaction.timeout.ms` to end them.
// Afterwards, the coordinator asks with increasing backoff, one producer at a time. It gives up by age, not by the number of questions.
//
// Only in memory: a new coordinator starts with the shortest backoff.

import type { Transaction, TransactionalId } from './transaction.ts';

const INITIAL_BACKOFF_MS = 10_000;
const LAST_PAUSE_MS = 10 * 60_000;

interface CheckBack {
  readonly nextMs: number;
  readonly pauseMs: number;
}

export class TransactionCheckBacks {
  readonly #checkBacks = new Map<TransactionalId, CheckBack>();

  /** The transaction is prepared. The first question is due at `firstMs`, in monotonic time. */
  expect(transactionalId: TransactionalId, firstMs: number): void {
    this.#checkBacks.set(transactionalId, { nextMs: firstMs, pauseMs: INITIAL_BACKOFF_MS });
  }

  /**
   * Returns prepared transactions whose question is due. The next question about each of them follows after a backoff. `latest` returns
   * the current state of a transactional ID.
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
