// Finds records that have expired or do not match the group's filter, even while no member is fetching. After
// the first activation, every change of the partition schedules another pass.

import type { Timer } from '@tidemark/core';
import type { LeaderState } from './leader-state.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';

type Options = Pick<SharePartitionLeaderOptions, 'clock' | 'onFatal'>;

/** Delay between a change of the partition and the next inspection pass. */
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

  /**
   * Waits until the share state is loaded, which also resumes pending dead letters, and then inspects records
   * until no progress is possible.
   */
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
