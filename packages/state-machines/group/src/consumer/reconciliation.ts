// Moves a member from its current assignment towards its target (KIP-848). A member first revokes the
// partitions that it loses. Then it gets the epoch of the target and the partitions that are free, and the
// others as soon as their owners have revoked them.
//
// Contract: a partition is in the assignment of one member at most, counting partitions that a member must
// revoke. Returns the same object if nothing changes.

import type { CurrentAssignment, OwnedPartitions } from './consumer-group-record.ts';
import type { PartitionKey, PartitionSet } from './partition-key.ts';

export const EMPTY_ASSIGNMENT: CurrentAssignment = {
  epoch: 0,
  previousEpoch: -1,
  state: 'stable',
  assigned: new Map(),
  revoking: new Map(),
};

export interface TargetAssignment {
  readonly epoch: number;
  readonly partitions: PartitionSet;
}

/**
 * `reported`: the partitions that the member last reported as its own; undefined if it has reported none to
 * this coordinator. `isFree` indicates whether no other member has the partition.
 */
export function reconcile(
  current: CurrentAssignment,
  target: TargetAssignment,
  reported: PartitionSet | undefined,
  isFree: (partition: PartitionKey) => boolean,
): CurrentAssignment {
  const { epoch, state, assigned, revoking } = current;
  if (state === 'stable' && epoch === target.epoch) return current;
  const stillHas = (partitions: OwnedPartitions): boolean =>
    partitions.size > 0 &&
    (reported === undefined || [...partitions.keys()].some((partition) => reported.has(partition)));
  if (state === 'unrevoked' && stillHas(revoking)) return current;
  const kept = new Map([...assigned].filter(([partition]) => target.partitions.has(partition)));
  const lost = new Map([...assigned].filter(([partition]) => !target.partitions.has(partition)));
  if (stillHas(lost)) return { ...current, state: 'unrevoked', assigned: kept, revoking: lost };
  const wanted = [...target.partitions].filter((partition) => !kept.has(partition));
  const free = wanted.filter(isFree);
  const next = free.length === wanted.length ? 'stable' : 'unreleased';
  if (epoch === target.epoch && free.length === 0 && lost.size === 0 && next === state) return current;
  return {
    epoch: target.epoch,
    previousEpoch: epoch === target.epoch ? current.previousEpoch : epoch,
    state: next,
    assigned: new Map([...kept, ...free.map((partition) => [partition, target.epoch] as const)]),
    revoking: new Map(),
  };
}
