// Opens the log file of a segment for writing. The first call creates it.

import type { FileLease } from '../disk/open-files.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import type { Segment } from './segment.ts';

/** Rejects with the error of the disk. The name of a new file is durable after the next sync of the log. */
export async function openForWriting(
  segment: Segment,
  state: LogState,
  context: LogContext,
): Promise<FileLease> {
  // Sync the names of the earlier segments first. If only this file's name survived a crash, the log would
  // start here.
  if (!segment.isCreated && segment !== state.segments.first)
    await context.disk.syncDirectory(state.directory);
  segment.file ??= await context.files.hold(segment.path, segment.isCreated ? 'write' : 'create');
  if (!segment.isCreated) {
    segment.isCreated = true;
    state.isDirectoryDirty = true;
  }
  return segment.file;
}
