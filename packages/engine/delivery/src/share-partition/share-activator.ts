// Tells partition leaders to load (activate) share partitions that have work even without members, such as
// expiring records and writing dead letters. A leader does not know which groups consume its partition, so
// the coordinator of each share state has to notify it.
//
// Contract: activations are repeated as long as there may be such work, which covers failed calls, restarts
// and new leaders. They are repeated less often if no dead letter is pending, as in an idle queue, because an
// activated leader notices new records by itself.

import { PeriodicTask } from '@tidemark/async';
import { integer, struct, text, uuid } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import type { ShareStateCoordinator } from '@tidemark/coordinators';
import { MAX_INT32, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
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
/**
 * A confirmed activation is repeated after this time, because the leader may have dropped the state since.
 */
const CONFIRMED_MS = 30_000;

/**
 * An activation that the leader has confirmed. It is valid until `untilMs`, or until the topic (including its
 * leaders), the settings or the state epoch change.
 */
interface Activation {
  readonly topic: TopicImage;
  readonly settings: ShareGroupSettings;
  readonly stateEpoch: number;
  readonly untilMs: number;
}

const codec = struct<SharePartitionId>({
  groupId: text,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
});

export class ShareActivator {
  readonly #options: ShareActivatorOptions;
  readonly #calls: BrokerCalls<SharePartitionId, undefined>;
  readonly #task: PeriodicTask;
  /** Map from `shareStateKey` to the last activation that the partition's leader has confirmed. */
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
      // Do not activate a state without a start offset. Loading it would fix where the group starts, which
      // must wait for the first member.
      if (topic === undefined || state.startOffset < 0) continue;
      const settings = this.#options.settings(id.groupId);
      const key = shareStateKey(id);
      const known = this.#confirmed.get(key);
      const isConfirmed =
        known?.topic === topic && known.settings === settings && known.stateEpoch === stateEpoch;
      // The slots of `share.max.active.records` that a former leader held stay taken until the new leader has
      // loaded the state.
      const hasSlots = settings.maxActive !== undefined;
      // A queue always needs activation, because its leader dead-letters flow parents that have lost a child,
      // even if no worker is running.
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
  // A record on its last attempt counts too, because it becomes a dead letter when its lock expires.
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
