// The frame of a gRPC message: a prefix with the compression flag and the length, followed by the message.

import { invariant, retainBytes, type BufferPool } from '@tidemark/core';
import type { CopiedMessage } from './grpc-internals/copied-message.ts';

export const FRAME_PREFIX_BYTES = 5;

/** A message that was written into its frame, so that sending it needs no copy. */
export class FramedMessage implements CopiedMessage {
  readonly frame: Buffer;
  readonly length: number;
  readonly byteLength: number;

  /** The message follows the first `FRAME_PREFIX_BYTES` of `bytes`, which are overwritten. */
  constructor(bytes: Uint8Array) {
    this.frame = withPrefix(bytes);
    this.length = this.byteLength = bytes.length - FRAME_PREFIX_BYTES;
  }

  copy(target: Uint8Array, at = 0): number {
    return this.frame.copy(target, at, FRAME_PREFIX_BYTES);
  }
}

/** Returns an uncompressed frame in a pooled buffer, which the caller must release with `releaseBytes`. */
export function frameOf(message: CopiedMessage, buffers: BufferPool): Buffer {
  if (message instanceof FramedMessage) {
    retainBytes(message.frame);
    return message.frame;
  }
  const frame = withPrefix(buffers.acquire(FRAME_PREFIX_BYTES + message.byteLength));
  const copiedBytes = message.copy(frame, FRAME_PREFIX_BYTES);
  invariant(copiedBytes === message.byteLength, 'a message overwrites all earlier data in its frame');
  return frame;
}

function withPrefix({ buffer, byteOffset, length }: Uint8Array): Buffer {
  const frame = Buffer.from(buffer, byteOffset, length);
  frame[0] = 0;
  frame.writeUInt32BE(length - FRAME_PREFIX_BYTES, 1);
  return frame;
}

/**
 * Copies a serialized message into a real Buffer. The handwritten serializers are typed as returning a
 * Buffer, but return a list of parts whose bytes can only be read with `copy`.
 */
export function copied(message: CopiedMessage): Buffer {
  const bytes = Buffer.allocUnsafe(message.byteLength);
  message.copy(bytes, 0);
  return bytes;
}
