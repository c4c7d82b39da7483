// The memory that a decoded request keeps until it has a response. Fields of bytes, such as the subscriptions in JoinGroup and the assignments
// in SyncGroup, are views of the message and take nothing more.

import type { WireReader } from '@tidemark/codec';

/** The objects for one element of an array, in the request and in its handler. */
const ELEMENT_BYTES = 256;
/** JavaScript needs up to two bytes for each byte of UTF-8. */
const STRING_FACTOR = 2;
/** Elements of a few bytes are numbers or have few fields. `itemLimit` bounds their number. */
const MAX_FACTOR = 10;

/** `reader` has read a message of `messageBytes`. */
export function decodedBytes(messageBytes: number, { decoded }: WireReader): number {
  const objectBytes = ELEMENT_BYTES * decoded.count + STRING_FACTOR * decoded.stringBytes;
  return Math.min(messageBytes + Math.ceil(objectBytes), MAX_FACTOR * messageBytes);
}
