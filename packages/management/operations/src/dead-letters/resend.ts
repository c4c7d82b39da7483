// Delivers the original records of dead letters to their group again.
import type { TopicPartition } from '@tidemark/client';
import type { Admin, RecordsToRedeliver, ShareRecordState } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition, type RecordAddress } from '../partitions/partition-names.ts';
import { readDeadLetters } from './dead-letters.ts';
import { openDeadLetterCheck } from './open-dead-letters.ts';

export interface ResendOptions {
  /** Also resends records without an open dead letter, even accepted ones. */
  readonly force?: boolean;
  /** Called if the records of a partition were resent, but their dead letters could not be closed. */
  readonly onStillOpen?: (partition: TopicPartition, error: TidemarkError) => void;
}

/** Brokers accept 5,000 in a request. With fewer, an interrupted call has made progress. */
const BATCH_RECORDS = 500;

export async function resendRecords(
  context: OperationContext,
  groupId: string,
  named: readonly RecordsToRedeliver[],
  { force = false, onStillOpen }: ResendOptions = {},
): Promise<void> {
  const { admin } = context;
  const letters = new Map<string, RecordAddress>();
  const records = force ? named : await requireDeadLetters(context, groupId, named, letters);

  const isTracked = await requireOpen(admin, groupId, letters);
  // One after the other, so that an error shows which records are left.
  const done: RecordsToRedeliver[] = [];
  for (const each of records.flatMap(batchesOf)) {
    try {
      await requireFinished(admin, groupId, each);
      // The caller may already be trying again, which would deliver the records twice.
      if (context.signal.aborted) throw new OperationError({ type: 'aborted' }, 'interrupted');
      await admin.groups.redeliverRecords(groupId, [each]);
    } catch (thrown) {
      throw explained(thrown, groupId, each, done);
    }
    if (isTracked) await closeLetters(admin, groupId, each, letters, onStillOpen);
    done.push(each);
  }
}

function batchesOf(records: RecordsToRedeliver): RecordsToRedeliver[] {
  const left = [...new Set(records.offsets)];
  const batches: RecordsToRedeliver[] = [];
  while (left.length > 0) batches.push({ ...records, offsets: left.splice(0, BATCH_RECORDS) });
  return batches;
}

/**
 * The broker delivers any finished record again, so a mistyped offset would repeat a job that has succeeded. So would the dead letter of a former
 * topic with the same name. Returns the records with the IDs of their topics, and adds the latest dead letter of each to `letters`.
 */
async function requireDeadLetters(
  context: OperationContext,
  groupId: string,
  records: readonly RecordsToRedeliver[],
  letters: Map<string, RecordAddress>,
): Promise<readonly RecordsToRedeliver[]> {
  const missing = new Set(
    records.flatMap(({ topic, partition, offsets }) =>
      offsets.map((offset) => `${topic}:${partition}:${offset}`),
    ),
  );
  const [topic] = await context.admin.groups.deadLetterTopics([groupId]);
  const topicIds = await topicIdsOf(context.admin, records);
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
    throw new OperationError(
      { type: 'original-deleted' },
      `the topic of the dead letter ${deleted} was deleted; no record was sent again`,
    );
  }
  const lacking = topic === undefined ? 'dead-letter topic' : `dead letter of ${[...missing].join(', ')}`;
  throw new OperationError(
    { type: 'not-dead-lettered', groupId, hasTopic: topic !== undefined },
    `group ${groupId} has no ${lacking}; no record was sent again`,
  );
}

/** A job that was resent before may have succeeded since. Returns false if the brokers do not know. */
async function requireOpen(
  admin: Admin,
  groupId: string,
  letters: ReadonlyMap<string, RecordAddress>,
): Promise<boolean> {
  const isOpen =
    letters.size === 0 ? undefined : await openDeadLetterCheck(admin, groupId, [...letters.values()]);
  if (isOpen === undefined) return false;
  const closed = [...letters].flatMap(([origin, letter]) => (isOpen(letter) ? [] : [origin]));
  if (closed.length === 0) return true;
  throw new OperationError(
    { type: 'dead-letter-closed' },
    `${closed.join(', ')} was already resent or discarded; no record was sent again`,
  );
}

/** The records are delivered again, so their dead letters must not be resent as dead jobs, too. */
async function closeLetters(
  admin: Admin,
  groupId: string,
  record: RecordsToRedeliver,
  letters: ReadonlyMap<string, RecordAddress>,
  onStillOpen: ResendOptions['onStillOpen'],
): Promise<void> {
  const own = record.offsets.map((offset) => letters.get(`${formatPartition(record)}:${offset}`)!);
  try {
    for (const partition of new Set(own.map((letter) => letter.partition))) {
      const offsets = own.filter((letter) => letter.partition === partition).map(({ offset }) => offset);
      await admin.groups.closeDeadLetters(
        { groupId, topic: own[0]!.topic, partition, sourceTopic: record.topic },
        'discard',
        offsets,
      );
    }
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    onStillOpen?.(record, error);
  }
}

async function topicIdsOf(
  admin: Admin,
  records: readonly RecordsToRedeliver[],
): Promise<ReadonlyMap<string, string>> {
  const topics = await admin.topics.describeMany([...new Set(records.map(({ topic }) => topic))]);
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
    const { state } = await admin.groups.describeShareRecord(groupId, { topic, partition, offset });
    if (!UNFINISHED.has(state)) continue;
    const record = `${topic}:${partition}:${offset}`;
    throw new OperationError(
      { type: 'record-not-finished', groupId },
      `record ${record} does not exist, or group ${groupId} has not finished it`,
    );
  }
}

function explained(
  thrown: unknown,
  groupId: string,
  { topic, partition }: RecordsToRedeliver,
  done: readonly RecordsToRedeliver[],
): unknown {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const { error } = thrown as { readonly error?: string };
  if (error === 'RESOURCE_NOT_FOUND') {
    return new OperationError(
      { type: 'unknown-share-group' },
      `no share group ${groupId} reads ${topic}:${partition}`,
      { cause: thrown },
    );
  }
  const isDeleted = error === 'OFFSET_OUT_OF_RANGE';
  const own = done.filter((each) => each.topic === topic && each.partition === partition);
  const others = new Set(done.filter((each) => !own.includes(each)).map(formatPartition)).size;
  const before = others === 0 ? '' : `; the records of ${others} other partitions were sent`;
  const sent =
    own.length === 0
      ? `no record of ${topic}:${partition} was`
      : `only the first ${own.length * BATCH_RECORDS} records of ${topic}:${partition} were`;
  return new OperationError(
    { type: isDeleted ? 'original-deleted' : 'resend-failed' },
    `${sent} sent again: ${message}${before}`,
    { cause: thrown },
  );
}
