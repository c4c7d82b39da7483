// Implements `tidemark dlq resend`: the group gets the original records again.
import type { Admin, RecordsToRedeliver, ShareRecordState } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { write, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, toCommandFailure } from '../../exit.ts';
import { nameOf, parseRecordName, type RecordName } from '../../partition-selection.ts';
import { readDeadLetters } from './dead-letters.ts';
import { openCheck } from './open-dead-letters.ts';

const COPY_HINT = 'copy its dead letter to the topic, but then all groups get it';

export async function resendDeadLetters(
  context: CommandContext,
  [groupId, ...origins]: readonly string[],
  { force = false }: { readonly force?: boolean },
): Promise<undefined> {
  const named = recordsOf(origins);
  const letters = new Map<string, RecordName>();
  const records = force ? named : await requireDeadLetters(context, groupId!, named, letters);
  await withAdmin(context.cluster, async (admin) => {
    const isTracked = await requireOpen(admin, groupId!, letters);
    // One after the other, so that an error tells which records are left.
    for (const [done, each] of records.entries()) {
      try {
        await requireFinished(admin, groupId!, each);
        await admin.redeliverRecords(groupId!, [each]);
      } catch (thrown) {
        throw explained(thrown, groupId!, each, done);
      }
      if (isTracked) await closeLetters(context, admin, groupId!, each, letters);
    }
  });
  const count = new Set(origins).size;
  const text = `${groupId} gets ${count === 1 ? 'this record' : `these ${count} records`} again\n`;
  await write(context.io.stdout, text);
  return undefined;
}

/**
 * The broker delivers any finished record again, so a mistyped offset would repeat a job that has succeeded. So would the dead letter of a former
 * topic with the same name. Returns the records with the IDs of their topics, and adds the latest dead letter of each to `letters`.
 */
async function requireDeadLetters(
  context: CommandContext,
  groupId: string,
  records: readonly RecordsToRedeliver[],
  letters: Map<string, RecordName>,
): Promise<readonly RecordsToRedeliver[]> {
  const missing = new Set(
    records.flatMap(({ topic, partition, offsets }) =>
      offsets.map((offset) => `${topic}:${partition}:${offset}`),
    ),
  );
  const [topic] = await withAdmin(context.cluster, (admin) => admin.deadLetters.topics([groupId]));
  const topicIds = await withAdmin(context.cluster, (admin) => topicIdsOf(admin, records));
  const former = new Set<string>();
  if (topic !== undefined) {
    await readDeadLetters(context, groupId, ({ origin, topicId, copy: { partition, offset } }) => {
      const isCurrent = topicId === '' || topicId === topicIds.get(origin.split(':')[0]!);
      if (isCurrent && (missing.delete(origin) || letters.has(origin)))
        letters.set(origin, { topic, partition, offset });
      else if (missing.has(origin)) former.add(origin);
    });
  }
  if (missing.size === 0) return records.map((each) => ({ ...each, topicId: topicIds.get(each.topic) }));
  const deleted = [...former].find((origin) => missing.has(origin));
  if (deleted !== undefined) {
    throw new CommandFailure(
      `the topic of the dead letter ${deleted} was deleted; no record was sent again`,
      {
        exitCode: exitCodes.notFound,
        hint: COPY_HINT,
      },
    );
  }
  const force = 'use --force to resend records without a dead letter, even accepted ones';
  const lacking = topic === undefined ? 'dead-letter topic' : `dead letter of ${[...missing].join(', ')}`;
  throw new CommandFailure(`group ${groupId} has no ${lacking}; no record was sent again`, {
    exitCode: exitCodes.notFound,
    hint: topic === undefined ? force : `list them with \`tidemark dlq list ${groupId}\`, or ${force}`,
  });
}

