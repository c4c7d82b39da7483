// The timers of a public stream: when to send a heartbeat, and when to give up on a silent client.

import { DelayMeter, type ListeningClock } from '@tidemark/async';
import { DeadlineTimer, TidemarkError, type Clock } from '@tidemark/core';
import type { LivenessOutput } from '@tidemark/messages';
import { fieldInRange } from './field-range.ts';

const DEFAULT_HEARTBEAT_INTERVAL_MS = 10_000;
/**
 * Heartbeats are due at this many fixed times in each interval, so one can be early by a step. Idle streams
 * then share the wake-ups of the process.
 */
const STEPS_PER_INTERVAL = 40;
/** A stream has no heartbeats before its first request, so that request must arrive in time. */
const FIRST_REQUEST_TIMEOUT_MS = 30_000;

export interface LivenessListener {
  onHeartbeatDue(): void;
  onClientSilent(error: TidemarkError): void;
}

export class StreamLiveness {
  readonly #clock: Clock;
  readonly #delays: DelayMeter;
  readonly #listener: LivenessListener;
  readonly #timer: DeadlineTimer;
  readonly #connectionNumber: number;
  #heartbeatIntervalMs = Infinity;
  #clientTimeoutMs = FIRST_REQUEST_TIMEOUT_MS;
  #sentMs: number;
  /** The last message was a heartbeat. */
  #isIdle = false;
  /**
   * Monotonic time from which the client timeout is measured. Infinity while the timeout is suspended because
   * no message from the client can arrive.
   */
  #silentSinceMs: number;
  #isStopped = false;

  constructor(clock: Clock, listening: ListeningClock, listener: LivenessListener, connectionNumber = 0) {
    this.#connectionNumber = connectionNumber;
    this.#clock = clock;
    this.#delays = new DelayMeter(listening);
    this.#listener = listener;
    this.#sentMs = clock.monotonicMs();
    this.#silentSinceMs = this.#sentMs;
    this.#timer = new DeadlineTimer(clock, () => this.#check());
    this.#schedule();
  }

  /** Applies the settings of the first request. Throws INVALID_REQUEST. */
  configure({ heartbeatIntervalMs = 0, clientTimeoutMs = 0 }: Partial<LivenessOutput>): void {
    this.#heartbeatIntervalMs =
      fieldInRange('liveness.heartbeat_interval_ms', heartbeatIntervalMs, 500, 60_000) ??
      DEFAULT_HEARTBEAT_INTERVAL_MS;
    this.#clientTimeoutMs =
      fieldInRange('liveness.client_timeout_ms', clientTimeoutMs, 1_000, 3_600_000) ?? Infinity;
    this.#schedule();
  }

  sent(): void {
    this.#isIdle = false;
    this.#sentMs = this.#clock.monotonicMs();
  }

  /** Restarts the client timeout. Called when a message has arrived or the broker has resumed reading. */
  expectClient(): void {
    this.#silentSinceMs = this.#clock.monotonicMs();
    this.#delays.take();
    this.#schedule();
  }

  /**
   * Suspends the client timeout. Called when the client has half-closed the stream or the broker has paused
   * reading.
   */
  excuseClient(): void {
    this.#silentSinceMs = Infinity;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
  }

  /**
   * The second heartbeat in a row comes early, at the step that belongs to the stream's connection. From then
   * on, all idle streams of a connection share one write to its socket, which costs more than the messages.
   */
  get #heartbeatDueMs(): number {
    if (this.#heartbeatIntervalMs === Infinity) return Infinity;
    const stepMs = Math.floor(this.#heartbeatIntervalMs / STEPS_PER_INTERVAL);
    const lastStep = Math.floor(this.#sentMs / stepMs) + STEPS_PER_INTERVAL;
    const earlySteps = this.#isIdle ? (lastStep + this.#connectionNumber) % STEPS_PER_INTERVAL : 0;
    return (lastStep - earlySteps) * stepMs;
  }

  #schedule(): void {
    if (this.#isStopped) return;
    this.#timer.setAt(Math.min(this.#heartbeatDueMs, this.#silentSinceMs + this.#clientTimeoutMs));
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#heartbeatDueMs) {
      this.#sentMs = nowMs;
      this.#isIdle = true;
      this.#listener.onHeartbeatDue();
    }
    this.#silentSinceMs += this.#delays.take();
    if (nowMs < this.#silentSinceMs + this.#clientTimeoutMs) this.#schedule();
    else this.#listener.onClientSilent(this.#silenceError());
  }

  #silenceError(): TidemarkError {
    const nextStep =
      this.#heartbeatIntervalMs === Infinity
        ? 'send the first request right after opening a stream'
        : 'resume the stream, and send heartbeats from a timer or raise liveness.client_timeout_ms';
    return new TidemarkError(
      'REQUEST_TIMED_OUT',
      `the client has sent nothing for ${this.#clientTimeoutMs} ms; ${nextStep}`,
    );
  }
}
