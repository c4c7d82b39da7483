// Keeps web pages from using the API through a user's browser, unless the operator has listed their origin.
// Contract: such a request is refused, and not merely hidden from its page, because a write needs no
// response.

import type { OutgoingHttpHeaders } from 'node:http';
import { hostnameOf, isFromOtherSite, isKnownHost } from '@tidemark/net';
import { HttpError, quoted, type Reply } from './errors.ts';
import type { Exchange } from './transport/exchange.ts';

export interface OriginOptions {
  /** The setting `client.http.allowed.origins`. */
  readonly allowedOrigins: readonly string[];
  /** The names under which clients reach this node, or `any` if DNS rebinding gains a page nothing. */
  readonly ownHosts: readonly string[] | 'any';
}

/** Browsers must not run, embed or store a response. */
export const SECURITY_HEADERS: OutgoingHttpHeaders = {
  'cache-control': 'no-store',
  'cross-origin-resource-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

const PREFLIGHT_SECONDS = 600;
const HEADER_NAMES = /^[\w!#$%&'*+.^`|~, -]*$/;

const notAllowed = (text: string): HttpError => new HttpError(403, 'CLUSTER_AUTHORIZATION_FAILED', text);

export class OriginPolicy {
  /** The headers for the responses to each listed origin. */
  readonly #origins: ReadonlyMap<string, OutgoingHttpHeaders>;
  readonly #hostnames: ReadonlySet<string> | undefined;
  /** Most requests have the same host as the one before, and parsing it costs a tenth of a refusal. */
  #lastKnownHost: string | undefined;

  constructor({ allowedOrigins, ownHosts }: OriginOptions) {
    // Browsers send an origin in lower case, and without the default port.
    const urls = allowedOrigins.filter((origin) => URL.canParse(origin)).map((origin) => new URL(origin));
    this.#origins = new Map(urls.map(({ origin }) => [origin, sharingHeaders(origin)]));
    if (ownHosts !== 'any')
      this.#hostnames = new Set([...ownHosts, ...urls.map(({ host }) => host)].map(hostnameOf));
  }

  /** Returns the headers that every response to the request needs. Throws with status 403. */
  check({ headers, host }: Exchange): OutgoingHttpHeaders {
    if (host !== undefined && !this.#isKnown(host)) {
      throw notAllowed(
        `this broker does not know the name ${quoted(host)}, which any web site could have pointed at it; use its IP address, or add the URL with that name to client.http.allowed.origins`,
      );
    }
    const shared = headers.origin === undefined ? undefined : this.#origins.get(headers.origin);
    if (shared !== undefined) return shared;
    if (!isFromOtherSite(headers, [host ?? ''])) return SECURITY_HEADERS;
    throw notAllowed(
      `the request comes from a web page of another origin (${quoted(headers.origin ?? 'unknown')}); if that page may use the cluster, add its origin to client.http.allowed.origins`,
    );
  }

  #isKnown(host: string): boolean {
    if (this.#hostnames === undefined || host === this.#lastKnownHost) return true;
    if (!isKnownHost(host, this.#hostnames)) return false;
    this.#lastKnownHost = host;
    return true;
  }
}

const sharingHeaders = (origin: string): OutgoingHttpHeaders => ({
  ...SECURITY_HEADERS,
  'access-control-allow-credentials': 'true',
  'access-control-allow-origin': origin,
  'access-control-expose-headers': 'location, retry-after',
  vary: 'origin',
});

/** Responds to the question of a browser whether a page may send a request. `check` must have passed. */
export function preflightReply({ headers }: Exchange): Reply {
  const asked = headers['access-control-request-headers'] ?? '';
  return {
    status: 204,
    headers: {
      'access-control-allow-headers': HEADER_NAMES.test(asked) ? asked : '',
      'access-control-allow-methods': 'GET, POST',
      'access-control-max-age': `${PREFLIGHT_SECONDS}`,
    },
    body: Buffer.alloc(0),
  };
}
