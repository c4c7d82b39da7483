// Decides during one leadership whether a partition accepts more scheduled records. A record that is acknowledged must be delivered, so this is
// the only place that rejects one: if `__schedules` cannot be created, or at `schedules.max.records.per.partition`.
//
// Only the leader adds records, so it has an upper bound of the waiting ones. It needs the coordinator only for the first request, and when
// that bound reaches the limit. If the coordinator is unavailable, records are accepted up to the limit, and wait in the log.

import { failure, isFailure, partitionName, type Failure } from '@tidemark/core';
import type { ValidatedBatch } from '@tidemark/record';
import type { Partition } from '../partition.ts';
import type { ScheduleForwarderOptions } from './schedule-forwarder.ts';

/** How long a produce request waits for the coordinator, in ms. */
const COUNT_TIMEOUT_MS = 500;
const CREATE_TIMEOUT_MS = 10_000;

export class ScheduleAdmission {
  readonly #partition: Partition;
  readonly #options: ScheduleForwarderOptions;
  /** Number of scheduled records that were appended in this leadership, and how many of them are known to be forwarded. */
  #appended = 0;
  #forwarded = 0;
  /** The last count: `waiting` includes at least the first `forwarded` appended records. */
  #counted: { readonly waiting: number; readonly forwarded: number } | undefined;
  /** Why the last count has failed. */
  #error: Failure | undefined;
  #counting: Promise<void> | undefined;
  /** The producers with requests that wait for `#counting`. All producers without an ID share -1. */
  readonly #delayed = new Set<number>();

  constructor(partition: Partition, options: ScheduleForwarderOptions) {
    this.#partition = partition;
    this.#options = options;
  }

  appended(count: number): void {
    this.#appended += count;
  }

  /** Called when `__schedules` has all appended records. */
  caughtUp(): void {
    this.#forwarded = this.#appended;
  }

  /** See `ProducedSchedules.admit`. */
  admit(first: ValidatedBatch, count: number, mayWait: boolean): Failure | Promise<void> | undefined {
    // Keeps the order of a producer's requests, also of those without scheduled records.
    if (mayWait && this.#delayed.has(first.producerId)) return this.#counting;
    // The log responds to a repeated batch with its offset. An error would tell the producer that the records are not delivered.
    if (count === 0 || this.#partition.log.isDuplicate(first)) return undefined;
    const { maxWaitingRecords } = this.#options;
    const counted = this.#counted;
    const bound = counted === undefined ? Infinity : counted.waiting + this.#appended - counted.forwarded;
    if (bound + count <= maxWaitingRecords) return undefined;
    if (!mayWait) return this.#rejection(count);
    this.#delayed.add(first.producerId);
    if (this.#counting === undefined) {
      this.#counting = this.#count();
      // The delayed requests resume right after this, before any later request.
      const done = (): void => {
        this.#counting = undefined;
        this.#delayed.clear();
      };
      this.#counting.then(done, done);
    }
    return this.#counting;
  }

  #rejection(count: number): Failure {
    const { maxWaitingRecords } = this.#options;
    const name = partitionName(this.#partition.topic, this.#partition.index);
    const [counted, error] = [this.#counted, this.#error];
    if (counted === undefined) {
      const { error: code, message } = error ?? failure('COORDINATOR_NOT_AVAILABLE');
      // Producers do not expect the errors of coordinators.
      const produceError = code === 'POLICY_VIOLATION' ? code : 'NOT_ENOUGH_REPLICAS';
      return failure(produceError, `scheduled records cannot be stored: ${message}`);
    }
    const limit = `schedules.max.records.per.partition is ${maxWaitingRecords}`;
    if (error === undefined && counted.waiting + count > maxWaitingRecords) {
      const message = `${counted.waiting} scheduled records wait for ${name}, the request has ${count} more, and ${limit}: cancel some, wait for their delivery, or raise the limit`;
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
    const request = schedules.ask('accept', { destination, sentAtMs: clock.wallMs(), records: [] });
    const response = await new Promise<Awaited<typeof request>>((resolve, reject) => {
      const message = `the coordinator has not responded within ${COUNT_TIMEOUT_MS} ms`;
      const timer = clock.setTimer(COUNT_TIMEOUT_MS, () => resolve(failure('REQUEST_TIMED_OUT', message)));
      request.finally(() => timer.cancel()).then(resolve, reject);
    });
    if (isFailure(response)) {
      this.#error = response;
      this.#counted ??= { waiting: 0, forwarded: 0 };
    } else this.#counted = { waiting: response.waitingCount, forwarded };
  }
}
