// The format language of `produce -f`, which splits the input into records and each record into key, value,
// partition, timestamp and headers. A record that does not match the format is an error that contains the
// record's number.
import { decodeUtf8Strict } from '@tidemark/core';
import { CommandFailure, usageFailure } from '../exit.ts';
import { describeField, parsePattern, type FormatToken } from './format-lexer.ts';
import { base64Bytes, bytesFromJson, headersFromJson } from './json-bytes.ts';

export const INPUT_FORMAT_HELP = `The format says how the input is cut into records.

  %k key         %v value        %p partition
  %T timestamp, Unix milliseconds
  %h headers as JSON: {"a":"1","b":null}, or [{"key":"a","value":"1"}]
  %% a percent sign; \\n newline, \\t tab, \\r return, \\0 zero byte, \\\\ backslash, \\xHH any byte

  %k{hex} %k{base64} %k{json}     the key is written in that form; %v takes the same
  %T{iso}                         the timestamp is written as 2026-01-01T00:00:00.000Z

A field reaches to the next text of the format; the text at the end ends the record (\\n when there is none). The last
record may lack it. The default is '%v\\n': every line is a value, and an empty line is an empty value.

  tidemark produce orders -f '%k\\t%v\\n' --file orders.tsv
  printf 'a 1\\nb 2\\n' | tidemark produce orders -f '%k %v\\n'

To copy records with all they have, no format is needed:

  tidemark consume orders -e | tidemark produce copy -i json

With a format, use JSON, which tells null from empty and has no line breaks: -f '%T\\t%h{json}\\t%k{json}\\t%v{json}\\n' for both.
`;

/** A parsed record. The byte fields are views of the input. */
export interface ParsedRecord {
  key: Uint8Array | null;
  value: Uint8Array | null;
  partition: number | undefined;
  timestampMs: number | undefined;
  headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export interface InputFormat {
  /** The text at the end of a record: the last literal of the format. */
  readonly terminator: Buffer;
  /** Number of terminators in a record, including the last one. More than one for formats like `%k\n%v\n`. */
  readonly terminatorsPerRecord: number;
  readonly hasKey: boolean;
  /**
   * `bytes` is one record without its last terminator. `number` is its position in the input, starting at 1,
   * for error messages.
   */
  readonly parse: (bytes: Buffer, number: number) => ParsedRecord;
}

type FieldReader = (record: ParsedRecord, bytes: Buffer) => void;
type FieldToken = Extract<FormatToken, { kind: 'field' }>;

function jsonText(bytes: Buffer): string {
  const text = decodeUtf8Strict(bytes);
  if (text === undefined) throw new SyntaxError('the JSON is not UTF-8');
  return text;
}

function decoder(modifier: string | undefined): ((bytes: Buffer) => Uint8Array | null) | undefined {
  switch (modifier) {
    case undefined:
      return (bytes) => bytes;
    case 'hex':
      return (bytes) => {
        const text = bytes.toString('latin1');
        if (!/^(?:[0-9a-fA-F]{2})*$/.test(text)) throw new SyntaxError(`"${text}" is not hexadecimal`);
        return Buffer.from(text, 'hex');
      };
    case 'base64':
      return (bytes) => {
        const text = bytes.toString('latin1');
        return base64Bytes(text, `"${text}"`);
      };
    case 'json':
      return (bytes) => bytesFromJson(JSON.parse(jsonText(bytes)), 'the JSON');
    default:
      return undefined;
  }
}

function parseWhole(bytes: Buffer, what: string): number {
  const text = bytes.toString('latin1').trim();
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value))
    throw new SyntaxError(`"${text}" is not a ${what}`);
  return value;
}

/** With `{iso}`, parses the format printed by `consume`. -1 means no timestamp. */
function parseTimestamp(bytes: Buffer, modifier: string | undefined): number {
  const text = bytes.toString('latin1').trim();
  if (text === '-1') return -1;
  if (modifier === undefined) return parseWhole(bytes, 'timestamp');
  const timestampMs = Date.parse(text);
  if (!/^[+\d][\d-]+T[\d:.]+Z$/.test(text) || Number.isNaN(timestampMs))
    throw new SyntaxError(`"${text}" is not a timestamp such as 2026-01-01T00:00:00.000Z`);
  return timestampMs;
}

