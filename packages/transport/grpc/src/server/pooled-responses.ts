// Sends responses in pooled frames, where grpc-js would allocate one per message. Contract: a frame is reused
// only after its write has completed on an open stream. Otherwise the socket may still refer to it, so it is
// left to the garbage collector.

import { releaseBytes, unpoolBytes, type BufferPool } from '@tidemark/core';
import type { BaseCall } from '../grpc-internals/server-call.ts';
import { frameOf } from '../message-frame.ts';

export function poolResponses(
  call: BaseCall,
  serialize: (message: unknown) => Buffer,
  buffers: BufferPool,
): void {
  const { stream } = call;
  /** The frames that are being written, in order. */
  const frames: Buffer[] = [];
  const release = (isWritten: boolean): void => {
    const frame = frames.shift();
    if (frame === undefined) return;
    if (!isWritten) unpoolBytes(frame);
    releaseBytes(frame);
  };
  call.serializeMessage = (message) => {
    const frame = frameOf(serialize(message), buffers);
    frames.push(frame);
    return frame;
  };
  const send = call.sendMessage.bind(call);
  call.sendMessage = (message, written) =>
    send(message, () => {
      // Node also reports success for a write that was cancelled with its stream.
      release(!stream.closed && !stream.destroyed);
      written();
    });
  stream.once('close', () => {
    while (frames.length > 0) release(false);
  });
}
