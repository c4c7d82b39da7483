// Connects a client in this process to another node. It owns no socket, and costs little more than its calls.
//
// Contract: the outcome of each unary call takes a turn of its client. One message can hold the responses to
// hundreds of clients, and when a node stops, the calls of thousands fail at once.

import { flowOf, type Caller } from '@tidemark/api';
import { abortReason } from '@tidemark/async';
import type { CallStream, Connection } from '@tidemark/client/internal';
import {
  copied,
  clusterService,
  errorFromStatus,
  type CallDefinition,
  type CallOptions,
} from '@tidemark/grpc';
import { LocalConnection } from './local-connection.ts';
import type { PeerLinks } from './peer-links.ts';
import { closedError, DEFAULT_TIMEOUT_MS, priorityOf, timeoutError, type LocalNode } from './served-call.ts';

export class RemoteConnection implements Connection {
  readonly address: string;
  readonly isMonitored = true;
  readonly #node: LocalNode;
  readonly #links: PeerLinks;
  readonly #caller: Caller;
  readonly #calls = new Set<{ cancel(): void }>();
  #local: LocalConnection | undefined;
  #isClosed = false;

  constructor(node: LocalNode, links: PeerLinks, caller: Caller, address: string) {
    this.address = address;
    this.#node = node;
    this.#links = links;
    this.#caller = caller;
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    { timeoutMs = DEFAULT_TIMEOUT_MS, signal }: CallOptions = {},
  ): Promise<Response> {
    if (this.#isClosed) return Promise.reject(closedError());
    if (signal?.aborted === true) return Promise.reject(abortReason(signal));
    const { address } = this;
    const { path } = method;
    const { clock, scheduler } = this.#links;
    const caller = this.#caller;
    return new Promise((resolve, reject) => {
      const bytes = copied(method.requestSerialize(request));
      const priority = priorityOf(path.slice(path.lastIndexOf('/') + 1), bytes.length);
      let outcome: Buffer | Error | undefined;
      const deliver = (): void => {
        this.#calls.delete(pending);
        signal?.removeEventListener('abort', abort);
        try {
          if (outcome instanceof Uint8Array) resolve(method.responseDeserialize(outcome));
          else reject(outcome!);
        } catch (thrown) {
          reject(errorFromStatus(thrown, address));
        }
      };
      // A cancellation replaces an outcome that waits for its turn, so a closed client gets no response.
      const settle = (latest: Buffer | Error): void => {
        const isFirst = outcome === undefined;
        outcome = latest;
        if (!isFirst) return;
        timer.cancel();
        link.withdraw(id);
        scheduler.enqueue(flowOf(caller), latest instanceof Uint8Array ? priority : 'begun', deliver);
      };
      const abort = (): void => settle(abortReason(signal!));
      const pending = { cancel: () => settle(closedError()) };
      const call = { caller, path, request: bytes, deadlineMs: clock.monotonicMs() + timeoutMs };
      const timer = clock.setTimer(timeoutMs, () => settle(timeoutError(address, path, timeoutMs)));
      const link = this.#links.linkFor(address, call, priority);
      const id = link.add(call, settle);
      this.#calls.add(pending);
      signal?.addEventListener('abort', abort);
    });
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    if (this.#isClosed) throw closedError();
    // All nodes replay the same metadata, so this node serves the watch. GetMetadata is forwarded, so that a
    // client can still ask another node while this node's metadata is stale.
    if (method.path === clusterService.WatchMetadata.path)
      return (this.#local ??= new LocalConnection(this.#node, this.#caller)).stream(method);
    const forget = (): void => void this.#calls.delete(stream);
    const stream = this.#links.openStream(this.address, this.#caller, method, forget);
    this.#calls.add(stream);
    return stream;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const call of this.#calls) call.cancel();
    this.#local?.close();
  }
}
