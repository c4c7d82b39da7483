// Classifies failed disk operations. All parts of this package use this classification.

import { DiskError, TidemarkError } from '@tidemark/core';

/**
 * - `full`: no space left (ENOSPC, also used for EDQUOT). The partial write is reverted, nothing was
 *   acknowledged, and the operation can be repeated once there is free space.
 * - `refused`: the system did not open or find a file (permissions). Only the log concerned cannot be opened.
 * - `failed`: the disk cannot be trusted and the folder goes offline permanently. A failed sync always
 *   belongs here, regardless of its error code: the kernel may have dropped the data, and another sync would
 *   succeed without it (Rebello et al., ATC'20).
 */
export type DiskFailure = 'full' | 'refused' | 'failed';

export function classifyDiskError({ code, operation }: DiskError): DiskFailure {
  if (operation === 'sync' || operation === 'syncDirectory') return 'failed';
  switch (code) {
    case 'ENOSPC':
      return 'full';
    case 'EACCES':
    case 'EMFILE':
    case 'ENOENT':
    case 'EEXIST':
    case 'EINVAL':
      return 'refused';
    case 'EIO':
    case 'EBADMSG':
    case 'EROFS':
    case 'ELOCKED':
      return 'failed';
  }
}

export const DISK_FULL_MESSAGE =
  'The disk is full: appends fail until there is free space. Free or add disk space, or lower ' +
  'retention.ms or retention.bytes. Appends then succeed again automatically.';

export function isDiskFull(error: unknown): boolean {
  return error instanceof DiskError && classifyDiskError(error) === 'full';
}

/** Whether an error of this package, or of a store next to it, means that the disk is full. */
export function isCausedByFullDisk(thrown: unknown): boolean {
  if (!(thrown instanceof TidemarkError)) return isDiskFull(thrown);
  return isDiskFull(thrown.cause) || thrown.detail === DISK_FULL_MESSAGE;
}

/** Whether an error means that the system did not open or find a file. Opening the log again may succeed. */
export function isCausedByOpenFailure(thrown: unknown): boolean {
  const cause = thrown instanceof TidemarkError ? thrown.cause : thrown;
  return cause instanceof DiskError && classifyDiskError(cause) === 'refused';
}

/**
 * Whether a log was not opened because it has lost records. Another replica or an operator must replace them.
 */
export function isDataLossError(thrown: unknown): thrown is TidemarkError {
  return thrown instanceof TidemarkError && thrown.error === 'CORRUPT_MESSAGE';
}

/** Converts a disk error to the error type of this package. Bugs are passed through unchanged. */
export function storageError(error: unknown): Error {
  if (error instanceof DiskError) {
    const what = classifyDiskError(error) === 'failed' ? 'The disk failed' : 'A file cannot be used';
    const message = isDiskFull(error) ? DISK_FULL_MESSAGE : `${what}: ${error.message}.`;
    return new TidemarkError('KAFKA_STORAGE_ERROR', message, { cause: error });
  }
  return error instanceof Error ? error : new Error(String(error));
}
