// A fetch session of a client (KIP-227): the partitions that it reads, and what it knows about them. Requests
// contain only the partitions that the client adds, changes or forgets, and responses only those with news.

import type { FetchPartitionOutput, FetchPartitionResponse } from '@tidemark/messages';
import { SESSION_BYTES, sessionPartitionBytes } from './session-memory.ts';

/** What the client wants to read from a partition, and the offsets that it received last. */
interface SessionPartition extends FetchedPartition {
  readonly key: string;
  highWatermark: number;
  logStartOffset: number;
}

/** A partition by topic ID or, in old versions, by topic name. */
export type PartitionReference = Pick<FetchPartitionOutput, 'topic' | 'topicId' | 'partition'>;

const partitionKey = ({ topic, topicId, partition }: PartitionReference): string =>
  `${topicId === '' ? topic : topicId}/${partition}`;

export interface FetchedPartition extends FetchPartitionOutput {
  /**
   * Leader epoch of the last record that the client has read. If it is -1 or missing, the fetch is not
   * checked for divergence.
   */
  readonly lastFetchedEpoch?: number;
}

export interface FetchResult extends FetchPartitionResponse {
  readonly divergingEpoch?: { readonly epoch: number; readonly endOffset: number };
}

export class FetchSession {
  /** Positive and unique on this broker. */
  readonly id: number;
  /** Whether the client names topics by ID. */
  readonly usesTopicIds: boolean;
  readonly principal: string | undefined;
  readonly createdAtMs: number;
  lastUsedMs: number;
  /** The epoch of the next request. */
  epoch = 1;
  readonly #partitions = new Map<string, SessionPartition>();

  constructor(id: number, usesTopicIds: boolean, nowMs: number, principal?: string) {
    this.id = id;
    this.principal = principal;
    this.usesTopicIds = usesTopicIds;
    this.createdAtMs = nowMs;
    this.lastUsedMs = nowMs;
  }

  get partitionCount(): number {
    return this.#partitions.size;
  }

  get heapBytes(): number {
    let bytes = SESSION_BYTES;
    for (const partition of this.#partitions.values()) bytes += sessionPartitionBytes(partition);
    return bytes;
  }

  get partitions(): readonly SessionPartition[] {
    return [...this.#partitions.values()];
  }

  update(changed: readonly FetchedPartition[], forgotten: readonly PartitionReference[]): void {
    for (const wanted of changed) {
      const key = partitionKey(wanted);
      this.#partitions.set(key, newPartition(key, wanted, this.#partitions.get(key)));
    }
    for (const reference of forgotten) this.#partitions.delete(partitionKey(reference));
  }

  /**
   * Moves the partitions that have returned records to the end, because the client cannot reorder those of a
   * session. There is one result for each partition, in the same order.
   */
  rotate(partitions: readonly SessionPartition[], results: readonly FetchResult[]): void {
    if (results.every(({ sizeBytes }) => sizeBytes > 0)) return;
    for (const [at, partition] of partitions.entries()) {
      if (results[at]!.sizeBytes === 0) continue;
      const { key } = partition;
      if (this.#partitions.delete(key)) this.#partitions.set(key, partition);
    }
  }
}

/** Lists each field, because a spread would double the memory of the object. */
const newPartition = (
  key: string,
  wanted: FetchedPartition,
  known: SessionPartition | undefined,
): SessionPartition => ({
  key,
  topic: wanted.topic,
  topicId: wanted.topicId,
  partition: wanted.partition,
  currentLeaderEpoch: wanted.currentLeaderEpoch ?? -1,
  fetchOffset: wanted.fetchOffset,
  lastFetchedEpoch: wanted.lastFetchedEpoch ?? -1,
  partitionMaxBytes: wanted.partitionMaxBytes,
  positionId: wanted.positionId,
  highWatermark: known?.highWatermark ?? -1,
  logStartOffset: known?.logStartOffset ?? -1,
});

/**
 * Returns only the results that the client needs: those with records, an error, a redirect, a diverging epoch
 * or changed offsets. Also stores the reported offsets in `partitions` for the next comparison. `results` has
 * one entry for each partition, in the same order.
 */
export function changedFetchResults(
  partitions: readonly SessionPartition[],
  results: readonly FetchResult[],
): readonly FetchResult[] {
  return results.filter((result, at) => {
    const known = partitions[at]!;
    const { highWatermark, logStartOffset, error, sizeBytes } = result;
    const isMoved = highWatermark !== known.highWatermark || logStartOffset !== known.logStartOffset;
    // An error resets the stored high watermark, so that the next result is sent even if the offsets have not
    // changed.
    known.highWatermark = error === undefined ? highWatermark : -1;
    known.logStartOffset = logStartOffset;
    if (result.preferredReadReplica !== undefined) return true;
    return isMoved || error !== undefined || sizeBytes > 0 || result.divergingEpoch !== undefined;
  });
}
