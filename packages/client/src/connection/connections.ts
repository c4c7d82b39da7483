// Connections of a client: one per address, created on first use and shared. `close` closes all of them.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { CallDefinition, CallOptions } from '@tidemark/grpc';
import { namespaceTransport } from '../namespace/namespace-transport.ts';
import { AbortableConnection, type ConnectionObserver } from './abortable-connection.ts';
import { FirstContact } from './first-contact.ts';
import type { CallStream, Connection, Transport } from './transport.ts';

/**
 * If a broker has not responded after this time, the client also queries others. Longer than an append on
 * several disks takes, but shorter than a broker's session timeout.
 */
export const SLOW_RESPONSE_MS = 1_500;

/**
 * Maximum number of extra bootstrap addresses that `preconnect` connects to. In a large cluster, most
 * connections beyond this number would never be used.
 */
const MAX_PRECONNECTED = 4;

export interface ConnectionsOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** Addresses as `host:port`. */
  readonly bootstrap: readonly string[];
  /** `bootstrap.timeout.ms` */
  readonly bootstrapTimeoutMs: number;
  readonly namespace?: string | undefined;
  /**
   * Returns the observer that aborts calls to dead brokers. It is used for every connection that is not
   * `isMonitored`.
   */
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
      // `probe` is defined here, because `ask` uses `FirstContact` only for connections that have a probe.
      probe: (address) => this.channel(address).probe!(),
    });
  }

  get bootstrap(): readonly string[] {
    return this.#options.bootstrap;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Returns a new, independent set of connections with the same options, which the caller must close. */
  separate(): Connections {
    return new Connections(this.#options);
  }

  /**
   * Whether this client runs inside a broker that ends calls to fenced peers, so that idle streams need no
   * probes. False for an address that was not used yet.
   */
  isMonitored(address: string): boolean {
    return this.#connections.get(address)?.isMonitored === true;
  }

  /** Whether the address has ever responded to `ask`. */
  hasResponded(address: string): boolean {
    return this.#responded.has(address);
  }

  /** Returns the connection to `address` (`host:port`), and creates it on first use. */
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
   * Returns the first bootstrap address, and starts connecting to the next few. A partition leader is
   * probably among those brokers, so the handshake with that leader overlaps with the first metadata request.
   */
  preconnect(): string {
    const [first, ...others] = this.#options.bootstrap;
    if (!this.#closed)
      for (const address of others.slice(0, MAX_PRECONNECTED)) this.channel(address).preconnect?.();
    return first!;
  }

  /**
   * Sends a request that any broker can serve. Rejects with `BrokersUnreachable` if the client has found that
   * it cannot reach any broker.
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
