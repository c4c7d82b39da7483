// Converts Node's errors into the Disk port's DiskError. Codes unknown to the port are mapped to a similar
// one or to EIO. The original error is kept as the cause.

import { DiskError, type DiskErrorCode } from '@tidemark/core';

const codes: Readonly<Record<string, DiskErrorCode>> = {
  ENOENT: 'ENOENT',
  // A component of the path is a file, so nothing exists at the path.
  ENOTDIR: 'ENOENT',
  EEXIST: 'EEXIST',
  ENOTEMPTY: 'EEXIST',
  ENOSPC: 'ENOSPC',
  EDQUOT: 'ENOSPC',
  EACCES: 'EACCES',
  EPERM: 'EACCES',
  EROFS: 'EROFS',
  EMFILE: 'EMFILE',
  ENFILE: 'EMFILE',
  EINVAL: 'EINVAL',
  EISDIR: 'EINVAL',
  ENAMETOOLONG: 'EINVAL',
  EFBIG: 'EINVAL',
};

export function errnoOf(error: unknown): string | undefined {
  const code: unknown = error instanceof Error && 'code' in error ? error.code : undefined;
  return typeof code === 'string' ? code : undefined;
}

export function diskError(error: unknown, path: string, operation: string): DiskError {
  if (error instanceof DiskError) return error;
  return new DiskError(codes[errnoOf(error) ?? ''] ?? 'EIO', path, operation, { cause: error });
}

/** Awaits `work` and converts every failure into a DiskError. */
export async function withDiskErrors<T>(work: Promise<T>, path: string, operation: string): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw diskError(error, path, operation);
  }
}
