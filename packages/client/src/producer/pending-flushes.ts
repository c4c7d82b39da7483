// Calls of `flush` that wait for their batches. A batch that is split counts until all of its parts are
// released.
import type { ProducerBatch } from './producer-batch.ts';

interface Flush {
  readonly batches: Set<ProducerBatch>;
  readonly resolve: () => void;
}

export class PendingFlushes {
  readonly #flushes = new Set<Flush>();

  /** Resolves when all of these batches are released. */
  wait(batches: Set<ProducerBatch>): Promise<void> {
    if (batches.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#flushes.add({ batches, resolve }));
  }

  released(batch: ProducerBatch): void {
    for (const flush of this.#flushes) {
      flush.batches.delete(batch);
      if (flush.batches.size > 0) continue;
      this.#flushes.delete(flush);
      flush.resolve();
    }
  }

  split(batch: ProducerBatch, parts: readonly ProducerBatch[]): void {
    for (const { batches } of this.#flushes) {
      if (batches.has(batch)) for (const part of parts) batches.add(part);
    }
  }

  /** Resolves all pending flushes when the producer closes, because no further batch will be released. */
  end(): void {
    for (const { resolve } of this.#flushes) resolve();
    this.#flushes.clear();
  }
}
