// Sends responses in pooled frames, where grpc-js would allocate one per message. Contract: a frame is reused
// only after its write has completed on an open stream. Otherwise the socket may still refer to it, so it is
// left to the garbage collector. A frame is charged to its call until then.

import type { ServerHttp2Stream } from 'node:http2';
import { CHUNK_HEAP_BYTES, MemoryMeter, SMALL_MESSAGE } from '@tidemark/async';
import { occupiedBytesOf, releaseBytes, unpoolBytes, type BufferPool } from '@tidemark/core';
import type { BaseCall } from '../grpc-internals/server-call.ts';
import { frameOf } from '../message-frame.ts';
import type { CallMemory } from './connection-memory.ts';

/** The frames that are being written to one stream, in order. */
export class ResponseFrames {
  readonly #stream: ServerHttp2Stream;
  readonly #buffers: BufferPool;
  readonly #memory: CallMemory;
  readonly #meter: MemoryMeter;
  readonly #frames: Buffer[] = [];
  #unsentBytes = 0;

  constructor(stream: ServerHttp2Stream, buffers: BufferPool, memory: CallMemory) {
    this.#stream = stream;
    this.#buffers = buffers;
    this.#memory = memory;
    this.#meter = new MemoryMeter(memory.account, SMALL_MESSAGE);
  }

  /** Returns the frame of a serialized message. If there is no memory for it, it ends the call and throws. */
  add(message: Buffer): Buffer {
    const frame = frameOf(message, this.#buffers);
    const bytes = occupiedBytesOf(frame);
    this.#frames.push(frame);
    if (this.#charge(bytes)) return frame;
    releaseBytes(this.#frames.pop()!);
    this.#unsentBytes -= bytes;
    const error = this.#memory.account.shortageError(CHUNK_HEAP_BYTES, bytes);
    this.#memory.end(error);
    throw error;
  }

  /** Releases the oldest frame, when its write has completed. */
  release(): void {
    const frame = this.#frames.shift();
    if (frame === undefined) return;
    this.#charge(-occupiedBytesOf(frame));
    // Node also reports success for a write that was cancelled with its stream.
    if (this.#stream.closed || this.#stream.destroyed) unpoolBytes(frame);
    releaseBytes(frame);
  }

  /** Call this when the stream has closed. */
  releaseAll(): void {
    while (this.#frames.length > 0) this.release();
  }

  #charge(addedBytes: number): boolean {
    return this.#meter.set(this.#frames.length * CHUNK_HEAP_BYTES, (this.#unsentBytes += addedBytes));
  }
}

/** Makes a call of grpc-js send its responses in pooled frames. */
export function poolResponses(
  call: BaseCall,
  serialize: (message: unknown) => Buffer,
  buffers: BufferPool,
  memory: CallMemory,
): void {
  const frames = new ResponseFrames(call.stream, buffers, memory);
  // grpc-js sends nothing if this throws, and a call without memory already has its status.
  call.serializeMessage = (message) => frames.add(serialize(message));
  const send = call.sendMessage.bind(call);
  call.sendMessage = (message, written) => {
    if (memory.account.isClosed) return;
    send(message, () => {
      frames.release();
      written();
    });
  };
  call.stream.once('close', () => frames.releaseAll());
}
