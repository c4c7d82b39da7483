// Logs each change of the metadata that may lose acknowledged records, so that no loss is silent.

import {
  changedPartitions,
  changedTopics,
  hasLostLastCopy,
  NO_LEADER,
  type MetadataImage,
  type PartitionImage,
} from '@tidemark/controller';
import { partitionName } from '@tidemark/core';
import type { NodeLogger } from './node-ports.ts';

/** Partitions that one line names. */
const MAX_NAMED = 20;

export function warnOfLosses(
  image: MetadataImage,
  previous: MetadataImage,
  log: Pick<NodeLogger, 'warn'>,
): void {
  const byWarning = new Map<string, string[]>();
  for (const change of changedTopics(image, previous)) {
    for (const after of changedPartitions(change)) {
      const before = change.before?.partitions[after.partition];
      const warning = before && warningFor(before, after);
      if (warning === undefined) continue;
      const names = byWarning.get(warning) ?? [];
      names.push(partitionName(change.after!.name, after.partition));
      byWarning.set(warning, names);
    }
  }
  for (const [warning, names] of byWarning)
    log.warn({ count: names.length, partitions: names.slice(0, MAX_NAMED).join() }, warning);
}

function warningFor(before: PartitionImage, after: PartitionImage): string | undefined {
  if (hasLostLastCopy(after) && !hasLostLastCopy(before))
    return 'the last complete copy of partitions was on a lost disk: they stay offline; see tidemark cluster health';
  const { leader, leaderRecoveryState } = after;
  if (leader === NO_LEADER || leaderRecoveryState !== 'recovering') return undefined;
  if (before.isr.includes(leader) || before.elr.includes(leader)) return undefined;
  return before.lastKnownElr.includes(leader)
    ? 'partitions continue with their last known replica: records that were not synced to its disk are lost'
    : 'an unclean election has chosen leaders that were not in sync: acknowledged records may be lost';
}
