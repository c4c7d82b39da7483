// Conversions between the binary and the text form of UUIDs. Most messages contain a few UUIDs of nodes and
// topics that rarely change, so recent results are cached. Equal UUIDs usually share one string, which makes
// comparing and looking them up cheap.

import { isTopicId, topicIdFromBytes, topicIdToBytes } from './ids.ts';

/** Number of cached UUIDs. It must be a power of two, because a bit mask selects the slot. */
const SLOTS = 1024;

interface Slot {
  readonly words: readonly [number, number, number, number];
  readonly text: string;
}

class UuidCache {
  /**
   * Cached text forms, indexed by a hash of the UUID's bytes. A new UUID replaces the previous UUID in its
   * slot.
   */
  readonly #texts: (Slot | undefined)[] = new Array<Slot | undefined>(SLOTS).fill(undefined);
  readonly #bytes = new Map<string, Uint8Array>();

  /** The text form of the UUID that consists of four little-endian 32-bit words. */
  text(a: number, b: number, c: number, d: number): string {
    const mixed = Math.imul(a ^ Math.imul(b, 31) ^ Math.imul(c, 961) ^ Math.imul(d, 29_791), 0x9e3779b1);
    const at = (mixed >>> 16) & (SLOTS - 1);
    const known = this.#texts[at];
    if (known !== undefined) {
      const { words } = known;
      if (words[0] === a && words[1] === b && words[2] === c && words[3] === d) return known.text;
    }
    const bytes = Uint8Array.from({ length: 16 }, (_, byte) => [a, b, c, d][byte >> 2]! >>> (8 * (byte & 3)));
    const text = topicIdFromBytes(bytes);
    this.#texts[at] = { words: [a, b, c, d], text };
    return text;
  }

  /** The 16 bytes, which must not be changed. Throws RangeError if `text` is not a UUID. */
  bytes(text: string): Uint8Array {
    let bytes = this.#bytes.get(text);
    if (bytes !== undefined) return bytes;
    if (!isTopicId(text)) throw new RangeError(`${JSON.stringify(text)} is not a UUID`);
    bytes = topicIdToBytes(text);
    if (this.#bytes.size >= SLOTS) this.#bytes.clear();
    this.#bytes.set(text, bytes);
    return bytes;
  }
}

/** Shared by all codecs, so that a UUID from different messages is the same string. */
export const uuidCache = new UuidCache();
