import { gunzipSync, gzipSync } from 'node:zlib';
import {
  decodeUtf8,
  encodeUtf8,
  failure,
  isFailure,
  type LeaderEpoch,
  type Offset,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import {
  BatchBuilder,
  isScheduledBatch,
  readBatchHeader,
  RecordCursor,
  rewriteBatch,
  validateBatches,
  type Codecs,
} from '@tidemark/record';
import {
  deliveryBatch,
  stageScheduledRecords,
  readStagedRecords,
  type RequestedRecord,
} from '@tidemark/schedule';
import { expect } from 'chai';
import { orders } from './schedules.ts';

const gzip = {
  compress: (bytes: Uint8Array) => new Uint8Array(gzipSync(bytes)),
  decompress: (bytes: Uint8Array) => ({ ok: true as const, bytes: new Uint8Array(gunzipSync(bytes)) }),
};
const codecs: Codecs = { gzip, snappy: gzip, lz4: gzip, zstd: gzip };
const limits = { codecs, maxInflatedBytes: 1_000_000 };
const NOW_MS = 1_700_000_000_000;
/** Where the leader appends the batches. */
const END_OFFSET = 100;

interface Sent {
  readonly text: string;
  readonly delayMs?: number;
}

function batchOf(records: readonly Sent[], options: Parameters<BatchBuilder['build']>[0] = {}): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 100 });
  for (const { text, delayMs } of records) {
    const trace = { key: 'trace', value: encodeUtf8(text) };
    const delay = { key: 'tidemark.delay.ms', value: encodeUtf8(String(delayMs)) };
    builder.append(
      NOW_MS - 7,
      encodeUtf8('key'),
      encodeUtf8(text),
      delayMs === undefined ? [trace] : [delay, trace],
    );
  }
  return builder.build({ producerId: 9, producerEpoch: 2, baseSequence: 40, codecs, ...options });
}

/** The batches as the leader writes them. */
function appended(...batches: readonly Uint8Array[]): readonly Uint8Array[] {
  const staged = stageScheduledRecords(
    batches.map((bytes) => ({ bytes, mayStage: true })),
    NOW_MS,
    codecs,
  );
  if (!staged.ok) throw new Error(staged.message);
  let offset = END_OFFSET;
  for (const each of staged.batches) {
    rewriteBatch(each, 0, offset as Offset, 5 as LeaderEpoch);
    offset += readBatchHeader(each).lastOffsetDelta + 1;
  }
  return staged.batches;
}

/** What a consumer reads. */
function read(batches: readonly Uint8Array[]): readonly string[] {
  const cursor = new RecordCursor(limits);
  const found: string[] = [];
  for (const batch of batches) {
    cursor.load(batch);
    while (cursor.next()) found.push(`${cursor.offset} ${decodeUtf8(cursor.value()!)}`);
    expect(cursor.failure).to.equal(undefined);
  }
  return found;
}

function stagedIn(batches: readonly Uint8Array[]): readonly RequestedRecord[] {
  const staged = batches.filter((batch) => isScheduledBatch(readBatchHeader(batch)));
  return staged.flatMap((batch) => {
    const records = readStagedRecords(batch, codecs);
    if (isFailure(records)) throw new Error(records.message);
    return records;
  });
}

const summary = (records: readonly RequestedRecord[]): readonly string[] =>
  records.map(({ offset, source, dueMs }) => `${offset} from ${source.offset} in ${dueMs - NOW_MS}`);

const mixed = [
  { text: 'a' },
  { text: 'b', delayMs: 500 },
  { text: 'c', delayMs: 0 },
  { text: 'd', delayMs: 70 },
];

