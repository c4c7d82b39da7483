// Looks up the addresses of peers. The latest news counts: a change of the metadata, or an address that the node
// has announced. A configured address that the node has never advertised is a route to it, such as a proxy or an
// alias, and has priority. One that it has advertised is outdated when the node moves.

import type { NodeId, PeerEndpoint } from '@tidemark/core';
import { isSameEndpoint, type ReplicaKey, type Voter } from '@tidemark/raft';
import { findHosts, type KnownPeers, type NodeHosts } from './node-hosts.ts';

/** A voter from the configuration. */
export interface VoterAddress {
  readonly nodeId: NodeId;
  readonly endpoint: PeerEndpoint;
}

/** Limit of addresses. The oldest one is dropped first. */
const MAX_ADDRESSES = 10_000;

export class PeerDirectory {
  readonly #configured = new Map<NodeId, PeerEndpoint>();
  /** The configured addresses that their nodes are not known to have advertised. */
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
   * Called when a replica has announced its address. It could be a second process with the ID of a working node,
   * and would cut that node off. So voters and new disks need a claim instead (`node-claims.ts`).
   */
  heard({ nodeId, directoryId }: ReplicaKey, endpoint: PeerEndpoint): void {
    const { voter, broker } = this.#hosts(nodeId);
    if (voter === undefined && (broker === undefined || broker.directoryId === directoryId))
      this.follow({ nodeId, endpoint });
  }

  /** Called when a node that follows the leader has sent its address. */
  followLeader(leader: Voter): void {
    this.#hintedLeader = leader.nodeId;
    this.follow(leader);
  }

  /** Sends the node's messages to this address from now on, unless it has a route. */
  follow({ nodeId, endpoint, formerEndpoints = [] }: Omit<Voter, 'directoryId'>): void {
    const route = this.#routes.get(nodeId);
    if ([endpoint, ...formerEndpoints].some((each) => isSameEndpoint(each, route)))
      this.#routes.delete(nodeId);
    this.#latest.delete(nodeId);
    if (this.#latest.size >= MAX_ADDRESSES) this.#latest.delete(this.#latest.keys().next().value!);
    this.#latest.set(nodeId, { host: endpoint.host, port: endpoint.port });
  }

  /**
   * Called when the voters or the image may have changed. Addresses that changed in the metadata replace earlier
   * ones. The address of `leader` stays if it is from a hint, because this node may be replaying old entries.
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

  /** Only voters keep their former addresses. So a broker that was removed from them is reached like any other. */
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
