// Recurring records in a manifest. Equal records have equal entries, whatever notation the file has used.
import { Buffer } from 'node:buffer';
import type { NewRecurringRecord, ScheduledContent } from '@tidemark/client/admin';
import { decodeUtf8Strict } from '@tidemark/core';
import { invalidInputError } from '../operation-error.ts';
import { fieldsOf, textOf } from './manifest-fields.ts';

/** Text, unless the bytes are not UTF-8. */
type Content = string | { readonly base64: string };

interface CronTiming {
  readonly topic: string;
  readonly partition: number;
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
}

export interface CronEntry extends CronTiming {
  readonly key?: Content;
  readonly value?: Content;
  readonly headers?: readonly { readonly key: string; readonly value: Content | null }[];
}

const FIELDS = ['topic', 'partition', 'name', 'cron', 'timeZone', 'key', 'value', 'headers'];

/**
 * Formats the topic, partition and name of a cron entry as a plan shows them, for example `reports:0
 * nightly`.
 */
export const formatCronTarget = ({ topic, partition, name }: CronTiming): string =>
  `${topic}:${partition} ${name}`;

export function toCronEntry(
  { topic, partition, name, cron, timeZone }: CronTiming,
  { key, value, headers }: ScheduledContent,
): CronEntry {
  return {
    topic,
    partition,
    name,
    cron,
    timeZone,
    ...(key !== null && { key: toContent(key) }),
    ...(value !== null && { value: toContent(value) }),
    ...(headers.length > 0 && {
      headers: headers.map((header) => ({ key: header.key, value: header.value && toContent(header.value) })),
    }),
  };
}

export const toRecurringRecord = (entry: CronEntry): NewRecurringRecord => ({
  ...entry,
  ...contentOf(entry, formatCronTarget(entry)),
});

export function parseCronEntry(value: unknown, index: number): CronEntry {
  const where = `cron[${index}]`;
  const fields = fieldsOf(value, where, FIELDS);
  const { topic, partition = 0, name, cron, timeZone = 'UTC' } = fields;
  if (typeof partition !== 'number' || !Number.isSafeInteger(partition) || partition < 0)
    throw invalidInputError(`${where}.partition must be a whole number of at least 0`);
  const timing = {
    topic: textOf(topic, `${where}.topic`),
    partition,
    name: textOf(name, `${where}.name`),
    cron: textOf(cron, `${where}.cron`),
    timeZone: textOf(timeZone, `${where}.timeZone`),
  };
  return toCronEntry(timing, contentOf(fields, where));
}

/** Headers are a mapping, or a list that can repeat names. */
function contentOf(
  { key, value, headers }: Readonly<Partial<Record<keyof ScheduledContent, unknown>>>,
  where: string,
): ScheduledContent {
  const listed: readonly unknown[] = Array.isArray(headers)
    ? headers
    : Object.entries(fieldsOf(headers ?? {}, `${where}.headers`)).map(([name, text]) => ({
        key: name,
        value: text,
      }));
  return {
    key: bytesOf(key, `${where}.key`),
    value: bytesOf(value, `${where}.value`),
    headers: listed.map((header, index) => {
      const at = `${where}.headers[${index}]`;
      const fields = fieldsOf(header, at, ['key', 'value']);
      return {
        key: textOf(fields['key'], `${at}.key`, true),
        value: bytesOf(fields['value'], `${at}.value`),
      };
    }),
  };
}

const toContent = (bytes: Uint8Array): Content =>
  decodeUtf8Strict(bytes) ?? { base64: Buffer.from(bytes).toString('base64') };

function bytesOf(content: unknown, where: string): Uint8Array | null {
  if (content === undefined || content === null) return null;
  if (typeof content === 'string') return Buffer.from(content);
  if (typeof content !== 'object' || !('base64' in content))
    throw invalidInputError(`${where} must be a string or { base64: ... }`, 'put JSON and numbers in quotes');
  const text = textOf(fieldsOf(content, where, ['base64'])['base64'], `${where}.base64`, true);
  const bytes = Buffer.from(text, 'base64');
  // Node's base64 decoder skips invalid characters, so the text is validated by encoding the result again.
  if (bytes.toString('base64') !== text) throw invalidInputError(`${where}.base64 is not padded base64`);
  return bytes;
}
