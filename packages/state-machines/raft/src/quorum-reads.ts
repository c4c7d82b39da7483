// Linearizable reads without a log write (Raft thesis, 6.4). A read waits for a round of messages that starts
// after it and that a majority acknowledges. This proves that no other replica led when the read arrived, so
// the leader's commit offset covers everything committed by then. One round is in flight at a time. Reads
// that arrive meanwhile share the next one.

import { failure, invariant, type Failure, type Offset } from '@tidemark/core';
import type { Outbox } from './ready.ts';

export class QuorumReads {
  readonly #outbox: Outbox;
  readonly #maxPending: number;
  /** Reads that arrived after the current round started. */
  #waiting: number[] = [];
  #underWay: number[] = [];
  #round = 0;

  constructor(outbox: Outbox, maxPending: number) {
    this.#outbox = outbox;
    this.#maxPending = maxPending;
  }

  /** Reads are waiting and no round is in flight. */
  get isWaitingToBegin(): boolean {
    return this.#waiting.length > 0 && this.#underWay.length === 0;
  }

  request(id: number): void {
    if (this.#waiting.length + this.#underWay.length >= this.#maxPending) {
      const cause = failure(
        'THROTTLING_QUOTA_EXCEEDED',
        'Too many linearizable reads are waiting. Retry later.',
      );
      this.#outbox.failedReads.push({ id, cause });
    } else this.#waiting.push(id);
  }

  /** Starts a round for the waiting reads if none is in flight. `next` returns its number. */
  begin(next: () => number): void {
    if (!this.isWaitingToBegin) return;
    this.#underWay = this.#waiting;
    this.#waiting = [];
    const round = next();
    invariant(round > this.#round, 'reads wait for a round that starts after them', { round });
    this.#round = round;
  }

  /** A majority has acknowledged `round`. Returns the number of reads that this confirms. */
  confirm(round: number, offset: Offset): number {
    if (this.#underWay.length === 0 || round < this.#round) return 0;
    const confirmed = this.#underWay;
    this.#underWay = [];
    for (const id of confirmed) this.#outbox.confirmedReads.push({ id, offset });
    return confirmed.length;
  }

  failAll(cause: Failure): void {
    for (const id of [...this.#underWay, ...this.#waiting]) this.#outbox.failedReads.push({ id, cause });
    this.#underWay = [];
    this.#waiting = [];
  }
}
