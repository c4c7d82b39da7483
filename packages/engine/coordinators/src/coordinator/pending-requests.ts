// Requests that wait for a response of a coordinator. Contract: each one settles exactly once. Responses to
// abandoned requests are dropped. The caller limits how many requests wait.

import type { Failure, RequestId, ShardReply } from '@tidemark/core';

type Response = ShardReply['response'];

/** An accepted request. */
export interface PendingResponse<R = Response> {
  readonly response: Promise<R>;
  /** Called when the client has disconnected. The response is dropped. No effect after the response. */
  cancel(): void;
}

export class PendingRequests {
  readonly #waiting = new Map<RequestId, { readonly resolve: (response: Response) => void; bytes: number }>();
  readonly #total: { bytes: number };
  #nextId = 1;

  /** The payload of the waiting requests is added to `total`. */
  constructor(total: { bytes: number }) {
    this.#total = total;
  }

  get count(): number {
    return this.#waiting.size;
  }

  park(bytes: number): { readonly requestId: RequestId; readonly response: Promise<Response> } {
    const requestId = this.#nextId++ as RequestId;
    const response = new Promise<Response>((resolve) => this.#waiting.set(requestId, { resolve, bytes }));
    this.#total.bytes += bytes;
    return { requestId, response };
  }

  respond(replies: readonly ShardReply[]): void {
    for (const { requestId, response } of replies) this.settle(requestId, response);
  }

  settle(requestId: RequestId, response: Response): void {
    const waiting = this.#waiting.get(requestId);
    if (waiting === undefined) return;
    this.#waiting.delete(requestId);
    this.#total.bytes -= waiting.bytes;
    waiting.resolve(response);
  }

  failAll(why: Failure): void {
    for (const requestId of this.#waiting.keys()) this.settle(requestId, why);
  }
}

export function immediateResponse<R>(response: R): PendingResponse<R> {
  return { response: Promise.resolve(response), cancel: () => undefined };
}
