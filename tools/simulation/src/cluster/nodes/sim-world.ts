// SimWorld: the machines, their network and all checks, in one process and controlled by one seed.

import type { NodeId } from '@tidemark/core';
import type { Voter, VoterSet } from '@tidemark/raft';
import { SimClock } from '../../ports/sim-clock.ts';
import { SimNetwork } from '../../ports/sim-network.ts';
import { SimObjectStore } from '../../ports/sim-object-store.ts';
import { SimPrng } from '../../ports/sim-prng.ts';
import { Trace } from '../../ports/trace.ts';
import { STORE_TIMEOUT_MS } from '../../tiering/tiering-options.ts';
import { ClusterChecks } from '../checkers/cluster-checks.ts';
import { ImageChecks } from '../checkers/image-checks.ts';
import { Violations } from '../checkers/violations.ts';
import { emptyRunStats } from '../run-stats.ts';
import { SimHost } from './sim-host.ts';
import type { ClusterTiming, ImageView, NodeFactory, SimulatedNode } from './simulated-node.ts';
import type { WorldContext } from './world-context.ts';

export interface SimWorldOptions {
  readonly seed: number;
  /** The queue of a link gets this much more space, because it never carries a message above its limit. */
  readonly maxBatchBytes?: number | undefined;
  readonly voters: number;
  /** Nodes that are not voters initially. */
  readonly observers: number;
  readonly factory: NodeFactory;
  /** See `Workloads`. */
  readonly hasRacks?: boolean | undefined;
  /** Whether messages need the address of their receiver; see `addressed-network.ts`. */
  readonly hasAddresses?: boolean;
  readonly timing?: ClusterTiming;
  /** Number of recent events in a violation report. Default: 200. */
  readonly keptEvents?: number;
  /** A lost cluster. This one has its bucket, and continues its wall clock. */
  readonly predecessor?: SimWorld | undefined;
}

/** Short, so that a second can contain many elections. */
export const simulatedTiming: ClusterTiming = {
  electionTimeoutMs: 150,
  heartbeatIntervalMs: 40,
  checkQuorumMs: 220,
  lingerMs: 2,
};

export class SimWorld {
  readonly clock: SimClock;
  readonly network: SimNetwork;
  readonly objectStore: SimObjectStore;
  readonly prng: SimPrng;
  readonly violations: Violations;
  readonly checks: ClusterChecks;
  readonly images: ImageChecks;
  readonly initialVoters: VoterSet;
  /** The machine that has each node ID. */
  readonly hosts: SimHost[];
  readonly hasRacks: boolean;
  readonly work = emptyRunStats();

  constructor({
    seed,
    voters,
    observers,
    factory,
    timing,
    keptEvents = 200,
    hasRacks = false,
    hasAddresses = false,
    predecessor,
    maxBatchBytes = 0,
  }: SimWorldOptions) {
    this.hasRacks = hasRacks;
    this.prng = new SimPrng(seed);
    this.clock = new SimClock({
      trace: new Trace(keptEvents),
      ...(predecessor && { wallMs: predecessor.clock.wallMs() }),
    });
    this.network = new SimNetwork({
      clock: this.clock,
      prng: this.prng.fork('network'),
      limitBytes: 4 * 1024 * 1024 + maxBatchBytes,
      outliveSender: true,
    });
    this.violations = new Violations(this.clock);
    this.objectStore = new SimObjectStore({
      clock: this.clock,
      prng: new SimPrng(seed).fork('object store'),
      timeoutMs: STORE_TIMEOUT_MS,
      ...(predecessor && { bucket: predecessor.objectStore.bucket }),
      onViolation: (what) => this.violations.report('object-key-reused', what),
    });
    const ids = Array.from({ length: voters + observers }, (_, at) => (at + 1) as NodeId);
    const founders: Voter[] = [];
    this.initialVoters = founders;
    this.checks = new ClusterChecks(this.violations.report, founders);
    this.images = new ImageChecks({
      report: this.violations.report,
      committedOffset: () => this.checks.committedOffset,
    });
    const parts: WorldContext = {
      clock: this.clock,
      network: this.network,
      objectStore: this.objectStore,
      prng: this.prng,
      violations: this.violations,
      checks: this.checks,
      images: this.images,
      initialVoters: founders,
      timing: timing ?? simulatedTiming,
      work: this.work,
      factory,
      hasAddresses,
      committed: (topic, partition) => {
        for (const listener of this.#commitListeners) listener(topic, partition);
      },
      applied: (image) => {
        for (const listener of this.#imageListeners) listener(image);
      },
      sent: (node, type) => {
        for (const trap of this.#sendTraps) trap(this.host(node)!, type);
      },
    };
    this.hosts = ids.map((id, at) => new SimHost(parts, id, at < voters));
    for (const { key, endpoint } of this.hosts.slice(0, voters)) founders.push({ ...key, endpoint });
  }

  /** Callbacks for sent Raft messages. See `onSend`. */
  readonly #sendTraps = new Set<(host: SimHost, type: number) => void>();

  /** Calls `trap` before each Raft message that a node sends. Returns a function that removes it. */
  onSend(trap: (host: SimHost, type: number) => void): () => void {
    this.#sendTraps.add(trap);
    return () => {
      this.#sendTraps.delete(trap);
    };
  }

  readonly #commitListeners = new Set<(topic: string, partition: number) => void>();

  /** Calls `listener` whenever a node starts to lead a partition or advances its high watermark. */
  onCommitted(listener: (topic: string, partition: number) => void): void {
    this.#commitListeners.add(listener);
  }

  readonly #imageListeners = new Set<(image: ImageView) => void>();

  /** Calls `listener` with every image of every node. */
  onImage(listener: (image: ImageView) => void): void {
    this.#imageListeners.add(listener);
  }

  host(id: NodeId): SimHost | undefined {
    return this.hosts.find((host) => host.id === id);
  }

  /** The running node that considers itself leader in the highest term. */
  leader(): SimHost | undefined {
    let found: SimHost | undefined;
    let foundTerm = -1;
    for (const host of this.hosts) {
      const status = host.node?.status;
      if (status?.role !== 'leader' || status.term <= foundTerm) continue;
      found = host;
      foundTerm = status.term;
    }
    return found;
  }

  /**
   * The node with the newest image. A newly elected leader may not have replayed all committed records yet.
   */
  furthest(): SimulatedNode | undefined {
    let found: SimulatedNode | undefined;
    for (const { node } of this.hosts) {
      if (node !== undefined && (found === undefined || node.image.offset > found.image.offset)) found = node;
    }
    return found;
  }

  /**
   * The current voters according to the running node with the highest commit offset, or the initial voters if
   * no node is running.
   */
  voters(): VoterSet {
    let voters: VoterSet = this.initialVoters;
    let end = -1;
    for (const { node } of this.hosts) {
      if (node === undefined || node.status.commitOffset <= end || node.status.voters.length === 0) continue;
      end = node.status.commitOffset;
      ({ voters } = node.status);
    }
    return voters;
  }
}
