// `produce` must be able to read the JSON output of `consume` and to create identical records.
import { expect } from 'chai';
import {
  ByteSink,
  CommandFailure,
  compileInputFormat,
  compileOutputFormat,
  JsonSplitter,
  parseJsonRecord,
  RecordSplitter,
  writeJson,
  type ParsedRecord,
} from '@tidemark/cli';
import type { RecordView } from '@tidemark/operations';
import fc from 'fast-check';
import { itRepeatedly } from '../../../test/repeated.ts';

const MAX_BYTES = 100_000;

const text = fc.string({ unit: 'binary', maxLength: 12 });
const bytes = fc.oneof(
  text.map((each) => Buffer.from(each)),
  fc.uint8Array({ maxLength: 12 }).map((each) => Buffer.from(each)),
  fc
    .constantFrom('', '\u{feff}mark', '\\"', 'null', '{"a":[1,"}"]}', '\n\t')
    .map((each) => Buffer.from(each)),
);
const header = fc.record({
  key: fc.oneof(fc.constantFrom('trace', '2', '1', '', '__proto__', 'headers'), text),
  value: fc.option(bytes),
});
const record: fc.Arbitrary<RecordView> = fc.record({
  topic: fc.constant('orders'),
  partition: fc.nat(100),
  offset: fc.nat(),
  timestampMs: fc.oneof(fc.constantFrom(-1, 0, 8.64e15), fc.nat()),
  key: fc.option(bytes),
  value: fc.option(bytes),
  headers: fc.array(header, { maxLength: 5 }),
});

const EMPTY = { topic: 'orders', partition: 0, offset: 0, timestampMs: 0, key: null, value: null };

const print = (
  records: readonly RecordView[],
  write: (record: RecordView, sink: ByteSink) => void,
): Buffer => {
  const sink = new ByteSink();
  for (const each of records) write(each, sink);
  return sink.take();
};

/** Parses the input in chunks of the given size, as a pipe may deliver it. */
function cut(
  input: Buffer,
  chunkBytes: number,
  splitter: Pick<RecordSplitter, 'push' | 'end'>,
  parse: (bytes: Buffer, number: number) => ParsedRecord,
): ParsedRecord[] {
  const records: ParsedRecord[] = [];
  for (let at = 0; at < input.length; at += chunkBytes) {
    for (const each of splitter.push(input.subarray(at, at + chunkBytes))) {
      records.push(parse(each, records.length + 1));
    }
  }
  const rest = splitter.end();
  if (rest !== undefined) records.push(parse(rest, records.length + 1));
  return records;
}

const readJson = (input: string | Buffer, chunkBytes = 7): ParsedRecord[] =>
  cut(Buffer.from(input), chunkBytes, new JsonSplitter(MAX_BYTES), parseJsonRecord);

const hex = (value: Uint8Array | null): string | null =>
  value === null ? null : Buffer.from(value).toString('hex');
const content = (records: readonly (RecordView | ParsedRecord)[]) =>
  records.map(({ partition, timestampMs, key, value, headers }) => ({
    partition,
    timestampMs,
    key: hex(key),
    value: hex(value),
    headers: headers.map((each) => [each.key, hex(each.value)]),
  }));

describe('copying records from consume to produce', () => {
  it('preserves everything as JSON lines and as a JSON array @extended', () => {
    fc.assert(
      fc.property(
        fc.array(record, { maxLength: 4 }),
        fc.integer({ min: 1, max: 50 }),
        (records, chunkBytes) => {
          const lines = print(records, (each, sink) => {
            writeJson(each, sink);
            sink.text('\n');
          });
          expect(content(readJson(lines, chunkBytes))).to.deep.equal(content(records));
          const list = `[${records.map((each) => print([each], writeJson).toString()).join(',\n  ')}\n]\n`;
          expect(content(readJson(list, chunkBytes))).to.deep.equal(content(records));
        },
      ),
      { numRuns: 1_000 },
    );
  });

  itRepeatedly('preserves everything in a format with JSON fields', 1_000, (numRuns) => {
    const pattern = '%p\\t%T\\t%h{json}\\t%k{json}\\t%v{json}\\n';
    const { terminator, terminatorsPerRecord, parse } = compileInputFormat(pattern);
    fc.assert(
      fc.property(fc.array(record, { maxLength: 4 }), (records) => {
        const printed = print(records, compileOutputFormat(pattern));
        const splitter = new RecordSplitter(terminator, terminatorsPerRecord, MAX_BYTES);
        expect(content(cut(printed, 50, splitter, parse))).to.deep.equal(content(records));
      }),
      { numRuns },
    );
  });

  it('prints headers as an object if that is lossless', () => {
    const headers = (...pairs: readonly (readonly [string, string])[]): string =>
      print(
        [{ ...EMPTY, headers: pairs.map(([key, value]) => ({ key, value: Buffer.from(value, 'latin1') })) }],
        compileOutputFormat('%h{json}'),
      ).toString();
    expect(headers(['b', '1'], ['a', '2'])).to.equal('{"b":"1","a":"2"}');
    expect(headers(['a', '1'], ['a', '2'])).to.equal('[{"key":"a","value":"1"},{"key":"a","value":"2"}]');
    expect(headers(['2', '1'])).to.equal('[{"key":"2","value":"1"}]');
    expect(headers(['a', '\xff'])).to.equal('[{"key":"a","valueBase64":"/w=="}]');
  });

  it('keeps duplicate header names and their order in objects', () => {
    const [copy] = readJson(
      ' { "value" : "x", "key":null,\n"headers": {"b" : "1", "2":"\\"}", "b":null, "1":"{"} } ',
    );
    expect(copy!.headers.map(({ key, value }) => [key, value?.toString()])).to.deep.equal([
      ['b', '1'],
      ['2', '"}'],
      ['b', undefined],
      ['1', '{'],
    ]);
  });

  it('rejects input that consume would not print', () => {
    const whole = '{"key":null,"value":"a"}';
    for (const [input, words] of [
      [`${whole}\n{"key":null}`, 'record 2 of the input is not a valid JSON record: value is missing'],
      ['{"key":null,"value":{"a":1}}', 'value is not a string'],
      ['{"key":null,"value":"a","valueBase64":"YQ=="}', 'exclude each other'],
      ['{"key":null,"valueBase64":"?"}', 'value is not base64'],
      ['{"key":null,"value":"a","vlaue":"b"}', 'no field "vlaue"'],
      ['{"key":null,"value":"a","partition":-1}', 'partition is -1'],
      ['{"key":null,"value":"a","headers":[{"key":"a"}]}', 'the value of header "a" is missing'],
      [`[${whole}`, 'ends before the list does'],
      [`[${whole} ${whole}]`, 'is not the start of a record'],
      [`[${whole},]`, 'is not the start of a record'],
      [whole.slice(0, -1), 'ends within the record'],
      ['lines', '"l" is not the start of a record'],
      [`{"value":"${'x'.repeat(MAX_BYTES)}"}`, 'longer than 100000 bytes'],
    ] as const) {
      expect(() => readJson(input, 1_000), input.slice(0, 100)).to.throw(CommandFailure, words);
    }
  });
});
