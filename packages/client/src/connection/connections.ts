// Connections of a client: one per address, created on first use and shared. `close` closes all of them.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { CallDefinition, CallOptions } from '@tidemark/grpc';
import { namespaceTransport } from '../namespace/namespace-transport.ts';
import { FirstContact } from './first-contact.ts';
import type { Connection, Transport } from './transport.ts';

/**
 * If a broker has not responded after this time, the client also queries others. Longer than an append on several disks takes, but shorter than
 * a broker's session timeout.
 */
export const SLOW_RESPONSE_MS = 1_500;

export interface ConnectionsOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** Addresses as `host:port`. */
  readonly bootstrap: readonly string[];
  /** `bootstrap.timeout.ms` */
  readonly bootstrapTimeoutMs: number;
  readonly namespace?: string | undefined;
}

export class Connections {
  readonly firstContact: FirstContact;
  readonly namespace: string | undefined;
  readonly #options: ConnectionsOptions;
  readonly #transport: Transport;
  readonly #connections = new Map<string, Connection>();
  #closed = false;

  constructor(options: ConnectionsOptions) {
    const { transport, clock, bootstrap, bootstrapTimeoutMs, namespace } = options;
    this.#options = options;
    this.namespace = namespace;
    this.#transport = namespace === undefined ? transport : namespaceTransport(transport, namespace);
    this.firstContact = new FirstContact({
      clock,
      bootstrap,
      timeoutMs: bootstrapTimeoutMs,
      // Called only during calls on a connection that has a probe.
      probe: (address) => this.channel(address).probe!(),
    });
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Returns further connections with the same options. They are closed separately. */
  separate(): Connections {
    return new Connections(this.#options);
  }

  /** See `Connection.isMonitored`. False for an address that was not used yet. */
  isMonitored(address: string): boolean {
    return this.#connections.get(address)?.isMonitored === true;
  }

  /** `address` is `host:port`. */
  channel(address: string): Connection {
    if (this.#closed) throw new TidemarkError('NETWORK_EXCEPTION', 'the client is closed');
    let connection = this.#connections.get(address);
    if (connection === undefined) {
      connection = this.#transport(address);
      this.#connections.set(address, connection);
    }
    return connection;
  }

  /**
   * Sends a request that any broker can serve. Rejects with `BrokersUnreachable` if the client has found that it cannot reach any
   * broker.
   */
  async ask<Request, Response>(
    address: string,
    method: CallDefinition<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const connection = this.channel(address);
    if (this.firstContact.isMade || connection.probe === undefined) {
      return connection.unary(method, request, options);
    }
    const call = (signal: AbortSignal): Promise<Response> =>
      connection.unary(method, request, { ...options, signal });
    return this.firstContact.attempt(address, call, options.signal);
  }

  close(): void {
    this.#closed = true;
    this.firstContact.close();
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }
}
