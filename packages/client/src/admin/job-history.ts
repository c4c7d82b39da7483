// Combines what the leader of a job knows with its events, and lists completed jobs.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { JobEventOutput, JobEventType } from '@tidemark/messages';
import { jobIdOf, parseDerivedJobId } from '@tidemark/record';
import {
  finalEventOf,
  firstPosition,
  isEventOf,
  positionOf,
  type JobEventLog,
  type JobPosition,
} from './job-event-log.ts';
import {
  dateOf,
  EVENT_TYPES,
  parseEventPosition,
  positionAfter,
  toJobFailure,
  type JobFailure,
  type JsonDecoder,
} from './job-events.ts';
import type { ChildJob, ChildrenSummary } from './flow-types.ts';
import type { FlowCalls, ResultDecoder } from './flows.ts';
import type { JobIds } from './job-ids.ts';
import type { JobLocation, StoredJob, StoredJobState } from './job-types.ts';
import type { JobAdmin } from './jobs.ts';
import { storedJob } from './stored-jobs.ts';

export interface JobLogLine {
  readonly attempt: number;
  readonly at: Date;
  readonly line: string;
}

/** A job that was completed, as its final event describes it. */
export interface CompletedJob<R = unknown> {
  readonly id: string;
  readonly state: 'completed';
  /** Undefined if the job has none. */
  readonly name: string | undefined;
  readonly result: R;
  readonly attempts: number;
  /** The `client.id` and the address of the worker, or else its member ID. */
  readonly completedBy: string;
  /** When the job was added, became due or was resent. */
  readonly addedAt: Date | undefined;
  /** When its last attempt began. Undefined if the leader has changed during that attempt. */
  readonly startedAt: Date | undefined;
  readonly finishedAt: Date;
  /** The position of its final event. */
  readonly position: string;
}

/** All that is known about a job. What comes from its events is limited by `keepFinished`. */
export interface JobDetails<R = unknown> extends Omit<StoredJob, 'state'> {
  /** `cancelled` includes jobs that were drained, and dead ones that were discarded. */
  readonly state: StoredJobState | 'completed' | 'cancelled';
  /** Undefined unless the job is completed. */
  readonly result: R | undefined;
  readonly completedBy: string | undefined;
  /** For a cancelled job: `cancelled`, `drained`, `discarded` or `replaced`. */
  readonly cancelReason: string | undefined;
  /** When the job was added, became due or was resent. Undefined for a delayed job. */
  readonly addedAt: Date | undefined;
  /** When the last attempt that has ended began. */
  readonly startedAt: Date | undefined;
  readonly finishedAt: Date | undefined;
  /** The last 100 failed attempts, the oldest first. A resent job begins with none. */
  readonly failures: readonly JobFailure[];
  /** What the latest attempt has reported last. */
  readonly progress: unknown;
  /** The last 100 lines, the oldest first. */
  readonly logs: readonly JobLogLine[];
  /** Only present for a parent in a flow. */
  readonly children?: ChildrenSummary;
}

export interface ListCompletedOptions {
  /** Default: 100. */
  readonly limit?: number | undefined;
  /** The last job of the previous page. */
  readonly after?: { readonly position: string } | undefined;
  /** The list ends at most about 1 MiB after this size. Default: 32 MiB. */
  readonly maxBytes?: number | undefined;
  /** Default: false. */
  readonly newestFirst?: boolean | undefined;
}

/** What has happened in a queue within one minute. */
export interface MinuteOfJobs {
  /** In ms since the Unix epoch. */
  readonly startMs: number;
  readonly completed: number;
  /** Failed attempts. */
  readonly failed: number;
  /** The counts may be too low: the minute is not over, or its events were deleted or are not read yet. */
  readonly isPartial: boolean;
}

const MAX_HISTORY = 100;
const MAX_PAGE = 1_000;
/** In offsets of the event log. */
const MAX_RANGE = 50_000;
const MAX_LIST_BYTES = 32 * 1024 * 1024;
/** A list is still useful without the last errors and the ages of parents. */
const LAST_EVENT_TIMEOUT_MS = 2_000;

