// The rule for every way in which a copy of a partition leaves a broker: it is dropped only if enough other
// copies are known to be durable. The controller and the brokers both ask here.
//
// A replica is known to have the committed records while it is in sync. A replica that a move adds syncs what
// it acknowledges, with any `flush.policy`, so it is in sync only when its copy is on disk.

import type { BrokerId, HostLookup } from '@tidemark/core';
import { NO_LEADER } from '../field-codecs.ts';
import {
  establishedReplicaCount,
  hasLostLastCopy,
  lostCandidates,
  targetReplicas,
  type PartitionImage,
} from '../image/partition-image.ts';

/** Why copies are to be dropped. */
export type CopyDrop =
  /** A move ends, and its `removingReplicas` leave. */
  | { readonly reason: 'moved'; readonly hostOf: HostLookup }
  /** A move is cancelled or gets another target, and the replicas that it has added on `brokerIds` leave. */
  | { readonly reason: 'cancelled'; readonly brokerIds: readonly BrokerId[]; readonly minInSync: number }
  /** A broker discards a damaged log to copy it again, or a copy that a cancelled move has not finished. */
  | { readonly reason: 'incomplete'; readonly brokerId: BrokerId }
  /** A broker deletes a retired log, which is the log of a replica that it no longer has. */
  | { readonly reason: 'retired'; readonly isDiskFull: boolean }
  /** A stopped broker is removed from the cluster, with any retired log that it may have. */
  | { readonly reason: 'unregistered' };

/** Whether enough durable copies of the partition remain after the drop. */
export function mayDropCopies(partition: PartitionImage, drop: CopyDrop): boolean {
  const { leader, isr, elr } = partition;
  switch (drop.reason) {
    case 'moved':
      return awaitedReplicas(partition, drop.hostOf).length === 0;
    case 'cancelled': {
      // An operator may return to replicas that are away, but that must neither lose records nor stop writes.
      const stays = (id: BrokerId): boolean => !drop.brokerIds.includes(id);
      const keepsWriting = isr.every(stays) || isr.filter(stays).length >= drop.minInSync;
      return keepsWriting && completeReplicas(partition).some(stays);
    }
    case 'incomplete':
      // The replica cannot become in sync or eligible while its log is closed, because that requires
      // fetching.
      return leader !== NO_LEADER && ![...isr, ...elr].includes(drop.brokerId);
    case 'retired':
      // A leader from an unclean election may lack the records. A full disk cannot wait for every replica.
      return (
        partition.leaderRecoveryState === 'recovered' &&
        isr.length >= (drop.isDiskFull ? 1 : establishedReplicaCount(partition))
      );
    case 'unregistered':
      return !hasLostLastCopy(partition);
  }
}

/** The replicas from which a clean election would choose now. Any other may lack some of their records. */
export function completeReplicas(partition: PartitionImage): readonly BrokerId[] {
  const { isr, elr, lastKnownElr } = partition;
  return (
    [isr, elr, lastKnownElr].find((ids) => ids.length > 0) ??
    lostCandidates(partition).map(({ brokerId }) => brokerId)
  );
}

/**
 * The replicas that must get in sync before the ongoing move can end. A move waits for its whole target if it
 * lowers the number of replicas, or if it removes a copy with all committed records. Otherwise it waits only
 * for the replicas that it adds, so that lost replicas can be replaced one at a time.
 */
export function awaitedReplicas(partition: PartitionImage, hostOf: HostLookup): readonly BrokerId[] {
  const { addingReplicas, removingReplicas, isr, elr, repairCause } = partition;
  // An eligible replica may only be restarting, unless the controller has already waited for it in vain.
  const isComplete = (id: BrokerId): boolean =>
    isr.includes(id) || (elr.includes(id) && repairCause !== 'absent-broker');
  // Two copies on one host count as one.
  const leavesHost = (id: BrokerId): boolean => addingReplicas.every((other) => hostOf(other) !== hostOf(id));
  const losesCopy =
    removingReplicas.length > addingReplicas.length ||
    removingReplicas.some((id) => isComplete(id) && leavesHost(id));
  return (losesCopy ? targetReplicas(partition) : addingReplicas).filter((id) => !isr.includes(id));
}
