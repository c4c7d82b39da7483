// Reads the requests of a call from its HTTP/2 stream, in place of grpc-js, which has no limit for their
// memory and pauses the stream for each of them. Contract: a request is passed on in the event that completes
// it, unless the node's scheduler delays it. Whatever remains after an event is charged to the call, and so
// are the objects of a request before it is decoded. RESOURCE_EXHAUSTED tells a client to repeat its call, so
// it is returned only if that is safe and can help.

import { status } from '@grpc/grpc-js';
import {
  CHUNK_HEAP_BYTES,
  MemoryMeter,
  openRequestAccount,
  reservedForRequests,
  SMALL_MESSAGE,
  type MemoryAccount,
} from '@tidemark/async';
import {
  BufferPool,
  MessageProgress,
  PROGRESS_BYTES,
  releaseBytes,
  TidemarkError,
  unpoolBytes,
} from '@tidemark/core';
import type { ReceiveWindow } from '@tidemark/net';
import { nodeClock } from '../client/node-clock.ts';
import type { BaseCall, CallStatus, RequestSource } from '../grpc-internals/server-call.ts';
import { abortSession } from './abort-session.ts';
import { refusalStatus } from './arriving-grpc-call.ts';
import type { CallTurns } from './call-gate.ts';
import type { CallMemory } from './connection-memory.ts';
import type { PricedMethod } from './decode-limits.ts';
import { errorStatus } from './grpc-status.ts';
import { inflateMessage } from './inflate-message.ts';
import type { ListenerMemory } from './listener-memory.ts';
import { MessageAssembler, type AssembledMessage } from './message-assembler.ts';
import { EncodedRequest } from './single-request.ts';
import type { DecodingSteps } from './sliced-request.ts';
import { UnreadData } from './unread-data.ts';
import { uploadPings, type OnUpload } from './upload-pings.ts';

/** What the readers of one server share. */
export interface RequestReading {
  readonly memory: ListenerMemory;
  /** The window of each HTTP/2 session. */
  readonly windows: WeakMap<object, ReceiveWindow>;
  /**
   * A pool that never reuses a buffer. It is used unless the handler only borrows its messages, so that
   * messages stay valid after delivery.
   */
  readonly unpooled: BufferPool;
  readonly onUpload: OnUpload;
  readonly maxBytes: number;
  /**
   * A single request must make progress or end its stream within this time. grpc-js would wait without a
   * limit.
   */
  readonly timeoutMs: number;
}

export const requestReading = (
  memory: ListenerMemory,
  { maxRequestBytes, beginTimeoutMs }: { readonly maxRequestBytes: number; readonly beginTimeoutMs: number },
): RequestReading => ({
  memory,
  windows: new WeakMap(),
  unpooled: new BufferPool({ maxIdleBytes: 0 }),
  onUpload: uploadPings(nodeClock),
  maxBytes: maxRequestBytes,
  timeoutMs: beginTimeoutMs,
});

export interface ReadMethod {
  readonly definition: PricedMethod;
  readonly reading: RequestReading;
}

export type ReadCall = Pick<
  BaseCall,
  'stream' | 'incomingEncoding' | 'getDeadline' | 'checkCancelled' | 'sendStatus'
>;

export interface RequestListener {
  onReceiveMessage(message: unknown): unknown;
  onReceiveHalfClose(): void;
}

const NO_LISTENER: RequestListener = {
  onReceiveMessage: () => undefined,
  onReceiveHalfClose: () => undefined,
};

/** Makes a call of grpc-js get its requests from `reader`. */
export function takeOverReading(call: BaseCall, reader: RequestReader): void {
  call.requests = reader;
  call.handleDataFrame = (data) => reader.receive(data);
  call.handleEndEvent = () => reader.receiveEnd();
  call.startRead = () => reader.startRead();
  const start = call.start.bind(call);
  call.start = (listener) => {
    const readListener: RequestListener = {
      onReceiveMessage: (message) => listener.onReceiveMessage(message),
      onReceiveHalfClose: () => listener.onReceiveHalfClose(),
    };
    reader.start(readListener);
    start({
      ...readListener,
      onReceiveMetadata: (metadata) => listener.onReceiveMetadata(metadata),
      // grpc-js calls this at the end of every call, including successful ones.
      onCancel: () => {
        reader.end();
        listener.onCancel();
      },
    });
  };
  call.stream.on('close', () => reader.end());
}

