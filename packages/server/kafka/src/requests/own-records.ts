// Removes the records that only Tidemark knows from fetches of `__consumer_offsets`. Lag monitors decode
// every record of that topic, and log an error for an unknown type. Contract: readers see gaps, as after
// compaction, and can continue after the last batch that was read.

import { NO_LIMIT } from '@tidemark/config';
import { FIRST_OWN_KEY_VERSION, OFFSETS_TOPIC, readInt16, type Offset } from '@tidemark/core';
import type { FetchPartitionResponse } from '@tidemark/messages';
import {
  BatchBuilder,
  batchLastOffset,
  batchSizeBytes,
  compactBatch,
  encodeEndTxnMarker,
  readBatchHeader,
  rewriteBatch,
  rewriteLastOffset,
  type CompactedRecord,
} from '@tidemark/record';

export function withoutOwnRecords({ topic, parts }: FetchPartitionResponse): readonly Uint8Array[] {
  if (topic !== OFFSETS_TOPIC) return parts;
  const stored = parts.flatMap((part) => [...batchesOf(part)]);
  const shown = stored.flatMap((batch) => withKafkaRecords(batch) ?? []);
  const last = stored.at(-1);
  if (last === undefined) return parts;
  const hasEnd = shown.length > 0 && batchLastOffset(shown.at(-1)!) === batchLastOffset(last);
  return hasEnd ? shown : [...shown, endOfGap(last)];
}

function* batchesOf(part: Uint8Array): Iterable<Uint8Array> {
  for (let at = 0; at < part.length;) yield part.subarray(at, (at += batchSizeBytes(part, at)));
}

/**
 * Returns the batch without the records that only Tidemark understands, or undefined if no record is left. No
 * codecs are needed, because coordinators do not compress their batches.
 */
function withKafkaRecords(batch: Uint8Array): Uint8Array | undefined {
  const seen = { lastOffset: -1, hasOwn: false };
  const isKept = ({ bytes, keyAt, keyLength, offset }: CompactedRecord): boolean => {
    const isOwn = keyLength >= 2 && readInt16(bytes, keyAt) >= FIRST_OWN_KEY_VERSION;
    if (isOwn) seen.hasOwn = true;
    else seen.lastOffset = offset;
    return !isOwn;
  };
  const rest = compactBatch(batch, { codecs: undefined, isKept, deleteHorizonMs: NO_LIMIT });
  if (!rest.ok || !seen.hasOwn) return batch;
  if (rest.kept !== 'some') return undefined;
  rewriteLastOffset(rest.bytes, seen.lastOffset as Offset);
  return rest.bytes;
}

/**
 * Returns a commit marker at the last offset of `batch`, which moves readers past the removed records. The
 * marker names no producer, and all clients skip it like the end of a transaction. An empty or shortened
 * batch alone would make kafkajs 2.2.4 request the same offset forever.
 */
function endOfGap(batch: Uint8Array): Uint8Array {
  const { lastOffset, partitionLeaderEpoch, maxTimestamp } = readBatchHeader(batch);
  const { key, value } = encodeEndTxnMarker({ type: 'commit', coordinatorEpoch: partitionLeaderEpoch });
  const builder = new BatchBuilder({ capacityBytes: 128 });
  builder.append(maxTimestamp, key, value);
  const marker = builder.build({ isControl: true });
  rewriteBatch(marker, 0, lastOffset, partitionLeaderEpoch);
  return marker;
}
