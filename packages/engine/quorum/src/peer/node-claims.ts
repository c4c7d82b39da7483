// Lets a node that has changed its address become reachable again. A node that gets no responses sends its
// peers a claim with its address, because they may be sending its messages elsewhere. Each peer either
// switches to that address, or responds that another host has the node ID, which ends the claimant's process.
// `claim-rules.ts` makes that decision. A healthy cluster sends no claims.

import { hostAndPort } from '@tidemark/config';
import { TidemarkError, type NodeId, type Offset, type PeerEndpoint, type Timer } from '@tidemark/core';
import type { ReplicaKey } from '@tidemark/raft';
import type { MetadataNodeOptions } from '../metadata-node-options.ts';
import { decodeClaimMessage, encodeClaimMessage } from './claim-codec.ts';
import { judgeClaim, type ClaimContext, type ClaimRejection, type NodeClaim } from './claim-rules.ts';
import { findHosts, hasLastCopy, type KnownPeers } from './node-hosts.ts';
import type { PeerChannel } from './peer-router.ts';
import type { Reachability } from './reachability.ts';

/** The parts of a node that exist once it has read its metadata. */
export interface ClaimingNode {
  readonly reachability: Pick<Reachability, 'respondedMs' | 'silentMs' | 'silentNodes'>;
  committed(): KnownPeers & { readonly appliedOffset: Offset };
  hasLeader(): boolean;
  fail(cause: unknown): void;
}

/**
 * A process exits after its claims have been rejected as duplicates for this many session timeouts. It waits
 * that long because the other process with its node ID may have ended just before.
 */
const SESSIONS_TO_WAIT = 2;
/** The number of rejected disks that a node remembers. It forgets the oldest first. */
const MAX_RIVALS = 64;

/** A disk whose claim was rejected because the owner of the node ID seemed to be running. */
interface Rival {
  readonly sinceMs: number;
  isDuplicate: boolean;
}

export class NodeClaims {
  readonly #options: MetadataNodeOptions;
  #node: ClaimingNode | undefined;
  #timer: Timer | undefined;
  /**
   * The times of the first and the latest `duplicate` rejection in the current series. A whole session
   * timeout without a rejection ends the series.
   */
  #rejected = { firstMs: -Infinity, lastMs: -Infinity };
  /** By directory ID. */
  readonly #rivals = new Map<string, Rival>();
  #isClosed = false;

  constructor(options: MetadataNodeOptions, channel: PeerChannel) {
    this.#options = options;
    channel.onMessage(({ from, payload }) => {
      const message = decodeClaimMessage(options.clusterId, payload);
      if (message?.type === 'claim') this.#onClaim(from, message);
      else if (message?.directoryId === options.self.directoryId) this.#onRejection(message);
    });
  }

