// The open connections of clients to this node, over all listeners and both protocols. Connections between
// nodes are not included.
//
// Contract: a protocol adapter calls `add`, then `identify` whenever the identity may have changed, and
// `remove` when the connection closes.

import { type AccessImage, EMPTY_ACCESS_IMAGE } from '@tidemark/controller';
import { type BrokerId, type Clock, failure, type Failure } from '@tidemark/core';
import { namespaceOfCaller } from '../access/namespace-authorizer.ts';
import { ClientConnection, type ConnectionEndpoint } from './client-connection.ts';

const REJECTION_GRACE_MS = 1_000;

export class ClientConnections {
  readonly #clock: Clock;
  /**
   * Prefix of all connection IDs. It contains the node's start time, so that an ID from before a restart
   * cannot refer to another client's connection.
   */
  readonly #idPrefix: string;
  readonly #open = new Map<string, ClientConnection>();
  readonly #countByPrincipal = new Map<string, number>();
  readonly #access: () => AccessImage;
  #sequence = 0;

  constructor(self: BrokerId, clock: Clock, access = () => EMPTY_ACCESS_IMAGE) {
    this.#access = access;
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

  /**
   * Returns an error if the user's namespace has too many connections. The adapter must then reject the
   * request and close the connection.
   */
  identify(
    connection: ClientConnection,
    { principal, clientId }: ClientConnection['identity'],
  ): Failure | undefined {
    const { id, identity } = connection;
    if (principal === identity.principal && clientId === identity.clientId) return undefined;
    // Requests can still be handled after their connection has closed.
    if (!this.#open.has(id)) return undefined;
    const error =
      principal === identity.principal ? undefined : this.#checkLimit(principal, identity.principal);
    if (error !== undefined) return error;
    this.#count(connection, -1);
    connection.identity = { principal, clientId };
    this.#count(connection, 1);
    return undefined;
  }

  /** Stops tracking the connection. Calling this method again has no effect. */
  remove(connection: ClientConnection): void {
    if (this.#open.delete(connection.id)) this.#count(connection, -1);
  }

  close(connection: ClientConnection): void {
    this.remove(connection);
    connection.endpoint.destroy();
  }

  /**
   * Closes a connection that `identify` has rejected, after a grace period in which the client can read the
   * error. The connection stays open if `identify` accepts a new principal in the meantime.
   */
  closeRejected(connection: ClientConnection): void {
    const { principal } = connection.identity;
    this.#clock.setTimer(REJECTION_GRACE_MS, () => {
      if (connection.identity.principal === principal) this.close(connection);
    });
  }

  /**
   * Closes the connections of users that have been locked (removed from their namespace) since the image
   * `previous`. Otherwise, these connections would count against the limit of the next namespace that gets a
   * user with the same name.
   */
  closeLocked(previous: AccessImage): void {
    const access = this.#access();
    if (access.namespaceUsers === previous.namespaceUsers) return;
    for (const connection of this.#open.values()) {
      const isLockedIn = (image: AccessImage): boolean =>
        namespaceOfCaller(image, connection.identity) === null;
      if (isLockedIn(access) && !isLockedIn(previous)) this.close(connection);
    }
  }

  find(id: string): ClientConnection | undefined {
    return this.#open.get(id);
  }

  /** Returns all open connections, oldest first. */
  all(): Iterable<ClientConnection> {
    return this.#open.values();
  }

  countOf(principal: string): number {
    return this.#countByPrincipal.get(principal) ?? 0;
  }

  #checkLimit(principal: string, previousPrincipal: string): Failure | undefined {
    const { namespaces, namespaceUsers } = this.#access();
    const namespace = namespaceUsers.get(principal)?.namespace;
    const limit = namespace == null ? undefined : namespaces.get(namespace)?.limits.maxConnections;
    if (limit === undefined) return undefined;
    // Several users of one namespace can share a gRPC connection, which counts only once against the limit.
    if (namespaceUsers.get(previousPrincipal)?.namespace === namespace) return undefined;
    let open = 0;
    for (const [user, count] of this.#countByPrincipal) {
      if (namespaceUsers.get(user)?.namespace === namespace) open += count;
    }
    if (open < limit) return undefined;
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `namespace ${namespace} has ${open} connections to this broker and a limit of ${limit}: close a client, or raise --max-connections of the namespace`,
    );
  }

  #count({ identity: { principal } }: ClientConnection, change: 1 | -1): void {
    const count = this.countOf(principal) + change;
    if (count === 0) this.#countByPrincipal.delete(principal);
    else this.#countByPrincipal.set(principal, count);
  }
}
