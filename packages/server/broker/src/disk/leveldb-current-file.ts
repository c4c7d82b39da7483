// Restores LevelDB's CURRENT file, which contains only the name of the manifest. LevelDB does not open a
// database with a damaged one. Without one, it creates an empty database and deletes the files of the old
// one.

import { decodeUtf8, DiskError, encodeUtf8, type Disk } from '@tidemark/core';
import { readWholeFile, replaceFile } from '@tidemark/log';

const CURRENT = 'CURRENT';
const MAX_CURRENT_BYTES = 1024 * 1024;

/**
 * The database is at the root of `disk`, and `folder` is its path for errors. Rejects with EBADMSG if the
 * manifest cannot be determined.
 */
export async function restoreCurrentFile(disk: Disk, folder: string): Promise<void> {
  const names = (await disk.list('')).map(({ name }) => name);
  if (!names.some((name) => /^\d+\.(log|ldb)$/.test(name))) return;
  const manifests = names.filter((name) => /^MANIFEST-\d+$/.test(name));
  const current = decodeUtf8((await readWholeFile(disk, CURRENT, MAX_CURRENT_BYTES)) ?? new Uint8Array(0));
  if (manifests.some((name) => current === `${name}\n`)) return;
  const damaged = (why: string): DiskError =>
    new DiskError('EBADMSG', folder, 'open', { cause: new Error(why) });
  if (/^MANIFEST-\d+\n$/.test(current)) throw damaged(`${current.trim()} is missing`);
  // Two manifests exist only if the process crashed while LevelDB was replacing one with the other. Either
  // may be incomplete, so this function cannot choose between them.
  if (manifests.length !== 1)
    throw damaged(`${CURRENT} is unreadable, and there are ${manifests.length} MANIFEST files`);
  await replaceFile(disk, '.', CURRENT, encodeUtf8(`${manifests[0]!}\n`));
}
