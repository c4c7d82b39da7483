// Sends the scheduled records of led partitions to `__schedules`.
//
// Contract: a record is sent when it is committed and its transaction, if any, has not been aborted. A new leader continues after the last record
// that was accepted. Partitions without scheduled records cost nothing.

import {
  failure,
  isInternalTopic,
  partitionName,
  type Clock,
  type Failure,
  type Offset,
} from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { LeadershipListener, Partition } from '../partition.ts';
import type { AppendedRange } from './append-times.ts';
import { ForwardedPartition } from './forwarded-partition.ts';
import type { Schedules } from './schedules.ts';

export interface ScheduleForwarderOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly schedules: Pick<Schedules, 'ask'>;
  /** Called when an error is retried, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export class ScheduleForwarder implements LeadershipListener {
  readonly #options: ScheduleForwarderOptions;
  readonly #led = new Map<Partition, ForwardedPartition>();
  #isClosed = false;

  constructor(options: ScheduleForwarderOptions) {
    this.#options = options;
  }

  began(partition: Partition): void {
    const { log, topic } = partition;
    if (!isInternalTopic(topic) && log.scheduledFrom(log.logStartOffset) !== undefined)
      this.#wake(partition, { baseOffset: log.logStartOffset, endOffset: log.logEndOffset }, -Infinity);
  }

  ended(partition: Partition): void {
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
  }

  /** Called when scheduled records were appended to a led partition. */
  appended(partition: Partition, range: AppendedRange): void {
    this.#wake(partition, range, this.#options.clock.monotonicMs());
  }

  #wake(partition: Partition, range: AppendedRange, appendedAtMs: number): void {
    if (this.#isClosed) return;
    let forwarded = this.#led.get(partition);
    if (forwarded === undefined) {
      forwarded = new ForwardedPartition(partition, this.#options);
      this.#led.set(partition, forwarded);
    }
    forwarded.wake(range, appendedAtMs);
  }

  /**
   * Resolves with undefined when `__schedules` has accepted all records below `endOffset`, or with OFFSET_NOT_AVAILABLE after about
   * `timeoutMs`.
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
