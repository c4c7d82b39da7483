// The jobs of each share group in the partitions that this broker leads, for metrics.
//
// Contract: a scrape waits for at most `WAIT_MS`, and otherwise gets the previous counts. A partition that
// cannot be counted is left out.

import { withTimeout } from '@tidemark/async';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { isFailure, type BrokerId, type Clock, type PartitionIndex } from '@tidemark/core';
import type { PartitionAddress } from '@tidemark/replica';
import type { DeadLetterIndexes } from '../dead-letters/dead-letter-indexes.ts';
import type { SharePartitions } from '../share-partition/share-partitions.ts';
import type { JobQueries } from './job-queries.ts';

export interface JobMetricsOptions {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly sharePartitions: Pick<SharePartitions, 'served'>;
  readonly queries: JobQueries;
  readonly deadLetters: DeadLetterIndexes;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

export interface GroupJobCounts {
  waiting: number;
  delayed: number;
  waitingChildren: number;
  active: number;
  blocked: number;
  retrying: number;
  dead: number;
  /** The timestamp of the oldest waiting job. Infinity if there is none. */
  oldestWaitingMs: number;
}

export interface GroupPartition {
  readonly groupId: string;
  readonly address: PartitionAddress;
}

const WAIT_MS = 1_000;
/** How long one scrape reads the log of a partition. */
const READ_MS = 200;
const PARALLEL = 8;
/** Maximum number of groups with job metrics. Further groups are omitted. */
const MAX_GROUPS = 1_000;

export class JobMetrics {
  readonly #options: JobMetricsOptions;
  #latest: ReadonlyMap<string, GroupJobCounts> = new Map();
  #counting: Promise<void> | undefined;

  constructor(options: JobMetricsOptions) {
    this.#options = options;
  }

  async byGroup(): Promise<ReadonlyMap<string, Readonly<GroupJobCounts>>> {
    const { clock, onFatal } = this.#options;
    const counting = (this.#counting ??= this.#count()
      .catch(onFatal)
      .finally(() => (this.#counting = undefined)));
    await withTimeout(
      clock,
      WAIT_MS,
      () => counting,
      () => undefined,
    );
    return this.#latest;
  }

  async #count(): Promise<void> {
    const { clock, queries, deadLetters } = this.#options;
    const groups = new Map<string, GroupJobCounts>();
    const tasks: (() => Promise<void>)[] = [];
    const plan = (
      groupId: string,
      count: (sum: GroupJobCounts, deadlineMs: number) => Promise<void>,
    ): void => {
      if (groups.size >= MAX_GROUPS && !groups.has(groupId)) return;
      const sum = groups.get(groupId) ?? noJobs();
      groups.set(groupId, sum);
      tasks.push(() => count(sum, clock.monotonicMs() + READ_MS));
    };
    for (const { groupId, address } of this.queuePartitions()) {
      plan(groupId, async (sum, deadlineMs) => {
        const jobs = await queries.count(groupId, address, deadlineMs);
        if (isFailure(jobs)) return;
        for (const state of ['waiting', 'delayed', 'waitingChildren', 'active', 'retrying', 'dead'] as const)
          sum[state] += jobs[state];
        sum.delayed += jobs.postponed;
        sum.blocked += jobs.blocked;
        sum.oldestWaitingMs = Math.min(sum.oldestWaitingMs, jobs.oldestWaitingMs ?? Infinity);
      });
    }
    for (const { groupId, address } of this.#deadLetterPartitions()) {
      plan(groupId, async (sum, deadlineMs) => {
        const index = deadLetters.find(groupId, address);
        const query = { fromOffset: 0, maxCount: 0, withContent: false, deadlineMs };
        const page = isFailure(index) ? index : await index.list(query);
        if (!isFailure(page)) sum.dead += page.count;
      });
    }
    const work = async (): Promise<void> => {
      while (tasks.length > 0) await tasks.pop()!();
    };
    await Promise.all(Array.from({ length: PARALLEL }, work));
    this.#latest = groups;
  }

  /**
   * Yields the led partitions of all queues, even if no worker has started yet, and all other share
   * partitions that are loaded.
   */
  *queuePartitions(): Generator<GroupPartition> {
    const image = this.#options.image();
    for (const { name } of image.queues()) yield* this.#led(name, image.topicByName(name)!);
    for (const each of this.#options.sharePartitions.served()) {
      if (each.groupId !== each.address.topic || image.queue(each.groupId) === undefined) yield each;
    }
  }

  *#deadLetterPartitions(): Generator<GroupPartition> {
    const image = this.#options.image();
    for (const groupId of [...image.configuredGroups(), ...[...image.queues()].map(({ name }) => name)]) {
      const topic = image.topicByName(this.#options.deadLetters.deadLetterTopic(groupId));
      if (topic !== undefined) yield* this.#led(groupId, topic);
    }
  }

  *#led(groupId: string, { name, id, partitions }: TopicImage): Generator<GroupPartition> {
    for (const [index, { leader }] of partitions.entries()) {
      if (leader !== this.#options.self) continue;
      yield { groupId, address: { topic: name, topicId: id, partition: index as PartitionIndex } };
    }
  }
}

const noJobs = (): GroupJobCounts => ({
  waiting: 0,
  delayed: 0,
  waitingChildren: 0,
  active: 0,
  blocked: 0,
  retrying: 0,
  dead: 0,
  oldestWaitingMs: Infinity,
});
