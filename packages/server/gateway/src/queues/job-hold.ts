// Keeps the promise of `WorkerStarted.hold_ms`: whenever the worker hears from this stream, each of its
// running jobs is locked for that much longer, or was reported as lost.
//
// - The in-process client gives up a job while `HOLD_PART` of its lock is left. That covers a crash of this
//   broker at any time, also while it cannot reach the leader.
// - A stream that ends renews its locks for `lockMs`.
// - A resumed stream does not know how much is left of the locks, so it is silent until it has taken them
//   over.
// - The stream ends if the queue's locks become shorter, so that the worker gets the new value.

import { HOLD_PART } from '@tidemark/client/internal';
import type { Timer } from '@tidemark/core';
import type { QueueServiceContext } from './queue-gateway.ts';
import type { WorkerOutbox } from './worker-outbox.ts';
import type { WorkerSlots } from './worker-slots.ts';

/** The rest of `resume_timeout_ms` allows for late timers and the way to the worker. */
const RESUME_PART = 0.9;
const HEARTBEATS_PER_HOLD = 4;
const MIN_HEARTBEAT_MS = 50;

export interface JobHoldOptions {
  readonly queue: string;
  readonly resumeTimeoutMs: number | undefined;
  /** The interval that the worker has asked for, or 0. */
  readonly heartbeatIntervalMs: number;
  readonly outbox: WorkerOutbox;
  readonly slots: WorkerSlots;
}

export class JobHold {
  readonly holdMs: number;
  /** How long the jobs stay locked after the stream has ended. */
  readonly lockMs: number;
  readonly #context: QueueServiceContext;
  readonly #options: JobHoldOptions;
  readonly #firstLockDurationMs: number;
  #heartbeatTimer: Timer | undefined;
  #takeoverTimer: Timer | undefined;

  constructor(context: QueueServiceContext, options: JobHoldOptions) {
    this.#context = context;
    this.#options = options;
    this.#firstLockDurationMs = this.#lockDurationMs;
    this.lockMs = options.resumeTimeoutMs ?? this.#firstLockDurationMs;
    this.holdMs = Math.ceil(Math.min(HOLD_PART * this.#firstLockDurationMs, RESUME_PART * this.lockMs));
  }

  /** Whether the queue's locks are now too short for `holdMs`. */
  get isOutdated(): boolean {
    return this.#lockDurationMs < this.#firstLockDurationMs;
  }

  /** Call this before `started` is queued. */
  start(): void {
    const { heartbeatIntervalMs, outbox, slots } = this.#options;
    const intervalMs = Math.max(MIN_HEARTBEAT_MS, Math.floor(this.holdMs / HEARTBEATS_PER_HOLD));
    if (heartbeatIntervalMs === 0 || heartbeatIntervalMs > intervalMs) this.#sendHeartbeats(intervalMs);
    if (!slots.hasRunningJobs) return;
    outbox.delayUntil(slots.pauseUntilResumed());
    // By then, the worker has stopped these jobs by its own timer.
    this.#takeoverTimer = this.#context.clock.setTimer(this.holdMs, () => slots.giveUpResuming());
  }

  close(): void {
    this.#heartbeatTimer?.cancel();
    this.#takeoverTimer?.cancel();
  }

  /** This runs for each worker at each change of the metadata, so it does not resolve all settings. */
  get #lockDurationMs(): number {
    const { config, metadata } = this.#context;
    const own = metadata.image.groupConfigs(this.#options.queue).get('share.record.lock.duration.ms');
    return Number(own ?? config.get('group.share.record.lock.duration.ms'));
  }

  #sendHeartbeats(intervalMs: number): void {
    const { outbox, slots } = this.#options;
    // Heartbeats must not pile up for a worker that does not read.
    let isQueued = false;
    const tick = (): void => {
      this.#heartbeatTimer = this.#context.clock.setTimer(intervalMs, tick);
      if (isQueued || !slots.hasRunningJobs) return;
      isQueued = true;
      void outbox.send(() => ({ heartbeat: {} })).then(() => (isQueued = false));
    };
    this.#heartbeatTimer = this.#context.clock.setTimer(intervalMs, tick);
  }
}
