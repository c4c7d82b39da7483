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
  readonly #waiting = new Map<RequestId, (response: Response) => void>();
  #nextId = 1;

  get count(): number {
    return this.#waiting.size;
  }

  park(): { readonly requestId: RequestId; readonly response: Promise<Response> } {
    const requestId = this.#nextId++ as RequestId;
    const response = new Promise<Response>((resolve) => this.#waiting.set(requestId, resolve));
    return { requestId, response };
  }

  respond(replies: readonly ShardReply[]): void {
    for (const { requestId, response } of replies) this.settle(requestId, response);
  }

  settle(requestId: RequestId, response: Response): void {
    const resolve = this.#waiting.get(requestId);
    this.#waiting.delete(requestId);
    resolve?.(response);
  }

  failAll(why: Failure): void {
    for (const requestId of this.#waiting.keys()) this.settle(requestId, why);
  }
}

export function immediateResponse<R>(response: R): PendingResponse<R> {
  return { response: Promise.resolve(response), cancel: () => undefined };
}
