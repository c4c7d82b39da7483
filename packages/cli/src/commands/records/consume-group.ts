// Implements `tidemark consume -g GROUP`, which reads as a group member. Offsets are committed periodically
// and at the end, only for records that were written to stdout. If the command is killed or its reader
// disconnects, the remaining records are delivered again.
import { CommitFailed, Consumer, type GroupEvent, type TopicPartition } from '@tidemark/client';
import type { FoundOffset } from '@tidemark/client/admin';
import { formatPartitions, formatPartition } from '@tidemark/operations';
import { clientOptions, requireTopic, withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { blockedRecords, isolationLevelOf, reportBlockedRecords } from './blocked-records.ts';
import type { RecordOutputStyle } from './record-output.ts';
import {
  parseConsumeFilter,
  RecordPrinter,
  type ByteConsumer,
  type ConsumeOptions,
} from './record-printer.ts';

/**
 * The command joins with this protocol by default, so that it does not convert an application's classic
 * group.
 */
const CLASSIC_PROTOCOL = {
  'group.protocol': 'classic',
  'partition.assignment.strategy': 'cooperative-sticky',
};

/** The group's start position if it has no committed offset. */
function resetOf(from: string): 'earliest' | 'latest' {
  if (from === 'start' || from === 'earliest' || from === 'beginning') return 'earliest';
  if (from === 'end' || from === 'latest') return 'latest';
  throw usageFailure(
    `--from ${from} with -g: the group continues at its committed offsets`,
    'change them with `tidemark group seek GROUP --to POSITION --execute`',
  );
}

export async function consumeInGroup(
  context: CommandContext,
  topics: readonly string[],
  options: ConsumeOptions,
  style: RecordOutputStyle,
): Promise<undefined> {
  if (options.partition !== undefined) {
    throw usageFailure('--partition and -g exclude each other: the group assigns partitions');
  }
  if (options.to !== undefined) {
    throw usageFailure(
      '--to and -g exclude each other',
      'use -e to stop at the current end, or -n to stop after a number of records',
    );
  }
  const filter = parseConsumeFilter(options);
  const reset = resetOf(options.from ?? 'start');
  const { stderr } = context.io;
  for (const topic of topics) await requireTopic(context.cluster, topic);
  const ends = options.exitAtEnd === true ? await endOffsets(context, topics) : undefined;
  const blocked = ends === undefined ? [] : await blockedRecords(context, [...ends.values()]);
  const stop = new AbortController();
  const { signal } = context.interruption;
  const abort = (): void => stop.abort();
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  const consumer: ByteConsumer = new Consumer({
    ...clientOptions(context.cluster, {
      'auto.offset.reset': reset,
      ...(context.cluster.clientConfig['group.protocol'] === 'consumer' ? {} : CLASSIC_PROTOCOL),
      ...(options.commitInterval === undefined ? {} : { 'auto.commit.interval.ms': options.commitInterval }),
    }),
    groupId: options.group!,
    onGroupEvent: (event) => {
      const text = eventText(options.group!, event);
      if (text !== undefined) stderr.write(`${text}\n`);
      if (event.type === 'assigned' && ends !== undefined) stopAtEnd();
    },
    onError: (error) => stderr.write(`${error instanceof Error ? error.message : String(error)}\n`),
  });
  const stopAtEnd = (): void => {
    void isAtEnd(consumer, ends!, stop.signal).then((atEnd) => {
      if (atEnd) abort();
    });
  };
  const printer = new RecordPrinter(context, style, undefined, options.num ?? Infinity, filter);
  const printed = new Map<string, TopicPartition & { readonly offset: number }>();
  try {
    consumer.subscribe(topics);
    await printer.begin();
    try {
      for await (const batch of consumer.batches({ signal: stop.signal, withEmpty: true })) {
        // A batch counts as processed only after it has been written.
        if (!(await printer.print(batch, false))) return undefined;
        const { topic, partition } = batch;
        const offset = printer.isDone() ? printer.nextOffset : batch.lastOffset + 1;
        printed.set(formatPartition(batch), { topic, partition, offset });
        if (printer.isDone()) break;
        if (ends !== undefined) stopAtEnd();
      }
    } finally {
      await printer.end();
    }
    await commitPrinted(consumer, [...printed.values()], stderr);
    printer.requireWholeScan();
    if (!printer.hasAll() && !signal.aborted) reportBlockedRecords(context, blocked);
  } finally {
    signal.removeEventListener('abort', abort);
    await consumer.close();
  }
  return undefined;
}

/**
 * Commits offsets of partitions that are still assigned. Those of revoked partitions were committed on
 * revocation.
 */
async function commitPrinted(
  consumer: ByteConsumer,
  printed: readonly (TopicPartition & { readonly offset: number })[],
  stderr: { write(text: string): unknown },
): Promise<void> {
  const mine = new Set(consumer.assignment.map(formatPartition));
  const offsets = printed.filter((each) => mine.has(formatPartition(each)));
  if (offsets.length === 0) return;
  try {
    await consumer.commit(offsets);
  } catch (error) {
    if (!(error instanceof CommitFailed)) throw error;
    stderr.write(`${error.message}; these records will be delivered again\n`);
  }
}

/** With `read_committed`, the last stable offsets, because the group cannot read further. */
async function endOffsets(
  context: CommandContext,
  topics: readonly string[],
): Promise<ReadonlyMap<string, FoundOffset>> {
  return withAdmin(context.cluster, async (admin) => {
    const described = await admin.topics.describeMany(topics);
    const targets = described.flatMap(({ name, partitions }) =>
      partitions.map(({ partition }) => ({ topic: name, partition, spec: 'end' as const })),
    );
    const found = await admin.topics.listOffsets(targets, {
      isolationLevel: isolationLevelOf(context.cluster),
    });
    return new Map(found.map((each) => [formatPartition(each), each]));
  });
}

/**
 * True if all assigned partitions have been read up to `ends`. Partitions that are revoked in the meantime do
 * not count.
 */
async function isAtEnd(
  consumer: ByteConsumer,
  ends: ReadonlyMap<string, FoundOffset>,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    for (const at of consumer.assignment) {
      if ((await consumer.position(at, { signal })) < (ends.get(formatPartition(at))?.offset ?? 0))
        return false;
    }
    return true;
  } catch {
    // The check is repeated after the next batch or assignment.
    return false;
  }
}

function eventText(groupId: string, event: GroupEvent): string | undefined {
  switch (event.type) {
    case 'assigned':
      return `joined group ${groupId}: ${event.assigned.length === 0 ? 'no partitions' : formatPartitions(event.assigned)}`;
    case 'lost':
      return `lost ${formatPartitions(event.partitions)}: ${event.reason}`;
    case 'failed':
      return undefined;
    case 'coordinator-found':
    case 'joining':
    case 'joined':
    case 'revoked':
    case 'left':
    case 'committed':
    case 'retrying':
      return undefined;
  }
}
