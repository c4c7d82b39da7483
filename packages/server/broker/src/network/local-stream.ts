// A stream between a client in this process and a handler of this node.
//
// Contract: messages arrive in order, and never during the call that sends them. They are serialized as on
// the network, because that fills in defaults and copies bytes that the sender reuses.

import { ownerOf, type Caller, type MessageStream } from '@tidemark/api';
import type { MemoryAccount, NodeMemory } from '@tidemark/async';
import type { CallStream } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';

/** Converts and schedules the messages between the client and the handler of a local call. */
export interface LocalRoute<Request, Response> {
  /**
   * Converts the client's request into the form that the handler expects. Throws if the server's decoder
   * rejects the request.
   */
  readonly toHandler: (request: Request) => unknown;
  readonly toClient: (response: unknown) => Response;
  /** Returns the error that a client on the network would get. */
  readonly toClientError: (thrown: unknown) => Error;
  /** Runs `work` when the node's scheduler gives the caller a turn, in the order of the calls. */
  readonly defer: (work: () => void) => void;
}

type ClientEvent = 'data' | 'end' | 'error';

/** The client's end of a local stream. */
export class LocalStream<Request, Response> implements CallStream<Request, Response> {
  readonly served: ServedStream<Request, Response>;
  readonly #listeners: { readonly event: ClientEvent; readonly listener: (value: never) => void }[] = [];
  #isCancelled = false;

  constructor(
    route: LocalRoute<Request, Response>,
    caller: Caller,
    memory: NodeMemory,
    onClosed: () => void,
  ) {
    this.served = new ServedStream(route, caller, memory, this, onClosed);
  }

  on(event: ClientEvent, listener: (value: never) => void): void {
    this.#listeners.push({ event, listener });
  }

  write(request: Request, taken?: () => void): void {
    this.served.receive(request, taken);
  }

  end(): void {
    this.served.receiveHalfClose();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.served.reset();
  }

  emit(event: ClientEvent, value?: unknown): void {
    if (event === 'data' && this.#isCancelled) return;
    for (const each of this.#listeners) if (each.event === event) each.listener(value as never);
  }
}

/** The handler's end of a local stream. */
export class ServedStream<Request, Response> implements MessageStream<unknown, unknown> {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  readonly traceParent = undefined;
  isClosed = false;
  readonly #route: LocalRoute<Request, Response>;
  readonly #client: LocalStream<Request, Response>;
  readonly #onClosed: () => void;
  /**
   * Queue of pending deliveries to the handler. The queue has no limit of its own: the client bounds it by
   * waiting for the `taken` callback or for responses.
   */
  readonly #inbox: (() => void)[] = [];
  #onMessage: ((message: unknown) => void) | undefined;
  #onHalfClose: (() => void) | undefined;
  #isPaused = false;
  #undeliveredCount = 0;

  constructor(
    route: LocalRoute<Request, Response>,
    caller: Caller,
    memory: NodeMemory,
    client: LocalStream<Request, Response>,
    onClosed: () => void,
  ) {
    this.caller = caller;
    this.memory = memory.open(ownerOf(caller), { end: () => this.reset() });
    this.#route = route;
    this.#client = client;
    this.#onClosed = onClosed;
  }

  get isBehind(): boolean {
    return this.#undeliveredCount > 0;
  }

  receive(request: Request, taken?: () => void): void {
    if (this.isClosed) return;
    try {
      const message = this.#route.toHandler(request);
      this.#enqueue(() => {
        taken?.();
        this.#onMessage?.(message);
      });
    } catch (thrown) {
      this.#enqueue(() => this.fail(thrown));
    }
  }

  receiveHalfClose(): void {
    if (!this.isClosed) this.#enqueue(() => this.#onHalfClose?.());
  }

  onMessage(listener: (message: unknown) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#route.defer(() => this.#flow());
  }

  send(message: unknown, taken?: () => void): void {
    if (this.isClosed) return;
    const response = this.#route.toClient(message);
    this.#undeliveredCount += 1;
    this.#route.defer(() => {
      this.#undeliveredCount -= 1;
      this.#client.emit('data', response);
      if (!this.isClosed) taken?.();
    });
  }

  sent(message: unknown): Promise<void> {
    this.send(message);
    return new Promise((resolve) => this.#route.defer(resolve));
  }

  end(): void {
    this.#close(undefined);
  }

  fail(thrown: unknown): void {
    this.#close(this.#route.toClientError(thrown));
  }

  reset(): void {
    if (!this.isClosed) this.#close(new TidemarkError('NETWORK_EXCEPTION', 'the stream was cancelled'));
  }

  #enqueue(deliver: () => void): void {
    if (this.#inbox.push(deliver) === 1) this.#route.defer(() => this.#flow());
  }

  #flow(): void {
    try {
      while (!this.#isPaused && this.#inbox.length > 0) this.#inbox.shift()!();
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  #close(error: Error | undefined): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#inbox.length = 0;
    this.#route.defer(() => {
      this.#onClosed();
      this.#client.emit(error === undefined ? 'end' : 'error', error);
    });
  }
}