export class RequestReader implements RequestSource {
  readonly #meter: MemoryMeter;
  readonly #call: ReadCall;
  readonly #method: PricedMethod;
  readonly #reading: RequestReading;
  readonly #turns: CallTurns;
  readonly #callMemory: CallMemory;
  /**
   * The call has a single request message, which the handler receives only after the end of the request
   * stream.
   */
  readonly #isSingle: boolean;
  readonly #assembler: MessageAssembler;
  readonly #unread: UnreadData;
  /** Complete messages that were not passed on yet, in order. */
  readonly #queue: AssembledMessage[] = [];
  readonly #progress = new MessageProgress();
  #onArriving: (() => void) | undefined;
  #listener = NO_LISTENER;
  #deadline: NodeJS.Timeout | undefined;
  /**
   * How many messages may be passed on. The call asks for one at a time, and a handler that reads directly
   * takes all until it pauses.
   */
  #wanted = 0;
  #isPaused = false;
  #isStreamPaused: boolean;
  #isDelivering = false;
  /** The client sends no more, and the receiver has not been told yet. */
  #isHalfClosePending = false;
  /** Set while the first message of the queue is decompressed. */
  #stopInflating: (() => void) | undefined;
  #queuedBytes = 0;
  /** The memory of the messages that were passed on and are still in use. */
  #keptBytes = 0;
  /** The single message, until it may start. */
  #single: Buffer | undefined;
  /** Whether the objects of the next request have been charged. */
  #payment: 'none' | 'waiting' | 'paid' = 'none';
  /** The account for those objects. A small request needs none. */
  #decoded: MemoryAccount | undefined;
  /** Set while the first message of the queue is decoded in slices. */
  #steps: DecodingSteps | undefined;
  /** True while the next request waits in the scheduler. */
  #isQueued = false;
  /** True while the scheduler lets this call start the request that has waited. */
  #hasTurn = false;
  /** No message of the stream has been passed on yet. */
  #isFirst = true;
  /** The handler has received the request or a message of its stream, so it may have stored something. */
  #mayHaveBegun = false;
  #isDone = false;

