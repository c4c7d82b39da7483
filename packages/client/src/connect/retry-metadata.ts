// What a processor of a topic passes to the next owner of a partition, in the metadata of the committed offset. The next commit replaces it.
//
// A note for every record would double the commits. So a worker only notes its first round in a partition. If the next owner finds that note, the round
// has not ended, and one of its records may crash the process. These suspects are processed one by one, and each attempt is noted before it begins.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { CommittedOffset } from '../group/committed-offsets.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';

export interface RetryMetadata {
  /** The offset of the last suspect. */
  readonly suspectsTo: number;
  /** How many attempts at the record with the committed offset have begun. */
  readonly attempts?: number;
  /** Set if the last attempt has thrown an error: when the next one is due, in ms since the Unix epoch. */
  readonly retryAtMs?: number;
}

type PartitionRef = Pick<ConsumerRecord<unknown, unknown>, 'offset' | 'partition' | 'topic'>;

const PREFIX = 'tidemark:';

/** Leaves the group's position before the record. */
export function withRetryMetadata(
  { topic, partition, offset }: PartitionRef,
  note: RetryMetadata,
): OffsetToCommit {
  return { topic, partition, offset, metadata: PREFIX + JSON.stringify(note) };
}

/** Undefined if there is no note about this record. Other clients of the group can store any text. */
export function parseRetryMetadata(
  { offset }: PartitionRef,
  committed: CommittedOffset | undefined,
): RetryMetadata | undefined {
  if (committed?.offset !== offset || !committed.metadata.startsWith(PREFIX)) return undefined;
  try {
    const note = JSON.parse(committed.metadata.slice(PREFIX.length)) as RetryMetadata;
    return [note.suspectsTo, note.attempts ?? 0, note.retryAtMs ?? 0].every(Number.isFinite)
      ? note
      : undefined;
  } catch {
    return undefined;
  }
}
