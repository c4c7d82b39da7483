// `Topic.process` keeps its retry state as a note in the metadata of the committed offset, so that attempts
// are counted across crashes. Each commit replaces the note.
//
// A note for every record would double the commits, so crashes are found in steps:
// 1. A worker writes a note before its first round (batch of records) in a partition.
// 2. If the partition's next owner finds that note, the round never committed, and one of its records may
//    have crashed the process.
// 3. The new owner processes these suspects one by one, and notes each attempt before it begins.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { CommittedOffset } from '../group/committed-offsets.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';

export interface RetryMetadata {
  /**
   * The last offset of the records that are suspected of crashing a worker, and are therefore processed one
   * by one.
   */
  readonly suspectsTo: number;
  /** How many attempts have been started for the record at the committed offset. */
  readonly attempts?: number;
  /** Set if the last attempt has thrown an error: when the next one is due, in ms since the Unix epoch. */
  readonly retryAtMs?: number;
}

type PartitionRef = Pick<ConsumerRecord<unknown, unknown>, 'offset' | 'partition' | 'topic'>;

const PREFIX = 'tidemark:';

/** Returns an offset commit that stores `note` without moving the group past the record. */
export function withRetryMetadata(
  { topic, partition, offset }: PartitionRef,
  note: RetryMetadata,
): OffsetToCommit {
  return { topic, partition, offset, metadata: PREFIX + JSON.stringify(note) };
}

/**
 * Returns the retry note for this record, or undefined if there is none. The metadata is validated, because
 * other clients of the group can store any text in it.
 */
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
