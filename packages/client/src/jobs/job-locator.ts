// Asks the leaders of a queue where the job with an ID is. The lookups of one turn of the event loop share
// their requests.
import type { Clock } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { FindJobResultOutput } from '@tidemark/messages';
import { parseDerivedJobId } from '@tidemark/record';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import type { JobLocation } from './job-types.ts';
import type { JobAdmin } from './jobs.ts';

export interface LocatedJob extends JobLocation {
  /** The job is a scheduled record. It gets another offset when it is due. */
  readonly isDelayed: boolean;
  /** The job was completed or cancelled, or has become a dead letter. */
  readonly isFinished: boolean;
}

interface Lookups {
  readonly ids: string[];
  readonly results: Promise<readonly FindJobResultOutput[]>;
}

/** Maximum number of job IDs in one FindJobs request. */
const MAX_IDS = 1_000;

export class JobLocator {
  readonly #context: AdminContext;
  readonly #admin: JobAdmin;
  readonly #clock: Clock;
  readonly #next = new Map<string, Lookups>();

  constructor(context: AdminContext, admin: JobAdmin) {
    this.#context = context;
    this.#admin = admin;
    this.#clock = context.wiring.clock;
  }

  /**
   * Returns the location of the job with this ID. If several records have the ID, an unfinished job takes
   * precedence over a finished one.
   */
  async locate(queue: string, id: string): Promise<LocatedJob | undefined> {
    const derived = parseDerivedJobId(id);
    if (derived === undefined) return this.#ask(queue, { topic: queue, partition: 0 }, id);
    const { wiring, settings } = this.#context;
    const known = await wiring.metadata.waitForTopic(queue, settings.apiTimeoutMs);
    const isKnown = known.id.startsWith(derived.topicTag) && derived.partition < known.partitions.length;
    const first = isKnown
      ? await this.#ask(queue, { topic: queue, partition: derived.partition }, id)
      : undefined;
    if (first?.isFinished === false) return first;
    // The job may be from a bound topic, or have been resent to another partition.
    const bound = isKnown ? [] : await this.#admin.groups.listBindings({ groupId: queue });
    const names = [...new Set([queue, ...bound.map(({ topic }) => topic)])];
    const topics = await this.#admin.topics.describeMany(names);
    const others = topics.flatMap(({ name: topic, topicId, partitions }) =>
      partitions
        .filter(({ partition }) =>
          topic === queue
            ? !isKnown || partition !== derived.partition
            : topicId.startsWith(derived.topicTag) && partition === derived.partition,
        )
        .map(({ partition }) => ({ topic, partition })),
    );
    const found = [first, ...(await Promise.all(others.map((each) => this.#ask(queue, each, id))))];
    return found.find((job) => job?.isFinished === false) ?? found.find((job) => job !== undefined);
  }

  async #ask(queue: string, target: TopicPartition, id: string): Promise<LocatedJob | undefined> {
    const key = `${queue} ${target.topic} ${target.partition}`;
    let lookups = this.#next.get(key);
    if (lookups === undefined || lookups.ids.length >= MAX_IDS) {
      const ids: string[] = [];
      const turnEnd = new Promise<void>((resolve) => void this.#clock.setTimer(0, resolve));
      const results = turnEnd.then(() => {
        if (this.#next.get(key)?.ids === ids) this.#next.delete(key);
        return this.#send(queue, target, ids);
      });
      this.#next.set(key, (lookups = { ids, results }));
    }
    const at = lookups.ids.push(id) - 1;
    const { topicId, job } = (await lookups.results)[at]!;
    if (job === null) return undefined;
    const { partition, offset, delayed: isDelayed, finished: isFinished } = job;
    return { topic: target.topic, topicId, partition, offset, isDelayed, isFinished };
  }

  async #send(queue: string, target: TopicPartition, ids: readonly string[]) {
    const { leaders, settings } = this.#context;
    const jobs = ids.map((id) => ({ ...target, queue, id }));
    const response = await leaders.callOne(
      target,
      async (channel, timeoutMs) => {
        const { results } = await channel.unary(logService.FindJobs, { jobs }, { timeoutMs });
        return { results, error: results.find(({ error }) => error !== null)?.error ?? null };
      },
      settings.apiTimeoutMs,
    );
    return response.results;
  }
}
