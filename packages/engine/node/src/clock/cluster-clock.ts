// The clock of all parts of a node. Its wall time is the cluster time, which `ClockExchange` sets and the
// monotonic clock carries on. Each reading compares the host's clock with it, so no part ever sees a jump
// that the cluster has not followed. The time and its jumps always change together.

import {
  clocksAgree,
  followJumps,
  isConfirmedBasis,
  jumpInDoubt,
  knowsTime,
  skippedTime,
  type ClockJump,
  type ClockReport,
  type ClusterTime,
  type JumpHistory,
  type JumpWitness,
} from '@tidemark/controller';
import type { Clock, Timer } from '@tidemark/core';

export class ClusterClock implements Clock {
  readonly host: Clock;
  #time: ClusterTime | undefined;
  #jumps: readonly ClockJump[] = [];
  #stored: JumpHistory | undefined;

  constructor(host: Clock) {
    this.host = host;
  }

  /** Undefined until the first `set`. Until then, the wall time is that of the host, and is not confirmed. */
  get time(): ClusterTime | undefined {
    return this.#time;
  }

  /** The skipped time that counts towards no deletion now, if any. */
  get jump(): ClockReport['jump'] {
    // This reading comes first, because it may notice a jump.
    const wallMs = this.wallMs();
    return jumpInDoubt(this.#jumps, wallMs);
  }

  /** What this node knows about jumps. */
  get witness(): JumpWitness {
    const time = this.#time;
    if (!knowsTime({ time })) return { time, history: this.#stored };
    return { time, history: { wallMs: Math.floor(time!.originMs + this.monotonicMs()), jumps: this.#jumps } };
  }

  /** Takes what the node has stored before its start. Call this before the first `set`. */
  recall(stored: JumpHistory | undefined): void {
    this.#stored = stored;
  }

  /** Without `jumps`, this node is their only witness. */
  set(time: ClusterTime, jumps = followJumps([this.witness], time.originMs, this.monotonicMs())): void {
    this.#time = time;
    this.#jumps = jumps;
  }

  /** Lets all time that was skipped so far count. */
  acceptJumps(): void {
    this.#jumps = this.#jumps.map((jump) => ({ ...jump, isAccepted: true }));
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

  confirmedWallMs(sinceMs = -Infinity): number {
    const wallMs = this.wallMs();
    return isConfirmedBasis(this.#time?.basis) ? wallMs - skippedTime(this.#jumps, wallMs, sinceMs) : 0;
  }

  skippedSince(sinceMs: number): number {
    const wallMs = this.wallMs();
    return skippedTime(this.#jumps, wallMs, sinceMs);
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
}
