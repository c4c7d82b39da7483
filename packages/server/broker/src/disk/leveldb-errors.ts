// Converts LevelDB's errors into the Disk port's DiskError. The original error is kept as the cause.

import { DiskError, type DiskErrorCode } from '@tidemark/core';
import { diskError, errnoOf } from './node-disk-errors.ts';

/** LevelDB's messages end with the text of the system error and have no errno. */
const codeByMessage: readonly (readonly [RegExp, DiskErrorCode])[] = [
  [/No space left on device|Disk quota exceeded/, 'ENOSPC'],
  [/Read-only file system/, 'EROFS'],
  [/Permission denied|Operation not permitted/, 'EACCES'],
  [/Too many open files/, 'EMFILE'],
  [/No such file or directory/, 'ENOENT'],
  // The second form is a table file that is shorter than the manifest says.
  [/^Corruption: |\.ldb: Invalid argument$/, 'EBADMSG'],
];
const codeByLevelCode: Readonly<Record<string, DiskErrorCode>> = {
  LEVEL_LOCKED: 'ELOCKED',
  LEVEL_CORRUPTION: 'EBADMSG',
  LEVEL_DATABASE_NOT_OPEN: 'EINVAL',
  LEVEL_ITERATOR_NOT_OPEN: 'EINVAL',
};

export function fromLevelDbError(error: unknown, path: string, operation: string): DiskError {
  if (error instanceof DiskError) return error;
  // abstract-level wraps the actual error in a generic one ("database failed to open").
  const cause = error instanceof Error ? (error.cause ?? error) : error;
  const byMessage = codeByMessage.find(([pattern]) => cause instanceof Error && pattern.test(cause.message));
  const code = byMessage?.[1] ?? codeByLevelCode[errnoOf(cause) ?? ''];
  return code === undefined
    ? diskError(cause, path, operation)
    : new DiskError(code, path, operation, { cause });
}
