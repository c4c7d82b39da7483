// The connection of one share partition to the event log of its queue.
//
// Contract: each event is appended at most once. After an error, the session is reopened, which fences the
// failed append, and the log is read to find out whether that append has landed. Calls retry until the
// sleeper is closed or the queue is deleted. Only `isCommitted` may run concurrently with another call.

import { BACKOFF, retry, retryUntilDone, type Sleeper } from '@tidemark/async';
import { failure, isFailure, type Clock, type ErrorName, type Failure, type TopicId } from '@tidemark/core';
import type { JobTransaction } from '@tidemark/queue';
import {
  buildEventBatch,
  type EncodedEvent,
  type EventLogResponse,
  type EventSource,
} from './event-log-messages.ts';
import { EVENT_LOG_DELETED, type EventLogs } from './event-logs.ts';

export interface EventLogSessionOptions {
  readonly logs: Pick<EventLogs, 'call'>;
  readonly topicId: TopicId;
  readonly source: EventSource;
  readonly clock: Clock;
  readonly sleeper: Sleeper;
}

export interface EventBatch {
  readonly events: readonly EncodedEvent[];
  /**
   * Set if the batch completes the job at `offset` in a transaction. The batch then contains only that event.
   */
  readonly completion?: { readonly offset: number; readonly transaction: JobTransaction } | undefined;
}

const RETRY = { ...BACKOFF.failover, isRetriable: (error: Failure) => error !== EVENT_LOG_DELETED };
export const SESSION_CLOSED = failure(
  'NOT_LEADER_OR_FOLLOWER',
  'this broker does not serve the jobs any more',
);

export class EventLogSession {
  /**
   * Event log offset below which all events of this share partition lie, except those of an `append` in
   * flight.
   */
  endOffset = 0;
  /** Whether a client was reading results or events at the last append. */
  hasReaders = true;
  readonly #options: EventLogSessionOptions;
  #session = 0;

  constructor(options: EventLogSessionOptions) {
    this.#options = options;
  }

  /**
   * Fences all earlier sessions of this share partition, and passes the records that they wrote from offset
   * `from` on to `visit`.
   */
  async open(from: number, visit: (page: EventLogResponse<'read'>) => void): Promise<Failure | undefined> {
    const { logs, topicId, source, sleeper } = this.#options;
    const opened = await retry(sleeper, RETRY, () => logs.call(topicId, 'open', { source }));
    if (isFailure(opened)) return opened;
    for (let next = from; next < opened.endOffset && !sleeper.isClosed;) {
      const request = { source, from: next, to: opened.endOffset };
      const page = await retry(sleeper, RETRY, () => logs.call(topicId, 'read', request));
      if (isFailure(page)) return page;
      visit(page);
      next = page.nextOffset;
    }
    this.#session = opened.session;
    this.endOffset = opened.endOffset;
    return sleeper.isClosed ? SESSION_CLOSED : undefined;
  }

  /**
   * Appends the batches, of which at most one may be non-transactional. The returned map gives each
   * transactional batch its offset in the event log, or the error with which it was rejected.
   */
  async append(batches: readonly EventBatch[]): Promise<ReadonlyMap<EventBatch, number | Failure> | Failure> {
    const { logs, topicId, source, clock, sleeper } = this.#options;
    const results = new Map<EventBatch, number | Failure>();
    let isInDoubt = false;
    const outcome = await retryUntilDone(sleeper, RETRY, async () => {
      const failed = isInDoubt ? await this.#findLanded(batches, results) : undefined;
      const left = batches.filter((batch) => !results.has(batch));
      if (failed !== undefined || left.length === 0) return failed ?? results;
      const response = await logs.call(topicId, 'append', {
        writer: { source, session: this.#session },
        batches: left.map(({ events, completion }) => ({
          bytes: buildEventBatch(events, clock.wallMs(), completion?.transaction),
          transactionalId: completion?.transaction.transactionalId,
        })),
      });
      isInDoubt = isFailure(response);
      if (isFailure(response)) return false;
      this.endOffset = Math.max(this.endOffset, response.endOffset);
      this.hasReaders = response.hasReaders;
      for (const [at, { offset, error }] of response.results.entries())
        results.set(
          left[at]!,
          error === undefined ? offset : failure(error.error as ErrorName, error.message),
        );
      return results;
    });
    return outcome === false ? SESSION_CLOSED : outcome;
  }

  /**
   * Reopens the session, and adds the batches whose events are in the log to `results`. A batch with only
   * state records is not detected and is appended again, which is harmless because state records are
   * idempotent.
   */
  #findLanded(
    batches: readonly EventBatch[],
    results: Map<EventBatch, number | Failure>,
  ): Promise<Failure | undefined> {
    const sent = batches.filter((batch) => !results.has(batch));
    return this.open(this.endOffset, ({ events }) => {
      for (const { eventOffset, event, transaction } of events) {
        const stored = sent.find(({ completion }) => completion?.offset === (transaction && event.offset));
        if (stored !== undefined) results.set(stored, eventOffset);
      }
    });
  }

  /**
   * Waits for the end of the transaction that wrote the event at `eventOffset`. Returns true if it committed,
   * and false if it aborted.
   */
  async isCommitted(eventOffset: number, producerId: number): Promise<boolean | Failure> {
    const { logs, topicId, source, sleeper } = this.#options;
    const request = { source, from: eventOffset, to: eventOffset + 1, waitsFor: producerId };
    while (!sleeper.isClosed) {
      const page = await retry(sleeper, RETRY, () => logs.call(topicId, 'read', request));
      if (isFailure(page)) return page;
      const transaction = page.events[0]?.transaction;
      if (transaction?.isOpen !== true) return transaction?.producerId === producerId;
    }
    return SESSION_CLOSED;
  }
}
