// Looks for records that expire or do not match while no member fetches. Once it is activated, it looks again after changes.

import type { Timer } from '@tidemark/core';
import type { LeaderState } from './leader-state.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';

type Options = Pick<SharePartitionLeaderOptions, 'clock' | 'onFatal'>;

/** How soon after a change it looks again, in ms. */
const REACTIVATION_MS = 3_000;

export class BackgroundInspection {
  readonly #options: Options;
  readonly #state: LeaderState;
  #isActivated = false;
  #isRunning = false;
  #timer: Timer | undefined;

  constructor(options: Options, state: LeaderState) {
    this.#options = options;
    this.#state = state;
  }

  /** Also waits for the state, whose loading writes pending dead letters. */
  async activate(): Promise<void> {
    const state = this.#state;
    this.#isActivated = true;
    state.usedAtMs = this.#options.clock.monotonicMs();
    if (this.#isRunning) return;
    this.#isRunning = true;
    await state.loaded;
    const inspect = (): Promise<boolean> => state.serialize(() => state.inspect('inspectInBackground'));
    while (state.ended === undefined && ((await inspect()) || (await state.reader.awaitDownload())))
      await state.sleeper.sleep(1);
    this.#isRunning = false;
  }

  changed(): void {
    if (!this.#isActivated || this.#state.ended !== undefined) return;
    this.#timer ??= this.#options.clock.setTimer(REACTIVATION_MS, () => {
      this.#timer = undefined;
      this.activate().catch(this.#options.onFatal);
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}
