// Serves one unary call without HTTP/2, for a client in this process or in another node.
//
// Contract: the call passes the same ACLs, quotas and codecs as a gRPC call, and fails with the same errors.
// It starts in a turn of its caller, unless it has expired or ended by then.

import { Metadata } from '@grpc/grpc-js';
import {
  flowOf,
  isUrgent,
  ownerOf,
  runRequest,
  type ApiCall,
  type Caller,
  type OnDenied,
} from '@tidemark/api';
import { MAX_URGENT_BYTES, type MemoryAccount, type Priority } from '@tidemark/async';
import { TidemarkError, type Timer } from '@tidemark/core';
import { copied, errorFromStatus, UndecodableRequest } from '@tidemark/grpc';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import type { ServedMethod } from '../grpc/services.ts';
import { chargeEncoding, errorToGrpcStatus, slicedEncoder } from '../grpc/unary-call.ts';

/** Timeout of a unary call that specifies none. A gRPC `Channel` has the same default. */
export const DEFAULT_TIMEOUT_MS = 30_000;

export interface LocalNode {
  /** The `host:port` under which in-process clients find this node in their metadata. */
  readonly address: string;
  readonly context: ProcessContext;
  /** Map from gRPC path to the RPC's codec and handler. */
  readonly methods: ReadonlyMap<string, ServedMethod>;
  readonly onDenied: OnDenied;
  /** Reports these calls to the simulator's checkers, which otherwise see only gRPC calls. */
  readonly observeCall?: ((path: string, request: unknown) => (response: unknown) => void) | undefined;
}

/** Receives the encoded response, or the error for the client. It is called at most once. */
export type OnOutcome = (outcome: Buffer | TidemarkError) => void;

export class ServedCall implements ApiCall {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  readonly deadlineMs: number;
  readonly traceParent = undefined;
  readonly requestId = 'local';
  isClosed = false;
  readonly #node: LocalNode;
  readonly #method: ServedMethod;
  readonly #timeoutMs: number;
  readonly #onOutcome: OnOutcome;
  readonly #timer: Timer;
  #request: Buffer | undefined;
  #endListeners: (() => void)[] | undefined;

  /** `method` must be unary. */
  constructor(
    node: LocalNode,
    method: ServedMethod,
    caller: Caller,
    timeoutMs: number,
    onOutcome: OnOutcome,
  ) {
    const { clock, memory } = node.context;
    this.caller = caller;
    this.memory = memory.open(ownerOf(caller), { end: (error) => this.#endForMemory(error) });
    this.deadlineMs = clock.monotonicMs() + timeoutMs;
    this.#node = node;
    this.#method = method;
    this.#timeoutMs = timeoutMs;
    this.#onOutcome = onOutcome;
    this.#timer = clock.setTimer(timeoutMs, () => this.#expire());
  }

  /** `pay` charges the objects of the request before it is decoded. It returns a promise if it must wait. */
  start(request: Buffer, pay?: (request: Buffer) => Promise<void> | undefined): void {
    const priority = priorityOf(this.#method.request!.name, request.length);
    this.#request = request;
    this.#node.context.scheduler.enqueue(flowOf(this.caller), priority, () => {
      this.#run(pay).catch((thrown: unknown) => this.fail(thrown));
    });
  }

  onEnd(listener: () => void): void {
    if (this.isClosed) listener();
    else (this.#endListeners ??= []).push(listener);
  }

  reset(): void {
    this.#finish(new TidemarkError('NETWORK_EXCEPTION', `${this.#node.address}: the call was reset`));
  }

  /** Ends the call under the rules of `RequestDefinition.handle`. */
  fail(thrown: unknown): void {
    this.#finish(clientError(this.#node, thrown));
  }

  /** Ends the call without an outcome. Idempotent. */
  end(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#request = undefined;
    this.#timer.cancel();
    for (const listener of this.#endListeners?.splice(0) ?? []) listener();
    this.memory.close();
  }

  async #run(pay: Parameters<ServedCall['start']>[1]): Promise<void> {
    const { context, onDenied, observeCall } = this.#node;
    const { codec, request: definition } = this.#method;
    const payment = this.#request && pay?.(this.#request);
    if (payment !== undefined) await payment;
    // The timer can be late on a busy node.
    if (context.clock.monotonicMs() >= this.deadlineMs) this.#expire();
    if (this.#request === undefined) return;
    const request = codec.requestDeserialize(this.#request);
    this.#request = undefined;
    if (request instanceof UndecodableRequest) throw request.error;
    const observeResponse = observeCall?.(codec.path, request);
    const encode = slicedEncoder(context, codec.responseSerialize);
    const response = await runRequest(context, definition!, request, this, onDenied, encode);
    // If the call has already ended, the buffers of the response have been released and must not be read.
    if (this.isClosed) return;
    const startedMs = context.clock.monotonicMs();
    const bytes = copied(codec.responseSerialize(response));
    chargeEncoding(context, this, startedMs);
    observeResponse?.(codec.responseDeserialize(bytes));
    this.#finish(bytes);
  }

  #expire(): void {
    this.#finish(timeoutError(this.#node.address, this.#method.codec.path, this.#timeoutMs));
  }

  /**
   * THROTTLING_QUOTA_EXCEEDED would tell the client that nothing was done, so only a waiting call gets it.
   */
  #endForMemory(error: TidemarkError): void {
    this.fail(this.#request === undefined ? new TidemarkError('NETWORK_EXCEPTION', error.message) : error);
  }

  #finish(outcome: Buffer | TidemarkError): void {
    if (this.isClosed) return;
    this.end();
    this.#onOutcome(outcome);
  }
}

/** Returns the priority of a call of the RPC `name` for a client that a node has already accepted. */
export const priorityOf = (name: string, requestBytes: number): Priority =>
  isUrgent(name) && requestBytes <= MAX_URGENT_BYTES ? 'urgent' : 'begun';

/** Returns the error that a client on the network would get if a handler threw `thrown`. */
export const clientError = ({ context, address }: LocalNode, thrown: unknown): TidemarkError =>
  errorFromStatus(errorToGrpcStatus(context, thrown, new Metadata()), address);

export const timeoutError = (address: string, path: string, timeoutMs: number): TidemarkError =>
  new TidemarkError(
    'REQUEST_TIMED_OUT',
    `${address}: no response to ${path} within ${Math.ceil(timeoutMs)} ms`,
  );

export const closedError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'the client is closed');
