// Gives any broker access to the event logs of queues.

import { retry, Sleeper, withTimeout } from '@tidemark/async';
import {
  failure,
  isFailure,
  jobEventsTopicName,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { encodeJobEvent, type CancelReason, type IdentifiedJobEvent, type JobEvent } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import type { JobPosition } from '@tidemark/record';
import { brokerCalls, type BrokerCalls, type Partition } from '@tidemark/replica';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords } from '../scan/scan-records.ts';
import { EventLogLeader, type EventLogLeaderOptions } from './event-log-leader.ts';
import {
  buildEventBatch,
  eventLogMessageCodec,
  eventLogResponseCodec,
  type EncodedEvent,
  type EventLogCall,
  type EventLogMessage,
  type EventLogRequest,
  type EventLogResponse,
} from './event-log-messages.ts';
import { identifyJob, type JobIdentity } from './job-identity.ts';

export interface EventLogsOptions extends EventLogLeaderOptions {
  readonly onError: (cause: unknown, doing: string) => void;
}

/** Reported events that wait for the next append. */
interface Reports {
  readonly events: EncodedEvent[];
  readonly written: Promise<Failure | undefined>;
}

const TIMEOUT_MS = 5_000;
export const EVENT_LOG_RETRY = { firstMs: 10, maxMs: 500 };
const REPORT = { waitMs: 2_000, retryMs: 600_000, batchEvents: 1_000, maxEvents: 100_000 };
const RECENT_CANCELLATIONS = 10_000;
export const EVENT_LOG_DELETED = failure('UNKNOWN_TOPIC_ID', 'the queue was deleted');
const EVENT_LOG_UNAVAILABLE = failure(
  'LEADER_NOT_AVAILABLE',
  'the event log of the queue is not available: try again',
);

export class EventLogs {
  readonly #options: EventLogsOptions;
  readonly #calls: BrokerCalls<EventLogMessage, object>;
  readonly #sleeper: Sleeper;
  /** By event log: the last batch that is not written yet. It takes no further events once its append has begun. */
  readonly #reports = new Map<TopicId, Reports>();
  #reportedCount = 0;
  /** The offsets of jobs, by the leadership of their partition. */
  readonly #recentlyCancelled = new WeakMap<object, Set<number>>();

