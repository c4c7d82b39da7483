// Limits the time that a node spends on refusing calls. Even a bare HTTP/2 stream costs tens of microseconds,
// so enough refusals would fill every turn of the event loop, and leave no time for the accepted calls.
//
// Contract: beyond `REFUSAL_PART` of the time, some of the refused connections may open no streams for a
// while. The others still bring at least as many calls as the node has been starting, so it stays busy.
// The calls of a held connection wait in the client at no cost, and its open streams continue. Lowering
// the limit of all connections a little would not do: every call would then use up its deadline in the
// client's queue. For the same reason, one connection is always left open. A hold would also stop commits and
// heartbeats, so a connection that carries such calls is held only if they are refused, too.

import type { Clock, Timer } from '@tidemark/core';

/**
 * The part of the node's time that refusals may take. So a node that lacks CPU time refuses fewer calls, just
 * as it starts fewer.
 */
const REFUSAL_PART = 1 / 8;
/** The time above that part may add up to this much, so that a pause of the process holds no connection. */
const BURST_MS = 150;
/**
 * While the overload lasts, connections take turns at this interval. It must be several times a usual
 * deadline, because a released connection sends all calls that have not expired yet.
 */
export const HOLD_MS = 10_000;
/** While calls are refused, their time is checked at this interval. */
const WINDOW_MS = 100;
/** A node can always afford 400 refusals per second. The time of so few is mostly chance, or cold code. */
const MAX_REFUSAL_MS = (1_000 * REFUSAL_PART) / 400;
/** The time of a refusal is the mean of about this many, because a few of them include a pause. */
const SAMPLE_COUNT = 5_000;
/** A longer sample counts with this time, so that one garbage collection hardly changes the mean. */
const MAX_SAMPLE_MS = 25;
/**
 * A node is calm after `CALM_MS` in which refusals have taken less than `CALM_PART` of the time, and no call
 * has waited for longer than `CALM_WAIT_MS`. Refusals alone would not tell, because they come in waves.
 */
const CALM_PART = REFUSAL_PART / 4;
const CALM_WAIT_MS = 100;
const CALM_MS = 200;
/** Connections are released a few at a time, so that their waiting calls do not arrive in one turn. */
const RELEASE_PART = 1 / 100;
const RELEASE_MS = { overloaded: 250, calm: 20 };
/** A released connection sends its waiting calls within about this time. */
export const BACKLOG_MS = 100;
/** Refusing those calls may take this part of the time. Further releases wait meanwhile. */
const BACKLOG_PART = 1 / 4;

export interface HeldSession {
  readonly destroyed: boolean;
  settings(settings: { readonly maxConcurrentStreams: number }): void;
}

/** The calls since refusals began to take too much time, or since the last hold. */
class Episode {
  readonly arrivals = new Map<HeldSession, number>();
  readonly refused = new Set<HeldSession>();
  /** The number of calls that have arrived, less the number that have started. */
  surplus = 0;
  /** The time that refusals have taken beyond `REFUSAL_PART`. */
  excessMs = 0;
}

export class HeldConnections {
  readonly #clock: Clock;
  readonly #maxStreams: number;
  /** When each connection was held, oldest first. */
  readonly #held = new Map<HeldSession, number>();
  readonly #releasedMs = new WeakMap<HeldSession, number>();
  readonly #urgentMs = new WeakMap<HeldSession, number>();
  /** It is defined while a window is open. */
  #episode: Episode | undefined;
  #windowRefusals = 0;
  #sampleCount = 0;
  #meanRefusalMs = 0;
  #overloadedMs = -Infinity;
  /** Until then, the backlogs of earlier releases have used up their part of the time. */
  #nextReleaseMs = -Infinity;
  #windowTimer: Timer | undefined;
  #releaseTimer: Timer | undefined;

  /** `maxStreams` is the usual limit for the concurrent streams of a connection. */
  constructor(clock: Clock, maxStreams: number) {
    this.#clock = clock;
    this.#maxStreams = maxStreams;
  }

