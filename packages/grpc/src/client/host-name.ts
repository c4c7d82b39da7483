// Tells whether an address needs a DNS lookup, whose time does not count against limits for connecting.
import { isIP } from 'node:net';
import { experimental } from '@grpc/grpc-js';

/** The host name in `host:port`. Undefined for an IP address. */
export function hostNameOf(address: string): string | undefined {
  const host = experimental.splitHostPort(address)?.host;
  return host !== undefined && isIP(host) === 0 ? host : undefined;
}
