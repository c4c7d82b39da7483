// Connects a client in this process to the handlers of this node, without HTTP/2.
//
// Contract: a call passes the same ACLs, quotas and codecs as one that another node forwards, and fails with
// the same errors. Each message takes a turn of the event loop, so a busy client cannot starve sockets and
// timers.

import { Metadata } from '@grpc/grpc-js';
import {
  ownerOf,
  flowOf,
  isUrgent,
  runRequest,
  type ApiCall,
  type Caller,
  type OnDenied,
} from '@tidemark/api';
import { abortReason, type MemoryAccount, type NodeMemory } from '@tidemark/async';
import type { CallStream, Connection } from '@tidemark/client/internal';
import { invariant, TidemarkError } from '@tidemark/core';
import { errorFromStatus, UndecodableRequest, type CallDefinition, type CallOptions } from '@tidemark/grpc';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import { serveStream } from '../grpc/serve-stream.ts';
import type { ServedMethod } from '../grpc/services.ts';
import { errorToGrpcStatus } from '../grpc/unary-call.ts';
import { LocalStream, type LocalRoute } from './local-stream.ts';

/** Timeout of a unary call that specifies none. A gRPC `Channel` has the same default. */
const DEFAULT_TIMEOUT_MS = 30_000;

export interface LocalNode {
  /** The `host:port` under which in-process clients find this node in their metadata. */
  readonly address: string;
  readonly context: ProcessContext;
  /** Map from gRPC path to the RPC's codec and handler. */
  readonly methods: ReadonlyMap<string, ServedMethod>;
  readonly onDenied: OnDenied;
  /**
   * Reports local unary calls to the simulator's checkers, which otherwise see only the calls that cross the
   * simulated network.
   */
  readonly observeCall?: ((path: string, request: unknown) => (response: unknown) => void) | undefined;
}

export class LocalConnection implements Connection {
  readonly address: string;
  readonly isMonitored = true;
  readonly #node: LocalNode;
  readonly #caller: Caller;
  readonly #calls = new Set<{ cancel(): void }>();
  #isClosed = false;

  constructor(node: LocalNode, caller: Caller) {
    this.address = node.address;
    this.#node = node;
    this.#caller = caller;
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    { timeoutMs = DEFAULT_TIMEOUT_MS, signal }: CallOptions = {},
  ): Promise<Response> {
    const { context, methods, onDenied, observeCall } = this.#node;
    const served = methods.get(method.path);
    invariant(served?.request !== undefined, 'a local call has a handler', { path: method.path });
    const definition = served.request;
    if (this.#isClosed) return Promise.reject(closedError());
    if (signal?.aborted === true) return Promise.reject(abortReason(signal));
    const route = this.#route(method, served);
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        reject(error);
        call.end();
      };
      const abort = (): void => fail(abortReason(signal!));
      const call = new LocalCall(this.#caller, context.memory, context.clock.monotonicMs() + timeoutMs, fail);
      const timer = context.clock.setTimer(timeoutMs, () => {
        const text = `${this.address}: no response to ${method.path} within ${timeoutMs} ms`;
        fail(new TidemarkError('REQUEST_TIMED_OUT', text));
      });
      this.#calls.add(call);
      signal?.addEventListener('abort', abort);
      call.onEnd(() => {
        timer.cancel();
        this.#calls.delete(call);
        signal?.removeEventListener('abort', abort);
      });
      const respond = async (): Promise<void> => {
        const received = route.toHandler(request);
        await new Promise<void>((start) => route.defer(start));
        if (!this.#calls.has(call)) return;
        const observeResponse = observeCall?.(method.path, received);
        const response = await runRequest(context, definition, received, call, onDenied);
        // If the call has already ended, the buffers of the response have been released and must not be read.
        if (call.isClosed) return;
        const decoded = route.toClient(response);
        observeResponse?.(decoded);
        resolve(decoded);
        call.end();
      };
      respond().catch((thrown: unknown) => fail(route.toClientError(thrown)));
    });
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    if (this.#isClosed) throw closedError();
    const { context, methods, onDenied } = this.#node;
    const found = methods.get(method.path);
    invariant(found?.stream !== undefined, 'a local stream has a handler', { path: method.path });
    const stream = new LocalStream(this.#route(method, found), this.#caller, context.memory, () => {
      this.#calls.delete(stream);
      close();
    });
    const close = serveStream(context, found.stream, stream.served, onDenied);
    this.#calls.add(stream);
    return stream;
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.cancel();
  }

  #route<Request, Response>(
    client: CallDefinition<Request, Response>,
    { codec, request, stream }: ServedMethod,
  ): LocalRoute<Request, Response> {
    const { address, context } = this.#node;
    const flow = flowOf(this.#caller);
    const priority = isUrgent((request ?? stream)!.name) ? 'urgent' : 'begun';
    return {
      defer: (work) => context.scheduler.enqueue(flow, priority, work),
      toHandler: (sent) => {
        const received = codec.requestDeserialize(copied(client.requestSerialize(sent)));
        if (received instanceof UndecodableRequest) throw received.error;
        return received;
      },
      toClient: (response) => client.responseDeserialize(copied(codec.responseSerialize(response))),
      toClientError: (thrown) => errorFromStatus(errorToGrpcStatus(context, thrown, new Metadata()), address),
    };
  }
}

class LocalCall implements ApiCall {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  readonly deadlineMs: number;
  readonly traceParent = undefined;
  readonly requestId = 'local';
  isClosed = false;
  readonly #fail: (error: Error) => void;
  readonly #endListeners: (() => void)[] = [];

  constructor(caller: Caller, memory: NodeMemory, deadlineMs: number, fail: (error: Error) => void) {
    this.caller = caller;
    this.memory = memory.open(ownerOf(caller), { end: () => this.reset() });
    this.deadlineMs = deadlineMs;
    this.#fail = fail;
  }

  onEnd(listener: () => void): void {
    if (this.isClosed) listener();
    else this.#endListeners.push(listener);
  }

  reset(): void {
    this.cancel();
  }

  cancel(): void {
    this.#fail(closedError());
  }

  end(): void {
    this.isClosed = true;
    for (const listener of this.#endListeners.splice(0)) listener();
    this.memory.close();
  }
}

/**
 * Copies a serialized message into a real Buffer. The hand-written serializers are typed as returning a
 * Buffer, but return a list of parts whose bytes can only be read with `copy`.
 */
function copied(message: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(message.byteLength);
  message.copy(bytes, 0);
  return bytes;
}

const closedError = (): TidemarkError => new TidemarkError('NETWORK_EXCEPTION', 'the client is closed');
