// A call as the broker's request handlers see it: the subset of grpc-js's server calls that they use, over
// frames of the simulated network. Everything happens in the event that delivers a frame or in its
// microtasks, without Node.js streams.

import { EventEmitter } from 'node:events';
import { Metadata, status } from '@grpc/grpc-js';
import { releaseBytes, type BufferPool } from '@tidemark/core';
import type { DirectCall } from '@tidemark/grpc';
import { simulatedBufferPool } from '../cluster/nodes/sim-buffers.ts';

export interface CallStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata?: Metadata | undefined;
}

/** The subset of Buffer that serialized messages implement. */
interface Gathered {
  readonly byteLength: number;
  copy(target: Uint8Array, at?: number): number;
}

export interface ServerCallOptions {
  /** `host:port` of the client. */
  readonly peer: string;
  readonly decode: (bytes: Buffer) => unknown;
  readonly encode: (response: unknown) => Gathered;
  /** Calls `taken` when the client has received the message. */
  readonly send: (bytes: Buffer, taken: () => void) => void;
  /** Nothing follows. */
  readonly finish: (status: CallStatus) => void;
}

export const OK_STATUS: CallStatus = { code: status.OK, details: '' };

export function messageBytes(message: Gathered): Buffer {
  const bytes = Buffer.alloc(message.byteLength);
  message.copy(bytes, 0);
  return bytes;
}

export class ServerCall extends EventEmitter {
  readonly metadata = new Metadata();
  /** The request of a unary call. */
  request: unknown;
  cancelled = false;
  /** Used by `directCallOf`, `connectionOf` and `resetCall`. */
  readonly call: DirectCall & { readonly stream: object; connection?: object } = {
    requests: {
      onMessage: (listener, borrows) => {
        if (borrows) this.#buffers = simulatedBufferPool();
        this.on('data', listener);
      },
      onHalfClose: (listener) => void this.on('end', listener),
      onArriving: () => undefined,
      isWaiting: false,
      takeTurn: (start) => start(),
      pause: () => {
        this.#isPaused = true;
      },
      resume: () => this.#resume(),
    },
    sendMessage: (response, taken) => this.write(response, taken),
    stream: { close: () => this.#finish({ code: status.RESOURCE_EXHAUSTED, details: 'the call was reset' }) },
  };
  readonly #options: ServerCallOptions;
  readonly #received: Buffer[] = [];
  /** Overwrites a borrowed message when it is released. */
  #buffers: BufferPool | undefined;
  #hasEnded = false;
  #isPaused = false;
  #isFlowing = false;
  #isClosed = false;

  constructor(options: ServerCallOptions) {
    super();
    this.setMaxListeners(0);
    this.#options = options;
    this.call.connection = { remoteAddress: options.peer.split(':')[0], certificate: undefined };
    this.on('error', (cause: Partial<CallStatus>) => {
      this.#finish({
        code: cause.code ?? status.UNKNOWN,
        details: cause.details ?? 'unknown error',
        metadata: cause.metadata,
      });
    });
  }

  /** A simulated client cancels its call at the deadline, but does not announce it. */
  getDeadline(): number {
    return Infinity;
  }

  // --- from the client ---

  receive(bytes: Buffer): void {
    if (this.#isClosed) return;
    this.#received.push(bytes);
    this.#flow();
  }

  /** Called when the client sends no more requests. */
  receiveEnd(): void {
    this.#hasEnded = true;
    this.#flow();
  }

  /** The client cancelled the call, or its connection broke. */
  cancel(): void {
    this.#isClosed = true;
    this.#left();
  }

  // --- grpc-js interface ---

  write(response: unknown, taken: () => void = () => undefined): void {
    if (this.#isClosed) return;
    this.#options.send(messageBytes(this.#options.encode(response)), () => {
      if (!this.#isClosed) taken();
    });
  }

  end(): void {
    this.#finish(OK_STATUS);
  }

  /** Delivers received messages after the caller has returned. */
  #resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    queueMicrotask(() => this.#flow());
  }

  #flow(): void {
    if (this.#isFlowing) return;
    this.#isFlowing = true;
    while (!this.#isPaused && !this.#isClosed && this.#received.length > 0) {
      const received = this.#received.shift()!;
      const bytes = this.#buffers?.copy(received) ?? received;
      this.emit('data', this.#options.decode(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)));
      releaseBytes(bytes);
    }
    this.#isFlowing = false;
    if (!this.#hasEnded || this.#isPaused || this.#isClosed || this.#received.length > 0) return;
    this.#hasEnded = false;
    this.emit('end');
  }

  #finish(callStatus: CallStatus): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.finish(callStatus);
    queueMicrotask(() => this.#left());
  }

  /** grpc-js emits 'cancelled' at the end of every call. */
  #left(): void {
    if (this.cancelled) return;
    this.cancelled = true;
    this.#received.length = 0;
    this.emit('cancelled', 'cancelled');
    this.emit('close');
  }
}
