// Ends some runs, after everything has healed. The link to one follower becomes so slow that a batch takes
// longer than the timeout of a fetch session. The follower gets one batch while it is in sync, and later a
// backlog. Both must cross the link only once, and the backlog must not delay another partition. Finally,
// the follower sets the pace of a producer, and must leave the ISR.

import type { BrokerId, PartitionIndex, TopicName } from '@tidemark/core';
import type { ReplicationSettings } from '@tidemark/replica';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { batchOf } from '../loads/record-batch.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { waitUntilAllBrokersServe } from './reachability-trial.ts';

export const SLOW_LINK_TOPIC = 'slow-link' as TopicName;
const LARGE = 0 as PartitionIndex;
const SMALL = 1 as PartitionIndex;
const BATCH_BYTES = 60_000;
const BACKLOG_BATCHES = 4;
const MAX_OVERHEAD = 1.2;
/** A batch takes longer than this on every link of the trial. */
const MAX_WRITE_MS = 600;
/** At this speed, a batch takes 1.3 s. Three of them take longer than every `replica.lag.time.max.ms`. */
const PACING_BYTES_PER_MS = 45;
const PACED_BATCHES = 3;
const STEP_TIMEOUT_MS = 15_000;
const SLICE_MS = 100;

export async function runSlowLinkTrial(
  world: SimWorld,
  prng: SimPrng,
  { windowBytes }: Pick<ReplicationSettings, 'windowBytes'>,
): Promise<void> {
  // A session whose heartbeats were lost in the last faults can still expire.
  await world.clock.advance(1_000);
  await waitUntilAllBrokersServe(world);
  if (world.violations.first !== undefined) return;
  const first = prng.below(world.hosts.length);
  // The first host must lead, and a broker that has kept crashing leads only as the last resort.
  const { image } = world.furthest()!.serving!.node.metadata;
  const unfitness = ({ id }: SimHost): number => image.impairments(id as number as BrokerId).length;
  const hosts = [0, 1, 2]
    .map((at) => world.hosts[(first + at) % world.hosts.length]!)
    .sort((one, other) => unfitness(one) - unfitness(other));
  // A batch that fills the follower's window does delay the other partitions.
  const maxWriteMs = windowBytes > 2 * BATCH_BYTES ? MAX_WRITE_MS : Infinity;
  await new SlowLinkTrial(world, hosts, 60 + prng.below(30)).run(maxWriteMs);
}

class SlowLinkTrial {
  readonly #world: SimWorld;
  readonly #replicas: readonly number[];
  readonly #leader: SimHost;
  readonly #follower: SimHost;
  readonly #bytesPerMs: number;

  constructor(world: SimWorld, hosts: readonly SimHost[], bytesPerMs: number) {
    this.#world = world;
    this.#replicas = hosts.map(({ id }) => id);
    this.#leader = hosts[0]!;
    this.#follower = hosts[1]!;
    this.#bytesPerMs = bytesPerMs;
  }

  async run(maxWriteMs: number): Promise<void> {
    const { clock, network } = this.#world;
    await this.#until('a topic', () => this.#createTopic());
    await this.#until('a first write', () => clock.settle(this.#write(SMALL, 1)));
    void this.#write(LARGE, BATCH_BYTES);
    await this.#transfer(1, Infinity);
    network.setLink(this.#leader.id, this.#follower.id, { lostLane: 'bulk' });
    for (let count = 0; count < BACKLOG_BATCHES; count++) void this.#write(LARGE, BATCH_BYTES);
    await this.#until('the follower to fall behind', () => !this.#isInSync);
    await this.#transfer(BACKLOG_BATCHES, maxWriteMs);
    await this.#setPace();
    network.heal();
  }

  async #setPace(): Promise<void> {
    const { clock, network, violations } = this.#world;
    network.setLink(this.#leader.id, this.#follower.id, { bytesPerMs: PACING_BYTES_PER_MS });
    for (let count = 0; count < PACED_BATCHES && this.#isInSync; count++)
      await clock.settle(this.#write(LARGE, BATCH_BYTES));
    if (this.#isInSync) violations.report('slow-link', 'a follower that delays every write stays in sync');
  }

  /** Lets the follower get the batches that it lacks over the slow link. */
  async #transfer(batches: number, maxWriteMs: number): Promise<void> {
    const { clock, network, violations } = this.#world;
    const link = [this.#leader.id, this.#follower.id] as const;
    const endOffset = this.#followerEndOffset + batches;
    const bytesBefore = network.sentBytes(...link, 'bulk');
    network.setLink(...link, { bytesPerMs: this.#bytesPerMs });
    // A session that has lost messages must be replaced first.
    await clock.advance(MAX_WRITE_MS);
    await this.#until('the follower to catch up', async () => {
      const startMs = clock.monotonicMs();
      await clock.settle(this.#write(SMALL, 1));
      const writeMs = Math.round(clock.monotonicMs() - startMs);
      if (writeMs > maxWriteMs)
        violations.report('slow-link', `a write has waited ${writeMs} ms for another partition`);
      return this.#followerEndOffset >= endOffset && this.#isInSync;
    });
    const sentBytes = network.sentBytes(...link, 'bulk') - bytesBefore;
    if (sentBytes > MAX_OVERHEAD * batches * BATCH_BYTES)
      violations.report(
        'slow-link',
        `a follower that lacked ${batches * BATCH_BYTES} bytes got ${sentBytes}`,
      );
  }

  get #isInSync(): boolean {
    return (
      this.#leader.node?.partitionsOf(SLOW_LINK_TOPIC).at(LARGE)?.isr.includes(this.#follower.id) === true
    );
  }

  get #followerEndOffset(): number {
    return this.#follower.node?.replicas?.partition(SLOW_LINK_TOPIC, LARGE)?.localLog.logEndOffset ?? 0;
  }

  async #createTopic(): Promise<boolean> {
    const metadata = this.#leader.node?.serving?.node.metadata;
    if (metadata === undefined) return false;
    const assignments = [LARGE, SMALL].map((partition) => ({ partition, replicas: this.#replicas }));
    const topics = [
      { name: SLOW_LINK_TOPIC, partitionCount: 0, replicationFactor: 0, assignments, configs: new Map() },
    ];
    await this.#world.clock.settle(
      metadata.submit({ type: 'createTopics', topics, validateOnly: false }, 1_000),
    );
    return this.#isInSync;
  }

  async #write(partition: PartitionIndex, valueBytes: number): Promise<boolean> {
    const address = { topic: SLOW_LINK_TOPIC, topicId: undefined, partition };
    const partitions = [
      { address, currentLeaderEpoch: undefined, bytes: batchOf(['x'.repeat(valueBytes)], {}) },
    ];
    const production = this.#leader.node?.producePath?.produce({
      acks: 'all',
      timeoutMs: STEP_TIMEOUT_MS,
      partitions,
    });
    return production !== undefined && (await production.outcomes)[0]!.failure === undefined;
  }

  async #until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + STEP_TIMEOUT_MS;
    while (violations.first === undefined && !(await isDone())) {
      if (clock.monotonicMs() >= endMs)
        violations.report('slow-link', `the run has waited ${STEP_TIMEOUT_MS} ms for ${what}`);
      await clock.advance(SLICE_MS);
    }
  }
}
