// What the trials of clocks share: topics with a replica on every host, and waiting under constant checks.

import { encodeUtf8, type PartitionIndex, type TopicName } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { BatchBuilder, type RecordHeader } from '@tidemark/record';
import type { CheckerName } from '../checkers/violations.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';

export const DAY_MS = 86_400_000;
export const MONTH_MS = 30 * DAY_MS;
/** Time for a comparison of the clocks to end, and for its result to reach all nodes. */
export const SETTLE_MS = 3_000;
const STEP_TIMEOUT_MS = 15_000;
const SLICE_MS = 50;
const PARTITION = 0 as PartitionIndex;

export abstract class ClockTrial {
  protected readonly world: SimWorld;
  /** Begins with the first leader of the topics. */
  protected readonly hosts: readonly SimHost[];
  readonly #checker: CheckerName;

  protected constructor(world: SimWorld, firstHost: number, checker: CheckerName) {
    this.world = world;
    this.hosts = [...world.hosts.slice(firstHost), ...world.hosts.slice(0, firstHost)];
    this.#checker = checker;
  }

  /** Reports what must never happen. */
  protected abstract check(): void | Promise<void>;

  protected async until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, violations } = this.world;
    const endMs = clock.monotonicMs() + STEP_TIMEOUT_MS;
    while (violations.first === undefined) {
      await this.check();
      if (await isDone()) return;
      if (clock.monotonicMs() >= endMs) this.report(`the run has waited ${STEP_TIMEOUT_MS} ms for ${what}`);
      await clock.advance(SLICE_MS);
    }
  }

  protected report(what: string): void {
    this.world.violations.report(this.#checker, what);
  }

  protected leaderOf(topic: TopicName): SimHost | undefined {
    const leader = this.world.furthest()?.partitionsOf(topic).at(PARTITION)?.leader;
    return this.hosts.find(({ id }) => id === leader);
  }

  protected logOn({ node }: SimHost, topic: TopicName): PartitionLog | undefined {
    return node?.serving?.node.broker?.replicas.partition(topic, PARTITION)?.localLog;
  }

  protected createTopic(name: TopicName, configs = new Map<string, string>()): Promise<void> {
    const assignments = [{ partition: PARTITION, replicas: this.hosts.map(({ id }) => id) }];
    const topics = [{ name, partitionCount: 0, replicationFactor: 0, assignments, configs }];
    return this.until('a topic', async () => {
      const metadata = this.hosts[0]!.node?.serving?.node.metadata;
      if (metadata === undefined) return false;
      await this.world.clock.settle(
        metadata.submit({ type: 'createTopics', topics, validateOnly: false }, 1_000),
      );
      return this.leaderOf(name) !== undefined;
    });
  }

  /** Writes a record whose timestamp is `aheadMs` after the real time. */
  protected write(topic: TopicName, headers: readonly RecordHeader[] = [], aheadMs = 0): Promise<void> {
    const { clock } = this.world;
    return this.until('a record', async () => {
      const builder = new BatchBuilder({ capacityBytes: 256 });
      builder.append(clock.wallMs() + aheadMs, null, encodeUtf8('x'), headers);
      const address = { topic, topicId: undefined, partition: PARTITION };
      const production = this.leaderOf(topic)?.node?.producePath?.produce({
        acks: 'all',
        timeoutMs: STEP_TIMEOUT_MS,
        partitions: [{ address, currentLeaderEpoch: undefined, bytes: builder.build() }],
      });
      return production !== undefined && (await clock.settle(production.outcomes))[0]!.failure === undefined;
    });
  }
}