export class JobHistory {
  readonly #log: JobEventLog;
  readonly #ids: JobIds;
  readonly #flows: FlowCalls;
  readonly #admin: JobAdmin;
  readonly #clock: Clock;
  readonly #decode: JsonDecoder;

  constructor(
    log: JobEventLog,
    ids: JobIds,
    flows: FlowCalls,
    admin: JobAdmin,
    clock: Clock,
    decode: JsonDecoder,
  ) {
    this.#clock = clock;
    this.#decode = decode;
    this.#log = log;
    this.#ids = ids;
    this.#flows = flows;
    this.#admin = admin;
  }

  async find(queue: string, id: string): Promise<JobDetails | undefined> {
    const job = await this.#find(queue, id);
    const children = job && (await this.#flows.summary(queue, job, this.#decode));
    return children === undefined ? job : { ...job!, ...(await this.#timesOfParent(queue, job!)), children };
  }

  /** See `QueueCalls.listChildren`. */
  async children(queue: string, id: string, decode: ResultDecoder = this.#decode): Promise<ChildJob[]> {
    const job = await this.#find(queue, id);
    if (job === undefined)
      throw new TidemarkError('RESOURCE_NOT_FOUND', `${queue} has no job with the ID ${JSON.stringify(id)}`);
    return this.#flows.requireChildren(queue, job, decode);
  }

  async #find(queue: string, id: string): Promise<JobDetails | undefined> {
    const history = async () => (await this.#log.last(queue, id, [], MAX_HISTORY)).events;
    // No other job can have a derived ID, and only a dead job can come back.
    const isDerived = parseDerivedJobId(id) !== undefined;
    const early = isDerived ? await history() : [];
    const hasEnded = hasEndedForGood(early);
    // The events come last, because a job has its final event before it counts as finished.
    const open = hasEnded ? undefined : await this.#ids.findUnfinished(queue, id);
    if (open !== undefined && open.state !== 'dead') return this.#details(open, open.record, await history());
    let events = hasEnded ? early : await history();
    if (!hasEndedForGood(events)) {
      // A job has its event before its dead letter, which is kept longer. One that is missing has just been resent or discarded.
      const origin =
        open?.record ?? (isDerived ? undefined : await this.#locationOf(queue, finalEventOf(events)));
      const job =
        (origin && (await this.#ids.awaitDeadLetter(queue, origin))) ??
        (await this.#ids.findDead(queue, id)) ??
        (await this.#ids.findUnfinished(queue, id));
      if (job !== undefined) return this.#details(job, firstPosition(queue, job.record), events);
      if (events.length > 0) events = await history();
    }
    const end = finalEventOf(events);
    return end && this.#details(await this.#finished(queue, end), positionOf(end), events, end);
  }

  async listCompleted(queue: string, options: ListCompletedOptions): Promise<CompletedJob[]> {
    const { limit = 100, after, maxBytes = MAX_LIST_BYTES } = options;
    const last = parseEventPosition((after as ListCompletedOptions['after'] | null)?.position);
    if (after !== undefined && last === undefined)
      throw new TidemarkError(
        'INVALID_REQUEST',
        `after is not from a list of the completed jobs of ${queue}`,
      );
    if (options.newestFirst === true)
      return this.#listNewest(queue, last && last.nextOffset - 1, limit, maxBytes);
    const jobs: CompletedJob[] = [];
    for (
      let [fromOffset, lastEpoch, sizeBytes] = [last?.nextOffset ?? 0, last?.lastEpoch, 0];
      jobs.length < limit && sizeBytes < maxBytes;
    ) {
      const maxCount = Math.min(MAX_PAGE, limit - jobs.length);
      const page = await this.#log.read(queue, {
        types: [EVENT_TYPES.completed],
        fromOffset,
        ...(lastEpoch !== undefined && { lastEpoch }),
        maxCount,
      });
      for (const event of page.events) {
        jobs.push(toCompletedJob(page.topicId, event, this.#decode));
        sizeBytes += 256 + event.value.length;
      }
      if (page.atEnd) break;
      [fromOffset, lastEpoch] = [page.nextOffset, page.lastEpoch];
    }
    return jobs;
  }

  async activity(queue: string): Promise<MinuteOfJobs[]> {
    return (await this.#log.read(queue, { activity: true })).minutes;
  }

  /** The log can only be read forwards, so this reads one range after the other towards its start. A range grows while it has few completed jobs. */
  async #listNewest(
    queue: string,
    beforeOffset: number | undefined,
    limit: number,
    maxBytes: number,
  ): Promise<CompletedJob[]> {
    const jobs: CompletedJob[] = [];
    let endOffset = beforeOffset ?? (await this.#log.read(queue, {})).nextOffset;
    for (
      let [length, sizeBytes] = [limit, 0];
      endOffset > 0 && jobs.length < limit && sizeBytes < maxBytes;
    ) {
      const firstOffset = Math.max(0, endOffset - Math.min(length, MAX_RANGE));
      const maxCount = Math.min(MAX_PAGE, limit);
      let found: { readonly topicId: string; readonly event: JobEventOutput }[] = [];
      let isAtStart = false;
      for (let fromOffset = firstOffset; fromOffset < endOffset;) {
        const { topicId, events, nextOffset, gap, atEnd } = await this.#log.read(queue, {
          types: [EVENT_TYPES.completed],
          fromOffset,
          maxCount,
        });
        const own = events.flatMap((event) => (event.offset < endOffset ? [{ topicId, event }] : []));
        found = [...found, ...own].slice(jobs.length - limit);
        isAtStart ||= gap;
        fromOffset = atEnd ? endOffset : nextOffset;
      }
      for (const { topicId, event } of found.toReversed()) {
        if (sizeBytes < maxBytes) jobs.push(toCompletedJob(topicId, event, this.#decode));
        sizeBytes += 256 + event.value.length;
      }
      if (2 * found.length < limit) length *= 4;
      endOffset = isAtStart ? 0 : firstOffset;
    }
    return jobs;
  }

  /** Adds the ages of waiting parents, and the errors that only an earlier leader has had in memory. */
  withEventData(queue: string, jobs: readonly StoredJob[]): Promise<StoredJob[]> {
    const completing = jobs.map(async (job) => {
      if (job.state === 'waiting-children')
        return { ...job, ageMs: (await this.#timesOfParent(queue, job))?.ageMs ?? 0 };
      const hasFailed = job.state === 'retrying' || (job.state === 'active' && job.attempts > 1);
      if (!hasFailed || job.lastError !== undefined) return job;
      return {
        ...job,
        lastError: (await this.#lastEvent(queue, job, EVENT_TYPES.failed))?.text || undefined,
      };
    });
    return Promise.all(completing);
  }

  /** A waiting parent is a scheduled record, which has no timestamp. Undefined for other jobs. */
  async #timesOfParent(queue: string, job: Pick<JobDetails, 'id' | 'record' | 'state'>) {
    if (job.state !== 'waiting-children') return undefined;
    const event = await this.#lastEvent(queue, job, 'JOB_EVENT_TYPE_PARENT');
    return (
      event && { addedAt: dateOf(event.addedMs), ageMs: Math.max(0, this.#clock.wallMs() - event.addedMs) }
    );
  }

  /** Also undefined if the event log does not respond. */
  async #lastEvent(queue: string, { id, record }: Pick<StoredJob, 'id' | 'record'>, type: JobEventType) {
    const page = await this.#log
      .last(queue, id, [type], 1, { timeoutMs: LAST_EVENT_TIMEOUT_MS })
      .catch((error: unknown) => {
        if (!(error instanceof TidemarkError)) throw error;
      });
    return page?.events.find((event) => isEventOf(event, record));
  }

  /** `end` is set if the job is known only from its events. */
  #details(
    job: StoredJob,
    position: JobPosition,
    all: readonly JobEventOutput[],
    end?: JobEventOutput,
  ): JobDetails {
    const events = all.filter((event) => isEventOf(event, position));
    const ofType = (type: keyof typeof EVENT_TYPES) =>
      events.filter((event) => event.type === EVENT_TYPES[type]);
    const failures = ofType('failed').map(toJobFailure);
    const completed = end?.type === EVENT_TYPES.completed ? end : undefined;
    const cancelled = end?.type === EVENT_TYPES.cancelled ? end : undefined;
    const final = end ?? (job.state === 'dead' ? ofType('dead')[0] : undefined);
    const progress = ofType('progress').find(({ attempt }) => attempt >= job.attempts);
    const isQueued =
      final === undefined && (job.isPostponed ?? ['waiting', 'active', 'retrying'].includes(job.state));
    // A time that is derived from the age is late by the duration of the calls.
    const addedMs =
      events.find((event) => event.addedMs > 0)?.addedMs ??
      (isQueued ? this.#clock.wallMs() - job.ageMs : undefined);
    return {
      ...job,
      // The event of a cancellation does not know the attempts.
      attempts: cancelled ? Math.max(...events.map(({ attempt }) => attempt)) : job.attempts,
      state: completed ? 'completed' : cancelled ? 'cancelled' : job.state,
      lastError: completed ? undefined : (job.lastError ?? (failures.at(-1)?.error || undefined)),
      result: completed && this.#decode(completed.value),
      completedBy: completed?.worker,
      cancelReason: cancelled?.reason,
      addedAt: dateOf(addedMs),
      startedAt: completed ? dateOf(completed.startedMs) : failures.at(-1)?.startedAt,
      finishedAt: dateOf(final?.timeMs),
      failures,
      progress: progress && this.#decode(progress.value),
      logs: ofType('log').map(({ attempt, timeMs, text }) => ({ attempt, at: new Date(timeMs), line: text })),
    };
  }

  /** Where the job of an event is. Undefined if its topic was deleted. */
  async #locationOf(queue: string, event: JobEventOutput | undefined): Promise<JobLocation | undefined> {
    if (event === undefined) return undefined;
    const { topics, groups } = this.#admin;
    const named = async (names: readonly string[]) =>
      (await topics.describeMany(names)).find((each) => each.topicId === event.topicId)?.name;
    const bound = async () =>
      named((await groups.listBindings({ groupId: queue })).map(({ topic }) => topic));
    const topic = (await named([queue])) ?? (await bound());
    return topic === undefined ? undefined : { topic, ...positionOf(event) };
  }

  /** The record of a finished job stays until the retention of its topic deletes it. */
  async #finished(queue: string, end: JobEventOutput): Promise<StoredJob> {
    const { topics, namespaces } = this.#admin;
    const { id, topicId, partition, jobOffset: offset, attempt: attempts } = end;
    const topic = (await this.#locationOf(queue, end))?.topic;
    const range = { partition, fromOffset: offset, endOffset: offset + 1, selectors: [] };
    const found =
      topic === undefined ? undefined : await topics.searchRecords({ topic, ...range }).catch(ifDeleted);
    const location = {
      groupId: queue,
      namespace: namespaces.current,
      topic: topic ?? queue,
      topicId,
      partition,
    };
    // After an unclean election, the event can have outlived its record, whose offset another job has now.
    const record = found?.records.find((each) => jobIdOf(each.headers, { topicId, ...each }) === id) ?? {
      offset,
      leaderEpoch: -1,
      headers: [],
    };
    return {
      ...storedJob('waiting', location, { ...record, timestampMs: end.timeMs }, this.#clock.wallMs()),
      id,
      name: end.name || undefined,
      attempts,
    };
  }
}

function ifDeleted(error: unknown): undefined {
  if (error instanceof TidemarkError && error.error === 'OFFSET_OUT_OF_RANGE') return undefined;
  throw error;
}

function toCompletedJob(topicId: string, event: JobEventOutput, decode: JsonDecoder): CompletedJob {
  return {
    id: event.id,
    state: 'completed',
    name: event.name || undefined,
    result: decode(event.value),
    attempts: event.attempt,
    completedBy: event.worker,
    addedAt: dateOf(event.addedMs),
    startedAt: dateOf(event.startedMs),
    finishedAt: new Date(event.timeMs),
    position: positionAfter(topicId, event),
  };
}

/** Whether the job is completed or cancelled. A dead job can still be resent. */
function hasEndedForGood(events: Parameters<typeof finalEventOf>[0]): boolean {
  const type = finalEventOf(events)?.type;
  return type !== undefined && type !== EVENT_TYPES.dead;
}
