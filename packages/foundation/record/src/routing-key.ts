// The header that the bindings of a group match. Its value is text, because every client can write that.

import { decodeUtf8 } from '@tidemark/core';
import type { RecordHeader } from './record-header.ts';

/** If a record has several, the last one counts. For bindings, a record without one has the empty key. */
export const ROUTING_KEY_HEADER = 'routing-key';

/** In UTF-8, as in AMQP 0-9-1. */
export const MAX_ROUTING_KEY_BYTES = 255;

/** Undefined if the header is missing or null. */
export function routingKeyOf(headers: readonly RecordHeader[]): string | undefined {
  const value = headers.findLast(({ key }) => key === ROUTING_KEY_HEADER)?.value ?? undefined;
  return value && decodeUtf8(value);
}