  constructor(options: EventLogsOptions) {
    const leader = new EventLogLeader(options);
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#calls = brokerCalls(options, {
      kind: requestKinds.jobEvents,
      timeoutMs: TIMEOUT_MS,
      request: eventLogMessageCodec,
      response: eventLogResponseCodec,
      handle: (message, timeoutMs) => leader.handle(message, timeoutMs),
    });
  }

  /** The ID of the topic. Undefined if the group is not a queue. */
  logOf(groupId: string): TopicId | undefined {
    const image = this.#options.image();
    return image.queue(groupId) && image.topicByName(jobEventsTopicName(groupId))?.id;
  }

  /** Makes one attempt. Fails with `EVENT_LOG_DELETED`; all other errors are transient. */
  call<Call extends EventLogCall>(
    topicId: TopicId,
    call: Call,
    fields: Omit<EventLogRequest<Call>, 'log'>,
  ): Promise<EventLogResponse<Call> | Failure> {
    const topic = this.#options.image().topicById(topicId);
    if (topic === undefined) return Promise.resolve(EVENT_LOG_DELETED);
    const request = { log: { topicId, leaderEpoch: topic.partitions[0]!.leaderEpoch }, ...fields };
    return this.#calls.callLeader(topic, 0, { call, request } as unknown as EventLogMessage) as Promise<
      EventLogResponse<Call> | Failure
    >;
  }

  /**
   * Reports a cancelled job of a led partition, once in each leadership. So call it for a repeated cancellation, too: the earlier leader may have
   * stopped before its report. `delayed` is the job if it was delayed, because it is not in the log then.
   */
  async cancelledAt(
    partition: Partition,
    offset: number,
    id: string,
    reason: CancelReason,
    delayed?: JobIdentity,
  ): Promise<void> {
    const { topic, topicId, index, leading = partition } = partition;
    const recent = this.#recentlyCancelled.get(leading) ?? new Set<number>();
    if (recent.has(offset) || this.logOf(topic) === undefined) return;
    this.#recentlyCancelled.set(leading, recent.add(offset));
    if (recent.size > RECENT_CANCELLATIONS) recent.delete(recent.values().next().value!);
    const position = { topicId, partition: index, offset };
    await this.cancelled(topic, position, delayed ?? (await this.identify(partition, offset, id)), reason);
  }

  /** Without its record, a job lacks its name and its time, and its events do not reach a parent. */
  async identify(partition: Partition, offset: number, id: string): Promise<JobIdentity> {
    const position = { topicId: partition.topicId, partition: partition.index, offset };
    let job: JobIdentity = { id, name: '', addedMs: 0 };
    await scanRecords(
      { ...this.#options, partition },
      rangeOfOffsets(ALL_RECORDS, [offset]),
      { waitsForStore: 'until-deadline', deadlineMs: this.#options.clock.monotonicMs() + TIMEOUT_MS },
      (records) => {
        for (const record of records.jobs())
          if (record.offset === offset) job = identifyJob(position, record.headers(), record.timestampMs);
        return 'stop';
      },
    );
    return job;
  }

  /**
   * Call this before you store a cancellation, and do that only if it succeeds. A job in a flow then gets its `cancelled` event even if this broker
   * stops: see `AnnouncedCancellations`. For other jobs, it does nothing. Errors are retriable.
   */
  async announce(
    queue: string,
    position: JobPosition,
    job: JobIdentity,
    cancellation: Pick<JobEvent<'cancelling'>, 'isDelayed' | 'reason'>,
  ): Promise<Failure | undefined> {
    const topicId = this.logOf(queue);
    if (topicId === undefined || job.flow === undefined) return undefined;
    const event = { type: 'cancelling', ...this.#fieldsOf(position, job, 0), ...cancellation } as const;
    const bytes = buildEventBatch(
      [{ id: job.id, value: encodeJobEvent(event), headers: job.flow }],
      event.timeMs,
    );
    const appended = await this.call(topicId, 'append', { batches: [{ bytes }] });
    return isFailure(appended) ? EVENT_LOG_UNAVAILABLE : undefined;
  }

  /** Reports the end of a job that no share state has decided. See `report`. */
  cancelled(
    queue: string,
    position: JobPosition,
    job: JobIdentity,
    reason: CancelReason,
    attempt = 0,
  ): Promise<Failure | undefined> {
    const event = { type: 'cancelled', ...this.#fieldsOf(position, job, attempt), reason } as const;
    return this.report(queue, { id: job.id, event }, job.flow);
  }

  #fieldsOf({ topicId, partition, offset }: JobPosition, { name, addedMs }: JobIdentity, attempt: number) {
    const position = { topicId: topicId as TopicId, partition: partition as PartitionIndex, offset };
    return { ...position, leaderEpoch: -1, timeMs: this.#options.clock.wallMs(), addedMs, name, attempt };
  }

  /**
   * Appends a small event about something that is stored elsewhere already. Its `leaderEpoch` must be -1. Resolves when it is committed, or with
   * an error after 2 s; attempts then continue in the background. The event is lost if this broker stops first, and can be written twice.
   */
  async report(
    queue: string,
    { id, event }: IdentifiedJobEvent,
    headers?: EncodedEvent['headers'],
  ): Promise<Failure | undefined> {
    const topicId = this.logOf(queue);
    if (topicId === undefined) return undefined;
    if (this.#reportedCount >= REPORT.maxEvents) return EVENT_LOG_UNAVAILABLE;
    let reports = this.#reports.get(topicId);
    if (reports === undefined || reports.events.length === 0 || reports.events.length >= REPORT.batchEvents) {
      const events: EncodedEvent[] = [];
      const written = (reports?.written ?? Promise.resolve()).then(() => this.#write(topicId, events));
      this.#reports.set(topicId, (reports = { events, written }));
    }
    reports.events.push({ id, value: encodeJobEvent(event), headers });
    this.#reportedCount += 1;
    const { written } = reports;
    return withTimeout(
      this.#options.clock,
      REPORT.waitMs,
      () => written,
      () => EVENT_LOG_UNAVAILABLE,
    );
  }

  close(): void {
    this.#sleeper.close();
  }

  async #write(topicId: TopicId, waiting: EncodedEvent[]): Promise<Failure | undefined> {
    const { clock, onError } = this.#options;
    const events = waiting.splice(0);
    const policy = {
      ...EVENT_LOG_RETRY,
      timeoutMs: REPORT.retryMs,
      isRetriable: (error: Failure) => error !== EVENT_LOG_DELETED,
    };
    const result = await retry(this.#sleeper, policy, () =>
      this.call(topicId, 'append', { batches: [{ bytes: buildEventBatch(events, clock.wallMs()) }] }),
    );
    this.#reportedCount -= events.length;
    if (this.#reports.get(topicId)?.events === waiting) this.#reports.delete(topicId);
    if (!isFailure(result) || result === EVENT_LOG_DELETED) return undefined;
    onError(result, `writing ${events.length} events of cancelled jobs`);
    return EVENT_LOG_UNAVAILABLE;
  }
}
