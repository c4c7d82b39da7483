// Resolves the host names of other nodes. Contract: a lookup has no time limit besides that of the system's
// resolver, and outlives the connection attempt that started it. There is one lookup per name at a time,
// because Node runs only two at once and queues the rest.

import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import type { Clock } from '@tidemark/core';

export type ResolveHost = (host: string) => Promise<readonly LookupAddress[]>;

/**
 * If a lookup takes longer than this, in ms, the caller gets the previously resolved addresses of the name,
 * if there are any.
 */
export const DNS_STALE_AFTER_MS = 250;

export class HostResolver {
  readonly #clock: Clock;
  readonly #resolve: ResolveHost;
  readonly #running = new Map<string, Promise<readonly LookupAddress[]>>();
  /**
   * Map from host name to its last resolved addresses. Using an outdated address is safe, because the
   * handshake checks which node has responded.
   */
  readonly #previous = new Map<string, readonly LookupAddress[]>();

  /** `resolve` defaults to the system's resolver. */
  constructor(clock: Clock, resolve: ResolveHost = (host) => lookup(host, { all: true })) {
    this.#clock = clock;
    this.#resolve = resolve;
  }

  /**
   * Resolves with at least one address. Rejects with the resolver's error, unless DNS is only unavailable and
   * the name was resolved before.
   */
  async addressesOf(host: string): Promise<readonly LookupAddress[]> {
    let running = this.#running.get(host);
    if (running === undefined) {
      running = this.#lookUp(host).finally(() => this.#running.delete(host));
      this.#running.set(host, running);
    }
    const previous = this.#previous.get(host);
    if (previous === undefined) return running;
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(DNS_STALE_AFTER_MS, () => resolve(previous));
      running.finally(() => timer.cancel()).then(resolve, reject);
    });
  }

  async #lookUp(host: string): Promise<readonly LookupAddress[]> {
    try {
      const addresses = await this.#resolve(host);
      this.#previous.set(host, addresses);
      return addresses;
    } catch (error) {
      const previous = this.#previous.get(host);
      if (previous !== undefined && (error as NodeJS.ErrnoException).code === 'EAI_AGAIN') return previous;
      this.#previous.delete(host);
      throw error;
    }
  }
}
