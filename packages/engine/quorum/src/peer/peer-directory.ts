// Maps node IDs to peer addresses. The most recent information wins, whether it is a change in the metadata
// or an address that the node has announced.
//
// A configured address that the node has never advertised is called a route. It is taken for a proxy or an
// alias, and has priority over all other addresses. A configured address that the node has advertised is
// replaced when the node moves.

import type { NodeId, PeerEndpoint } from '@tidemark/core';
import { isSameEndpoint, type ReplicaKey, type Voter } from '@tidemark/raft';
import { findHosts, type KnownPeers, type NodeHosts } from './node-hosts.ts';

/** A voter from the configuration. */
export interface VoterAddress {
  readonly nodeId: NodeId;
  readonly endpoint: PeerEndpoint;
}

/** Maximum number of learned addresses. The least recently updated one is dropped first. */
const MAX_ADDRESSES = 10_000;

export class PeerDirectory {
  readonly #configured = new Map<NodeId, PeerEndpoint>();
  /**
   * The configured addresses that the respective node is not known to have advertised, such as proxies or
   * aliases. They take priority over learned addresses.
   */
  readonly #routes = new Map<NodeId, PeerEndpoint>();
  readonly #latest = new Map<NodeId, PeerEndpoint>();
  #known: KnownPeers | undefined;
  #hintedLeader: NodeId | undefined;

  constructor(configured: readonly VoterAddress[]) {
    this.configure(configured);
  }

  /** Adds voters from the configuration. Call it before the first `update`. */
  configure(voters: readonly VoterAddress[]): void {
    for (const { nodeId, endpoint } of voters) {
      this.#configured.set(nodeId, endpoint);
      this.#routes.set(nodeId, endpoint);
    }
  }

  /**
   * Called when a replica has announced its address. The address is ignored if the node ID belongs to a
   * voter, or to a broker with another directory ID. The sender could be a second process with the ID of a
   * working node, and would cut that node off. Such senders must use a claim instead (`node-claims.ts`).
   */
  heard({ nodeId, directoryId }: ReplicaKey, endpoint: PeerEndpoint): void {
    const { voter, broker } = this.#hosts(nodeId);
    if (voter === undefined && (broker === undefined || broker.directoryId === directoryId))
      this.follow({ nodeId, endpoint });
  }

  /** Called when another node has sent a hint with the quorum leader's address. */
  followLeader(leader: Voter): void {
    this.#hintedLeader = leader.nodeId;
    this.follow(leader);
  }

  /**
   * Uses `endpoint` as the node's address from now on, unless a configured route (see `#routes`) takes
   * priority.
   */
  follow({ nodeId, endpoint, formerEndpoints = [] }: Omit<Voter, 'directoryId'>): void {
    const route = this.#routes.get(nodeId);
    if ([endpoint, ...formerEndpoints].some((each) => isSameEndpoint(each, route)))
      this.#routes.delete(nodeId);
    this.#latest.delete(nodeId);
    if (this.#latest.size >= MAX_ADDRESSES) this.#latest.delete(this.#latest.keys().next().value!);
    this.#latest.set(nodeId, { host: endpoint.host, port: endpoint.port });
  }

  /**
   * Called when the voters or the image may have changed. Addresses that changed in the metadata replace
   * earlier ones. The exception is an address of `leader` that came from a leader hint, because this node may
   * be replaying old entries with outdated addresses.
   */
  update(known: KnownPeers, leader: NodeId | undefined): void {
    const before = this.#known;
    this.#known = known;
    if (leader !== this.#hintedLeader) this.#hintedLeader = undefined;
    const changed = (node: Omit<Voter, 'directoryId'>): void => {
      if (node.nodeId !== this.#hintedLeader) this.follow(node);
    };
    if (known.image.parts.brokers !== before?.image.parts.brokers) {
      for (const { id, epoch } of known.image.brokers()) {
        if (epoch === before?.image.broker(id)?.epoch) continue;
        const nodeId = id as number as NodeId;
        const { broker } = findHosts(known, nodeId);
        if (broker !== undefined) changed({ nodeId, endpoint: broker.endpoint });
      }
    }
    if (known.voters === before?.voters) return;
    for (const voter of known.voters) {
      const earlier = before && findHosts(before, voter.nodeId).voter;
      if (!isSameEndpoint(voter.endpoint, earlier?.endpoint)) changed(voter);
    }
  }

  addressOf(node: NodeId): PeerEndpoint | undefined {
    const endpoint = (this.hasRoute(node) ? this.#routes : this.#latest).get(node);
    if (endpoint !== undefined) return endpoint;
    const { voter, broker } = this.#hosts(node);
    return (voter ?? broker)?.endpoint ?? this.#configured.get(node);
  }

  get hintedLeader(): NodeId | undefined {
    return this.#hintedLeader;
  }

  /**
   * Whether the node is reached through a configured route (see `#routes`). This is false for a broker that
   * is no longer a voter. Only voters keep the list of former addresses that distinguishes a route from an
   * outdated address.
   */
  hasRoute(node: NodeId): boolean {
    if (!this.#routes.has(node)) return false;
    const { voter, broker } = this.#hosts(node);
    return voter !== undefined || broker === undefined;
  }

  /** The configured address of a node, if it has moved away from there. */
  outdatedAddress(node: NodeId): PeerEndpoint | undefined {
    const configured = this.#configured.get(node);
    return configured && !isSameEndpoint(configured, this.addressOf(node)) ? configured : undefined;
  }

  #hosts(node: NodeId): NodeHosts {
    return this.#known === undefined ? { voter: undefined, broker: undefined } : findHosts(this.#known, node);
  }
}
