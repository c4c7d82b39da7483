// Waits for the end of a job, and follows the events of a job or a queue.
//
// A job's final event is committed before its leader reports the job as finished. So a caller that first
// looks for the job, and then reads the event log, finds it in at least one of them.
import { inspect } from 'node:util';
import { TidemarkError, type Clock } from '@tidemark/core';
import type { JobEventOutput } from '@tidemark/messages';
import { parseDerivedJobId } from '@tidemark/record';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { deadJobEvent } from './dead-job-event.ts';
import { isDenied } from './denied.ts';
import {
  finalEventOf,
  hasReason,
  isEventOf,
  isNotFound,
  positionOf,
  type EventQuery,
  type JobEventLog,
  type JobPosition,
  type ReadLimits,
} from './job-event-log.ts';
import {
  EVENT_TYPES,
  eventPosition,
  FINAL_TYPES,
  parseEventPosition,
  toJobEvent,
  type EventPosition,
  type JobEvent,
  type JsonDecoder,
} from './job-events.ts';
import { requireJobId, type JobIds } from './job-ids.ts';
import type { JobLocation } from './job-types.ts';
import type { Jobs } from './jobs.ts';

/**
 * The job of `wait` or `request` has failed for good, and its last attempt has thrown an error with this
 * message.
 *
 * @example
 * try {
 *   await tidemark.queue('quotes').request({ item: 'tea' });
 * } catch (error) {
 *   if (!(error instanceof HandlerError)) throw error;
 *   console.error(error.errorName, error.message);
 * }
 */
export class HandlerError extends Error {
  override readonly name = 'HandlerError';
  /** The name of the handler's error, such as `RangeError`. */
  readonly errorName: string;

  constructor(message: string, errorName: string) {
    super(message);
    this.errorName = errorName;
  }
}

export interface JobEventsOptions {
  /**
   * Follows only the job with this ID, from its first event to its final event. If another job takes over the
   * ID as its successor, the iteration continues with that job.
   */
  readonly id?: string | undefined;
  /**
   * Resumes after the event with this `position`. By default, the iteration begins at the time of the call,
   * or at the job's first event if `id` is given.
   */
  readonly after?: string | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
}

export interface JobEvents<R = unknown> extends AsyncIterable<JobEvent<R>> {
  /** Resolves with the start position of the iteration as soon as that position has been determined. */
  readonly ready: Promise<string>;
}

/** Where a listener begins. */
interface Start extends EventPosition {
  readonly hasGap?: boolean;
  /** The position of the followed job. Set only if the listener follows a single job. */
  readonly job?: JobPosition;
  /**
   * The reconstructed final event of a dead job whose events were deleted. If set, it is the only event that
   * the listener gets.
   */
  readonly dead?: JobEventOutput;
}

/** The position of a listener whose queue does not exist yet. It precedes all events. */
const BEFORE_QUEUE: Start = { topicId: 'none', nextOffset: 0 };

/**
 * How often a wait checks that its job still exists, in ms. Retention and operators can remove a job without
 * an event.
 */
const CHECK = { firstMs: 1_000, maxMs: 30_000 };
const PAGE_EVENTS = { ofJob: 100, ofQueue: 1_000 };

const eventsOptions = createPropertyCheck<JobEventsOptions>({ id: true, after: true, signal: true });

const isTimeout = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error === 'REQUEST_TIMED_OUT';

/**
 * Whether the event says that another job has taken over the ID. Callers that follow the ID then continue
 * with the new job.
 */
const passesIdOn = (event: JobEventOutput): boolean => event.hasSuccessor || hasReason(event, 'replaced');

export class JobWaits {
  readonly #log: JobEventLog;
  readonly #ids: JobIds;
  readonly #jobs: Jobs;
  readonly #clock: Clock;
  readonly #decode: JsonDecoder;

  constructor(log: JobEventLog, ids: JobIds, jobs: Jobs, clock: Clock, decode: JsonDecoder) {
    this.#decode = decode;
    this.#log = log;
    this.#ids = ids;
    this.#jobs = jobs;
    this.#clock = clock;
  }

  /** See `Queue.wait`. */
  async wait(queue: string, id: string, { timeoutMs = Infinity, signal }: ReadLimits): Promise<unknown> {
    signal?.throwIfAborted();
    const stop = new AbortController();
    const stopped = new Promise<never>((_, reject) => {
      stop.signal.addEventListener('abort', () => reject(stop.signal.reason as Error));
    });
    const late = (): void =>
      stop.abort(
        new TidemarkError('REQUEST_TIMED_OUT', `job ${id} of ${queue} did not end within ${timeoutMs} ms`),
      );
    const timer = timeoutMs < 2 ** 31 ? this.#clock.setTimer(timeoutMs, late) : undefined;
    const abort = (): void => stop.abort(signal!.reason);
    signal?.addEventListener('abort', abort);
    const limits = { timeoutMs: Infinity, signal: stop.signal };
    try {
      const result = this.#end(queue, id, limits).then((end) => this.#resultOf(queue, end, limits));
      return await Promise.race([result, stopped]);
    } finally {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
    }
  }

