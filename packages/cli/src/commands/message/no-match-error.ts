// The error of `tidemark message find` if there is no match: what was searched, and why records may be
// missing.
import { deletionNote, type SearchStats, type PartitionReadRange } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes } from '../../exit.ts';
import { formatBytes, formatCount } from '../../output/quantity.ts';
import { formatSearchScope, type RecordSearch } from './record-search.ts';

export interface SearchScope extends SearchStats {
  readonly spans: readonly PartitionReadRange[];
  /** Whether only the partition of the key was searched, although the topic has others. */
  readonly isPartial: boolean;
}

export async function noMatchError(
  { cluster }: CommandContext,
  { topic, condition }: RecordSearch,
  { spans, searchedRecords, skippedBytes, isPartial }: SearchScope,
): Promise<CommandFailure> {
  const place = formatSearchScope(
    topic,
    spans.map(({ partition }) => partition),
  );
  // Finds the partitions that were searched from their log start offset, but whose earlier records have been
  // deleted.
  const cut = spans.filter(({ fromOffset, startOffset }) => startOffset > 0 && fromOffset === startOffset);
  const skipped = skippedBytes === 0 ? '' : `, ${formatBytes(skippedBytes)} skipped by index`;
  const isEmpty = searchedRecords === 0 && skippedBytes === 0;
  const among = isEmpty
    ? 'the range has no records'
    : `${formatCount(searchedRecords)} records searched${skipped}`;
  const deleted =
    cut.length === 0
      ? ''
      : `. Earlier records were deleted: ${await withAdmin(cluster, (admin) => deletionNote(admin, cut))}`;
  return new CommandFailure(`no record ${condition} in ${place}: ${among}${deleted}`, {
    exitCode: exitCodes.notFound,
    hint: isPartial
      ? 'if the producer uses another partitioner, or partitions were added, search all with --all-partitions'
      : undefined,
  });
}
