// The size of the largest message that a client accepts. Its gRPC library ends the call at a larger one, and
// would meet the same message after every retry.

import { MAX_INT32 } from '@tidemark/core';
import { fieldInRange } from '@tidemark/api';

const GRPC_DEFAULT_BYTES = 4 * 1024 * 1024;
/** Upper bounds for the tag and length of a field, and for the tag and value of a number. */
const FRAME_BYTES = 7;
const NUMBER_BYTES = 12;

/** Applies the default of `max_message_bytes`. Throws INVALID_REQUEST if the value is out of range. */
export const parseMaxMessageBytes = (field: string, value: number): number =>
  fieldInRange(field, value, 64 * 1024, MAX_INT32) ?? GRPC_DEFAULT_BYTES;

/** Returns an upper bound for the encoded size of a field with this value, without encoding it. */
export function maxEncodedBytes(value: unknown): number {
  if (typeof value === 'string') return FRAME_BYTES + Buffer.byteLength(value);
  if (value instanceof Uint8Array) return FRAME_BYTES + value.length;
  if (typeof value !== 'object' || value === null) return NUMBER_BYTES;
  let bytes = FRAME_BYTES;
  for (const part of Object.values(value)) bytes += maxEncodedBytes(part);
  return bytes;
}
