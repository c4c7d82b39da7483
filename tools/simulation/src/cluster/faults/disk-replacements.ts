// Replaces disks as a supervisor does: the next one as soon as the previous node is ready. Checks that a node
// with a new disk is not ready before it has its vote and the records that were committed when it lost them.

import { hasLostLastCopy, NO_LEADER } from '@tidemark/controller';
import type { OpenNode } from '@tidemark/node';
import { isSameReplica } from '@tidemark/raft';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { RECORD_TOPIC } from '../checkers/replica-checks.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { shuffle } from '../shuffle.ts';
import type { VoterChanges } from './voter-changes.ts';

/** Interval of the supervisor's readiness probe, in milliseconds. */
const PROBE_MS = 10;
const ELECTION_TIMEOUT_MS = 1_000;

export class DiskReplacements {
  readonly #world: SimWorld;
  readonly #voters: VoterChanges;
  readonly #mayWipe: (host: SimHost) => boolean;
  /** Hosts that were not ready since they lost their disk, with their former high watermarks by partition. */
  readonly #returning = new Map<SimHost, ReadonlyMap<number, number>>();
  #isStopped = false;

  /** `mayWipe` accounts for other faults, which a node's readiness does not cover. */
  constructor(world: SimWorld, voters: VoterChanges, mayWipe: (host: SimHost) => boolean) {
    this.#world = world;
    this.#voters = voters;
    this.#mayWipe = mayWipe;
  }

  /** Whether every node that lost a disk has been ready since. */
  get areFinished(): boolean {
    return this.#returning.size === 0;
  }

  /** No further disk is replaced. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Ends the host's process and wipes its disk. The caller starts it again. */
  wipe(host: SimHost, prng: SimPrng): void {
    const replicas = host.node?.replicas?.describeReplicas(new Set([RECORD_TOPIC])) ?? [];
    const isProbed = this.#returning.has(host);
    this.#returning.set(host, new Map(replicas.map((each) => [each.partition, each.highWatermark])));
    this.#voters.lose(host, prng);
    if (!isProbed) this.#probe(host);
  }

  /** Replaces the disks of all voters, one after another. */
  inTurn(prng: SimPrng): void {
    const voters = this.#world.hosts.filter((host) => this.#voters.isVoter(host));
    this.#next(shuffle(voters, prng), prng);
  }

  #next(hosts: readonly SimHost[], prng: SimPrng): void {
    const [host] = hosts;
    if (host === undefined || this.#isStopped) return;
    const isDue = this.areFinished && this.#mayWipe(host);
    if (isDue) {
      this.wipe(host, prng);
      host.start();
    }
    this.#world.clock.after(PROBE_MS, () => this.#next(isDue ? hosts.slice(1) : hosts, prng));
  }

  #probe(host: SimHost): void {
    // A minimal node has no readiness check, and only its vote to wait for.
    if (host.node?.holdsRecords === false && this.#missingVote(host) === undefined) {
      this.#returning.delete(host);
      return;
    }
    const node = host.node?.serving?.node;
    if (node === undefined || host.isPaused || node.catchUp.pending !== undefined) {
      this.#world.clock.after(PROBE_MS, () => this.#probe(host));
      return;
    }
    this.#world.clock.trace.note('ready', host.id);
    const lacks = this.#missingVote(host) ?? missingRecords(node, this.#returning.get(host)!);
    if (lacks !== undefined) {
      this.#world.violations.report('ready-too-early', `node ${host.id} is ready without ${lacks}`);
    }
    this.#returning.delete(host);
  }

  #missingVote({ id, key }: SimHost): string | undefined {
    const voter = this.#world.checks.committedVoters?.find(({ nodeId }) => nodeId === id);
    return voter === undefined || isSameReplica(voter, key) ? undefined : 'its vote';
  }
}

/**
 * Does what `tidemark partition accept-loss` does, once all replicas run. The checkers of the workloads still
 * report any loss of their records. Returns true if no partition waits for an operator.
 */
export function acceptLosses(world: SimWorld): boolean {
  const metadata = world.leader()?.node?.serving?.node.metadata;
  if (metadata === undefined) return false;
  const { image } = metadata;
  const lost = [...image.topics()].flatMap(({ name, partitions }) =>
    partitions.filter(hasLostLastCopy).map((each) => ({ topic: name, ...each })),
  );
  const partitions = lost.filter(({ replicas }) => replicas.every((id) => image.isActive(id)));
  if (partitions.length > 0)
    void metadata.submit({ type: 'electLeaders', election: 'unclean', partitions }, ELECTION_TIMEOUT_MS);
  return lost.length === 0;
}

function missingRecords(
  { self, metadata, broker }: OpenNode,
  highWatermarks: ReadonlyMap<number, number>,
): string | undefined {
  const partitions = metadata.image.topicByName(RECORD_TOPIC)?.partitions ?? [];
  for (const { partition, leader, replicas, addingReplicas } of partitions) {
    if (leader === NO_LEADER || !replicas.includes(self) || addingReplicas.includes(self)) continue;
    const replica = broker?.replicas.partition(RECORD_TOPIC, partition);
    if (replica?.leaderError?.error === 'KAFKA_STORAGE_ERROR') continue;
    const [has, had] = [replica?.log.logEndOffset ?? 0, highWatermarks.get(partition) ?? 0];
    if (has < had) return `the records from ${has} to ${had} of partition ${partition}`;
  }
  return undefined;
}
