// The calls to the leader of the event log that has the parents of a flow.

import {
  byteString,
  constant,
  flag,
  listOf,
  optional,
  struct,
  text,
  uuid,
  type CodecValue,
} from '@tidemark/codec';
import { failure, isFailure, isTopicId, type ErrorName, type Failure, type TopicId } from '@tidemark/core';
import { encodeJobEvent, type JobEvent, type JobTransaction } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { childrenHeader } from '@tidemark/record';
import { brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import { NOT_LEADER } from '../job-events/append-events.ts';
import { buildEventBatch } from '../job-events/event-log-messages.ts';
import type { EventLogs } from '../job-events/event-logs.ts';
import type { LedEventLog } from '../job-events/led-event-log.ts';
import { endedChildrenCodec, type EndedChildren } from './child-relay.ts';

export interface FlowCallsOptions extends CallContext {
  readonly eventLogs: Pick<EventLogs, 'call' | 'logOf'>;
  readonly ledLog: (logId: TopicId) => LedEventLog | Failure;
  /**
   * Resolves when the metadata of this broker contains everything that was committed at the time of the call.
   */
  readonly readBarrier: () => Promise<unknown>;
}

export interface NewParent {
  readonly id: string;
  readonly event: JobEvent<'parent'>;
}

const parentsCodec = struct({
  logId: uuid<TopicId>(),
  bytes: byteString,
  transactionalId: text,
  isFromWorker: flag,
});
type ParentsMessage = CodecValue<typeof parentsCodec>;
/**
 * The response carries a rejection of the parents as data, to distinguish it from a failure of the call
 * itself, which is always transient.
 */
const parentsResponseCodec = struct({ error: optional(struct({ error: text, message: text })) });
type ParentsResponse = CodecValue<typeof parentsResponseCodec>;

const resendsCodec = struct({ logId: uuid<TopicId>(), tokens: listOf(text) });

const TIMEOUT_MS = 10_000;

export class FlowCalls {
  readonly #options: FlowCallsOptions;
  readonly #children: BrokerCalls<EndedChildren, undefined>;
  readonly #parents: BrokerCalls<ParentsMessage, ParentsResponse>;
  readonly #resends: BrokerCalls<CodecValue<typeof resendsCodec>, readonly string[]>;

  constructor(options: FlowCallsOptions) {
    this.#options = options;
    this.#children = brokerCalls(options, {
      kind: requestKinds.flowChildren,
      timeoutMs: TIMEOUT_MS,
      request: endedChildrenCodec,
      response: () => constant(undefined),
      handle: (ended) => this.#receiveChildren(ended),
    });
    this.#parents = brokerCalls(options, {
      kind: requestKinds.flowParents,
      timeoutMs: TIMEOUT_MS,
      request: parentsCodec,
      response: () => parentsResponseCodec,
      handle: (message) => this.#receiveParents(message),
    });
    this.#resends = brokerCalls(options, {
      kind: requestKinds.flowResends,
      timeoutMs: TIMEOUT_MS,
      request: resendsCodec,
      response: () => listOf(text),
      handle: async ({ logId, tokens }) => {
        const log = options.ledLog(logId);
        return isFailure(log) ? log : log.parents.blockedResends(tokens);
      },
    });
  }

  /**
   * Appends `parent` events to an event log, in the transaction that adds the flow's jobs. It does not retry,
   * but the caller safely can, because only the first event with a parent's token counts. Fails with the
   * errors of the transaction, the log and `ParentTracker.checkRoom`.
   */
  async addParents(
    logId: TopicId,
    parents: readonly NewParent[],
    transaction: JobTransaction,
    isFromWorker: boolean,
  ): Promise<Failure | undefined> {
    const events = parents.map(({ id, event }) => ({
      id,
      value: encodeJobEvent(event),
      headers: [childrenHeader(event.token)],
    }));
    const bytes = buildEventBatch(events, parents[0]!.event.timeMs, transaction);
    const message = { logId, bytes, transactionalId: transaction.transactionalId, isFromWorker };
    const response = await this.#parents.callLeader(this.#options.image().topicById(logId), 0, message);
    if (isFailure(response)) return failure('LEADER_NOT_AVAILABLE', response.message);
    return response.error && failure(response.error.error as ErrorName, response.error.message);
  }

  /**
   * Sends child outcomes to the event log of their parents once, without retries. If the parents' queue was
   * deleted, the outcomes are dropped.
   */
  async sendChildren(ended: EndedChildren): Promise<Failure | undefined> {
    if (!isTopicId(ended.topicId)) return undefined;
    const barrier = this.#logOf(ended.topicId) === undefined ? await this.#options.readBarrier() : undefined;
    if (isFailure(barrier)) return barrier;
    const log = this.#logOf(ended.topicId);
    return log && this.#children.callLeader(log, 0, ended);
  }

  /**
   * Asks the leader of the queue's event log which of these dead parents must not be resent yet. It does not
   * retry.
   */
  async blockedResends(queue: string, tokens: readonly string[]): Promise<readonly string[] | Failure> {
    const { image, eventLogs } = this.#options;
    const logId = eventLogs.logOf(queue);
    if (logId === undefined) return [];
    const blocked = await this.#resends.callLeader(image().topicById(logId), 0, { logId, tokens });
    return isFailure(blocked) ? failure('OFFSET_NOT_AVAILABLE', blocked.message) : blocked;
  }

  async #receiveParents({
    logId,
    isFromWorker,
    ...batch
  }: ParentsMessage): Promise<ParentsResponse | Failure> {
    const { eventLogs, ledLog } = this.#options;
    const log = ledLog(logId);
    if (isFailure(log)) return log;
    // The queue's own workers are exempt from the limit. Only they can free space by finishing parents, so
    // blocking them would deadlock the queue.
    const error = isFromWorker ? undefined : log.parents.checkRoom();
    if (error !== undefined) return { error };
    const response = await eventLogs.call(logId, 'append', { batches: [batch] });
    return isFailure(response) ? response : { error: response.results[0]!.error };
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
