// Tests writing and reading receipt files.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Receipt } from '@tidemark/client';
import {
  formatReceiptLine,
  parseReceiptLine,
  ReceiptWindows,
  RecordChecksum,
  type NumberedReceipt,
  type ReceiptLine,
} from '@tidemark/operations';
import { ReceiptFile } from '../src/commands/records/receipt-file.ts';
import { toCommandFailure } from '../src/exit.ts';

/** The checksum of the acknowledged record at the offset. */
const content = (offset: number): number => 1_000_000 + offset;

const receipt = (baseOffset: number, count: number, line = baseOffset + 1): NumberedReceipt => ({
  topic: 'orders',
  topicId: 'id-1',
  partition: 0,
  leaderEpoch: 3,
  baseOffset,
  count,
  timestamp: 1_700_000_000_000,
  inSyncReplicas: [1, 2, 3],
  onDisk: true,
  checksums: Uint32Array.from({ length: count }, (_, at) => content(Math.max(baseOffset, 0) + at)),
  line,
});

describe('receipts file', () => {
  let folder: string;
  let path: string;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'receipts-'));
    path = join(folder, 'receipts.jsonl');
  });
  afterEach(() => rm(folder, { recursive: true, force: true }));

  const isr = [1, 2, 3];
  const acknowledged = (offset: number, changes: Partial<Receipt> = {}): Receipt => ({
    topic: 'orders',
    topicId: 'id-1',
    partition: 0,
    offset,
    timestampMs: 1_700_000_000_000 + offset,
    leaderEpoch: 3,
    inSyncReplicas: isr,
    onDisk: true,
    duplicate: false,
    ...changes,
  });
  const never = (error: unknown): void => {
    throw error;
  };

  async function* bytesOf(text: string, sizeBytes = 11): AsyncGenerator<Buffer> {
    const bytes = Buffer.from(text);
    for (let at = 0; at < bytes.length; at += sizeBytes) {
      await Promise.resolve();
      yield bytes.subarray(at, at + sizeBytes);
    }
  }
  const readAll = async (text: string, windows = new ReceiptWindows()) => {
    const all: (readonly NumberedReceipt[])[] = [];
    for await (const window of windows.read(bytesOf(text))) all.push(window);
    return all;
  };

  it('has one line per acknowledged batch, with at most 1,000 records', async () => {
    const file = await ReceiptFile.create(path, never);
    for (let offset = 0; offset < 1_500; offset++) file.add(acknowledged(offset), offset);
    file.add(acknowledged(7, { partition: 1 }), 8);
    await new Promise((resolve) => setImmediate(resolve));
    file.add(acknowledged(8, { partition: 1 }), 9);
    file.add(acknowledged(9, { partition: 1, leaderEpoch: 4 }), 10);
    await file.close();
    const [window] = await readAll(await readFile(path, 'utf8'));
    const places = window!.map(({ partition, baseOffset, count, leaderEpoch }) => [
      partition,
      baseOffset,
      count,
      leaderEpoch,
    ]);
    expect(places).to.deep.equal([
      [0, 0, 1_000, 3],
      [0, 1_000, 500, 3],
      [1, 7, 1, 3],
      [1, 8, 1, 3],
      [1, 9, 1, 4],
    ]);
    expect(window![1]!.checksums[499]).to.equal(1_499);
    expect(window![1]!.timestamp).to.equal(1_700_000_001_000);
  });

  it('does not overwrite existing files', async () => {
    await writeFile(path, 'precious');
    const error = await ReceiptFile.create(path, never).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    expect(error).to.include({ exitCode: 2 });
    expect(String(error)).to.match(/exists and is not overwritten/);
    expect(await readFile(path, 'utf8')).to.equal('precious');
  });

  it('is read back unchanged, in windows of limited size', async () => {
    const lines = Array.from({ length: 25 }, (_, at): ReceiptLine => receipt(at * 4, 4));
    const windows = await readAll(
      lines.map(formatReceiptLine).join(''),
      new ReceiptWindows({ maxRecords: 40, maxLines: 1_000 }),
    );
    expect(windows.map(({ length }) => length)).to.deep.equal([10, 10, 5]);
    const expected = lines.map((line, at) => ({ ...line, line: at + 1 }));
    expect(windows.flat()).to.deep.equal(expected);
  });

  it('may end with an incomplete line, which is ignored', async () => {
    const windows = new ReceiptWindows();
    const text = formatReceiptLine(receipt(0, 2)) + formatReceiptLine(receipt(2, 2)).slice(0, 40);
    expect((await readAll(text, windows)).flat()).to.have.length(1);
    expect(windows.isTorn).to.equal(true);
  });

  it('is rejected with exit code 2 and the line number if invalid', async () => {
    const good = formatReceiptLine(receipt(0, 2));
    const cases: readonly (readonly [string, RegExp])[] = [
      ['not json\n', /line 2 of the receipts is not valid JSON/],
      ['[]\n', /line 2 of the receipts has no topic/],
      [good.replace('"count":2', '"count":3'), /line 2 .* 16 digits of checksums where 3 records have 24/],
      [good.replace('"partition":0', '"partition":-4'), /line 2 .* no partition that is a whole number/],
      [`${'x'.repeat(70_000)}\n`, /line 2 .* more than 65536 bytes/],
    ];
    for (const [text, words] of cases) {
      const error = await readAll(good + text).then(
        () => undefined,
        (thrown: unknown) => thrown,
      );
      expect(toCommandFailure(error), text.slice(0, 40)).to.include({ exitCode: 2 });
      expect(String(error)).to.match(words);
    }
    expect(parseReceiptLine(good)).to.not.have.property('fault');
  });

  it('uses checksums that other tools can compute: CRC-32 over lengths and bytes', () => {
    const checksum = new RecordChecksum();
    const bytes = (text: string): Uint8Array => Buffer.from(text);
    // Computed with Python's zlib.crc32 and struct.pack('>i', ...).
    expect(checksum.of(null, bytes('a'), [])).to.equal(0x90f172a7);
    expect(checksum.of(bytes('alice'), bytes('one pound of tea'), [])).to.equal(0x5c2ac130);
    const headers = [
      { key: 'trace', value: bytes('1') },
      { key: 'n', value: null },
    ];
    expect(checksum.of(bytes('k'), null, headers)).to.equal(0xe0ec3607);
    expect(checksum.of(bytes(''), bytes(''), [])).to.equal(0x7bd5c66f);
    expect(checksum.of(bytes('ab'), bytes('c'), [])).to.not.equal(checksum.of(bytes('a'), bytes('bc'), []));
  });
});
