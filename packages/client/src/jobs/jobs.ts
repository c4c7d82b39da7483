// Reads the jobs of a queue, which is a topic and the share group with the same name. The matching records of
// the topics to which the group is bound are jobs, too.
import { inspect } from 'node:util';
import { deadLetterTopicName, TidemarkError } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { ListJobsRequest } from '@tidemark/messages';
import { HELD_DUE_MS } from '@tidemark/record';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { Wiring } from '../settings/client-settings.ts';
import {
  type DeadLetterAction,
  type DeadLetterPartition,
  type DeadLetterReference,
  MAX_LISTED_JOBS,
} from '../admin/dead-letters.ts';
import type { GroupCalls } from '../admin/groups.ts';
import {
  storedJobStates,
  type StoredJobState,
  type JobCounts,
  type JobLocation,
  type JobState,
  type StoredJob,
} from './job-types.ts';
import type { ScheduleCalls } from '../admin/schedules.ts';
import { toDeadJob, toDelayedJob, sizeOfJob, toUnfinishedJob, WIRE_JOB_STATES } from './stored-jobs.ts';
import type { TopicCalls } from '../admin/topics.ts';

export interface QueueStatus {
  readonly counts: JobCounts;
  /** The age of the oldest waiting job. Undefined if none waits. */
  readonly oldestWaitingAgeMs: number | undefined;
}

/**
 * The number of jobs in each state in one partition. `dead` counts only the jobs that are still in this
 * partition because the writing of their dead letters is paused.
 */
export interface PartitionJobCounts extends Readonly<Record<JobState, number>> {
  /** The number of parents that wait for their children. Absent if there are none. */
  readonly waitingChildren?: number;
  /** `waiting` may be too high. */
  readonly isUpperBound: boolean;
  readonly oldestWaitingTimestampMs?: number | undefined;
}

/**
 * A listed job, or just the position of its record. Without `topicId` and `leaderEpoch`, the reference means
 * whichever job is at that position now.
 */
export interface JobReference {
  readonly record: Omit<JobLocation, 'topicId'> & {
    readonly topicId?: string | undefined;
    readonly leaderEpoch?: number | undefined;
  };
}

export interface ListJobsOptions {
  /** Maximum number of jobs to return. Default: 100. */
  readonly limit?: number | undefined;
  /** The last job of the previous page. */
  readonly after?: JobReference | undefined;
  /** Soft limit on the size of the list, which can exceed it by about 1 MiB. Default: 32 MiB. */
  readonly maxBytes?: number | undefined;
}

interface Page {
  readonly jobs: readonly StoredJob[];
  /** The offset at which the next page begins. Undefined at the end of the partition. */
  readonly nextOffset: number | undefined;
}

const MAX_LIST_BYTES = 32 * 1024 * 1024;
const COUNT_ATTEMPTS = 3;

/** The parts of `Admin` that the calls for jobs use. */
export interface JobAdmin {
  readonly topics: TopicCalls;
  readonly groups: GroupCalls;
  readonly namespaces: { readonly current: string | undefined };
  readonly schedules: ScheduleCalls;
}

export class Jobs {
  readonly #admin: JobAdmin;
  readonly #calls: LeaderCalls;
  readonly #wiring: Wiring;
  readonly #timeoutMs: number;

  constructor(admin: JobAdmin, calls: LeaderCalls, wiring: Wiring, timeoutMs: number) {
    this.#admin = admin;
    this.#calls = calls;
    this.#wiring = wiring;
    this.#timeoutMs = timeoutMs;
  }

