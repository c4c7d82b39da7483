// Finds the records of a log by a key, with 5.5 bytes of memory for each offset. It stores 29 bits of a hash, so the caller reads the records
// and compares their keys: of a million other records, one is returned for about 500 lookups.
//
// Contract: offsets are added in ascending order. Synchronous.

export interface IndexedOffset {
  readonly offset: number;
  /** As in `add`. */
  readonly kind: number;
}

/** A hash table for neighboring offsets, so that retention drops whole tables and nothing is ever rehashed. */
interface Chunk {
  readonly firstOffset: number;
  /** By the low bits of a hash: 1 + the slot that was added last, or 0. */
  readonly heads: Uint16Array;
  /** By slot: 1 + the previous slot of the same head, or 0. */
  readonly previous: Uint16Array;
  /** By slot: the high bits of the hash. */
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

  /** `kind`: 0 to 255. */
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

/** FNV-1a, and then the finalizer of MurmurHash3, because IDs often differ only in their last digits. */
function hashKey(key: Uint8Array): number {
  let hash = 0x81_1c_9d_c5;
  for (const byte of key) hash = Math.imul(hash ^ byte, 0x01_00_01_93);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85_eb_ca_6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2_b2_ae_35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
