// Resends or discards the open dead letters of a share group. Other groups do not get resent records.
import type { RecordsToRedeliver } from '@tidemark/client/admin';
import type { OperationContext } from '../operation-context.ts';
import { invalidInputError, OperationError } from '../operation-error.ts';
import { formatPartition, formatRecordAddress, type RecordAddress } from '../partitions/partition-names.ts';
import { readDeadLetters } from './dead-letters.ts';
import { fetchOpenDeadLetters } from './open-dead-letters.ts';
import { resendRecords, type ResendOptions } from './resend.ts';

interface CloseOptions extends Pick<ResendOptions, 'onStillOpen'> {
  /** Limits the memory. Closed dead letters count until retention deletes them. */
  readonly maxLetters?: number;
}

/** `origins` are the original records. Resolves with the number of closed dead letters. Rejects without a change if a named record has no open one. */
export async function closeDeadLetters(
  context: OperationContext,
  groupId: string,
  action: 'discard' | 'resend',
  origins: 'all' | readonly RecordAddress[],
  { maxLetters = Infinity, ...options }: CloseOptions = {},
): Promise<number> {
  const letters = await openLetters(
    context,
    groupId,
    origins === 'all' ? undefined : new Set(origins.map(formatRecordAddress)),
    maxLetters,
  );
  if (action === 'resend') {
    if (letters.length > 0)
      await resendRecords(context, groupId, offsetsByPartition(letters.map(({ origin }) => origin)), options);
    return letters.length;
  }
  let count = 0;
  for (const sourceTopic of new Set(letters.map(({ origin }) => origin.topic))) {
    const copies = letters.filter(({ origin }) => origin.topic === sourceTopic).map(({ copy }) => copy);
    for (const { offsets, ...partition } of offsetsByPartition(copies)) {
      const { closed } = await context.admin.groups.closeDeadLetters(
        { ...partition, groupId, sourceTopic },
        'discard',
        offsets,
      );
      count += closed.length;
    }
  }
  return count;
}

async function openLetters(
  context: OperationContext,
  groupId: string,
  wanted: ReadonlySet<string> | undefined,
  maxLetters: number,
) {
  const letters: { origin: RecordAddress; copy: RecordAddress }[] = [];
  await readDeadLetters(context, groupId, ({ origin, copy: { topic, partition, offset } }) => {
    if (wanted?.has(origin) !== false)
      letters.push({ origin: addressOf(origin), copy: { topic, partition, offset } });
    if (letters.length > maxLetters)
      throw invalidInputError(
        `group ${groupId} has more than ${maxLetters} open and closed dead letters; nothing was changed`,
        'Use the command line.',
      );
  });
  if (context.signal.aborted)
    throw new OperationError(
      { type: 'aborted' },
      'interrupted while reading the dead letters; nothing was changed',
    );
  const isOpen = await fetchOpenDeadLetters(
    context.admin,
    groupId,
    letters.map(({ copy }) => copy),
  );
  const open = letters.filter(({ copy }) => isOpen(copy));
  const found = new Set(open.map(({ origin }) => formatRecordAddress(origin)));
  const missing = [...(wanted ?? [])].filter((origin) => !found.has(origin));
  if (missing.length === 0) return open;
  throw new OperationError(
    { type: 'unknown-dead-letter', groupId },
    `group ${groupId} has no open dead letter of ${missing.join(', ')}; nothing was changed`,
  );
}

function addressOf(origin: string): RecordAddress {
  const [topic, partition, offset] = origin.split(':');
  return { topic: topic!, partition: Number(partition), offset: Number(offset) };
}

export function offsetsByPartition(records: readonly RecordAddress[]): readonly RecordsToRedeliver[] {
  const byPartition = new Map<string, { topic: string; partition: number; offsets: number[] }>();
  for (const { topic, partition, offset } of records) {
    const name = formatPartition({ topic, partition });
    if (!byPartition.has(name)) byPartition.set(name, { topic, partition, offsets: [] });
    byPartition.get(name)!.offsets.push(offset);
  }
  return [...byPartition.values()];
}
