// Implements `tidemark topic copy`: copies records to another topic with all their fields. The offsets are
// assigned by the target topic.
import { copyRecords, prepareTopicCopy } from '@tidemark/operations';
import { withAdmin, withOperations } from '../../cluster-access.ts';
import { parsePositionOption, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { progressLine } from '../../output/progress-line.ts';
import { formatBytes, formatCount } from '../../output/quantity.ts';
import { renderDocument, renderFields } from '../../output/report.ts';
import { choosePartitions, reportDeletedRecords } from '../records/record-range.ts';

interface CopyOptions {
  readonly from: string;
  readonly to?: string;
  readonly partition?: readonly string[];
  readonly create?: boolean;
  readonly ignorePartitions?: boolean;
}

export async function copyTopic(
  context: CommandContext,
  [source, target]: readonly string[],
  options: CopyOptions,
): Promise<undefined> {
  if (source === target) throw usageFailure('a topic cannot be copied into itself');
  const range = {
    from: parsePositionOption(context, options.from),
    to: options.to === undefined ? undefined : parsePositionOption(context, options.to),
    stopsAtEnd: true,
    onDeleted: reportDeletedRecords(context),
  };
  const known = await withAdmin(context.cluster, (admin) =>
    prepareTopicCopy(admin, source!, target!, options),
  );
  const partitions = choosePartitions(known, options.partition, source!).map((partition) => ({
    topic: source!,
    partition,
  }));
  const progress = progressLine(context);
  const { records, bytes } = await withOperations(context, (operation) =>
    copyRecords(operation, {
      partitions,
      range,
      target: target!,
      ignorePartitions: options.ignorePartitions === true,
      onProgress: (count, size) => progress.update('copied', count, size, performance.now()),
    }),
  ).finally(() => progress.clear());
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { source, target, records, bytes }, () => [
      renderFields([
        ['source', source!],
        ['target', target!],
        ['records', formatCount(records)],
        ['bytes', formatBytes(bytes)],
      ]),
    ]),
  );
  return undefined;
}
