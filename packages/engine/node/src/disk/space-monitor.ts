// Measures the space of the log directory once a second, and at once when its level has changed. It logs each
// change. Contract: at most one measurement runs, so a disk that hangs blocks only one thread.

import { PeriodicTask } from '@tidemark/async';
import type { LogManager, SpaceLevel } from '@tidemark/log';
import type { NodePorts } from '../node-ports.ts';

export interface SpaceListener {
  readonly onLevel: () => void;
  /** Called after each measurement while the disk is not free, and after the one that ends that. */
  readonly onMeasured: (level: SpaceLevel) => void;
}

const CHECK_MS = 1_000;
const MESSAGES: Readonly<Record<SpaceLevel, string>> = {
  free: 'the disk has free space again',
  full: 'the disk is full: this node refuses producers, and keeps the rest for commits and deletions',
  exhausted: 'the disk is full and its headroom is used up: this node writes only metadata',
};

export class SpaceMonitor {
  readonly #ports: NodePorts;
  readonly #logManager: LogManager;
  readonly #listener: SpaceListener;
  readonly #task: PeriodicTask;
  #running: Promise<void> | undefined;
  #isClosed = false;

  constructor(ports: NodePorts, logManager: LogManager, listener: SpaceListener) {
    this.#ports = ports;
    this.#logManager = logManager;
    this.#listener = listener;
    this.#task = new PeriodicTask(ports.clock, CHECK_MS, () => this.#check(), this.#fail);
    if (logManager.space.level !== 'free') this.levelChanged();
  }

  levelChanged(): void {
    if (this.#isClosed) return;
    const { log, directory } = this.#ports;
    const { level } = this.#logManager.space;
    log[level === 'free' ? 'info' : 'error']({ directory }, MESSAGES[level]);
    this.#listener.onLevel();
    void this.#check();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#task.close();
    await this.#running;
  }

  #check(): Promise<void> {
    const { space } = this.#logManager;
    const wasFree = space.level === 'free';
    return (this.#running ??= this.#logManager
      .checkSpace()
      .then(() => {
        this.#running = undefined;
        if (!wasFree && !this.#isClosed) this.#listener.onMeasured(space.level);
      })
      .catch(this.#fail));
  }

  readonly #fail = (cause: unknown): void =>
    this.#ports.failure.raise(
      cause,
      'the check for free disk space failed because of a bug; the process exits',
    );
}
