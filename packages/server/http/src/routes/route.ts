// A short path: a URL that stands for a call of `tidemark.v1`. The OpenAPI file is generated from the routes.

import type { RequestKind } from '../errors.ts';
import type { Plan } from '../plan.ts';
import type { Exchange } from '../transport/exchange.ts';
import type { Parameters, Query } from './parameters.ts';

export interface RouteRequest<P extends Parameters> {
  /** The decoded values of the placeholders in the path, in their order. */
  readonly names: readonly string[];
  readonly query: Query<P>;
  readonly headers: Exchange['headers'];
  /** The setting `socket.request.max.bytes`. */
  readonly maxRequestBytes: number;
}

export interface Route<P extends Parameters = Parameters> {
  /** The name of the operation in the OpenAPI file. */
  readonly name: string;
  readonly method: 'GET' | 'POST';
  /** A segment such as `{topic}` is a placeholder. */
  readonly path: string;
  readonly kind: Exclude<RequestKind, 'connect'>;
  /** See `Endpoint.rpc`. */
  readonly rpc?: string;
  readonly doc: string;
  readonly parameters: P;
  /** Throws a `TidemarkError` if the request is invalid. */
  plan(request: RouteRequest<P>): Plan;
}

export const defineRoute = <P extends Parameters>(route: Route<P>): Route => route;
