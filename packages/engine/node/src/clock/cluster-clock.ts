// The clock of all parts of a node. Its wall time is the cluster time, which `ClockExchange` sets and the
// monotonic clock carries on. Each reading compares the host's clock with it, so no part ever sees a jump
// that the cluster has not accepted.

import { clocksAgree, isConfirmedBasis, type ClockReport, type ClusterTime } from '@tidemark/controller';
import type { Clock, Timer } from '@tidemark/core';

/** How long the only node of a cluster deletes nothing by age after its clock has jumped, in ms. */
export const JUMP_DOUBT_MS = 3_600_000;

interface Jump {
  readonly byMs: number;
  /** The origin before the first of the jumps that are in doubt. */
  readonly fromOriginMs: number;
  /** The wall time just after the jump. */
  readonly toMs: number;
  readonly untilMs: number;
}

export class ClusterClock implements Clock {
  readonly host: Clock;
  #time: ClusterTime | undefined;
  /** The latest jump that this node has followed because it is alone. */
  #jump: Jump | undefined;

  constructor(host: Clock) {
    this.host = host;
  }

  /** Undefined until the first `set`. Until then, the wall time is that of the host, and is not confirmed. */
  get time(): ClusterTime | undefined {
    return this.#time;
  }

  /** The jump for which deletions wait now, if any. */
  get jump(): ClockReport['jump'] {
    if (this.#jump === undefined) return undefined;
    const leftMs = this.#jump.untilMs - this.monotonicMs();
    return leftMs > 0 ? { byMs: this.#jump.byMs, leftMs } : undefined;
  }

  set(time: ClusterTime): void {
    const before = this.#time;
    this.#time = time;
    if (time.basis !== 'alone') this.#jump = undefined;
    else if (before !== undefined && !clocksAgree(before.originMs, time.originMs))
      this.#jumped(before.originMs, time.originMs);
  }

  wallMs(): number {
    const nowMs = this.host.monotonicMs();
    const hostMs = this.host.wallMs();
    const time = this.#time;
    // A right clock is smoother and more exact than a time that was measured over the network.
    if (time === undefined || clocksAgree(hostMs - nowMs, time.originMs)) return hostMs;
    if (time.basis !== 'alone') return Math.floor(time.originMs + nowMs);
    // One node cannot tell a wrong clock from a host that was suspended, which must keep working.
    this.set({ basis: 'alone', originMs: hostMs - nowMs });
    return hostMs;
  }

  confirmedWallMs(): number {
    // This reading comes first, because it may notice a jump.
    const wallMs = this.wallMs();
    return isConfirmedBasis(this.#time?.basis) && this.jump === undefined ? wallMs : 0;
  }

  skippedSince(wallMs: number): number {
    if (this.#time?.basis !== 'alone') return 0;
    // This reading may notice a jump.
    this.wallMs();
    if (this.jump === undefined || wallMs >= this.#jump!.toMs) return 0;
    return Math.max(0, Math.round(this.#time.originMs - this.#jump!.fromOriginMs));
  }

  hostWallMs(): number {
    return this.host.wallMs();
  }

  monotonicMs(): number {
    return this.host.monotonicMs();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.host.setTimer(delayMs, callback);
  }

  #jumped(beforeMs: number, afterMs: number): void {
    const byMs = afterMs - beforeMs;
    const fromOriginMs = this.jump === undefined ? beforeMs : this.#jump!.fromOriginMs;
    // A return from the past does not end the doubt, because the data written meanwhile now looks old.
    const isUndone = byMs < 0 && clocksAgree(afterMs, fromOriginMs);
    const nowMs = this.monotonicMs();
    this.#jump = isUndone
      ? undefined
      : { byMs, fromOriginMs, toMs: Math.floor(afterMs + nowMs), untilMs: nowMs + JUMP_DOUBT_MS };
  }
}
