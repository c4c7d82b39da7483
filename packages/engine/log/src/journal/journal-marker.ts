// The file in the log folder that says which journal counts. It lies outside the journal's folder, so that it
// reveals a journal that is missing, or an older copy in its place. Contract: it is replaced atomically.
//
//   marker  CRC32C (4) JSON

import { decodeUtf8, type Disk, encodeUtf8 } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { readWholeFile, replaceFile } from '../disk/atomic-file.ts';

export const MARKER_FILE = 'active-journal';
const CRC_BYTES = 4;

export interface JournalMarker {
  readonly id: bigint;
  /** The start position in the journal's header is at least this. */
  readonly start: number;
  /** The logs whose entries still count after a replay. Undefined before it, when all entries count. */
  readonly logs?: readonly string[] | undefined;
}

export function writeMarker(disk: Disk, directory: string, marker: JournalMarker): Promise<void> {
  const json = encodeUtf8(JSON.stringify({ ...marker, id: `${marker.id}` }));
  const bytes = new Uint8Array(CRC_BYTES + json.length);
  new DataView(bytes.buffer).setUint32(0, crc32c(json));
  bytes.set(json, CRC_BYTES);
  return replaceFile(disk, directory, MARKER_FILE, bytes);
}

export async function readMarker(
  disk: Disk,
  directory: string,
): Promise<JournalMarker | 'missing' | 'damaged'> {
  const bytes = await readWholeFile(disk, `${directory}/${MARKER_FILE}`, Infinity);
  if (bytes === undefined) return 'missing';
  const json = bytes.subarray(CRC_BYTES);
  if (json.length === 0 || new DataView(bytes.buffer, bytes.byteOffset).getUint32(0) !== crc32c(json))
    return 'damaged';
  const stored = JSON.parse(decodeUtf8(json)) as Omit<JournalMarker, 'id'> & { readonly id: string };
  return { ...stored, id: BigInt(stored.id) };
}
