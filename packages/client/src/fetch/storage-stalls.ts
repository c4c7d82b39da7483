// Reports partitions whose fetches keep failing with KAFKA_STORAGE_ERROR. The consumer retries this error
// forever, so a lost object of a tiered topic would otherwise look like a partition without new records. A
// stall is reported once per position.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { ConsumerPartition } from './consumer-partition.ts';

/**
 * How long storage errors go unreported, in ms. This gives another replica time to take over from a failed
 * disk.
 */
const TOLERATED_MS = 5_000;

type Position = Pick<ConsumerPartition, 'name' | 'position'>;

export interface StorageStallOptions {
  readonly clock: Clock;
  /** Called when the storage of a broker keeps failing. The partition is still retried. */
  readonly onStall?: ((error: TidemarkError) => void) | undefined;
}

export class StorageStalls {
  readonly #options: StorageStallOptions;
  readonly #failing = new WeakMap<Position, { readonly position: number; reportAtMs: number }>();

  constructor(options: StorageStallOptions) {
    this.#options = options;
  }

  failed(partition: Position, error: TidemarkError): void {
    if (error.error !== 'KAFKA_STORAGE_ERROR') return;
    const { clock, onStall } = this.#options;
    const { name, position } = partition;
    const known = this.#failing.get(partition);
    if (known?.position !== position)
      this.#failing.set(partition, { position, reportAtMs: clock.monotonicMs() + TOLERATED_MS });
    else if (clock.monotonicMs() >= known.reportAtMs) {
      known.reportAtMs = Infinity;
      onStall?.(new TidemarkError(error.error, `${name}@${position}: ${error.detail}`, { cause: error }));
    }
  }
}
