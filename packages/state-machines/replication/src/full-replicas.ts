// What a partition does about replicas on full disks. If `min.insync.replicas` others have room, it goes on
// without them: they stop copying, and leave the ISR at once. Otherwise, they stay and copy, and the leader
// refuses producers, so that only small writes such as commits and markers reach them.

import type { BrokerId } from '@tidemark/core';
import type { BrokerLookup, BrokerView } from './partition-view.ts';

export const hasFullDisk = (broker: BrokerView | undefined): boolean =>
  broker?.impairments?.some(({ kind }) => kind === 'disk') === true;

/** Whether too few in-sync replicas have room for new records. */
export function needsFullReplicas(
  isr: readonly BrokerId[],
  brokers: BrokerLookup,
  minInsyncReplicas: number,
): boolean {
  return isr.filter((id) => !hasFullDisk(brokers(id))).length < minInsyncReplicas;
}
