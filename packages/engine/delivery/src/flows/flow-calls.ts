// The calls to the leader of the event log that has the parents of a flow.

import { constant } from '@tidemark/codec';
import { isFailure, isTopicId, type Failure, type TopicId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import { NOT_LEADER } from '../job-events/append-events.ts';
import type { EventLogs } from '../job-events/event-logs.ts';
import type { LedEventLog } from '../job-events/led-event-log.ts';
import { endedChildrenCodec, type EndedChildren } from './child-relay.ts';

export interface FlowCallsOptions extends CallContext {
  readonly eventLogs: Pick<EventLogs, 'call' | 'logOf'>;
  readonly ledLog: (logId: TopicId) => LedEventLog | Failure;
  /** Resolves when the metadata of this broker contains everything that was committed at the time of the call. */
  readonly readBarrier: () => Promise<unknown>;
}

const TIMEOUT_MS = 10_000;

export class FlowCalls {
  readonly #options: FlowCallsOptions;
  readonly #children: BrokerCalls<EndedChildren, undefined>;

  constructor(options: FlowCallsOptions) {
    this.#options = options;
    this.#children = brokerCalls(options, {
      kind: requestKinds.flows,
      timeoutMs: TIMEOUT_MS,
      request: endedChildrenCodec,
      response: () => constant(undefined),
      handle: (ended) => this.#receiveChildren(ended),
    });
  }

  /** Makes one attempt. Children whose parents' queue was deleted are not reported. */
  async sendChildren(ended: EndedChildren): Promise<Failure | undefined> {
    if (!isTopicId(ended.topicId)) return undefined;
    const barrier = this.#logOf(ended.topicId) === undefined ? await this.#options.readBarrier() : undefined;
    if (isFailure(barrier)) return barrier;
    const log = this.#logOf(ended.topicId);
    return log && this.#children.callLeader(log, 0, ended);
  }

  async #receiveChildren(ended: EndedChildren): Promise<Failure | undefined> {
    const logId = this.#logOf(ended.topicId)?.id;
    const log = logId === undefined ? NOT_LEADER : this.#options.ledLog(logId);
    return isFailure(log) ? log : log.parents.add(ended);
  }

  /** The event log of the queue that has this topic. */
  #logOf(topicId: TopicId) {
    const { image, eventLogs } = this.#options;
    const queue = image().topicById(topicId)?.name;
    const logId = queue === undefined ? undefined : eventLogs.logOf(queue);
    return logId && image().topicById(logId);
  }
}
