// A compact index from record keys to offsets, with 5.5 bytes of memory per offset. It stores only 29 bits of
// each key's hash, so the caller must read the records and compare their keys. With a million records, about
// one lookup in 500 returns a false positive.
//
// Contract: offsets must be added in ascending order. All methods are synchronous.

export interface IndexedOffset {
  readonly offset: number;
  /** The caller-defined tag that was passed to `add`. */
  readonly kind: number;
}

/**
 * A hash table for one contiguous offset range. With a table per range, retention can drop whole tables, and
 * no table is ever rehashed.
 */
interface Chunk {
  readonly firstOffset: number;
  /**
   * Hash buckets, indexed by the low bits of the hash. Each holds its newest slot plus 1, or 0 if it is
   * empty. A slot is an offset minus `firstOffset`.
   */
  readonly heads: Uint16Array;
  /**
   * Collision chains: for each slot, the previous slot in the same bucket plus 1, or 0 at the end of the
   * chain.
   */
  readonly previous: Uint16Array;
  /** For each slot, the high 16 bits of its key's hash. */
  readonly tags: Uint16Array;
  readonly kinds: Uint8Array;
}

/** Chunks double in size, so that a small log takes little memory. */
const FIRST_SLOTS = 256;
const MAX_SLOTS = 32_768;
const SLOTS_PER_HEAD = 4;

export class KeyIndex {
  readonly #chunks: Chunk[] = [];

  get sizeBytes(): number {
    return this.#chunks.reduce((sum, { heads, kinds }) => sum + heads.byteLength + 5 * kinds.length, 0);
  }

  /** Indexes the record at `offset`. `kind` is a caller-defined tag from 0 to 255, which `find` returns. */
  add(key: Uint8Array, offset: number, kind = 0): void {
    const { firstOffset, heads, previous, tags, kinds } = this.#chunkFor(offset);
    const [hash, slot] = [hashKey(key), offset - firstOffset];
    const head = hash & (heads.length - 1);
    previous[slot] = heads[head]!;
    tags[slot] = hash >>> 16;
    kinds[slot] = kind;
    heads[head] = slot + 1;
  }

  /** The records from `fromOffset` on that may have the key, the newest first. */
  find(key: Uint8Array, fromOffset = 0): IndexedOffset[] {
    const hash = hashKey(key);
    const found: IndexedOffset[] = [];
    for (let at = this.#chunks.length - 1; at >= 0; at--) {
      const { firstOffset, heads, previous, tags, kinds } = this.#chunks[at]!;
      for (let slot = heads[hash & (heads.length - 1)]! - 1; slot >= 0; slot = previous[slot]! - 1) {
        if (firstOffset + slot < fromOffset) return found;
        if (tags[slot] === hash >>> 16) found.push({ offset: firstOffset + slot, kind: kinds[slot]! });
      }
      if (firstOffset <= fromOffset) break;
    }
    return found;
  }

  /** Frees the chunks that end before `offset`. */
  dropBefore(offset: number): void {
    const kept = this.#chunks.findIndex(({ firstOffset, kinds }) => firstOffset + kinds.length > offset);
    this.#chunks.splice(0, kept === -1 ? this.#chunks.length : kept);
  }

  #chunkFor(offset: number): Chunk {
    const last = this.#chunks.at(-1);
    if (last !== undefined && offset < last.firstOffset + last.kinds.length) return last;
    const slots = last === undefined ? FIRST_SLOTS : Math.min(MAX_SLOTS, 2 * last.kinds.length);
    const chunk = {
      firstOffset: offset,
      heads: new Uint16Array(slots / SLOTS_PER_HEAD),
      previous: new Uint16Array(slots),
      tags: new Uint16Array(slots),
      kinds: new Uint8Array(slots),
    };
    this.#chunks.push(chunk);
    return chunk;
  }
}

/**
 * Hashes with FNV-1a, and then mixes the bits with the finalizer of MurmurHash3, because IDs often differ
 * only in their last digits.
 */
function hashKey(key: Uint8Array): number {
  let hash = 0x81_1c_9d_c5;
  for (const byte of key) hash = Math.imul(hash ^ byte, 0x01_00_01_93);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85_eb_ca_6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2_b2_ae_35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
