// The two errors that all codecs return for data that they cannot decompress.

import { failure, type Failure } from '@tidemark/core';

type Algorithm = 'gzip' | 'snappy' | 'lz4' | 'zstd';

export function tooLargeFailure(algorithm: Algorithm, maxBytes: number): Failure {
  return failure(
    'MESSAGE_TOO_LARGE',
    `The ${algorithm} data decompresses to more than the limit of ${maxBytes} bytes. Send smaller batches.`,
  );
}

export function corruptDataFailure(algorithm: Algorithm, cause: string): Failure {
  return failure(
    'CORRUPT_MESSAGE',
    `The ${algorithm} data is corrupt: ${cause.replace(/\.$/, '')}. Send the batch again.`,
  );
}

/** The error message of any thrown value. */
export function errorMessageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
