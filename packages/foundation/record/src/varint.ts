// Zigzag varints as in Kafka's records (sint32 and sint64 in Protocol Buffers): 7 bits per byte, least
// significant first. Writers return the position after the value. `record-frame.ts` contains the readers.

/** Encoded size of an int32: 1 to 5 bytes. */
export function varintBytes(value: number): number {
  const zigzag = ((value << 1) ^ (value >> 31)) >>> 0;
  if (zigzag < 0x80) return 1;
  if (zigzag < 0x4000) return 2;
  if (zigzag < 0x200000) return 3;
  return zigzag < 0x10000000 ? 4 : 5;
}

export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let zigzag = ((value << 1) ^ (value >> 31)) >>> 0;
  let next = at;
  while (zigzag >= 0x80) {
    bytes[next++] = zigzag | 0x80;
    zigzag >>>= 7;
  }
  bytes[next++] = zigzag;
  return next;
}

const SMALL = 2 ** 30;
const EXACT = 2 ** 48;

/** Encoded size of a safe integer: 1 to 8 bytes. */
export function varlongBytes(value: number): number {
  if (value < SMALL && value >= -SMALL) return varintBytes(value);
  // Values above 2^53 are rounded here, but the last limit is 2^49, so the result is exact.
  const zigzag = value >= 0 ? value * 2 : -value * 2 - 1;
  if (zigzag < 2 ** 35) return 5;
  if (zigzag < 2 ** 42) return 6;
  return zigzag < 2 ** 49 ? 7 : 8;
}

export function writeVarlong(bytes: Uint8Array, at: number, value: number): number {
  if (value < SMALL && value >= -SMALL) return writeVarint(bytes, at, value);
  if (value >= EXACT || value < -EXACT) return writeHugeVarlong(bytes, at, value);
  let zigzag = value >= 0 ? value * 2 : -value * 2 - 1;
  let next = at;
  while (zigzag >= 0x80) {
    bytes[next++] = (zigzag % 0x80) | 0x80;
    zigzag = Math.floor(zigzag / 0x80);
  }
  bytes[next++] = zigzag;
  return next;
}

/** Timestamp deltas of 8,900 years and more are valid but need all 64 bits, so use BigInt. */
function writeHugeVarlong(bytes: Uint8Array, at: number, value: number): number {
  const big = BigInt(value);
  let zigzag = BigInt.asUintN(64, (big << 1n) ^ (big >> 63n));
  let next = at;
  while (zigzag >= 0x80n) {
    bytes[next++] = Number(zigzag & 0x7fn) | 0x80;
    zigzag >>= 7n;
  }
  bytes[next++] = Number(zigzag);
  return next;
}
