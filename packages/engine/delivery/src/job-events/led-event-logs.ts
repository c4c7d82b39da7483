// The event logs that this broker leads.
//
// Contract: create it before the replica manager opens its partitions, and add it to their retention floors.

import { isFailure, type Failure, type Offset, type PartitionIndex, type TopicId } from '@tidemark/core';
import type {
  LeadershipListener,
  Partition,
  RecordRemovalKind,
  ReplicaManager,
  RetentionHolder,
} from '@tidemark/replica';
import { NOT_LEADER } from './append-events.ts';
import { LedEventLog, type LedEventLogOptions } from './led-event-log.ts';

export interface LedEventLogsOptions extends LedEventLogOptions {
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
}

export class LedEventLogs implements LeadershipListener, RetentionHolder {
  readonly name = 'unfinished flows or cancellations';
  readonly #options: LedEventLogsOptions;
  readonly #led = new Map<Partition, LedEventLog>();
  #isClosed = false;

  constructor(options: LedEventLogsOptions) {
    this.#options = options;
  }

  began(partition: Partition): void {
    if (this.#isClosed || !this.#isEventLog(partition)) return;
    this.ended(partition);
    this.#led.set(partition, new LedEventLog(partition, this.#options));
  }

  ended(partition: Partition): void {
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
  }

  /** Returns the event log with this topic ID, or a retriable error if this broker does not lead it. */
  find(topicId: TopicId): LedEventLog | Failure {
    const address = { topic: undefined, topicId, partition: 0 as PartitionIndex };
    const partition = this.#options.replicas.findPartition(address);
    return (isFailure(partition) ? undefined : this.#led.get(partition)) ?? NOT_LEADER;
  }

  /**
   * Returns the first offset that must be kept. A follower deletes nothing by itself, but adopts its leader's
   * log start offset.
   */
  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number {
    if (removal === 'compaction' || !this.#isEventLog(partition)) return Infinity;
    return this.#led.get(partition)?.neededFrom ?? from;
  }

  /**
   * Starts copying the events of old, unfinished flow parents to the end of the log. Retention does not wait
   * for the copies: its next run deletes the originals.
   */
  update(partition: Partition, removal: RecordRemovalKind): undefined {
    const { onError } = this.#options;
    if (removal === 'retention')
      this.#led
        .get(partition)
        ?.parents.renewal.run()
        .catch((cause: unknown) => onError(cause, `renewing the parents in ${partition.topic}`));
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.#led.keys()) this.ended(partition);
  }

  #isEventLog({ topic }: Partition): boolean {
    return this.#options.image().queueOwning(topic)?.role === 'job-events';
  }
}
