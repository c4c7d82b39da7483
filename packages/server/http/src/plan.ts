// What a request will do, as far as its method, URL and headers say.

import type { Reply, RequestKind } from './errors.ts';
import type { EventStream } from './event-stream.ts';
import type { HandlerCalls } from './handler-calls.ts';
import type { Exchange } from './transport/exchange.ts';
import type { BodyLimit } from './transport/request-body.ts';

export interface Plan {
  /** The RPC under which the request passes the gate, as `/package.Service/Method`. It may be empty. */
  readonly rpc: string;
  /** A request without this limit can have no body. */
  readonly body?: BodyLimit | undefined;
  /** The request waits this long on purpose, in addition to its usual time limit. */
  readonly waitMs?: number | undefined;
  /** Resolves with the response, or with nothing if it has sent events. Rejects with a `TidemarkError`. */
  run(calls: HandlerCalls, body: Buffer, events: EventStream): Promise<Reply | undefined>;
}

/** A method with a path that the API knows. */
export interface Endpoint {
  readonly kind: RequestKind;
  /** The RPC of all its plans. With it, an overloaded node can refuse a request without making a plan. */
  readonly rpc?: string | undefined;
  /** `maxRequestBytes` is `socket.request.max.bytes`. Throws a `TidemarkError` if the request is invalid. */
  plan(exchange: Exchange, maxRequestBytes: number): Plan;
}

/** Returns the limit for a body that is passed on without being parsed. */
export const plainBody = (maxBytes: number): BodyLimit => ({
  maxBytes,
  advice: 'send less, or raise socket.request.max.bytes',
});

export const jsonReply = (json: string, status = 200, headers?: Reply['headers']): Reply => ({
  status,
  headers,
  body: Buffer.from(`${json}\n`),
});
