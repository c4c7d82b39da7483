// Limits the memory of the clients that the broker runs for its callers, and of their pending calls (`record.streams.max.bytes`).

import type { Caller } from '@tidemark/api';
import { SharedCapacity, TidemarkError } from '@tidemark/core';

/**
 * The memory of one stream, in bytes: half of it for data on its way, half for records that the client holds. Each half can exceed its
 * limit by one batch or request, so that large records are delivered, too.
 */
export const MEMORY_PER_STREAM_BYTES = 512 * 1024;

export class GatewayMemory {
  readonly #capacity: SharedCapacity;
  readonly #namespaceOf: (caller: Caller) => string | undefined;
  /** Ends reservations that are only kept in case they are needed again. The first one is the oldest. */
  readonly #reclaimable = new Set<() => void>();

  constructor(maxBytes: number, namespaceOf: (caller: Caller) => string | undefined) {
    this.#capacity = new SharedCapacity(maxBytes);
    this.#namespaceOf = namespaceOf;
  }

  get maxBytes(): number {
    return this.#capacity.max;
  }

  /** Returns the function that releases the memory, which must be called once. Throws THROTTLING_QUOTA_EXCEEDED. */
  reserve(caller: Caller, bytes: number): () => void {
    const namespace = this.#namespaceOf(caller);
    while (!this.#capacity.acquire(namespace, bytes)) {
      const [reclaim] = this.#reclaimable;
      if (reclaim === undefined) throw this.#exhaustedError(namespace, bytes);
      this.#reclaimable.delete(reclaim);
      reclaim();
    }
    return () => this.#capacity.release(namespace, bytes);
  }

  /** Calls `reclaim` if its memory is needed, which must release it at once. Returns the function that withdraws the offer. */
  offer(reclaim: () => void): () => void {
    this.#reclaimable.add(reclaim);
    return () => void this.#reclaimable.delete(reclaim);
  }

  #exhaustedError(namespace: string | undefined, bytes: number): TidemarkError {
    const limit = `record.streams.max.bytes (${this.maxBytes})`;
    const cause =
      namespace === undefined
        ? `this broker's streams and calls have used up ${limit}`
        : `namespace ${namespace} has used up its share of ${limit}`;
    const text = `${cause}, and ${bytes} more bytes are needed; connect to another broker, or raise the setting`;
    return new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
  }
}
