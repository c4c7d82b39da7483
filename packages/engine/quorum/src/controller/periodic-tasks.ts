// Runs the active controller's background tasks when they are due. Contract: periodic tasks run only between
// `activate` and `deactivate`, one round at a time, with sequential commands. A round starts when the
// metadata changes or the next due time is reached, at least `MIN_TASK_INTERVAL_MS` after the previous one,
// and with backoff after a failure.

import { BACKOFF, jitterFrom, RetryTimer } from '@tidemark/async';
import type { BrokerConfig } from '@tidemark/config';
import {
  INITIAL_TASK_STATE,
  type ControllerCommand,
  type DueTasks,
  type PeriodicTaskState,
  type MetadataImage,
  type SessionsView,
} from '@tidemark/controller';
import {
  type Clock,
  errorTable,
  type Failure,
  isFailure,
  MAX_TIMER_MS,
  type Prng,
  type Timer,
} from '@tidemark/core';

/**
 * Returns the due commands and the time of the next check. Implemented by `periodicTasks` of the controller
 * package.
 */
export type DueTasksProvider = (
  image: MetadataImage,
  sessions: SessionsView,
  nowMs: number,
  config: BrokerConfig,
  state: PeriodicTaskState,
) => DueTasks;

export interface PeriodicTasksOptions {
  readonly periodicTasks: DueTasksProvider;
  readonly config: BrokerConfig;
  /** The broker sessions. The caller must reset them before it calls `activate`. */
  readonly sessions: SessionsView;
  /** The image with all decided records, committed or not. */
  readonly image: () => MetadataImage;
  /** Calls back after every committed change. Returns an unsubscribe function. */
  readonly onImage: (listener: () => void) => () => void;
  /** Submits to the controller on this node. */
  readonly submit: (command: ControllerCommand) => Promise<object>;
  /** The clock of the `sessions`. */
  readonly clock: Clock;
  readonly prng: Prng;
  readonly onDone?: ((command: ControllerCommand) => void) | undefined;
  readonly onFailure: (command: ControllerCommand, cause: Failure) => void;
  /** Called with an unexpected error, which is a bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

const MIN_TASK_INTERVAL_MS = 5;
/** Limit of commands in one round. The next round handles the rest. */
const MAX_COMMANDS = 1000;

/** State between `activate` and `deactivate`. */
interface ActiveState {
  state: PeriodicTaskState;
  isWorking: boolean;
  /** Delays the next round after one that failed or had no effect. */
  readonly retry: RetryTimer;
  /**
   * Counts metadata changes and broker sessions that ended early. If it rises during a round, the next round
   * starts as soon as possible.
   */
  changes: number;
  requestedMs: number;
  timer: Timer | undefined;
  readonly stopListening: () => void;
}

export class PeriodicTasks {
  readonly #options: PeriodicTasksOptions;
  #active: ActiveState | undefined;

  constructor(options: PeriodicTasksOptions) {
    this.#options = options;
  }

  /** Undefined unless the tasks are active. */
  get state(): PeriodicTaskState | undefined {
    return this.#active?.state;
  }

  get isActive(): boolean {
    return this.#active !== undefined;
  }

  /**
   * Called when this node becomes the active controller. `nowMs` is monotonic time. Restarts the periodic
   * tasks if they were active.
   */
  activate(nowMs: number): void {
    this.deactivate();
    const { clock, prng, onFatal } = this.#options;
    const policy = { ...BACKOFF.background, random: jitterFrom(prng) };
    const active: ActiveState = {
      state: INITIAL_TASK_STATE,
      isWorking: false,
      retry: new RetryTimer(clock, policy, () => void this.#round(active).catch(onFatal)),
      changes: 0,
      requestedMs: -Infinity,
      timer: undefined,
      stopListening: this.#options.onImage(() => this.#processUpdates(active)),
    };
    this.#active = active;
    this.#arm(active, nowMs);
  }

  /** Stops submitting commands. A command in flight may still take effect, as with a controller crash. */
  deactivate(): void {
    this.#active?.timer?.cancel();
    this.#active?.retry.close();
    this.#active?.stopListening();
    this.#active = undefined;
  }

  /** Called when a session ended early. Starts the next round without waiting for its due time. */
  runSoon(): void {
    if (this.#active !== undefined) this.#processUpdates(this.#active);
  }

  #processUpdates(active: ActiveState): void {
    active.changes += 1;
    if (active === this.#active && !active.isWorking && !active.retry.isWaiting) {
      this.#arm(active, active.requestedMs + MIN_TASK_INTERVAL_MS);
    }
  }

  #arm(active: ActiveState, atMs: number): void {
    active.timer?.cancel();
    if (atMs === Infinity) return;
    const delayMs = Math.min(Math.max(0, atMs - this.#options.clock.monotonicMs()), MAX_TIMER_MS);
    active.timer = this.#options.clock.setTimer(delayMs, () => {
      this.#round(active).catch(this.#options.onFatal);
    });
  }

  async #round(active: ActiveState): Promise<void> {
    const { periodicTasks, image, sessions, clock, config } = this.#options;
    const before = image();
    active.requestedMs = clock.monotonicMs();
    const { changes } = active;
    const { commands, nextAtMs, state } = periodicTasks(
      before,
      sessions,
      active.requestedMs,
      config,
      active.state,
    );
    active.isWorking = true;
    const areAllDone = await this.#submitAll(active, commands);
    active.isWorking = false;
    if (active !== this.#active) return;
    const soonestMs = active.requestedMs + MIN_TASK_INTERVAL_MS;
    if (areAllDone) active.state = state;
    // Without a backoff, commands that were rejected or had no effect would be retried immediately in an
    // endless loop.
    if (!areAllDone || (commands.length > 0 && image() === before)) active.retry.backOff();
    else {
      active.retry.reset();
      this.#arm(active, active.changes > changes ? soonestMs : Math.max(soonestMs, nextAtMs));
    }
  }

  /**
   * Returns whether all commands succeeded. A failed command does not block the next ones, unless its error
   * is retriable and so affects all of them.
   */
  async #submitAll(active: ActiveState, commands: readonly ControllerCommand[]): Promise<boolean> {
    let areAllDone = commands.length <= MAX_COMMANDS;
    for (const command of commands.slice(0, MAX_COMMANDS)) {
      const response = await this.#options.submit(command);
      if (active !== this.#active) return false;
      if (!isFailure(response)) {
        this.#options.onDone?.(command);
        continue;
      }
      areAllDone = false;
      this.#options.onFailure(command, response);
      if (errorTable[response.error].retriable) break;
    }
    return areAllDone;
  }
}
