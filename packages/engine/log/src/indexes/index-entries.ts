// Fixed-size index entries in one growing buffer, in the file format, so that writing the file needs no
// encoding. Contract: entries are added and removed only at the end. The buffer doubles when full. Segment
// rolls limit its size.

export class IndexEntries {
  readonly entryBytes: number;
  count = 0;
  #bytes: Uint8Array;

  constructor(entryBytes: number, bytes: Uint8Array = new Uint8Array(0)) {
    this.entryBytes = entryBytes;
    this.#bytes = bytes;
    this.count = Math.floor(bytes.length / entryBytes);
  }

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get capacityBytes(): number {
    return this.#bytes.length;
  }

  /** Adds an entry and returns its position in `bytes`. */
  add(): number {
    const at = this.count * this.entryBytes;
    if (at + this.entryBytes > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(this.entryBytes * 32, this.#bytes.length * 2));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    this.count += 1;
    return at;
  }

  /** The entries from `from` (inclusive) to `to` (exclusive) in the file format. */
  slice(from: number, to: number): Uint8Array {
    return this.#bytes.subarray(from * this.entryBytes, to * this.entryBytes);
  }
}
