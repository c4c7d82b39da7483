// The connections of clients.

import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { errorOutput, nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const connection = z.object({
  id: z.string(),
  brokerId: z.int(),
  principal: z.string(),
  clientId: z.string(),
  protocol: z.string(),
  host: z.string(),
  port: z.int(),
  softwareName: z.string(),
  softwareVersion: z.string(),
  connectTimestampMs: z.number(),
  groupIds: z.array(z.string()),
  topics: z.array(z.object({ topic: z.string(), writtenBytes: z.number(), readBytes: z.number() })),
});

export const clientEndpoints = {
  clients: query({
    summary: 'Lists the connections of clients to all brokers.',
    input: z.object(pagingInput),
    output: z.object({
      ...pageOutput(connection),
      unreachable: z.array(z.object({ brokerId: z.int(), error: errorOutput })),
    }),
    async handle(paging, { admin, brokerTimeoutMs }) {
      const { connections, unreachable } = await admin.cluster.listConnections({
        timeoutMs: brokerTimeoutMs,
      });
      const denied = unreachable.find(({ error }) => error.error === 'CLUSTER_AUTHORIZATION_FAILED');
      if (denied !== undefined && connections.length === 0) throw denied.error;
      // Lists connections that use topics first, because most clients also have connections that only fetch
      // metadata.
      const activeFirst = connections.toSorted(
        (one, other) => Math.sign(other.topics.length) - Math.sign(one.topics.length),
      );
      const page = pageOf(
        activeFirst,
        paging,
        ({ principal, clientId, host, softwareName, groupIds, topics }) =>
          [principal, clientId, host, softwareName, ...groupIds, ...topics.map(({ topic }) => topic)].join(
            ' ',
          ),
      );
      return { ...page, unreachable };
    },
  }),
  'clients/close': action({
    summary: 'Closes a connection. The client may connect again.',
    input: z.object({ id: nameInput }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ id }, { admin }) {
      await admin.cluster.closeConnection(id);
      return {};
    },
  }),
};