  start(node: ClaimingNode): void {
    this.#node = node;
    if (this.#options.network.sendAt !== undefined) this.#announce(node);
  }

  /**
   * Called when a controller with an empty disk asks whether the quorum exists. That bootstrap message is
   * treated as its first claim to the node ID.
   */
  onNewDisk({ nodeId, directoryId }: ReplicaKey, endpoint: PeerEndpoint): void {
    this.#onClaim(nodeId, {
      directoryId,
      endpoint,
      appliedOffset: 0 as Offset,
      isVoter: false,
      isBroker: false,
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #announce(node: ClaimingNode): void {
    const { self, endpoint, clusterId, configuredVoters, directory, network, clock, timing } = this.#options;
    this.#timer = clock.setTimer(timing.electionTimeoutMs / 2, () => this.#announce(node));
    const committed = node.committed();
    const voters = node.hasLeader() ? [] : [...committed.voters, ...configuredVoters];
    const peers = new Set([...voters.map(({ nodeId }) => nodeId), ...node.reachability.silentNodes]);
    // Also send the claim to the leader that a hint has named. That leader may have become a voter after this
    // node's configuration file was written.
    if (!node.hasLeader() && directory.hintedLeader !== undefined) peers.add(directory.hintedLeader);
    peers.delete(self.nodeId);
    if (peers.size === 0) return;
    const { voter, broker } = findHosts(committed, self.nodeId);
    const claim = encodeClaimMessage(clusterId, {
      type: 'claim',
      directoryId: self.directoryId,
      endpoint,
      appliedOffset: committed.appliedOffset,
      isVoter: voter?.directoryId === self.directoryId,
      isBroker: broker?.directoryId === self.directoryId,
    });
    for (const peer of peers) {
      network.send(peer, claim);
      // Without a leader, also try the peer's configured address. If all voters have moved back to former
      // addresses, only the configuration has the right ones.
      const configured = node.hasLeader() ? undefined : directory.outdatedAddress(peer);
      if (configured !== undefined) network.sendAt?.(peer, configured, claim);
    }
  }

  #onClaim(nodeId: NodeId, claim: NodeClaim): void {
    if (this.#node === undefined || this.#isClosed) return;
    const { clusterId, directory, network } = this.#options;
    const { directoryId, endpoint } = claim;
    const committed = this.#node.committed();
    const verdict = judgeClaim(claim, {
      appliedOffset: committed.appliedOffset,
      committed: findHosts(committed, nodeId),
      address: directory.hasRoute(nodeId) ? undefined : directory.addressOf(nodeId),
      state: this.#peerState(this.#node, nodeId),
      isDuplicate: this.#rivals.get(directoryId)?.isDuplicate === true,
      hasLastCopy: hasLastCopy(committed.image, directoryId),
    });
    if (verdict === 'accept') directory.follow({ nodeId, endpoint });
    else if (verdict !== 'wait') {
      this.#remember(directoryId, this.#node.reachability.respondedMs(nodeId));
      network.sendAt?.(nodeId, endpoint, encodeClaimMessage(clusterId, { ...verdict, directoryId }));
    }
  }

  /** `ownerMs` is the time of the latest response from the owner of the claimed node ID. */
  #remember(directoryId: string, ownerMs: number): void {
    const { clock, timing } = this.#options;
    const rival = this.#rivals.get(directoryId) ?? { sinceMs: clock.monotonicMs(), isDuplicate: false };
    // The last responses of a process that has ended may arrive after the first claim of its successor.
    rival.isDuplicate ||= ownerMs > rival.sinceMs + timing.electionTimeoutMs;
    this.#rivals.set(directoryId, rival);
    if (this.#rivals.size > MAX_RIVALS) this.#rivals.delete(this.#rivals.keys().next().value!);
  }

  #peerState(node: ClaimingNode, peer: NodeId): ClaimContext['state'] {
    const silentMs = node.reachability.silentMs(peer);
    if (silentMs !== undefined && !node.reachability.silentNodes.includes(peer)) return 'responding';
    if (node.committed().image.broker(peer)?.fenced === false) return 'unknown';
    // `gone` lets a new disk take over the node ID, which is permanent. So require a whole session timeout of
    // silence, not just a short pause.
    return (silentMs ?? Infinity) >= this.#options.sessionTimeoutMs ? 'gone' : 'unknown';
  }

  #onRejection(rejection: ClaimRejection): void {
    // Ignore the rejection if the quorum leader reaches this process, because the sender's view is then
    // outdated.
    if (this.#isClosed || this.#node?.hasLeader() === true) return;
    const { self, clock, sessionTimeoutMs, onFatal } = this.#options;
    if (rejection.type === 'duplicate') {
      const nowMs = clock.monotonicMs();
      const { firstMs, lastMs } = this.#rejected;
      this.#rejected = { firstMs: nowMs - lastMs < sessionTimeoutMs ? firstMs : nowMs, lastMs: nowMs };
      if (nowMs - this.#rejected.firstMs < SESSIONS_TO_WAIT * sessionTimeoutMs) return;
    }
    this.close();
    const error = rejectionError(self.nodeId, rejection);
    if (this.#node === undefined) onFatal(error);
    else this.#node.fail(error);
  }
}

function rejectionError(nodeId: NodeId, { type, endpoint }: ClaimRejection): TidemarkError {
  const address = hostAndPort(endpoint.host, endpoint.port);
  return new TidemarkError(
    'DUPLICATE_BROKER_REGISTRATION',
    type === 'replaced'
      ? `The host at ${address} has replaced this one as node ${nodeId}. Remove this node. To use its host again, start it with an empty data directory and an unused node.id.`
      : `Another process with node.id ${nodeId} is active at ${address}, or was while this one ran. Use a different node.id. To replace that node, stop it first, and then start this one with its disk or with a new, empty data directory.`,
  );
}
