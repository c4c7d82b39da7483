// The three kinds of objects. A segment has unchanged record batches, followed by their index. A manifest lists the segments of a
// partition, directly or through pages. Indexes, pages and manifests are stored as a format number, the fields and a CRC32C.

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
import type { TopicId } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { partitionSetCodec } from '@tidemark/replica';

/** A bucket has no `metadata.version`, so this number alone keeps an older cluster from misreading an object or its batches. */
const FORMAT = 4;
const CRC_BYTES = 4;

const unsigned = integer<number>(Number.MAX_SAFE_INTEGER);
/** -1 if no record has a timestamp after 1970. */
const timestamp = integer<number>(Number.MAX_SAFE_INTEGER, -1);

/** Consecutive ranges have no gaps. The first batch can begin below `baseOffset` after DeleteRecords, or above it after compaction. */
const range = { baseOffset: unsigned, endOffset: unsigned, sizeBytes: unsigned, maxTimestampMs: timestamp };

const extent = struct({
  ...range,
  key: text,
  /** 0 for a segment. A page lists extents of the level below. */
  level: unsigned,
  /** The size of the page, or of the index after the `sizeBytes` of batches. */
  indexBytes: unsigned,
  /** For retention. Records without a timestamp count from their upload. */
  newestMs: unsigned,
});
/** A range of offsets, and the object through which its batches are found. */
export type Extent = CodecValue<typeof extent>;

const block = struct({
  ...range,
  position: unsigned,
  /** Also covers the offsets and leader epochs of the batches, unlike their own CRCs. */
  crc: unsigned,
  /** Complete, because only records below the last stable offset are uploaded. */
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
  /** `retention.ms` and `retention.bytes` as they applied. The defaults of another cluster could delete records. */
  retention: textMap,
  /** The prefix of the topic, and then its adopted ones. */
  prefixes: listOf(text),
  /** A restored topic also lists objects below these prefixes, which it does not own. */
  borrowedPrefixes: listOf(text),
});
/** What a restore needs to create the topic. */
export type TopicDescription = CodecValue<typeof topicDescriptionCodec>;

/** `offset` is that of the marker. */
const commit = { producerId: unsigned, decidedMs: unsigned, offset: unsigned };

const transactionSummary = struct({
  /** The partition has all its records of the transactions that were decided until then. */
  latestMs: timestamp,
  /** For each partition that has shared a transaction with this one, the latest such commit. */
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
  /** The high watermark at that time. */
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
  /** The first one is a segment. */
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

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);
