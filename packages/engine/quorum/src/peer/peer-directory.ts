// Looks up the addresses of peers. The configuration has priority because an operator can correct it. For other nodes the latest news
// counts: an address that the node announced, or a change of its voter or its broker registration in the metadata.

import type { BrokerImage, MetadataImage } from '@tidemark/controller';
import type { NodeId, PeerEndpoint } from '@tidemark/core';
import { isSameEndpoint, type ReplicaKey, type VoterSet } from '@tidemark/raft';

/** A voter from the configuration. */
export interface VoterAddress {
  readonly nodeId: NodeId;
  readonly endpoint: PeerEndpoint;
}

/** Peers known from the metadata. */
export interface KnownPeers {
  readonly voters: VoterSet;
  readonly image: MetadataImage;
}

/** Limit of addresses. The oldest one is dropped first. */
const MAX_ADDRESSES = 10_000;
const PEER_LISTENER = 'PEER';

export class PeerDirectory {
  readonly #configured = new Map<NodeId, PeerEndpoint>();
  readonly #latest = new Map<NodeId, PeerEndpoint>();
  #known: KnownPeers | undefined;
  #isDuplicate: (replica: ReplicaKey) => boolean = () => false;

  constructor(configured: readonly VoterAddress[]) {
    this.configure(configured);
  }

  /** Adds voters from the configuration. */
  configure(voters: readonly VoterAddress[]): void {
    for (const { nodeId, endpoint } of voters) this.#configured.set(nodeId, endpoint);
  }

  /** From now on, ignores announcements of a second process with the node id of a working voter, which would cut that voter off. */
  ignoreDuplicates(isDuplicate: (replica: ReplicaKey) => boolean): void {
    this.#isDuplicate = isDuplicate;
  }

  /** Called when a replica announced its address. */
  heard(replica: ReplicaKey, endpoint: PeerEndpoint): void {
    if (!this.#isDuplicate(replica)) this.#set(replica.nodeId, endpoint);
  }

  /** Called when the voters or the image may have changed. Addresses that changed in the metadata replace earlier ones. */
  update(known: KnownPeers): void {
    const before = this.#known;
    this.#known = known;
    if (before === undefined) return;
    if (known.image.parts.brokers !== before.image.parts.brokers) {
      for (const broker of known.image.brokers()) {
        const endpoint = peerEndpointOf(broker);
        if (endpoint === undefined || broker.epoch === before.image.broker(broker.id)?.epoch) continue;
        this.#set(broker.id as number as NodeId, endpoint);
      }
    }
    if (known.voters === before.voters) return;
    for (const { nodeId, endpoint } of known.voters) {
      if (!isSameEndpoint(endpoint, voterEndpointOf(before.voters, nodeId))) this.#set(nodeId, endpoint);
    }
  }

  addressOf(node: NodeId): PeerEndpoint | undefined {
    const endpoint = this.#configured.get(node) ?? this.#latest.get(node);
    if (endpoint !== undefined || this.#known === undefined) return endpoint;
    return voterEndpointOf(this.#known.voters, node) ?? peerEndpointOf(this.#known.image.broker(node));
  }

  #set(node: NodeId, { host, port }: PeerEndpoint): void {
    this.#latest.delete(node);
    if (this.#latest.size >= MAX_ADDRESSES) this.#latest.delete(this.#latest.keys().next().value!);
    this.#latest.set(node, { host, port });
  }
}

function voterEndpointOf(voters: VoterSet, node: NodeId): PeerEndpoint | undefined {
  return voters.find(({ nodeId }) => nodeId === node)?.endpoint;
}

function peerEndpointOf(broker: BrokerImage | undefined): PeerEndpoint | undefined {
  return broker?.endpoints.find(({ name }) => name === PEER_LISTENER);
}
