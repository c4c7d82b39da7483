// Writes index entries to their file and syncs it. Contract: if it rejects, the content of the file is not
// known.

import type { Disk } from '@tidemark/core';
import { replaceUnsynced } from '../disk/atomic-file.ts';
import type { IndexEntries } from './index-entries.ts';
import { writeFully } from '../disk/write-fully.ts';

/**
 * Writes the first `count` entries. The file already contains the first `persisted` ones; -1 if its content
 * is not known. The caller must sync the directory if the file is new.
 */
export async function persistIndexEntries(
  disk: Disk,
  path: string,
  entries: IndexEntries,
  persisted: number,
  count: number,
): Promise<void> {
  const from = Math.min(Math.max(persisted, 0), count);
  // Copy the entries, because they may change during the write.
  const bytes = entries.slice(from, count).slice();
  // A crash must not leave a new file that is empty or too short: it would look like a valid index without
  // the missing entries.
  if (persisted < 0) return replaceUnsynced(disk, path, bytes);
  const file = await disk.open(path, 'create');
  try {
    await file.truncate(from * entries.entryBytes);
    if (bytes.length > 0) await writeFully(file, [bytes], from * entries.entryBytes);
    await file.sync();
  } finally {
    await file.close();
  }
}