  async status(queue: string): Promise<QueueStatus> {
    const [partitions, deadLetters] = await Promise.all([
      this.#jobPartitions(queue),
      this.#admin.groups.deadLetterPartitions(queue, deadLetterTopicName(queue)),
    ]);
    const countDead = () =>
      Promise.all(deadLetters.map((each) => this.#admin.groups.listDeadLetters(each, { maxCount: 0 })));
    let before = await countDead();
    for (let attempt = 1; ; attempt++) {
      const found = await Promise.all(partitions.map((each) => this.countIn(queue, each)));
      // Jobs and dead letters are counted by separate requests, so a job that dies or is resent in between
      // could be counted twice or not at all. Count again if the dead-letter topic has changed meanwhile.
      const after = await countDead();
      const isStable = after.every(({ endOffset }, at) => endOffset === before[at]!.endOffset);
      before = after;
      if (!isStable && attempt < COUNT_ATTEMPTS) continue;
      const sum = (state: JobState | 'waitingChildren'): number =>
        found.reduce((total, each) => total + (each[state] ?? 0), 0);
      const counts = {
        waiting: sum('waiting'),
        delayed: sum('delayed'),
        active: sum('active'),
        retrying: sum('retrying'),
        dead: after.reduce((total, { openCount }) => total + openCount, sum('dead')),
        ...(sum('waitingChildren') > 0 && { waitingChildren: sum('waitingChildren') }),
      };
      const oldestMs = Math.min(...found.map((each) => each.oldestWaitingTimestampMs ?? Infinity));
      const isCountedOnce = isStable || counts.waiting + counts.active + counts.retrying === 0;
      const isExact = isCountedOnce && [...found, ...after].every(({ isUpperBound }) => !isUpperBound);
      return {
        counts: isExact ? counts : { ...counts, isUpperBound: true },
        oldestWaitingAgeMs:
          oldestMs === Infinity ? undefined : Math.max(0, this.#wiring.clock.wallMs() - oldestMs),
      };
    }
  }

  async list(queue: string, state: StoredJobState, options: ListJobsOptions): Promise<StoredJob[]> {
    requireJobState(state);
    // Dead jobs are also searched in the queue's own partitions, where they stay while the writing of dead
    // letters is paused.
    const partitions = [
      ...(state === 'dead'
        ? await this.#admin.groups.deadLetterPartitions(queue, deadLetterTopicName(queue))
        : []),
      ...(await (state === 'waiting-children' ? this.#partitions(queue) : this.#jobPartitions(queue))),
    ];
    return this.listIn(queue, state, partitions, options);
  }

  async listIn(
    queue: string,
    state: StoredJobState,
    partitions: readonly (DeadLetterPartition | TopicPartition)[],
    { limit = 100, after, maxBytes = MAX_LIST_BYTES }: ListJobsOptions,
  ): Promise<StoredJob[]> {
    const last = after && locationOf(after, 'after');
    const first = last
      ? partitions.findIndex(({ topic, partition }) => topic === last.topic && partition === last.partition)
      : 0;
    if (first < 0)
      throw new TidemarkError('INVALID_REQUEST', `after is not from a list of the ${state} jobs of ${queue}`);
    const jobs: StoredJob[] = [];
    let sizeBytes = 0;
    for (const [at, partition] of partitions.slice(first).entries()) {
      let offset: number | undefined = last && at === 0 ? last.offset + 1 : 0;
      while (offset !== undefined && jobs.length < limit && sizeBytes < maxBytes) {
        const page = await this.#page(
          queue,
          state,
          partition,
          offset,
          Math.min(MAX_LISTED_JOBS, limit - jobs.length),
        );
        jobs.push(...page.jobs);
        sizeBytes = page.jobs.reduce((sum, job) => sum + sizeOfJob(job), sizeBytes);
        offset = page.nextOffset;
      }
    }
    return this.#withWorkers(queue, jobs);
  }

  async get(queue: string, job: JobReference): Promise<StoredJob | undefined> {
    const { topic, topicId = '', partition, offset, leaderEpoch } = locationOf(job, 'the job');
    const { jobs } = await ((await this.#hasJobsIn(queue, topic))
      ? this.#unfinished(queue, {
          topic,
          topicId,
          partition,
          fromOffset: offset,
          endOffset: offset + 1,
          maxCount: 1,
        })
      : this.#dead({ groupId: queue, topic, topicId, partition }, offset, 1));
    return (await this.#withWorkers(queue, jobs)).find(
      ({ record }) => record.offset === offset && record.leaderEpoch === (leaderEpoch ?? record.leaderEpoch),
    );
  }

  async close(queue: string, action: 'discard' | 'resend', jobs: readonly JobReference[]): Promise<number> {
    const letters = jobs.map((job) => {
      const { topic, topicId, partition, offset, leaderEpoch } = locationOf(job, 'the job');
      if (topic === deadLetterTopicName(queue)) return { topic, topicId, partition, offset, leaderEpoch };
      const text = `${topic}:${partition}:${offset} is not in the dead-letter topic of ${queue}: the job is not dead, or its dead letter is paused`;
      throw new TidemarkError('INVALID_REQUEST', text);
    });
    return await this.#closeDead(queue, action, letters);
  }

  closeAll(queue: string, action: 'discard' | 'resend'): Promise<number> {
    return this.#closeDead(queue, action, 'all');
  }

  async #closeDead(
    queue: string,
    verb: 'discard' | 'resend',
    records: 'all' | readonly DeadLetterReference[],
  ): Promise<number> {
    const action: DeadLetterAction = verb === 'resend' ? { mode: 'copy', topic: queue } : { mode: 'discard' };
    const options = { deadLetterTopic: deadLetterTopicName(queue) };
    return (await this.#admin.groups.closeDeadLetters(queue, action, records, options)).count;
  }

  async countIn(groupId: string, { topic, partition }: TopicPartition): Promise<PartitionJobCounts> {
    const request = { groupId, topic, partition };
    const { waitingChildren, postponed, ...counts } = await this.#calls.callOne(
      request,
      (channel, timeoutMs) => channel.unary(logService.CountJobs, request, { timeoutMs }),
      this.#timeoutMs,
    );
    // The scheduled records of a bound topic are not counted as jobs, because bindings apply to a record only
    // when it is due.
    return topic === groupId
      ? { ...counts, delayed: counts.delayed + postponed, ...(waitingChildren > 0 && { waitingChildren }) }
      : { ...counts, delayed: postponed };
  }

  async #page(
    queue: string,
    state: StoredJobState,
    partition: DeadLetterPartition | TopicPartition,
    fromOffset: number,
    maxCount: number,
  ): Promise<Page> {
    if (state === 'waiting-children') return this.#scheduled(state, partition, fromOffset, maxCount);
    if ('groupId' in partition) return this.#dead(partition, fromOffset, maxCount);
    const page = await this.#unfinished(queue, {
      ...partition,
      state: WIRE_JOB_STATES[state],
      fromOffset,
      maxCount,
    });
    // Delayed jobs are either postponed by a worker or scheduled records. Scheduled records count only in the
    // queue's own topic, because bindings apply to a record only when it is due.
    if (state !== 'delayed' || partition.topic !== queue) return page;
    return mergePages([page, await this.#scheduled(state, partition, fromOffset, maxCount)], maxCount);
  }

  async #unfinished(groupId: string, range: ListJobsRequest & TopicPartition): Promise<Page> {
    const { topic, partition } = range;
    const { topicId, jobs, nextOffset } = await this.#calls.callOne(
      range,
      (channel, timeoutMs) => channel.unary(logService.ListJobs, { ...range, groupId }, { timeoutMs }),
      this.#timeoutMs,
    );
    const nowMs = this.#wiring.clock.wallMs();
    return {
      jobs: jobs.map((job) =>
        toUnfinishedJob(
          { groupId, namespace: this.#admin.namespaces.current, topic, topicId, partition },
          job,
          nowMs,
        ),
      ),
      nextOffset,
    };
  }

  async #scheduled(
    state: StoredJobState,
    partition: TopicPartition,
    fromOffset: number,
    maxCount: number,
  ): Promise<Page> {
    const { jobs: all, nextOffset } = await this.#delayed(partition, fromOffset, maxCount);
    const jobs = all.filter((job) => job.state === state);
    if (jobs.length > 0 || nextOffset === undefined) return { jobs, nextOffset };
    // Delayed jobs and waiting parents are both scheduled records, and this page had none of the requested
    // kind. Skip ahead to the next match with a cheaper listing that omits the contents.
    const next = await this.#admin.schedules.list(partition, {
      fromOffset: nextOffset,
      maxCount: MAX_LISTED_JOBS,
    });
    const first = next.find(
      ({ deliverAtMs }) => (deliverAtMs === HELD_DUE_MS) === (state === 'waiting-children'),
    );
    return { jobs, nextOffset: first?.offset ?? (next.length === 0 ? undefined : next.at(-1)!.offset + 1) };
  }

  async #delayed(partition: TopicPartition, fromOffset: number, maxCount: number): Promise<Page> {
    const listed = await this.#admin.schedules.list(partition, {
      fromOffset,
      maxCount,
      includeContent: true,
    });
    const jobs: StoredJob[] = [];
    for (const record of listed) {
      if (record.content === undefined) return { jobs, nextOffset: record.offset };
      jobs.push(toDelayedJob(record, record.content, record.deliverAtMs));
    }
    return { jobs, nextOffset: listed.length === 0 ? undefined : listed.at(-1)!.offset + 1 };
  }

  async #dead(letters: DeadLetterPartition, fromOffset: number, maxCount: number): Promise<Page> {
    const options = { fromOffset, maxCount, includeContent: true };
    const { topicId, offsets, records } = await this.#admin.groups.listDeadLetters(letters, options);
    const nowMs = this.#wiring.clock.wallMs();
    const last = records.at(-1)?.offset ?? offsets.at(-1);
    return {
      jobs: records.map((record) =>
        toDeadJob({ ...letters, namespace: this.#admin.namespaces.current, topicId }, record, nowMs),
      ),
      nextOffset: last === undefined ? undefined : last + 1,
    };
  }

  async #withWorkers(queue: string, jobs: readonly StoredJob[]): Promise<StoredJob[]> {
    if (jobs.every(({ worker }) => worker === undefined)) return [...jobs];
    const { members } = await this.#admin.groups.describe(queue);
    const workers = new Map(
      members.map(({ memberId, clientId, clientHost: host }) => [memberId, { memberId, clientId, host }]),
    );
    return jobs.map((job) => ({ ...job, worker: workers.get(job.worker?.memberId ?? '') ?? job.worker }));
  }

  /**
   * Returns the other topics to which the queue is bound. This includes topics whose last binding was
   * removed, because their earlier records remain jobs.
   */
  async #boundTopics(queue: string): Promise<readonly string[]> {
    const bound = await this.#admin.groups.listBindings({ groupId: queue });
    return bound
      .map(({ topic }) => topic)
      .filter((topic) => topic !== queue)
      .sort();
  }

  async #hasJobsIn(queue: string, topic: string): Promise<boolean> {
    return topic === queue || (await this.#boundTopics(queue)).includes(topic);
  }

  async #jobPartitions(queue: string): Promise<readonly TopicPartition[]> {
    const topics = [queue, ...(await this.#boundTopics(queue))];
    return (await Promise.all(topics.map((topic) => this.#partitions(topic)))).flat();
  }

  async #partitions(topic: string): Promise<readonly TopicPartition[]> {
    const [described] = await this.#admin.topics.describeMany([topic]);
    // The broker that has responded may not know a new topic yet.
    const { partitions } =
      described!.error === undefined
        ? described!
        : await this.#wiring.metadata.waitForPartition({ topic, partition: 0 }, this.#timeoutMs);
    return partitions.map((_, partition) => ({ topic, partition }));
  }
}

/**
 * Merges pages that begin at the same offset. The result ends at the lowest `nextOffset` of the pages, so
 * that paging skips no job.
 */
function mergePages(pages: readonly Page[], maxCount: number): Page {
  const all = pages.flatMap(({ jobs }) => jobs).sort((one, other) => one.record.offset - other.record.offset);
  const end = Math.min(
    all[maxCount]?.record.offset ?? Infinity,
    ...pages.map(({ nextOffset = Infinity }) => nextOffset),
  );
  return {
    jobs: all.filter(({ record }) => record.offset < end),
    nextOffset: end === Infinity ? undefined : end,
  };
}

/**
 * Throws INVALID_REQUEST for an unknown state. `others` are further states to suggest in the error message.
 */
export function requireJobState(state: StoredJobState, ...others: readonly string[]): void {
  if (storedJobStates.includes(state)) return;
  throw new TidemarkError(
    'INVALID_REQUEST',
    `the state is ${inspect(state)}; use one of ${[...storedJobStates, ...others].join(', ')}`,
  );
}

/**
 * Returns `job.record`, or throws INVALID_REQUEST if it is malformed. JavaScript callers may pass anything,
 * such as the ID of a job.
 */
function locationOf(job: JobReference, name: string): JobReference['record'] {
  const record = (job as Partial<JobReference> | null | undefined)?.record;
  if (
    typeof record?.topic === 'string' &&
    Number.isInteger(record.partition) &&
    Number.isInteger(record.offset)
  )
    return record;
  throw new TidemarkError(
    'INVALID_REQUEST',
    `${name} is ${inspect(job, { depth: 0 })}; pass a job that list() has returned`,
  );
}
