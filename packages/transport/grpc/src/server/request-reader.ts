// Reads the requests of a call from its HTTP/2 stream, in place of grpc-js, which has no limit for their
// memory and pauses the stream for each of them. Contract: a request is passed on in the event that completes
// it, unless the node's scheduler delays it. Whatever remains after an event counts against the listener's
// memory. RESOURCE_EXHAUSTED tells a client to repeat its call, so it is returned only if that is safe and
// can help.

import { status, type ServerMethodDefinition } from '@grpc/grpc-js';
import {
  BufferPool,
  MessageProgress,
  PROGRESS_BYTES,
  releaseBytes,
  TidemarkError,
  unpoolBytes,
} from '@tidemark/core';
import type { ReceiveAllocation, ReceiveMemory, ReceiveWindow } from '@tidemark/net';
import { nodeClock } from '../client/node-clock.ts';
import { queueService, recordService } from '../definitions.ts';
import type { BaseCall, CallStatus, RequestSource } from '../grpc-internals/server-call.ts';
import { abortSession } from './abort-session.ts';
import type { CallTurns } from './call-gate.ts';
import { errorStatus } from './grpc-status.ts';
import { inflateMessage } from './inflate-message.ts';
import { MessageAssembler, type AssembledMessage } from './message-assembler.ts';
import { EncodedRequest } from './single-request.ts';
import { UnreadData } from './unread-data.ts';
import { uploadPings, type OnUpload } from './upload-pings.ts';

/**
 * Decoded requests take much more memory than their encoded form, and keep it until the call ends: a long
 * poll with 10,000 partitions takes 0.5 MB on the wire and 5 MB in memory. Requests of a typical size are not
 * counted.
 */
const OBJECTS_FACTOR = 10;
const USUAL_REQUEST_BYTES = 64 * 1024;
/**
 * Replaces `OBJECTS_FACTOR` for RPCs whose handlers account for the memory of their records themselves. The
 * handlers for jobs do not account for the padding of a message, so their encoded request is still counted
 * once.
 */
const LOWER_FACTORS = new Map([
  [recordService.ProduceRecords.path, 0],
  [recordService.CommitTransaction.path, 0],
  [queueService.AddJobs.path, 1],
  [queueService.AddFlow.path, 1],
]);

/**
 * Returns a function that takes over the reading of a call. `windows` has the window of each HTTP/2 session.
 */
export function requestReaders(
  memory: ReceiveMemory,
  windows: WeakMap<object, ReceiveWindow>,
  { maxRequestBytes, beginTimeoutMs }: { readonly maxRequestBytes: number; readonly beginTimeoutMs: number },
): (method: ServerMethodDefinition<unknown, unknown>, call: BaseCall, turns: CallTurns) => RequestSource {
  const unpooled = new BufferPool({ maxIdleBytes: 0 });
  const onUpload = uploadPings(nodeClock);
  return (method, call, turns) =>
    new RequestReader(call, {
      turns,
      memory,
      windows,
      unpooled,
      onUpload,
      maxBytes: maxRequestBytes,
      decode: method.requestDeserialize,
      timeoutMs: beginTimeoutMs,
      isSingle: !method.requestStream,
      keptFactor: method.requestStream ? 0 : (LOWER_FACTORS.get(method.path) ?? OBJECTS_FACTOR),
    });
}

interface RequestReaderOptions {
  readonly turns: CallTurns;
  readonly memory: ReceiveMemory;
  readonly windows: WeakMap<object, ReceiveWindow>;
  /**
   * A pool that never reuses a buffer. It is used unless the handler only borrows its messages, so that
   * messages stay valid after delivery.
   */
  readonly unpooled: BufferPool;
  readonly onUpload: OnUpload;
  readonly maxBytes: number;
  readonly decode: (bytes: Buffer) => unknown;
  /**
   * The call has a single request message, which the handler receives only after the end of the request
   * stream.
   */
  readonly isSingle: boolean;
  /**
   * A single request must make progress or end its stream within this time. grpc-js would wait without a
   * limit.
   */
  readonly timeoutMs: number;
  /**
   * Until the call ends, the part of its request above `USUAL_REQUEST_BYTES` counts against the memory limit
   * with this factor.
   */
  readonly keptFactor: number;
}

