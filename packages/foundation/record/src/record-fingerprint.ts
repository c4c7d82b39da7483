// Reduces the key and the ID of a record to 95 bits. The hash is not cryptographic: a writer that knows the
// IDs of others in advance could as well use them.

/** Three signed 32-bit words. The first one is never 0. */
export type RecordFingerprint = readonly [number, number, number];

const NO_KEY = new Uint8Array(0);

/** `seed` keeps clients from choosing IDs that crowd one part of a hash table. */
export function fingerprintRecord(seed: number, key: Uint8Array | null, id: Uint8Array): RecordFingerprint {
  let a = mix(seed);
  let b = mix(a + (key?.length ?? -1));
  let c = mix(b + id.length);
  // Each step is reversible, and spreads four bytes over all three words. Missing bytes count as 0,
  // which is unambiguous because the lengths are hashed too.
  for (const bytes of [key ?? NO_KEY, id]) {
    for (let at = 0; at < bytes.length; at += 4) {
      let word = 0;
      for (let end = Math.min(at + 4, bytes.length); end > at;) word = (word << 8) | bytes[--end]!;
      a = mix((a ^ word) + c);
      b = mix(b + a);
      c = mix(c + b);
    }
  }
  return [a | 1, b, c];
}

/** The finalizer of MurmurHash3. */
function mix(word: number): number {
  word = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2ae35);
  return word ^ (word >>> 16);
}
