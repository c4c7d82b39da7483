// Implements `produce -i json`: reads the output of `consume`, as lines or as one list, so that copies keep
// all fields of the records. Anything unknown is an error that contains the record's number.
import { CommandFailure } from '../exit.ts';
import { bytesFromJsonMember, headersFromJson, isObject } from './json-bytes.ts';
import { objectMembers } from './json-members.ts';
import type { ParsedRecord } from './input-format.ts';
import { decodeUtf8Strict } from '@tidemark/core';

const HINT = 'use the output of `tidemark consume -o json` or jsonl; earlier records were sent';
const FIELDS: ReadonlySet<string> = new Set([
  'topic',
  'partition',
  'offset',
  'timestamp',
  'key',
  'keyBase64',
  'value',
  'valueBase64',
  'headers',
]);

const failure = (number: number, why: string, cause?: unknown): CommandFailure =>
  new CommandFailure(`record ${number} of the input is not a valid JSON record: ${why}`, {
    hint: HINT,
    cause,
  });

/**
 * `bytes` is one JSON object. `number` is its position in the input, starting at 1, for error messages. Topic
 * and offset refer to the source topic and are ignored.
 */
export function parseJsonRecord(bytes: Buffer, number: number): ParsedRecord {
  try {
    const text = decodeUtf8Strict(bytes);
    if (text === undefined) throw new SyntaxError('it is not UTF-8');
    const record = JSON.parse(text) as Readonly<Record<string, unknown>>;
    const unknown = Object.keys(record).find((name) => !FIELDS.has(name));
    if (unknown !== undefined) throw new SyntaxError(`there is no field "${unknown}"`);
    return {
      key: bytesFromJsonMember(record, 'key'),
      value: bytesFromJsonMember(record, 'value'),
      partition: wholeNumber(record, 'partition', 0),
      timestampMs: wholeNumber(record, 'timestamp', -1),
      headers: headersOf(record, text),
    };
  } catch (error) {
    if (error instanceof SyntaxError) throw failure(number, error.message, error);
    throw error;
  }
}

function headersOf(record: Readonly<Record<string, unknown>>, text: string): ParsedRecord['headers'] {
  const { headers } = record;
  if (headers === undefined || headers === null) return [];
  // Headers in an object are parsed from the text, which preserves their order and repeated names.
  const source = isObject(headers)
    ? objectMembers(text).findLast(([name]) => name === 'headers')![1]
    : undefined;
  return headersFromJson(source ?? JSON.stringify(headers));
}

function wholeNumber(
  record: Readonly<Record<string, unknown>>,
  name: string,
  minimum: number,
): number | undefined {
  const value = record[name];
  if (value === undefined) return undefined;
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= minimum) return value;
  throw new SyntaxError(`${name} is ${JSON.stringify(value)}, not a whole number from ${minimum} on`);
}

const [QUOTE, BACKSLASH, COMMA] = Buffer.from('"\\,');
const [OPEN, CLOSE, OPEN_LIST, CLOSE_LIST] = Buffer.from('{}[]');
const BLANKS: ReadonlySet<number> = new Set(Buffer.from(' \t\r\n'));

/**
 * Splits a stream into JSON objects: consecutive objects, with or without line breaks, or the items of a
 * list. A record longer than the limit is an error, which limits the buffered data.
 */
export class JsonSplitter {
  readonly #maxRecordBytes: number;
  #held: Buffer[] = [];
  #heldBytes = 0;
  /** Nesting depth of brackets. 0 between records. */
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  #isInList = false;
  /** What may follow between records, apart from whitespace. */
  #expects: 'record' | 'record or end' | 'comma or end' = 'record';
  #count = 0;

  constructor(maxRecordBytes: number) {
    this.#maxRecordBytes = maxRecordBytes;
  }

  /** Yields the records that end in `chunk`. The caller must consume all of them before the next call. */
  *push(chunk: Buffer): Generator<Buffer, void, undefined> {
    let begin = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!;
      if (this.#isInString) {
        if (this.#isEscaped) this.#isEscaped = false;
        else if (byte === BACKSLASH) this.#isEscaped = true;
        else if (byte === QUOTE) this.#isInString = false;
      } else if (this.#depth === 0) {
        if (BLANKS.has(byte)) continue;
        this.#between(byte);
        begin = at;
      } else if (byte === QUOTE) {
        this.#isInString = true;
      } else if (byte === OPEN || byte === OPEN_LIST) {
        this.#depth++;
      } else if (byte === CLOSE || byte === CLOSE_LIST) {
        this.#depth--;
        if (this.#depth > 0) continue;
        this.#hold(chunk.subarray(begin, at + 1));
        const record = this.#held.length === 1 ? this.#held[0]! : Buffer.concat(this.#held);
        this.#held = [];
        this.#heldBytes = 0;
        this.#count++;
        yield record;
      }
    }
    if (this.#depth > 0) this.#hold(chunk.subarray(begin));
  }

  /** Throws if the input is incomplete. Never returns a record. */
  end(): undefined {
    if (this.#depth > 0) throw failure(this.#count + 1, 'the input ends within the record');
    if (this.#isInList) throw failure(this.#count + 1, 'the input ends before the list does');
  }

  #between(byte: number): void {
    if (byte === OPEN && this.#expects !== 'comma or end') {
      this.#depth = 1;
      this.#expects = this.#isInList ? 'comma or end' : 'record';
    } else if (byte === OPEN_LIST && !this.#isInList) {
      this.#isInList = true;
      this.#expects = 'record or end';
    } else if (byte === COMMA && this.#expects === 'comma or end') {
      this.#expects = 'record';
    } else if (byte === CLOSE_LIST && this.#isInList && this.#expects !== 'record') {
      this.#isInList = false;
      this.#expects = 'record';
    } else {
      throw failure(
        this.#count + 1,
        `${JSON.stringify(String.fromCharCode(byte))} is not the start of a record`,
      );
    }
  }

  #hold(token: Buffer): void {
    this.#held.push(token);
    this.#heldBytes += token.length;
    if (this.#heldBytes <= this.#maxRecordBytes) return;
    throw failure(this.#count + 1, `it is longer than ${this.#maxRecordBytes} bytes`);
  }
}
