// Limits the number of streams, because each of them has its own client with its own buffers.

/**
 * The memory of one stream, in bytes: half of it for data on its way, half for records that the client holds. Each half can exceed its
 * limit by one batch or request, so that large records are delivered, too.
 */
export const MEMORY_PER_STREAM_BYTES = 512 * 1024;

export class StreamSlots {
  readonly #max: number;
  #open = 0;

  /** `maxBytes` is the memory for all streams (`record.streams.max.bytes`). */
  constructor(maxBytes: number) {
    this.#max = Math.floor(maxBytes / MEMORY_PER_STREAM_BYTES);
  }

  get max(): number {
    return this.#max;
  }

  /** Returns false if there is no memory for another stream. Otherwise, the caller must `release` it once. */
  acquire(): boolean {
    if (this.#open >= this.#max) return false;
    this.#open += 1;
    return true;
  }

  release(): void {
    this.#open -= 1;
  }
}