  /** Call this when a call arrives. */
  onArrived(session: HeldSession, isUrgent: boolean): void {
    if (isUrgent) this.#urgentMs.set(session, this.#clock.monotonicMs());
    const episode = this.#episode;
    if (episode === undefined || this.#held.has(session) || this.sendsBacklog(session)) return;
    episode.arrivals.set(session, (episode.arrivals.get(session) ?? 0) + 1);
    episode.surplus += 1;
  }

  /** Call this when a call starts. */
  onStarted(waitedMs: number): void {
    if (waitedMs > CALM_WAIT_MS) this.#overloadedMs = this.#clock.monotonicMs();
    if (this.#episode !== undefined) this.#episode.surplus -= 1;
  }

  /** `usedMs` is the time that the refusal has taken. */
  onRefused(session: HeldSession, usedMs: number, isUrgent: boolean): void {
    this.#sampleCount = Math.min(this.#sampleCount + 1, SAMPLE_COUNT);
    this.#meanRefusalMs += (Math.min(usedMs, MAX_SAMPLE_MS) - this.#meanRefusalMs) / this.#sampleCount;
    if (isUrgent) this.#urgentMs.delete(session);
    // A backlog is no sign of overload. Otherwise each release would keep the node from becoming calm.
    if (this.sendsBacklog(session)) {
      const fromMs = Math.max(this.#nextReleaseMs, this.#releasedMs.get(session)!);
      this.#nextReleaseMs = fromMs + this.#refusalMs / BACKLOG_PART;
    } else if (!this.#held.has(session)) {
      if (this.#episode === undefined) this.#openWindow(new Episode());
      this.#episode!.refused.add(session);
      this.#windowRefusals += 1;
    }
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
    this.#windowTimer?.cancel();
    this.#releaseTimer?.cancel();
  }

  get #refusalMs(): number {
    return Math.min(this.#meanRefusalMs, MAX_REFUSAL_MS);
  }

  #openWindow(episode: Episode): void {
    const startMs = this.#clock.monotonicMs();
    this.#episode = episode;
    this.#windowRefusals = 0;
    this.#windowTimer = this.#clock.setTimer(WINDOW_MS, () => this.#endWindow(episode, startMs));
  }

  #endWindow(episode: Episode, startMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const usedMs = this.#windowRefusals * this.#refusalMs;
    if (usedMs > (nowMs - startMs) * CALM_PART) this.#overloadedMs = nowMs;
    episode.excessMs += usedMs - (nowMs - startMs) * REFUSAL_PART;
    this.#episode = undefined;
    if (episode.excessMs > BURST_MS) this.#hold(episode, nowMs);
    else if (episode.excessMs > 0) this.#openWindow(episode);
  }

  /**
   * A hold also stops the calls of a connection that would have started, and the node can start more calls
   * once it refuses fewer. So one hold removes about half of the surplus, and never more than all of it.
   */
  #hold({ arrivals, refused, surplus }: Episode, nowMs: number): void {
    const callsOf = (session: HeldSession): number => arrivals.get(session) ?? 0;
    const releasedMs = (session: HeldSession): number => this.#releasedMs.get(session) ?? 0;
    const open = [...refused].filter((session) => !session.destroyed);
    const meanCalls = open.reduce((sum, session) => sum + callsOf(session), 0) / open.length;
    const heavy = open
      .filter((session) => 2 * callsOf(session) >= meanCalls)
      .filter((session) => nowMs - (this.#urgentMs.get(session) ?? -Infinity) > HOLD_MS)
      .sort((one, other) => releasedMs(one) - releasedMs(other));
    let left = surplus;
    for (const session of heavy.slice(0, -1)) {
      if (left <= surplus / 2) break;
      if (callsOf(session) > left) continue;
      left -= callsOf(session);
      session.settings({ maxConcurrentStreams: 0 });
      this.#held.set(session, nowMs);
    }
    if (this.#releaseTimer === undefined) this.#release();
  }

  #release(): void {
    const nowMs = this.#clock.monotonicMs();
    const isCalm = nowMs - this.#overloadedMs > CALM_MS;
    let left = nowMs < this.#nextReleaseMs ? 0 : Math.ceil(this.#held.size * RELEASE_PART);
    for (const [session, heldMs] of this.#held) {
      if (left === 0 || (!isCalm && nowMs - heldMs < HOLD_MS)) break;
      this.#held.delete(session);
      if (session.destroyed) continue;
      left -= 1;
      this.#releasedMs.set(session, nowMs);
      session.settings({ maxConcurrentStreams: this.#maxStreams });
    }
    const delayMs = isCalm ? RELEASE_MS.calm : RELEASE_MS.overloaded;
    this.#releaseTimer =
      this.#held.size === 0 ? undefined : this.#clock.setTimer(delayMs, () => this.#release());
  }
}
