// Sends the scheduled records of led partitions to `__schedules`.
//
// Contract: a record is sent when it is committed and its transaction, if any, has not been aborted. A new
// leader continues after the last record that was accepted. Until then, every replica keeps the record.
// Partitions without scheduled records cost nothing.

import { failure, isInternalTopic, partitionName, type Failure, type Offset } from '@tidemark/core';
import { EventLoopBudget } from '@tidemark/log';
import type { ValidatedBatch } from '@tidemark/record';
import type {
  LeadershipListener,
  Partition,
  ScheduleLimit,
  RetentionHolder,
  AppendedRange,
} from '@tidemark/replica';
import { PartitionScheduleForwarder } from './partition-schedule-forwarder.ts';
import type { ScheduleForwarderOptions } from './schedule-admission.ts';

export class ScheduleForwarder implements LeadershipListener, ScheduleLimit, RetentionHolder {
  readonly name = 'scheduled records that are not in __schedules yet';
  readonly #options: ScheduleForwarderOptions;
  readonly #budget: EventLoopBudget;
  readonly #led = new Map<Partition, PartitionScheduleForwarder>();
  #isClosed = false;

  constructor(options: ScheduleForwarderOptions) {
    this.#options = options;
    this.#budget = new EventLoopBudget(options.clock, Infinity);
  }

  began(partition: Partition): void {
    const { logStartOffset, logEndOffset } = partition.localLog;
    const isRestored = partition.log.restoredSchedulesFrom(0) !== undefined;
    if (!isRestored && this.neededFrom(partition, logStartOffset) === Infinity) return;
    this.#open(partition)?.wake({ baseOffset: logStartOffset, endOffset: logEndOffset }, -Infinity);
  }

  ended(partition: Partition): void {
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
  }

  neededFrom(partition: Partition, from: Offset): number {
    if (isInternalTopic(partition.topic)) return Infinity;
    const acceptedEnd = this.#led.get(partition)?.acceptedEnd ?? 0;
    return partition.log.producers.scheduledFrom(Math.max(from, acceptedEnd) as Offset) ?? Infinity;
  }

  count(
    partition: Partition,
    first: ValidatedBatch,
    count: number,
    owner: string | undefined,
  ): Promise<void> | undefined {
    const forwarded = count === 0 ? this.#led.get(partition) : this.#open(partition);
    return forwarded?.admission.count(first, count, owner);
  }

  check(
    partition: Partition,
    first: ValidatedBatch,
    count: number,
    owner: string | undefined,
  ): Failure | undefined {
    return count === 0 ? undefined : this.#open(partition)?.admission.check(first, count, owner);
  }

  scheduled(partition: Partition, range: AppendedRange, count: number, first: ValidatedBatch): void {
    const forwarded = this.#open(partition);
    forwarded?.admission.appended(first, count);
    forwarded?.wake(range, this.#options.clock.monotonicMs());
  }

  /** The caller must have checked leadership in the same turn. */
  #open(partition: Partition): PartitionScheduleForwarder | undefined {
    if (this.#isClosed) return undefined;
    let forwarded = this.#led.get(partition);
    if (forwarded === undefined) {
      forwarded = new PartitionScheduleForwarder(partition, this.#options, this.#budget);
      this.#led.set(partition, forwarded);
    }
    return forwarded;
  }

  /**
   * Resolves with undefined when `__schedules` has accepted all records below `endOffset`, or with
   * OFFSET_NOT_AVAILABLE after about `timeoutMs`.
   */
  async accepted(partition: Partition, endOffset: Offset, timeoutMs: number): Promise<Failure | undefined> {
    const forwarded = this.#led.get(partition);
    const isAccepted = await forwarded?.accepted(Math.min(endOffset, partition.log.logEndOffset), timeoutMs);
    if (forwarded === undefined || isAccepted !== false) return undefined;
    const name = partitionName(partition.topic, partition.index);
    const message = `scheduled records of ${name} below offset ${endOffset} are not in __schedules yet: ${forwarded.delay}`;
    return failure('OFFSET_NOT_AVAILABLE', message);
  }

  /** Number of led partitions with records that `__schedules` has not accepted yet. */
  get waitingPartitions(): number {
    return [...this.#led.values()].filter(({ isRunning }) => isRunning).length;
  }

  close(): void {
    this.#isClosed = true;
    for (const forwarded of this.#led.values()) forwarded.close();
    this.#led.clear();
  }
}