describe('the scheduled records of a batch', () => {
  for (const compression of ['none', 'gzip'] as const) {
    it(`are hidden from consumers, and keep their offsets after those of the control records (${compression})`, () => {
      const batches = appended(
        batchOf(mixed, { compression }),
        batchOf([{ text: 'e' }, { text: 'f', delayMs: 9 }]),
      );
      expect(read(batches)).to.deep.equal(['103 a', '105 c', '107 e']);
      expect(summary(stagedIn(batches))).to.deep.equal([
        '104 from 100 in 500',
        '106 from 101 in 70',
        '108 from 102 in 9',
      ]);
    });
  }

  it('become a control batch if there are no others', () => {
    const [batch, ...others] = appended(
      batchOf([
        { text: 'a', delayMs: 5 },
        { text: 'b', delayMs: 6 },
      ]),
    );
    expect(others).to.deep.equal([]);
    expect(readBatchHeader(batch!)).to.include({ isControl: true, producerId: 9, baseSequence: 40 });
    expect(summary(stagedIn([batch!]))).to.deep.equal(['100 from 100 in 5', '101 from 101 in 6']);
  });

  it('leave a batch with the same sequences, which followers accept', () => {
    const batches = appended(batchOf(mixed));
    const rest = readBatchHeader(batches[1]!);
    expect(rest).to.include({ producerId: 9, producerEpoch: 2, baseSequence: 40, lastOffsetDelta: 3 });
    const all = new Uint8Array(batches.flatMap((batch) => [...batch]));
    const valid = validateBatches(all, { ...limits, maxBatchBytes: 10_000, origin: 'replica' });
    expect(valid).to.include({ ok: true });
  });

  it('are followed by a record, so that every client can continue after them', () => {
    const cursor = new RecordCursor({ ...limits, showControlRecords: true });
    const last = (records: readonly Sent[]): number => {
      const batches = appended(batchOf(records));
      cursor.load(batches.at(-1)!);
      while (cursor.next());
      return readBatchHeader(batches.at(-1)!).lastOffset - cursor.offset;
    };
    expect(last(mixed)).to.equal(0);
    expect(last(mixed.slice(0, 3))).to.equal(0);
  });

  it('belong to the transaction of their batch', () => {
    const records = stagedIn(appended(batchOf(mixed, { isTransactional: true })));
    expect(records.map(({ transactionOf, delayMs }) => [transactionOf, delayMs])).to.deep.equal([
      [9, 500],
      [9, 70],
    ]);
  });

  it('are delivered without the headers of the schedule', () => {
    const records = stagedIn(appended(batchOf(mixed)));
    const producer = { producerId: 7 as ProducerId, producerEpoch: 1 as ProducerEpoch, baseSequence: 12 };
    const waiting = records.map(({ offset, dueMs }) => ({
      offset,
      dueMs,
      leaderEpoch: 0,
      storedAt: 0,
      sizeBytes: 0,
    }));
    const batchAt = (nowMs: number): Uint8Array =>
      deliveryBatch(
        { destination: orders, ...producer, records: waiting },
        records.map(({ payload }) => payload),
        nowMs,
      );
    const batch = batchAt(NOW_MS + 1_000);
    const cursor = new RecordCursor(limits);
    cursor.load(batch);
    expect(cursor.next()).to.equal(true);
    expect(cursor.headers()).to.deep.equal([{ key: 'trace', value: encodeUtf8('b') }]);
    expect([decodeUtf8(cursor.key()!), cursor.timestampMs]).to.deep.equal(['key', NOW_MS + 500]);
    expect(cursor.batch()).to.include(producer);
    // Retention must not delete them at once after an outage.
    expect(readBatchHeader(batchAt(NOW_MS + 80_000)).maxTimestamp).to.equal(NOW_MS + 80_000);
  });

  it('can have up to 8 MiB each, also if they are compressed @extended', () => {
    const stage = (valueBytes: number): string => {
      const bytes = batchOf([{ text: 'a' }, { text: 'x'.repeat(valueBytes), delayMs: 5 }], {
        compression: 'gzip',
      });
      const staged = stageScheduledRecords([{ bytes, mayStage: true }], NOW_MS, codecs);
      // The control batch is compressed, too.
      return staged.ok ? String(staged.batches[0]!.length < 100_000) : staged.error;
    };
    expect([stage(4_000_000), stage(4_200_000)]).to.deep.equal(['true', 'MESSAGE_TOO_LARGE']);
  });

  it('cannot be read if their batch cannot be decompressed', () => {
    const [batch] = appended(batchOf([{ text: 'a'.repeat(9_000), delayMs: 5 }], { compression: 'gzip' }));
    const low = { ...codecs, gzip: { ...gzip, decompress: () => failure('MESSAGE_TOO_LARGE') } };
    expect(readStagedRecords(batch!, low)).to.include({
      ok: false,
      error: 'MESSAGE_TOO_LARGE',
    });
  });

  for (const compression of ['none', 'gzip'] as const) {
    it(`lose only the header of their schedule if they are due (${compression})`, () => {
      const options = { compression, isTransactional: true };
      // The record has just too many bytes for a length of one byte.
      const text = 'b'.repeat(15);
      const sent = (...records: readonly Sent[]): unknown => appended(batchOf(records, options));
      expect(sent({ text: 'a' }, { text, delayMs: 0 })).to.deep.equal(sent({ text: 'a' }, { text }));
      const later = { text: 'c', delayMs: 5 };
      expect(sent({ text, delayMs: 0 }, later)).to.deep.equal(sent({ text }, later));
    });
  }

  it('lead to an error if one is invalid', () => {
    const bytes = batchOf([{ text: 'a' }, { text: 'b', delayMs: -1 }]);
    const invalid = stageScheduledRecords([{ bytes, mayStage: true }], NOW_MS, codecs);
    expect(invalid.ok ? '' : invalid.message).to.contain('record 1 of the batch: tidemark.delay.ms is "-1"');
  });
});
