// Lists and closes the connections of clients. Each broker knows only its own.
import { TidemarkError } from '@tidemark/core';
import { adminService, throwFromDetail } from '@tidemark/grpc';
import type { AdminContext } from './admin-context.ts';
import type { UnreachableBroker } from './admin-types.ts';
import { callAllBrokers } from './call-all-brokers.ts';

/** The record bytes that a connection has written to and read from one topic since it was opened. */
interface ConnectionTopic {
  /**
   * The topic name. Only the first 32 topics are listed by name; an entry with an empty name sums up the
   * rest.
   */
  readonly topic: string;
  readonly writtenBytes: number;
  readonly readBytes: number;
}

/** One connection of a client to a broker. */
export interface ConnectionInfo {
  /** Unique in the cluster. */
  readonly id: string;
  readonly brokerId: number;
  /** The principal of the connection's latest request, such as `User:alice`. Empty if not known yet. */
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
  /**
   * Selects connections that have used this topic. Connections with more than 32 topics always match, because
   * their list of topics is incomplete.
   */
  readonly topic?: string | undefined;
  readonly groupId?: string | undefined;
  /** Timeout for each request, in ms. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
}

export interface ConnectionList {
  /** Ordered by broker, and then from the oldest to the newest. */
  readonly connections: readonly ConnectionInfo[];
  /** The connections of these brokers are missing. */
  readonly unreachable: readonly UnreachableBroker[];
}

export async function listConnections(
  context: AdminContext,
  options: ListConnectionsOptions,
): Promise<ConnectionList> {
  const { settings, wiring } = context;
  const { timeoutMs = settings.requestTimeoutMs } = options;
  const found: ConnectionInfo[] = [];
  const brokers = await context.brokers();
  const unreachable = await callAllBrokers(wiring.connections, brokers, async (channel, brokerId) => {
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

export async function closeConnection(context: AdminContext, id: string): Promise<void> {
  const { settings, wiring } = context;
  const owners = (await context.brokers()).filter((broker) => id.startsWith(`${broker.id}-`));
  if (owners.length === 0) {
    throw new TidemarkError(
      'RESOURCE_NOT_FOUND',
      `no broker has a connection ${id}; use an ID from the list of connections`,
    );
  }
  const [failed] = await callAllBrokers(wiring.connections, owners, async (channel) => {
    const { error } = await channel.unary(
      adminService.CloseConnection,
      { id },
      { timeoutMs: settings.requestTimeoutMs },
    );
    throwFromDetail(error);
  });
  if (failed !== undefined) throw failed.error;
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
