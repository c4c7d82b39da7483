// Waits for the end of a job, and follows the events of a job or a queue.
//
// A job's final event is committed before its leader reports the job as finished. So a caller that first looks for the job, and then reads the
// event log, finds it in at least one of them.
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
 * The job of `wait` or `request` has failed for good, and its last attempt has thrown an error with this message.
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
  /** Follows only this job and its successors, from its first event to its final one. */
  readonly id?: string | undefined;
  /** The `position` of an event. Default: the moment of the call, or the first event of the job with `id`. */
  readonly after?: string | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
}

export interface JobEvents<R = unknown> extends AsyncIterable<JobEvent<R>> {
  /** Resolves with the position at which the iteration begins, when it is fixed. */
  readonly ready: Promise<string>;
}

/** Where a listener begins. */
interface Start extends EventPosition {
  readonly hasGap?: boolean;
  /** Only for the events of one job. */
  readonly job?: JobPosition;
  /** Only for a dead job whose events were deleted. The listener gets no other event. */
  readonly dead?: JobEventOutput;
}

/** The position of a listener whose queue does not exist yet. It precedes all events. */
const BEFORE_QUEUE: Start = { topicId: 'none', nextOffset: 0 };

/** How often a wait checks that its job still exists, in ms. Retention and operators can remove a job without an event. */
const CHECK = { firstMs: 1_000, maxMs: 30_000 };
const PAGE_EVENTS = { ofJob: 100, ofQueue: 1_000 };

const eventsOptions = createPropertyCheck<JobEventsOptions>({ id: true, after: true, signal: true });

const isTimeout = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error === 'REQUEST_TIMED_OUT';

/** Another job has taken the place of this one, so callers that follow the ID continue with that job. */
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

  /** Resolves with the final event of the job, whose `position` cannot be used. */
  async waitForEnd(queue: string, id: string, signal: AbortSignal): Promise<JobEvent> {
    return toJobEvent('', await this.#end(queue, id, { timeoutMs: Infinity, signal }), this.#decode)!;
  }

  /** For a job with a derived ID that was added after the log has ended at `fromOffset`. */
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
    // The iteration reports the error, too.
    ready.catch(() => undefined);
    const iterator = this.#follow(queue, options, start);
    return { ready, [Symbol.asyncIterator]: () => iterator };
  }

  async #end(queue: string, id: string, limits: ReadLimits): Promise<JobEventOutput> {
    // Fails at once without the queue or the permission.
    await this.#log.endOffset(queue, { signal: limits.signal });
    const isDerived = parseDerivedJobId(id) !== undefined;
    // No other job has a derived ID, so its events are enough unless the job was resent or does not exist.
    let looksUp = !isDerived;
    /** The final events before this offset are not those of the job. */
    let earlierEnd = 0;
    let unfinished: JobPosition | undefined;
    let wasMissing = false;
    for (let checkMs = CHECK.firstMs; ; looksUp = true) {
      const job = looksUp ? await this.#locate(queue, id, limits) : undefined;
      const { events, nextOffset } = await this.#log.last(queue, id, FINAL_TYPES, 1, limits);
      const end = finalEventOf(events);
      if (looksUp && job?.isFinished !== false) {
        // The job may have added its successor while the partitions were being searched.
        if (end?.hasSuccessor === true && end.offset >= earlierEnd) {
          earlierEnd = end.offset + 1;
          continue;
        }
        // A job that was removed without an event must not get the result of an earlier one with its ID.
        if (end !== undefined && end.offset >= earlierEnd) return end;
        if (wasMissing) notFound(queue, id);
        const dead = await this.#outlast(queue, limits, () => this.#deadEvent(queue, id));
        if (dead !== undefined && (unfinished === undefined || isEventOf(dead, unfinished))) return dead;
        // An operator may have resent the job after it was located, and before its dead letter was searched.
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

  /** Either its dead letter is not stored yet, or an operator has had the same record delivered again. A user who may not list jobs has only the event. */
  async #isStillDead(queue: string, record: JobLocation): Promise<boolean> {
    try {
      return ((await this.#jobs.get(queue, { record }))?.state ?? 'dead') === 'dead';
    } catch (error) {
      if (isDenied(error)) return true;
      throw error;
    }
  }

  /** A user who may not list jobs finds no dead letters, and must not conclude that the job is gone. */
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
    return this.#outlast(queue, limits, () => this.#ids.locate(queue, id));
  }

  /** Repeats `lookUp` during an outage of a leader. The event log reports a queue that does not exist. */
  async #outlast<T>(queue: string, { signal }: ReadLimits, lookUp: () => Promise<T>): Promise<T> {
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
      // The job that the listener has followed may have been succeeded while the listener was away.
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
    // The listener has had the final event already. It gets that again, so that its iteration ends.
    const finalOffset = job === located ? Infinity : final!.offset;
    const nextOffset = Math.min(finalOffset, start?.nextOffset ?? (earlier?.offset ?? -1) + 1);
    const lastEpoch = nextOffset === start?.nextOffset ? start.lastEpoch : undefined;
    return { ...start, topicId, nextOffset, lastEpoch, job };
  }

  /** Rejects with RESOURCE_NOT_FOUND if the job is removed without an event. */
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
      // Retention has usually deleted the beginning of the log, which says nothing about one job.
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
