// The shared parts of a simulated cluster.

import type { NodeId } from '@tidemark/core';
import type { VoterSet } from '@tidemark/raft';
import type { SimClock } from '../../ports/sim-clock.ts';
import type { SimNetwork } from '../../ports/sim-network.ts';
import type { SimObjectStore } from '../../ports/sim-object-store.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { ClusterChecks } from '../checkers/cluster-checks.ts';
import type { ImageChecks } from '../checkers/image-checks.ts';
import type { Violations } from '../checkers/violations.ts';
import type { RunStats } from '../run-stats.ts';
import type { ClusterTiming, ImageView, NodeFactory } from './simulated-node.ts';

export interface WorldContext {
  readonly clock: SimClock;
  readonly network: SimNetwork;
  readonly hasAddresses: boolean;
  readonly objectStore: SimObjectStore;
  readonly prng: SimPrng;
  readonly violations: Violations;
  readonly checks: ClusterChecks;
  readonly images: ImageChecks;
  readonly initialVoters: VoterSet;
  readonly timing: ClusterTiming;
  readonly work: RunStats;
  readonly factory: NodeFactory;
  /** A node started to lead a partition or advanced its high watermark. */
  readonly committed: (topic: string, partition: number) => void;
  /** A node has a new image. */
  readonly applied: (image: ImageView) => void;
  /** A node sends a Raft message of this type. */
  readonly sent: (node: NodeId, type: number) => void;
}