class RequestReader implements ReceiveAllocation, RequestSource {
  readonly address: string;
  readonly connection: object;
  readonly #call: BaseCall;
  readonly #options: RequestReaderOptions;
  readonly #assembler: MessageAssembler;
  readonly #deadline: NodeJS.Timeout | undefined;
  readonly #unread: UnreadData;
  /** Complete messages that were not passed on yet, in order. */
  readonly #queue: AssembledMessage[] = [];
  readonly #progress = new MessageProgress();
  #onArriving: (() => void) | undefined;
  #onMessage: (message: unknown) => void = () => undefined;
  #onHalfClose: () => void = () => undefined;
  /**
   * How many messages may be passed on. grpc-js asks for one at a time, and a handler that reads directly
   * takes all until it pauses.
   */
  #wanted = 0;
  #isPaused = false;
  #isStreamPaused = true;
  #isDelivering = false;
  /** The client sends no more, and the receiver has not been told yet. */
  #isHalfClosePending = false;
  /** Set while the first message of the queue is decompressed. */
  #stopInflating: (() => void) | undefined;
  #queuedBytes = 0;
  /** Estimated size of the decoded message of a call with a `keptFactor`. */
  #keptBytes = 0;
  /** Size of the single message, as far as `#keptBytes` does not cover it. */
  #singleBytes = 0;
  /** Encoded size of the single message. */
  #singleLength = 0;
  /** Whether the next request waits in the scheduler, or is being started by it. */
  #turn: 'none' | 'waiting' | 'granted' = 'none';
  /** No message of the stream has been passed on yet. */
  #isFirst = true;
  /**
   * True while the call's single request has not reached its handler. grpc-js holds the request until the
   * request stream ends, and authentication may hold it longer.
   */
  #isSingleWaiting = true;
  /** The handler has received the whole request, so it may have stored something. */
  #mayHaveBegun = false;
  #isDone = false;

  constructor(call: BaseCall, options: RequestReaderOptions) {
    const { session } = call.stream;
    this.address = session?.socket.remoteAddress ?? '';
    this.connection = session ?? call;
    this.#call = call;
    this.#options = options;
    this.#assembler = new MessageAssembler(options.unpooled, options.maxBytes);
    this.#unread = new UnreadData(call.stream, options.memory, options.windows.get(this.connection), () =>
      this.#count(),
    );
    this.#deadline = options.isSingle ? setTimeout(() => this.#onTimeout(), options.timeoutMs) : undefined;
    call.handleDataFrame = (data) => this.#onData(data);
    call.handleEndEvent = () => {
      this.#isHalfClosePending = true;
      this.#deliver();
    };
    call.startRead = () => {
      this.#wanted = 1;
      this.#deliver();
    };
    const start = call.start.bind(call);
    call.start = (listener) => {
      this.#onMessage = (message) => listener.onReceiveMessage(message);
      this.#onHalfClose = () => listener.onReceiveHalfClose();
      start({
        onReceiveMetadata: (metadata) => listener.onReceiveMetadata(metadata),
        onReceiveMessage: this.#onMessage,
        onReceiveHalfClose: this.#onHalfClose,
        // grpc-js calls this at the end of every call, including successful ones.
        onCancel: () => {
          this.#end();
          listener.onCancel();
        },
      });
    };
    call.stream.on('close', () => this.#end());
  }

