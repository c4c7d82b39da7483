// Prints the records that a search finds, and its progress.
import type { Admin } from '@tidemark/client/admin';
import { searchRecords, type SearchStats, type SearchOptions, type RangeSearch } from '@tidemark/operations';
import type { CommandContext } from '../../command-context.ts';
import { progressLine } from '../../output/progress-line.ts';
import { formatBytes, formatCount } from '../../output/quantity.ts';
import { isolationLevelOf } from '../records/blocked-records.ts';
import type { RecordOutput } from '../records/record-output.ts';

/** Stops after `maxRecords`, on an interruption, or when stdout is closed. */
export async function searchRanges(
  context: CommandContext,
  admin: Admin,
  output: RecordOutput,
  search: RangeSearch,
): Promise<SearchStats> {
  const { signal } = context.interruption;
  const isolationLevel = isolationLevelOf(context.cluster);
  const progress = progressLine(context);
  const onPage: SearchOptions['onPage'] = async (
    records,
    { searchedRecords, searchedBytes, skippedBytes },
  ) => {
    for (const record of records) output.add(record);
    if (output.isPending) progress.clear();
    const isOpen = await output.flush();
    const skipped = skippedBytes === 0 ? '' : `, ${formatBytes(skippedBytes)} skipped by index,`;
    const label = `${formatCount(output.count)} found${skipped} in`;
    progress.update(label, searchedRecords, searchedBytes, performance.now());
    return isOpen;
  };
  return searchRecords(admin, { ...search, isolationLevel, signal, onPage }).finally(() => progress.clear());
}
