// Asks the leaders of a queue's partitions to bring their checkpoints in `__share_group_state` up to date.

import { settledWithin } from '@tidemark/async';
import { integer, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import {
  jobEventsTopicName,
  MAX_INT32,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { SharePartitionId } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import type { SharePartitions } from '../share-partition/share-partitions.ts';

export interface QueueCheckpointsOptions extends CallContext {
  readonly sharePartitions: Pick<SharePartitions, 'checkpoint'>;
}

const offsetCodec = integer<number>(Number.MAX_SAFE_INTEGER);
const checkpointCodec = struct({
  queue: text,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  logId: uuid<TopicId>(),
  offset: offsetCodec,
});
type Checkpoint = CodecValue<typeof checkpointCodec>;

const TIMEOUT_MS = 10_000;
const REFRESH_MS = 1_000;

export class QueueCheckpoints {
  readonly #options: QueueCheckpointsOptions;
  readonly #calls: BrokerCalls<Checkpoint, number>;

  constructor(options: QueueCheckpointsOptions) {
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

  /**
   * Asks one partition's leader for a checkpoint. Returns the event log offset from which its successor would
   * replay.
   */
  request(checkpoint: Checkpoint): Promise<number | Failure> {
    const topic = this.#options.image().topicById(checkpoint.topicId);
    return this.#calls.callLeader(topic, checkpoint.partition, checkpoint);
  }

  /**
   * Asks for a fresh checkpoint of a queue's partition, and waits for it up to `REFRESH_MS`. Does nothing for
   * ordinary share groups, which write every change to their coordinator anyway.
   */
  async refresh({ groupId: queue, topicId, partition }: SharePartitionId): Promise<void> {
    const { clock, image } = this.#options;
    const logId = image().queue(queue) && image().topicByName(jobEventsTopicName(queue))?.id;
    if (logId !== undefined)
      await settledWithin(clock, [this.request({ queue, topicId, partition, logId, offset: 0 })], REFRESH_MS);
  }
}
