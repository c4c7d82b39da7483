// Chooses the error for a batch that is out of order only because this broker has refused the one before it.
//
// After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka raises its epoch and numbers all unacknowledged batches
// anew. One of them may already be stored, and is then stored twice (librdkafka's issue 4953). After an
// error that says that nothing was written, it repeats them with their numbers, as other clients always do.
//
// Contract: only the few batches that can be in flight behind a refused one get that other error. So a
// producer that has really skipped a sequence learns of it.

import { RecentMap, type Clock } from '@tidemark/core';
import { errorDetail, type ProducePartitionResponse } from '@tidemark/messages';
import { topicOf } from '../requests/produce.ts';

/** An idempotent producer has at most five batches of a partition in flight. */
export const MAX_BATCHES_BEHIND = 4;
/** Limits the remembered refusals of all connections. Each takes up to 400 bytes. */
const MAX_ENTRIES = 10_000;
/** This is the default of `request.timeout.ms`, after which no batch is in flight any more. */
const REMEMBERED_MS = 30_000;

const BEHIND_REFUSED = errorDetail(
  'NOT_ENOUGH_REPLICAS',
  'The batch was not written, because an earlier batch for this partition has failed. Repeat both in order.',
);

interface Refusal {
  readonly atMs: number;
  /** How many further batches may be in flight behind the refused one. */
  behindCount: number;
}

/** Takes a result of a Produce request of this version, and returns the one for the client. */
export type ResultFilter = (result: ProducePartitionResponse, version: number) => ProducePartitionResponse;

export class SequenceGaps {
  readonly #clock: Clock;
  readonly #refusals = new RecentMap<string, Refusal>(MAX_ENTRIES, (refusal) => this.#isExpired(refusal));
  #connectionCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the function through which a new connection must pass all its results, as they become known. */
  open(): ResultFilter {
    const id = ++this.#connectionCount;
    return (result, version) => {
      const { error, partition } = result;
      if (error === undefined) return result;
      const key = `${id} ${topicOf(result, version)} ${partition}`;
      if (error.retriable)
        this.#refusals.set(key, { atMs: this.#clock.monotonicMs(), behindCount: MAX_BATCHES_BEHIND });
      const isBehind = error.name === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && this.#takeBehind(key);
      return isBehind ? { ...result, error: BEHIND_REFUSED } : result;
    };
  }

  #takeBehind(key: string): boolean {
    const refusal = this.#refusals.get(key);
    return refusal !== undefined && !this.#isExpired(refusal) && refusal.behindCount-- > 0;
  }

  #isExpired({ atMs }: Refusal): boolean {
    return this.#clock.monotonicMs() - atMs >= REMEMBERED_MS;
  }
}
