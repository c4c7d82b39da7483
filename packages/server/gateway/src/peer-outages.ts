// Detects that this broker cannot reach a peer that the controller considers alive, as when the link between
// the two is cut. The streams of this broker should then resume on another one.
//
// Contract: all streams contribute to one verdict for each peer. A response to any of them ends the outage,
// so a peer that is only busy is not accused. Failures count only while the peer stays unfenced.

import type { Clock, ErrorName } from '@tidemark/core';

/**
 * How long requests to a peer must keep failing before it counts as unreachable. The controller fences a
 * crashed broker well within this time, so longer failures point to the network between the two brokers.
 */
export const UNREACHABLE_MS = 10_000;
/** The same time for a link that is known to be cut. The controller needs it to move the leaders. */
const CUT_MS = 2_000;
/**
 * Failures that are further apart than this count as separate outages. A time limit is needed because an idle
 * fetch stream receives no response that would show a recovery.
 */
const SAME_OUTAGE_MS = 30_000;
const MIN_FAILURES = 3;

export interface Peer {
  /** The entry in the metadata image, which replaces it when the broker is fenced or returns. */
  readonly registration: { readonly fenced: boolean };
  /** This is also false if this node does not probe the peer. */
  readonly answersProbes: boolean;
  /** See `Reachability.isLinkCut`. */
  readonly isLinkCut: boolean;
}

interface Outage {
  readonly registration: Peer['registration'];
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

  /** Counts a failed request, and returns true if the peer is unreachable. */
  onError(address: string, error: ErrorName, peer: Peer | undefined): boolean {
    // A peer that answers probes may only be busy, so its timeouts prove nothing either way.
    if (error === 'REQUEST_TIMED_OUT' && peer?.answersProbes === true) return false;
    // All other errors come from the peer.
    const isSilent = error === 'NETWORK_EXCEPTION' || error === 'REQUEST_TIMED_OUT';
    if (!isSilent || peer === undefined || peer.registration.fenced) {
      this.#outages.delete(address);
      return false;
    }
    const { registration } = peer;
    const nowMs = this.#clock.monotonicMs();
    let outage = this.#outages.get(address);
    if (outage?.registration !== registration || nowMs > outage.lastMs + SAME_OUTAGE_MS)
      this.#outages.set(address, (outage = { registration, sinceMs: nowMs, lastMs: nowMs, failureCount: 0 }));
    outage.lastMs = nowMs;
    const limitMs = peer.isLinkCut ? CUT_MS : UNREACHABLE_MS;
    return ++outage.failureCount >= MIN_FAILURES && nowMs >= outage.sinceMs + limitMs;
  }
}
