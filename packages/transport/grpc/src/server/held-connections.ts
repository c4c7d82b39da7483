// Limits the time that a node spends on refusing calls. Even a bare HTTP/2 stream costs tens of microseconds,
// so enough refusals would fill every turn of the event loop, and leave no time for the accepted calls.
//
// Contract: beyond `REFUSAL_MS_PER_TURN`, some of the refused connections may open no streams for a while.
// The calls of a held connection wait in the client at no cost, and its open streams continue. Lowering
// the limit of all connections a little would not do: every call would then use up its deadline in the
// client's queue. For the same reason, one connection is always left open. A hold would also stop commits and
// heartbeats, so a connection that carries such calls is held only if they are refused, too.

import type { Clock, Timer } from '@tidemark/core';

/**
 * Refusals may take about as long as the scheduler's part of a turn. Both limits are times, so a node that
 * lacks CPU time refuses fewer calls, just as it starts fewer.
 */
export const REFUSAL_MS_PER_TURN = 15;
/** The time above the limit may add up to this much, so that one long turn holds no connection. */
export const BURST_MS = 75;
/**
 * While the overload lasts, connections take turns at this interval. It must be several times a usual
 * deadline, because a released connection sends all calls that have not expired yet.
 */
export const HOLD_MS = 10_000;
/** A turn can always afford this many refusals. The time of so few is mostly chance, or code that is cold. */
const MIN_AFFORDABLE_REFUSALS = 40;
/** With so few refusals in a turn, the node has room for more connections. */
const CALM_REFUSALS = 10;
/** Connections are released a few at a time, so that their waiting calls do not arrive in one turn. */
const RELEASE_PART = 1 / 100;
const RELEASE_MS = { overloaded: 250, calm: 20 };
/** A node is calm after this time with hardly any refusals. */
const CALM_MS = 200;
/** A released connection sends its waiting calls within about this time. */
export const BACKLOG_MS = 100;

export interface HeldSession {
  readonly destroyed: boolean;
  settings(settings: { readonly maxConcurrentStreams: number }): void;
}

const countOf = (refusals: readonly (readonly [HeldSession, number])[]): number =>
  refusals.reduce((sum, [, each]) => sum + each, 0);

export class HeldConnections {
  readonly #clock: Clock;
  readonly #maxStreams: number;
  /** The refusals of this turn. */
  readonly #refusals = new Map<HeldSession, number>();
  #refusalMs = 0;
  /** When each connection was held, oldest first. */
  readonly #held = new Map<HeldSession, number>();
  readonly #releasedMs = new WeakMap<HeldSession, number>();
  readonly #urgentMs = new WeakMap<HeldSession, number>();
  #excessMs = 0;
  #overloadedMs = -Infinity;
  #timer: Timer | undefined;

  /** `maxStreams` is the usual limit for the concurrent streams of a connection. */
  constructor(clock: Clock, maxStreams: number) {
    this.#clock = clock;
    this.#maxStreams = maxStreams;
  }

  /** Call this when an urgent call arrives. */
  onUrgent(session: HeldSession): void {
    this.#urgentMs.set(session, this.#clock.monotonicMs());
  }

  /** `usedMs` is the time that the refusal has taken. */
  onRefused(session: HeldSession, usedMs: number, isUrgent = false): void {
    // One pause of the process, such as a garbage collection, must not hold a connection.
    this.#refusalMs += Math.min(usedMs, BURST_MS);
    if (isUrgent) this.#urgentMs.delete(session);
    if (this.#refusals.size === 0) this.#clock.setTimer(0, () => this.#endTurn());
    this.#refusals.set(session, (this.#refusals.get(session) ?? 0) + 1);
  }

  /**
   * Returns true if the calls that arrive now have waited in the client. Some libraries compute the timeout
   * before that wait, so such a call may be about to expire, whatever its header says.
   */
  sendsBacklog(session: HeldSession): boolean {
    const releasedMs = this.#releasedMs.get(session);
    return releasedMs !== undefined && this.#clock.monotonicMs() - releasedMs < BACKLOG_MS;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #endTurn(): void {
    const all = [...this.#refusals];
    const meanMs = Math.min(this.#refusalMs / countOf(all), REFUSAL_MS_PER_TURN / MIN_AFFORDABLE_REFUSALS);
    const refusals = all.filter(([session]) => !session.destroyed && !this.#held.has(session));
    const count = countOf(refusals);
    const usedMs = count * meanMs;
    this.#refusals.clear();
    this.#refusalMs = 0;
    if (this.#isCalm) this.#excessMs = 0;
    const nowMs = this.#clock.monotonicMs();
    if (count > CALM_REFUSALS) this.#overloadedMs = nowMs;
    this.#excessMs = Math.max(0, this.#excessMs + usedMs - REFUSAL_MS_PER_TURN);
    if (this.#excessMs <= BURST_MS) return;
    this.#excessMs = 0;
    const releasedMs = (session: HeldSession): number => this.#releasedMs.get(session) ?? 0;
    const heavy = refusals
      .filter(([, each]) => 2 * each >= count / refusals.length)
      .filter(([session]) => nowMs - (this.#urgentMs.get(session) ?? -Infinity) > HOLD_MS)
      .sort(([one], [other]) => releasedMs(one) - releasedMs(other));
    // Fewer refusals also make the turns shorter, so halving their number has more than twice the effect.
    let left = count;
    for (const [session, each] of heavy.slice(0, -1)) {
      if (left <= Math.max(REFUSAL_MS_PER_TURN / meanMs, count / 2)) break;
      left -= each;
      session.settings({ maxConcurrentStreams: 0 });
      this.#held.set(session, nowMs);
    }
    if (this.#timer === undefined) this.#release();
  }

  get #isCalm(): boolean {
    return this.#clock.monotonicMs() - this.#overloadedMs > CALM_MS;
  }

  #release(): void {
    const nowMs = this.#clock.monotonicMs();
    const isCalm = this.#isCalm;
    let left = Math.ceil(this.#held.size * RELEASE_PART);
    for (const [session, heldMs] of this.#held) {
      if (left === 0 || (!isCalm && nowMs - heldMs < HOLD_MS)) break;
      this.#held.delete(session);
      if (session.destroyed) continue;
      left -= 1;
      this.#releasedMs.set(session, nowMs);
      session.settings({ maxConcurrentStreams: this.#maxStreams });
    }
    const delayMs = isCalm ? RELEASE_MS.calm : RELEASE_MS.overloaded;
    this.#timer = this.#held.size === 0 ? undefined : this.#clock.setTimer(delayMs, () => this.#release());
  }
}
