// Searches partitions for clients, so that they need not read all records.
//
// Contract: searches wait for each other and take at most half of the event loop's time. Each one ends after
// a limited time, and the client continues at `nextOffset`. Search indexes change only how much is read. The
// caller gives `foundBytes` back to the budget when the response was sent. A search gives up its turn while
// it waits for the object store.

import { Mutex, withTimeout } from '@tidemark/async';
import {
  failure,
  isFailure,
  partitionName,
  type Clock,
  type Failure,
  type IsolationLevel,
  type Offset,
} from '@tidemark/core';
import { parseSelector, type RecordFilter } from '@tidemark/filter';
import { RecordCursor, type Codecs } from '@tidemark/record';
import { readableEnd, readPartition } from '../fetch/partition-read.ts';
import { deliverableBatches } from '../fetch/read-batches.ts';
import type { Partition } from '../partition.ts';
import type { ReplicaManager } from '../replica-manager.ts';
import type { FetchOutcome, PartitionAddress } from '../requests.ts';
import { CpuThrottle } from './cpu-throttle.ts';
import { SearchIndexing } from './search-indexing.ts';
import { SearchPage } from './search-page.ts';

export interface RecordSearchOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
}

export interface RecordSearchRequest {
  readonly address: PartitionAddress;
  readonly fromOffset: Offset;
  /** The offset after the last one to search. */
  readonly endOffset: Offset;
  /** A record must match all of them. See the package `filter` for the language. */
  readonly selectors: readonly string[];
  readonly isolationLevel: IsolationLevel;
  readonly maxRecords: number;
  /** Whether the client has stopped waiting. */
  readonly isCancelled: () => boolean;
}

const MAX_FOUND_BYTES = 1024 * 1024;
const READ_BYTES = 1024 * 1024;
/** Time for one request, including pauses, in ms. */
const SEARCH_MS = 500;
/** Number of records that are searched between two chances to pause. They take about a millisecond. */
const RECORDS_PER_STEP = 5_000;
/** How long a search waits for the object store, in ms. This is less than the request timeouts of clients. */
const DOWNLOAD_WAIT_MS = 10_000;
const SLOW_DOWNLOAD = failure(
  'KAFKA_STORAGE_ERROR',
  `the download from the object store takes more than ${DOWNLOAD_WAIT_MS} ms and continues: try again`,
);

interface PendingDownload {
  readonly download: Promise<void>;
}

export class RecordSearch {
  readonly #options: RecordSearchOptions;
  readonly #indexing: SearchIndexing;
  readonly #mutex = new Mutex();

  constructor(options: RecordSearchOptions) {
    this.#options = options;
    this.#indexing = new SearchIndexing(options.clock, options);
  }

  /**
   * INVALID_REQUEST for an invalid selector. OFFSET_NOT_AVAILABLE if the range begins after the last record
   * that can be read, for example on a new leader.
   */
  async search(request: RecordSearchRequest): Promise<SearchPage | Failure> {
    const filters: RecordFilter[] = [];
    for (const selector of request.selectors) {
      const parsed = parseSelector(selector);
      if (!parsed.ok) return failure('INVALID_REQUEST', parsed.message);
      if (parsed.filter !== undefined) filters.push(parsed.filter);
    }
    const page = new SearchPage(filters, request.fromOffset, {
      endOffset: request.endOffset,
      maxRecords: request.maxRecords,
      maxBytes: MAX_FOUND_BYTES,
    });
    const { clock } = this.#options;
    for (const endMs = clock.monotonicMs() + DOWNLOAD_WAIT_MS; ;) {
      const result = await this.#mutex.run(() => this.#found(request, page));
      if (!('download' in result)) return result;
      const leftMs = endMs - clock.monotonicMs();
      if (leftMs <= 0) return SLOW_DOWNLOAD;
      await withTimeout(
        clock,
        Math.ceil(leftMs),
        () => result.download,
        () => undefined,
      );
    }
  }

