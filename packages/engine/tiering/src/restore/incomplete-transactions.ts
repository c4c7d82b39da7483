// Finds the committed transactions of which a restore has only a part, from the summaries in the manifests.
//
// The records of a transaction are appended before its coordinator decides to commit. So a partition has all
// of them if it has the marker of a commit that was decided at that time or later. This compares the clocks
// of coordinators if the two commits have different ones.

import type { TransactionSummary } from '../format/object-formats.ts';

/**
 * The state of transactions at the end of a stored partition: the decision time of its latest commit, and the
 * committed transactions whose marker was not uploaded.
 */
export type TransactionEnd = Pick<TransactionSummary, 'latestMs' | 'open'>;

/**
 * A topic that shares transactions with the restored topic, as a map with an entry for each partition that
 * has a manifest. 'absent' means that the topic is not in the bucket, and 'changed' that its manifests have
 * changed since this cluster restored it.
 */
export type PartnerTopic = ReadonlyMap<number, TransactionEnd> | 'absent' | 'changed';

export interface RestoredTransactions {
  readonly partition: number;
  readonly transactions: TransactionSummary | undefined;
  readonly hasUnreadableRecords: boolean;
}

const MAX_WARNINGS = 20;
const MAX_NAMED_PARTITIONS = 8;

const timeText = (ms: number): string => new Date(ms).toISOString();

/**
 * Returns warnings about transactions that are incomplete, followed by those that may be. `partners` must
 * contain every topic that the summaries name. `growing` names the topics whose restore can still add
 * segments.
 */
export function describeIncompleteTransactions(
  partitions: readonly RestoredTransactions[],
  partners: ReadonlyMap<string, PartnerTopic>,
  growing: readonly string[],
): readonly string[] {
  const certain: string[] = [];
  const possible: string[] = [];
  let count = 0;
  for (const each of partitions) {
    for (const [isCertain, text] of findings(each, partners, growing)) {
      const list = isCertain ? certain : possible;
      if (list.length < MAX_WARNINGS) list.push(`partition ${each.partition}: ${text}`);
      count++;
    }
  }
  const shown = [...certain, ...possible].slice(0, MAX_WARNINGS);
  return count > shown.length
    ? [...shown, `${count - shown.length} more transactions are or may be incomplete.`]
    : shown;
}

function* findings(
  { transactions, hasUnreadableRecords }: RestoredTransactions,
  partners: ReadonlyMap<string, PartnerTopic>,
  growing: readonly string[],
): Iterable<readonly [isCertain: boolean, text: string]> {
  if (transactions === undefined) return;
  const { shared, unknown, open, latestMs } = transactions;
  const subject = ({ producerId, decidedMs, offset }: NonNullable<typeof unknown>): string =>
    `the transaction of producer ${producerId} that was committed at ${timeText(decidedMs)} (offset ${offset})`;
  for (const commit of shared) {
    const { topic, producerId, decidedMs } = commit;
    const partner = partners.get(topic)!;
    if (partner === 'absent') {
      yield [
        true,
        `${subject(commit)} is incomplete, and earlier ones can be. It also wrote to ${topic}, which is not in the bucket.`,
      ];
    } else if (partner === 'changed') {
      yield [
        false,
        `${subject(commit)} and earlier ones may be incomplete. It also wrote to ${topic}, which was restored from an earlier state of the source.`,
      ];
    } else {
      const behind = membersOf(commit.partitions).filter(
        (each) => (partner.get(each)?.latestMs ?? -1) < decidedMs,
      );
      if (behind.length === 0) continue;
      // A partition that ends within a transaction of this producer may lack only the marker.
      const isCertain =
        !growing.includes(topic) &&
        behind.some(
          (each) => partner.get(each)?.open.some((other) => other.producerId === producerId) !== true,
        );
      const sinceMs = behind.reduce(
        (least, each) => Math.min(least, partner.get(each)?.latestMs ?? -1),
        Infinity,
      );
      const names = behind.slice(0, MAX_NAMED_PARTITIONS).map((each) => `${topic}-${each}`);
      if (behind.length > names.length) names.push(`and ${behind.length - names.length} more`);
      const others = sinceMs < 0 ? 'all earlier ones' : `those after ${timeText(sinceMs)}`;
      yield [
        isCertain,
        `${subject(commit)} ${isCertain ? 'is' : 'may be'} incomplete, because its commit is missing in ${names.join(', ')}. Check ${others}, too.`,
      ];
    }
  }
  for (const { producerId, offset } of open)
    yield [
      false,
      `the committed transaction of producer ${producerId} that begins at offset ${offset} may be incomplete, because the partition ends before its commit.`,
    ];
  if (unknown !== undefined)
    yield [
      false,
      `${subject(unknown)} and earlier ones may be incomplete. Their partitions are not known, because they are too many, or the topic was not tiered yet.`,
    ];
  if (hasUnreadableRecords && latestMs >= 0)
    yield [false, 'transactions with records at the unreadable offsets are incomplete.'];
}

const membersOf = (bits: bigint): readonly number[] =>
  Array.from(bits.toString(2))
    .reverse()
    .flatMap((digit, partition) => (digit === '1' ? [partition] : []));
