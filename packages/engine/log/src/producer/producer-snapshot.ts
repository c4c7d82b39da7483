// The `.snapshot` file in Kafka's ProducerStateManager format, version 1, with a CRC32C over everything after
// it. Kafka stores only the latest batch of each producer. The older remembered batches follow in a trailer
// that Kafka ignores, so that retries of the last five batches are recognized after a restart. The IDs of
// forgotten producers come last; Kafka's snapshots end before them. Contract: a file with an invalid length
// or CRC is ignored, and an older snapshot is used.

import { crc32c } from '@tidemark/record';
import { readInt16, readInt32, readInt64, writeInt16, writeInt32, writeInt64 } from '@tidemark/core';
import { MAX_ID_RANGES, type ProducerIdRange } from './forgotten-producers.ts';
import {
  addSequence,
  RETAINED_BATCHES_PER_PRODUCER,
  type ProducerBatch,
  type ProducerEntry,
} from './producer-sequences.ts';

const SNAPSHOT_VERSION = 1;
const HEADER_BYTES = 10;
const CRC_AT = 2;
const ENTRIES_AT = 6;
const ENTRY_BYTES = 46;
/** ASCII 'TMK1', which starts the trailer with the older batches of each producer. */
const TRAILER_MAGIC = 0x544d4b31;
const OLDER_BYTES = 24;
/** ASCII 'TMK2', which starts the ID ranges of forgotten producers. The number of ranges follows it. */
const FORGOTTEN_MAGIC = 0x544d4b32;
const FORGOTTEN_HEADER_BYTES = 8;
const RANGE_BYTES = 16;

export interface ProducerSnapshot {
  readonly entries: readonly ProducerEntry[];
  /** See `ForgottenProducers`. Undefined if any producer may be forgotten, as in snapshots of Kafka. */
  readonly forgotten: readonly ProducerIdRange[] | undefined;
}

export function encodeProducerSnapshot({ entries, forgotten }: ProducerSnapshot): Uint8Array {
  const kept = entries.map((entry) => ({
    entry,
    batches: entry.batches.filter(({ epoch }) => epoch === entry.epoch).slice(-RETAINED_BATCHES_PER_PRODUCER),
  }));
  let older = 0;
  for (const { batches } of kept) older += Math.max(0, batches.length - 1);
  const trailerAt = HEADER_BYTES + kept.length * ENTRY_BYTES;
  const forgottenAt = trailerAt + 4 + kept.length + older * OLDER_BYTES;
  const forgottenBytes =
    forgotten === undefined ? 0 : FORGOTTEN_HEADER_BYTES + forgotten.length * RANGE_BYTES;
  const bytes = new Uint8Array(forgottenAt + forgottenBytes);
  writeInt16(bytes, 0, SNAPSHOT_VERSION);
  writeInt32(bytes, ENTRIES_AT, kept.length);
  let at = HEADER_BYTES;
  let olderAt = trailerAt + 4;
  writeInt32(bytes, trailerAt, TRAILER_MAGIC);
  for (const { entry, batches } of kept) {
    const newest = batches.at(-1);
    writeInt64(bytes, at, entry.producerId);
    writeInt16(bytes, at + 8, entry.epoch);
    writeInt32(bytes, at + 10, newest?.lastSequence ?? -1);
    writeInt64(bytes, at + 14, newest?.lastOffset ?? -1);
    writeInt32(bytes, at + 22, newest === undefined ? 0 : newest.lastOffset - newest.baseOffset);
    writeInt64(bytes, at + 26, entry.lastTimestamp);
    writeInt32(bytes, at + 34, entry.coordinatorEpoch);
    writeInt64(bytes, at + 38, entry.currentTxnFirstOffset);
    at += ENTRY_BYTES;
    bytes[olderAt++] = Math.max(0, batches.length - 1);
    for (const batch of batches.slice(0, -1)) {
      writeInt32(bytes, olderAt, batch.lastSequence);
      writeInt64(bytes, olderAt + 4, batch.lastOffset);
      writeInt32(bytes, olderAt + 12, batch.lastOffset - batch.baseOffset);
      writeInt64(bytes, olderAt + 16, batch.timestamp);
      olderAt += OLDER_BYTES;
    }
  }
  if (forgotten !== undefined) writeForgotten(bytes, forgottenAt, forgotten);
  writeInt32(bytes, CRC_AT, crc32c(bytes.subarray(ENTRIES_AT)));
  return bytes;
}

