// Connects a client in this process to the handlers of this node, without HTTP/2.
//
// Contract: a call passes the same ACLs, quotas and codecs as one that another node forwards, and fails with
// the same errors. Each message takes a turn of the event loop, so a busy client cannot starve sockets and
// timers.

import { flowOf, isUrgent, type Caller } from '@tidemark/api';
import { abortReason } from '@tidemark/async';
import type { CallStream, Connection } from '@tidemark/client/internal';
import { invariant } from '@tidemark/core';
import { copied, UndecodableRequest, type CallDefinition, type CallOptions } from '@tidemark/grpc';
import { serveStream } from '../grpc/serve-stream.ts';
import type { ServedMethod } from '../grpc/services.ts';
import { LocalStream, type LocalRoute } from './local-stream.ts';
import { clientError, closedError, DEFAULT_TIMEOUT_MS, ServedCall, type LocalNode } from './served-call.ts';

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
    const served = this.#node.methods.get(method.path);
    invariant(served?.request !== undefined, 'a local call has a handler', { path: method.path });
    if (this.#isClosed) return Promise.reject(closedError());
    if (signal?.aborted === true) return Promise.reject(abortReason(signal));
    return new Promise((resolve, reject) => {
      const settle = (outcome: Buffer | Error): void => {
        call.end();
        this.#calls.delete(pending);
        signal?.removeEventListener('abort', abort);
        try {
          if (outcome instanceof Uint8Array) resolve(method.responseDeserialize(outcome));
          else reject(outcome);
        } catch (thrown) {
          reject(clientError(this.#node, thrown));
        }
      };
      const abort = (): void => settle(abortReason(signal!));
      const pending = { cancel: () => settle(closedError()) };
      const call = new ServedCall(this.#node, served, this.#caller, timeoutMs, settle);
      this.#calls.add(pending);
      signal?.addEventListener('abort', abort);
      try {
        call.start(copied(method.requestSerialize(request)));
      } catch (thrown) {
        call.fail(thrown);
      }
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
    { codec, stream }: ServedMethod,
  ): LocalRoute<Request, Response> {
    const node = this.#node;
    const flow = flowOf(this.#caller);
    const priority = isUrgent(stream!.name) ? 'urgent' : 'begun';
    return {
      defer: (work) => node.context.scheduler.enqueue(flow, priority, work),
      toHandler: (sent) => {
        const received = codec.requestDeserialize(copied(client.requestSerialize(sent)));
        if (received instanceof UndecodableRequest) throw received.error;
        return received;
      },
      toClient: (response) => client.responseDeserialize(copied(codec.responseSerialize(response))),
      toClientError: (thrown) => clientError(node, thrown),
    };
  }
}
