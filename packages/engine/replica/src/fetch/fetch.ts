// The read path: read the available data. If that is all there is and less than `minBytes`, wait for the high
// watermarks to advance and read once more. The memory for a response is reserved before
// reading.

import { type Clock, failure, type Failure, isFailure, type IsolationLevel } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type {
  ReplicaFetchResult,
  FetchOutcome,
  FetchPartition,
  FetchRequest,
  PartitionAddress,
  ReaderFilter,
} from '../requests.ts';
import { FetchOrder, type FetchPosition, type PartitionFetchProgress } from './fetch-order.ts';
import type { FetchPurgatory } from './fetch-purgatory.ts';
import { isFilteredOut } from './filtered-reader.ts';
import { OffsetOutOfRangeCheck, isBeyondLogEnd, type ReadBarrier } from './offset-out-of-range-check.ts';
import {
  awaitsStore,
  readPastEmptyBatches,
  endsReading,
  hasMoreToRead,
  hasOnlyEmptyBatches,
  keepsFetchPriority,
} from './partition-read.ts';
import type { RackAwareReader } from './rack-aware-reader.ts';

/** Throttle time for clients when too many fetches are waiting, in ms. */
const FULL_THROTTLE_MS = 500;

/**
 * A fetch without other data waits at least this long for a download, in ms (Kafka's
 * `remote.fetch.max.wait.ms`).
 */
const DOWNLOAD_WAIT_MS = 500;

export interface PendingFetch {
  readonly response: Promise<ReplicaFetchResult | Failure>;
  /** Called when the client has disconnected. Stops waiting. */
  cancel(): void;
}

/** A requested partition that this broker has. */
interface Target extends FetchPosition {
  readonly request: FetchPartition;
  readonly partition: Partition;
  /** The position of this partition in the request. */
  readonly at: number;
}

interface Targets {
  readonly found: readonly Target[];
  /**
   * The error outcomes of the requested partitions that this broker does not have, at their indexes in the
   * request.
   */
  readonly missing: readonly FetchOutcome[];
  /** Maximum size of the response, in bytes. */
  readonly maxBytes: number;
}

export class FetchPath {
  readonly #find: (address: PartitionAddress) => Partition | Failure;
  readonly #purgatory: FetchPurgatory;
  readonly #maxBytes: number;
  readonly #readBarrier: ReadBarrier;
  readonly #reader: RackAwareReader;
  readonly #clock: Clock;
  readonly #order = new FetchOrder();

  /** `maxBytes`: the broker's `fetch.max.bytes`. */
  constructor(
    find: (address: PartitionAddress) => Partition | Failure,
    purgatory: FetchPurgatory,
    maxBytes: number,
    readBarrier: ReadBarrier,
    reader: RackAwareReader,
    clock: Clock,
  ) {
    this.#find = find;
    this.#purgatory = purgatory;
    this.#maxBytes = maxBytes;
    this.#readBarrier = readBarrier;
    this.#reader = reader;
    this.#clock = clock;
  }

  fetch(request: FetchRequest): PendingFetch {
    let cancelled = false;
    let cancelWait = (): void => undefined;
    const onWait = (cancel: () => void): void => {
      if (cancelled) cancel();
      else cancelWait = cancel;
    };
    const response =
      request.filter === undefined
        ? this.#fetch(request, onWait)
        : this.#fetchMatching(request, request.filter, onWait);
    const counted = (result: ReplicaFetchResult | Failure): ReplicaFetchResult | Failure => {
      if (!isFailure(result)) this.#reader.responded(request.location, fetchSizeBytes(result.outcomes));
      return result;
    };
    return {
      response: request.location === undefined ? response : response.then(counted),
      cancel: () => {
        cancelled = true;
        cancelWait();
      },
    };
  }

