// ByteSlab packs copies of small byte arrays into shared buffers, because a separate buffer per message costs
// more than the message. Each copy has exclusive memory, which the slab never writes again. A slab stays in
// memory as long as any of its copies.

const SLAB_BYTES = 64 * 1024;
/** Larger copies get their own buffer. */
const MAX_COPY_BYTES = 2 * 1024;

export class ByteSlab {
  #slab = new ArrayBuffer(SLAB_BYTES);
  #used = 0;

  /** Returns `length` zero bytes. */
  take(length: number): Uint8Array {
    if (length > MAX_COPY_BYTES) return new Uint8Array(length);
    if (this.#used + length > SLAB_BYTES) {
      this.#slab = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#slab, this.#used, length);
    // Align to 8 bytes, so that callers can create typed views.
    this.#used += (length + 7) & ~7;
    return bytes;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copied = this.take(bytes.length);
    copied.set(bytes);
    return copied;
  }
}
