// One connection of a Kafka client. As in Kafka, a request is handled when the previous one has its response;
// only Produce requests overlap, because producers send several at a time. They use the same stream as gRPC
// producers, with its limits and its flow control. While anything waits, the connection is not read.

import {
  flowOf,
  isUrgent,
  longWork,
  ownerOf,
  runRequest,
  type ApiCall,
  type BrokerContext,
  type Caller,
  type OnDenied,
} from '@tidemark/api';
import {
  CHUNK_HEAP_BYTES,
  MAX_QUEUE_MS,
  MAX_URGENT_BYTES,
  MemoryMeter,
  openRequestAccount,
  RESERVED_PARTS,
  reservedForRequests,
  SMALL_MESSAGE,
  type MemoryAccount,
  type Priority,
} from '@tidemark/async';
import { ProtocolError, WireReader, skipTaggedFields } from '@tidemark/codec';
import {
  MessageProgress,
  occupiedBytesOf,
  releaseBytes,
  TidemarkError,
  unpoolBytes,
  type BufferPool,
} from '@tidemark/core';
import {
  errorDetail,
  MalformedRequest,
  errorDetailFromThrown,
  type ResponseError as ErrorDetail,
} from '@tidemark/messages';
import { entryLimits } from '@tidemark/net';
import { apiVersions } from '../requests/api-versions.ts';
import { fetch } from '../requests/fetch.ts';
import { metadata } from '../requests/metadata.ts';
import { produce, produceRequest, produceResponse } from '../requests/produce.ts';
import type { RequestOf } from '../wire/api.ts';
import { requestHeader, requestHeaderVersion } from '../wire/header.ts';
import type { ByteStream } from './byte-stream.ts';
import type { FetchSessionCache } from './fetch-session-cache.ts';
import { FrameDecoder } from './frame-decoder.ts';
import type { Handler, KafkaCall } from './handler.ts';
import { KnownGaps } from '../requests/known-gaps.ts';
import { KnownBrokers } from './known-brokers.ts';
import { apiEntryLimit } from './api-entry-limit.ts';
import { ProducerStream } from './producer-stream.ts';
import { RequestCall } from './request-call.ts';
import { ResponseQueue, type Header, type Slot } from './response-queue.ts';
import type { SaslSession } from './sasl.ts';
import type { ProduceFilter } from './sequence-gaps.ts';
import type { ShareSessionCache } from './share-session-cache.ts';
import type { EndRequest, TransactionLimits } from './transaction-limits.ts';
import { actionWhileWithdrawn } from './withdrawn-node.ts';

const PRODUCE = produce.key;
const API_VERSIONS = apiVersions.key;
/** Frequent requests that are pointless when the client has disconnected. */
const ONLY_READ: ReadonlySet<number> = new Set([apiVersions.key, fetch.key, metadata.key]);
/** The heap of a socket and of this object, with its stream for Produce requests. */
const CONNECTION_BYTES = 8 * 1024;
/** The heap of an array element of a request: as decoded, as translated for `api`, and in the response. */
const ELEMENT_BYTES = 512;
/** Other work runs before and after the handler of a request whose objects take this much heap. */
const MIN_LONG_BYTES = 2_000 * ELEMENT_BYTES;
/**
 * Size of the pooled buffer for a response, which fits most responses apart from their large batches. Produce
 * responses do not use this buffer, because many of them can be waiting for a client to read them.
 */
const RESPONSE_BUFFER_BYTES = 16 * 1024;
/** Maximum length of a client id in characters. Longer ids are truncated. */
const MAX_CLIENT_ID = 255;
const WITHDRAWN = errorDetail(
  'NOT_COORDINATOR',
  'the disk of this broker hangs: call FindCoordinator on another one',
);