function fieldReader({ letter, modifier }: FieldToken): FieldReader | undefined {
  if (letter === 'k' || letter === 'v') {
    const decode = decoder(modifier);
    if (decode === undefined) return undefined;
    return letter === 'k'
      ? (record, bytes) => void (record.key = decode(bytes))
      : (record, bytes) => void (record.value = decode(bytes));
  }
  if (letter === 'T' && (modifier === undefined || modifier === 'iso')) {
    return (record, bytes) => void (record.timestampMs = parseTimestamp(bytes, modifier));
  }
  if (letter === 'h' && (modifier === undefined || modifier === 'json')) {
    return (record, bytes) => void (record.headers = headersFromJson(jsonText(bytes)));
  }
  if (modifier !== undefined) return undefined;
  switch (letter) {
    case 'p':
      return (record, bytes) => void (record.partition = parseWhole(bytes, 'partition'));
    default:
      return undefined;
  }
}

function occurrences(haystack: Buffer, needle: Buffer): number {
  let count = 0;
  for (let at = haystack.indexOf(needle); at !== -1; at = haystack.indexOf(needle, at + needle.length))
    count++;
  return count;
}

interface Step {
  readonly field: FieldReader;
  /** The literal that follows the field. Undefined for the last field, which takes the rest of the record. */
  readonly until: Buffer | undefined;
}

function compileSteps(tokens: readonly FormatToken[]): {
  readonly prefix: Buffer;
  readonly steps: readonly Step[];
} {
  const first = tokens[0];
  const prefix = first?.kind === 'literal' ? first.bytes : Buffer.alloc(0);
  const steps: Step[] = [];
  const seen = new Set<string>();
  for (let at = prefix.length > 0 ? 1 : 0; at < tokens.length; at++) {
    const token = tokens[at]!;
    if (token.kind === 'literal') continue;
    const field = fieldReader(token);
    const name = describeField(token);
    if (field === undefined)
      throw usageFailure(`the format has no ${name}`, 'see `tidemark produce --format help`');
    if (seen.has(token.letter)) throw usageFailure(`the format has %${token.letter} twice`);
    seen.add(token.letter);
    const next = tokens[at + 1];
    if (next?.kind === 'field') {
      throw usageFailure(`the format needs a separator between ${name} and ${describeField(next)}`);
    }
    steps.push({ field, until: next?.bytes });
  }
  return { prefix, steps };
}

/** Throws a usage failure if the format cannot be used to split records. */
export function compileInputFormat(pattern: string): InputFormat {
  const all = parsePattern(pattern);
  if (!all.some((token) => token.kind === 'field')) {
    throw usageFailure('the format contains no field', 'see `tidemark produce --format help`');
  }
  const last = all.at(-1)!;
  const terminator = last.kind === 'literal' ? last.bytes : Buffer.from('\n');
  const tokens = last.kind === 'literal' ? all.slice(0, -1) : all;
  const { prefix, steps } = compileSteps(tokens);
  const inner = tokens.reduce(
    (sum, token) => sum + (token.kind === 'literal' ? occurrences(token.bytes, terminator) : 0),
    0,
  );
  return {
    terminator,
    terminatorsPerRecord: inner + 1,
    hasKey: all.some((token) => token.kind === 'field' && token.letter === 'k'),
    parse: (bytes, number) => parseRecord(pattern, prefix, steps, bytes, number),
  };
}

function parseRecord(
  pattern: string,
  prefix: Buffer,
  steps: readonly Step[],
  bytes: Buffer,
  number: number,
): ParsedRecord {
  const record: ParsedRecord = {
    key: null,
    value: null,
    partition: undefined,
    timestampMs: undefined,
    headers: [],
  };
  const fail = (why: string, cause?: unknown): Error =>
    new CommandFailure(`record ${number} of the input does not match the format "${pattern}": ${why}`, {
      hint: 'see `tidemark produce --format help`; earlier records were sent',
      cause,
    });
  if (prefix.length > 0 && !bytes.subarray(0, prefix.length).equals(prefix)) {
    throw fail(`it does not begin with ${JSON.stringify(prefix.toString())}`);
  }
  let at = prefix.length;
  for (const { field, until } of steps) {
    const end = until === undefined ? bytes.length : bytes.indexOf(until, at);
    if (end === -1) throw fail(`${JSON.stringify(until!.toString())} is missing`);
    try {
      field(record, bytes.subarray(at, end));
    } catch (error) {
      if (error instanceof SyntaxError) throw fail(error.message, error);
      throw error;
    }
    at = end + (until?.length ?? 0);
  }
  return record;
}
