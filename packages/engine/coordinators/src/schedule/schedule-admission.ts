// Decides during one leadership whether a partition accepts more scheduled records. A record that is
// acknowledged must be delivered, so this is the only place that rejects one: if `__schedules` cannot be
// created, or at the limit of the partition, of the user or for stored state.
//
// Only the leader adds records, so it has an upper bound of the waiting ones. It needs the coordinator only
// for the first request, and when that bound reaches the limit. If the coordinator is unavailable, records
// are accepted up to the limit, and wait in the log.

import { withTimeout } from '@tidemark/async';
import { ANONYMOUS } from '@tidemark/config';
import {
  failure,
  isFailure,
  partitionName,
  type Failure,
  type Clock,
  type TopicIdPartition,
} from '@tidemark/core';
import type { ValidatedBatch, Codecs } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import type { ScheduleClient } from './schedule-client.ts';

/** How long a produce request waits for the coordinator, in ms. */
const COUNT_TIMEOUT_MS = 500;
const CREATE_TIMEOUT_MS = 10_000;

/** The number of waiting records to which a setting applies, as of the last count. */
interface Usage {
  readonly waiting: number;
  readonly limit: number;
  /** The user to whom the limit applies. Undefined for the limit of the whole partition. */
  readonly owner: string | undefined;
}

