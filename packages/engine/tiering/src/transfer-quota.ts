// The bandwidth of a broker to or from the store (KIP-956). Transfers start in the order of their requests.

import { Semaphore, type Sleeper, TokenBucket } from '@tidemark/async';

/** A waiting transfer notices a new rate within this time, in ms. */
const RECHECK_MS = 1_000;

export class TransferQuota {
  readonly #sleeper: Sleeper;
  readonly #rate = new TokenBucket();
  readonly #turns = new Semaphore(1);

  constructor(sleeper: Sleeper) {
    this.#sleeper = sleeper;
  }

  /** Infinity disables the limit. */
  setRate(bytesPerSecond: number): void {
    this.#rate.setRate(bytesPerSecond, this.#sleeper.clock.monotonicMs());
  }

  /** Resolves when the transfer may start. */
  acquire(sizeBytes: number): Promise<void> {
    const { clock } = this.#sleeper;
    return this.#turns.run(async () => {
      for (;;) {
        const waitMs = this.#rate.waitMs(clock.monotonicMs());
        if (waitMs === 0 || this.#sleeper.isClosed) break;
        await this.#sleeper.sleep(Math.min(waitMs, RECHECK_MS));
      }
      this.#rate.charge(sizeBytes, clock.monotonicMs());
    });
  }
}
