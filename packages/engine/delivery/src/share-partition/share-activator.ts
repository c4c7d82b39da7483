// Makes leaders serve share partitions that have work without any member: records that expire, and dead letters that are due. A leader does not
// know which groups consume its partition, so the coordinator of each state notifies it.
//
// Contract: calls are repeated as long as there may be such work. That covers failed calls, restarts and new leaders. An activated leader
// notices new records itself, so a state whose records may only expire needs few calls. That is the state of every idle queue.

import { PeriodicTask } from '@tidemark/async';
import { integer, struct, text, uuid } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import type { ShareStateCoordinator } from '@tidemark/coordinators';
import type { Failure, PartitionIndex, TopicId } from '@tidemark/core';
import { shareStateKey, type PagedState, type SharePartitionId } from '@tidemark/queue';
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
/** A confirmed activation is repeated after this time, because the leader may have dropped the state since. */
const CONFIRMED_MS = 30_000;

/** Valid while neither the topic, which includes its leaders, nor the settings or the state epoch have changed. */
interface Activation {
  readonly topic: TopicImage;
  readonly settings: ShareGroupSettings;
  readonly stateEpoch: number;
  readonly untilMs: number;
}

const codec = struct<SharePartitionId>({
  groupId: text,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(2 ** 31 - 1),
});

export class ShareActivator {
  readonly #options: ShareActivatorOptions;
  readonly #calls: BrokerCalls<SharePartitionId, undefined>;
  readonly #task: PeriodicTask;
  /** By `shareStateKey`. */
  readonly #confirmed = new Map<string, Activation>();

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
    const { clock, coordinator } = this.#options;
    const image = this.#options.image();
    const nowMs = clock.monotonicMs();
    for (const [key, { untilMs }] of this.#confirmed) if (untilMs <= nowMs) this.#confirmed.delete(key);
    for (const state of coordinator.states()) {
      const { id, stateEpoch } = state;
      const topic = id.groupId === JOB_ID_STATE_GROUP ? undefined : image.topicById(id.topicId);
      // The first member decides where the group starts.
      if (topic === undefined || state.startOffset < 0) continue;
      const settings = this.#options.settings(id.groupId);
      const key = shareStateKey(id);
      const known = this.#confirmed.get(key);
      const isConfirmed =
        known?.topic === topic && known.settings === settings && known.stateEpoch === stateEpoch;
      // The slots of a former leader stay taken until the next one has loaded the state.
      const hasSlots = settings.maxActive !== undefined;
      // A queue makes the parents that have lost a child dead.
      const needsLeader = mayExpire(settings, topic) || hasSlots || settings.isQueue === true;
      if (!mayHaveDeadLetters(state, settings) && (isConfirmed || !needsLeader)) continue;
      void this.#calls.callLeader(topic, id.partition, id).then((failed) => {
        if (failed === undefined)
          this.#confirmed.set(key, { topic, settings, stateEpoch, untilMs: nowMs + CONFIRMED_MS });
      });
    }
  }
}

const mayExpire = ({ rules }: ShareGroupSettings, topic: TopicImage): boolean =>
  rules?.expiration !== undefined || topic.configs.has('share.record.ttl.ms');

function mayHaveDeadLetters(
  { batches, pages = [] }: PagedState,
  { deliveryLimit }: ShareGroupSettings,
): boolean {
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
