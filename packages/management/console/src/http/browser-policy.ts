// Keeps other web sites from using the console through the browser of an operator. A console on localhost
// without a login needs that most.

import type { IncomingHttpHeaders } from 'node:http';
import { hostnameOf, isFromOtherSite, isKnownHost } from '@tidemark/net';
import { HttpError } from '../errors.ts';

export const SECURITY_HEADERS: ReadonlyMap<string, string> = new Map([
  [
    'content-security-policy',
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  ],
  ['cross-origin-resource-policy', 'same-origin'],
  ['referrer-policy', 'same-origin'],
  ['x-content-type-options', 'nosniff'],
  ['cache-control', 'no-store'],
]);

export class BrowserPolicy {
  readonly #hostnames: ReadonlySet<string>;
  readonly #proxies: readonly string[];

  /** `proxies` is the value of the setting `console.allowed.hosts`. */
  constructor(advertisedHost: string, proxies: readonly string[]) {
    this.#proxies = proxies;
    this.#hostnames = new Set([advertisedHost.toLowerCase(), ...proxies.map(hostnameOf)]);
  }

  /** Throws with status 403 unless the Host header is an IP address or a known name. */
  checkHost({ host = '' }: IncomingHttpHeaders): void {
    if (!isKnownHost(host, this.#hostnames))
      throw new HttpError(
        403,
        'HOST_NOT_ALLOWED',
        `The console does not know the name ${host}. Add it to console.allowed.hosts.`,
      );
  }

  /** Throws with status 403 if an API request comes from another site. */
  checkOrigin(headers: IncomingHttpHeaders): void {
    const { host = '', origin, 'sec-fetch-site': site } = headers;
    if (isFromOtherSite(headers, [host, ...this.#proxies]))
      throw new HttpError(
        403,
        'ORIGIN_NOT_ALLOWED',
        `The request comes from another site (${origin ?? site}). If that is a proxy of the console, add its host:port to console.allowed.hosts.`,
      );
  }
}
