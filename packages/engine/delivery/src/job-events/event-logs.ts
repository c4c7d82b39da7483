// Gives any broker access to the event logs of queues.

import { retry, Sleeper, settledWithin } from '@tidemark/async';
import {
  failure,
  isFailure,
  jobEventsTopicName,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { encodeJobEvent, type CancelReason, type IdentifiedJobEvent } from '@tidemark/queue';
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
  readonly written: Promise<void>;
}

const TIMEOUT_MS = 5_000;
export const EVENT_LOG_RETRY = { firstMs: 10, maxMs: 500 };
const REPORT = { waitMs: 2_000, retryMs: 600_000, batchEvents: 1_000, maxEvents: 100_000 };
const RECENT_CANCELLATIONS = 10_000;
export const EVENT_LOG_DELETED = failure('UNKNOWN_TOPIC_ID', 'the queue was deleted');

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
    if (delayed !== undefined) return this.cancelled(topic, position, delayed, reason);
    // Without its record, the event lacks the name and the time, and does not reach a parent.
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
    await this.cancelled(topic, position, job, reason);
  }

  /** Reports the end of a job that no share state has decided. See `report`. */
  cancelled(
    queue: string,
    position: JobPosition,
    { id, name, addedMs, flow }: JobIdentity,
    reason: CancelReason,
    attempt = 0,
  ): Promise<void> {
    const [topicId, partition] = [position.topicId as TopicId, position.partition as PartitionIndex];
    const timeMs = this.#options.clock.wallMs();
    const fields = {
      topicId,
      partition,
      offset: position.offset,
      leaderEpoch: -1,
      timeMs,
      addedMs,
      name,
      attempt,
    };
    return this.report(queue, { id, event: { type: 'cancelled', ...fields, reason } }, flow);
  }

  /**
   * Appends a small event about something that is stored elsewhere already. Its `leaderEpoch` must be -1. Resolves when it is committed, or after
   * 2 s; attempts then continue in the background. The event is lost if this broker stops first, and can be written twice after a timeout.
   */
  async report(
    queue: string,
    { id, event }: IdentifiedJobEvent,
    headers?: EncodedEvent['headers'],
  ): Promise<void> {
    const topicId = this.logOf(queue);
    if (topicId === undefined || this.#reportedCount >= REPORT.maxEvents) return;
    let reports = this.#reports.get(topicId);
    if (reports === undefined || reports.events.length === 0 || reports.events.length >= REPORT.batchEvents) {
      const events: EncodedEvent[] = [];
      const written = (reports?.written ?? Promise.resolve()).then(() => this.#write(topicId, events));
      this.#reports.set(topicId, (reports = { events, written }));
    }
    reports.events.push({ id, value: encodeJobEvent(event), headers });
    this.#reportedCount += 1;
    await settledWithin(this.#options.clock, [reports.written], REPORT.waitMs);
  }

  close(): void {
    this.#sleeper.close();
  }

  async #write(topicId: TopicId, waiting: EncodedEvent[]): Promise<void> {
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
    if (isFailure(result) && result !== EVENT_LOG_DELETED)
      onError(result, `writing ${events.length} events of cancelled jobs`);
  }
}
