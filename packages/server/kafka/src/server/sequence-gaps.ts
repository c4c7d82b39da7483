// Chooses the error for a batch that is out of order only because the one before it has failed.
//
// After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka raises its epoch and numbers all unacknowledged batches
// anew. One of them may already be stored, and is then stored twice, as
// findings/librdkafka-idempotent-duplicates.sh shows. After an error that says that nothing was written, it
// repeats them with their numbers.
//
// Contract: only the few batches that can be in flight behind a failed one get that other error. So a
// producer that has really skipped a sequence learns of it.

import { RecentMap, type Clock } from '@tidemark/core';
import { errorDetail, type ProducePartitionResponse, type ProduceResponseData } from '@tidemark/messages';
import { topicOf } from '../requests/produce.ts';

/** An idempotent producer has at most five batches of a partition in flight. */
export const MAX_BATCHES_BEHIND = 4;
/** Limits the remembered batches of all connections. Each takes up to 400 bytes. */
const MAX_ENTRIES = 10_000;
/** This is the default of `request.timeout.ms`, after which no batch is in flight any more. */
const REMEMBERED_MS = 30_000;

const BEHIND_FAILED = errorDetail(
  'NOT_ENOUGH_REPLICAS',
  'The batch was not written, because an earlier batch for this partition has failed. Repeat both in order.',
);

/** The latest batch of a connection and a partition that got a retriable error. */
interface FailedBatch {
  readonly atMs: number;
  /** How many further batches may be in flight behind it. */
  behindCount: number;
}

/** Takes the response to a Produce request of this version, and returns the one for the client. */
export type ProduceFilter = (response: ProduceResponseData, version: number) => ProduceResponseData;

export class SequenceGaps {
  readonly #clock: Clock;
  readonly #failed = new RecentMap<string, FailedBatch>(MAX_ENTRIES, (batch) => this.#isExpired(batch));
  #connectionCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the function through which a new connection must pass its responses, as they become known. */
  open(): ProduceFilter {
    const id = ++this.#connectionCount;
    return (response, version) => {
      if (response.results.every(({ error }) => error === undefined)) return response;
      return { ...response, results: response.results.map((result) => this.#filter(id, result, version)) };
    };
  }

  #filter(connectionId: number, result: ProducePartitionResponse, version: number): ProducePartitionResponse {
    const { error, partition } = result;
    if (error === undefined) return result;
    const key = `${connectionId} ${topicOf(result, version)} ${partition}`;
    if (error.retriable)
      this.#failed.set(key, { atMs: this.#clock.monotonicMs(), behindCount: MAX_BATCHES_BEHIND });
    const isBehind = error.name === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && this.#takeBehind(key);
    return isBehind ? { ...result, error: BEHIND_FAILED } : result;
  }

  #takeBehind(key: string): boolean {
    const batch = this.#failed.get(key);
    return batch !== undefined && !this.#isExpired(batch) && batch.behindCount-- > 0;
  }

  #isExpired({ atMs }: FailedBatch): boolean {
    return this.#clock.monotonicMs() - atMs >= REMEMBERED_MS;
  }
}
