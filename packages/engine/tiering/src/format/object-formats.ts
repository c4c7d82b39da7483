// The three kinds of objects. A segment has unchanged record batches, followed by their index. A manifest
// lists the segments of a partition, directly or through pages. Indexes, pages and manifests are stored as a
// format number, the fields and a CRC32C.

import {
  FieldReader,
  FieldWriter,
  integer,
  listOf,
  optional,
  MalformedRecord,
  struct,
  text,
  topicName,
  uuid,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import { textMap } from '@tidemark/controller';
import { viewOf, type TopicId } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { partitionSetCodec } from '@tidemark/replica';

/**
 * A bucket has no `metadata.version`, so this number alone keeps an older cluster from misreading an object
 * or its batches.
 */
const FORMAT = 4;
const CRC_BYTES = 4;

const unsigned = integer<number>(Number.MAX_SAFE_INTEGER);
/** -1 if no record has a timestamp after 1970. */
const timestamp = integer<number>(Number.MAX_SAFE_INTEGER, -1);

/**
 * Consecutive ranges have no gaps. The first batch can begin below `baseOffset` after DeleteRecords, or above
 * it after compaction.
 */
const range = { baseOffset: unsigned, endOffset: unsigned, sizeBytes: unsigned, maxTimestampMs: timestamp };

const extent = struct({
  ...range,
  key: text,
  /** 0 for a segment. A page lists extents of the level below. */
  level: unsigned,
  /** The size of the page, or of the index after the `sizeBytes` of batches. */
  indexBytes: unsigned,
  /**
   * Time from which retention measures the age of the extent: the newest record timestamp. For records
   * without a timestamp, the upload time is used.
   */
  newestMs: unsigned,
});
/** A range of offsets, and the object through which its batches are found. */
export type Extent = CodecValue<typeof extent>;

const block = struct({
  ...range,
  position: unsigned,
  /** CRC32C of the whole block. Unlike the CRC of a batch, it also covers offsets and leader epochs. */
  crc: unsigned,
  /**
   * The aborted transactions that overlap the block. The list is final, because only records below the last
   * stable offset are uploaded.
   */
  aborted: listOf(
    struct({ producerId: unsigned, firstOffset: unsigned, lastOffset: unsigned, lastStableOffset: unsigned }),
  ),
});
/** Whole batches of a segment with one CRC. A download has one or more consecutive blocks. */
export type Block = CodecValue<typeof block>;

export const topicDescriptionCodec = struct({
  clusterId: text,
  name: topicName,
  partitionCount: unsigned,
  replicationFactor: unsigned,
  /** The overrides of the topic. */
  configs: textMap,
  /**
   * The effective values of `retention.ms` and `retention.bytes`. A restore applies them, because the
   * defaults of the restoring cluster could be lower and delete records.
   */
  retention: textMap,
  /** The key prefix that the topic writes to, followed by the prefixes that it has taken over. */
  prefixes: listOf(text),
  /** A restored topic also lists objects below these prefixes, which it does not own. */
  borrowedPrefixes: listOf(text),
});
/** What a restore needs to create the topic. */
export type TopicDescription = CodecValue<typeof topicDescriptionCodec>;

/** The commit of a transaction. `offset` is the offset of the commit marker. */
const commit = { producerId: unsigned, decidedMs: unsigned, offset: unsigned };

const transactionSummary = struct({
  /**
   * Latest decision time of a commit in this partition. No transaction that was decided up to this time lacks
   * records in this partition.
   */
  latestMs: timestamp,
  /**
   * For each partition that took part in a transaction together with this partition, the latest commit that
   * they have in common.
   */
  shared: listOf(struct({ ...commit, topicId: uuid<TopicId>(), topic: text, partitions: partitionSetCodec })),
  /** The latest commit whose partitions are not known. */
  unknown: optional(struct(commit)),
  /** Committed transactions whose marker is beyond the end. `offset` is that of their first record. */
  open: listOf(struct({ producerId: unsigned, offset: unsigned })),
});
/** What a restore needs to find incomplete transactions. */
export type TransactionSummary = CodecValue<typeof transactionSummary>;

export const manifestCodec = struct({
  topic: topicDescriptionCodec,
  partition: unsigned,
  version: unsigned,
  leaderEpoch: unsigned,
  writtenMs: unsigned,
  /** The high watermark of the partition when the manifest was written. */
  highWatermark: unsigned,
  startOffset: unsigned,
  endOffset: unsigned,
  epochs: listOf(struct({ epoch: unsigned, startOffset: unsigned })),
  transactions: transactionSummary,
  /** The offset after the last batch of scheduled records; 0 if there is none. */
  scheduledEndOffset: unsigned,
  /** See `RemoteLogState`. */
  localGapsEnd: unsigned,
  thinningCount: unsigned,
  /** The end of the segments that thinning has replaced; 0 if there are none. */
  thinnedEnd: unsigned,
  /** The segments and pages in offset order. The first extent is always a segment. */
  extents: listOf(extent),
});
export type Manifest = CodecValue<typeof manifestCodec>;

export const pageCodec = listOf(extent);
export const indexCodec = listOf(block);

export function encodeObject<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter();
  writer.byte(FORMAT);
  codec.write(writer, value);
  writer.bytes(new Uint8Array(CRC_BYTES));
  const bytes = writer.finish();
  const end = bytes.length - CRC_BYTES;
  viewOf(bytes).setUint32(end, crc32c(bytes, 0, end));
  return bytes;
}

/** The object is intact, but a later version has written it. */
export class NewerObjectFormat extends MalformedRecord {}

/** Throws MalformedRecord. */
export function decodeObject<T>(codec: FieldCodec<T>, bytes: Uint8Array): T {
  const end = bytes.length - CRC_BYTES;
  if (end < 1 || viewOf(bytes).getUint32(end) !== crc32c(bytes, 0, end))
    throw new MalformedRecord('does not match its CRC');
  const reader = new FieldReader(bytes.subarray(0, end));
  const format = reader.byte();
  if (format !== FORMAT) {
    const message = `has format ${format}, but this version of Tidemark reads only ${FORMAT}`;
    throw format > FORMAT ? new NewerObjectFormat(message) : new MalformedRecord(message);
  }
  return codec.read(reader);
}
