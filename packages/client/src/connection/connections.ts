// Connections of a client: one per address, created on first use and shared. `close` closes all of them.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { CallDefinition, CallOptions } from '@tidemark/grpc';
import { namespaceTransport } from '../namespace/namespace-transport.ts';
import { AbortableConnection, type ConnectionObserver } from './abortable-connection.ts';
import { FirstContact } from './first-contact.ts';
import type { CallStream, Connection, Transport } from './transport.ts';

/**
 * If a broker has not responded after this time, the client also queries others. Longer than an append on several disks takes, but shorter than
 * a broker's session timeout.
 */
export const SLOW_RESPONSE_MS = 1_500;

/** In a larger cluster, most further connections would not be used. */
const MAX_PRECONNECTED = 4;

export interface ConnectionsOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** Addresses as `host:port`. */
  readonly bootstrap: readonly string[];
  /** `bootstrap.timeout.ms` */
  readonly bootstrapTimeoutMs: number;
  readonly namespace?: string | undefined;
  /** Returns the observer of all connections that their transport does not monitor. */
  readonly observer: () => ConnectionObserver;
}

export class Connections {
  readonly firstContact: FirstContact;
  readonly namespace: string | undefined;
  readonly #options: ConnectionsOptions;
  readonly #transport: Transport;
  readonly #connections = new Map<string, Connection>();
  readonly #responded = new Set<string>();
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

  get bootstrap(): readonly string[] {
    return this.#options.bootstrap;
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

  /** Whether the address has ever responded to `ask`. */
  hasResponded(address: string): boolean {
    return this.#responded.has(address);
  }

  /** `address` is `host:port`. */
  channel(address: string): Connection {
    if (this.#closed) throw new TidemarkError('NETWORK_EXCEPTION', 'the client is closed');
    let connection = this.#connections.get(address);
    if (connection === undefined) {
      const connect = (): Connection => this.#transport(address);
      connection = connect();
      if (connection.isMonitored !== true)
        connection = new AbortableConnection(connection, connect, this.#options.observer());
      this.#connections.set(address, connection);
    }
    return connection;
  }

  /** See `AbortableConnection.unobservedStream`. */
  unobservedStream<Request, Response>(
    address: string,
    method: CallDefinition<Request, Response>,
  ): CallStream<Request, Response> {
    const connection = this.channel(address);
    return connection instanceof AbortableConnection
      ? connection.unobservedStream(method)
      : connection.stream(method);
  }

  /**
   * Returns the first bootstrap address, and connects to the next ones. A leader is probably among them, and its
   * handshakes then overlap with the request for metadata.
   */
  preconnect(): string {
    const [first, ...others] = this.#options.bootstrap;
    if (!this.#closed)
      for (const address of others.slice(0, MAX_PRECONNECTED)) this.channel(address).preconnect?.();
    return first!;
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
    const call = (signal: AbortSignal): Promise<Response> =>
      connection.unary(method, request, { ...options, signal });
    const response = await (this.firstContact.isMade || connection.probe === undefined
      ? connection.unary(method, request, options)
      : this.firstContact.attempt(address, call, options.signal));
    this.#responded.add(address);
    return response;
  }

  close(): void {
    this.#closed = true;
    this.firstContact.close();
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }
}
