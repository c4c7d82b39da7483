// Gives any broker access to the event logs of queues.

import { failure, jobEventsTopicName, type Failure, type TopicId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls } from '@tidemark/replica';
import { EventLogLeader, type EventLogLeaderOptions } from './event-log-leader.ts';
import {
  eventLogMessageCodec,
  eventLogResponseCodec,
  type EventLogCall,
  type EventLogMessage,
  type EventLogRequest,
  type EventLogResponse,
} from './event-log-messages.ts';

const TIMEOUT_MS = 5_000;
export const EVENT_LOG_DELETED = failure('UNKNOWN_TOPIC_ID', 'the queue was deleted');

export class EventLogs {
  readonly #options: EventLogLeaderOptions;
  readonly #calls: BrokerCalls<EventLogMessage, object>;

  constructor(options: EventLogLeaderOptions) {
    const leader = new EventLogLeader(options);
    this.#options = options;
    this.#calls = brokerCalls(options, {
      kind: requestKinds.jobEvents,
      timeoutMs: TIMEOUT_MS,
      request: eventLogMessageCodec,
      response: eventLogResponseCodec,
      handle: (message, timeoutMs) => leader.handle(message, timeoutMs),
    });
  }

  /** Returns the topic ID of the queue's event log, or undefined if the group is not a queue. */
  logOf(groupId: string): TopicId | undefined {
    const image = this.#options.image();
    return image.queue(groupId) && image.topicByName(jobEventsTopicName(groupId))?.id;
  }

  /**
   * Calls the leader of the event log once, without retries. `EVENT_LOG_DELETED` is permanent, and all other
   * errors are transient.
   */
  call<Call extends EventLogCall>(
    topicId: TopicId,
    call: Call,
    fields: Omit<EventLogRequest<Call>, 'log'>,
  ): Promise<EventLogResponse<Call> | Failure> {
    const topic = this.#options.image().topicById(topicId);
    if (topic === undefined) return Promise.resolve(EVENT_LOG_DELETED);
    const request = Object.assign(
      { log: { topicId, leaderEpoch: topic.partitions[0]!.leaderEpoch } },
      fields,
    );
    return this.#calls.callLeader(topic, 0, { call, request } as unknown as EventLogMessage) as Promise<
      EventLogResponse<Call> | Failure
    >;
  }
}