  /**
   * Resolves with the final event of the job. The event's `position` lacks the topic ID, so it cannot be used
   * to resume.
   */
  async waitForEnd(queue: string, id: string, signal: AbortSignal): Promise<JobEvent> {
    return toJobEvent('', await this.#end(queue, id, { timeoutMs: Infinity, signal }), this.#decode)!;
  }

  /**
   * Waits for the result of a job that the caller has just added. The ID must be derived from the job's
   * position, and `fromOffset` must be an end offset of the event log from before the job was added.
   */
  async waitForNew(queue: string, id: string, fromOffset: number, timeoutMs: number): Promise<unknown> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    const limits = () => ({ timeoutMs: Math.max(0, Math.ceil(deadlineMs - this.#clock.monotonicMs())) });
    for (let from = fromOffset; ;) {
      const { events, nextOffset } = await this.#nextFinal(queue, id, from, limits());
      if (events.length > 0) return this.#resultOf(queue, events[0]!, limits(), fromOffset);
      from = nextOffset;
    }
  }

  /** See `Queue.events`. The listener waits for a missing queue if `onMissing` is given and resolves. */
  events(queue: string, options: JobEventsOptions, onMissing?: () => Promise<void>): JobEvents {
    requireKnownProperties('events', eventsOptions, options);
    const { id, after } = options;
    if (id !== undefined) requireJobId(id);
    const given = parseEventPosition(after);
    if (after !== undefined && given === undefined)
      throw new TidemarkError('INVALID_REQUEST', `after is ${inspect(after)}; pass the position of an event`);
    const start = this.#start(queue, options, given).catch(async (error: unknown) => {
      const mayWait = id === undefined && (given ?? BEFORE_QUEUE).topicId === BEFORE_QUEUE.topicId;
      if (onMissing === undefined || !mayWait || !isNotFound(error)) throw error;
      await onMissing();
      return BEFORE_QUEUE;
    });
    const ready = start.then(eventPosition);
    // Avoid an unhandled rejection if the caller ignores `ready`. The iterator throws the same error.
    ready.catch(() => undefined);
    const iterator = this.#follow(queue, options, start);
    return { ready, [Symbol.asyncIterator]: () => iterator };
  }

  async #end(queue: string, id: string, limits: ReadLimits): Promise<JobEventOutput> {
    // This call fails at once if the queue does not exist or the user may not read its events.
    await this.#log.endOffset(queue, { signal: limits.signal });
    const isDerived = parseDerivedJobId(id) !== undefined;
    // An ID that is derived from the job's position is never reused, so the first round reads only the
    // events. Locating the job is needed only if it was resent or does not exist.
    let looksUp = !isDerived;
    /** Final events before this offset belong to earlier jobs with the same ID. */
    let earlierEnd = 0;
    let unfinished: JobPosition | undefined;
    let wasMissing = false;
    for (let checkMs = CHECK.firstMs; ; looksUp = true) {
      const job = looksUp ? await this.#locate(queue, id, limits) : undefined;
      const { events, nextOffset } = await this.#log.last(queue, id, FINAL_TYPES, 1, limits);
      const end = finalEventOf(events);
      if (looksUp && job?.isFinished !== false) {
        // The job may have added its successor while the partitions were being searched, so search again.
        if (end?.hasSuccessor === true && end.offset >= earlierEnd) {
          earlierEnd = end.offset + 1;
          continue;
        }
        // A job that was removed without an event must not get the result of an earlier one with its ID.
        if (end !== undefined && end.offset >= earlierEnd) return end;
        if (wasMissing) notFound(queue, id);
        const dead = await this.#retryLookup(queue, limits, () => this.#deadEvent(queue, id));
        if (dead !== undefined && (unfinished === undefined || isEventOf(dead, unfinished))) return dead;
        // Try once more before giving up. Both lookups miss a dead job that an operator resends after
        // `#locate` and before the search for its dead letter.
        wasMissing = true;
        continue;
      }
      unfinished = job;
      const isEnd = (event: JobEventOutput | undefined): event is JobEventOutput =>
        event !== undefined && !passesIdOn(event) && (job === undefined || isEventOf(event, job));
      if (isEnd(end)) {
        if (end.type !== EVENT_TYPES.dead) return end;
        if (job === undefined) continue;
        if (await this.#isStillDead(queue, job)) return end;
      }
      if (!isEnd(end)) earlierEnd = nextOffset;
      const next = await this.#nextFinal(queue, id, nextOffset, { ...limits, timeoutMs: checkMs }).catch(
        (error: unknown) =>
          isTimeout(error) && !limits.signal!.aborted ? undefined : Promise.reject(error as Error),
      );
      if (isEnd(next?.events[0])) return next.events[0];
      checkMs = Math.min(2 * checkMs, CHECK.maxMs);
    }
  }

  /**
   * Checks a job that has a `dead` event although its leader reports it as unfinished. Either the dead letter
   * is not stored yet (true), or an operator has redelivered the record (false). If the user may not list
   * jobs, the event is trusted.
   */
  async #isStillDead(queue: string, record: JobLocation): Promise<boolean> {
    try {
      return ((await this.#jobs.get(queue, { record }))?.state ?? 'dead') === 'dead';
    } catch (error) {
      if (isDenied(error)) return true;
      throw error;
    }
  }

  /**
   * Reconstructs the final event of a dead job from its dead letter, if there is one. A user who may not list
   * jobs cannot search dead letters, and gets an error which says that the job may still exist.
   */
  async #deadEvent(queue: string, id: string): Promise<JobEventOutput | undefined> {
    const job = await this.#ids.findDead(queue, id).catch((error: unknown) => {
      if (!isDenied(error)) throw error;
      return notFound(
        queue,
        id,
        '. It may still be a dead job, which only a user who may list jobs can find',
      );
    });
    return job && deadJobEvent(job, this.#clock.wallMs());
  }

