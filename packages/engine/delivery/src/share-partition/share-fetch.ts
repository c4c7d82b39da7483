// Fetches records for a member of a share group: takes what is available, or waits until there is something.
//
// Contract: nothing polls. A record that becomes available wakes one waiting member; if that member takes
// something else, it wakes the next.

import { failure, isFailure, type Clock, type Failure } from '@tidemark/core';
import { countRecords } from '@tidemark/queue';
import { fetchSizeBytes as fetchedBytes, type ReplicaManager, type ResponseMemory } from '@tidemark/replica';
import { NOTHING_ACQUIRED, type AcquiredBatches, type AcquireOptions } from './share-leader-types.ts';
import type { SharePartitionLeader } from './share-partition-leader.ts';
import { isMostlyUnacquired, sliceDelivery, trimDelivery } from './trimmed-delivery.ts';

export interface ShareFetchRequest extends AcquireOptions {
  readonly member: string;
  /** The batches of the response stay reserved in it. Only members within the node have none. */
  readonly memory?: ResponseMemory | undefined;
  readonly maxWaitMs: number;
  /**
   * The fetch waits until the logs contain this many bytes from the group's next records on, before it locks
   * any record. Default: 1.
   */
  readonly minBytes?: number;
  readonly partitions: readonly SharePartitionLeader[];
}

/** One result for each partition of the request. */
export type ShareFetchResult = readonly (AcquiredBatches | Failure)[];

export interface PendingShareFetch {
  readonly response: Promise<ShareFetchResult>;
  /** Stops waiting for records. */
  cancel(): void;
}

/**
 * Maximum size of the records from one partition in a response, as for other consumers
 * (`max.partition.fetch.bytes`).
 */
const PARTITION_BYTES = 1024 * 1024;
/**
 * Minimum wait of a fetch if the group has a rate or concurrency limit. Permits and slots have to be
 * requested first, so a fetch that never waited would never get records.
 */
const PERMIT_WAIT_MS = 100;
const RESOLVED_NOTHING = Promise.resolve(NOTHING_ACQUIRED);
const ENDED = failure('THROTTLING_QUOTA_EXCEEDED', 'the fetch has ended while it waited for memory');

export class ShareFetchPath {
  readonly #clock: Clock;
  readonly #replicas: Pick<ReplicaManager, 'fetch' | 'trimmer'>;
  readonly #maxWaiting: number;
  readonly #waiting = new Set<Wait>();
  /**
   * Map from share partition to the number of the last request that read it first, used to rotate fairly
   * among partitions. A single round-robin counter for all groups could give one group the same first
   * partition every time.
   */
  readonly #lastFirst = new WeakMap<SharePartitionLeader, number>();
  #requestCount = 0;
  #isClosed = false;

  /** `maxWaiting` limits the number of waiting fetches. Fetches above the limit respond without waiting. */
  constructor(clock: Clock, replicas: Pick<ReplicaManager, 'fetch' | 'trimmer'>, maxWaiting: number) {
    this.#clock = clock;
    this.#replicas = replicas;
    this.#maxWaiting = maxWaiting;
  }

