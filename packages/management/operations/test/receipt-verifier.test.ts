// Tests the verdicts for receipts against logs that have lost, moved or changed records.
import { expect } from 'chai';
import fc from 'fast-check';
import { TidemarkError } from '@tidemark/core';
import {
  ReceiptVerifier,
  type VerifyFinding,
  type LogBounds,
  type LogReader,
  type RecordChecksums,
  type VerifyResult,
} from '../src/receipts/receipt-verifier.ts';
import type { NumberedReceipt } from '../src/receipts/receipt-windows.ts';

/** Partition 0 of one topic, with checksums by offset. Missing offsets are holes. */
class PlantedLog implements LogReader {
  records = new Map<number, number>();
  topicId = 'id-1';
  exists = true;
  startOffset = 0;
  endOffset = 0;
  recordsRead = 0;
  /** Called before each read. */
  onRead: () => void = () => undefined;

  append(...checksums: number[]): void {
    for (const checksum of checksums) this.records.set(this.endOffset++, checksum);
  }

  topic() {
    return Promise.resolve(this.exists ? { topicId: this.topicId, partitions: 1 } : undefined);
  }

  bounds(): Promise<LogBounds> {
    return Promise.resolve({ startOffset: this.startOffset, endOffset: this.endOffset });
  }

  async *read(_topic: string, _partition: number, from: number, to: number): AsyncGenerator<RecordChecksums> {
    this.onRead();
    if (from < this.startOffset) throw new TidemarkError('OFFSET_OUT_OF_RANGE');
    await Promise.resolve();
    for (let at = from; at < to; at += 7) {
      const offsets = Array.from({ length: Math.min(7, to - at) }, (_, index) => at + index).filter(
        (offset) => this.records.has(offset),
      );
      this.recordsRead += offsets.length;
      yield { offsets, checksums: offsets.map((offset) => this.records.get(offset)!) };
    }
  }
}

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

interface Verified extends VerifyResult {
  readonly findings: readonly VerifyFinding[];
}

async function verify(
  log: PlantedLog,
  windows: readonly (readonly NumberedReceipt[])[],
  searchOffsets = 50,
): Promise<Verified> {
  const findings: VerifyFinding[] = [];
  const verifier = new ReceiptVerifier({
    reader: log,
    searchOffsets,
    onFinding: (finding) => {
      findings.push(finding);
      return Promise.resolve();
    },
  });
  for (const window of windows) await verifier.verify(window);
  return { ...verifier.result, findings };
}

const notify = ({ findings }: Verified) =>
  findings.map(({ verdict, offset, count, movedTo }) => [
    verdict,
    offset,
    count,
    ...(movedTo === undefined ? [] : [movedTo]),
  ]);

