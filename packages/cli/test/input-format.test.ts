// Tests the format language of `produce -f`, which must split the input in the same way for every chunk size.
import { expect } from 'chai';
import fc from 'fast-check';
import { CommandFailure, compileInputFormat, RecordSplitter, type ParsedRecord } from '@tidemark/cli';
import { itRepeatedly } from '../../../test/repeated.ts';

function cut(pattern: string, chunks: readonly Buffer[], maxRecordBytes = 1_000): ParsedRecord[] {
  const format = compileInputFormat(pattern);
  const splitter = new RecordSplitter(format.terminator, format.terminatorsPerRecord, maxRecordBytes);
  const records: ParsedRecord[] = [];
  for (const chunk of chunks) {
    for (const bytes of splitter.push(chunk)) records.push(format.parse(bytes, records.length + 1));
  }
  const rest = splitter.end();
  if (rest !== undefined) records.push(format.parse(rest, records.length + 1));
  return records;
}

const cutText = (pattern: string, text: string): ParsedRecord[] => cut(pattern, [Buffer.from(text)]);
const text = (bytes: Uint8Array | null): string | null =>
  bytes === null ? null : Buffer.from(bytes).toString();
const pairs = (records: readonly ParsedRecord[]) => records.map(({ key, value }) => [text(key), text(value)]);

/** Splits the bytes into pieces of the given sizes. */
function inChunks(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const chunks: Buffer[] = [];
  let at = 0;
  for (const size of sizes) {
    chunks.push(bytes.subarray(at, at + size));
    at += size;
  }
  return [...chunks, bytes.subarray(at)];
}

describe('input format', () => {
  it('reads each line as a value by default, including empty lines and an unterminated last line', () => {
    expect(pairs(cutText('%v\\n', 'a\n\nb\r\nc'))).to.deep.equal([
      [null, 'a'],
      [null, ''],
      [null, 'b\r'],
      [null, 'c'],
    ]);
    expect(cutText('%v\\n', '')).to.deep.equal([]);
  });

  it('splits key and value at the first separator', () => {
    expect(pairs(cutText('%k\\t%v\\n', 'a\t1\nb\t2\t3\n'))).to.deep.equal([
      ['a', '1'],
      ['b', '2\t3'],
    ]);
  });

  it('ends records at the end of the line if the format has no terminator', () => {
    expect(pairs(cutText('%k %v', 'a 1\nb 2\n'))).to.deep.equal([
      ['a', '1'],
      ['b', '2'],
    ]);
  });

  it('reads key and value from separate lines', () => {
    expect(pairs(cutText('%k\\n%v\\n', 'a\n1\nb\n2\n'))).to.deep.equal([
      ['a', '1'],
      ['b', '2'],
    ]);
  });

  it('reads partition, timestamp and headers', () => {
    const [record] = cutText('%p;%T;%h;%v\\n', '3;1767225600000;{"a":"1","b":null};x\n');
    expect(record).to.deep.include({ partition: 3, timestampMs: 1_767_225_600_000 });
    expect(record!.headers.map(({ key, value }) => [key, text(value)])).to.deep.equal([
      ['a', '1'],
      ['b', null],
    ]);
  });

  it('decodes hexadecimal and base64', () => {
    expect(pairs(cutText('%k{hex} %v{base64}\\n', '6b31 djE=\n'))).to.deep.equal([['k1', 'v1']]);
  });

  it('requires and removes text before the first field', () => {
    expect(pairs(cutText('> %v\\n', '> a\n'))).to.deep.equal([[null, 'a']]);
    expect(() => cutText('> %v\\n', 'a\n')).to.throw(CommandFailure, 'record 1');
  });

  it('reports which record does not match, and why', () => {
    for (const [pattern, input, words] of [
      ['%k\\t%v\\n', 'a\t1\nb 2\n', 'record 2 of the input does not match the format'],
      ['%p %v\\n', 'x 1\n', '"x" is not a partition'],
      ['%k{hex} %v\\n', 'zz 1\n', 'is not hexadecimal'],
      ['%h %v\\n', '3 1\n', 'headers must be a JSON object'],
      ['%h %v\\n', '[1] 1\n', 'a header of the list'],
      ['%T{iso} %v\\n', 'yesterday 1\n', 'is not a timestamp'],
      ['%h %v\\n', '{ 1\n', 'record 1'],
    ] as const) {
      expect(() => cutText(pattern, input), input)
        .to.throw(CommandFailure, words)
        .with.property('exitCode', 1);
    }
  });

  it('rejects a format with ambiguous field boundaries', () => {
    for (const [pattern, words] of [
      ['%k%v\\n', 'a separator between %k and %v'],
      ['%v %v\\n', '%v twice'],
      ['lines\\n', 'contains no field'],
      ['%o %v\\n', 'no %o'],
    ] as const) {
      expect(() => compileInputFormat(pattern), pattern)
        .to.throw(CommandFailure, words)
        .with.property('exitCode', 2);
    }
  });

  it('rejects records above the size limit', () => {
    const line = Buffer.alloc(600, 'x');
    expect(() => cut('%v\\n', [line, line])).to.throw(CommandFailure, 'longer than 1000 bytes');
    expect(() => cut('%v\\r\\n', [line, line])).to.throw(CommandFailure, 'longer than 1000 bytes');
  });

  itRepeatedly('splits records independently of the chunk size', 2_000, (numRuns) => {
    const letters = fc.constantFrom('a', '\n', '-', ' ');
    fc.assert(
      fc.property(
        fc.constantFrom('%v\\n', '%v--', '%k\\n%v\\n', '%k-\\n-%v\\n-\\n', '%v\\n\\n'),
        fc.array(letters, { maxLength: 40 }),
        fc.array(fc.nat(5)),
        (pattern, input, sizes) => {
          const bytes = Buffer.from(input.join(''));
          const attempt = (chunks: readonly Buffer[]): unknown => {
            try {
              return pairs(cut(pattern, chunks));
            } catch (error) {
              return String(error);
            }
          };
          expect(attempt(inChunks(bytes, sizes))).to.deep.equal(attempt([bytes]));
        },
      ),
      { numRuns },
    );
  });
});
