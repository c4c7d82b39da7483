// Network partitions in shapes that have caused failures in real systems. The returned function removes
// exactly the blocks that were added.

import type { NodeId } from '@tidemark/core';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { shuffle } from '../shuffle.ts';
import type { NetworkPartitionShape } from './faults.ts';

/** Returns a function that undoes the partition. */
export function partitionNetwork(world: SimWorld, shape: NetworkPartitionShape, prng: SimPrng): () => void {
  const { network } = world;
  const cut: (readonly [NodeId, NodeId])[] = [];
  const block = (from: NodeId, to: NodeId): void => {
    if (from === to) return;
    network.block(from, to);
    cut.push([from, to]);
  };
  const both = (a: NodeId, b: NodeId): void => {
    block(a, b);
    block(b, a);
  };
  const ids = shuffle(world.hosts, prng).map(({ id }) => id);
  const leader = world.leader()?.id ?? ids[0]!;
  const half = Math.ceil(ids.length / 2);
  switch (shape) {
    case 'halves':
      for (const a of ids.slice(0, half)) for (const b of ids.slice(half)) both(a, b);
      break;
    case 'isolate-leader':
      for (const id of ids) both(leader, id);
      break;
    case 'isolate-one':
      for (const id of ids) both(ids[0]!, id);
      break;
    case 'bridge':
      // Two halves, connected only through one node.
      for (const a of ids.slice(1, half)) for (const b of ids.slice(half)) both(a, b);
      break;
    case 'one-way':
      // The leader either cannot send or cannot receive.
      for (const id of ids) {
        if (prng.seed % 2 === 0) block(leader, id);
        else block(id, leader);
      }
      break;
    case 'ring':
      // Every node reaches a majority, but each a different one (Jepsen's majorities ring).
      for (const [at, a] of ids.entries()) {
        for (let step = 2; step <= ids.length - 2; step++) both(a, ids[(at + step) % ids.length]!);
      }
  }
  return () => {
    for (const [from, to] of cut) network.unblock(from, to);
  };
}
