// Handles metadata writes on a full disk: a write that fails for lack of space is repeated unchanged until it
// succeeds. For the quorum, a full disk looks like a slow one: this replica does not vote or acknowledge
// based on data that is not persisted, and it continues without a restart.
//
// Contract: only writes that failed for lack of space are repeated, and such a failed write must have had no
// effect. All other errors go to the caller.

import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { DISK_FULL_MESSAGE, isCausedByFullDisk } from '@tidemark/log';

export interface DiskSpaceGuardOptions {
  readonly clock: Clock;
  /** Whether a write may succeed again. Polled once a second while writes wait. */
  readonly hasSpace: () => Promise<boolean>;
  /** Called when a write failed, or still fails, for lack of space. */
  readonly onFull: () => void;
}

const POLL_INTERVAL_MS = 1_000;

export class DiskSpaceGuard {
  readonly #options: DiskSpaceGuardOptions;
  readonly #waiting = new Set<() => void>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: DiskSpaceGuardOptions) {
    this.#options = options;
  }

  /** Whether a write waits for space. */
  get isFull(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Runs `write` until it does not fail for lack of space, and resolves with its result. After `close`,
   * rejects with KAFKA_STORAGE_ERROR instead of waiting.
   */
  async persist<T>(write: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await write();
      } catch (cause) {
        if (!isCausedByFullDisk(cause)) throw cause;
        if (this.#isClosed) throw new TidemarkError('KAFKA_STORAGE_ERROR', DISK_FULL_MESSAGE, { cause });
        await this.#waitForSpace();
      }
    }
  }

  /** Tries all waiting writes once more. They fail if there is still no space. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#release();
  }

  #waitForSpace(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.add(resolve);
      this.#options.onFull();
      this.#scheduleCheck();
    });
  }

  #scheduleCheck(): void {
    const { clock, hasSpace, onFull } = this.#options;
    if (this.#isClosed) return;
    this.#timer ??= clock.setTimer(POLL_INTERVAL_MS, () => {
      // If the free space check itself fails, retry the waiting writes anyway, so that they report the
      // underlying error.
      void hasSpace()
        .catch(() => true)
        .then((hasFreeSpace) => {
          this.#timer = undefined;
          if (hasFreeSpace) this.#release();
          if (!this.isFull) return;
          onFull();
          this.#scheduleCheck();
        });
    });
  }

  #release(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resolve of waiting) resolve();
  }
}
