// AdminService.CloseConnection: closes one connection of a client to this broker.

import {
  errorDetail,
  type CloseConnectionRequestOutput,
  type CloseConnectionResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';

export const closeConnection = defineRequest({
  name: 'CloseConnection',
  cost: perEntry,
  allow: onCluster('alter'),
  handle(
    { connections, log, self }: NodeContext,
    { id }: CloseConnectionRequestOutput,
    { caller }: ApiCall,
  ): CloseConnectionResponse {
    const connection = connections.find(id);
    if (connection === undefined) {
      const message = `broker ${self} has no connection ${id.slice(0, 64)}; it may have closed, so list the connections again`;
      return { error: errorDetail('RESOURCE_NOT_FOUND', message) };
    }
    if (connection === caller.connection) {
      const message = `connection ${id} carries this request; close the client instead`;
      return { error: errorDetail('INVALID_REQUEST', message) };
    }
    const { identity, endpoint } = connection;
    log.warn(
      { connectionId: id, ...identity, host: endpoint.host, closedBy: caller.principal },
      'an operator has closed a client connection',
    );
    connections.close(connection);
    return {};
  },
});
