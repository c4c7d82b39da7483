// A call as the broker's request handlers see it: the subset of grpc-js's server calls that they use, over
// frames of the simulated network. Everything happens in the event that delivers a frame or in its
// microtasks, without Node.js streams.

import { EventEmitter } from 'node:events';
import { Metadata, status } from '@grpc/grpc-js';
import { releaseBytes, type BufferPool } from '@tidemark/core';
import type { DirectCall, RequestSource } from '@tidemark/grpc';
import { simulatedBufferPool } from '../cluster/nodes/sim-buffers.ts';

export interface CallStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata?: Metadata | null | undefined;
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

/** Schedules the requests of one call. */
export interface RequestTurns {
  /** Returns true if the next request may start now. Otherwise it calls one of the two functions. */
  mayStart(sizeBytes: number, onTurn: () => void, refuse: (status: CallStatus) => void): boolean;
  /** Takes the time of a request that starts. */
  spend(): void;
  later(start: () => void): void;
}

export const INSTANT_TURNS: RequestTurns = {
  mayStart: () => true,
  spend: () => undefined,
  later: (start) => start(),
};

const OK_STATUS: CallStatus = { code: status.OK, details: '' };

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
  /** The code with which the broker has ended the call. */
  statusCode: number | undefined;
  readonly #requests: RequestSource & { isWaiting: boolean } = {
    onMessage: (listener, borrows) => {
      if (borrows) this.#buffers = simulatedBufferPool();
      this.on('data', listener);
    },
    onHalfClose: (listener) => void this.on('end', listener),
    onArriving: () => undefined,
    isWaiting: false,
    takeTurn: (start) => this.#turns!.later(start),
    pause: () => {
      this.#isPaused = true;
    },
    resume: () => this.#resume(),
  };
  /** Used by `directCallOf`, `connectionOf` and `resetCall`. */
  readonly call: DirectCall & { readonly stream: object; connection?: object } = {
    requests: this.#requests,
    sendMessage: (response, taken) => this.write(response, taken),
    stream: { close: () => this.#finish({ code: status.RESOURCE_EXHAUSTED, details: 'the call was reset' }) },
  };
  readonly #options: ServerCallOptions;
  readonly #received: Buffer[] = [];
  /** Overwrites a borrowed message when it is released. */
  #buffers: BufferPool | undefined;
  /** It is undefined until the call has been admitted. */
  #turns: RequestTurns | undefined;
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

  /** A simulated client cancels its call at the deadline, and announces it only to the gate. */
  getDeadline(): number {
    return Infinity;
  }

  /** Calls `listen`, and then passes on the requests, including those that have waited for the admission. */
  start(turns: RequestTurns, listen: () => void): void {
    this.#turns = turns;
    listen();
    this.#flow();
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

  readonly #onTurn = (): void => {
    this.#requests.isWaiting = false;
    this.#flow(true);
  };

  #flow(hasTurn = false): void {
    const turns = this.#turns;
    if (this.#isFlowing || turns === undefined || this.#requests.isWaiting) return;
    this.#isFlowing = true;
    while (!this.#isPaused && !this.#isClosed && this.#received.length > 0) {
      if (!hasTurn && !turns.mayStart(this.#received[0]!.length, this.#onTurn, (why) => this.#finish(why))) {
        this.#requests.isWaiting = true;
        break;
      }
      hasTurn = false;
      turns.spend();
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
    this.statusCode = callStatus.code;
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
