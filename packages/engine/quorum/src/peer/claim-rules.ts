// Decides which process gets the messages for a node ID, if processes at several addresses have that ID.
//
// Safety does not depend on these rules: votes belong to a directory ID, and replicas to a broker epoch. They
// keep a second process from cutting off a working node or from taking its place while it restarts. A
// replaced host gets its ID back only if it has records that exist nowhere else.

import type { Offset, PeerEndpoint } from '@tidemark/core';
import { isSameEndpoint } from '@tidemark/raft';
import type { NodeHost, NodeHosts } from './node-hosts.ts';

/** The message with which a process asks other nodes to send the messages for its node ID to its address. */
export interface NodeClaim extends NodeHost {
  /** The offset up to which the claimant has applied the committed metadata. */
  readonly appliedOffset: Offset;
  /**
   * Whether the claimant's own metadata lists its directory ID as a voter, and as a broker. Both are false
   * for a new disk.
   */
  readonly isVoter: boolean;
  readonly isBroker: boolean;
}

/** What the receiver of a claim knows about the node ID. */
export interface ClaimContext {
  readonly appliedOffset: Offset;
  /** The voter and the broker with this node ID in the receiver's metadata, as of `appliedOffset`. */
  readonly committed: NodeHosts;
  /**
   * The address to which the receiver currently sends the messages for the node ID. Undefined if it has none,
   * or uses a configured route, such as a proxy, which no claim can change.
   */
  readonly address: PeerEndpoint | undefined;
  /**
   * The state of the process at `address`. `gone` means that it is not an unfenced broker, and has either
   * been silent for a session timeout or is not being probed.
   */
  readonly state: 'responding' | 'unknown' | 'gone';
  /** The claimant has run next to the owner of the ID. So it is a mistake, and no replacement. */
  readonly isDuplicate: boolean;
  /** The claimant's disk was replaced, but has the last copy of a partition. */
  readonly hasLastCopy: boolean;
}

/** Tells a claimant that another host has its node ID. `endpoint` is the address of that host. */
export interface ClaimRejection {
  readonly type: 'replaced' | 'duplicate';
  readonly endpoint: PeerEndpoint;
}

export function judgeClaim(claim: NodeClaim, context: ClaimContext): 'accept' | 'wait' | ClaimRejection {
  const { address, state, committed } = context;
  if (address === undefined) return 'accept';
  const successor = context.hasLastCopy ? undefined : findSuccessor(claim, context);
  if (successor !== undefined) return { type: 'replaced', endpoint: successor.endpoint };
  const hosts = [committed.voter, committed.broker].filter((host) => host !== undefined);
  const addresses = [address, ...hosts.map(({ endpoint }) => endpoint)];
  if (addresses.some((each) => isSameEndpoint(each, claim.endpoint))) return 'accept';
  const isKnownDisk = hosts.some(({ directoryId }) => directoryId === claim.directoryId);
  // The claimant's metadata gives a role to a disk that the receiver does not know. So the claimant has
  // replaced the old host, and the receiver has missed that change.
  if (!isKnownDisk && !context.hasLastCopy && (claim.isVoter || claim.isBroker)) return 'accept';
  const isMistake = context.isDuplicate && !isKnownDisk && !context.hasLastCopy;
  if (state === 'responding' || isMistake) return { type: 'duplicate', endpoint: address };
  return isKnownDisk || state === 'gone' ? 'accept' : 'wait';
}

/**
 * Returns the host that has replaced the claimant, if any. That is the case if the receiver's metadata is
 * newer, and gives one of the claimant's roles to another disk at another address. At the same address, an
 * old disk may return, for example after the node was started once without its volume.
 */
function findSuccessor(claim: NodeClaim, { appliedOffset, committed }: ClaimContext): NodeHost | undefined {
  if (appliedOffset <= claim.appliedOffset) return undefined;
  return [claim.isVoter ? committed.voter : undefined, claim.isBroker ? committed.broker : undefined].find(
    (host) =>
      host !== undefined &&
      host.directoryId !== claim.directoryId &&
      !isSameEndpoint(host.endpoint, claim.endpoint),
  );
}
