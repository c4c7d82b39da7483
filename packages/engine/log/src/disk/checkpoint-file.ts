// Text format of Kafka's checkpoint files: a version line, a count line and one line per entry. There are two
// kinds: a value per partition (recovery point, log start offset, high watermark, topic ID) and a start
// offset per leader epoch. Contract: decoding returns undefined for anything that does not match the format
// exactly, so that corrupt files are detected.

import { decodeUtf8, encodeUtf8, isTopicId, type TopicId } from '@tidemark/core';
import { parsePartitionName } from '../partition-name.ts';

export interface EpochEntry {
  readonly epoch: number;
  readonly startOffset: number;
}

const CHECKPOINT_VERSION = '0';

function encodeLines(lines: readonly string[]): Uint8Array {
  return encodeUtf8(`${[CHECKPOINT_VERSION, String(lines.length), ...lines].join('\n')}\n`);
}

function decodeLines(bytes: Uint8Array): readonly (readonly string[])[] | undefined {
  const lines = decodeUtf8(bytes).split('\n');
  // Reject a file that does not end with a line break. It may have been cut off in the middle of its last
  // number.
  if (lines.pop() !== '') return undefined;
  const count = Number(lines[1]);
  if (lines[0] !== CHECKPOINT_VERSION || !Number.isSafeInteger(count) || lines.length !== count + 2)
    return undefined;
  return lines.slice(2).map((line) => line.split(' '));
}

const NUMBER = /^(0|[1-9][0-9]*)$/;

export function readNumber(text: string | undefined): number | undefined {
  if (text === undefined || !NUMBER.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : undefined;
}

export const readTopicId = (text: string | undefined): TopicId | undefined =>
  text !== undefined && isTopicId(text) ? text : undefined;

/** Keys are `<topic>-<partition>`. The lines have Kafka's format `topic partition value`. */
export function encodePartitionCheckpoint(values: ReadonlyMap<string, number | string>): Uint8Array {
  return encodeLines(partitionLines(values));
}

/**
 * Encodes entries for appending to an existing checkpoint file. The file's count line does not include them,
 * so the file must be read with `decodeAppendedCheckpoint`.
 */
export function encodeAppendedEntries(values: ReadonlyMap<string, number | string>): Uint8Array {
  return encodeUtf8(`${partitionLines(values).join('\n')}\n`);
}

function partitionLines(values: ReadonlyMap<string, number | string>): readonly string[] {
  const lines: string[] = [];
  for (const [name, value] of values) {
    const dash = name.lastIndexOf('-');
    lines.push(`${name.slice(0, dash)} ${name.slice(dash + 1)} ${value}`);
  }
  return lines;
}

export function decodePartitionCheckpoint<V>(
  bytes: Uint8Array,
  readValue: (text: string | undefined) => V | undefined,
): Map<string, V> | undefined {
  const lines = decodeLines(bytes);
  if (lines === undefined) return undefined;
  const values = new Map<string, V>();
  for (const line of lines) {
    const entry = readEntry(line, readValue);
    if (entry === undefined) return undefined;
    values.set(...entry);
  }
  return values;
}

/**
 * Like `decodePartitionCheckpoint`, but also reads the entries that were appended after the counted lines.
 * Reading stops at the first invalid appended entry, because a crash can leave a partial append.
 */
export function decodeAppendedCheckpoint<V>(
  bytes: Uint8Array,
  readValue: (text: string | undefined) => V | undefined,
): Map<string, V> | undefined {
  const lines = decodeUtf8(bytes).split('\n').slice(0, -1);
  const counted = lines.splice(0, 2 + (readNumber(lines[1]) ?? 0));
  const values = decodePartitionCheckpoint(encodeUtf8(`${counted.join('\n')}\n`), readValue);
  for (const line of lines) {
    const entry = readEntry(line.split(' '), readValue);
    if (entry === undefined) break;
    values?.set(...entry);
  }
  return values;
}

function readEntry<V>(
  [topic, partition, text, ...rest]: readonly string[],
  readValue: (text: string | undefined) => V | undefined,
): [name: string, value: V] | undefined {
  const name = `${topic ?? ''}-${partition ?? ''}`;
  const value = readValue(text);
  return value === undefined || rest.length > 0 || parsePartitionName(name) === undefined
    ? undefined
    : [name, value];
}

export function encodeEpochCheckpoint(entries: readonly EpochEntry[]): Uint8Array {
  return encodeLines(entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`));
}

export function decodeEpochCheckpoint(bytes: Uint8Array): EpochEntry[] | undefined {
  const lines = decodeLines(bytes);
  if (lines === undefined) return undefined;
  const entries: EpochEntry[] = [];
  for (const [epochText, offsetText, ...rest] of lines) {
    const epoch = readNumber(epochText);
    const startOffset = readNumber(offsetText);
    if (epoch === undefined || startOffset === undefined || rest.length > 0) return undefined;
    entries.push({ epoch, startOffset });
  }
  return entries;
}
