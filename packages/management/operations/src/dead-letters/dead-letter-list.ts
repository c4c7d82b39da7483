// Lists the dead-letter topics of a cluster and the dead letters of a group, and finds that of a record.
import type { Admin } from '@tidemark/client/admin';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition, type RecordAddress } from '../partitions/partition-names.ts';
import { fetchOffsetRanges } from '../partitions/partition-selection.ts';
import { deletedTopicCheck, readDeadLetters, type DeadLetter } from './dead-letters.ts';
import { openDeadLetterCheck } from './open-dead-letters.ts';

export interface DeadLetterTopic {
  readonly groupId: string;
  readonly topic: string;
  /** The number of records in the topic, from all groups that use it. */
  readonly records: number;
}

type Letter = Omit<DeadLetter, 'copy'> & { readonly copy: RecordAddress };

/** `isOpen`: neither resent nor discarded. Undefined if the brokers do not know. */
export type DeadLetterRow = Omit<Letter, 'copy'> & {
  readonly isTopicDeleted: boolean;
  readonly isOpen?: boolean | undefined;
};

/** The last `num` dead letters, oldest first, and the number of all. */
export async function latestDeadLetters(
  context: OperationContext,
  groupId: string,
  num: number,
): Promise<{ readonly letters: readonly DeadLetterRow[]; readonly count: number }> {
  let rows: Letter[] = [];
  let count = 0;
  await readDeadLetters(context, groupId, ({ copy: { topic, partition, offset }, ...letter }) => {
    count += 1;
    rows.push({ ...letter, copy: { topic, partition, offset } });
    if (rows.length >= 2 * num) rows = latest(rows, num);
  });
  return { letters: await withStates(context, groupId, latest(rows, num)), count };
}

async function withStates(
  { admin }: OperationContext,
  groupId: string,
  letters: readonly Letter[],
): Promise<readonly DeadLetterRow[]> {
  const isDeleted = await deletedTopicCheck(
    admin,
    letters.map(({ origin }) => origin),
  );
  const isOpen = await openDeadLetterCheck(
    admin,
    groupId,
    letters.map(({ copy }) => copy),
  );
  return letters.map(({ copy, ...letter }) => ({
    ...letter,
    isTopicDeleted: isDeleted(letter),
    isOpen: isOpen?.(copy),
  }));
}

const latest = (rows: readonly Letter[], num: number): Letter[] =>
  [...rows].sort((one, other) => one.timestampMs - other.timestampMs).slice(-num);

export async function deadLetterTopics(admin: Admin): Promise<readonly DeadLetterTopic[]> {
  const { groups } = await admin.groups.list();
  const groupIds = groups.filter(({ type }) => type === 'share').map((each) => each.groupId);
  const topics = await admin.groups.deadLetterTopics(groupIds);
  const used = new Set(topics.filter((topic) => topic !== undefined));
  const described = used.size === 0 ? [] : await admin.topics.describeMany([...used]);
  const partitions = described.flatMap(({ name: topic, partitions: all }) =>
    all.map(({ partition }) => ({ topic, partition })),
  );
  const ranges = await fetchOffsetRanges(admin, partitions);
  const recordsIn = (topic: string): number =>
    partitions
      .filter((each) => each.topic === topic)
      .map((each) => ranges.get(formatPartition(each)))
      .reduce((sum, range) => sum + (range === undefined ? 0 : range.endOffset - range.startOffset), 0);
  return groupIds.flatMap((groupId, at) => {
    const topic = topics[at];
    return topic === undefined ? [] : [{ groupId, topic, records: recordsIn(topic) }];
  });
}

/** `origin` is `TOPIC:PARTITION:OFFSET` of the original record. */
export async function findDeadLetter(
  context: OperationContext,
  groupId: string,
  origin: string,
): Promise<DeadLetter & { readonly isTopicDeleted: boolean }> {
  const isDeleted = await deletedTopicCheck(context.admin, [origin]);
  let found: DeadLetter | undefined;
  await readDeadLetters(context, groupId, (letter) => {
    // If the topic was deleted and recreated, two dead letters can have the same origin. The dead letter from
    // the current topic takes precedence.
    if (letter.origin === origin && (found === undefined || isDeleted(found) || !isDeleted(letter)))
      found = letter;
  });
  if (found === undefined) {
    throw new OperationError(
      { type: 'unknown-dead-letter', groupId },
      `group ${groupId} has no dead letter of record ${origin}`,
    );
  }
  return { ...found, isTopicDeleted: isDeleted(found) };
}
