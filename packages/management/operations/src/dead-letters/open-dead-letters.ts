// Asks the leaders of a dead-letter topic which dead letters were neither resent nor discarded.
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { formatPartition, type RecordAddress } from '../partitions/partition-names.ts';

/** Returns undefined if the brokers reject the request, for example without permission. */
export async function openDeadLetterCheck(
  admin: Admin,
  groupId: string,
  letters: readonly RecordAddress[],
): Promise<((letter: RecordAddress) => boolean) | undefined> {
  try {
    return await fetchOpenDeadLetters(admin, groupId, letters);
  } catch (error) {
    if (error instanceof TidemarkError && !error.retriable) return undefined;
    throw error;
  }
}

async function fetchOpenDeadLetters(
  admin: Admin,
  groupId: string,
  letters: readonly RecordAddress[],
): Promise<(letter: RecordAddress) => boolean> {
  const open = new Set<string>();
  /** Map from partition to the offset below which the open dead letters have already been listed. */
  const listedTo = new Map<string, number>();
  for (const letter of letters.toSorted((one, other) => one.offset - other.offset)) {
    const { topic, partition, offset: fromOffset } = letter;
    if (fromOffset < (listedTo.get(formatPartition(letter)) ?? 0)) continue;
    const { offsets } = await admin.groups.listDeadLetters({ groupId, topic, partition }, { fromOffset });
    for (const offset of offsets) open.add(`${formatPartition(letter)}:${offset}`);
    listedTo.set(formatPartition(letter), (offsets.at(-1) ?? Infinity) + 1);
  }
  return (letter) => open.has(`${formatPartition(letter)}:${letter.offset}`);
}
