// Decides which brokers may get a new replica. Repair, filling, new partitions, the moves of operators and
// the plans of the command line all ask `replicaObstacles`.
//
// A broker is unfit if it keeps crashing (`crash-loops.ts`) or has harmful settings (`unfit-settings.ts`).
// Both are impairments, so an unfit broker also leads only where no fit replica can.

import type { BrokerId } from '@tidemark/core';
import { isUnfitKind, type ImpairmentKind } from '../image/impairment.ts';
import type { BrokerImage, MetadataImage } from '../image/metadata-image.ts';

export interface ReplicaObstacle {
  readonly kind: 'memory' | 'drained' | 'unfit' | 'disk' | 'link' | 'space';
  /** A clause for operators, such as "broker 4 is drained". */
  readonly text: string;
}

export interface BrokerCondition {
  readonly id: number;
  readonly isDrained: boolean;
  /** The command line knows only the kinds. */
  readonly impairments: readonly { readonly kind: string; readonly cause?: string }[];
}

/** What only the active controller knows about the room for one replica. */
export interface ReplicaRoom {
  readonly hasMemory: boolean;
  readonly freeBytes: number;
  readonly neededBytes: number;
}

export const conditionOf = (image: MetadataImage, id: BrokerId): BrokerCondition => ({
  id,
  isDrained: image.isDrained(id),
  impairments: image.impairments(id),
});

/**
 * Returns all reasons why the broker should get no new replica. A wrong clock does not keep it from
 * following.
 */
export function replicaObstacles(
  { id, isDrained, impairments }: BrokerCondition,
  room?: ReplicaRoom,
): readonly ReplicaObstacle[] {
  const obstacles: ReplicaObstacle[] = [];
  const add = (kind: ReplicaObstacle['kind'], predicate: string): void =>
    void obstacles.push({ kind, text: `broker ${id} ${predicate}` });
  if (room?.hasMemory === false) add('memory', 'lacks the memory (state.max.bytes)');
  if (isDrained) add('drained', 'is drained');
  for (const { kind, cause = kind } of impairments) {
    if (isUnfitKind(kind as ImpairmentKind)) add('unfit', `is unfit (${cause})`);
    else if (kind === 'disk' || kind === 'link') add(kind, `is impaired (${cause})`);
  }
  if (room !== undefined && room.freeBytes < room.neededBytes) {
    const mebibytes = Math.ceil(room.neededBytes / 2 ** 20);
    add('space', `has less than ${mebibytes} MiB of disk space free (auto.replica.repair.min.free.bytes)`);
  }
  return obstacles;
}

/** The first obstacle of this kind that the metadata shows. */
export const obstacleOf = (
  image: MetadataImage,
  id: BrokerId,
  kind: ReplicaObstacle['kind'],
): ReplicaObstacle | undefined => replicaObstacles(conditionOf(image, id)).find((each) => each.kind === kind);

/** Whether the verdict on the broker names this setting. Verdicts are stored at every `metadata.version`. */
export const differsIn = (image: MetadataImage, id: BrokerId, setting: string): boolean =>
  image.impairments(id).some(({ kind, cause }) => kind === 'settings' && cause.includes(setting));

/**
 * Whether the broker counts for new partitions. An unfit broker that has joined later and has no replicas is
 * treated as if it had not joined. Other unfit brokers are used if the fit ones are too few, so that a
 * rolling change or a shared fault does not block new topics.
 */
export const isAdmitted = (image: MetadataImage, { id, awaitsReplicas }: BrokerImage): boolean =>
  awaitsReplicas !== true || image.hasReplicas(id) || obstacleOf(image, id, 'unfit') === undefined;

export const admittedBrokers = (image: MetadataImage): readonly BrokerImage[] =>
  image.brokers().filter((broker) => isAdmitted(image, broker));

/**
 * The broker that takes the backups and deletes unused objects: the active one with the lowest ID, if
 * possible a fit one. An unfit one may have no bucket or a wrong one, or crash before it has finished.
 */
export function bucketKeeper(image: MetadataImage): BrokerId | undefined {
  const active = admittedBrokers(image).filter(({ id }) => image.isActive(id));
  return (active.find(({ id }) => obstacleOf(image, id, 'unfit') === undefined) ?? active[0])?.id;
}
