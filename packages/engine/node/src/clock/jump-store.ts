// Stores the cluster time and its recent jumps, so that a restart of all nodes neither forgets a jump nor
// hides one. The key is not among those of the `MetadataStore`, so 0.1.0 never reads it.

import { knowsTime } from '@tidemark/controller';
import { DiskError, type KeyValueStore } from '@tidemark/core';
import { decodeJumpHistory, encodeJumpHistory } from './clock-codec.ts';
import type { ClusterClock } from './cluster-clock.ts';

const HISTORY_KEY = Uint8Array.of(0x63);
/** A stop of the node seems longer by up to this many ms. */
const SAVE_INTERVAL_MS = 60_000;

export class JumpStore {
  readonly #store: KeyValueStore;
  readonly #clock: ClusterClock;
  readonly #onFatal: (cause: unknown) => void;
  #savedMs = -Infinity;
  #savedJumps = '';
  #isSaving = false;

  private constructor(store: KeyValueStore, clock: ClusterClock, onFatal: (cause: unknown) => void) {
    this.#store = store;
    this.#clock = clock;
    this.#onFatal = onFatal;
  }

  /** Passes what is stored to the clock. Rejects with DiskError. */
  static async open(
    store: KeyValueStore,
    clock: ClusterClock,
    onFatal: (cause: unknown) => void,
  ): Promise<JumpStore> {
    const bytes = await store.get(HISTORY_KEY);
    clock.recall(bytes && decodeJumpHistory(bytes));
    return new JumpStore(store, clock, onFatal);
  }

  /** Starts a write if the jumps have changed, or if the stored time is old. */
  update(): void {
    const { witness } = this.#clock;
    if (this.#isSaving || !knowsTime(witness)) return;
    const [nowMs, jumps] = [this.#clock.monotonicMs(), JSON.stringify(witness.history!.jumps)];
    if (jumps === this.#savedJumps && nowMs < this.#savedMs + SAVE_INTERVAL_MS) return;
    this.#savedMs = nowMs;
    this.#savedJumps = jumps;
    void this.#save(encodeJumpHistory(witness.history!));
  }

  async #save(value: Uint8Array): Promise<void> {
    this.#isSaving = true;
    try {
      await this.#store.write([{ key: HISTORY_KEY, value }], { sync: true });
    } catch (cause) {
      // On a full disk, the write is repeated after the interval.
      if (!(cause instanceof DiskError && cause.code === 'ENOSPC')) this.#onFatal(cause);
    }
    this.#isSaving = false;
  }
}
