// Runs the active controller's background duties when they are due. Contract: duties run only between `activate` and `deactivate`, one
// round at a time, with sequential commands. A round starts when the metadata changes or the next due time is reached, at least
// `MIN_INTERVAL_MS` after the previous one, and with backoff after a failure.

import { Backoff, jitterFrom } from '@tidemark/async';
import type { BrokerConfig } from '@tidemark/config';
import {
  FIRST_DUTIES,
  type ControllerCommand,
  type Duties,
  type DutyState,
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

/** Returns the due commands and the time of the next check. Implemented by `duties` of the controller package. */
export type DutiesOf = (
  image: MetadataImage,
  sessions: SessionsView,
  nowMs: number,
  config: BrokerConfig,
  state: DutyState,
) => Duties;

export interface ControllerDutiesOptions {
  readonly duties: DutiesOf;
  readonly config: BrokerConfig;
  /** Must be reset before `activate`. */
  readonly sessions: SessionsView;
  /** The image with all decided records, committed or not. */
  readonly image: () => MetadataImage;
  /** Calls back after every committed change. Returns an unsubscribe function. */
  readonly onImage: (listener: () => void) => () => void;
  /** Submits to the controller on this node. */
  readonly submit: (command: ControllerCommand) => Promise<object>;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly onFailure: (command: ControllerCommand, cause: Failure) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export const MIN_INTERVAL_MS = 5;
const FIRST_PAUSE_MS = 20;
const LONGEST_PAUSE_MS = 1000;
/** Limit of commands in one round. The next round handles the rest. */
const MAX_COMMANDS = 1000;

/** State between `activate` and `deactivate`. */
interface Reign {
  state: DutyState;
  isWorking: boolean;
  /** The last round failed or had no effect. The next one waits for the backoff. */
  isPausing: boolean;
  /** Number of metadata changes and early session ends. */
  changes: number;
  askedMs: number;
  timer: Timer | undefined;
  readonly stopListening: () => void;
}

export class ControllerDuties {
  readonly #options: ControllerDutiesOptions;
  readonly #backoff: Backoff;
  #reign: Reign | undefined;

  constructor(options: ControllerDutiesOptions) {
    this.#options = options;
    this.#backoff = new Backoff(
      { firstMs: FIRST_PAUSE_MS, maxMs: LONGEST_PAUSE_MS },
      jitterFrom(options.prng),
    );
  }

  get isActive(): boolean {
    return this.#reign !== undefined;
  }

  /** Called when this node becomes the active controller. `nowMs` is monotonic time. Restarts the duties if they were active. */
  activate(nowMs: number): void {
    this.deactivate();
    this.#backoff.reset();
    const reign: Reign = {
      state: FIRST_DUTIES,
      isWorking: false,
      isPausing: false,
      changes: 0,
      askedMs: -Infinity,
      timer: undefined,
      stopListening: this.#options.onImage(() => this.#news(reign)),
    };
    this.#reign = reign;
    this.#arm(reign, nowMs);
  }

  /** Stops submitting commands. A command in flight may still take effect, as with a controller crash. */
  deactivate(): void {
    this.#reign?.timer?.cancel();
    this.#reign?.stopListening();
    this.#reign = undefined;
  }

  /** Called when a session ended early. Starts the next round without waiting for its due time. */
  hurry(): void {
    if (this.#reign !== undefined) this.#news(this.#reign);
  }

  #news(reign: Reign): void {
    reign.changes += 1;
    if (reign === this.#reign && !reign.isWorking && !reign.isPausing) {
      this.#arm(reign, reign.askedMs + MIN_INTERVAL_MS);
    }
  }

  #arm(reign: Reign, atMs: number): void {
    reign.timer?.cancel();
    if (atMs === Infinity) return;
    const delayMs = Math.min(Math.max(0, atMs - this.#options.clock.monotonicMs()), MAX_TIMER_MS);
    reign.timer = this.#options.clock.setTimer(delayMs, () => {
      this.#round(reign).catch(this.#options.onFatal);
    });
  }

  async #round(reign: Reign): Promise<void> {
    const { duties, image, sessions, clock, config } = this.#options;
    const before = image();
    reign.askedMs = clock.monotonicMs();
    const { changes } = reign;
    const { commands, nextAtMs, state } = duties(before, sessions, reign.askedMs, config, reign.state);
    reign.isWorking = true;
    const areAllDone = await this.#submitAll(reign, commands);
    reign.isWorking = false;
    if (reign !== this.#reign) return;
    const soonestMs = reign.askedMs + MIN_INTERVAL_MS;
    // Without a backoff, commands that were rejected or had no effect would be retried immediately in an endless loop.
    reign.isPausing = !areAllDone || (commands.length > 0 && image() === before);
    if (areAllDone) reign.state = state;
    if (reign.isPausing) this.#arm(reign, clock.monotonicMs() + this.#backoff.next());
    else {
      this.#backoff.reset();
      this.#arm(reign, reign.changes > changes ? soonestMs : Math.max(soonestMs, nextAtMs));
    }
  }

  /**
   * Returns whether all commands succeeded. A failed command does not block the next ones, unless its error is retriable and so affects all
   * of them.
   */
  async #submitAll(reign: Reign, commands: readonly ControllerCommand[]): Promise<boolean> {
    let areAllDone = commands.length <= MAX_COMMANDS;
    for (const command of commands.slice(0, MAX_COMMANDS)) {
      if (this.#isOvertaken(command)) continue;
      const answer = await this.#options.submit(command);
      if (reign !== this.#reign) return false;
      if (!isFailure(answer)) continue;
      areAllDone = false;
      this.#options.onFailure(command, answer);
      if (errorTable[answer.error].retriable) break;
    }
    return areAllDone;
  }

  /**
   * The broker sent a heartbeat while earlier commands were being committed. After a pause of this process, heartbeats of all brokers
   * arrive late.
   */
  #isOvertaken(command: ControllerCommand): boolean {
    if (command.type !== 'fenceBroker') return false;
    const { sessions, clock } = this.#options;
    return (sessions.deadlineMs(command.brokerId) ?? -Infinity) > clock.monotonicMs();
  }
}
