// Makes leaders serve share partitions that have work without any member: records that expire, and dead letters that are due. A leader does not
// know which groups consume its partition, so the coordinator of each state notifies it.
//
// Contract: calls are repeated as long as there may be such work. That covers failed calls, restarts and new leaders.

import { PeriodicTask } from '@tidemark/async';
import { integer, struct, text, uuid } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import type { ShareStateCoordinator } from '@tidemark/coordinators';
import type { Failure, PartitionIndex, TopicId } from '@tidemark/core';
import type { PagedState, SharePartitionId } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { batchedCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import { JOB_ID_STATE_GROUP, type SharePartitions } from './share-partitions.ts';
import type { ShareGroupSettings } from './share-settings.ts';

export interface ShareActivatorOptions extends CallContext {
  readonly coordinator: Pick<ShareStateCoordinator, 'states'>;
  readonly partitions: Pick<SharePartitions, 'activate'>;
  readonly settings: (groupId: string) => ShareGroupSettings;
  readonly onError: (cause: unknown, doing: string) => void;
}

const INTERVAL_MS = 3_000;

const codec = struct<SharePartitionId>({
  groupId: text,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(2 ** 31 - 1),
});

export class ShareActivator {
  readonly #options: ShareActivatorOptions;
  readonly #calls: BrokerCalls<SharePartitionId, undefined>;
  readonly #task: PeriodicTask;

  constructor(options: ShareActivatorOptions) {
    const { clock, partitions, onError } = options;
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.shareActivations,
      timeoutMs: INTERVAL_MS,
      request: codec,
      handle: (ids): Promise<readonly (Failure | undefined)[]> =>
        Promise.resolve(ids.map((id) => partitions.activate(id))),
    });
    this.#task = new PeriodicTask(
      clock,
      INTERVAL_MS,
      () => Promise.resolve().then(() => this.#activateAll()),
      (cause) => onError(cause, 'activating share partitions'),
    );
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  #activateAll(): void {
    const { coordinator, settings } = this.#options;
    const image = this.#options.image();
    for (const state of coordinator.states()) {
      const { id } = state;
      const topic = id.groupId === JOB_ID_STATE_GROUP ? undefined : image.topicById(id.topicId);
      if (topic === undefined || !hasWork(state, settings(id.groupId), topic)) continue;
      void this.#calls.callLeader(topic, id.partition, id);
    }
  }
}

function hasWork(
  { startOffset, batches, pages = [] }: PagedState,
  { rules, deliveryLimit }: ShareGroupSettings,
  topic: TopicImage,
): boolean {
  // The first member decides where the group starts.
  if (startOffset < 0) return false;
  if (rules?.expiration !== undefined || topic.configs.has('share.record.ttl.ms')) return true;
  // A last attempt ends when its lock expires.
  return (
    batches.some(
      ({ deadLetterReason, deliveryCount }) =>
        deadLetterReason !== undefined || deliveryCount >= deliveryLimit,
    ) ||
    pages.some(
      ({ hasDeadLetters, highestDeliveryCount }) => hasDeadLetters || highestDeliveryCount >= deliveryLimit,
    )
  );
}
