// The frame of a gRPC message: a prefix with the compression flag and the length, followed by the message.

import { invariant, type BufferPool } from '@tidemark/core';
import type { CopiedMessage } from './grpc-internals/copied-message.ts';

export const FRAME_PREFIX_BYTES = 5;

/** Returns an uncompressed frame in a pooled buffer, which the caller must release with `releaseBytes`. */
export function frameOf(message: CopiedMessage, buffers: BufferPool): Buffer {
  const { buffer, byteOffset, length } = buffers.acquire(FRAME_PREFIX_BYTES + message.byteLength);
  const frame = Buffer.from(buffer, byteOffset, length);
  frame[0] = 0;
  frame.writeUInt32BE(message.byteLength, 1);
  const copiedBytes = message.copy(frame, FRAME_PREFIX_BYTES);
  invariant(copiedBytes === message.byteLength, 'a message overwrites all earlier data in its frame');
  return frame;
}
