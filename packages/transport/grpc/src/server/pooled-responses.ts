// Sends responses in pooled frames, where grpc-js would allocate one per message. Contract: a frame is reused
// only after its write has completed on an open stream. Otherwise the socket may still refer to it, so it is
// left to the garbage collector. A frame is charged to its call until then.

import { CHUNK_HEAP_BYTES, MemoryMeter, SMALL_MESSAGE } from '@tidemark/async';
import { occupiedBytesOf, releaseBytes, unpoolBytes, type BufferPool } from '@tidemark/core';
import type { BaseCall } from '../grpc-internals/server-call.ts';
import { frameOf } from '../message-frame.ts';
import type { CallMemory } from './connection-memory.ts';

export function poolResponses(
  call: BaseCall,
  serialize: (message: unknown) => Buffer,
  buffers: BufferPool,
  memory: CallMemory,
): void {
  const { stream } = call;
  /** The frames that are being written, in order. */
  const frames: Buffer[] = [];
  const meter = new MemoryMeter(memory.account, SMALL_MESSAGE);
  let unsentBytes = 0;
  const charge = (addedBytes: number): boolean =>
    meter.set(frames.length * CHUNK_HEAP_BYTES, (unsentBytes += addedBytes));
  const release = (isWritten: boolean): void => {
    const frame = frames.shift();
    if (frame === undefined) return;
    charge(-occupiedBytesOf(frame));
    if (!isWritten) unpoolBytes(frame);
    releaseBytes(frame);
  };
  call.serializeMessage = (message) => {
    const frame = frameOf(serialize(message), buffers);
    const bytes = occupiedBytesOf(frame);
    frames.push(frame);
    if (charge(bytes)) return frame;
    releaseBytes(frames.pop()!);
    unsentBytes -= bytes;
    const error = memory.account.shortageError(CHUNK_HEAP_BYTES, bytes);
    memory.end(error);
    // grpc-js sends nothing after an error, and the call already has its status.
    throw error;
  };
  const send = call.sendMessage.bind(call);
  call.sendMessage = (message, written) => {
    if (memory.account.isClosed) return;
    send(message, () => {
      // Node also reports success for a write that was cancelled with its stream.
      release(!stream.closed && !stream.destroyed);
      written();
    });
  };
  stream.once('close', () => {
    while (frames.length > 0) release(false);
  });
}
