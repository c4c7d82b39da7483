// Parses a client's maximum message size, and creates the error for a record that exceeds it.

import { fieldInRange } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { PartitionRef } from './reading-client.ts';
import { partitionKey } from './start-position.ts';

export interface MessageLimit {
  readonly maxMessageBytes: number;
  readonly omitOversized: boolean;
}

const GRPC_DEFAULT_BYTES = 4 * 1024 * 1024;

/** Applies the default of `max_message_bytes`. Throws INVALID_REQUEST if the value is out of range. */
export function parseMessageLimit({ maxMessageBytes, omitOversized }: MessageLimit): MessageLimit {
  const given = fieldInRange('max_message_bytes', maxMessageBytes, 64 * 1024, 2 ** 31 - 1);
  return { maxMessageBytes: given ?? GRPC_DEFAULT_BYTES, omitOversized };
}

export function oversizedError(
  at: PartitionRef,
  offset: number,
  bytes: number,
  limit: MessageLimit,
): TidemarkError {
  return new TidemarkError(
    'MESSAGE_TOO_LARGE',
    `the record at offset ${offset} of ${partitionKey(at)} needs a message of ${bytes} bytes, but max_message_bytes is ${limit.maxMessageBytes}; ` +
      'raise it together with the limit of your gRPC channel, or set omit_oversized to receive the record without its content',
  );
}
