// Reads the event logs of queues, within time limits.
import { BACKOFF, retryOnThrow } from '@tidemark/async';
import { deadLetterTopicName, jobEventsTopicName, MAX_TIMER_MS, TidemarkError } from '@tidemark/core';
import type { JobEventOutput, JobEventQuery, JobEventType as WireType } from '@tidemark/messages';
import { readDeadLetterHeaders } from '@tidemark/record';
import { newMemberId } from '../group/member-identity.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import { JobEventReader, type EventPage } from './job-event-reader.ts';
import { EVENT_TYPES, FINAL_TYPES } from './job-events.ts';
import type { JobLocation, JobRecord } from './job-types.ts';
import { RequesterLiveness } from './requester-liveness.ts';

export type EventQuery = Omit<JobEventQuery, 'correlationId'>;

export interface ReadLimits {
  /** Default: `default.api.timeout.ms`. Can be Infinity. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export class JobEventLog {
  readonly #context: AdminContext;
  readonly #readers = new Map<string, JobEventReader>();
  readonly #requesters: RequesterLiveness;
  #readerId: string | undefined;
  readonly #closing = new AbortController();

  constructor(context: AdminContext) {
    this.#context = context;
    this.#requesters = new RequesterLiveness(context.wiring.clock, context.leaders);
    context.wiring.connections.firstContact.onUnreachable((error) => {
      for (const reader of this.#readers.values()) reader.close(error);
    });
  }

  /**
   * The random ID with which this client reads event logs. Workers use the ID to ask a broker whether the
   * client is still connected.
   */
  get readerId(): string {
    return (this.#readerId ??= newMemberId(this.#context.wiring.random));
  }

  /** Whether the client with this `readerId` has been disconnected for a while. Never rejects. */
  isReaderGone(queue: string, requesterId: string): Promise<boolean> {
    return this.#requesters.isGone(queue, requesterId);
  }

  /**
   * Runs a query on the event log of a queue. Rejects with REQUEST_TIMED_OUT, with `BrokersUnreachable`, with
   * the reason of the aborted signal, or with RESOURCE_NOT_FOUND if the queue does not exist or is deleted.
   */
  async read(queue: string, query: EventQuery, limits: ReadLimits = {}): Promise<EventPage> {
    const { timeoutMs = this.#context.settings.apiTimeoutMs, signal } = limits;
    signal?.throwIfAborted();
    const reader = this.#reader(queue);
    const pending = reader.query(query);
    const late = (): void => {
      const cause = reader.lastError;
      const text = `${jobEventsTopicName(queue)} had no result within ${timeoutMs} ms${cause ? `: ${cause.message}` : ''}`;
      pending.cancel(new TidemarkError('REQUEST_TIMED_OUT', text, { cause }));
    };
    const timer = timeoutMs > MAX_TIMER_MS ? undefined : this.#context.wiring.clock.setTimer(timeoutMs, late);
    const abort = (): void => pending.cancel(signal!.reason);
    signal?.addEventListener('abort', abort);
    try {
      return await pending.page;
    } finally {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
    }
  }

  /**
   * Reads the latest events of a job: up to `maxCount` failures and log lines, and one event of each other
   * type. An empty `types` selects all types.
   */
  last(queue: string, id: string, types: readonly WireType[], maxCount: number, limits?: ReadLimits) {
    return this.read(queue, { id, types: [...types], fromOffset: 0, maxCount, last: true }, limits);
  }

  /**
   * Returns a lower bound for the offsets of all future events. While the stream to the broker is open, the
   * value comes from an earlier response and costs no request.
   */
  async endOffset(queue: string, limits: ReadLimits): Promise<number> {
    return this.#readers.get(queue)?.endOffset ?? (await this.read(queue, {}, limits)).nextOffset;
  }

  /** Waits until the queue exists, and resolves with the ID of its event log. */
  async created(queue: string, stop: AbortSignal | undefined): Promise<string> {
    const signal = AbortSignal.any([this.#closing.signal, ...(stop ? [stop] : [])]);
    const policy = { ...BACKOFF.background, isRetriable: isNotFound, signal };
    const read = () => this.read(queue, {}, { timeoutMs: Infinity, signal });
    return (await retryOnThrow(this.#context.wiring.clock, policy, read)).topicId;
  }

  close(): void {
    this.#closing.abort(closedError());
    for (const reader of this.#readers.values()) reader.close(closedError());
  }

  #reader(queue: string): JobEventReader {
    if (this.#closing.signal.aborted) throw closedError();
    let reader = this.#readers.get(queue);
    if (reader === undefined) {
      reader = new JobEventReader(this.#context, queue, this.readerId, () => this.#readers.delete(queue));
      this.#readers.set(queue, reader);
    }
    return reader;
  }
}

export const isNotFound = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error === 'RESOURCE_NOT_FOUND';

const closedError = (): TidemarkError => new TidemarkError('NETWORK_EXCEPTION', 'the client is closed');

export type JobPosition = Omit<JobLocation, 'topic'>;

export const positionOf = ({ topicId, partition, jobOffset }: JobEventOutput): JobPosition => ({
  topicId,
  partition,
  offset: jobOffset,
});

/**
 * Returns the position by which events refer to a job. For a dead letter, this is the position of the
 * original record.
 */
export const firstPosition = (queue: string, record: JobRecord): JobPosition =>
  record.topic === deadLetterTopicName(queue) ? readDeadLetterHeaders(record.headers) : record;

/**
 * Whether an event belongs to the job at this position. Comparing IDs is not enough, because several jobs can
 * use one ID in turn. For a delayed job, later offsets in the partition match too, because the job gets a new
 * offset when it is due.
 */
export const isEventOf = (
  event: JobEventOutput,
  job: JobPosition & { readonly isDelayed?: boolean },
): boolean =>
  event.topicId === job.topicId &&
  event.partition === job.partition &&
  (job.isDelayed === true ? event.jobOffset >= job.offset : event.jobOffset === job.offset);

export const hasReason = (event: JobEventOutput, reason: 'discarded' | 'replaced'): boolean =>
  event.type === EVENT_TYPES.cancelled && event.reason === reason;

/**
 * Returns the final event of the most recent job among these events, which share one job ID. That is not
 * always the last final event: an older job can be discarded or replaced after a newer job has ended.
 */
export function finalEventOf(events: readonly JobEventOutput[]): JobEventOutput | undefined {
  const final = events.filter(({ type }) => FINAL_TYPES.includes(type));
  const latest =
    final.findLast((event) => !hasReason(event, 'discarded') && !hasReason(event, 'replaced')) ??
    final.at(-1);
  return latest && final.findLast((event) => isEventOf(event, positionOf(latest)));
}
