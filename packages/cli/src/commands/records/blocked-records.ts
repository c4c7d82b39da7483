// With `isolation.level=read_committed`, `tidemark consume -e` stops at the last stable offset. Reports which
// records were not read for this reason, so that the output is not mistaken for the whole topic.
import type { TopicPartition } from '@tidemark/client';
import { type IsolationLevel, withNamespaceFlag } from '@tidemark/core';
import { findUnstablePartitions, type UnstablePartition } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import type { ClusterSettings, CommandContext } from '../../command-context.ts';
import {
  suggestTransactionFixes,
  describeBlockingTransactions,
} from '../transaction/blocking-transactions-view.ts';

export const isolationLevelOf = ({ clientConfig }: ClusterSettings): IsolationLevel =>
  clientConfig['isolation.level'] === 'read_committed' ? 'read_committed' : 'read_uncommitted';

/**
 * Returns the partitions in which records wait for an open transaction. Empty with `read_uncommitted`, which
 * reads them.
 */
export async function blockedRecords(
  { cluster }: CommandContext,
  partitions: readonly TopicPartition[],
): Promise<readonly UnstablePartition[]> {
  if (isolationLevelOf(cluster) === 'read_uncommitted') return [];
  return withAdmin(cluster, (admin) => findUnstablePartitions(admin, partitions));
}

export function reportBlockedRecords(
  { cluster, io }: CommandContext,
  blocked: readonly UnstablePartition[],
): void {
  if (blocked.length === 0) return;
  for (const text of describeBlockingTransactions(blocked, Date.now()))
    io.stderr.write(`not read: ${text}\n`);
  for (const { text, command } of suggestTransactionFixes(blocked))
    io.stderr.write(`next:  ${text}: ${withNamespaceFlag(cluster.namespace, command)}\n`);
}
