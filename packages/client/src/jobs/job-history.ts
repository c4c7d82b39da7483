// Builds the details of a job from its state on the partition leader and from the queue's event log. Also
// lists completed jobs.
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
  /** The name of the job, or undefined if it was added without a name. */
  readonly name: string | undefined;
  readonly result: R;
  readonly attempts: number;
  /** The `client.id` and the address of the worker, or else its member ID. */
  readonly completedBy: string;
  /** When the job was added, became due or was resent. */
  readonly addedAt: Date | undefined;
  /** When the job's last attempt began. Undefined if the partition's leader changed during that attempt. */
  readonly startedAt: Date | undefined;
  readonly finishedAt: Date;
  /** The position of the job's `completed` event in the event log, used for paging. */
  readonly position: string;
}

/**
 * Everything that is known about a job. Fields that come from the event log, such as `result`, `failures` and
 * `logs`, are available only as long as `keepFinished` retains the events.
 */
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
  /** The start time of the most recent finished attempt. */
  readonly startedAt: Date | undefined;
  readonly finishedAt: Date | undefined;
  /** The last 100 failed attempts, the oldest first. A resent job begins with none. */
  readonly failures: readonly JobFailure[];
  /** The last progress that the job's latest attempt reported. */
  readonly progress: unknown;
  /** The last 100 lines, the oldest first. */
  readonly logs: readonly JobLogLine[];
  /** Only present for a parent in a flow. */
  readonly children?: ChildrenSummary;
}

export interface ListCompletedOptions {
  /** Maximum number of jobs to return. Default: 100. */
  readonly limit?: number | undefined;
  /** The last job of the previous page. */
  readonly after?: { readonly position: string } | undefined;
  /** Soft limit on the size of the list, which can exceed it by about 1 MiB. Default: 32 MiB. */
  readonly maxBytes?: number | undefined;
  /** Lists the most recently completed jobs first. Default: false. */
  readonly newestFirst?: boolean | undefined;
}

/** What has happened in a queue within one minute. */
export interface MinuteOfJobs {
  /** The start of the minute, in ms since the Unix epoch. */
  readonly startMs: number;
  readonly completed: number;
  /** Failed attempts. */
  readonly failed: number;
  /** The counts may be too low: the minute is not over, or its events were deleted or are not read yet. */
  readonly isPartial: boolean;
}

const MAX_HISTORY = 100;
const MAX_PAGE = 1_000;
/** Maximum number of event log offsets that `#listNewest` scans in one step. */
const MAX_RANGE = 50_000;
const MAX_LIST_BYTES = 32 * 1024 * 1024;
/**
 * Timeout for looking up a job's last error or a parent's age in the event log. It is short because a list of
 * jobs is still useful without these details.
 */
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
    // An ID that is derived from the job's position is never reused, and a completed or cancelled job never
    // runs again. If the events show such an end, there is no need to ask the partition leader.
    const isDerived = parseDerivedJobId(id) !== undefined;
    const early = isDerived ? await history() : [];
    const hasEnded = hasEndedForGood(early);
    // Ask the leader before reading the events. A job's final event is stored before the job counts as
    // finished, so in this order a job that ends in between is not missed.
    const open = hasEnded ? undefined : await this.#ids.findUnfinished(queue, id);
    if (open !== undefined && open.state !== 'dead') return this.#details(open, open.record, await history());
    let events = hasEnded ? early : await history();
    if (!hasEndedForGood(events)) {
      // The job may be dead. Its `dead` event is written before its dead letter, so wait for the dead letter.
      // The dead letter outlives the events, so search for it even if there are no events. If a dead job has
      // no dead letter, it has just been resent or discarded, so check the queue and the events again.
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

  /**
   * Lists completed jobs, newest first. The event log can only be read forwards, so this method reads ranges
   * of offsets, each one before the previous. If a range contains few completed jobs, the next range is
   * larger.
   */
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

  /**
   * Fills in two fields from the event log: the age of parents that wait for their children, and a
   * `lastError` that was lost because only the previous leader had it in memory.
   */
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

  /**
   * Reads from the event log when a waiting parent was added. The parent is stored as a scheduled record,
   * which has no timestamp. Returns undefined for jobs in other states.
   */
  async #timesOfParent(queue: string, job: Pick<JobDetails, 'id' | 'record' | 'state'>) {
    if (job.state !== 'waiting-children') return undefined;
    const event = await this.#lastEvent(queue, job, 'JOB_EVENT_TYPE_PARENT');
    return (
      event && { addedAt: dateOf(event.addedMs), ageMs: Math.max(0, this.#clock.wallMs() - event.addedMs) }
    );
  }

  /**
   * Returns the job's latest event of this type. Returns undefined if there is none or the event log cannot
   * be read in time.
   */
  async #lastEvent(queue: string, { id, record }: Pick<StoredJob, 'id' | 'record'>, type: JobEventType) {
    const page = await this.#log
      .last(queue, id, [type], 1, { timeoutMs: LAST_EVENT_TIMEOUT_MS })
      .catch((error: unknown) => {
        if (!(error instanceof TidemarkError)) throw error;
      });
    return page?.events.find((event) => isEventOf(event, record));
  }

  /**
   * Merges a job with its events. `end` is the final event, and is passed only if the job was found through
   * its events alone.
   */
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
    // Prefer the time from an event. A time that is computed from `ageMs` is too late by the duration of the
    // requests.
    const addedMs =
      events.find((event) => event.addedMs > 0)?.addedMs ??
      (isQueued ? this.#clock.wallMs() - job.ageMs : undefined);
    return {
      ...job,
      // A `cancelled` event has attempt 0 if the broker did not know the number, so take the highest number
      // among the job's events.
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

  /**
   * Returns the location of the job that an event belongs to, or undefined if the job's topic was deleted.
   */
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

  /**
   * Rebuilds a finished job from its final event and its record. If retention has already deleted the record,
   * the job is returned without key, value and headers.
   */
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
    // Compare the job ID, because an unclean election can lose the record while its event survives. The
    // offset may then belong to a different job.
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
