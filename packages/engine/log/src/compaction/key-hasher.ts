// Hashes the keys of records to 128 bits with Chaskey-12 (ISO/IEC 29192-6). It is a keyed pseudorandom
// function like SipHash, but needs only 32-bit arithmetic, which JavaScript does quickly.
//
// Contract: compaction treats keys with the same hash as equal, so a collision would lose a value. A producer
// cannot construct one as long as it sees neither the secret nor a hash.

export const SECRET_BYTES = 16;
const BLOCK_BYTES = 16;
const ROUNDS = 12;

/** The four words of a hash. */
export type KeyHash = Int32Array;

export class KeyHasher {
  readonly #secret: Int32Array;
  /** The subkeys for a last block that is full, and for one that is padded. */
  readonly #fullMask: Int32Array;
  readonly #paddedMask: Int32Array;
  readonly #hash = new Int32Array(4);

  /** `secret` consists of `SECRET_BYTES` random bytes. */
  constructor(secret: Uint8Array) {
    this.#secret = Int32Array.from([0, 4, 8, 12], (at) => wordAt(secret, at));
    this.#fullMask = doubled(this.#secret);
    this.#paddedMask = doubled(this.#fullMask);
  }

  /** The result is valid until the next call. */
  hash(bytes: Uint8Array, at: number, length: number): KeyHash {
    const end = at + length;
    const mask = length > 0 && length % BLOCK_BYTES === 0 ? this.#fullMask : this.#paddedMask;
    let a = this.#secret[0]!;
    let b = this.#secret[1]!;
    let c = this.#secret[2]!;
    let d = this.#secret[3]!;
    do {
      if (end - at > BLOCK_BYTES) {
        a ^= wordAt(bytes, at);
        b ^= wordAt(bytes, at + 4);
        c ^= wordAt(bytes, at + 8);
        d ^= wordAt(bytes, at + 12);
      } else {
        a ^= paddedWordAt(bytes, at, end) ^ mask[0]!;
        b ^= paddedWordAt(bytes, at + 4, end) ^ mask[1]!;
        c ^= paddedWordAt(bytes, at + 8, end) ^ mask[2]!;
        d ^= paddedWordAt(bytes, at + 12, end) ^ mask[3]!;
      }
      for (let round = 0; round < ROUNDS; round++) {
        a = (a + b) | 0;
        b = ((b << 5) | (b >>> 27)) ^ a;
        c = (c + d) | 0;
        d = ((d << 8) | (d >>> 24)) ^ c;
        a = (((a << 16) | (a >>> 16)) + d) | 0;
        d = ((d << 13) | (d >>> 19)) ^ a;
        c = (c + b) | 0;
        b = ((b << 7) | (b >>> 25)) ^ c;
        c = (c << 16) | (c >>> 16);
      }
      at += BLOCK_BYTES;
    } while (at < end);
    const hash = this.#hash;
    hash[0] = a ^ mask[0]!;
    hash[1] = b ^ mask[1]!;
    hash[2] = c ^ mask[2]!;
    hash[3] = d ^ mask[3]!;
    return hash;
  }
}

const wordAt = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);

/** Reads a word as if the byte at `end` were 1, and all later ones 0. */
function paddedWordAt(bytes: Uint8Array, at: number, end: number): number {
  if (at > end) return 0;
  // The 1 is shifted out if four bytes are left.
  let word = 1;
  for (let from = Math.min(end, at + 4) - 1; from >= at; from--) word = (word << 8) | bytes[from]!;
  return word;
}

/** Multiplies by two in GF(2^128). */
const doubled = (words: Int32Array): Int32Array =>
  words.map((word, at) => (word << 1) ^ (at === 0 ? (words[3]! >> 31) & 0x87 : words[at - 1]! >>> 31));