  async #found(
    request: RecordSearchRequest,
    page: SearchPage,
  ): Promise<SearchPage | Failure | PendingDownload> {
    const pace = new CpuThrottle(this.#options.clock);
    const obstacle = await this.#run(request, page, pace);
    page.workedMs += pace.workedMs;
    // If the search has made progress, return that page. The client meets the error or the download with its
    // next request.
    if (obstacle !== undefined && page.nextOffset === request.fromOffset) return obstacle;
    return page;
  }

  /** Searches until the page or the time is over. */
  async #run(
    request: RecordSearchRequest,
    page: SearchPage,
    pace: CpuThrottle,
  ): Promise<Failure | PendingDownload | undefined> {
    const { clock, codecs } = this.#options;
    const endMs = clock.monotonicMs() + SEARCH_MS;
    // Skip the CRC check, because the log has already checked the batches.
    const cursor = new RecordCursor({ codecs, checkCrcs: false });
    while (!page.isDone() && clock.monotonicMs() < endMs && !request.isCancelled()) {
      const partition = this.#options.replicas.findPartition(request.address);
      if (isFailure(partition)) return partition;
      // Retention may have deleted records since the client has requested the offsets.
      page.advance(partition.log.logStartOffset);
      if (page.isDone()) return undefined;
      pace.begin();
      const maxBytes = await this.#skip(partition, request, page);
      await pace.keep();
      // If the index has ruled out the rest of the segment, try the index of the next segment before reading.
      if (maxBytes === 0 || page.isDone()) continue;
      const outcome = await this.#read(partition, request.isolationLevel, page.nextOffset, maxBytes);
      if (isFailure(outcome)) return outcome;
      if (outcome.download !== undefined) return { download: outcome.download };
      pace.begin();
      for (const { part, from, to, lastOffset } of deliverableBatches(outcome)) {
        cursor.load(part.subarray(from, to), page.nextOffset);
        while (page.search(cursor, RECORDS_PER_STEP)) await pace.keep();
        if (cursor.failure !== undefined || page.isDone()) return cursor.failure;
        page.searchedBytes += to - from;
        page.advance(lastOffset + 1);
        await pace.keep();
      }
      page.advance(outcome.nextOffset);
    }
    return undefined;
  }

  /**
   * Advances to the next batches that may match, according to the index of the segment. Returns how much to
   * read from there on: 0 if the rest of the segment was skipped.
   */
  async #skip(partition: Partition, request: RecordSearchRequest, page: SearchPage): Promise<number> {
    const { terms, nextOffset } = page;
    // Skip no further than the readable end. Later records may not be committed yet, and could still be
    // replaced.
    const upTo = Math.min(request.endOffset, readableEnd(partition, request.isolationLevel)) as Offset;
    // Do not use the index unless this broker leads and the offset is readable. The following read then
    // returns the error.
    const isRejected = nextOffset >= upTo || partition.checkLeader(undefined) !== undefined;
    if (terms.length === 0 || isRejected) return READ_BYTES;
    const { log } = partition;
    const plan = await log.search.plan({ from: nextOffset, upTo, terms, maxBytes: READ_BYTES });
    // Ignore the index of a thinned segment, because it lacks the records that are only in the object store.
    if (nextOffset < log.localCompleteFrom) return READ_BYTES;
    if (!plan.isIndexed) {
      if (plan.indexable !== undefined) this.#indexing.request(partition.localLog, plan.indexable);
      return READ_BYTES;
    }
    page.skippedBytes += plan.skippedBytes;
    page.advance(plan.offset);
    return plan.offset === upTo ? READ_BYTES : plan.sizeBytes;
  }

  /**
   * Reads the next batches. This checks the leadership again, because the partition can be deleted or move
   * away while the search pauses.
   */
  async #read(
    partition: Partition,
    isolationLevel: IsolationLevel,
    offset: Offset,
    maxBytes: number,
  ): Promise<FetchOutcome | Failure> {
    const range = { offset, currentLeaderEpoch: undefined, isolationLevel, maxBytes, atLeastOne: true };
    const outcome = await readPartition(partition, { ...range, mayDefer: true });
    if (outcome.failure !== undefined) return outcome.failure;
    if (outcome.sizeBytes > 0 || outcome.download !== undefined) return outcome;
    const name = partitionName(partition.topic, partition.index);
    return failure('OFFSET_NOT_AVAILABLE', `offset ${offset} of ${name} cannot be read yet`);
  }
}