  constructor(call: ReadCall, { definition, reading }: ReadMethod, turns: CallTurns, callMemory: CallMemory) {
    const { session } = call.stream;
    this.#meter = new MemoryMeter(callMemory.account, SMALL_MESSAGE);
    callMemory.abandon = (error) => this.#abandon(error);
    this.#call = call;
    this.#method = definition;
    this.#reading = reading;
    this.#turns = turns;
    this.#callMemory = callMemory;
    this.#isStreamPaused = call.stream.isPaused();
    this.#isSingle = !definition.requestStream;
    this.#assembler = new MessageAssembler(reading.unpooled, reading.maxBytes);
    this.#unread = new UnreadData(
      call.stream,
      reading.memory.windows,
      session && reading.windows.get(session),
      () => this.#count(),
    );
  }

  start(listener: RequestListener): void {
    this.#listener = listener;
    const { timeoutMs } = this.#reading;
    // The call has a timer of its own for its deadline. Node keeps its list for the duration of an
    // unreferenced timer, instead of building it again for most calls.
    if (this.#isSingle && this.#call.getDeadline() - Date.now() > timeoutMs)
      this.#deadline = setTimeout(() => this.#onTimeout(), timeoutMs).unref();
  }

  /** Asks for one message or the half-close. */
  startRead(): void {
    this.#wanted = 1;
    this.#deliver();
  }

  onMessage(listener: (message: unknown) => unknown, borrows: boolean): void {
    if (borrows) this.#assembler.pool = this.#reading.memory.buffers;
    this.#listener = { ...this.#listener, onReceiveMessage: listener };
    this.#flowLater();
  }

  onHalfClose(listener: () => void): void {
    this.#listener = { ...this.#listener, onReceiveHalfClose: listener };
  }

  get isWaiting(): boolean {
    return this.#isQueued || this.#payment === 'waiting';
  }

  onArriving(listener: () => void): void {
    this.#onArriving = listener;
  }

  pause(): void {
    this.#isPaused = true;
    this.#wanted = 0;
    this.#setStreamPaused(true);
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#flowLater();
  }

  takeTurn(start: () => void): void {
    this.#turns.wait('new', start);
  }

  #abandon(error: TidemarkError): void {
    // A status cannot overtake responses that the client has not read, so `CallMemory` also resets the
    // stream.
    const cause = this.#mayHaveBegun ? new TidemarkError('NETWORK_EXCEPTION', error.message) : error;
    this.#fail(errorStatus(cause));
  }

  /**
   * Starts delivering messages in a microtask, so that the handler is not re-entered from its own call of
   * `onMessage` or `resume`.
   */
  #flowLater(): void {
    queueMicrotask(() => {
      if (this.#isPaused) return;
      this.#wanted = Infinity;
      this.#deliver();
    });
  }

  /** Takes the data of the event `data` of the stream. */
  receive(data: Buffer): void {
    if (this.#isDone) return;
    this.#unread.read(data);
    if (this.#progress.add(data.length)) {
      this.#deadline?.refresh();
      this.#onArriving?.();
      this.#reading.onUpload(this.#call.stream.session);
    }
    try {
      for (const message of this.#assembler.write(data)) {
        this.#queue.push(message);
        this.#queuedBytes += message.occupiedBytes;
      }
    } catch (tooLarge) {
      this.#fail(errorStatus(TidemarkError.wrap(tooLarge)));
    }
    if (this.#assembler.isFragmented) {
      // Close the whole connection: the client would continue, and each frame costs CPU time even after the
      // call has ended.
      this.end();
      const { session } = this.#call.stream;
      if (session !== undefined) abortSession(session);
    }
    this.#deliver();
  }

  /** Call this for the event `end` of the stream. */
  receiveEnd(): void {
    this.#isHalfClosePending = true;
    this.#deliver();
  }

  /**
   * Delivers as many queued messages as the receiver wants, and counts the remaining messages against the
   * memory limit.
   */
  #deliver(): void {
    if (this.#isDelivering || this.#call.checkCancelled()) return;
    this.#isDelivering = true;
    const queue = this.#queue;
    while (this.#wanted > 0 && queue.length > 0 && this.#stopInflating === undefined) {
      const next = queue[0]!;
      if (next.isCompressed && this.#call.incomingEncoding !== 'identity') this.#inflate(next);
      else if (this.#isSingle) this.#passOn(new EncodedRequest(next.bytes, this.#method));
      else if (this.#mayDecode(next.bytes)) this.#decodeStep(next.bytes);
      else break;
    }
    this.#isDelivering = false;
    const isWaiting = this.#wanted > 0 && queue.length === 0;
    const isComplete = isWaiting && this.#isHalfClosePending;
    if (isComplete) clearTimeout(this.#deadline);
    // A single request is decoded and handled only at the end of its stream, so that is where it waits.
    const isHalfClosed = isComplete && this.#mayDecode(this.#single);
    if (isHalfClosed) this.#single = undefined;
    this.#count();
    if (this.#isDone) return;
    this.#setStreamPaused(!isWaiting);
    if (!isHalfClosed) return;
    this.#isHalfClosePending = false;
    this.#mayHaveBegun = true;
    this.#listener.onReceiveHalfClose();
  }

  /** Returns true if the request has its turn and its memory. Otherwise it waits, or the call has ended. */
  #mayDecode(request: Buffer | undefined): boolean {
    if (this.#payment === 'waiting' || !this.#mayStart(request?.length ?? 0)) return false;
    if (request === undefined || this.#payment === 'paid') return true;
    const callMemory = this.#callMemory;
    let heapBytes: number;
    try {
      heapBytes =
        this.#method.requestHeapBytes?.(request, this.#reading.memory.node.requests.heap.maxBytes) ?? 0;
      this.#decoded = openRequestAccount(callMemory.account, heapBytes);
    } catch (thrown) {
      this.#fail(errorStatus(TidemarkError.wrap(thrown)));
      return false;
    }
    const decoded = this.#decoded;
    if (decoded === undefined || decoded.tryCharge(heapBytes)) return true;
    this.#payment = 'waiting';
    void decoded.wait(heapBytes).then((isGranted) => {
      this.#payment = 'paid';
      if (isGranted) this.#deliver();
      else if (!this.#isDone) callMemory.end(decoded.shortageError(heapBytes));
    });
    return false;
  }

  /** Returns true if the next request may start now. Otherwise it starts in a later turn, or is refused. */
  #mayStart(sizeBytes: number): boolean {
    if (this.#isQueued || this.#isDone) return false;
    const turns = this.#turns;
    const isSingle = this.#isSingle;
    const priority = turns.priority(sizeBytes, this.#isFirst && !isSingle);
    this.#isQueued = !this.#hasTurn && !turns.mayStart(priority);
    this.#hasTurn = false;
    if (!this.#isQueued) return true;
    // The messages of a stream are not refused. Its client waits in HTTP/2's flow control instead.
    if (!isSingle) turns.wait(priority, this.#onTurn);
    else
      turns.admit(priority, this.#call.getDeadline() - Date.now(), this.#onTurn, (error) =>
        this.#fail(refusalStatus(error)),
      );
    return false;
  }

  readonly #onTurn = (): void => {
    this.#isQueued = false;
    this.#hasTurn = true;
    this.#deliver();
    this.#hasTurn = false;
  };

  /** Decodes the first message of a stream's queue and passes it on, or only decodes its next slice. */
  #decodeStep(bytes: Buffer): void {
    const { requestDeserialize: decode, requestSteps: stepsOf } = this.#method;
    this.#payment = 'paid';
    let message: unknown;
    try {
      const step = (this.#steps ??= stepsOf?.(bytes))?.next();
      if (step?.done === false) return;
      message = step === undefined ? decode(bytes) : step.value;
    } catch {
      this.#fail({ code: status.INTERNAL, details: 'Error deserializing request' });
      return;
    }
    this.#steps = undefined;
    this.#passOn(message);
  }

  /** Removes the first message from the queue, and gives `message` to the receiver in its place. */
  #passOn(message: unknown): void {
    const isSingle = this.#isSingle;
    const { bytes, occupiedBytes } = this.#queue.shift()!;
    this.#queuedBytes -= occupiedBytes;
    if (isSingle) {
      this.#keptBytes += occupiedBytes;
      this.#single = bytes;
    } else this.#mayHaveBegun = true;
    this.#wanted -= 1;
    this.#isFirst = false;
    const inUse = this.#listener.onReceiveMessage(message);
    releaseBytes(bytes);
    if (!isSingle) this.#releaseAfter(inUse, occupiedBytes);
  }

  /** Releases a message of a stream now, or when the promise that its listener has returned has settled. */
  #releaseAfter(inUse: unknown, occupiedBytes: number): void {
    const decoded = this.#decoded;
    this.#decoded = undefined;
    this.#payment = 'none';
    if (!(inUse instanceof Promise)) {
      decoded?.close();
      return;
    }
    const release = (): void => {
      decoded?.close();
      this.#keptBytes -= occupiedBytes;
      this.#count();
    };
    this.#keptBytes += occupiedBytes;
    inUse.then(release, release);
  }

  /**
   * Replaces the first message of the queue with its decompressed form. During decompression, both forms
   * count against the memory limit.
   */
  #inflate({ bytes, occupiedBytes }: AssembledMessage): void {
    this.#stopInflating = inflateMessage(bytes, this.#call.incomingEncoding, this.#reading.maxBytes, {
      onGrown: (grownBytes) => {
        this.#queuedBytes += grownBytes;
        this.#count();
      },
      onInflated: (inflated) => {
        this.#stopInflating = undefined;
        this.#queue[0] = { bytes: inflated, occupiedBytes: inflated.length, isCompressed: false };
        this.#queuedBytes -= occupiedBytes;
        releaseBytes(bytes);
        this.#deliver();
      },
      onFailed: (failed) => this.#fail(failed),
    });
  }

  /** Charges the received data, and ends the call if there is no memory for it. */
  #count(): void {
    if (this.#isDone) return;
    const heapBytes = this.#unread.heapBytes + this.#queue.length * CHUNK_HEAP_BYTES;
    const bytes =
      this.#unread.bufferBytes + this.#assembler.occupiedBytes + this.#queuedBytes + this.#keptBytes;
    if (this.#meter.set(heapBytes, bytes, reservedForRequests(heapBytes + bytes))) return;
    const callMemory = this.#callMemory;
    callMemory.end(callMemory.account.shortageError(heapBytes, bytes));
  }

  #setStreamPaused(isPaused: boolean): void {
    // The stream of an ended call is never paused, because it must keep flowing for its remaining data to be
    // discarded.
    if (isPaused === this.#isStreamPaused || this.#isDone || this.#call.checkCancelled()) return;
    this.#isStreamPaused = isPaused;
    if (isPaused) this.#unread.pause();
    else this.#call.stream.resume();
  }

  #onTimeout(): void {
    const details = `the request is incomplete, and fewer than ${PROGRESS_BYTES} bytes of it arrived within ${this.#reading.timeoutMs} ms; check the network`;
    this.#fail({ code: status.DEADLINE_EXCEEDED, details });
  }

  #fail(failed: CallStatus): void {
    this.end();
    this.#call.sendStatus(failed);
  }

  /** Call this when the call has ended. It is idempotent. */
  end(): void {
    if (this.#isDone) return;
    this.#isDone = true;
    clearTimeout(this.#deadline);
    this.#meter.set(0, this.#keptBytes);
    if (this.#payment === 'waiting' || this.#steps !== undefined) this.#decoded?.close();
    this.#steps = undefined;
    this.#unread.discard();
    this.#assembler.drop();
    this.#stopInflating?.();
    for (const { bytes } of this.#queue.splice(0)) {
      // The buffers are not returned to the pool, because zlib may still be reading the first message.
      unpoolBytes(bytes);
      releaseBytes(bytes);
    }
  }
}
