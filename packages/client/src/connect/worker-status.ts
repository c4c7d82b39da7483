// The status of a worker. It is computed when it is read, so it costs a running worker nothing.
import { TidemarkError, type Clock } from '@tidemark/core';
import { CoordinatorContact } from '../group/coordinator-contact.ts';
import { isDenied } from '../jobs/denied.ts';
import type { TimeLimit } from './time-limit.ts';

/**
 * - `starting`: no broker has accepted the worker yet.
 * - `running`: the worker is a member of its group, and takes work.
 * - `reconnecting`: a call to a broker has failed, or has had no response for 10 s.
 * - `failed`: an error that retries cannot fix blocks the worker, such as a missing permission. The worker
 *   keeps trying, and runs again once an operator has removed the cause.
 * - `stopping` and `stopped`: `close` was called, and has resolved.
 */
export type WorkerState = 'failed' | 'reconnecting' | 'running' | 'starting' | 'stopped' | 'stopping';

export interface WorkerStatus {
  readonly state: WorkerState;
  /** The worker's latest error, which stays after a recovery. Errors of handlers go only to `onError`. */
  readonly lastError: unknown;
  /** The number of handlers that the worker is waiting for. */
  readonly running: number;
  /** The number of handlers that still run after their time limit. At 100, the worker takes no more work. */
  readonly abandoned: number;
  /** True if the state is `running`, and the worker is below its limit of abandoned handlers. */
  readonly isHealthy: boolean;
}

/** What the status needs from the loop behind a worker. */
export interface MonitoredLoop {
  readonly handlers: Pick<TimeLimit, 'abandoned' | 'isFull' | 'running'>;
  /** An error that currently keeps the loop from reading a topic or partition, but does not end its run. */
  readonly readError: unknown;
}

/**
 * How long a restarted loop must run before a permanent error counts as gone. A heartbeat proves too little,
 * because the error may come from a later step, such as a commit.
 */
const RECOVERY_MS = 3_000;

export class WorkerMonitor {
  /** The loop passes this to its consumer. */
  readonly contact: CoordinatorContact;
  readonly #clock: Clock;
  #closeState: 'stopped' | 'stopping' | undefined;
  #lastError: unknown;
  /** Set if the loop's previous run has rejected. `restartedMs` is Infinity during the backoff. */
  #failure: { readonly state: 'failed' | 'reconnecting'; restartedMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.contact = new CoordinatorContact(clock, (error) => {
      if (error.retriable || isRefusal(error)) this.#lastError = error;
    });
  }

  runStarted(): void {
    if (this.#failure !== undefined) this.#failure.restartedMs = this.#clock.monotonicMs();
  }

  runFailed(error: unknown): void {
    const isRetriable = error instanceof TidemarkError && error.retriable;
    this.#lastError = error;
    this.#failure = { state: isRetriable ? 'reconnecting' : 'failed', restartedMs: Infinity };
  }

  closing(state: 'stopped' | 'stopping'): void {
    this.#closeState = state;
  }

  status({ handlers, readError }: MonitoredLoop): WorkerStatus {
    this.#lastError = readError ?? this.#lastError;
    const state = this.#closeState ?? (readError === undefined ? this.#state() : 'failed');
    const { running, abandoned, isFull } = handlers;
    return {
      state,
      lastError: this.#lastError,
      running,
      abandoned,
      isHealthy: state === 'running' && !isFull,
    };
  }

  #state(): WorkerState {
    const { acceptedMs = -Infinity, error, isSilent } = this.contact;
    if (isRefusal(error)) return 'failed';
    if (error?.retriable === true || isSilent) return 'reconnecting';
    if (this.#failure !== undefined) {
      const { state, restartedMs } = this.#failure;
      if (acceptedMs < restartedMs + (state === 'failed' ? RECOVERY_MS : 0)) return state;
    }
    return acceptedMs === -Infinity ? 'starting' : 'running';
  }
}

/** A coordinator's other permanent errors, such as FENCED_MEMBER_EPOCH, only make the member join again. */
const isRefusal = (error: TidemarkError | undefined): boolean =>
  isDenied(error) || error?.error === 'SASL_AUTHENTICATION_FAILED';