/** A job that was resent before may have succeeded since. Returns false if the brokers cannot tell. */
async function requireOpen(
  admin: Admin,
  groupId: string,
  letters: ReadonlyMap<string, RecordName>,
): Promise<boolean> {
  const isOpen = letters.size === 0 ? undefined : await openCheck(admin, groupId, [...letters.values()]);
  if (isOpen === undefined) return false;
  const closed = [...letters].flatMap(([origin, letter]) => (isOpen(letter) ? [] : [origin]));
  if (closed.length === 0) return true;
  throw new CommandFailure(`${closed.join(', ')} was already resent or discarded; no record was sent again`, {
    exitCode: exitCodes.notFound,
    hint: 'use --force to resend it anyway',
  });
}

/** The records are delivered again, so their dead letters must not be resent with `tidemark queue resend`, too. */
async function closeLetters(
  { io }: CommandContext,
  admin: Admin,
  groupId: string,
  record: RecordsToRedeliver,
  letters: ReadonlyMap<string, RecordName>,
): Promise<void> {
  const own = record.offsets.map((offset) => letters.get(`${nameOf(record)}:${offset}`)!);
  try {
    for (const partition of new Set(own.map((letter) => letter.partition))) {
      const offsets = own.filter((letter) => letter.partition === partition).map(({ offset }) => offset);
      await admin.deadLetters.close(
        { groupId, topic: own[0]!.topic, partition, sourceTopic: record.topic },
        'discard',
        offsets,
      );
    }
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    io.stderr.write(`the dead letters of ${nameOf(record)} are still listed as open: ${error.message}\n`);
  }
}

async function topicIdsOf(
  admin: Admin,
  records: readonly RecordsToRedeliver[],
): Promise<ReadonlyMap<string, string>> {
  const topics = await admin.describeTopics([...new Set(records.map(({ topic }) => topic))]);
  for (const { error } of topics)
    if (error !== undefined && error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
  return new Map(topics.map(({ name, topicId }) => [name, topicId]));
}

const UNFINISHED: ReadonlySet<ShareRecordState> = new Set(['available', 'acquired', 'waiting', 'blocked']);

/** The broker ignores other records. They do not exist yet, or the group gets them anyway. */
async function requireFinished(
  admin: Admin,
  groupId: string,
  { topic, partition, offsets }: RecordsToRedeliver,
): Promise<void> {
  for (const offset of offsets) {
    const { state } = await admin.describeShareRecord(groupId, { topic, partition, offset });
    if (!UNFINISHED.has(state)) continue;
    const record = `${topic}:${partition}:${offset}`;
    throw new CommandFailure(`record ${record} does not exist, or group ${groupId} has not finished it`, {
      exitCode: exitCodes.notFound,
      hint: `list the dead letters with \`tidemark dlq list ${groupId}\``,
    });
  }
}

/** By partition. */
function recordsOf(origins: readonly string[]): readonly RecordsToRedeliver[] {
  const byPartition = new Map<string, { topic: string; partition: number; offsets: number[] }>();
  for (const origin of origins) {
    const name = parseRecordName(origin, 'list the dead letters with `tidemark dlq list GROUP`');
    const { topic, partition, offset } = name;
    const known = byPartition.get(nameOf(name)) ?? { topic, partition, offsets: [] };
    known.offsets.push(offset);
    byPartition.set(nameOf(name), known);
  }
  return [...byPartition.values()];
}

function explained(
  thrown: unknown,
  groupId: string,
  { topic, partition }: RecordsToRedeliver,
  done: number,
): unknown {
  const { message, exitCode, hint } = toCommandFailure(thrown);
  const { error } = thrown as { readonly error?: string };
  if (error === 'RESOURCE_NOT_FOUND') {
    return new CommandFailure(`no share group ${groupId} reads ${topic}:${partition}`, {
      exitCode: exitCodes.notFound,
      hint: 'list the groups with `tidemark group list`',
      cause: thrown,
    });
  }
  const isDeleted = error === 'OFFSET_OUT_OF_RANGE';
  const before = done === 0 ? '' : `; the records of ${done} other partitions were sent`;
  return new CommandFailure(`no record of ${topic}:${partition} was sent again: ${message}${before}`, {
    exitCode: isDeleted ? exitCodes.notFound : exitCode,
    hint: isDeleted ? COPY_HINT : hint,
    cause: thrown,
  });
}