export interface ConnectionOptions {
  readonly stream: ByteStream;
  readonly context: BrokerContext;
  readonly handlers: ReadonlyMap<number, Handler>;
  readonly maxRequestBytes: number;
  /** See `entryLimits`. */
  readonly heapBytes: number;
  /** Shared by all connections. */
  readonly received: { readonly buffers: BufferPool };
  /** Shared by all connections. */
  readonly fetchSessions: FetchSessionCache;
  /** Shared by all connections. */
  readonly shareSessions: ShareSessionCache;
  /** Shared by all connections. */
  readonly transactionLimits: TransactionLimits;
  /** See `SequenceGaps.open`. */
  readonly filterProduce: ProduceFilter;
  /** Undefined if the listener does not use SASL. In that case, `caller` is the client's final identity. */
  readonly sasl: SaslSession | undefined;
  readonly caller: Caller;
  readonly onDenied: OnDenied;
  /** The client sent a message that the broker cannot respond to. The connection is closed. */
  readonly onMalformed: (cause: string) => void;
  /** Called with an unexpected error, which indicates a bug. The process must then exit. */
  readonly onFatal: (cause: unknown) => void;
}

type ProduceMessage = RequestOf<typeof produce>;

export class Connection {
  readonly memory: MemoryAccount;
  readonly #received: MemoryMeter;
  readonly #options: ConnectionOptions;
  readonly #stream: ByteStream;
  readonly #frames: FrameDecoder;
  readonly #knownBrokers = new KnownBrokers();
  readonly #knownGaps: KnownGaps;
  readonly #responses: ResponseQueue;
  readonly #endListeners = new Set<() => void>();
  /** The last request that was passed to a handler. */
  #handled: RequestCall | undefined;
  /** Opened with the first Produce request, when the client has authenticated. */
  #producer: ProducerStream | undefined;
  #clientId = '';
  #caller: Caller;
  /** A request other than Produce is being handled, or its response is being sent. */
  #isBusy = false;
  /** True while the next request waits for its turn in the node's scheduler, or in `TransactionLimits`. */
  #isQueued = false;
  /** Whether the last Produce request was transactional. The next one must wait before it is decoded. */
  #isTransactional = false;
  /** Ends the count of the next request in `TransactionLimits`. Undefined if it is not counted. */
  #endCounted: EndRequest | undefined;
  #carriesUrgent = false;
  /** The throttle time with which responses tell the client that the node is overloaded, or 0. */
  #overloadMs = 0;
  /** The producer stream does not accept requests. */
  #isPaused = false;
  #isDraining = false;
  #isClosed = false;
  /** The memory of the message that waits for the memory to be decoded, or 0. */
  #waitingBytes = 0;
  /** The Produce request that waits for memory, with the memory of its message. */
  #parked: { readonly bytes: number; readonly settled: Promise<void> } | undefined;
  /** Time of the connection's latest activity, on the monotonic clock. */
  #activeAtMs: number;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#stream = options.stream;
    this.#caller = options.caller;
    this.memory = options.context.memory.open(ownerOf(options.caller), { end: (error) => this.fail(error) });
    this.#knownGaps = new KnownGaps(options.context, this.memory);
    this.#received = new MemoryMeter(this.memory, SMALL_MESSAGE);
    this.#responses = new ResponseQueue(options.stream, this.memory, {
      onResponse: () => (this.#activeAtMs = options.context.clock.monotonicMs()),
      onShortage: (error) => this.fail(error),
    });
    this.#frames = new FrameDecoder(options.maxRequestBytes, options.received.buffers);
    this.#activeAtMs = options.context.clock.monotonicMs();
    const progress = new MessageProgress();
    this.#stream.onData(
      (chunk) => {
        if (progress.add(chunk.length)) this.#activeAtMs = options.context.clock.monotonicMs();
        this.#frames.add(chunk, this.#mustWait);
        this.#proceed();
      },
      () => this.#frames.target,
    );
    this.#stream.onClose(() => this.#finish());
  }

  get caller(): Caller {
    const principal = this.#options.sasl?.principal ?? this.#options.caller.principal;
    if (principal !== this.#caller.principal || this.#clientId !== this.#caller.clientId) {
      this.#caller = { ...this.#caller, principal, clientId: this.#clientId };
      this.memory.assignTo(ownerOf(this.#caller));
    }
    return this.#caller;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Time since the last request, response or progress of a large request, in ms. 0 while a request is being
   * handled.
   */
  idleMs(nowMs: number): number {
    return this.#isBusy || !this.#responses.isEmpty ? 0 : nowMs - this.#activeAtMs;
  }

  /** Closes the connection when everything that was accepted has its response. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    this.#flow();
    await this.#producer?.drain();
    this.#maybeEnd();
  }

  /** Closes the connection without handling the rest of what has been received. */
  destroy(): void {
    this.#frames.clear();
    this.#received.set(0, 0);
    if (this.#parked !== undefined) {
      this.#producer!.close();
      this.#producer!.memory.cancelWaits();
    }
    this.#stream.destroy();
  }

  /** Charges the fixed price of a new connection, and closes it if the node has no memory for it. */
  payPrice(): void {
    const heapBytes = CONNECTION_BYTES + 2 * SMALL_MESSAGE.heapBytes;
    const bufferBytes = 2 * SMALL_MESSAGE.bufferBytes;
    if (!this.memory.demand(heapBytes, bufferBytes, RESERVED_PARTS.connection))
      this.fail(this.memory.shortageError(heapBytes, bufferBytes));
  }

  pause(): void {
    this.#isPaused = true;
    this.#flow();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    queueMicrotask(() => this.#proceed());
  }

  /**
   * Registers the current caller as this connection's user. If that user may not open another connection,
   * closes this one and returns false.
   */
  #identify(): boolean {
    const { caller } = this;
    const error = caller.connection && this.#options.context.connections.identify(caller.connection, caller);
    if (error !== undefined) this.fail(new ProtocolError(error.message));
    return error === undefined;
  }

  get #mustWait(): boolean {
    return (
      this.#isClosed ||
      this.#isPaused ||
      this.#isBusy ||
      this.#isQueued ||
      this.#waitingBytes > 0 ||
      this.#parked !== undefined ||
      this.#isDraining
    );
  }

  /**
   * Pauses or resumes reading from the client. While a request is being handled, reading is paused only once
   * further data has arrived. That is rare, because most clients wait for the response before they send more.
   */
  #flow(): void {
    const isMoreWaiting = this.#frames.heldBytes > 0 || this.#isDraining;
    if (this.#isBusy && isMoreWaiting) this.#handled?.nextArrived();
    if (this.#mustWait && isMoreWaiting) this.#stream.pause();
    else this.#stream.resume();
  }

  /** Handles complete messages while nothing has to wait. */
  #proceed(hasTurn = false): void {
    try {
      while (!this.#mustWait) {
        const bytes = this.#frames.nextBytes(this.#options.sasl?.receiveLimit);
        if (bytes === undefined) break;
        if (hasTurn || this.#mayStart(bytes)) this.#takeNext();
        hasTurn = false;
      }
    } catch (thrown) {
      this.fail(thrown);
    }
    this.#hold();
    this.#flow();
  }

  /**
   * Returns true if the next request, which has `bytes`, may start now. Otherwise the connection proceeds
   * when it has its turn. Kafka's protocol cannot refuse a request, so the client is slowed down instead: it
   * is not read meanwhile, and after a long wait it is asked to pause equally long (KIP-219).
   */
  #mayStart(bytes: number): boolean {
    const { context, transactionLimits } = this.#options;
    const flow = flowOf(this.caller);
    const priority = this.#nextPriority(bytes);
    this.#overloadMs = 0;
    if (this.#isTransactional && this.#frames.nextApiKey === PRODUCE) {
      this.#endCounted = transactionLimits.start(flow.owner, (end, waitedMs) => {
        this.#endCounted = end;
        this.#enqueue(priority, waitedMs);
      });
      this.#isQueued = this.#endCounted === undefined;
      if (this.#isQueued) return false;
    }
    if (context.scheduler.mayStart(flow, priority)) return true;
    this.#enqueue(priority, 0);
    return false;
  }

  #enqueue(priority: Priority, waitedBeforeMs: number): void {
    const start = (waitedMs: number): void => {
      this.#isQueued = false;
      if (priority === 'new' && waitedMs > MAX_QUEUE_MS) this.#overloadMs = Math.round(waitedMs);
      if (this.#isClosed) this.#endCounted?.();
      else this.#proceed(true);
    };
    this.#isQueued = true;
    this.#options.context.scheduler.enqueue(flowOf(this.caller), priority, start, waitedBeforeMs);
  }

  /**
   * A heartbeat waits for all earlier requests of its connection, and for their throttle times. So once a
   * connection has carried an urgent request, the later ones inherit its priority, unless they move records.
   */
  #nextPriority(bytes: number): Priority {
    const key = this.#frames.nextApiKey;
    if (bytes > MAX_URGENT_BYTES || key === PRODUCE || key === fetch.key) return 'new';
    this.#carriesUrgent ||= isUrgent(this.#options.handlers.get(key)?.api.name ?? '');
    return this.#carriesUrgent ? 'urgent' : 'new';
  }

  /** Charges the received data, and closes the connection if there is no memory for it. */
  #hold(): void {
    const bytes = this.#frames.heldBytes + this.#waitingBytes + (this.#parked?.bytes ?? 0);
    const heapBytes = this.#frames.chunkCount * CHUNK_HEAP_BYTES;
    if (!this.#received.set(heapBytes, bytes, reservedForRequests(bytes)) && !this.memory.isClosed)
      this.fail(this.memory.shortageError(heapBytes, bytes));
  }

  #takeNext(): void {
    const message = this.#frames.next()!;
    try {
      this.#onMessage(message);
    } finally {
      releaseBytes(message);
    }
  }

  /** `paid` is the account for the objects of a message that has waited for it. */
  #onMessage(message: Buffer, paid?: MemoryAccount): void {
    this.#activeAtMs = this.#options.context.clock.monotonicMs();
    const { sasl } = this.#options;
    if (sasl?.expectsBareMessage === true) {
      unpoolBytes(message);
      void this.#authenticate(sasl, message);
      return;
    }
    const reader = new WireReader(message);
    const header = requestHeader.read(reader, 1);
    this.#clientId = (header.clientId ?? '').slice(0, MAX_CLIENT_ID);
    if (!this.#identify()) return;
    if (this.#isClosed && ONLY_READ.has(header.apiKey)) return;
    const handler = this.#options.handlers.get(header.apiKey);
    const isOffered =
      handler !== undefined &&
      header.apiVersion >= handler.api.versions[0] &&
      header.apiVersion <= handler.api.versions[1];
    if (!isOffered) {
      // Clients start with the highest version that they know, and need this response to find one that both
      // know.
      if (header.apiKey === API_VERSIONS && handler !== undefined) {
        const rejected = handler.errorResponse(undefined, errorDetail('UNSUPPORTED_VERSION', ''), 0);
        this.#sendResponse(this.#responses.reserve(), handler, { ...header, apiVersion: 0 }, rejected);
        return;
      }
      throw new ProtocolError(`version ${header.apiVersion} of API ${header.apiKey} is not supported`);
    }
    const error = sasl?.rejection(header.apiKey);
    if (error !== undefined) throw new ProtocolError(error);
    if (requestHeaderVersion(handler.api, header.apiVersion) === 2) skipTaggedFields(reader);
    const { partitionCount } = this.#options.context.metadata.image;
    reader.limitEntries(apiEntryLimit(header.apiKey, entryLimits(this.#options.heapBytes, partitionCount)));
    const request = handler.api.request.read(reader, header.apiVersion);
    const { disk } = this.#options.context;
    const action = disk?.isWithdrawn === true ? actionWhileWithdrawn(header.apiKey) : 'serve';
    if (action !== 'serve') paid?.close();
    if (action === 'close') this.destroy();
    else if (action === 'not-coordinator') {
      const rejected = handler.errorResponse(request, WITHDRAWN, header.apiVersion);
      this.#sendResponse(this.#busySlot(), handler, header, rejected);
    } else if (header.apiKey === PRODUCE) this.#produce(header, handler, request as ProduceMessage, message);
    else {
      const { count, stringBytes } = reader.decoded;
      const heapBytes = Math.ceil(ELEMENT_BYTES * count) + 2 * stringBytes;
      const decoded = paid ?? openRequestAccount(this.memory, heapBytes);
      if (paid !== undefined || decoded === undefined || decoded.tryCharge(heapBytes))
        void this.#handle(header, handler, request, this.#keep(header, message), decoded);
      else this.#awaitMemory(message, decoded, heapBytes);
    }
  }

  /**
   * Byte fields are views of the message, and handlers may keep them, so the buffer must not return to the
   * pool. A Fetch request has no byte fields. Returns the memory that is kept.
   */
  #keep({ apiKey }: Header, message: Buffer): number {
    if (apiKey === fetch.key) return 0;
    const bytes = occupiedBytesOf(message);
    unpoolBytes(message);
    return bytes;
  }

  /**
   * Kafka's format reveals the number of entries only while it is decoded. So the objects are dropped, and
   * the message is decoded again when they have been charged.
   */
  #awaitMemory(message: Buffer, decoded: MemoryAccount, heapBytes: number): void {
    if (this.#isClosed) throw decoded.shortageError(heapBytes);
    this.#waitingBytes = occupiedBytesOf(message);
    unpoolBytes(message);
    const decodeAgain = (): void => {
      this.#waitingBytes = 0;
      try {
        if (!this.#isClosed) this.#onMessage(message, decoded);
      } catch (thrown) {
        this.fail(thrown);
      }
      this.#proceed();
    };
    void decoded.wait(heapBytes).then((isGranted) => {
      if (isGranted) this.#options.context.scheduler.enqueue(flowOf(this.caller), 'new', decodeAgain);
      else this.destroy();
    });
  }

  #produce(header: Header, handler: Handler, request: ProduceMessage, message: Buffer): void {
    const converted = produceRequest(request, header.apiVersion);
    const slot = request.acks === 0 ? undefined : this.#responses.reserve();
    const endCounted = this.#endCounted;
    this.#endCounted = undefined;
    this.#isTransactional = converted.transactionalId !== '';
    this.#producer ??= new ProducerStream(this.#options.context, this);
    const waiting = this.#producer.receive(converted, (result, taken) => {
      endCounted?.();
      if (slot === undefined) return;
      const { context, filterProduce } = this.#options;
      const response = produceResponse(context, filterProduce(result, header.apiVersion), header.apiVersion);
      slot.taken = taken;
      this.#sendResponse(slot, handler, header, response);
    });
    if (waiting === undefined) return;
    const settled = waiting
      .catch((thrown: unknown) => this.fail(thrown))
      .then(() => {
        this.#parked = undefined;
        this.#proceed();
      });
    this.#parked = { bytes: occupiedBytesOf(message), settled };
  }

  /** Stops handling requests until the returned slot has been sent. */
  #busySlot(onTaken: () => void = () => undefined): Slot {
    this.#isBusy = true;
    const slot = this.#responses.reserve();
    slot.taken = () => {
      onTaken();
      // The request may have completed the authentication.
      this.#identify();
      this.#isBusy = false;
      this.#activeAtMs = this.#options.context.clock.monotonicMs();
      if (this.#options.sasl?.isRejected === true) this.#stream.end();
      else if (this.#frames.heldBytes === 0) this.#proceed();
      // Yield before the next buffered request, so that a client that pipelines requests cannot monopolize
      // the event loop.
      else this.#options.context.clock.setTimer(0, () => this.#proceed());
      this.#maybeEnd();
    };
    return slot;
  }

  /**
   * Handles a bare SASL message, which has no request header, and responds in the same form. This form cannot
   * express an error, so a failure closes the connection.
   */
  async #authenticate(sasl: SaslSession, message: Buffer): Promise<void> {
    const slot = this.#busySlot();
    try {
      const { authBytes } = await sasl.next(message);
      this.#responses.respondBare(slot, authBytes);
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  async #handle(
    header: Header,
    handler: Handler,
    request: unknown,
    keptBytes: number,
    decoded: MemoryAccount | undefined,
  ): Promise<void> {
    const call = new RequestCall(this, header.correlationId);
    this.#handled = call;
    this.#endListeners.add(call.end);
    const slot = this.#busySlot(() => {
      this.#endListeners.delete(call.end);
      call.end();
    });
    // The request stays in memory until its handler has settled, even if the connection ends first.
    call.memory.hold();
    decoded?.hold();
    decoded?.close();
    try {
      if (keptBytes > SMALL_MESSAGE.bufferBytes) call.memory.demandOrThrow(0, keptBytes);
      const work =
        (decoded?.heapBytes ?? 0) < MIN_LONG_BYTES ? undefined : longWork(this.#options.context, call.caller);
      if (work !== undefined) await work.pause();
      let response: unknown;
      try {
        response = await handler.handle(this.#kafkaCall(header, call), request);
      } catch (thrown) {
        response = handler.errorResponse(request, detailOf(thrown), header.apiVersion);
      }
      if (work !== undefined) await work.pause();
      if (this.#isClosed) return;
      const bytes = this.#options.received.buffers.acquire(RESPONSE_BUFFER_BYTES);
      call.onEnd(() => releaseBytes(bytes));
      this.#sendResponse(
        slot,
        handler,
        header,
        response,
        Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
      );
    } catch (thrown) {
      this.fail(thrown);
    } finally {
      decoded?.unhold();
      call.memory.unhold();
    }
  }

  #kafkaCall({ apiVersion }: Header, call: ApiCall): KafkaCall {
    const { context, onDenied, sasl, fetchSessions, shareSessions } = this.#options;
    return {
      context,
      sasl,
      fetchSessions,
      shareSessions,
      connection: this,
      knownBrokers: this.#knownBrokers,
      knownGaps: this.#knownGaps,
      caller: call.caller,
      version: apiVersion,
      run: (definition, request) => runRequest(context, definition, request, call, onDenied),
    };
  }

  #sendResponse(slot: Slot, { api }: Handler, header: Header, response: unknown, buffer?: Buffer): void {
    if (this.#isClosed) return;
    this.#responses.respond(slot, api, header, throttled(response, this.#overloadMs), buffer);
  }

  #maybeEnd(): void {
    if (this.#isDraining && !this.#isBusy && this.#responses.isEmpty) this.#stream.end();
  }

  /** Closes the connection: the protocol has no message for an error that concerns no request. */
  fail(thrown: unknown): void {
    if (
      thrown instanceof ProtocolError ||
      thrown instanceof MalformedRequest ||
      thrown instanceof TidemarkError
    ) {
      this.#options.onMalformed(thrown.message);
    } else this.#options.onFatal(thrown);
    this.destroy();
  }

  #finish(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#isDraining || this.#waitingBytes > 0) this.#end();
    else this.#takeRest();
  }

  /**
   * Handles what arrived before the client disconnected. Clients do not wait for the responses to their last
   * requests, such as LeaveGroup or Produce with acks=0.
   */
  #takeRest(): void {
    if (this.#parked !== undefined) {
      void this.#parked.settled.then(() => this.#takeRest());
      return;
    }
    try {
      const bytes = this.#frames.nextBytes(this.#options.sasl?.receiveLimit);
      if (bytes !== undefined) {
        const { scheduler } = this.#options.context;
        scheduler.enqueue(flowOf(this.caller), this.#nextPriority(bytes), () => this.#takeOneOfRest());
        return;
      }
    } catch (thrown) {
      this.fail(thrown);
    }
    this.#end();
  }

  #takeOneOfRest(): void {
    try {
      // The rest is dropped if the connection has been destroyed meanwhile.
      if (this.#frames.nextBytes() !== undefined) this.#takeNext();
    } catch (thrown) {
      this.fail(thrown);
    }
    this.#takeRest();
  }

  #end(): void {
    this.#frames.clear();
    this.#producer?.close();
    const { context, fetchSessions, shareSessions } = this.#options;
    fetchSessions.closed(this.memory);
    for (const { groupId, memberId } of shareSessions.closed(this)) {
      context.sharePartitions.memberGone(groupId, memberId, 'lost');
    }
    for (const listener of this.#endListeners) listener();
    this.#endListeners.clear();
    this.memory.close();
  }
}

/** Raises the throttle time of a response. The writer ignores the field if the version lacks it. */
function throttled(response: unknown, throttleMs: number): unknown {
  if (throttleMs === 0) return response;
  const fields = response as { readonly throttleTimeMs?: number };
  return { ...fields, throttleTimeMs: Math.max(throttleMs, fields.throttleTimeMs ?? 0) };
}

/** Converts an expected error for a response. Any other error is a bug and is rethrown. */
function detailOf(thrown: unknown): ErrorDetail {
  if (thrown instanceof TidemarkError) return errorDetailFromThrown(thrown);
  if (thrown instanceof MalformedRequest) return errorDetail('INVALID_REQUEST', thrown.message);
  throw thrown;
}
