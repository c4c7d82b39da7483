// Finds the endpoint for the method and the path of a request.

import { CONNECT_ENDPOINTS } from '../connect/connect-endpoints.ts';
import { HttpError, quoted } from '../errors.ts';
import { preflightReply } from '../origin-policy.ts';
import type { Endpoint } from '../plan.ts';
import type { Exchange } from '../transport/exchange.ts';
import { addJob, getJob, watchJob, watchQueue } from './jobs.ts';
import { decodeComponent, parseQuery } from './parameters.ts';
import { readRecords, writeRecord } from './records.ts';
import type { Route } from './route.ts';

export const ROUTES: readonly Route[] = [writeRecord, readRecords, addJob, getJob, watchJob, watchQueue];

const PATTERNS = ROUTES.map((route) => ({
  route,
  pattern: new RegExp(`^${route.path.replaceAll(/\{\w+\}/g, '([^/]+)')}$`),
}));

const PREFLIGHT: Endpoint = {
  kind: 'read',
  plan: (exchange) => ({ rpc: '', run: () => Promise.resolve(preflightReply(exchange)) }),
};

/** Throws with status 404 or 405. */
export function findEndpoint({ method, target }: Exchange): Endpoint {
  if (method === 'OPTIONS') return PREFLIGHT;
  const at = target.indexOf('?');
  const [path, search] = at < 0 ? [target, ''] : [target.slice(0, at), target.slice(at + 1)];
  const allowed: string[] = [];
  for (const { route, pattern } of PATTERNS) {
    const match = pattern.exec(path);
    if (match === null) continue;
    if (route.method === method) return endpointOf(route, match.slice(1), search);
    allowed.push(route.method);
  }
  const call = CONNECT_ENDPOINTS.get(path);
  if (call !== undefined && method === 'POST') return call;
  if (call !== undefined) allowed.push('POST');
  if (allowed.length === 0) throw unknownPath(path);
  const text = `the method ${quoted(method)} is not allowed for this path; use ${allowed.join(' or ')}`;
  throw new HttpError(405, 'INVALID_REQUEST', text, { allow: allowed.join(', ') });
}

const endpointOf = (route: Route, names: readonly string[], search: string): Endpoint => ({
  kind: route.kind,
  rpc: route.rpc,
  plan: ({ headers }, maxRequestBytes) =>
    route.plan({
      names: names.map(decodeComponent),
      query: parseQuery(route.parameters, search),
      headers,
      maxRequestBytes,
    }),
});

function unknownPath(path: string): HttpError {
  const paths = [...new Set(ROUTES.map((route) => route.path)), '/tidemark.v1.{service}/{method}'];
  const text = `the path ${quoted(path)} is unknown; use one of ${paths.join(', ')}. Health checks and metrics are on the HTTP listener`;
  return new HttpError(404, 'INVALID_REQUEST', text);
}
