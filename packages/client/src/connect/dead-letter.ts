// Builds the dead letter for a record that `Topic.process` has given up on. It uses the same header names as
// the dead letters that brokers write for share groups.
import { encodeUtf8, EXPIRATION_HEADER, qualifiedName } from '@tidemark/core';
import {
  DEAD_LETTER_HEADER_PREFIX as PREFIX,
  isScheduleHeader,
  JOB_ID_HEADER,
  type RecordHeader,
} from '@tidemark/record';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { errorMessageWithCauses } from '../handler-outcome.ts';
import { UnrecoverableError } from '../jobs/retries.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

const MAX_MESSAGE_CHARACTERS = 1_000;

export function buildDeadLetter(
  topic: string,
  record: ConsumerRecord<unknown, unknown>,
  { group, attempt, error }: { readonly group: string; readonly attempt: number; readonly error: unknown },
  namespace?: string,
): BufferedWrite['record'] {
  const origin = Object.entries({
    topic: qualifiedName(namespace, record.topic),
    partition: record.partition,
    offset: record.offset,
    group: qualifiedName(namespace, group),
    'delivery.count': attempt,
    reason: error instanceof UnrecoverableError ? 'rejected' : 'deliveries exhausted',
    message: errorMessageWithCauses(error).slice(0, MAX_MESSAGE_CHARACTERS),
  }).map(([name, value]) => ({ key: PREFIX + name, value: encodeUtf8(String(value)) }));
  const own = record.headers.filter(({ key }) => !origin.some((header) => header.key === key));
  return {
    topic,
    key: record.keyBytes,
    value: record.valueBytes,
    headers: [...own.map(withoutEffect), ...origin],
  };
}

/**
 * Adds a prefix to a header that brokers act on, so that the header cannot make them delay, expire, drop or
 * reject the dead letter.
 */
function withoutEffect(header: RecordHeader): RecordHeader {
  const { key, value } = header;
  const hasEffect = isScheduleHeader(header) || [EXPIRATION_HEADER, JOB_ID_HEADER].includes(key);
  return hasEffect ? { key: PREFIX + key, value } : header;
}
