// Keeps the events that a leader of jobs may still have to replay.
//
// Contract: before it removes records, the leader of an event log has every partition of the queue store that it has applied them. It does the same
// when the log has grown, so that the replay of an idle partition stays short. Followers follow the log start offset of the leader.

import { integer, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import { isFailure, type Failure, type Offset, type PartitionIndex, type TopicId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  brokerCalls,
  type BrokerCalls,
  type CallContext,
  type Partition,
  type RecordRemovalKind,
  type RetentionHolder,
} from '@tidemark/replica';
import type { SharePartitions } from '../share-partition/share-partitions.ts';

export interface EventLogRetentionOptions extends CallContext {
  readonly sharePartitions: Pick<SharePartitions, 'checkpoint'>;
}

const offsetCodec = integer<number>(Number.MAX_SAFE_INTEGER);
const checkpointCodec = struct({
  queue: text,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(2 ** 31 - 1),
  logId: uuid<TopicId>(),
  offset: offsetCodec,
});
type Checkpoint = CodecValue<typeof checkpointCodec>;

const TIMEOUT_MS = 10_000;
const CHECKPOINT_EVENTS = 50_000;

export class EventLogRetention implements RetentionHolder {
  readonly name = 'events that a leader of jobs has not applied';
  readonly #options: EventLogRetentionOptions;
  readonly #calls: BrokerCalls<Checkpoint, number>;
  /** By leadership. */
  readonly #applied = new WeakMap<object, number>();

  constructor(options: EventLogRetentionOptions) {
    this.#options = options;
    this.#calls = brokerCalls(options, {
      kind: requestKinds.jobEventCheckpoints,
      timeoutMs: TIMEOUT_MS,
      request: checkpointCodec,
      response: () => offsetCodec,
      handle: ({ queue, topicId, partition, logId, offset }) =>
        options.sharePartitions.checkpoint(queue, { topic: undefined, topicId, partition }, logId, offset),
    });
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    if (removal === 'compaction' || removal === 'deleteRecords' || this.#queueOf(partition) === undefined)
      return Infinity;
    return Math.max(partition.log.logStartOffset, this.#applied.get(partition.leading ?? partition) ?? 0);
  }

  update(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined {
    const queue = removal === 'compaction' ? undefined : this.#queueOf(partition);
    return queue === undefined ? undefined : this.#checkpoint(partition, queue, removal);
  }

  #queueOf({ topic }: Partition): string | undefined {
    const owner = this.#options.image().queueOwning(topic);
    return owner?.role === 'job-events' ? owner.queue.name : undefined;
  }

  async #checkpoint(log: Partition, queue: string, removal: RecordRemovalKind): Promise<void> {
    const { clock, image } = this.#options;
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
        this.#calls.callLeader(topic, partition, { queue, topicId: topic.id, partition, logId, offset }),
      ),
    );
    const results: readonly (number | Failure)[] = await Promise.all(calls);
    this.#applied.set(
      leading,
      results.reduce<number>((least, each) => Math.min(least, isFailure(each) ? applied : each), offset),
    );
  }
}
