// How a client in this process reaches the cluster with the identity of a caller: this node directly, and the
// others through their PEER listeners.

import type { Caller } from '@tidemark/api';
import type { Transport } from '@tidemark/client/internal';
import { SplitConnection } from '@tidemark/gateway';
import { clusterService } from '@tidemark/grpc';
import { LocalConnection, type LocalNode } from './local-connection.ts';

/**
 * RPCs that this node serves itself even when the client addresses another node. GetMetadata is deliberately
 * not listed, so that a client can still ask another node while this node's metadata is stale.
 */
const LOCAL_PATHS: ReadonlySet<string> = new Set([clusterService.WatchMetadata.path]);

export function callerTransport(
  node: LocalNode,
  { principal, host, clientId }: Caller,
  peers: Transport,
): Transport {
  // The caller's `connection` is left out. The handler of the public call already counts that connection's
  // traffic, and the in-process client may outlive the connection.
  const caller = { principal, host, clientId };
  return (address) => {
    const local = new LocalConnection(node, caller);
    return address === node.address ? local : new SplitConnection(peers(address), local, LOCAL_PATHS);
  };
}
