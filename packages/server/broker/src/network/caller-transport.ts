// How a client in this process reaches the cluster with the identity of a caller: this node directly, and the
// others through their PEER listeners.

import type { Caller } from '@tidemark/api';
import type { Transport } from '@tidemark/client/internal';
import { SplitConnection } from '@tidemark/gateway';
import { clusterService } from '@tidemark/grpc';
import { LocalConnection, type LocalNode } from './local-connection.ts';

/** GetMetadata still reaches the peer, so that a client can ask it while this node has no current metadata. */
const LOCAL_PATHS: ReadonlySet<string> = new Set([clusterService.WatchMetadata.path]);

export function callerTransport(
  node: LocalNode,
  { principal, host, clientId }: Caller,
  peers: Transport,
): Transport {
  // The handler of the public call counts the traffic of the caller's connection, which the client may outlive.
  const caller = { principal, host, clientId };
  return (address) => {
    const local = new LocalConnection(node, caller);
    return address === node.address ? local : new SplitConnection(peers(address), local, LOCAL_PATHS);
  };
}
