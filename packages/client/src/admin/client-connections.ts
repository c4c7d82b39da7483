// Lists and closes the connections of clients. Each broker knows only its own.
import { TidemarkError } from '@tidemark/core';
import { adminService, throwFromDetail } from '@tidemark/grpc';
import type { Connections } from '../connection/connections.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import type { UnreachableBroker } from './admin-types.ts';
import { callAllBrokers } from './call-all-brokers.ts';

/** Record bytes since the connection was opened. */
export interface ConnectionTopic {
  /** Empty for the sum of all topics after the first 32. */
  readonly topic: string;
  readonly writtenBytes: number;
  readonly readBytes: number;
}

/** One connection of a client to a broker. */
export interface ConnectionInfo {
  /** Unique in the cluster. */
  readonly id: string;
  readonly brokerId: number;
  /** Of the latest request, such as `User:alice`. Empty if not known yet. */
  readonly principal: string;
  readonly clientId: string;
  /** `grpc` or `kafka`. */
  readonly protocol: string;
  readonly listenerName: string;
  /** The IP address of the client. */
  readonly host: string;
  readonly port: number;
  /** The client library as it names itself. Empty if unknown. */
  readonly softwareName: string;
  readonly softwareVersion: string;
  readonly connectTimestampMs: number;
  /** The first 8 groups in which the client has acted as a member on this connection. */
  readonly groupIds: readonly string[];
  readonly topics: readonly ConnectionTopic[];
}

/** A connection must match all filters that are given. */
export interface ListConnectionsOptions {
  readonly principal?: string | undefined;
  readonly clientId?: string | undefined;
  /** Also selects connections that use more topics than they can list, because this may be one of them. */
  readonly topic?: string | undefined;
  readonly groupId?: string | undefined;
  /** For each request, in ms. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
}

export interface ConnectionList {
  /** Ordered by broker, and then from the oldest to the newest. */
  readonly connections: readonly ConnectionInfo[];
  /** The connections of these brokers are missing. */
  readonly unreachable: readonly UnreachableBroker[];
}

/**
 * The connections of clients, over gRPC and the Kafka protocol.
 *
 * @example
 * const { connections } = await admin.connections.list({ principal: 'User:alice' });
 * for (const { id } of connections) await admin.connections.close(id);
 */
export class ConnectionCalls {
  readonly #channels: Connections;
  readonly #brokers: () => Promise<readonly BrokerInfo[]>;
  readonly #timeoutMs: number;

  /** @internal */
  constructor(channels: Connections, brokers: () => Promise<readonly BrokerInfo[]>, timeoutMs: number) {
    this.#channels = channels;
    this.#brokers = brokers;
    this.#timeoutMs = timeoutMs;
  }

  /** Lists the connections to all brokers. Requires DESCRIBE on the cluster. Brokers that fail or deny the request are listed in `unreachable`. */
  async list(options: ListConnectionsOptions = {}): Promise<ConnectionList> {
    const { timeoutMs = this.#timeoutMs } = options;
    const found: ConnectionInfo[] = [];
    const brokers = await this.#brokers();
    const unreachable = await callAllBrokers(this.#channels, brokers, async (channel, brokerId) => {
      let cursor = 0;
      do {
        const page = await channel.unary(adminService.ListConnections, { cursor }, { timeoutMs });
        const connections = page.connections.map((each) => ({ ...each, brokerId }));
        found.push(...connections.filter((each) => matches(each, options)));
        cursor = page.nextCursor;
      } while (cursor !== 0);
    });
    return { connections: found.sort((one, other) => one.brokerId - other.brokerId), unreachable };
  }

  /**
   * Closes a connection at once. Most clients connect again and retry their requests. Requires ALTER on the cluster. Rejects with
   * RESOURCE_NOT_FOUND if the connection is not open, and with INVALID_REQUEST if it belongs to this client.
   */
  async close(id: string): Promise<void> {
    const owners = (await this.#brokers()).filter((broker) => id.startsWith(`${broker.id}-`));
    if (owners.length === 0) {
      throw new TidemarkError(
        'RESOURCE_NOT_FOUND',
        `no broker has a connection ${id}; use an ID from the list of connections`,
      );
    }
    const [failed] = await callAllBrokers(this.#channels, owners, async (channel) => {
      const { error } = await channel.unary(
        adminService.CloseConnection,
        { id },
        { timeoutMs: this.#timeoutMs },
      );
      throwFromDetail(error);
    });
    if (failed !== undefined) throw failed.error;
  }
}

function matches(
  connection: ConnectionInfo,
  { principal, clientId, topic, groupId }: ListConnectionsOptions,
): boolean {
  return (
    (principal === undefined || connection.principal === principal) &&
    (clientId === undefined || connection.clientId === clientId) &&
    (topic === undefined || connection.topics.some((each) => each.topic === topic || each.topic === '')) &&
    (groupId === undefined || connection.groupIds.includes(groupId))
  );
}
