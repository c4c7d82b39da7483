// The state of a partition in the metadata image.

import type { BrokerId, LeaderEpoch, PartitionEpoch, PartitionIndex } from '@tidemark/core';
import type { LeaderId, LeaderRecoveryState, LostReplica, RepairCause } from '../field-codecs.ts';

export interface PartitionImage {
  readonly partition: PartitionIndex;
  /** Preferred leader first. */
  readonly replicas: readonly BrokerId[];
  readonly isr: readonly BrokerId[];
  /** `NO_LEADER` (-1) if no replica may lead. */
  readonly leader: LeaderId;
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
  /** Eligible leader replicas (KIP-966): out of sync, but with all committed records. Disjoint from `isr`. */
  readonly elr: readonly BrokerId[];
  /**
   * The last leader, unless it has lost its disk, or a candidate whose lost disk has returned. Set from the
   * time when `isr` becomes empty until there is a leader again; otherwise empty.
   */
  readonly lastKnownElr: readonly BrokerId[];
  /** The replicas that have lost their disks since there was a leader. Absent if there are none. */
  readonly lostReplicas?: readonly LostReplica[];
  readonly leaderRecoveryState: LeaderRecoveryState;
  /** Replicas that an ongoing reassignment adds and removes (KIP-455). `replicas` includes both. */
  readonly addingReplicas: readonly BrokerId[];
  readonly removingReplicas: readonly BrokerId[];
  /** Present while the controller itself moves the partition. */
  readonly repairCause?: RepairCause | undefined;
}

/**
 * Whether every replica that was known to have the committed records has lost its disk. The partition stays
 * offline until such a disk returns, or an unclean election accepts the loss.
 */
export function hasLostLastCopy({ isr, elr, lastKnownElr, lostReplicas }: PartitionImage): boolean {
  return lostReplicas !== undefined && isr.length + elr.length + lastKnownElr.length === 0;
}

/** The lost replicas with which the partition could continue without an unclean election. */
export function lostCandidates({ lostReplicas = [] }: PartitionImage): readonly LostReplica[] {
  return lostReplicas.filter(({ wasCandidate }) => wasCandidate);
}

/**
 * The number of replicas from which `min.insync.replicas` is derived. Replicas that a reassignment is adding
 * do not count, because writes would otherwise stop until they are copied.
 */
export const establishedReplicaCount = ({
  replicas,
  addingReplicas,
}: Pick<PartitionImage, 'replicas' | 'addingReplicas'>): number => replicas.length - addingReplicas.length;

type ReplicaSets = Pick<PartitionImage, 'replicas' | 'addingReplicas' | 'removingReplicas'>;

/** The replicas before the ongoing reassignment, which cancelling it restores. */
export function originalReplicas({ replicas, addingReplicas }: ReplicaSets): readonly BrokerId[] {
  return addingReplicas.length === 0 ? replicas : replicas.filter((id) => !addingReplicas.includes(id));
}

/** The replicas after the ongoing reassignment. */
export function targetReplicas({ replicas, removingReplicas }: ReplicaSets): readonly BrokerId[] {
  return removingReplicas.length === 0 ? replicas : replicas.filter((id) => !removingReplicas.includes(id));
}
