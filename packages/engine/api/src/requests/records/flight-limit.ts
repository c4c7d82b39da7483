// Limits the batches that one producer's stream has on their way to the logs.
//
// All clients share the links to the leaders, replication and the disks, and wait behind whatever is in them.
// So the backlog of a stream stays in the queues of its partitions, where it delays no other client and forms
// larger batches. Contract: the stream's writers take turns, and one may send whenever the limit is not
// reached.

import { invariant } from '@tidemark/core';
import type { LeaderRouter } from './leader-router.ts';

type Router = Pick<LeaderRouter, 'schedule' | 'isFlushFull'>;

/**
 * The limit among nearby brokers. Twice as much gains a few percent, and doubles the latency of other
 * clients.
 */
const MIN_LIMIT_BYTES = 2 * 1024 * 1024;
/**
 * Distant brokers and slow disks need more. The shortest round trip shows their delay without that of queues.
 */
const BYTES_PER_ROUND_TRIP_MS = 128 * 1024;
/** Each record counts with this overhead, because a small one takes time, too. */
const RECORD_BYTES = 512;

/** Returns what a batch counts towards the limit. `weight` is the sum of its records' `recordWeight`. */
export const flightBytes = (batch: Uint8Array, weight: number): number =>
  batch.length + weight * RECORD_BYTES;

export class FlightLimit {
  readonly #router: Router;
  readonly #senders: (() => void)[] = [];
  #bytes = 0;
  #minRoundTripMs: number | undefined;
  #isScheduled = false;

  constructor(router: Router) {
    this.#router = router;
  }

  /** Like `LeaderRouter.schedule`, but `sender` also waits until the stream is below its limit. */
  schedule(sender: () => void): void {
    this.#senders.push(sender);
    this.#wake();
  }

  /** Counts the `flightBytes` of a batch that is being sent. */
  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Call this when the batch has its result. `roundTripMs` is undefined unless it was stored. */
  remove(bytes: number, roundTripMs: number | undefined): void {
    if (roundTripMs !== undefined)
      this.#minRoundTripMs = Math.min(this.#minRoundTripMs ?? Infinity, roundTripMs);
    this.#bytes -= bytes;
    invariant(this.#bytes >= 0, 'a batch gets one result');
    this.#wake();
  }

  get #isReached(): boolean {
    return this.#bytes >= Math.max(MIN_LIMIT_BYTES, (this.#minRoundTripMs ?? 0) * BYTES_PER_ROUND_TRIP_MS);
  }

  #wake(): void {
    if (this.#isScheduled || this.#senders.length === 0 || this.#isReached) return;
    this.#isScheduled = true;
    this.#router.schedule(this.#flush);
  }

  readonly #flush = (): void => {
    // Senders that are scheduled meanwhile wait for the next flush.
    const count = this.#senders.length;
    let at = 0;
    while (at < count && !this.#isReached && !this.#router.isFlushFull) this.#senders[at++]!();
    this.#senders.splice(0, at);
    this.#isScheduled = false;
    this.#wake();
  };
}
