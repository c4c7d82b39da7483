// The header that the bindings of a group match. Its value is text, because every client can write that.

import { decodeUtf8 } from '@tidemark/core';
import type { RecordHeader } from './record-header.ts';

/**
 * Header with the routing key. If it is repeated, the last value counts. Bindings treat a record without the
 * header as having an empty routing key.
 */
export const ROUTING_KEY_HEADER = 'routing-key';

/** Maximum length of a routing key in bytes of UTF-8, as in AMQP 0-9-1. */
export const MAX_ROUTING_KEY_BYTES = 255;

/** Undefined if the header is missing or null. */
export function routingKeyOf(headers: readonly RecordHeader[]): string | undefined {
  const value = headers.findLast(({ key }) => key === ROUTING_KEY_HEADER)?.value ?? undefined;
  return value && decodeUtf8(value);
}
