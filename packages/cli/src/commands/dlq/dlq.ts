// Implements `tidemark dlq list` and `tidemark dlq show`.
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, write, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes } from '../../exit.ts';
import { ByteSink } from '../../format/byte-sink.ts';
import { isoTime, writeJson } from '../../format/output-format.ts';
import { renderDocument, renderFields, renderList, type Column } from '../../output/report.ts';
import { nameOf, partitionRanges, type RecordName } from '../../partition-selection.ts';
import { deletedTopicCheck, readDeadLetters, type DeadLetter } from './dead-letters.ts';
import { openCheck } from './open-dead-letters.ts';

interface TopicRow {
  readonly groupId: string;
  readonly topic: string;
  /** Of all groups that use the topic. */
  readonly records: number;
}

type Letter = Omit<DeadLetter, 'copy'> & { readonly copy: RecordName };
/** `isOpen`: neither resent nor discarded. Undefined if the brokers cannot tell. */
type LetterRow = Omit<Letter, 'copy'> & {
  readonly isTopicDeleted: boolean;
  readonly isOpen?: boolean | undefined;
};

const recordText = ({ origin, isTopicDeleted }: LetterRow): string =>
  isTopicDeleted ? `${origin} (deleted topic)` : origin;

const topicColumns: readonly Column<TopicRow>[] = [
  { header: 'group', cell: ({ groupId }) => groupId },
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'records', cell: ({ records }) => records, align: 'right' },
];

const letterColumns: readonly Column<LetterRow>[] = [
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
  let rows: Letter[] = [];
  let count = 0;
  await readDeadLetters(context, groupId, ({ copy: { topic, partition, offset }, ...letter }) => {
    count += 1;
    rows.push({ ...letter, copy: { topic, partition, offset } });
    if (rows.length >= 2 * num) rows = latest(rows, num);
  });
  const shown = await withStates(context, groupId, latest(rows, num));
  await print(context, shown, letterColumns);
  if (count > shown.length) context.io.stderr.write(`the last ${shown.length} of ${count}; more with -n\n`);
  return undefined;
}

function withStates(
  context: CommandContext,
  groupId: string,
  letters: readonly Letter[],
): Promise<readonly LetterRow[]> {
  return withAdmin(context.cluster, async (admin) => {
    const isDeleted = await deletedTopicCheck(
      admin,
      letters.map(({ origin }) => origin),
    );
    const isOpen = await openCheck(
      admin,
      groupId,
      letters.map(({ copy }) => copy),
    );
    return letters.map(({ copy, ...letter }) => ({
      ...letter,
      isTopicDeleted: isDeleted(letter),
      isOpen: isOpen?.(copy),
    }));
  });
}

const latest = (rows: readonly Letter[], num: number): Letter[] =>
  [...rows].sort((one, other) => one.timestampMs - other.timestampMs).slice(-num);

async function listTopics(context: CommandContext): Promise<undefined> {
  const rows = await withAdmin(context.cluster, async (admin): Promise<readonly TopicRow[]> => {
    const { groups } = await admin.listGroups();
    const groupIds = groups.filter(({ type }) => type === 'share').map((each) => each.groupId);
    const topics = await admin.deadLetters.topics(groupIds);
    const used = new Set(topics.filter((topic) => topic !== undefined));
    const described = used.size === 0 ? [] : await admin.describeTopics([...used]);
    const partitions = described.flatMap(({ name: topic, partitions: all }) =>
      all.map(({ partition }) => ({ topic, partition })),
    );
    const ranges = await partitionRanges(admin, partitions);
    const recordsIn = (topic: string): number =>
      partitions
        .filter((each) => each.topic === topic)
        .map((each) => ranges.get(nameOf(each)))
        .reduce((sum, range) => sum + (range === undefined ? 0 : range.endOffset - range.startOffset), 0);
    return groupIds.flatMap((groupId, at) => {
      const topic = topics[at];
      return topic === undefined ? [] : [{ groupId, topic, records: recordsIn(topic) }];
    });
  });
  await print(context, rows, topicColumns);
  return undefined;
}

export async function showDeadLetter(
  context: CommandContext,
  [groupId, origin]: readonly string[],
): Promise<undefined> {
  const isDeleted = await withAdmin(context.cluster, (admin) => deletedTopicCheck(admin, [origin!]));
  let found: DeadLetter | undefined;
  await readDeadLetters(context, groupId!, (letter) => {
    // A record of the current topic takes precedence.
    if (letter.origin === origin && (found === undefined || isDeleted(found) || !isDeleted(letter)))
      found = letter;
  });
  if (found === undefined) {
    throw new CommandFailure(`group ${groupId} has no dead letter of record ${origin}`, {
      exitCode: exitCodes.notFound,
      hint: `list them with \`tidemark dlq list ${groupId}\``,
    });
  }
  const { copy, ...letter } = found;
  const sink = new ByteSink();
  const { topic, partition, offset, timestampMs, keyBytes: key, valueBytes: value, headers } = copy;
  writeJson({ topic, partition, offset, timestampMs, key, value, headers }, sink);
  const text = Buffer.from(sink.take()).toString();
  const document = { ...letter, isTopicDeleted: isDeleted(letter), copy: JSON.parse(text) as object };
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
  await write(context.io.stdout, renderDocument(context.output ?? 'table', document, fields));
  return undefined;
}

async function print<Row extends object>(
  context: CommandContext,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
): Promise<void> {
  const { width: terminalWidth } = terminalSize(context.io);
  await write(context.io.stdout, renderList(context.output ?? 'table', rows, columns, { terminalWidth }));
}