  fetch(request: ShareFetchRequest): PendingShareFetch {
    const wait = new Wait();
    return { response: this.#fetch(request, wait), cancel: () => wait.cancel() };
  }

  /** Ends all waits. Later requests do not wait. */
  close(): void {
    this.#isClosed = true;
    this.endWaits();
  }

  endWaits(): void {
    for (const wait of [...this.#waiting]) wait.cancel();
  }

  async #fetch(request: ShareFetchRequest, wait: Wait): Promise<ShareFetchResult> {
    const { partitions, maxWaitMs, minBytes = 1 } = request;
    const minWaitMs = partitions[0]?.deliveries.needsGrants === true ? PERMIT_WAIT_MS : 0;
    const endMs = this.#clock.monotonicMs() + Math.max(maxWaitMs, minWaitMs);
    try {
      if (minBytes > 1 && maxWaitMs > 0) {
        await this.#waitForMinBytes(request, minBytes, endMs, wait);
        if (wait.isCancelled) return partitions.map(() => NOTHING_ACQUIRED);
      }
      for (;;) {
        const seen = availabilities(partitions);
        const updated = indexesWithUpdates(request);
        const results =
          updated.length === 0 ? partitions.map(() => NOTHING_ACQUIRED) : await this.#take(request, updated);
        const isDone = results.some((result) => isFailure(result) || result.acquired.length > 0);
        const leftMs = endMs - this.#clock.monotonicMs();
        const canWait = !this.#isClosed && this.#waiting.size < this.#maxWaiting;
        if (isDone || leftMs <= 0 || !canWait || wait.isCancelled) return results;
        // Stop when the client has used up its quota. A filter that matches nothing would otherwise keep
        // scanning for the whole wait.
        if ((request.meter?.waitMs ?? 0) > 0) return results;
        // Wait only if no partition has signalled new records during this attempt. Otherwise try again
        // immediately.
        if (availabilities(partitions) === seen) await this.#waitForRecords(partitions, leftMs, wait);
      }
    } finally {
      // Pass the wake-up on to the next member, because this request may have been woken for records that it
      // has not taken.
      for (const partition of partitions) partition.wakeNext();
    }
  }

  /**
   * Waits for `minBytes` by running an ordinary fetch at the group's next offsets. A backlog satisfies that
   * fetch immediately. No record is locked yet, so no lock can expire during the wait.
   */
  async #waitForMinBytes(
    request: ShareFetchRequest,
    minBytes: number,
    endMs: number,
    wait: Wait,
  ): Promise<void> {
    const reads = await Promise.all(request.partitions.map((each) => each.nextRead(request.member, request)));
    if (!reads.every((read) => read !== undefined) || wait.isCancelled) return;
    const fetching = this.#replicas.fetch({
      partitions: reads.map((read) => ({
        ...read,
        currentLeaderEpoch: undefined,
        maxBytes: PARTITION_BYTES,
      })),
      isolationLevel: reads[0]?.isolationLevel,
      memory: request.memory,
      minBytes,
      maxBytes: Math.min(minBytes, request.maxBytes),
      maxWaitMs: endMs - this.#clock.monotonicMs(),
    });
    wait.end = () => fetching.cancel();
    const fetched = await fetching.response;
    if (!isFailure(fetched)) request.memory?.release(fetchedBytes(fetched.outcomes));
  }

  /**
   * Locks and reads records within the request's limits. `updated` lists the indexes of the partitions that
   * can return records or an error.
   */
  async #take(request: ShareFetchRequest, updated: number[]): Promise<ShareFetchResult> {
    const { member, memory, partitions } = request;
    const results = partitions.map((): Promise<AcquiredBatches | Failure> => RESOLVED_NOTHING);
    const urgencies: number[] = [];
    if (updated.length > 1 && partitions[0]!.hasPriorities) {
      await Promise.all(
        updated.map(async (at) => (urgencies[at] = await partitions[at]!.urgency(member, request))),
      );
    }
    const taken = Math.min(
      request.maxBytes,
      partitions.length * PARTITION_BYTES,
      memory?.maxBytes ?? Infinity,
    );
    if (!(await (memory?.acquire(taken) ?? true))) return partitions.map(() => ENDED);
    let leftBytes = taken;
    let { maxRecords } = request;
    let minUrgency = 0;
    for (const at of this.#order(updated, partitions, urgencies)) {
      // Do not add records from a less urgent partition, because the member could not tell which records of
      // the response to process first.
      if (leftBytes <= 0 || maxRecords <= 0 || (urgencies[at] ?? 0) < minUrgency) break;
      const partition = partitions[at]!;
      const maxBytes = Math.min(leftBytes, PARTITION_BYTES);
      const result = await partition.deliver(member, partitionOptions(request, maxBytes, maxRecords));
      // The confirmation is not awaited here, so that the locks of all partitions are persisted concurrently.
      results[at] = isFailure(result)
        ? Promise.resolve(result)
        : this.#confirm(partition, member, result, request);
      if (isFailure(result)) continue;
      leftBytes -= result.sizeBytes;
      if (result.acquired.length > 0) minUrgency = urgencies[at] ?? 0;
      if (request.reportsStarts !== true && result.acquired[0]?.start === 'alone') break;
      maxRecords -= countRecords(result.acquired);
    }
    // Release the unused part of the memory reservation now, because persisting the locks takes round trips
    // to other brokers.
    const unusedBytes = Math.max(0, leftBytes);
    memory?.release(unusedBytes);
    const response = (await Promise.all(results)).map((result, at) =>
      isFailure(result) ? result : partitions[at]!.deliveries.send(member, result, request),
    );
    // Adjust the reservation to the actual size. The amount is negative if the
    // first batch alone was larger than the reservation.
    memory?.release(taken - unusedBytes - shareFetchSizeBytes(response));
    return response;
  }

  /**
   * Persists the locks of a delivery. In parallel, it removes the records that the member has not acquired
   * from the batches, if the group has a filter or those records are the majority.
   */
  #confirm(
    partition: SharePartitionLeader,
    member: string,
    delivery: AcquiredBatches,
    { meter }: AcquireOptions,
  ): Promise<AcquiredBatches | Failure> {
    const confirming = partition.deliveries.confirm(member, delivery);
    const { isFiltered } = partition;
    if (!isFiltered && !isMostlyUnacquired(delivery)) return confirming;
    // A filtered delivery skips the cheaper `sliceDelivery`, because only `trimDelivery` charges the removed
    // bytes to the client's quota.
    const sliced = isFiltered ? undefined : sliceDelivery(delivery);
    return Promise.all([confirming, sliced ?? trimDelivery(this.#replicas.trimmer, delivery, meter)]).then(
      ([confirmed, trimmed]) => (confirmed === delivery ? trimmed : confirmed),
    );
  }

  /**
   * Sorts indexes of partitions: the most urgent first, and then the one that has not been first for the
   * longest time.
   */
  #order(
    indexes: number[],
    partitions: readonly SharePartitionLeader[],
    urgencies: readonly number[],
  ): readonly number[] {
    const lastFirst = (at: number): number => this.#lastFirst.get(partitions[at]!) ?? 0;
    const order = indexes.sort(
      (one, other) => (urgencies[other] ?? 0) - (urgencies[one] ?? 0) || lastFirst(one) - lastFirst(other),
    );
    if (order[0] !== undefined) this.#lastFirst.set(partitions[order[0]]!, ++this.#requestCount);
    return order;
  }

  /** Resolves when records may be available, after `leftMs`, or when the request is cancelled. */
  #waitForRecords(partitions: readonly SharePartitionLeader[], leftMs: number, wait: Wait): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#waiting.delete(wait);
        for (const remove of removes) remove();
        resolve();
      };
      const timer = this.#clock.setTimer(leftMs, end);
      const removes = partitions.map((partition) => partition.onAvailable(end));
      this.#waiting.add(wait);
      wait.end = end;
    });
  }
}

