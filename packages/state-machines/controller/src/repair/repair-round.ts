// One round of repairs: which brokers can take a replica, and the moves that are planned so far. Every choice
// counts the moves in progress and the earlier choices, so that they do not all go to the same broker.

import {
  hostLookup,
  isInternalTopic,
  jobEventsTopicName,
  parseQueueTopicName,
  partitionName,
  stateLimitBytes,
  type BrokerId,
} from '@tidemark/core';
import type { BrokerConfig } from '@tidemark/config';
import type { ReportedReplica, SessionsView } from '../brokers/broker-sessions.ts';
import { conditionOf, replicaObstacles, type ReplicaRoom } from '../brokers/fitness.ts';
import type { RepairMove } from '../commands/repair-replicas.ts';
import { NO_LEADER, type RepairCause } from '../field-codecs.ts';
import { REPLICA_BYTES, replicaBytes, type ImageSize } from '../image/image-size.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import { targetReplicas, type PartitionImage } from '../image/partition-image.ts';
import { listReassignments, unfinishedCopies } from '../partitions/reassignment.ts';
import type { BrokerLayout } from '../placement/replica-planner.ts';
import { internalReplication, type InternalReplication } from './internal-topics.ts';

/** Creating many replicas at once delays the writes of a broker, however small they are. */
export const MAX_REPAIR_MOVES = 10;

/** A small disk keeps this part free instead of `auto.replica.repair.min.free.bytes`. */
const FREE_PART_OF_DISK = 0.1;
/** A copy needs more space to start than to continue, or it would be cancelled at once. */
const FREE_SPACE_FACTOR = { start: 1.5, continue: 1 } as const;

export interface TopicPartitionImage {
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
}

/** A partition that needs a replica and cannot get one. */
export interface StuckRepair {
  /** Formatted as `topic-partition`. */
  readonly partition: string;
  readonly obstacle: string;
}

/** A copy that the controller has given up, and does not repeat before `retryAtMs`. */
export interface FailedCopy extends StuckRepair {
  readonly brokerId: BrokerId;
  readonly retryAtMs: number;
}

export interface RoundInputs {
  readonly image: MetadataImage;
  readonly sessions: SessionsView;
  readonly config: BrokerConfig;
  /** `auto.replica.repair.min.free.bytes` */
  readonly minFreeBytes: number;
  readonly imageSize: ImageSize;
  readonly failedCopies: readonly FailedCopy[];
}

export const nameOf = ({ topic, partition }: TopicPartitionImage): string =>
  partitionName(topic.name, partition.partition);

export class RepairRound implements BrokerLayout {
  readonly image: MetadataImage;
  readonly racks: BrokerLayout['racks'];
  readonly hostOf: BrokerLayout['hostOf'];
  readonly loads: Map<number, number>;
  readonly active: readonly BrokerId[];
  /**
   * The moves of earlier rounds that have not ended. One that has lost its source is left alone, because
   * its unfinished copy may be the best that remains.
   */
  readonly ongoing: TopicPartitionImage[] = [];
  readonly internal: readonly InternalReplication[];
  readonly moves = new Map<PartitionImage, RepairMove>();
  readonly stuck: StuckRepair[] = [];
  readonly #inputs: RoundInputs;
  readonly #faulty: ReadonlySet<string>;
  readonly #addedStateBytes = new Map<BrokerId, number>();

