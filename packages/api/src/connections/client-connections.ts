// The open connections of clients to this node, over all listeners and both protocols. Connections between nodes are not included.
//
// Contract: a protocol adapter calls `add`, then `identify` whenever the identity may have changed, and `remove` when the connection closes.

import type { BrokerId, Clock } from '@tidemark/core';
import { ClientConnection, type ConnectionEndpoint } from './client-connection.ts';

export class ClientConnections {
  readonly #clock: Clock;
  /** Contains the start time, so that an ID from before a restart does not name the connection of another client. */
  readonly #idPrefix: string;
  readonly #open = new Map<string, ClientConnection>();
  readonly #countByPrincipal = new Map<string, number>();
  #sequence = 0;

  constructor(self: BrokerId, clock: Clock) {
    this.#clock = clock;
    this.#idPrefix = `${self}-${Math.floor(clock.wallMs()).toString(36)}-`;
  }

  add(endpoint: ConnectionEndpoint): ClientConnection {
    const sequence = ++this.#sequence;
    const connection = new ClientConnection(
      `${this.#idPrefix}${sequence}`,
      sequence,
      endpoint,
      this.#clock.wallMs(),
    );
    this.#open.set(connection.id, connection);
    this.#count(connection, 1);
    return connection;
  }

  identify(connection: ClientConnection, { principal, clientId }: ClientConnection['identity']): void {
    const { id, identity } = connection;
    if (principal === identity.principal && clientId === identity.clientId) return;
    // Requests can still be handled after their connection has closed.
    if (!this.#open.has(id)) return;
    this.#count(connection, -1);
    connection.identity = { principal, clientId };
    this.#count(connection, 1);
  }

  /** Idempotent. */
  remove(connection: ClientConnection): void {
    if (this.#open.delete(connection.id)) this.#count(connection, -1);
  }

  close(connection: ClientConnection): void {
    this.remove(connection);
    connection.endpoint.destroy();
  }

  find(id: string): ClientConnection | undefined {
    return this.#open.get(id);
  }

  /** The oldest connection comes first. */
  all(): Iterable<ClientConnection> {
    return this.#open.values();
  }

  countOf(principal: string): number {
    return this.#countByPrincipal.get(principal) ?? 0;
  }

  #count({ identity: { principal } }: ClientConnection, change: 1 | -1): void {
    const count = this.countOf(principal) + change;
    if (count === 0) this.#countByPrincipal.delete(principal);
    else this.#countByPrincipal.set(principal, count);
  }
}