  onMessage(listener: (message: unknown) => void, borrows: boolean): void {
    if (borrows) this.#assembler.pool = this.#options.memory.buffers;
    this.#onMessage = listener;
    this.#flowLater();
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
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

  setWaiting(isWaiting: boolean): void {
    this.#isSingleWaiting = isWaiting;
    this.#count();
  }

  takeTurn(start: () => void): void {
    this.#options.turns.wait('new', start);
  }

  abandon(): void {
    const details =
      'the node has no memory for more incoming requests, and this one uses the most; try again later';
    const name = this.#mayHaveBegun ? 'NETWORK_EXCEPTION' : 'THROTTLING_QUOTA_EXCEEDED';
    this.#fail(errorStatus(new TidemarkError(name, details)));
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

  #onData(data: Buffer): void {
    if (this.#isDone) return;
    this.#unread.read(data);
    if (this.#progress.add(data.length)) {
      this.#deadline?.refresh();
      this.#onArriving?.();
      this.#options.onUpload(this.#call.stream.session);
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
      this.#end();
      const { session } = this.#call.stream;
      if (session !== undefined) abortSession(session);
    }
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
      else if (this.#options.isSingle || this.#mayStart(next.bytes.length)) this.#passOn(queue.shift()!);
      else break;
    }
    this.#isDelivering = false;
    const isWaiting = this.#wanted > 0 && queue.length === 0;
    const isComplete = isWaiting && this.#isHalfClosePending;
    if (isComplete) clearTimeout(this.#deadline);
    // A single request is decoded and handled only at the end of its stream, so that is where it waits.
    const isHalfClosed = isComplete && this.#mayStart(this.#singleLength);
    if (isHalfClosed) this.#isSingleWaiting = false;
    this.#count();
    if (this.#isDone) return;
    this.#setStreamPaused(!isWaiting);
    if (!isHalfClosed) return;
    this.#isHalfClosePending = false;
    this.#mayHaveBegun = true;
    this.#onHalfClose();
  }

  /** Returns true if the next request may start now. Otherwise it starts in a later turn, or is refused. */
  #mayStart(sizeBytes: number): boolean {
    if (this.#turn === 'waiting' || this.#isDone) return false;
    const { turns, isSingle } = this.#options;
    const priority = turns.priority(sizeBytes, this.#isFirst && !isSingle);
    const mayStart = this.#turn === 'granted' || turns.mayStart(priority);
    this.#turn = mayStart ? 'none' : 'waiting';
    if (mayStart) return true;
    // The messages of a stream are not refused. Its client waits in HTTP/2's flow control instead.
    if (!isSingle) turns.wait(priority, this.#onTurn);
    else
      turns.admit(priority, this.#call.getDeadline() - Date.now(), this.#onTurn, (status) =>
        this.#fail(status),
      );
    return false;
  }

  readonly #onTurn = (): void => {
    this.#turn = 'granted';
    this.#deliver();
    if (this.#turn === 'granted') this.#turn = 'none';
  };

  #passOn({ bytes, occupiedBytes }: AssembledMessage): void {
    const { decode, isSingle, keptFactor } = this.#options;
    const keptBytes = Math.max(0, occupiedBytes - USUAL_REQUEST_BYTES) * keptFactor;
    this.#queuedBytes -= occupiedBytes;
    this.#keptBytes += keptBytes;
    if (isSingle) {
      this.#singleBytes += Math.max(0, occupiedBytes - keptBytes);
      this.#singleLength = bytes.length;
    }
    this.#wanted -= 1;
    this.#isFirst = false;
    let message: unknown;
    try {
      message = isSingle ? new EncodedRequest(bytes, decode) : decode(bytes);
    } catch {
      this.#fail({ code: status.INTERNAL, details: 'Error deserializing request' });
    }
    if (!this.#isDone) this.#onMessage(message);
    releaseBytes(bytes);
  }

  /**
   * Replaces the first message of the queue with its decompressed form. During decompression, both forms
   * count against the memory limit.
   */
  #inflate({ bytes, occupiedBytes }: AssembledMessage): void {
    this.#stopInflating = inflateMessage(bytes, this.#call.incomingEncoding, this.#options.maxBytes, {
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

  /** Reports this call's memory use to `ReceiveMemory`, which may end the call if the limit is exceeded. */
  #count(): void {
    if (this.#isDone) return;
    const bytes =
      this.#unread.bytes +
      this.#assembler.occupiedBytes +
      this.#queuedBytes +
      this.#keptBytes +
      (this.#isSingleWaiting ? this.#singleBytes : 0);
    this.#options.memory.hold(this, bytes);
  }

  #setStreamPaused(isPaused: boolean): void {
    // The stream of an ended call is never paused, because it must keep flowing for its remaining data to be
    // discarded.
    if (isPaused === this.#isStreamPaused || this.#isDone || this.#call.checkCancelled()) return;
    this.#isStreamPaused = isPaused;
    if (isPaused) this.#call.stream.pause();
    else this.#call.stream.resume();
  }

  #onTimeout(): void {
    const details = `the request is incomplete, and fewer than ${PROGRESS_BYTES} bytes of it arrived within ${this.#options.timeoutMs} ms; check the network`;
    this.#fail({ code: status.DEADLINE_EXCEEDED, details });
  }

  #fail(failed: CallStatus): void {
    this.#end();
    this.#call.sendStatus(failed);
  }

  #end(): void {
    if (this.#isDone) return;
    this.#isDone = true;
    clearTimeout(this.#deadline);
    this.#options.memory.end(this);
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
