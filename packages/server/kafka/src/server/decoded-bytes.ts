// The memory that a decoded request keeps until it has a response. Fields of bytes, such as the subscriptions
// in JoinGroup and the assignments in SyncGroup, are views of the message and take nothing more.

import type { WireReader } from '@tidemark/codec';

/** Estimated memory of the objects that the decoder and the handler create for one array element. */
const ELEMENT_BYTES = 256;
/** JavaScript needs up to two bytes for each byte of UTF-8. */
const STRING_FACTOR = 2;
/**
 * Caps the estimate at this multiple of the encoded size. Elements that take only a few bytes on the wire are
 * numbers or have few fields, and `itemLimit` bounds their count.
 */
const MAX_FACTOR = 10;

/**
 * Estimates the memory of a decoded request, in bytes, from its encoded size and the counters of the reader
 * that decoded it.
 */
export function decodedBytes(messageBytes: number, { decoded }: WireReader): number {
  const objectBytes = ELEMENT_BYTES * decoded.count + STRING_FACTOR * decoded.stringBytes;
  return Math.min(messageBytes + Math.ceil(objectBytes), MAX_FACTOR * messageBytes);
}
