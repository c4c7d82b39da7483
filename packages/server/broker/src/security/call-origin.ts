// Determines where a gRPC call comes from. Only the proxies in `trusted.proxies` can speak for their clients,
// because any client can send the x-forwarded headers.

import { BlockList, isIP } from 'node:net';
import { isTls, listenerProtocol, type BrokerConfig } from '@tidemark/config';
import { normalizeIpAddress, type PeerConnection } from '@tidemark/net';
import { StartupError } from '@tidemark/node';
import type { AnyServerCall } from './auth-interceptor.ts';
import { canonicalAddress } from './callers.ts';

export interface CallOrigin {
  /** The IP address of the client. */
  readonly host: string;
  /** The listener uses TLS, or a trusted proxy has received the call over TLS. */
  readonly isEncrypted: boolean;
}

/** Maximum number of entries that are examined in an x-forwarded header, to bound the work per call. */
const MAX_PROXIES = 8;

export class CallOrigins {
  /** Undefined if no proxy is trusted. */
  readonly #proxies: BlockList | undefined;
  readonly #isTls: boolean;

  /** Throws `StartupError` if an address is invalid. */
  constructor(config: BrokerConfig, listenerName: string) {
    const proxies = config.get('trusted.proxies');
    this.#proxies = proxies.length === 0 ? undefined : parseNetworks(proxies);
    this.#isTls = isTls(listenerProtocol(config, listenerName));
  }

  find(call: AnyServerCall, connection: PeerConnection): CallOrigin {
    let host = normalizeIpAddress(connection.remoteAddress);
    if (!this.#isTrusted(host)) return { host, isEncrypted: this.#isTls };
    // Each proxy appends the address of its peer, so the list is read backwards up to the first address that
    // is not a trusted proxy. That address is the client, which may have forged any earlier entries.
    for (const entry of listHeader(call, 'x-forwarded-for').reverse()) {
      const address = canonicalAddress(normalizeIpAddress(entry));
      if (address === undefined) break;
      host = address;
      if (!this.#isTrusted(host)) break;
    }
    return { host, isEncrypted: this.#isTls || listHeader(call, 'x-forwarded-proto').at(-1) === 'https' };
  }

  #isTrusted(address: string): boolean {
    return this.#proxies?.check(address, family(address)) ?? false;
  }
}

const family = (address: string): 'ipv4' | 'ipv6' => (address.includes(':') ? 'ipv6' : 'ipv4');

function listHeader(call: AnyServerCall, name: string): string[] {
  const entries = call.metadata.get(name).join(',').split(',');
  return entries.slice(-MAX_PROXIES).map((entry) => entry.trim());
}

function parseNetworks(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const network of networks) {
    const [, address = '', prefix] = /^([\da-f.:]+)(?:\/(\d{1,3}))?$/i.exec(network) ?? [];
    const maxBits = isIP(address) === 4 ? 32 : 128;
    const bits = Number(prefix ?? maxBits);
    if (isIP(address) === 0 || bits > maxBits) {
      throw new StartupError(
        `trusted.proxies contains "${network}"`,
        'use IP addresses or networks, such as 10.0.0.5 or 10.0.1.0/24',
      );
    }
    list.addSubnet(address, bits, family(address));
  }
  return list;
}
