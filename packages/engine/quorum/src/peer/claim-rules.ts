// Decides which process gets the messages for a node ID, if processes at several addresses have that ID.
//
// Safety does not depend on these rules: votes belong to a directory ID, and replicas to a broker epoch. They keep
// a second process from cutting off a working node, and a replaced host from taking its ID back.

import type { Offset, PeerEndpoint } from '@tidemark/core';
import { isSameEndpoint } from '@tidemark/raft';
import type { NodeHost, NodeHosts } from './node-hosts.ts';

/** What a process says about itself. */
export interface NodeClaim extends NodeHost {
  /** The end of its committed metadata. */
  readonly appliedOffset: Offset;
  /** The roles that this metadata gives to its disk. A new disk has none. */
  readonly isVoter: boolean;
  readonly isBroker: boolean;
}

/** What the receiver of a claim knows about the node ID. */
export interface ClaimContext {
  readonly appliedOffset: Offset;
  /** The hosts in the metadata up to `appliedOffset`. */
  readonly committed: NodeHosts;
  /** Where the messages for the ID go. Undefined if that is unknown, or a route that no claim can change. */
  readonly address: PeerEndpoint | undefined;
  /** The state of the process there. It is `gone` when the cluster has given up on it. */
  readonly state: 'responding' | 'unknown' | 'gone';
}

/** `endpoint` is the address of the host that has the ID. */
export interface ClaimRejection {
  readonly type: 'replaced' | 'duplicate';
  readonly endpoint: PeerEndpoint;
}

export function judgeClaim(claim: NodeClaim, context: ClaimContext): 'accept' | 'wait' | ClaimRejection {
  const { address, state, committed } = context;
  if (address === undefined) return 'accept';
  const successor = findSuccessor(claim, context);
  if (successor !== undefined) return { type: 'replaced', endpoint: successor.endpoint };
  const hosts = [committed.voter, committed.broker].filter((host) => host !== undefined);
  const addresses = [address, ...hosts.map(({ endpoint }) => endpoint)];
  if (addresses.some((each) => isSameEndpoint(each, claim.endpoint))) return 'accept';
  const isKnownDisk = hosts.some(({ directoryId }) => directoryId === claim.directoryId);
  // The receiver has missed the replacement.
  if (!isKnownDisk && (claim.isVoter || claim.isBroker)) return 'accept';
  if (state === 'responding') return { type: 'duplicate', endpoint: address };
  return isKnownDisk || state === 'gone' ? 'accept' : 'wait';
}

/**
 * A host was replaced if newer metadata gives one of its roles to another disk at another address. At the same
 * address, an old disk may return, for example after a start without its volume.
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
