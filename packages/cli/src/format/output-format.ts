// The format language of `consume -f`. A format is compiled once and then writes each record to a ByteSink.
// Without `-f`, each record is a line of JSON, which `produce -i json` can read (see `json-bytes.ts`).
import type { RecordView } from '@tidemark/operations';
import { usageFailure } from '../exit.ts';
import type { ByteSink } from './byte-sink.ts';
import { describeField, parsePattern } from './format-lexer.ts';
import { bytesToJsonMember, bytesToJson, headersToJson } from './json-bytes.ts';

export type RecordWriter = (record: RecordView, sink: ByteSink) => void;

export const OUTPUT_FORMAT_HELP = `The format says how each record is printed.

  %t topic       %p partition    %o offset
  %k key         %v value        %T timestamp, Unix milliseconds
  %h headers as name=value, separated by commas
  %K length of the key, %V length of the value in bytes, %H number of headers
  %% a percent sign; \\n newline, \\t tab, \\r return, \\0 zero byte, \\\\ backslash, \\xHH any byte

  %k{hex} %k{base64} %k{json}     the key in another form; %v takes the same
  %T{iso}                         the timestamp as 2026-01-01T00:00:00.000Z
  %h{json}                        the headers as JSON

A null key or value prints nothing, and null in JSON. Nothing is added: end the format with \\n to get lines.

JSON loses nothing, and produce -f reads the same format: text that is not UTF-8 is {"base64":"..."}, and headers are an object, or a
list of {"key":"...","value":"..."} when names repeat or are numbers, or a value is not UTF-8.

  tidemark consume orders -f '%p %o %k %v\\n'
  tidemark consume orders -f '{"at":"%T{iso}","value":%v{json}}\\n'

Without --format every record is a line of JSON:

  {"topic":"orders","partition":0,"offset":17,"timestamp":1767225600000,"key":"k","value":"v","headers":{"a":"1"}}

A key or value that is not UTF-8 is given as keyBase64 or valueBase64 instead. To copy records with all they have:

  tidemark consume orders -e | tidemark produce copy -i json
`;

type FieldWriter = (record: RecordView, sink: ByteSink) => void;
type Bytes = 'key' | 'value';

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

function bytesField(which: Bytes, modifier: string | undefined): FieldWriter | undefined {
  switch (modifier) {
    case undefined:
      return (record, sink) => {
        const bytes = record[which];
        if (bytes !== null) sink.bytes(bytes);
      };
    case 'hex':
    case 'base64':
      return (record, sink) => {
        const bytes = record[which];
        if (bytes !== null) sink.text(asBuffer(bytes).toString(modifier));
      };
    case 'json':
      return (record, sink) => sink.text(bytesToJson(record[which]));
    default:
      return undefined;
  }
}

function headersField(modifier: string | undefined): FieldWriter | undefined {
  if (modifier === 'json') return (record, sink) => sink.text(headersToJson(record.headers));
  if (modifier !== undefined) return undefined;
  return (record, sink) =>
    record.headers.forEach((header, at) => {
      sink.text(`${at === 0 ? '' : ','}${header.key}=`);
      if (header.value !== null) sink.bytes(header.value);
    });
}

function plain(
  modifier: string | undefined,
  text: (record: RecordView) => string | number,
): FieldWriter | undefined {
  return modifier === undefined ? (record, sink) => sink.text(String(text(record))) : undefined;
}

function fieldWriter(letter: string, modifier: string | undefined): FieldWriter | undefined {
  switch (letter) {
    case 't':
      return plain(modifier, (record) => record.topic);
    case 'p':
      return plain(modifier, (record) => record.partition);
    case 'o':
      return plain(modifier, (record) => record.offset);
    case 'T':
      return modifier === 'iso'
        ? (record, sink) => sink.text(isoTime(record.timestampMs))
        : plain(modifier, (record) => record.timestampMs);
    case 'k':
      return bytesField('key', modifier);
    case 'v':
      return bytesField('value', modifier);
    case 'K':
      return plain(modifier, (record) => record.key?.length ?? 0);
    case 'V':
      return plain(modifier, (record) => record.value?.length ?? 0);
    case 'h':
      return headersField(modifier);
    case 'H':
      return plain(modifier, (record) => record.headers.length);
    default:
      return undefined;
  }
}

/**
 * Formats a time as ISO 8601 in UTC. Returns the number itself for -1 (no timestamp) and for values outside
 * the range of dates.
 */
export function isoTime(timestampMs: number): string {
  return timestampMs >= 0 && timestampMs <= 8.64e15
    ? new Date(timestampMs).toISOString()
    : String(timestampMs);
}

/** Throws a usage failure for an unknown field or modifier. */
export function compileOutputFormat(pattern: string): RecordWriter {
  const writers = parsePattern(pattern).map((token): FieldWriter => {
    if (token.kind === 'literal') return (_record, sink) => sink.bytes(token.bytes);
    const writer = fieldWriter(token.letter, token.modifier);
    if (writer === undefined) {
      throw usageFailure(`the format has no ${describeField(token)}`, 'see `tidemark consume --format help`');
    }
    return writer;
  });
  return (record, sink) => {
    for (const write of writers) write(record, sink);
  };
}

/** Writes one record as a JSON object without a line break. */
export const writeJson: RecordWriter = (record, sink) => {
  sink.text(
    `{"topic":${JSON.stringify(record.topic)},"partition":${record.partition},"offset":${record.offset},` +
      `"timestamp":${record.timestampMs},`,
  );
  sink.text(`${bytesToJsonMember('key', record.key)},${bytesToJsonMember('value', record.value)}`);
  sink.text(record.headers.length === 0 ? '}' : `,"headers":${headersToJson(record.headers)}}`);
};
