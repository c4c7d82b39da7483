// Recognizes the batches of aborted transactions in a fetch response (KIP-98). A response lists the aborted
// transactions with their first offsets, and their ends are the abort markers among the batches. Contract:
// `isAborted` is called once for each batch, in offset order.

import {
  batchBaseSequence,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchProducerId,
} from './batch-header.ts';
import { batchEndTxnMarker } from './control-record.ts';

export interface AbortedStart {
  readonly producerId: number;
  readonly firstOffset: number;
}

export class AbortedFilter {
  /** The aborted transactions of the response, sorted by first offset. */
  readonly #upcoming: readonly AbortedStart[];
  #next = 0;
  readonly #producers = new Set<number>();

  constructor(aborted: readonly AbortedStart[]) {
    this.#upcoming = [...aborted].sort((one, other) => one.firstOffset - other.firstOffset);
  }

  /** Whether readers of committed data must skip the batch at `at`. The whole batch must be available. */
  isAborted(bytes: Uint8Array, at = 0): boolean {
    const lastOffset = batchLastOffset(bytes, at);
    for (; this.#next < this.#upcoming.length; this.#next++) {
      const { producerId, firstOffset } = this.#upcoming[this.#next]!;
      if (firstOffset > lastOffset) break;
      this.#producers.add(producerId);
    }
    if (this.#producers.size === 0) return false;
    const producerId = batchProducerId(bytes, at);
    // A control batch with a sequence number stands for scheduled records and is not a transaction marker, so
    // it is filtered like a data batch.
    if (!batchIsControl(bytes, at) || batchBaseSequence(bytes, at) >= 0) {
      return batchIsTransactional(bytes, at) && this.#producers.has(producerId);
    }
    if (batchEndTxnMarker(bytes, at)?.type === 'abort') this.#producers.delete(producerId);
    return false;
  }
}
