// Hosts: nodes with the same `host.id` fail together. A node without one counts as a host of its own,
// wherever it runs.

export interface HostedNode {
  readonly id: number;
  /** `host.id`. Empty or undefined if the node has none. */
  readonly hostId?: string | undefined;
}

/** Identifies a host. Two nodes have the same key if and only if they are on the same host. */
export type HostKey = string | number;

export const hostOf = ({ id, hostId = '' }: HostedNode): HostKey => (hostId === '' ? id : hostId);

export const hostCount = (nodes: readonly HostedNode[]): number => new Set(nodes.map(hostOf)).size;

/** Returns the host of a node ID. */
export type HostLookup = (nodeId: number) => HostKey;

/** Creates a lookup from node ID to host. A node that is not in `nodes` counts as a host of its own. */
export function hostLookup(nodes: readonly HostedNode[]): HostLookup {
  const hosts = new Map(nodes.map((node) => [node.id, hostOf(node)]));
  return (nodeId) => hosts.get(nodeId) ?? nodeId;
}
