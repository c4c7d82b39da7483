// Reassignments (KIP-455). During a reassignment, `replicas` contains the target replicas, preferred leader
// first, followed by those to remove. `addingReplicas` and `removingReplicas` distinguish them. The first
// change after which `mayDropCopies` lets the old replicas go also completes the reassignment.

import type { BrokerId, TopicName } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { PartitionImage } from '../image/partition-image.ts';
import { isReassigning } from '../image/replica-index.ts';
import { topicsOf } from './partition-reconciliation.ts';

export interface OngoingReassignment {
  readonly topic: TopicName;
  readonly partition: PartitionImage;
}

/** Ongoing reassignments by topic. The cost depends only on their number, not on the size of the cluster. */
export function listReassignments(image: MetadataImage): readonly OngoingReassignment[] {
  return [...topicsOf(image, image.index.reassigning)].flatMap(({ name, partitions }) =>
    partitions.filter(isReassigning).map((partition) => ({ topic: name, partition })),
  );
}

/** The added replicas that are not in sync. */
export const unfinishedCopies = ({ addingReplicas, isr }: PartitionImage): readonly BrokerId[] =>
  addingReplicas.filter((id) => !isr.includes(id));

/** Whether the controller itself is moving a partition. */
export const isRepairing = (image: MetadataImage): boolean =>
  listReassignments(image).some(({ partition }) => partition.repairCause !== undefined);

/** Whether the controller itself is adding this replica. Brokers throttle its copy. */
export const isRepairTarget = ({ repairCause, addingReplicas }: PartitionImage, id: BrokerId): boolean =>
  repairCause !== undefined && addingReplicas.includes(id);
