// Verifies the checksums of a LevelDB database before it is opened, because the library has no option for
// that. LevelDB would return damaged values from a table, and would skip a damaged part of its write-ahead
// log and apply the writes after it. Contract: a database that passes contains the result of a prefix of its
// writes. The formats are those of LevelDB's doc/log_format.md and doc/table_format.md.

import { FieldReader, MalformedRecord } from '@tidemark/codec';
import { decodeUtf8, DiskError, viewOf, type Disk } from '@tidemark/core';
import { readWholeFile, replaceFile } from '@tidemark/log';
import { crc32c } from '@tidemark/record';

const MAX_FILE_BYTES = 1024 * 1024 * 1024;
const LOG_BLOCK_BYTES = 32 * 1024;
/** Checksum (4), length (2) and type (1) of a fragment of a log record. */
const FRAGMENT_HEADER_BYTES = 7;
/** The types of fragments that end a record: FULL and LAST. */
const ENDS_RECORD = [1, 4];
/** Type (1) and checksum (4) after each block of a table. */
const BLOCK_TRAILER_BYTES = 5;
const FOOTER_BYTES = 48;

/**
 * The database is at the root of `disk`, and `folder` is its path for errors. The caller has locked the data
 * directory. The newest write-ahead log is cut at its first invalid record, because a power failure can leave
 * one among unsynced writes. The original is kept as `NAME.damaged`. Rejects with EBADMSG if another file is
 * damaged.
 */
export async function verifyChecksums(disk: Disk, folder: string): Promise<void> {
  const read = (name: string): Promise<Uint8Array | undefined> => readWholeFile(disk, name, MAX_FILE_BYTES);
  const damaged = (name: string): DiskError =>
    new DiskError('EBADMSG', folder, 'open', { cause: new Error(`${name} has an invalid checksum`) });
  const current = await read('CURRENT');
  const manifest = current && (await read(decodeUtf8(current).trim()));
  // LevelDB itself verifies the manifest, and reports missing files.
  const live = manifest && wellFormed(() => liveFiles(readLog(manifest).records));
  if (live === undefined) return;
  const logs: string[] = [];
  for (const { name } of await disk.list('')) {
    const number = Number.parseInt(name, 10);
    if (/^\d+\.log$/.test(name) && number >= live.firstLog) logs.push(name);
    const table = /^\d+\.ldb$/.test(name) && live.tables.has(number) ? await read(name) : undefined;
    if (table !== undefined && wellFormed(() => isTableIntact(table)) !== true) throw damaged(name);
  }
  logs.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  for (const name of logs) {
    const bytes = (await read(name)) ?? new Uint8Array(0);
    const { end, stoppedAt } = readLog(bytes);
    if (end < bytes.length && name !== logs.at(-1)) throw damaged(name);
    // If the invalid record is in the last block, as after a torn last write, the log needs no truncation:
    // LevelDB itself drops the rest of that block.
    if (bytes.length <= (Math.floor(stoppedAt / LOG_BLOCK_BYTES) + 1) * LOG_BLOCK_BYTES) continue;
    await replaceFile(disk, '.', `${name}.damaged`, bytes);
    await replaceFile(disk, '.', name, bytes.subarray(0, end));
  }
}

/**
 * Parses a file in LevelDB's log format and returns the records before the first invalid fragment.
 * `stoppedAt` is the position at which parsing stopped, and `end` is the position after the last complete
 * record.
 */
function readLog(bytes: Uint8Array): { records: Uint8Array[]; end: number; stoppedAt: number } {
  const view = viewOf(bytes);
  const records: Uint8Array[] = [];
  let fragments: Uint8Array[] = [];
  let end = 0;
  let at = 0;
  while (at + FRAGMENT_HEADER_BYTES <= bytes.length) {
    const from = at + FRAGMENT_HEADER_BYTES;
    const to = from + view.getUint16(at + 4, true);
    if (to > bytes.length || view.getUint32(at, true) !== maskedCrc(bytes, from - 1, to)) break;
    fragments.push(bytes.subarray(from, to));
    // The end of a block is padded if no header fits.
    const left = (LOG_BLOCK_BYTES - (to % LOG_BLOCK_BYTES)) % LOG_BLOCK_BYTES;
    at = left < FRAGMENT_HEADER_BYTES ? to + left : to;
    if (!ENDS_RECORD.includes(bytes[from - 1]!)) continue;
    records.push(Buffer.concat(fragments));
    fragments = [];
    end = Math.min(at, bytes.length);
  }
  return { records, end, stoppedAt: at };
}

/**
 * Replays the version edits of a manifest, and returns the file numbers of the live tables and of the oldest
 * live log. Any other tables and logs are leftovers of a crash and may be incomplete.
 */
function liveFiles(edits: readonly Uint8Array[]): { tables: Set<number>; firstLog: number } {
  const tables = new Set<number>();
  let firstLog = Infinity;
  for (const edit of edits) {
    const reader = new FieldReader(edit);
    const skipBytes = (): unknown => reader.bytes(reader.unsigned());
    while (reader.left > 0) {
      const tag = reader.unsigned();
      // Depending on the tag, the first field is the length of the comparator's name, a file or sequence
      // number, or a level.
      const first = reader.unsigned();
      if (tag === 1) reader.bytes(first);
      else if (tag === 2) firstLog = first;
      else if (tag === 5) skipBytes();
      else if (tag === 6) tables.delete(reader.unsigned());
      else if (tag === 7) {
        tables.add(reader.unsigned());
        // Skip the table's size and its smallest and largest key.
        reader.unsigned();
        skipBytes();
        skipBytes();
      }
    }
  }
  return { tables, firstLog };
}

/**
 * Verifies the checksum of every block of a table file. The footer points to two uncompressed index blocks,
 * whose values point to all other blocks.
 */
function isTableIntact(bytes: Uint8Array): boolean {
  const view = viewOf(bytes);
  const blockAt = (handle: FieldReader): Uint8Array | undefined => {
    const from = handle.unsigned();
    const to = from + handle.unsigned();
    if (to + BLOCK_TRAILER_BYTES > bytes.length) return undefined;
    return view.getUint32(to + 1, true) === maskedCrc(bytes, from, to + 1)
      ? bytes.subarray(from, to)
      : undefined;
  };
  const footer = new FieldReader(bytes.subarray(-FOOTER_BYTES));
  for (const index of [blockAt(footer), blockAt(footer)]) {
    if (index === undefined || index.length < 4) return false;
    const restarts = viewOf(index).getUint32(index.length - 4, true);
    const entries = new FieldReader(index.subarray(0, -4 * (restarts + 1)));
    while (entries.left > 0) {
      const [, keyBytes, valueBytes] = [entries.unsigned(), entries.unsigned(), entries.unsigned()];
      entries.bytes(keyBytes);
      if (blockAt(new FieldReader(entries.bytes(valueBytes))) === undefined) return false;
    }
  }
  return true;
}

/** LevelDB stores each CRC32C rotated and with a constant added. */
function maskedCrc(bytes: Uint8Array, from: number, to: number): number {
  const crc = crc32c(bytes, from, to);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

function wellFormed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
