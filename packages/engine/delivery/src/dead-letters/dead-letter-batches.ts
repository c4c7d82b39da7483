// Builds dead letters: copies of the records that a share group has given up on. The headers that describe
// the origin follow Kafka 4.4 (KIP-1191). Unlike Kafka, Tidemark keeps the record's own headers, and adds
// `reason`, `topic.id`, `leader.epoch` and `missing`.

import { encodeUtf8, EXPIRATION_HEADER, partitionName, type TimestampMs } from '@tidemark/core';
import type { DeadLetter, DeadLetterReason } from '@tidemark/queue';
import {
  BatchBuilder,
  DEAD_LETTER_HEADER_PREFIX as PREFIX,
  DELAY_HEADER,
  DELAY_LEVEL_HEADER,
  DELIVER_AT_HEADER,
  JOB_REJECTION_HEADER,
  type BuildOptions,
  type RecordCursor,
  type RecordHeader,
} from '@tidemark/record';
import type { Partition } from '@tidemark/replica';

export interface DeadLetterOrigin {
  readonly groupId: string;
  readonly partition: Partition;
}

/** The dead letter of one record. */
export interface DeadLetterCopy {
  readonly offset: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** Approximate size of the added headers that describe the origin. */
  readonly addedBytes: number;
}

/**
 * Headers that a dead letter stores under another name, so that it does not expire, and is not delayed or
 * rejected when it is sent again.
 */
const RENAMED_HEADERS: ReadonlySet<string> = new Set([
  EXPIRATION_HEADER,
  DELIVER_AT_HEADER,
  DELAY_HEADER,
  DELAY_LEVEL_HEADER,
  JOB_REJECTION_HEADER,
]);
const MISSING = originHeader('missing', 'The record was deleted from its topic before it was copied.');

const MESSAGES: Readonly<Record<DeadLetterReason, (deliveryCount: number) => string>> = {
  rejected: () => 'A consumer has rejected the record.',
  expired: () => 'The record has expired.',
  overflow: () => 'The record was the oldest in a full queue.',
  'deliveries exhausted': (count) => `The record was delivered ${count} times without success.`,
};

/**
 * Builds dead letters for the records in the ascending ranges `letters`, starting at `firstOffset`. Returns
 * at least one, and stops at about `maxBytes`.
 *
 * `cursor` must be loaded with the batch of the first record, or be undefined if that batch was deleted. The
 * results point into the cursor's buffer.
 */
export function copyToDeadLetters(
  letters: readonly DeadLetter[],
  firstOffset: number,
  cursor: RecordCursor | undefined,
  origin: DeadLetterOrigin,
  maxBytes: number,
): readonly DeadLetterCopy[] {
  const copies: DeadLetterCopy[] = [];
  let hasRecord = cursor?.next() === true;
  for (let at = 0, offset = firstOffset, sizeBytes = 0; sizeBytes < maxBytes; offset++) {
    if (offset > letters[at]!.lastOffset) at += 1;
    const letter = letters[at];
    if (letter === undefined) break;
    offset = Math.max(offset, letter.firstOffset);
    while (hasRecord && cursor!.offset < offset) hasRecord = cursor!.next();
    // This batch is exhausted. The remaining records are in later batches, which later calls handle.
    if (!hasRecord && offset > firstOffset) break;
    const record = hasRecord && cursor!.offset === offset ? cursor : undefined;
    const added = originHeaders(letter, offset, record?.leaderEpoch ?? -1, origin);
    const [key, value] = [record?.key() ?? null, record?.value() ?? null];
    const headers = record === undefined ? [...added, MISSING] : [...ownHeaders(record.headers()), ...added];
    copies.push({ offset, key, value, headers, addedBytes: sizeOf(added) });
    sizeBytes += (key?.length ?? 0) + (value?.length ?? 0) + sizeOf(headers);
  }
  return copies;
}

export function buildDeadLetterBatch(
  copies: readonly DeadLetterCopy[],
  timestampMs: TimestampMs,
  options: BuildOptions,
): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 16_384 });
  for (const { key, value, headers } of copies) builder.append(timestampMs, key, value, headers);
  return builder.build(options);
}

/**
 * Returns the record's own headers for its dead letter. Dead-letter headers from an earlier failure are
 * removed, so that they do not accumulate.
 */
const ownHeaders = (headers: readonly RecordHeader[]): readonly RecordHeader[] =>
  headers
    .filter(({ key }) => !key.startsWith(PREFIX))
    .map((header) =>
      RENAMED_HEADERS.has(header.key) ? { key: PREFIX + header.key, value: header.value } : header,
    );

/** Estimates the encoded size of headers, with 4 bytes per header for the lengths of its key and value. */
const sizeOf = (headers: readonly RecordHeader[]): number =>
  headers.reduce((sum, { key, value }) => sum + 4 + key.length + (value?.length ?? 0), 0);

function originHeaders(
  { cause, deliveryCount, reason }: DeadLetter,
  offset: number,
  leaderEpoch: number,
  { groupId, partition }: DeadLetterOrigin,
): readonly RecordHeader[] {
  const message = MESSAGES[cause](deliveryCount);
  return [
    originHeader('topic', partition.topic),
    originHeader('topic.id', partition.topicId),
    originHeader('partition', partition.index),
    originHeader('offset', offset),
    originHeader('leader.epoch', leaderEpoch),
    originHeader('group', groupId),
    originHeader('delivery.count', deliveryCount),
    originHeader('reason', cause),
    originHeader('message', reason === undefined ? message : `${message.slice(0, -1)}: ${reason}`),
  ];
}

function originHeader(name: string, value: string | number): RecordHeader {
  return { key: PREFIX + name, value: encodeUtf8(String(value)) };
}

export const formatDeadLetterOrigin = ({ groupId, partition }: DeadLetterOrigin): string =>
  `dead letters of share group ${groupId} from ${partitionName(partition.topic, partition.index)}`;
