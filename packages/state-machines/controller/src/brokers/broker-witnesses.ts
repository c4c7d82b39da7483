// Determines which brokers monitor each other, similar to SWIM's indirect probes, but with fixed groups. All
// nodes compute the same groups from the metadata, so no coordination is needed. Witnesses probe more often
// than other nodes, and only they can have a broker fenced.

import { hostOf, type HostedNode, type HostKey } from '@tidemark/core';

/** Number of brokers that monitor one broker, if the cluster has enough hosts. */
export const MAX_WITNESSES = 5;

/**
 * Whether `witness` monitors `broker`. `brokers` contains all unfenced brokers. The brokers of a host share
 * its network, so the broker and its witnesses are all on different hosts.
 */
export function isWitness(witness: HostedNode, broker: HostedNode, brokers: readonly HostedNode[]): boolean {
  if (hostOf(witness) === hostOf(broker)) return false;
  const own = rank(broker.id, witness.id);
  const before = new Set<HostKey>();
  for (const other of brokers) {
    const host = hostOf(other);
    if (host === hostOf(broker) || other.id === witness.id) continue;
    const theirs = rank(broker.id, other.id);
    if (theirs > own || (theirs === own && other.id > witness.id)) continue;
    if (host === hostOf(witness) || before.add(host).size === MAX_WITNESSES) return false;
  }
  return true;
}

/**
 * Rendezvous hashing (Thaler and Ravishankar): distributes witnesses over the cluster, and changes few groups
 * when a broker joins or leaves.
 */
function rank(broker: number, witness: number): number {
  let mixed = Math.imul(broker + 1, 0x9e3779b1) ^ Math.imul(witness + 1, 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 13)) >>> 0;
}
