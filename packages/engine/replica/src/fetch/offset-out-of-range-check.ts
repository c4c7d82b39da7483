// A consumer that gets OFFSET_OUT_OF_RANGE resets its position, and then reads records again or skips some.
// If the offset is beyond the end of the log, another broker may have become the leader and have it, while
// this one does not know that yet, for example after a pause. So this broker sends that response only with
// current metadata.

import { failure, partitionName, type Failure, type LeaderEpoch } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { FetchOutcome } from '../requests.ts';
import { fetchFailure } from './partition-read.ts';

/** Resolves when the metadata of this broker contains all changes that were committed before the call. */
export type ReadBarrier = (timeoutMs: number) => Promise<{ readonly ok: true } | Failure>;

/**
 * Timeout of the metadata read barrier, in ms. It limits how long the check delays the other partitions of
 * the response.
 */
const CURRENT_WITHIN_MS = 1_000;

export const isBeyondLogEnd = ({ failure: failed, logStartOffset }: FetchOutcome, offset: number): boolean =>
  failed?.error === 'OFFSET_OUT_OF_RANGE' && offset > logStartOffset;

/**
 * Confirms the OFFSET_OUT_OF_RANGE errors of one fetch response. All partitions of the response share one
 * metadata read barrier.
 */
export class OffsetOutOfRangeCheck {
  readonly #readBarrier: ReadBarrier;
  #current: ReturnType<ReadBarrier> | undefined;

  constructor(readBarrier: ReadBarrier) {
    this.#readBarrier = readBarrier;
  }

  /**
   * Returns the outcome if this broker is still the leader, and otherwise an error after which the client
   * looks for the leader.
   */
  async confirm(partition: Partition, outcome: FetchOutcome): Promise<FetchOutcome> {
    const current = await (this.#current ??= this.#readBarrier(CURRENT_WITHIN_MS));
    if (current.ok && partition.checkLeader(outcome.leaderEpoch as LeaderEpoch) === undefined) return outcome;
    const message = `${partitionName(partition.topic, partition.index)} may have another leader: refresh the metadata`;
    return fetchFailure(outcome, failure('NOT_LEADER_OR_FOLLOWER', message), partition);
  }
}
