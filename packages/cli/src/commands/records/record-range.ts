// The options that select the records to read, and the note about deleted records.
import { requirePartitions } from '@tidemark/operations';
import type { CommandContext } from '../../command-context.ts';
import { parseCount } from '../../output/quantity.ts';

export function choosePartitions(
  all: readonly number[],
  wanted: readonly string[] | undefined,
  topic: string,
): readonly number[] {
  if (wanted === undefined) return all;
  const chosen = [...new Set(wanted.flatMap((text) => text.split(',')))].map((text) =>
    parseCount(text, '--partition'),
  );
  requirePartitions(topic, all, chosen);
  return chosen;
}

export const reportDeletedRecords =
  ({ io }: CommandContext) =>
  (partition: number, startOffset: number, count: number): void => {
    io.stderr.write(
      `partition ${partition} starts at offset ${startOffset}: ${count} of the requested records were deleted\n`,
    );
  };