  constructor(inputs: RoundInputs) {
    const { image, sessions } = inputs;
    const brokers = image.brokers();
    this.#inputs = inputs;
    this.image = image;
    this.racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
    this.hostOf = hostLookup(brokers);
    this.loads = new Map(brokers.map(({ id }) => [id, image.replicaCounts(id).replicas]));
    this.active = brokers.map(({ id }) => id).filter((id) => image.isActive(id));
    this.internal = internalReplication(image, inputs.config);
    this.#faulty = new Set(
      [...sessions.offlineReplicas(image), ...sessions.damagedReplicas(image)].map(replicaKey),
    );
    for (const { topic, partition } of listReassignments(image)) {
      if (partition.repairCause === undefined) continue;
      const place = { topic: image.topicByName(topic)!, partition };
      const obstacle = this.sourceObstacle(place);
      if (obstacle === undefined) this.ongoing.push(place);
      else this.stuck.push({ partition: nameOf(place), obstacle });
    }
  }

  /** How many more moves may start. The replacement of lost replicas does not wait for other moves. */
  freeSlots(cause: RepairCause): number {
    const ahead = this.ongoing.filter(
      ({ partition }) =>
        cause !== 'absent-broker' ||
        (partition.repairCause === cause && unfinishedCopies(partition).length > 0),
    );
    return Math.max(0, MAX_REPAIR_MOVES - ahead.length - this.moves.size);
  }

  /** Why the partition cannot be copied now. Its absent replicas may then have the last copy of a record. */
  sourceObstacle(place: TopicPartitionImage): string | undefined {
    const { leader, leaderRecoveryState } = place.partition;
    if (leader === NO_LEADER) return 'there is no leader to copy from';
    if (leaderRecoveryState === 'recovering' || this.#isFaulty(place, leader))
      return 'the leader may lack records';
    return undefined;
  }

  /** Why an active broker cannot get a replica of the partition. */
  targetObstacle(place: TopicPartitionImage, id: BrokerId): string | undefined {
    const failed = this.#inputs.failedCopies.find(
      ({ brokerId, partition }) => brokerId === id && partition === nameOf(place),
    );
    if (failed !== undefined) return `a recent copy was given up (${failed.obstacle})`;
    const room = { ...this.#diskRoom(id, 'start'), hasMemory: this.#hasMemory(place, id) };
    return replicaObstacles(conditionOf(this.image, id), room)[0]?.text ?? this.#replicaFault(place, id);
  }

  /** Why the broker should copy no partition now. */
  brokerObstacle(id: BrokerId): string | undefined {
    return replicaObstacles(conditionOf(this.image, id))[0]?.text;
  }

  /** Why the broker cannot store the rest of a partition that it is copying. */
  storageObstacle(place: TopicPartitionImage, id: BrokerId): string | undefined {
    const room = { ...this.#diskRoom(id, 'continue'), hasMemory: true };
    const obstacles = replicaObstacles(conditionOf(this.image, id), room);
    return obstacles.find(({ kind }) => kind === 'space')?.text ?? this.#replicaFault(place, id);
  }

  /** Returns the event log of a queue for partition 0 of its jobs, and the other way round. */
  partnerOf({ topic, partition }: TopicPartitionImage): TopicPartitionImage | undefined {
    if (partition.partition !== 0) return undefined;
    const { queue } = parseQueueTopicName(topic.name);
    const events: string = jobEventsTopicName(queue);
    if (topic.name !== queue && topic.name !== events) return undefined;
    const other = this.image.topicByName(topic.name === queue ? events : queue);
    return other && { topic: other, partition: other.partitions[0]! };
  }

  /** The replicas after the moves in progress and those of this round. */
  plannedReplicas({ partition }: TopicPartitionImage): readonly BrokerId[] {
    return this.moves.get(partition)?.replicas ?? targetReplicas(partition);
  }

  /** Plans a move. Undefined `replicas` cancel the ongoing one. */
  move(
    place: TopicPartitionImage,
    replicas: readonly number[] | undefined,
    cause: RepairCause,
    reason: string,
  ): void {
    const { partition, partitionEpoch, replicas: before } = place.partition;
    const target = replicas as readonly BrokerId[] | undefined;
    this.moves.set(place.partition, {
      topic: place.topic.name,
      topicId: place.topic.id,
      partition,
      partitionEpoch,
      replicas: target,
      cause,
      reason,
    });
    const added = target?.find((id) => !before.includes(id));
    if (added === undefined) return;
    this.loads.set(added, this.loads.get(added)! + 1);
    this.#addedStateBytes.set(added, (this.#addedStateBytes.get(added) ?? 0) + this.#stateBytes(place));
  }

  #diskRoom(id: BrokerId, step: keyof typeof FREE_SPACE_FACTOR): Omit<ReplicaRoom, 'hasMemory'> {
    const { sessions, minFreeBytes } = this.#inputs;
    const { freeBytes, totalBytes } = sessions.diskSpace(id) ?? { freeBytes: Infinity, totalBytes: 0 };
    const neededBytes = Math.min(minFreeBytes, totalBytes * FREE_PART_OF_DISK) * FREE_SPACE_FACTOR[step];
    return { freeBytes, neededBytes };
  }

  #replicaFault(place: TopicPartitionImage, id: BrokerId): string | undefined {
    return this.#isFaulty(place, id) ? `broker ${id} cannot store the replica` : undefined;
  }

  #isFaulty({ topic, partition: { partition } }: TopicPartitionImage, brokerId: BrokerId): boolean {
    return this.#faulty.size > 0 && this.#faulty.has(replicaKey({ topicId: topic.id, partition, brokerId }));
  }

  #hasMemory(place: TopicPartitionImage, id: BrokerId): boolean {
    const { image, sessions, imageSize } = this.#inputs;
    const { stateCapacityBytes = Infinity } = image.broker(id)!;
    const usedBytes =
      imageSize.metadataBytes(image) + replicaBytes(image, id) + sessions.partitionStateBytes(id);
    const addedBytes = (this.#addedStateBytes.get(id) ?? 0) + this.#stateBytes(place);
    return usedBytes + addedBytes <= stateLimitBytes(stateCapacityBytes, 'existing');
  }

  /** Brokers report only the sum of their internal partitions, so each counts as the mean of its leader. */
  #stateBytes({ topic, partition: { leader } }: TopicPartitionImage): number {
    if (!isInternalTopic(topic.name) || leader === NO_LEADER) return REPLICA_BYTES;
    const { image, sessions } = this.#inputs;
    const { topics } = image.replicaCounts(leader);
    const count = this.internal.reduce((sum, each) => sum + (topics.get(each.topic.id) ?? 0), 0);
    return REPLICA_BYTES + sessions.partitionStateBytes(leader) / count;
  }
}

export const replicaKey = ({ topicId, partition, brokerId }: Omit<ReportedReplica, 'cause'>): string =>
  `${topicId}-${partition}@${brokerId}`;