describe('receipt verification', () => {
  let log: PlantedLog;
  /** 100 records with one receipt for every 10. */
  let receipts: NumberedReceipt[];
  beforeEach(() => {
    log = new PlantedLog();
    log.append(...Array.from({ length: 100 }, (_, offset) => content(offset)));
    receipts = Array.from({ length: 10 }, (_, at) => receipt(at * 10, 10));
  });

  it('finds no errors in an intact log, and reads each record once', async () => {
    const result = await verify(log, [receipts]);
    expect(notify(result)).to.deep.equal([]);
    expect(result).to.deep.include({ receipts: 10 });
    expect(result.records.ok).to.equal(100);
    expect(log.recordsRead).to.equal(100);
  });

  it('reports records beyond the log end and missing offsets as lost', async () => {
    for (const offset of [93, 94, 95, 96, 97, 98, 99]) log.records.delete(offset);
    log.endOffset = 93;
    log.records.delete(41);
    const result = await verify(log, [receipts]);
    expect(notify(result)).to.deep.equal([
      ['lost', 41, 1],
      ['lost', 93, 7],
    ]);
    expect(result.findings.map(({ detail }) => detail)).to.deep.equal([
      'the offset is missing in the log',
      'the log ends at 93',
    ]);
    expect(result.records).to.include({ ok: 92, lost: 8 });
    expect(result.findings[0]).to.include({ line: 41, leaderEpoch: 3, onDisk: true });
  });

  it('reports different content as changed', async () => {
    log.records.set(55, 77);
    log.records.set(56, 78);
    log.records.set(57, -1);
    const result = await verify(log, [receipts]);
    expect(notify(result)).to.deep.equal([
      ['changed', 55, 2],
      ['changed', 57, 1],
    ]);
    expect(result.findings[1]!.detail).to.equal('the record is corrupt');
  });

  it('reports content found at another offset within the search limit as moved', async () => {
    // Three records were inserted before offset 60, so all later records moved by three offsets.
    const moved = [...log.records].filter(([offset]) => offset >= 60);
    for (const [offset] of moved) log.records.set(offset, 7 + offset);
    for (const [offset, checksum] of moved) log.records.set(offset + 3, checksum);
    log.endOffset = 103;
    const result = await verify(log, [receipts]);
    expect(result.records).to.include({ ok: 60, moved: 40, changed: 0, lost: 0 });
    expect(notify(result)[0]).to.deep.equal(['moved', 60, 10, 63]);
    const near = await verify(log, [receipts], 2);
    expect(near.records).to.include({ ok: 60, moved: 0, changed: 40 });
  });

  it('does not match a missing record with the content of another receipt', async () => {
    // All records have the same content, except for one that was changed.
    for (const offset of log.records.keys()) log.records.set(offset, 5);
    const alike = receipts.map((each) => ({ ...each, checksums: each.checksums.map(() => 5) }));
    log.records.set(50, 6);
    expect(notify(await verify(log, [alike]))).to.deep.equal([['changed', 50, 1]]);
  });

  it('reports records below the log start offset as expired, not as lost', async () => {
    log.startOffset = 25;
    const result = await verify(log, [receipts]);
    expect(notify(result)).to.deep.equal([
      ['expired', 0, 10],
      ['expired', 10, 10],
      ['expired', 20, 5],
    ]);
    expect(result.records).to.include({ ok: 75, expired: 25, lost: 0 });
  });

  it('checks again if retention deletes records during the verification', async () => {
    log.onRead = () => {
      log.startOffset = 30;
      log.onRead = () => undefined;
    };
    const result = await verify(log, [receipts]);
    expect(result.records).to.include({ ok: 70, expired: 30, lost: 0 });
  });

  it('reports all records of a deleted or recreated topic as lost', async () => {
    log.topicId = 'id-2';
    const recreated = await verify(log, [receipts]);
    expect(recreated.records.lost).to.equal(100);
    expect(recreated.findings[0]!.detail).to.equal(
      'the topic was deleted; a topic with the same name was created (id-2)',
    );
    log.exists = false;
    expect((await verify(log, [receipts])).findings[0]!.detail).to.equal('the topic does not exist');
  });

  it('counts receipts without an offset as unplaced', async () => {
    const result = await verify(log, [[receipt(-1, 4)]]);
    expect(notify(result)).to.deep.equal([['unplaced', -1, 4]]);
    expect(result.records).to.include({ unplaced: 4, lost: 0 });
  });

  it('accepts receipts in any order, duplicates, overlaps and several windows', async () => {
    log.records.set(55, 77);
    const shuffled = [...receipts.slice(5), ...receipts.slice(0, 5), receipts[5]!, receipt(52, 10, 99)];
    const windows = shuffled.map((each) => [each]);
    for (const result of [await verify(log, [shuffled]), await verify(log, windows)]) {
      expect(result.records).to.include({ ok: 117, changed: 3 });
      expect(notify(result)).not.to.have.length(0);
      expect(notify(result).every(([verdict, offset]) => verdict === 'changed' && offset === 55)).to.equal(
        true,
      );
    }
  });

  it('skips records without receipts', async () => {
    log.append(...Array.from({ length: 50_000 }, (_, at) => 9_000_000 + at));
    log.append(content(50_100));
    const result = await verify(log, [[...receipts, receipt(50_100, 1)]]);
    expect(result.records.ok).to.equal(101);
    expect(log.recordsRead).to.equal(101);
  });

  it('finds exactly the planted errors @extended', async () => {
    const damage = fc.record({
      offset: fc.integer({ min: 0, max: 99 }),
      kind: fc.constantFrom('hole' as const, 'change' as const),
    });
    await fc.assert(
      fc.asyncProperty(
        fc.array(damage, { maxLength: 12 }),
        fc.integer({ min: 0, max: 30 }),
        fc.integer({ min: 60, max: 100 }),
        fc.integer({ min: 1, max: 10 }),
        async (damages, startOffset, endOffset, linesPerWindow) => {
          const planted = new PlantedLog();
          planted.append(...Array.from({ length: 100 }, (_, offset) => content(offset)));
          const expected = new Map<number, string>();
          for (const { offset, kind } of damages) {
            if (kind === 'hole') planted.records.delete(offset);
            else planted.records.set(offset, 1 + offset);
            expected.set(offset, kind === 'hole' ? 'lost' : 'changed');
          }
          planted.startOffset = startOffset;
          planted.endOffset = endOffset;
          for (let offset = 0; offset < 100; offset++) {
            if (offset < startOffset) expected.set(offset, 'expired');
            else if (offset >= endOffset) expected.set(offset, 'lost');
          }
          const windows: NumberedReceipt[][] = [];
          for (let at = 0; at < 10; at += linesPerWindow)
            windows.push(receipts.slice(at, at + linesPerWindow));
          const found = new Map<number, string>();
          const result = await verify(planted, windows);
          for (const { verdict, offset, count } of result.findings) {
            for (let at = offset; at < offset + count; at++) found.set(at, verdict);
          }
          const sorted = (map: Map<number, string>) => [...map].sort(([a], [b]) => a - b);
          expect(sorted(found)).to.deep.equal(sorted(expected));
          expect(result.records.ok).to.equal(100 - expected.size);
        },
      ),
      { numRuns: 100 },
    );
  });
});
