// Decodes the files in a partition's folder for display: `.log`, `.index`, `.timeindex`, `.txnindex` and
// `.snapshot`, in Kafka's formats. Only reads the files, so it can run while the server is running. Keeps one
// batch in memory. Reports damage as entries and continues where possible.
import { nodeCodecs } from '@tidemark/compression';
import { DiskError } from '@tidemark/core';
import {
  ABORTED_TRANSACTION_BYTES,
  decodeProducerSnapshot,
  hasJournalEntries,
  readAbortedTransaction,
} from '@tidemark/log';
import {
  BATCH_HEADER_BYTES,
  batchCrcIsValid,
  batchEndTxnMarker,
  readBatchHeader,
  RecordCursor,
  type BatchHeader,
  type EndTxnMarker,
  type RecordHeader,
} from '@tidemark/record';
import { open, type FileHandle } from 'node:fs/promises';
import { basename, extname, resolve } from 'node:path';
import { NodeDisk } from './node-disk.ts';

export type SegmentDumpEntry =
  | {
      readonly kind: 'batch';
      readonly position: number;
      readonly header: BatchHeader;
      readonly crcIsValid: boolean;
      /** How the batch ends a transaction; undefined if it does not. */
      readonly marker: EndTxnMarker | undefined;
    }
  | {
      readonly kind: 'record';
      readonly offset: number;
      readonly timestampMs: number;
      readonly key: Uint8Array | null;
      readonly value: Uint8Array | null;
      readonly headers: readonly RecordHeader[];
    }
  | { readonly kind: 'offset-index'; readonly offset: number; readonly position: number }
  | { readonly kind: 'time-index'; readonly timestampMs: number; readonly offset: number }
  | {
      readonly kind: 'aborted';
      readonly producerId: number;
      readonly firstOffset: number;
      /** Offset of the abort marker. */
      readonly lastOffset: number;
      readonly lastStableOffset: number;
    }
  | {
      readonly kind: 'producer';
      readonly producerId: number;
      readonly producerEpoch: number;
      readonly lastSequence: number;
      readonly lastOffset: number;
      readonly lastTimestampMs: number;
      /** First offset of the open transaction; -1 if there is none. */
      readonly transactionStartOffset: number;
    }
  /** The file is damaged at this position. Later entries were still readable. */
  | { readonly kind: 'problem'; readonly position: number; readonly message: string };

export interface SegmentDumpOptions {
  /** Also return the records of each batch. */
  readonly records: boolean;
}

/** Larger than any batch that a broker accepts. A larger length field means that the file is damaged. */
const MAX_BATCH_BYTES = 128 * 1_024 * 1_024;
const INDEX_CHUNK_ENTRIES = 4_096;

export const SEGMENT_FILE_EXTENSIONS = ['.log', '.index', '.timeindex', '.txnindex', '.snapshot'] as const;

/**
 * Yields the decoded entries of a file. Throws the system's error if the file cannot be read, and RangeError
 * if its extension is not in `SEGMENT_FILE_EXTENSIONS`.
 */
export async function* dumpSegmentFile(
  path: string,
  options: SegmentDumpOptions,
): AsyncGenerator<SegmentDumpEntry, void, undefined> {
  const kind = SEGMENT_FILE_EXTENSIONS.find((extension) => extension === extname(path));
  if (kind === undefined) {
    throw new RangeError(`${path} is not a ${SEGMENT_FILE_EXTENSIONS.join(', ')} file`);
  }
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    switch (kind) {
      case '.log':
        yield* dumpLog(file, size, options);
        break;
      case '.index':
        yield* dumpIndex(file, size, 8, (bytes, at) => ({
          kind: 'offset-index',
          offset: baseOffsetOf(path) + bytes.readInt32BE(at),
          position: bytes.readInt32BE(at + 4),
        }));
        break;
      case '.timeindex':
        yield* dumpIndex(file, size, 12, (bytes, at) => ({
          kind: 'time-index',
          timestampMs: Number(bytes.readBigInt64BE(at)),
          offset: baseOffsetOf(path) + bytes.readInt32BE(at + 8),
        }));
        break;
      case '.txnindex':
        yield* dumpIndex(file, size, ABORTED_TRANSACTION_BYTES, (bytes, at) => ({
          kind: 'aborted',
          ...readAbortedTransaction(bytes, at),
        }));
        break;
      case '.snapshot':
        yield* dumpSnapshot(await file.readFile());
        break;
    }
  } finally {
    await file.close();
  }
}

