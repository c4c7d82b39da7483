// Detects that this broker cannot reach a peer that the controller considers alive, as when the link between
// the two is cut. The streams of this broker should then resume on another one.
//
// Contract: all streams contribute to one verdict for each peer. A response to any of them ends the outage,
// so a peer that is only busy is not accused. Failures count only while the peer stays unfenced.

import type { Clock } from '@tidemark/core';

/**
 * How long requests to a peer must keep failing before it counts as unreachable. The controller fences a
 * crashed broker well within this time, so longer failures point to the network between the two brokers.
 */
export const UNREACHABLE_MS = 10_000;
/**
 * Failures that are further apart than this count as separate outages. A time limit is needed because an idle
 * fetch stream receives no response that would show a recovery.
 */
const SAME_OUTAGE_MS = 30_000;
const MIN_FAILURES = 3;

/**
 * The entry of a broker in the metadata image. The image replaces it when the broker is fenced or returns.
 */
interface Registration {
  readonly fenced: boolean;
}

interface Outage {
  readonly peer: Registration;
  readonly sinceMs: number;
  lastMs: number;
  failureCount: number;
}

export class PeerOutages {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** By the peer's address. */
  readonly #outages = new Map<string, Outage>();

  /** `clock` should stand still while this node is delayed, like the `ListeningClock`. */
  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  onResponse(address: string): void {
    this.#outages.delete(address);
  }

  /**
   * Counts a request that got no response, and returns true if the peer is unreachable. `peer` is undefined
   * if no broker is registered with this address.
   */
  onFailure(address: string, peer: Registration | undefined): boolean {
    if (peer === undefined || peer.fenced) {
      this.#outages.delete(address);
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    let outage = this.#outages.get(address);
    if (outage?.peer !== peer || nowMs > outage.lastMs + SAME_OUTAGE_MS)
      this.#outages.set(address, (outage = { peer, sinceMs: nowMs, lastMs: nowMs, failureCount: 0 }));
    outage.lastMs = nowMs;
    return ++outage.failureCount >= MIN_FAILURES && nowMs >= outage.sinceMs + UNREACHABLE_MS;
  }
}
