// The read path: read the available data. If that is less than `minBytes`, wait for the high watermarks to advance and read once more. The
// memory for a response is reserved in the response budget before reading.

import { failure, type Failure, isFailure, type IsolationLevel } from '@tidemark/core';
import { BeyondEndCheck, isBeyondEnd, type ReadBarrier } from './beyond-end.ts';
import type { ByteBudget } from './byte-budget.ts';
import type { FetchPurgatory } from './fetch-purgatory.ts';
import type { Partition } from './partition.ts';
import { afterEmptyBatches, fetchFailure, isWithoutRecords, readPartition } from './partition-read.ts';
import type {
  FetchAnswer,
  FetchOutcome,
  FetchPartition,
  FetchRequest,
  PartitionAddress,
} from './requests.ts';

/** Throttle time for clients when too many fetches are waiting, in ms. */
const FULL_THROTTLE_MS = 500;

/**
 * Added to `#start` for each request. Multiples of the golden ratio do not repeat, so each partition gets its turn even if the client rotates
 * its partitions as well, or if several clients take turns.
 */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

export interface Fetching {
  readonly answer: Promise<FetchAnswer | Failure>;
  /** Called when the client has disconnected. Stops waiting. */
  cancel(): void;
}

interface Target {
  readonly request: FetchPartition;
  readonly partition: Partition | Failure;
}

export class FetchPath {
  readonly #find: (address: PartitionAddress) => Partition | Failure;
  readonly #purgatory: FetchPurgatory;
  readonly #responses: ByteBudget;
  readonly #maxBytes: number;
  readonly #readBarrier: ReadBarrier;
  /** Where the next request starts to read, as a fraction of its partitions. Varies so that no partition is always served last. */
  #start = 0;

  /** `maxBytes`: the broker's `fetch.max.bytes`. */
  constructor(
    find: (address: PartitionAddress) => Partition | Failure,
    purgatory: FetchPurgatory,
    responses: ByteBudget,
    maxBytes: number,
    readBarrier: ReadBarrier,
  ) {
    this.#find = find;
    this.#purgatory = purgatory;
    this.#responses = responses;
    this.#maxBytes = maxBytes;
    this.#readBarrier = readBarrier;
  }

  /**
   * The response bytes stay reserved in the response budget. The caller gives back `sizeOf(answer)` once they are sent or the client has
   * disconnected.
   */
  fetch(request: FetchRequest): Fetching {
    let cancelled = false;
    let cancelWait = (): void => undefined;
    const answer = this.#fetch(request, (cancel) => {
      if (cancelled) cancel();
      else cancelWait = cancel;
    });
    return {
      answer,
      cancel: () => {
        cancelled = true;
        cancelWait();
      },
    };
  }

  async #fetch(request: FetchRequest, onWait: (cancel: () => void) => void): Promise<FetchAnswer | Failure> {
    const targets = request.partitions.map((each): Target => ({
      request: each,
      partition: this.#find(each.address),
    }));
    const partitions = targets.flatMap(({ partition }) => (isFailure(partition) ? [] : [partition]));
    const start = Math.floor(this.#start * targets.length);
    this.#start = (this.#start + GOLDEN_RATIO) % 1;
    const { isolationLevel } = request;
    const seen = readableBytes(partitions, isolationLevel);
    const seenDisturbances = disturbances(partitions);
    const first = await this.#read(targets, request, start);
    if (isFailure(first)) return first;
    const missing = Math.max(1, request.minBytes) - sizeOf(first);
    const failed = first.some((outcome) => outcome.failure !== undefined);
    if (missing <= 0 || failed || request.maxWaitMs <= 0) return { outcomes: first, throttleMs: 0 };
    // Include data and changes that arrived during the first read, otherwise a wake-up could be missed.
    const since = readableBytes(partitions, isolationLevel) - seen;
    const isDisturbed = disturbances(partitions) !== seenDisturbances;
    this.#responses.giveBack(sizeOf(first));
    if (since < missing && !isDisturbed) {
      const waiting = this.#purgatory.wait(partitions, missing - since, request.maxWaitMs, isolationLevel);
      onWait(() => waiting.cancel());
      const reason = await waiting.woken;
      if (reason === 'cancelled') return { outcomes: [], throttleMs: 0 };
      if (reason === 'full') {
        const again = await this.#read(targets, request, start);
        return isFailure(again) ? again : { outcomes: again, throttleMs: FULL_THROTTLE_MS };
      }
      // Nothing has happened, so another read would return the same.
      const isSame =
        readableBytes(partitions, isolationLevel) === seen && disturbances(partitions) === seenDisturbances;
      if (isSame && sizeOf(first) === 0) return { outcomes: first, throttleMs: 0 };
    }
    const second = await this.#read(targets, request, start);
    return isFailure(second) ? second : { outcomes: second, throttleMs: 0 };
  }

  /** Reads the partitions from `start` on. The outcomes keep the order of the request. */
  async #read(
    targets: readonly Target[],
    request: FetchRequest,
    start: number,
  ): Promise<readonly FetchOutcome[] | Failure> {
    const limit = Math.min(request.maxBytes, this.#maxBytes);
    const wanted = targets.reduce((sum, { request: each }) => sum + each.maxBytes, 0);
    const taken = Math.min(limit, wanted);
    if (!(await this.#responses.take(taken))) {
      return failure('THROTTLING_QUOTA_EXCEEDED', 'too many fetches are waiting for memory: try again later');
    }
    const outcomes = new Array<FetchOutcome>(targets.length);
    let left = limit;
    let anything = false;
    const beyondEnd = new BeyondEndCheck(this.#readBarrier);
    for (let turn = 0; turn < targets.length; turn++) {
      const at = (start + turn) % targets.length;
      const { request: each, partition } = targets[at]!;
      if (isFailure(partition)) {
        outcomes[at] = fetchFailure(each.address, partition);
        continue;
      }
      const range = {
        offset: each.fetchOffset,
        currentLeaderEpoch: each.currentLeaderEpoch,
        isolationLevel: request.isolationLevel,
        maxBytes: Math.min(each.maxBytes, left),
        atLeastOne: !anything,
      };
      const reading = readPartition(partition, range);
      let outcome = reading instanceof Promise ? await reading : reading;
      if (isWithoutRecords(outcome)) outcome = await afterEmptyBatches(partition, range, outcome);
      if (isBeyondEnd(outcome, range.offset)) outcome = await beyondEnd.confirm(partition, outcome);
      outcomes[at] = outcome;
      left = Math.max(0, left - outcome.sizeBytes);
      anything ||= outcome.sizeBytes > 0;
    }
    // The first batch may be larger than the reserved size. The budget is then overdrawn, and the next fetch waits.
    this.#responses.giveBack(taken - sizeOf(outcomes));
    return outcomes;
  }
}

function readableBytes(partitions: readonly Partition[], isolationLevel: IsolationLevel | undefined): number {
  const isCommitted = isolationLevel === 'read_committed';
  return partitions.reduce((sum, each) => sum + (isCommitted ? each.stableBytes : each.readableBytes), 0);
}

function disturbances(partitions: readonly Partition[]): number {
  return partitions.reduce((sum, each) => sum + each.disturbances, 0);
}

/** Total size of the batches in the outcomes, in bytes. */
export function sizeOf(outcomes: readonly FetchOutcome[]): number {
  let bytes = 0;
  for (const outcome of outcomes) bytes += outcome.sizeBytes;
  return bytes;
}
