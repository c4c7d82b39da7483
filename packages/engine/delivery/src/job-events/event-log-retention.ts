// Keeps the records of an event log that a leader of jobs may still have to replay.
//
// Contract: before it removes records, the leader of an event log asks every partition of the queue for a
// checkpoint. It does the same when the log has grown, so that the replay of an idle partition stays short.
// Followers follow the log start offset of the leader.

import { isFailure, type Failure, type Offset } from '@tidemark/core';
import type { CallContext, Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import type { QueueCheckpoints } from './queue-checkpoints.ts';

export interface EventLogRetentionOptions extends Pick<CallContext, 'clock' | 'image'> {
  readonly checkpoints: Pick<QueueCheckpoints, 'request'>;
}

const CHECKPOINT_EVENTS = 50_000;

export class EventLogRetention implements RetentionHolder {
  readonly name = 'events that a leader of jobs has not applied';
  readonly #options: EventLogRetentionOptions;
  /**
   * Map from each leadership of an event log to the offset below which no job partition needs to replay
   * events.
   */
  readonly #applied = new WeakMap<object, number>();

  constructor(options: EventLogRetentionOptions) {
    this.#options = options;
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    if (removal === 'compaction' || this.#owningQueue(partition) === undefined) return Infinity;
    return Math.max(partition.log.logStartOffset, this.#applied.get(partition.leading ?? partition) ?? 0);
  }

  update(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined {
    const queue = removal === 'compaction' ? undefined : this.#owningQueue(partition);
    return queue === undefined ? undefined : this.#checkpoint(partition, queue, removal);
  }

  #owningQueue({ topic }: Partition): string | undefined {
    const owner = this.#options.image().queueOwning(topic);
    return owner?.role === 'job-events' ? owner.queue.name : undefined;
  }

  async #checkpoint(log: Partition, queue: string, removal: RecordRemovalKind): Promise<void> {
    const { checkpoints, clock, image } = this.#options;
    const { leading, localLog, highWatermark: offset, topicId: logId } = log;
    const applied = this.neededFrom(log, offset, removal);
    if (leading === undefined || applied >= offset) return;
    if (removal === 'retention' && offset - applied < CHECKPOINT_EVENTS) {
      const expiredBytes = async (end: number): Promise<number> =>
        (await localLog.expiredSegments(clock.wallMs(), end as Offset)).sizeBytes;
      if ((await expiredBytes(offset)) <= (await expiredBytes(applied))) return;
    }
    const own = image().topicByName(queue);
    const calls = [...(own === undefined ? [] : [own]), ...image().boundTopics(queue)].flatMap((topic) =>
      topic.partitions.map(({ partition }) =>
        checkpoints.request({ queue, topicId: topic.id, partition, logId, offset }),
      ),
    );
    const results: readonly (number | Failure)[] = await Promise.all(calls);
    // A failed checkpoint normally blocks deletion, but DeleteRecords ignores timeouts. A corrupt event keeps
    // a job partition from loading its state, and deleting that event is the operator's remedy.
    const failedAt = ({ error }: Failure): number =>
      removal === 'deleteRecords' && error === 'REQUEST_TIMED_OUT' ? offset : applied;
    this.#applied.set(
      leading,
      results.reduce<number>(
        (least, each) => Math.min(least, isFailure(each) ? failedAt(each) : each),
        offset,
      ),
    );
  }
}
