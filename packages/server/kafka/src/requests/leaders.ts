// Names the current leader in errors of partitions (KIP-951), so that clients do not have to request
// metadata.

import type { BrokerContext } from '@tidemark/api';

interface Led {
  readonly currentLeader?: { readonly leaderId: number; readonly leaderEpoch: number };
}

interface NodeEndpoint {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** Returns the addresses of all leaders that the results name. */
export function leaderEndpoints(
  { metadata, listenerName }: BrokerContext,
  results: readonly Led[],
): NodeEndpoint[] {
  if (results.every(({ currentLeader }) => currentLeader === undefined)) return [];
  const ids = new Set(
    results.flatMap(({ currentLeader }) => (currentLeader === undefined ? [] : [currentLeader.leaderId])),
  );
  return [...ids].flatMap((nodeId) => {
    const broker = metadata.image.broker(nodeId);
    const endpoint = broker?.endpoints.find(({ name }) => name === listenerName);
    return endpoint === undefined
      ? []
      : [
          {
            nodeId,
            host: endpoint.host,
            port: endpoint.port,
            rack: broker?.rack === '' ? null : (broker?.rack ?? null),
          },
        ];
  });
}
