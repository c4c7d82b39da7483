// Parses partition selectors, record names and broker lists from the command line.
import type { RecordAddress, TopicSelector } from '@tidemark/operations';
import { usageFailure } from './exit.ts';

/** Parses `TOPIC` or `TOPIC:PARTITION`. */
export function parseTopicSelector(text: string): TopicSelector {
  const match = /^([a-zA-Z0-9._-]{1,249})(?::(\d{1,9}))?$/.exec(text);
  if (match === null)
    throw usageFailure(`"${text}" is neither TOPIC nor TOPIC:PARTITION`, 'e.g. orders or orders:0');
  return { topic: match[1]!, partition: match[2] === undefined ? undefined : Number(match[2]) };
}

const RECORD_ADDRESS = /^([a-zA-Z0-9._-]{1,249}):(\d{1,9}):(\d{1,15})$/;

export const isRecordAddress = (text: string): boolean => RECORD_ADDRESS.test(text);

/** Parses `TOPIC:PARTITION:OFFSET`, the name of one record. */
export function parseRecordAddress(text: string, hint = 'e.g. orders:0:47'): RecordAddress {
  const match = RECORD_ADDRESS.exec(text);
  if (match === null)
    throw usageFailure(`${JSON.stringify(text)} is not a record; use TOPIC:PARTITION:OFFSET`, hint);
  return { topic: match[1]!, partition: Number(match[2]), offset: Number(match[3]) };
}

/** Parses a list like `1,2,3`. Rejects duplicates and keeps the order. */
export function parseBrokerIds(text: string, option: string): readonly number[] {
  const ids = text.split(',').map((id) => id.trim());
  if (!ids.every((id) => /^\d{1,9}$/.test(id)) || new Set(ids).size < ids.length) {
    throw usageFailure(`${option} must list broker IDs, each once, such as 1,2,3, but is "${text}"`);
  }
  return ids.map(Number);
}
