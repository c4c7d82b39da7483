// Reports brokers whose memory for stored state is almost full, or too small for what they lead.

import { STATE_REMEDY } from '@tidemark/core';
import { counted, named, type HealthInputs, type HealthReason } from './health-reason.ts';

/** The warning begins at this part of the limit for new entries. */
const WARNING_PART = 0.9;

/** The commands that list each kind of stored state. The other kinds belong to queues. */
const NOUNS: Readonly<Record<string, string>> = {
  metadata: 'topic',
  replicas: 'topic',
  groups: 'group',
  transactions: 'transaction',
  schedules: 'schedule',
};

export function stateReasons({ reports = [] }: HealthInputs): HealthReason[] {
  const brokers = reports.flatMap(({ nodeId, state }) => (state === undefined ? [] : [{ nodeId, ...state }]));
  const unloaded = brokers.flatMap(({ nodeId, unloaded: names }) =>
    names.map((name) => `${name} on broker ${nodeId}`),
  );
  const filled = brokers.filter(({ usedBytes, limitBytes }) => usedBytes >= WARNING_PART * limitBytes);
  const reasons: HealthReason[] = [];
  if (unloaded.length > 0) {
    reasons.push({
      severity: 'critical',
      what: 'unloaded-partitions',
      detail: `the state of ${counted(unloaded.length, 'partition')} does not fit into memory and is not served: ${named(unloaded)}`,
      remedy:
        'nothing is lost; restart the broker with the memory that it had before, or delete unused topics (state.max.bytes, docs/operations/memory.md)',
      command: '',
    });
  }
  if (filled.length > 0) {
    const parts = filled.map(
      ({ nodeId, usedBytes, limitBytes, largestKind }) =>
        `broker ${nodeId} has ${Math.round((100 * usedBytes) / Math.max(1, limitBytes))} % of the ${(limitBytes / 2 ** 20).toFixed(1)} MiB for new entries (mostly ${largestKind})`,
    );
    reasons.push({
      severity: 'warning',
      what: 'stored-state',
      detail: `new topics, groups and other entries are rejected when the memory for stored state is full: ${named(parts)}`,
      remedy: STATE_REMEDY,
      command: `tidemark ${NOUNS[filled[0]!.largestKind] ?? 'queue'} list`,
    });
  }
  return reasons;
}