class Wait {
  isCancelled = false;
  end = (): void => undefined;

  cancel(): void {
    this.isCancelled = true;
    this.end();
  }
}

function indexesWithUpdates({ member, partitions }: ShareFetchRequest): number[] {
  const indexes: number[] = [];
  for (let at = 0; at < partitions.length; at++) if (partitions[at]!.hasUpdates(member)) indexes.push(at);
  return indexes;
}

/**
 * Returns the options for one partition, with the remainder of the request's limits. The fields are listed
 * explicitly, because an object spread would cost 2 % of the time per job.
 */
function partitionOptions(request: AcquireOptions, maxBytes: number, maxRecords: number): AcquireOptions {
  const { isExact, reportsStarts, worker, meter, endsFormerLocks, withMarkers } = request;
  const hasOthers = maxRecords < request.maxRecords;
  return {
    maxBytes,
    maxRecords,
    hasOthers,
    isExact,
    reportsStarts,
    worker,
    meter,
    endsFormerLocks,
    withMarkers,
  } satisfies Record<keyof AcquireOptions, unknown>;
}

function availabilities(partitions: readonly SharePartitionLeader[]): number {
  return partitions.reduce((sum, each) => sum + each.availabilities, 0);
}

/** Total size of the batches, in bytes. */
export function shareFetchSizeBytes(results: ShareFetchResult): number {
  return results.reduce((sum, result) => sum + (isFailure(result) ? 0 : result.sizeBytes), 0);
}
