// Finds the records that compaction would keep: the last one of each key, unless it is a tombstone. The keys
// in memory are bounded. If there are too many, a pass covers only a range of their hashes, and more passes
// follow.

export interface StoredRecord {
  /** Views that are valid until the next record is read. */
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly offset: number;
}

const MAX_KEY_BYTES = 8 * 1024 * 1024;
/** The heap of a key without its characters. */
const KEY_BYTES = 80;
const HASHES = 2 ** 32;

export class LatestOffsets {
  readonly #maxKeyBytes: number;
  /** Map from each key of this pass to the offset of its last record. */
  readonly #keys = new Map<string, number>();
  /** The results of the earlier passes. */
  readonly #offsets: number[] = [];
  #keyBytes = 0;
  /** This pass covers the hashes from `#from` to below `#to`. */
  #from = 0;
  #to = HASHES;

  constructor(maxKeyBytes = MAX_KEY_BYTES) {
    this.#maxKeyBytes = maxKeyBytes;
  }

  get sizeBytes(): number {
    return this.#keyBytes + 8 * this.#offsets.length;
  }

  /** Call this for all records in order, in each pass. */
  readonly take = ({ key, value, offset }: StoredRecord): undefined => {
    const name = Reflect.apply(String.fromCharCode, undefined, key) as string;
    if (!this.#covers(name)) return undefined;
    const count = this.#keys.size;
    if (value === null) this.#keys.delete(name);
    else this.#keys.set(name, offset);
    this.#keyBytes += (this.#keys.size - count) * (KEY_BYTES + name.length);
    while (this.#keyBytes > this.#maxKeyBytes && this.#to - this.#from > 1) this.#halve();
    return undefined;
  };

  /** Returns whether another pass is needed. */
  endPass(): boolean {
    for (const offset of this.#keys.values()) this.#offsets.push(offset);
    this.#keys.clear();
    this.#keyBytes = 0;
    this.#from = this.#to;
    this.#to = HASHES;
    return this.#from < HASHES;
  }

  /** Returns the offsets in ascending order. Call it once, after the last pass. */
  sorted(): Float64Array {
    return Float64Array.from(this.#offsets.splice(0)).sort();
  }

  #halve(): void {
    this.#to = Math.floor((this.#from + this.#to) / 2);
    for (const name of this.#keys.keys()) {
      if (this.#covers(name)) continue;
      this.#keys.delete(name);
      this.#keyBytes -= KEY_BYTES + name.length;
    }
  }

  #covers(name: string): boolean {
    if (this.#to - this.#from === HASHES) return true;
    // FNV-1a, with a last round that spreads the last characters over the high bits.
    let hash = 0x811c9dc5;
    for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
    hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b) >>> 0;
    return hash >= this.#from && hash < this.#to;
  }
}