/**
 * Returns the log directory of a partition's file if its journal is in use, so that the segments may lack the
 * last records after a power failure. Returns undefined otherwise, and if that directory cannot be read.
 */
export async function directoryWithJournal(path: string): Promise<string | undefined> {
  const directory = resolve(path, '..', '..');
  try {
    return (await hasJournalEntries(new NodeDisk(directory), '.')) ? directory : undefined;
  } catch (error) {
    // The file may be a copy in any folder.
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}

/**
 * Returns the base offset from the file name, e.g. 42 for `00000000000000000042.index`. Offsets in the
 * indexes are relative to it.
 */
function baseOffsetOf(path: string): number {
  const digits = /^\d+/.exec(basename(path))?.[0];
  return digits === undefined ? 0 : Number(digits);
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(bytes, filled, length - filled, position + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}

async function* dumpLog(
  file: FileHandle,
  size: number,
  options: SegmentDumpOptions,
): AsyncGenerator<SegmentDumpEntry, void, undefined> {
  const cursor = new RecordCursor({ codecs: nodeCodecs(), checkCrcs: false, showControlRecords: true });
  let position = 0;
  while (position < size) {
    const problem = (message: string): SegmentDumpEntry => ({ kind: 'problem', position, message });
    const head = await readAt(file, position, Math.min(BATCH_HEADER_BYTES, size - position));
    if (head.length < BATCH_HEADER_BYTES) {
      yield problem(`${head.length} bytes are left, less than a batch header`);
      return;
    }
    const header = readBatchHeader(head);
    const { sizeBytes } = header;
    if (sizeBytes < BATCH_HEADER_BYTES || sizeBytes > MAX_BATCH_BYTES) {
      yield problem(`the batch has an invalid size of ${sizeBytes} bytes`);
      return;
    }
    if (sizeBytes > size - position) {
      yield problem(`the batch has a size of ${sizeBytes} bytes, but only ${size - position} are left`);
      return;
    }
    const bytes = await readAt(file, position, sizeBytes);
    const crcIsValid = bytes.length === sizeBytes && batchCrcIsValid(bytes, 0);
    const marker = crcIsValid ? batchEndTxnMarker(bytes) : undefined;
    yield { kind: 'batch', position, header, crcIsValid, marker };
    if (!crcIsValid) yield problem('the CRC does not match');
    else if (options.records) yield* dumpRecords(cursor, bytes, position);
    position += sizeBytes;
  }
}

function* dumpRecords(
  cursor: RecordCursor,
  bytes: Uint8Array,
  position: number,
): Generator<SegmentDumpEntry, void, undefined> {
  cursor.load(bytes);
  while (cursor.next()) {
    yield {
      kind: 'record',
      offset: cursor.offset,
      timestampMs: cursor.timestampMs,
      key: cursor.key(),
      value: cursor.value(),
      headers: cursor.headers(),
    };
  }
  if (cursor.failure !== undefined) yield { kind: 'problem', position, message: cursor.failure.message };
}

async function* dumpIndex(
  file: FileHandle,
  size: number,
  entryBytes: number,
  decode: (bytes: Buffer, at: number) => SegmentDumpEntry,
): AsyncGenerator<SegmentDumpEntry, void, undefined> {
  const whole = size - (size % entryBytes);
  for (let position = 0; position < whole; position += INDEX_CHUNK_ENTRIES * entryBytes) {
    const bytes = await readAt(file, position, Math.min(INDEX_CHUNK_ENTRIES * entryBytes, whole - position));
    for (let at = 0; at + entryBytes <= bytes.length; at += entryBytes) yield decode(bytes, at);
  }
  if (whole < size) {
    yield { kind: 'problem', position: whole, message: `${size - whole} bytes are left, less than an entry` };
  }
}

function* dumpSnapshot(bytes: Uint8Array): Generator<SegmentDumpEntry, void, undefined> {
  const producers = decodeProducerSnapshot(bytes);
  if (producers === undefined) {
    yield { kind: 'problem', position: 0, message: 'it is not a complete producer snapshot of version 1' };
    return;
  }
  for (const { producerId, epoch, batches, lastTimestamp, currentTxnFirstOffset } of producers) {
    const newest = batches.at(-1);
    yield {
      kind: 'producer',
      producerId,
      producerEpoch: epoch,
      lastSequence: newest?.lastSequence ?? -1,
      lastOffset: newest?.lastOffset ?? -1,
      lastTimestampMs: lastTimestamp,
      transactionStartOffset: currentTxnFirstOffset,
    };
  }
}
