// Ends some runs, after everything has healed. A minority of the clocks jumps by a month, and those nodes
// restart. No node may use a wrong time, expire a record or deliver one early, and the leaders must move to
// right clocks. While all clocks differ, nothing may expire at all.

import { NO_LIMIT } from '@tidemark/config';
import { MAX_CLOCK_OFFSET_MS } from '@tidemark/controller';
import { encodeUtf8, type BrokerId, type PartitionIndex, type TopicName } from '@tidemark/core';
import { BatchBuilder, type RecordHeader } from '@tidemark/record';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { waitUntilAllBrokersServe } from './reachability-trial.ts';

const TOPIC = 'wrong-clock' as TopicName;
const PARTITION = 0 as PartitionIndex;
const DAY_MS = 86_400_000;
const MONTH_MS = 30 * DAY_MS;
const STEP_TIMEOUT_MS = 15_000;
/** Time for a comparison of the clocks to end, and for its result to reach all nodes. */
const SETTLE_MS = 3_000;
const SLICE_MS = 50;

export class WrongClockTrial {
  readonly #world: SimWorld;
  /** Begins with the first leader of the topic. */
  readonly #hosts: readonly SimHost[];
  /** The end of the log while its delayed record waits. Undefined until that is written. */
  #endOffset: number | undefined;

  constructor(world: SimWorld, prng: SimPrng) {
    this.#world = world;
    const first = prng.below(world.hosts.length);
    this.#hosts = [...world.hosts.slice(first), ...world.hosts.slice(0, first)];
  }

  async run(): Promise<void> {
    const hosts = this.#hosts;
    await this.#prepare();
    const wrong = hosts.slice(0, (hosts.length - 1) >> 1);
    for (const host of wrong) host.resetClock(MONTH_MS);
    await this.#until('a leader with a right clock', () => hosts.indexOf(this.#leader!) >= wrong.length);
    for (const aheadMs of [MONTH_MS, -MONTH_MS]) {
      for (const host of wrong) {
        host.end('kill');
        host.resetClock(aheadMs);
        host.start();
      }
      await this.#until('a restart', () => wrong.every(({ node }) => node?.serving !== undefined));
    }
    for (const [at, host] of hosts.entries()) host.resetClock((at - 1) * 2 * MONTH_MS);
    await this.#until('deletions to wait', async () => (await this.#countExpiring(0)) === 0);
    for (const host of hosts) host.resetClock();
    await this.#until('deletions to continue', async () => (await this.#countExpiring(0)) === hosts.length);
    await this.#until('all brokers to be trusted again', () => !this.#isAnyImpaired);
  }

  async #prepare(): Promise<void> {
    await this.#world.clock.advance(SETTLE_MS);
    await waitUntilAllBrokersServe(this.#world);
    await this.#until('a topic', () => this.#createTopic());
    const delay = { key: 'tidemark.delay.ms', value: encodeUtf8(`${DAY_MS}`) };
    await this.#until('a record', () => this.#write([]));
    await this.#until('a delayed record', () => this.#write([delay]));
    this.#endOffset = this.#leader && replicaOn(this.#leader)?.localLog.logEndOffset;
  }

  get #leader(): SimHost | undefined {
    const leader = this.#world.furthest()?.partitionsOf(TOPIC).at(PARTITION)?.leader;
    return this.#hosts.find(({ id }) => id === leader);
  }

  get #isAnyImpaired(): boolean {
    return this.#hosts.some(({ id, node }) =>
      node?.serving?.node.metadata.image
        .impairments(id as number as BrokerId)
        .some(({ kind }) => kind === 'clock'),
    );
  }

  /** The number of replicas from which retention would now remove records. */
  async #countExpiring(retentionMs: number): Promise<number> {
    const limits = { retentionMs, retentionBytes: NO_LIMIT };
    let count = 0;
    for (const host of this.#hosts) {
      const log = replicaOn(host)?.localLog;
      if (log === undefined) continue;
      const expired = log.expiredSegments(host.clusterWallMs(), log.logEndOffset, limits);
      if ((await this.#world.clock.settle(expired)).sizeBytes > 0) count += 1;
    }
    return count;
  }

  async #check(endOffset: number): Promise<void> {
    for (const host of this.#hosts.filter(({ node }) => node?.serving !== undefined)) {
      const errorMs = host.clusterWallMs() - this.#world.clock.wallMs();
      if (Math.abs(errorMs) > MAX_CLOCK_OFFSET_MS)
        this.#report(`node ${host.id} uses a time that is wrong by ${errorMs} ms`);
      if ((replicaOn(host)?.localLog.logEndOffset ?? 0) > endOffset)
        this.#report(`node ${host.id} has a record that is due in a day`);
    }
    if ((await this.#countExpiring(DAY_MS)) > 0) this.#report('a record has expired a day early');
  }

  async #createTopic(): Promise<boolean> {
    const metadata = this.#hosts[0]!.node?.serving?.node.metadata;
    if (metadata === undefined) return false;
    const assignments = [{ partition: PARTITION, replicas: this.#hosts.map(({ id }) => id) }];
    const topics = [
      { name: TOPIC, partitionCount: 0, replicationFactor: 0, assignments, configs: new Map() },
    ];
    await this.#world.clock.settle(
      metadata.submit({ type: 'createTopics', topics, validateOnly: false }, 1_000),
    );
    return this.#leader !== undefined;
  }

  async #write(headers: readonly RecordHeader[]): Promise<boolean> {
    const { clock } = this.#world;
    const builder = new BatchBuilder({ capacityBytes: 256 });
    builder.append(clock.wallMs(), null, encodeUtf8('x'), headers);
    const address = { topic: TOPIC, topicId: undefined, partition: PARTITION };
    const production = this.#leader?.node?.producePath?.produce({
      acks: 'all',
      timeoutMs: STEP_TIMEOUT_MS,
      partitions: [{ address, currentLeaderEpoch: undefined, bytes: builder.build() }],
    });
    return production !== undefined && (await clock.settle(production.outcomes))[0]!.failure === undefined;
  }

  async #until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + STEP_TIMEOUT_MS;
    while (violations.first === undefined) {
      if (this.#endOffset !== undefined) await this.#check(this.#endOffset);
      if (await isDone()) return;
      if (clock.monotonicMs() >= endMs) this.#report(`the run has waited ${STEP_TIMEOUT_MS} ms for ${what}`);
      await clock.advance(SLICE_MS);
    }
  }

  #report(what: string): void {
    this.#world.violations.report('wrong-clock', what);
  }
}

const replicaOn = ({ node }: SimHost) => node?.serving?.node.broker?.replicas.partition(TOPIC, PARTITION);