  /**
   * Serves a fetch with a filter. If the filter removes all new records, the long poll continues. A reader
   * with a backlog gets a response after each read, which limits the work of one request.
   */
  async #fetchMatching(
    request: FetchRequest,
    { meter }: ReaderFilter,
    onWait: (cancel: () => void) => void,
  ): Promise<ReplicaFetchResult | Failure> {
    const endMs = this.#clock.monotonicMs() + request.maxWaitMs;
    const isIdle = (outcome: FetchOutcome): boolean =>
      !endsReading(outcome) &&
      (outcome.sizeBytes === 0 || isFilteredOut(outcome)) &&
      !hasMoreToRead(outcome, request.isolationLevel);
    let skipped: readonly FetchOutcome[] = [];
    for (let rest = request; ;) {
      const result = await this.#fetch(rest, onWait);
      if (isFailure(result)) return result;
      const readBytes = fetchSizeBytes(result.outcomes);
      const outcomes = result.outcomes.map((each, at) =>
        each.sizeBytes === 0 && !endsReading(each) ? (skipped[at] ?? each) : each,
      );
      const maxWaitMs = Math.ceil(endMs - this.#clock.monotonicMs());
      const mayWait = maxWaitMs > 0 && result.throttleMs === 0 && meter.waitMs === 0;
      if (readBytes === 0 || !mayWait || !result.outcomes.every(isIdle)) {
        // The response also contains the empty batches of earlier reads. Releasing a negative amount reserves
        // their bytes.
        request.memory?.release(readBytes - fetchSizeBytes(outcomes));
        return { ...result, outcomes };
      }
      request.memory?.release(readBytes);
      skipped = outcomes;
      const partitions = request.partitions.map((each, at) => ({
        ...each,
        fetchOffset: outcomes[at]!.nextOffset,
        lastFetchedEpoch: outcomes[at]!.sizeBytes === 0 ? each.lastFetchedEpoch : undefined,
      }));
      rest = { ...request, partitions, maxWaitMs };
    }
  }

  async #fetch(
    request: FetchRequest,
    onWait: (cancel: () => void) => void,
  ): Promise<ReplicaFetchResult | Failure> {
    const targets = this.#targets(request);
    const partitions = targets.found.map(({ partition }) => partition);
    const { isolationLevel } = request;
    const seen = readableBytes(partitions, isolationLevel);
    const seenInvalidations = invalidations(partitions);
    const first = await this.#read(targets, request);
    if (isFailure(first)) return first;
    const missing = Math.max(1, Math.min(request.minBytes, targets.maxBytes)) - fetchSizeBytes(first);
    // With a backlog, respond even below `minBytes`. The read was cut short by a size limit or the end of a
    // segment, so waiting would not make it longer.
    const hasBacklog =
      fetchSizeBytes(first) > 0 && first.some((outcome) => hasMoreToRead(outcome, isolationLevel));
    const isDownloading = first.some(({ download }) => download !== undefined);
    const maxWaitMs = Math.max(request.maxWaitMs, isDownloading ? DOWNLOAD_WAIT_MS : 0);
    if (missing <= 0 || hasBacklog || first.some(endsReading) || maxWaitMs <= 0)
      return { outcomes: first, throttleMs: 0 };
    // Include data and changes that arrived during the first read, otherwise a wake-up could be missed.
    const since = readableBytes(partitions, isolationLevel) - seen;
    const isInvalidated = invalidations(partitions) !== seenInvalidations;
    request.memory?.release(fetchSizeBytes(first));
    request.lease?.clear();
    if (since < missing && !isInvalidated) {
      const waiting = this.#purgatory.wait(partitions, missing - since, maxWaitMs, isolationLevel);
      onWait(() => waiting.cancel());
      if (isDownloading) for (const { download } of first) void download?.then(() => waiting.wake?.());
      const reason = await waiting.woken;
      if (reason === 'cancelled') return { outcomes: [], throttleMs: 0 };
      if (reason === 'full') {
        const again = await this.#read(targets, request);
        return isFailure(again) ? again : { outcomes: again, throttleMs: FULL_THROTTLE_MS };
      }
      // Nothing has happened, so another read would return the same.
      const isSame =
        readableBytes(partitions, isolationLevel) === seen && invalidations(partitions) === seenInvalidations;
      if (isSame && !isDownloading && fetchSizeBytes(first) === 0) return { outcomes: first, throttleMs: 0 };
    }
    const second = await this.#read(targets, request);
    return isFailure(second) ? second : { outcomes: second, throttleMs: 0 };
  }

  #targets({ partitions, maxBytes, location, memory }: FetchRequest): Targets {
    const found: Target[] = [];
    const missing = new Array<FetchOutcome>(partitions.length);
    let wanted = 0;
    for (const [at, request] of partitions.entries()) {
      const partition = this.#find(request.address);
      if (isFailure(partition)) missing[at] = this.#reader.missing(request, partition, location);
      else found.push({ request, partition, offset: request.fetchOffset, at });
      wanted += request.maxBytes;
    }
    return {
      found,
      missing,
      maxBytes: Math.min(maxBytes, this.#maxBytes, wanted, memory?.maxBytes ?? Infinity),
    };
  }

  /**
   * Reads each partition once. The outcomes are in the order of the request, even if the partitions were read
   * in another order.
   */
  async #read(
    { found, missing, maxBytes: taken }: Targets,
    { isolationLevel, maxBytes, lease, filter, location, memory }: FetchRequest,
  ): Promise<readonly FetchOutcome[] | Failure> {
    if (memory !== undefined && !memory.tryAcquire(taken) && !(await memory.acquire(taken))) {
      return failure('THROTTLING_QUOTA_EXCEEDED', 'the fetch has ended while it waited for memory');
    }
    const outcomes = missing.slice();
    const progressList: PartitionFetchProgress[] = [];
    let left = Math.min(maxBytes, this.#maxBytes, memory?.maxBytes ?? Infinity);
    let [hasRecords, earlierDownloads] = [false, 0];
    const beyondEnd = new OffsetOutOfRangeCheck(this.#readBarrier);
    for (const target of this.#order.sorted(found)) {
      const { request, partition, offset } = target;
      const range = {
        offset,
        currentLeaderEpoch: request.currentLeaderEpoch,
        lastFetchedEpoch: request.lastFetchedEpoch,
        location,
        isolationLevel,
        maxBytes: Math.min(request.maxBytes, left),
        atLeastOne: !hasRecords && maxBytes > 0,
        earlierDownloads,
        isForClient: true,
        lease,
      };
      const reading = this.#reader.read(partition, range, filter);
      let outcome = reading instanceof Promise ? await reading : reading;
      if (filter === undefined && hasOnlyEmptyBatches(outcome))
        outcome = await readPastEmptyBatches(partition, range, outcome);
      if (isBeyondLogEnd(outcome, offset)) outcome = await beyondEnd.confirm(partition, outcome);
      outcomes[target.at] = outcome;
      const { sizeBytes, nextOffset } = outcome;
      hasRecords ||= sizeBytes > 0;
      if (outcome.download !== undefined) earlierDownloads += 1;
      const isWaiting = awaitsStore(outcome) || keepsFetchPriority(range, request.maxBytes, outcome);
      if (sizeBytes > 0 || isWaiting) progressList.push({ partition, offset, nextOffset, isWaiting });
      left = Math.max(0, left - Math.max(sizeBytes, outcome.scannedBytes ?? 0));
    }
    this.#order.responded(progressList);
    memory?.release(taken - fetchSizeBytes(outcomes));
    return outcomes;
  }
}

function readableBytes(partitions: readonly Partition[], isolationLevel: IsolationLevel | undefined): number {
  const isCommitted = isolationLevel === 'read_committed';
  return partitions.reduce(
    (sum, { progress }) => sum + (isCommitted ? progress.stableBytes : progress.readableBytes),
    0,
  );
}

function invalidations(partitions: readonly Partition[]): number {
  return partitions.reduce((sum, each) => sum + each.progress.invalidations, 0);
}

/** Total size of the batches in the outcomes, in bytes. */
export function fetchSizeBytes(outcomes: readonly FetchOutcome[]): number {
  let bytes = 0;
  for (const outcome of outcomes) bytes += outcome.sizeBytes;
  return bytes;
}
