// Remembers the hidden offsets that a connection has fetched last. kafka-go and rskafka ignore empty batches,
// and always ask for the offset after their last record. Contract: such a fetch continues after the gap, so
// it gets through a gap of any size, and waits at the end of the log. No visible record is skipped.

import type { BrokerContext } from '@tidemark/api';
import type { MemoryAccount } from '@tidemark/async';
import {
  errorDetail,
  type FetchPartitionOutput,
  type FetchPartitionResponse,
  type FetchResponseData,
} from '@tidemark/messages';
import { batchLastOffset, batchSizeBytes, readBatchHeader, RecordCursor } from '@tidemark/record';
import { resizeSession } from '../server/session-memory.ts';
import { partitionKey } from './duplicate-items.ts';
import { endOfGap, visibleBatches, withBatches, type VisibleBatches } from './own-records.ts';

/** No offset from `firstOffset` to the last offset of `end` has a visible record. */
interface Gap {
  readonly firstOffset: number;
  readonly end: Uint8Array;
  /** The log that has the gap. See `logOf`. */
  readonly log: string | undefined;
}

/** The memory of a gap in a topic with the longest name. */
const GAP_BYTES = 1_024;
/** A fetch decompresses at most one batch, and only up to this size, to find its last record. */
const MAX_INFLATED_BYTES = 4 * 1_024 * 1_024;

const LOG_REPLACED = errorDetail('NOT_LEADER_OR_FOLLOWER', 'the leader has changed during the fetch');

type Context = Pick<BrokerContext, 'codecs' | 'metadata'>;

export class KnownGaps {
  readonly #context: Context;
  readonly #connection: MemoryAccount;
  readonly #gaps = new Map<string, Gap>();
  #memory: MemoryAccount | undefined;
  #mayInflate = false;

  constructor(context: Context, connection: MemoryAccount) {
    this.#context = context;
    this.#connection = connection;
  }

  /**
   * Fetches partitions that are identified by name, and hides Tidemark's own records. `read` must return one
   * result for each partition, in the same order.
   */
  async fetch(
    partitions: readonly FetchPartitionOutput[],
    version: number,
    read: (partitions: FetchPartitionOutput[]) => Promise<FetchResponseData>,
  ): Promise<FetchResponseData> {
    const { metadata } = this.#context;
    const before = metadata.image;
    const gaps = partitions.map((wanted) => this.#take(wanted));
    const response = await read(
      partitions.map((wanted, at) => {
        const gap = gaps[at];
        return gap === undefined ? wanted : { ...wanted, fetchOffset: batchLastOffset(gap.end) + 1 };
      }),
    );
    this.#mayInflate = true;
    const results = response.results.map((result, at) => {
      if (result.error !== undefined) return result;
      const [wanted, skipped] = [partitions[at]!, gaps[at]];
      if (skipped !== undefined && skipped.log !== logOf(metadata.image, wanted))
        return { ...result, error: LOG_REPLACED, parts: [], sizeBytes: 0 };
      const visible = this.#visibleFrom(wanted.fetchOffset, result, version);
      if ((visible ?? result).parts.length > 0) return visible ? withBatches(result, visible) : result;
      const end = visible?.end ?? skipped?.end;
      if (end === undefined) return result;
      this.#add(wanted, { firstOffset: wanted.fetchOffset, end, log: logOf(before, wanted) });
      return withBatches(result, { parts: [], end });
    });
    if (this.#memory !== undefined) this.#resize(this.#gaps.size);
    return { results, throttleMs: response.throttleMs };
  }

  /** Forgets the gap of a partition, and returns it if the fetch begins there. */
  #take(wanted: FetchPartitionOutput): Gap | undefined {
    const gap = this.#gaps.size === 0 ? undefined : this.#gaps.get(partitionKey(wanted));
    if (gap === undefined) return undefined;
    this.#gaps.delete(partitionKey(wanted));
    const isInside = gap.firstOffset <= wanted.fetchOffset && wanted.fetchOffset <= batchLastOffset(gap.end);
    return isInside && gap.log === logOf(this.#context.metadata.image, wanted) ? gap : undefined;
  }

  #add(wanted: FetchPartitionOutput, gap: Gap): void {
    if (this.#resize(this.#gaps.size + 1)) this.#gaps.set(partitionKey(wanted), gap);
  }

  #resize(count: number): boolean {
    if (this.#connection.isClosed) return false;
    return resizeSession((this.#memory ??= this.#connection.open()), count * GAP_BYTES);
  }

  /** A gap can also begin inside a batch, if the last records of that batch were scheduled or compacted. */
  #visibleFrom(offset: number, result: FetchPartitionResponse, version: number): VisibleBatches | undefined {
    const visible = visibleBatches(result, version);
    const { parts } = visible ?? result;
    const isOneBatch = parts.length === 1 && batchSizeBytes(parts[0]!, 0) === parts[0]!.length;
    if (!isOneBatch || this.#mayHaveRecordFrom(offset, parts[0]!)) return visible;
    return { parts: [], end: visible?.end ?? endOfGap(parts[0]!, 0, version) };
  }

  #mayHaveRecordFrom(offset: number, batch: Uint8Array): boolean {
    const { baseOffset, recordCount, compression } = readBatchHeader(batch);
    if (offset < baseOffset + recordCount) return true;
    if (compression !== 'none') {
      if (!this.#mayInflate) return true;
      this.#mayInflate = false;
    }
    const { codecs } = this.#context;
    const cursor = new RecordCursor({ codecs, checkCrcs: false, maxInflatedBytes: MAX_INFLATED_BYTES });
    cursor.load(batch, offset);
    return cursor.next() || cursor.failure !== undefined;
  }
}

/** Changes when other records can take the offsets of a gap: in a recreated topic, or after an election. */
function logOf(image: Context['metadata']['image'], wanted: FetchPartitionOutput): string | undefined {
  const topic = image.topicByName(wanted.topic);
  return topic && `${topic.id}/${topic.partitions[wanted.partition]?.leaderEpoch}`;
}
