// How a client in this process reaches the cluster with the identity of a caller: this node directly, and the
// others through their PEER listeners.

import type { Caller } from '@tidemark/api';
import type { Transport } from '@tidemark/client/internal';
import { LocalConnection } from './local-connection.ts';
import type { PeerLinks } from './peer-links.ts';
import { RemoteConnection } from './remote-connection.ts';
import type { LocalNode } from './served-call.ts';

export function callerTransport(
  node: LocalNode,
  links: PeerLinks,
  { principal, host, clientId }: Caller,
): Transport {
  // The caller's `connection` is left out. The handler of the public call already counts that connection's
  // traffic, and the in-process client may outlive the connection.
  const caller = { principal, host, clientId };
  return (address) =>
    address === node.address
      ? new LocalConnection(node, caller)
      : new RemoteConnection(node, links, caller, address);
}
