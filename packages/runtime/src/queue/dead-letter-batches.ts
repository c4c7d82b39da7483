// Copies records that a share group has given up into batches for its dead-letter topic. The headers that tell their origin are those of
// Kafka 4.4 (KIP-1191), whose copies lose the headers of the record itself. Kafka has no `__dlq.errors.reason`.

import { encodeUtf8, EXPIRATION_HEADER, partitionName, type TimestampMs } from '@tidemark/core';
import type { DeadLetter, DeathCause } from '@tidemark/queue';
import { BatchBuilder, type RecordCursor, type RecordHeader } from '@tidemark/record';
import type { Partition } from '../partition.ts';

export interface DeadLetterOrigin {
  readonly groupId: string;
  readonly partition: Partition;
}

/** A batch, and the offset of the last record whose dead letter is in it. */
export interface DeadLetterBatch {
  readonly bytes: Uint8Array;
  readonly lastOffset: number;
}

const MESSAGES: Readonly<Record<DeathCause, (deliveryCount: number) => string>> = {
  rejected: () => 'A consumer has rejected the record.',
  expired: () => 'The record has expired.',
  'deliveries exhausted': (count) => `The record was delivered ${count} times without success.`,
};

/**
 * Copies records of `letter` from `firstOffset` on, up to about `maxBytes`. Records that were deleted or cannot be read have dead letters without
 * key and value. `cursor` contains the batch with the first one, or none if it was deleted.
 */
export function deadLetterBatch(
  letter: DeadLetter,
  firstOffset: number,
  cursor: RecordCursor | undefined,
  origin: DeadLetterOrigin,
  timestampMs: TimestampMs,
  maxBytes: number,
): DeadLetterBatch {
  const builder = new BatchBuilder({ capacityBytes: 16_384 });
  let hasRecord = cursor?.next() === true;
  let offset = firstOffset;
  for (; offset <= letter.lastOffset && (offset === firstOffset || builder.sizeBytes < maxBytes); offset++) {
    while (hasRecord && cursor!.offset < offset) hasRecord = cursor!.next();
    // The rest is in a later batch.
    if (!hasRecord && offset > firstOffset) break;
    const isFound = hasRecord && cursor!.offset === offset;
    const headers = originHeaders(letter, offset, origin);
    if (isFound) {
      const own = cursor!.headers().map(withoutExpiration);
      builder.append(timestampMs, cursor!.key(), cursor!.value(), [...own, ...headers]);
    } else builder.append(timestampMs, null, null, headers);
  }
  return { bytes: builder.build().slice(), lastOffset: offset - 1 };
}

/** The dead letter must not expire, too, so the header gets another name. */
const withoutExpiration = (header: RecordHeader): RecordHeader =>
  header.key === EXPIRATION_HEADER ? { ...header, key: `__dlq.errors.${header.key}` } : header;

/** A single dead letter without the content of the record, which is too large for the topic. */
export function emptyDeadLetter(
  letter: DeadLetter,
  offset: number,
  origin: DeadLetterOrigin,
  timestampMs: TimestampMs,
): DeadLetterBatch {
  return deadLetterBatch({ ...letter, lastOffset: offset }, offset, undefined, origin, timestampMs, 0);
}

function originHeaders(
  { cause, deliveryCount, reason }: DeadLetter,
  offset: number,
  { groupId, partition: { topic, index } }: DeadLetterOrigin,
): readonly RecordHeader[] {
  const message = MESSAGES[cause](deliveryCount);
  const headers = {
    ...{ topic, partition: index, offset, group: groupId },
    'delivery.count': deliveryCount,
    reason: cause,
    message: reason === undefined ? message : `${message.slice(0, -1)}: ${reason}`,
  };
  return Object.entries(headers).map(([name, value]) => ({
    key: `__dlq.errors.${name}`,
    value: encodeUtf8(String(value)),
  }));
}

export const originName = ({ groupId, partition }: DeadLetterOrigin): string =>
  `dead letters of share group ${groupId} from ${partitionName(partition.topic, partition.index)}`;
