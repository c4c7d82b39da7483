// Implements `tidemark consume`: prints records to stdout, as fast as the reader of stdout accepts them. The
// start offset of each partition and, with -e, its end offset are determined before the first record.
import { Consumer } from '@tidemark/client';
import { resolveReadRanges, type RangeOptions, type PartitionReadRange } from '@tidemark/operations';
import { clientOptions, requireTopic } from '../../cluster-access.ts';
import { parsePositionOption, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { OUTPUT_FORMAT_HELP } from '../../format/output-format.ts';
import { blockedRecords, reportBlockedRecords } from './blocked-records.ts';
import { recordOutputStyle } from './record-output.ts';
import {
  parseConsumeFilter,
  RecordPrinter,
  type ByteConsumer,
  type ConsumeOptions,
} from './record-printer.ts';
import { choosePartitions, reportDeletedRecords } from './record-range.ts';

function rangeOf(
  context: CommandContext,
  { from = 'start', to, exitAtEnd = false }: ConsumeOptions,
): RangeOptions {
  return {
    from: parsePositionOption(context, from),
    to: to === undefined ? undefined : parsePositionOption(context, to),
    stopsAtEnd: exitAtEnd,
  };
}

export async function consume(
  context: CommandContext,
  topics: readonly string[],
  options: ConsumeOptions,
): Promise<number | undefined> {
  if (options.format === 'help') {
    await writeWithBackpressure(context.io.stdout, OUTPUT_FORMAT_HELP);
    return undefined;
  }
  if (topics.length === 0)
    throw usageFailure("missing required argument 'topic'", 'e.g. tidemark consume orders');
  if (options.fromBeginning === true) {
    throw usageFailure('there is no option --from-beginning', 'use --from start, which is the default');
  }
  const style = recordOutputStyle(context, options.format);
  if (options.queue !== undefined) {
    const { consumeQueue } = await import('./consume-queue.ts');
    return consumeQueue(context, topics, options, style);
  }
  if (options.ack !== undefined) {
    throw usageFailure('--ack without a share group', 'name the group with -q GROUP');
  }
  if (options.group !== undefined) {
    const { consumeInGroup } = await import('./consume-group.ts');
    return consumeInGroup(context, topics, options, style);
  }
  const [topic] = topics;
  if (topics.length > 1 || options.commitInterval !== undefined) {
    const what = topics.length > 1 ? 'several topics' : '--commit-interval';
    throw usageFailure(
      `${what} without a group`,
      'name the group with -g GROUP, or with -q GROUP for a queue',
    );
  }
  const range = rangeOf(context, options);
  const filter = parseConsumeFilter(options);
  const { signal } = context.interruption;
  const known = await requireTopic(context.cluster, topic!);
  const chosen = choosePartitions(known, options.partition, topic!);
  const consumer = new Consumer({
    ...clientOptions(context.cluster, { 'auto.offset.reset': 'none' }),
    onError: (error) =>
      context.io.stderr.write(`${error instanceof Error ? error.message : String(error)}; retrying\n`),
  });
  try {
    const partitions = chosen.map((partition) => ({ topic: topic!, partition }));
    const spans = await resolveReadRanges(consumer, partitions, {
      ...range,
      onDeleted: reportDeletedRecords(context),
    });
    const stopsAtEnd = range.stopsAtEnd && range.to === undefined;
    const blocked = stopsAtEnd ? await blockedRecords(context, partitions) : [];
    const printer = new RecordPrinter(context, style, spans, options.num ?? Infinity, filter);
    await printer.begin();
    try {
      await pump(context, consumer, printer, spans);
    } finally {
      await printer.end();
    }
    printer.requireWholeScan();
    if (!printer.hasAll()) reportBlockedRecords(context, blocked);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    await consumer.close();
  }
  return undefined;
}

async function pump(
  context: CommandContext,
  consumer: ByteConsumer,
  printer: RecordPrinter,
  spans: readonly PartitionReadRange[],
): Promise<void> {
  if (printer.isDone()) return;
  const { signal } = context.interruption;
  consumer.assign(
    spans
      .filter(({ fromOffset, endOffset }) => fromOffset < endOffset)
      .map(({ topic, partition, fromOffset }) => ({ topic, partition, position: fromOffset })),
  );
  for await (const batch of consumer.batches({ signal, withEmpty: true })) {
    if (!(await printer.print(batch, consumer.metrics.prefetchedBytes > 0))) return;
    if (printer.isDone()) return;
  }
}
