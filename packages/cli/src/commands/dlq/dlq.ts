// Implements `tidemark dlq list` and `tidemark dlq show`.
import {
  deadLetterTopics,
  findDeadLetter,
  latestDeadLetters,
  type DeadLetterTopic,
  type DeadLetterRow,
} from '@tidemark/operations';
import { withAdmin, withOperations } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { ByteSink } from '../../format/byte-sink.ts';
import { isoTime, writeJson } from '../../format/output-format.ts';
import { renderDocument, renderFields, renderList, type Column } from '../../output/report.ts';

const recordText = ({ origin, isTopicDeleted }: DeadLetterRow): string =>
  isTopicDeleted ? `${origin} (deleted topic)` : origin;

const topicColumns: readonly Column<DeadLetterTopic>[] = [
  { header: 'group', cell: ({ groupId }) => groupId },
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'records', cell: ({ records }) => records, align: 'right' },
];

const letterColumns: readonly Column<DeadLetterRow>[] = [
  { header: 'record', cell: recordText },
  { header: 'deliveries', cell: ({ deliveryCount }) => deliveryCount, align: 'right' },
  { header: 'time', cell: ({ timestampMs }) => isoTime(timestampMs) },
  { header: 'open', cell: ({ isOpen }) => (isOpen === undefined ? '-' : isOpen ? 'yes' : 'no') },
  { header: 'reason', cell: ({ reason }) => reason, optional: true },
];

export async function listDeadLetters(
  context: CommandContext,
  [groupId]: readonly string[],
  { num }: { readonly num: number },
): Promise<undefined> {
  if (groupId === undefined) return listTopics(context);
  const { letters: shown, count } = await withOperations(context, (operation) =>
    latestDeadLetters(operation, groupId, num),
  );
  await print(context, shown, letterColumns);
  if (count > shown.length) context.io.stderr.write(`the last ${shown.length} of ${count}; more with -n\n`);
  return undefined;
}

async function listTopics(context: CommandContext): Promise<undefined> {
  const rows = await withAdmin(context.cluster, deadLetterTopics);
  await print(context, rows, topicColumns);
  return undefined;
}

export async function showDeadLetter(
  context: CommandContext,
  [groupId, origin]: readonly string[],
): Promise<undefined> {
  const { copy, ...letter } = await withOperations(context, (operation) =>
    findDeadLetter(operation, groupId!, origin!),
  );
  const sink = new ByteSink();
  const { topic, partition, offset, timestampMs, keyBytes: key, valueBytes: value, headers } = copy;
  writeJson({ topic, partition, offset, timestampMs, key, value, headers }, sink);
  const text = Buffer.from(sink.take()).toString();
  const document = { ...letter, copy: JSON.parse(text) as object };
  const fields = (): readonly string[] => [
    renderFields([
      ['record', recordText(document)],
      ['topic ID', letter.topicId || '-'],
      ['deliveries', letter.deliveryCount],
      ['time', isoTime(letter.timestampMs)],
      ['reason', letter.reason],
      ['copy', text],
    ]),
  ];
  await writeWithBackpressure(context.io.stdout, renderDocument(context.output ?? 'table', document, fields));
  return undefined;
}

async function print<Row extends object>(
  context: CommandContext,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
): Promise<void> {
  const { width: terminalWidth } = terminalSize(context.io);
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, columns, { terminalWidth }),
  );
}
