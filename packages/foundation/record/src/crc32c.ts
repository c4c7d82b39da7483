// CRC32C (Castagnoli), the checksum of record batches. Check value: e3069283 for "123456789". Uses native
// code, because every received byte is checked: 5 GB/s instead of 0.8 GB/s for the fastest table-driven
// JavaScript at 64 KiB.

import { crc32c as libraryCrc32c } from '@node-rs/crc32';

/**
 * The published client goes on without the library if it cannot be loaded, as in a bundle
 * (tools/build/pack.js).
 */
const continueLong =
  (libraryCrc32c as typeof libraryCrc32c | undefined) ??
  ((bytes: Uint8Array, previous?: number | null): number =>
    continueWithTable(previous ?? 0, bytes, 0, bytes.length));

/** Up to this length, such as that of most keys, a table is faster than the call of native code. */
const SHORT_BYTES = 64;
const POLYNOMIAL = 0x82f63b78;
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (-(crc & 1) & POLYNOMIAL);
  return crc;
});

function continueWithTable(previous: number, bytes: Uint8Array, start: number, end: number): number {
  let crc = ~previous;
  for (let at = start; at < end; at++) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

/** CRC32C of `bytes` from `start` to `end`, as an unsigned number. */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length): number {
  if (end - start <= SHORT_BYTES && end <= bytes.length) return continueWithTable(0, bytes, start, end);
  return continueLong(start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end));
}

/** CRC32C of the concatenated parts. */
export function crc32cOfParts(parts: readonly Uint8Array[]): number {
  return parts.reduce(
    (crc, part) =>
      part.length <= SHORT_BYTES ? continueWithTable(crc, part, 0, part.length) : continueLong(part, crc),
    0,
  );
}