export interface ScheduleForwarderOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  /** How many scheduled records can wait for the partition. */
  readonly maxWaitingRecords: number;
  /** How many of them can belong to one authenticated user. */
  readonly maxOwnedRecords: number;
  readonly schedules: Pick<ScheduleClient, 'send' | 'ensureTopic'>;
  /** See `ScheduleCoordinator.checkRoom`. */
  readonly checkRoom?: (destination: TopicIdPartition, count: number) => Failure | undefined;
  /** Called when `__schedules` has accepted unroutable records of the partition. */
  readonly onForwarded?: (partition: Partition, count: number) => void;
  /** Called when an error is retried, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export class ScheduleAdmission {
  readonly #partition: Partition;
  readonly #options: ScheduleForwarderOptions;
  /**
   * Number of scheduled records that were appended in this leadership, and how many of them are known to be
   * forwarded.
   */
  #appended = 0;
  #forwarded = 0;
  /**
   * The coordinator's last count of waiting records. `forwarded` is the value of `#forwarded` when the count
   * was requested. Records that were appended after those may be missing from `waiting`.
   */
  #counted:
    | { readonly waiting: number; readonly forwarded: number; readonly byOwner?: ReadonlyMap<string, number> }
    | undefined;
  /** Why the last count has failed. */
  #error: Failure | undefined;
  #counting: Promise<void> | undefined;
  /** The producers with requests that wait for `#counting`. All producers without an ID share -1. */
  readonly #delayed = new Set<number>();
  /** The number of scheduled records in each open transaction, by its first offset. */
  readonly #inTransactions = new Map<number, number>();

  constructor(partition: Partition, options: ScheduleForwarderOptions) {
    this.#partition = partition;
    this.#options = options;
  }

  appended(first: ValidatedBatch, count: number): void {
    this.#appended += count;
    if (!first.isTransactional) return;
    this.#inTransactions.set(this.#transactionStart(first), this.#countInTransaction(first) + count);
    for (const start of this.#inTransactions.keys()) {
      if (start >= this.#partition.lastStableOffset) break;
      this.#inTransactions.delete(start);
    }
  }

  /** Called when `__schedules` has all appended records. */
  caughtUp(): void {
    this.#forwarded = this.#appended;
  }

  /** See `ScheduleLimit.count`. */
  count(first: ValidatedBatch, count: number, owner: string | undefined): Promise<void> | undefined {
    // Keeps the order of a producer's requests, also of those without scheduled records.
    if (this.#delayed.has(first.producerId)) return this.#counting;
    if (count === 0 || (this.#fits(first, count, owner) && this.#checkRoom(first, count) === undefined))
      return undefined;
    this.#delayed.add(first.producerId);
    if (this.#counting === undefined) {
      this.#counting = this.#count();
      // This callback is registered first, so the delayed requests resume directly after it, before any later
      // request.
      const done = (): void => {
        this.#counting = undefined;
        this.#delayed.clear();
      };
      this.#counting.then(done, done);
    }
    return this.#counting;
  }

  /** See `ScheduleLimit.check`. */
  check(first: ValidatedBatch, count: number, owner: string | undefined): Failure | undefined {
    if (this.#fits(first, count, owner)) return this.#checkRoom(first, count);
    const usage = this.#tightestUsage(owner);
    const ownCount = this.#countInTransaction(first) + count;
    // A transaction that exceeds the limit by itself can never fit, so it gets INVALID_REQUEST. After any
    // other error, a worker would keep waiting for room.
    if (first.isTransactional && ownCount > usage.limit) {
      const message = `the transaction has at least ${ownCount} scheduled records for one partition, and ${describeLimit(usage)}: divide it, or raise the limit`;
      return failure('INVALID_REQUEST', message);
    }
    return this.#rejection(count, usage);
  }

  #checkRoom(first: ValidatedBatch, count: number): Failure | undefined {
    const { topicId, index, log } = this.#partition;
    if (log.producers.isDuplicate(first)) return undefined;
    const full = this.#options.checkRoom?.({ topicId, partition: index }, count);
    // Producers do not expect the errors of coordinators.
    return full?.error === 'COORDINATOR_LOAD_IN_PROGRESS'
      ? failure('THROTTLING_QUOTA_EXCEEDED', full.message)
      : full;
  }

  /** Returns -1 if the producer of the batch has no open transaction. */
  #transactionStart({ producerId }: ValidatedBatch): number {
    return this.#partition.log.producers.get(producerId)?.currentTxnFirstOffset ?? -1;
  }

  #countInTransaction(first: ValidatedBatch): number {
    return this.#inTransactions.get(this.#transactionStart(first)) ?? 0;
  }

  #fits(first: ValidatedBatch, count: number, owner: string | undefined): boolean {
    // Always let the retry of a stored batch through, so that the log responds with its offset. An error
    // would wrongly tell the producer that the records will not be delivered.
    if (this.#partition.log.producers.isDuplicate(first)) return true;
    if (this.#counted === undefined) return false;
    const { waiting, limit } = this.#tightestUsage(owner);
    // Assume the worst case: all records that were appended since the last count belong to this owner.
    return waiting + this.#appended - this.#counted.forwarded + count <= limit;
  }

  /**
   * Returns the usage of the limit that has less room left: the partition's or the user's. Clients without
   * authentication share one principal, so only the partition's limit applies to them.
   */
  #tightestUsage(owner: string | undefined): Usage {
    const { maxWaitingRecords, maxOwnedRecords } = this.#options;
    const all = { waiting: this.#counted?.waiting ?? 0, limit: maxWaitingRecords, owner: undefined };
    if (owner === undefined || owner === ANONYMOUS) return all;
    const waiting = this.#counted?.byOwner?.get(owner) ?? 0;
    return maxOwnedRecords - waiting < all.limit - all.waiting
      ? { waiting, limit: maxOwnedRecords, owner }
      : all;
  }

  #rejection(count: number, usage: Usage): Failure {
    const name = partitionName(this.#partition.topic, this.#partition.index);
    const [counted, error] = [this.#counted, this.#error];
    if (counted === undefined) {
      const { error: code, message } = error ?? failure('COORDINATOR_NOT_AVAILABLE');
      // Producers do not expect coordinator errors in a Produce response, so use the retriable
      // NOT_ENOUGH_REPLICAS.
      const produceError = code === 'POLICY_VIOLATION' ? code : 'NOT_ENOUGH_REPLICAS';
      return failure(produceError, `scheduled records cannot be stored: ${message}`);
    }
    const limit = describeLimit(usage);
    if (error === undefined && usage.waiting + count > usage.limit) {
      const whose = usage.owner === undefined ? '' : ` of ${usage.owner}`;
      const message = `${usage.waiting} scheduled records${whose} wait for ${name}, the request has ${count} more, and ${limit}: cancel some, wait for their delivery, or raise the limit`;
      return failure('POLICY_VIOLATION', message);
    }
    const why = error?.message ?? 'some are not in __schedules yet';
    const message = `${name} may have too many scheduled records for ${count} more, and ${limit}: ${why}. Try again`;
    return failure('THROTTLING_QUOTA_EXCEEDED', message);
  }

  async #count(): Promise<void> {
    const { clock, schedules } = this.#options;
    this.#error = await schedules.ensureTopic(CREATE_TIMEOUT_MS);
    if (this.#error !== undefined) return;
    const forwarded = this.#forwarded;
    const destination = { topicId: this.#partition.topicId, partition: this.#partition.index };
    const request = schedules.send('accept', { destination, sentAtMs: clock.wallMs(), records: [] });
    const timedOut = (): Failure =>
      failure('REQUEST_TIMED_OUT', `the coordinator has not responded within ${COUNT_TIMEOUT_MS} ms`);
    const response = await withTimeout(clock, COUNT_TIMEOUT_MS, () => request, timedOut);
    if (isFailure(response)) {
      this.#error = response;
      this.#counted ??= { waiting: 0, forwarded: 0 };
      return;
    }
    const byOwner = new Map(response.ownerCounts?.map(({ owner, count }) => [owner, count]));
    this.#counted = { waiting: response.waitingCount, forwarded, byOwner };
  }
}

const describeLimit = (usage: Usage): string =>
  `the limit per ${usage.owner === undefined ? 'partition' : 'user'} is ${usage.limit}`;