  #locate(queue: string, id: string, limits: ReadLimits): ReturnType<JobIds['locate']> {
    return this.#retryLookup(queue, limits, () => this.#ids.locate(queue, id));
  }

  /**
   * Retries `lookUp` after retriable errors, such as the outage of a leader. Between attempts it reads the
   * event log, which throws and so ends the loop if the queue does not exist.
   */
  async #retryLookup<T>(queue: string, { signal }: ReadLimits, lookUp: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await lookUp();
      } catch (error) {
        if (!(error instanceof TidemarkError) || !error.retriable) throw error;
        await this.#log.read(queue, {}, { timeoutMs: Infinity, signal });
      }
    }
  }

  #nextFinal(queue: string, id: string, fromOffset: number, limits: ReadLimits) {
    return this.#log.read(
      queue,
      { id, types: [...FINAL_TYPES], fromOffset, maxCount: 1, wait: true },
      limits,
    );
  }

  async #resultOf(queue: string, end: JobEventOutput, limits: ReadLimits, fromOffset = 0): Promise<unknown> {
    const { id, type, reason, text } = end;
    if (type === EVENT_TYPES.completed) return this.#decode(end.value);
    const job = `job ${id} of ${queue}`;
    if (reason === 'expired') throw new TidemarkError('REQUEST_TIMED_OUT', `${job} has expired`);
    if (reason === 'overflow')
      throw new TidemarkError(
        'INVALID_RECORD_STATE',
        `${job} is dead, because it was the oldest in a full queue`,
      );
    if (type === EVENT_TYPES.cancelled && !hasReason(end, 'discarded'))
      throw new TidemarkError('INVALID_RECORD_STATE', `${job} was ${reason}`);
    const query = { id, types: [EVENT_TYPES.failed], fromOffset, maxCount: 1, last: true };
    const failed = (await this.#log.read(queue, query, limits)).events.find((event) =>
      isEventOf(event, positionOf(end)),
    );
    const errorName = /^[\w$]+(?=[:\n]| \[)/.exec(failed?.stack ?? '')?.[0] ?? 'Error';
    throw new HandlerError(failed?.text || text || `${job} has failed`, errorName);
  }

  async #start(queue: string, { id, signal }: JobEventsOptions, given: Start | undefined): Promise<Start> {
    const end = await this.#log.read(queue, {}, { signal });
    const { topicId } = end;
    const start =
      given === undefined || given.topicId === topicId
        ? given
        : { topicId, nextOffset: 0, hasGap: given.topicId !== BEFORE_QUEUE.topicId };
    if (id === undefined) return start ?? end;
    if (start !== undefined && parseDerivedJobId(id) === undefined) {
      // The job may have passed its ID to a successor since the position at which the listener resumes. In
      // that case, begin with the remaining events of the earlier job.
      const query = { id, types: [...FINAL_TYPES], fromOffset: start.nextOffset, maxCount: 1 };
      const [next] = (await this.#log.read(queue, query, { signal })).events;
      if (next?.hasSuccessor === true) return { ...start, job: positionOf(next) };
    }
    const located = await this.#ids.locate(queue, id);
    const { events } = await this.#log.last(queue, id, FINAL_TYPES, 1, { signal });
    const final = finalEventOf(events);
    if (final === undefined && located?.isFinished !== false)
      return { topicId, nextOffset: 0, dead: (await this.#deadEvent(queue, id)) ?? notFound(queue, id) };
    const job = located?.isFinished === false ? located : positionOf(final!);
    const earlier = events.findLast((event) => !isEventOf(event, job) && !hasReason(event, 'discarded'));
    // If the listener resumes after the job's final event, deliver that event again so that the iteration
    // ends.
    const finalOffset = job === located ? Infinity : final!.offset;
    const nextOffset = Math.min(finalOffset, start?.nextOffset ?? (earlier?.offset ?? -1) + 1);
    const lastEpoch = nextOffset === start?.nextOffset ? start.lastEpoch : undefined;
    return { ...start, topicId, nextOffset, lastEpoch, job };
  }

  /**
   * Waits for the next events of a job, and checks periodically that the job still exists. Rejects with
   * RESOURCE_NOT_FOUND if the job was removed without an event.
   */
  async #readWhileJobExists(
    queue: string,
    query: EventQuery & { readonly id: string },
    signal: AbortSignal | undefined,
  ) {
    for (;;) {
      try {
        return await this.#log.read(queue, query, { timeoutMs: CHECK.maxMs, signal });
      } catch (error) {
        if (!isTimeout(error) || signal?.aborted === true) throw error;
      }
      if ((await this.#locate(queue, query.id, { signal }))?.isFinished === false) continue;
      const page = await this.#log.read(queue, { ...query, wait: false }, { timeoutMs: Infinity, signal });
      return page.events.length > 0 || page.gap ? page : notFound(queue, query.id);
    }
  }

  async *#follow(
    queue: string,
    { id, after, signal }: JobEventsOptions,
    starting: Promise<Start>,
  ): AsyncGenerator<JobEvent> {
    try {
      const start = await starting;
      if (start.dead !== undefined) {
        yield toJobEvent(start.topicId, start.dead, this.#decode)!;
        return;
      }
      const topicId = start === BEFORE_QUEUE ? await this.#log.created(queue, signal) : start.topicId;
      let { nextOffset: fromOffset, lastEpoch, job, hasGap = false } = start;
      const maxCount = id === undefined ? PAGE_EVENTS.ofQueue : PAGE_EVENTS.ofJob;
      // When following one job from its start, ignore a gap on the first page. Retention has usually deleted
      // the beginning of the log, which does not mean that events of this job are missing.
      for (let reportsGaps = id === undefined || after !== undefined; ; reportsGaps = true) {
        const query = {
          id: id ?? '',
          fromOffset,
          ...(lastEpoch !== undefined && { lastEpoch }),
          maxCount,
          wait: !hasGap,
        };
        const page = await (id === undefined
          ? this.#log.read(queue, query, { timeoutMs: Infinity, signal })
          : this.#readWhileJobExists(queue, query, signal));
        if (page.topicId !== topicId)
          throw new TidemarkError('RESOURCE_NOT_FOUND', `the queue ${queue} was deleted`);
        if (hasGap || (page.gap && reportsGaps)) {
          const [first] = page.events;
          yield {
            type: 'gap',
            position: eventPosition(first ? { topicId, nextOffset: first.offset } : page),
          };
        }
        for (const stored of page.events) {
          if (signal?.aborted === true) return;
          if (job !== undefined && !isEventOf(stored, job)) continue;
          // An operator has discarded an earlier job with this ID.
          if (id !== undefined && job === undefined && hasReason(stored, 'discarded')) continue;
          const event = toJobEvent(topicId, stored, this.#decode);
          if (event !== undefined) yield event;
          if (passesIdOn(stored)) job = undefined;
          else if (id !== undefined && FINAL_TYPES.includes(stored.type)) return;
        }
        [fromOffset, lastEpoch, hasGap] = [page.nextOffset, page.lastEpoch, false];
      }
    } catch (error) {
      if (signal?.aborted !== true) throw error;
    }
  }
}

function notFound(queue: string, id: string, hint = ''): never {
  const text = `${queue} has no job with the ID ${id}: it was never added, was removed, or has ended longer ago than keepFinished${hint}`;
  throw new TidemarkError('RESOURCE_NOT_FOUND', text);
}
