// Recognizes the requests that other web sites send through a user's browser. A listener on localhost without
// a login needs that most.

import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

const parseUrl = (text: string): URL | undefined => (URL.canParse(text) ? new URL(text) : undefined);

/** Returns the name or IP address in `host` or `host:port`, in lower case. It is empty if that is invalid. */
export const hostnameOf = (host: string): string =>
  parseUrl(`http://${host}`)?.hostname.replaceAll(/^\[|\]$/g, '') ?? '';

/**
 * Returns true if a Host header has an IP address, `localhost` or one of the `hostnames`. Rejecting other
 * names prevents DNS rebinding: a malicious site can point its own name at the listener's address, but the
 * browser then sends that unknown name as the host.
 */
export function isKnownHost(host: string, hostnames: ReadonlySet<string>): boolean {
  const name = hostnameOf(host);
  return isIP(name) !== 0 || name === 'localhost' || hostnames.has(name);
}

/**
 * Returns true if a request comes from a page that was not served by one of the `hosts`. Programs other than
 * browsers pass, because they send neither Origin nor Sec-Fetch-Site.
 */
export function isFromOtherSite(
  { origin, 'sec-fetch-site': site = 'none' }: IncomingHttpHeaders,
  hosts: readonly string[],
): boolean {
  // Sec-Fetch-Site is checked first, because pages cannot set it, and a proxy may have replaced Host.
  // Browsers send Sec-Fetch-Site only over TLS and to localhost, so Origin is the fallback.
  if (site !== 'none') return site !== 'same-origin';
  return origin !== undefined && !isOriginOf(hosts, origin);
}

/** Compares URLs, because a default port may be given or left out. */
function isOriginOf(hosts: readonly string[], origin: string): boolean {
  const url = parseUrl(origin);
  return url !== undefined && hosts.some((host) => parseUrl(`${url.protocol}//${host}`)?.host === url.host);
}
