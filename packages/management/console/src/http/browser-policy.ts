// Keeps other web sites from using the console through the browser of an operator. A console on localhost
// without a login needs that most.

import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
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

const parseUrl = (text: string): URL | undefined => (URL.canParse(text) ? new URL(text) : undefined);
const hostnameOf = (host: string): string =>
  parseUrl(`http://${host}`)?.hostname.replaceAll(/^\[|\]$/g, '') ?? '';

/** Compares URLs, because a default port may be given or left out. */
function isOriginOf(hosts: readonly string[], origin: string): boolean {
  const url = parseUrl(origin);
  return url !== undefined && hosts.some((host) => parseUrl(`${url.protocol}//${host}`)?.host === url.host);
}

export class BrowserPolicy {
  readonly #hostnames: ReadonlySet<string>;
  readonly #proxies: readonly string[];

  /** `proxies` is the value of the setting `console.allowed.hosts`. */
  constructor(advertisedHost: string, proxies: readonly string[]) {
    this.#proxies = proxies;
    this.#hostnames = new Set(['localhost', advertisedHost.toLowerCase(), ...proxies.map(hostnameOf)]);
  }

  /**
   * Throws with status 403 unless the Host header is an IP address or a known name. This prevents DNS
   * rebinding: a malicious site can point its own name at the console's address, but the browser then sends
   * that unknown name as the host.
   */
  checkHost({ host = '' }: IncomingHttpHeaders): void {
    const name = hostnameOf(host);
    if (isIP(name) === 0 && !this.#hostnames.has(name))
      throw new HttpError(
        403,
        'HOST_NOT_ALLOWED',
        `The console does not know the name ${host}. Add it to console.allowed.hosts.`,
      );
  }

  /**
   * Throws with status 403 if an API request comes from another site. Programs other than browsers pass,
   * because they send neither Origin nor Sec-Fetch-Site.
   */
  checkOrigin({ host = '', origin, 'sec-fetch-site': site = 'none' }: IncomingHttpHeaders): void {
    // Sec-Fetch-Site is checked first, because pages cannot set it, and a proxy may have replaced Host.
    // Browsers send Sec-Fetch-Site only over TLS and to localhost, so Origin is the fallback.
    if (
      site === 'same-origin' ||
      (site === 'none' && (origin === undefined || isOriginOf([host, ...this.#proxies], origin)))
    )
      return;
    throw new HttpError(
      403,
      'ORIGIN_NOT_ALLOWED',
      `The request comes from another site (${origin ?? site}). If that is a proxy of the console, add its host:port to console.allowed.hosts.`,
    );
  }
}
