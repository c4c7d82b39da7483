// AdminService.ListConnections: returns the connections of clients to this broker, page by page.

import type {
  ConnectionDescription,
  ListConnectionsRequestOutput,
  ListConnectionsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import type { ClientConnection } from '../../connections/client-connection.ts';
import { withResponseOf } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

/** Keeps a response below the 4 MiB that gRPC clients accept by default. */
const PAGE_SIZE = 200;

export const listConnections = defineRequest({
  name: 'ListConnections',
  cost: withResponseOf(256 * 1024),
  allow: onCluster('describe'),
  handle(
    context: Pick<NodeContext, 'connections'>,
    { cursor }: ListConnectionsRequestOutput,
  ): ListConnectionsResponse {
    const connections: ConnectionDescription[] = [];
    for (const connection of context.connections.all()) {
      if (connection.sequence < cursor) continue;
      if (connections.length === PAGE_SIZE) return { connections, nextCursor: connection.sequence };
      connections.push(describe(connection));
    }
    return { connections, nextCursor: 0 };
  },
});

function describe(connection: ClientConnection): ConnectionDescription {
  const { id, identity, endpoint, software, connectTimestampMs } = connection;
  const { protocol, listenerName, host, port } = endpoint;
  return {
    id,
    ...identity,
    protocol,
    listenerName,
    host,
    port,
    connectTimestampMs,
    softwareName: software.name,
    softwareVersion: software.version,
    groupIds: [...connection.groupIds],
    topics: [...connection.topics].map(([topic, usage]) => ({ topic, ...usage })),
  };
}