/** The producers in a snapshot file. Undefined if it is damaged. */
export function decodeProducerSnapshot(bytes: Uint8Array): readonly ProducerEntry[] | undefined {
  return readProducerSnapshot(bytes)?.entries;
}

export function readProducerSnapshot(bytes: Uint8Array): ProducerSnapshot | undefined {
  if (bytes.length < HEADER_BYTES || readInt16(bytes, 0) !== SNAPSHOT_VERSION) return undefined;
  if (readInt32(bytes, CRC_AT) >>> 0 !== crc32c(bytes.subarray(ENTRIES_AT))) return undefined;
  const count = readInt32(bytes, ENTRIES_AT);
  const trailerAt = HEADER_BYTES + count * ENTRY_BYTES;
  if (count < 0 || trailerAt > bytes.length) return undefined;
  // Snapshots written by Kafka end here.
  const hasTrailer = trailerAt + 4 <= bytes.length && readInt32(bytes, trailerAt) === TRAILER_MAGIC;
  let olderAt = trailerAt + 4;
  const entries: ProducerEntry[] = [];
  for (let index = 0; index < count; index++) {
    const at = HEADER_BYTES + index * ENTRY_BYTES;
    const epoch = readInt16(bytes, at + 8);
    const lastTimestamp = readInt64(bytes, at + 26);
    const batches: ProducerBatch[] = [];
    if (hasTrailer) {
      const older = bytes[olderAt++] ?? 0;
      if (olderAt + older * OLDER_BYTES > bytes.length) return undefined;
      for (let left = older; left > 0; left--) {
        const timestamp = readInt64(bytes, olderAt + 16);
        batches.push(batchAt(bytes, olderAt, epoch, timestamp));
        olderAt += OLDER_BYTES;
      }
    }
    if (readInt64(bytes, at + 14) >= 0) batches.push(batchAt(bytes, at + 10, epoch, lastTimestamp));
    entries.push({
      producerId: readInt64(bytes, at),
      epoch,
      batches,
      contiguous: 0,
      coordinatorEpoch: readInt32(bytes, at + 34),
      currentTxnFirstOffset: readInt64(bytes, at + 38),
      transactionEpoch: epoch,
      lastTimestamp,
    });
  }
  return { entries, forgotten: hasTrailer ? readForgotten(bytes, olderAt) : undefined };
}

function writeForgotten(bytes: Uint8Array, at: number, ranges: readonly ProducerIdRange[]): void {
  writeInt32(bytes, at, FORGOTTEN_MAGIC);
  writeInt32(bytes, at + 4, ranges.length);
  for (const [index, [first, last]] of ranges.entries()) {
    const rangeAt = at + FORGOTTEN_HEADER_BYTES + index * RANGE_BYTES;
    writeInt64(bytes, rangeAt, first);
    writeInt64(bytes, rangeAt + 8, last);
  }
}

function readForgotten(bytes: Uint8Array, at: number): ProducerIdRange[] | undefined {
  const rangesAt = at + FORGOTTEN_HEADER_BYTES;
  if (rangesAt > bytes.length || readInt32(bytes, at) !== FORGOTTEN_MAGIC) return undefined;
  const count = readInt32(bytes, at + 4);
  if (count < 0 || count > MAX_ID_RANGES || rangesAt + count * RANGE_BYTES > bytes.length) return undefined;
  return Array.from({ length: count }, (_, index) => {
    const rangeAt = rangesAt + index * RANGE_BYTES;
    return [readInt64(bytes, rangeAt), readInt64(bytes, rangeAt + 8)];
  });
}

/**
 * Decodes one remembered batch. Kafka's entries and the trailer use the same layout: last sequence, last
 * offset and offset delta.
 */
function batchAt(bytes: Uint8Array, at: number, epoch: number, timestamp: number): ProducerBatch {
  const lastSequence = readInt32(bytes, at);
  const lastOffset = readInt64(bytes, at + 4);
  const delta = readInt32(bytes, at + 12);
  return {
    epoch,
    baseSequence: addSequence(lastSequence, 2 ** 31 - delta),
    lastSequence,
    baseOffset: lastOffset - delta,
    lastOffset,
    timestamp,
  };
}
