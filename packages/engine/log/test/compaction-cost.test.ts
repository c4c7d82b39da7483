// What a cleaning reads, writes and allocates, and how it copes with more keys and records than fit in
// memory.
import { expect } from 'chai';
import { OffsetSet, type DiskFile } from '@tidemark/core';
import type { LogConfig } from '@tidemark/log';
import { batchHasDeleteHorizon } from '@tidemark/record';
import { SimPrng } from '@tidemark/simulation';
import { cleanAll, keyedBatch, openCompacted, put, recordsOf, type Keyed } from './compaction-scenario.ts';
import { append, NAME, readAll } from './scenario.ts';

const VALUE = 'x'.repeat(20);
const SPILL = `data/${NAME}/key-hashes.tmp`;
const range = (count: number, from = 0): number[] => Array.from({ length: count }, (_, at) => from + at);
/** Each key is replaced by the next record, so every segment changes. */
const twice = (count: number): number[] => range(count).flatMap((key) => [key, key]);

async function openTable(
  dedupeBufferBytes: number,
  config: Partial<LogConfig> = {},
  ioBytesPerSecond = Infinity,
) {
  const cleaner = { dedupeBufferBytes, ioBytesPerSecond };
  const world = await openCompacted(undefined, { segmentBytes: 16_000, ...config }, { cleaner });
  const { log, disk, clock, logManager } = world;
  const io = { read: 0, written: 0 };
  disk.observe(({ operation, path, bytes }, phase) => {
    if (phase !== 'before' || !(path === SPILL || /\.log(\.cleaned)?$/.test(path))) return;
    if (operation === 'read') io.read += bytes;
    if (operation === 'write') io.written += bytes;
  });
  /** Appends the keys, and makes all of them cleanable. */
  const write = async (keys: readonly number[], value: string | null = VALUE): Promise<void> => {
    for (let at = 0; at < keys.length; at += 25)
      await put(
        log,
        keys.slice(at, at + 25).map((key): Keyed => [String(key), value]),
      );
    // This closes the active segment because of its age.
    await log.cleanablePart(2 ** 50, log.logEndOffset);
    await logManager.checkpoint();
  };
  const clean = async () => {
    Object.assign(io, { read: 0, written: 0 });
    const report = await clock.settle(logManager.cleanNext(10_000));
    if (report?.type !== 'cleaned') throw new Error(`The cleaning ended with ${JSON.stringify(report)}.`);
    return { ...report, ...io };
  };
  const keys = async (): Promise<number[]> => (await recordsOf(log)).map(({ key }) => Number(key));
  return { ...world, write, clean, keys };
}

describe('the cost of a cleaning', () => {
  // The table holds about 2,300 keys. The log is read to count, to hash and to rewrite its records, and in
  // part by the scan that finds the table too small.
  for (const [count, tag] of [
    [2_500, ''],
    [25_000, ' @extended'],
  ] as const) {
    it(`is fewer than five reads of a log with ${count} keys, and one write of what remains${tag}`, async () => {
      const table = await openTable(65_536);
      await table.write(twice(count), VALUE.repeat(2));
      const { read, written, bytesBefore, bytesAfter, scans, spilledBytes, memoryBytes } =
        await table.clean();
      expect(await table.keys()).to.deep.equal(range(count));
      expect(read / bytesBefore).to.be.below(4.5);
      expect(scans).to.equal(2);
      expect(spilledBytes).to.be.within(1, 20 * 2 * count);
      expect(written).to.equal(bytesAfter + spilledBytes);
      expect(memoryBytes).to.be.at.most(65_536);
    });
  }

  it('is one scan and no spill for many records of few keys', async () => {
    const table = await openTable(16_384);
    await table.write(range(3_000).map((at) => at % 500));
    expect(await table.clean()).to.include({ scans: 1, spilledBytes: 0 });
  });

  it('is one scan for few dirty keys, and a write of only the segment that changes', async () => {
    const table = await openTable(16_384);
    await table.write(range(3_000));
    const first = await table.clean();
    expect(first.written).to.equal(first.spilledBytes);
    await table.write([1_400]);
    const { scans, spilledBytes, written, memoryBytes } = await table.clean();
    expect(await table.keys()).to.deep.equal([...range(1_400), ...range(1_599, 1_401), 1_400]);
    expect(scans).to.equal(1);
    expect(spilledBytes).to.equal(0);
    expect(written, 'that segment, and the merged end of the log').to.be.within(15_000, 32_000);
    expect(memoryBytes).to.be.below(500);
  });

  it('does not include copying a large segment to merge small ones', async () => {
    const table = await openTable(16_384, { segmentBytes: 1 << 20 });
    await table.write(range(30), 'x'.repeat(10_000));
    for (const key of range(5, 30)) {
      await table.write([key]);
      expect((await table.clean()).written).to.be.below(1_000);
      expect(table.log.segmentCount).to.equal(3);
    }
  });

  it('does not depend on the distance between offsets', async () => {
    const table = await openTable(1 << 27);
    for (const offset of [0, 2 ** 30, 2 ** 40]) {
      const bytes = keyedBatch([['1', VALUE]]);
      new DataView(bytes.buffer).setBigInt64(0, BigInt(offset));
      new DataView(bytes.buffer).setInt32(12, 1);
      expect(append(table.log, bytes, { origin: 'follower' })).to.include({ ok: true });
    }
    await table.write([2]);
    expect((await table.clean()).memoryBytes).to.be.below(200);
    expect(await table.keys()).to.deep.equal([1, 2]);
  });
});

describe('a cleaning that spills hashes', () => {
  const KEYS = 1_000;

  /** `onRead` is called once, when the spill is complete and its first block is read. */
  async function spilling(onRead = (): void => undefined, ioBytesPerSecond = Infinity) {
    const table = await openTable(8_192, { segmentBytes: 4_000 }, ioBytesPerSecond);
    await table.write(twice(KEYS));
    const stop = table.disk.observe(({ operation, path }) => {
      if (operation !== 'read' || path !== SPILL) return;
      stop();
      queueMicrotask(onRead);
    });
    return table;
  }

  it('removes replaced records of the clean part, too', async () => {
    const table = await spilling();
    await table.clean();
    await table.write(range(KEYS, 500));
    expect((await table.clean()).spilledBytes).to.be.above(20 * KEYS);
    expect(await table.keys()).to.deep.equal(range(KEYS + 500));
    expect(await table.disk.stat(SPILL)).to.equal(undefined);
    expect(table.warnings).to.deep.equal([]);
  });

  it('keeps the file at about half the size of a log of tiny records', async () => {
    const table = await openTable(8_192);
    await table.write(twice(KEYS), '');
    let mostBytes = 0;
    table.disk.observe(({ path }) => {
      if (path === SPILL)
        mostBytes = Math.max(mostBytes, table.disk.fileSizes(`data/${NAME}`, '.tmp').writtenBytes);
    });
    const { bytesBefore } = await table.clean();
    expect(mostBytes / bytesBefore).to.be.within(0.1, 0.55);
    expect(await table.keys()).to.deep.equal(range(KEYS));
  });

  for (const [operation, skip] of [
    ['open', 0],
    ['write', 0],
    ['write', 50],
  ] as const) {
    it(`completes if the disk is full from ${operation} ${skip + 1} of the file on`, async () => {
      const table = await spilling();
      table.disk.inject({
        operation,
        skip,
        path: (path) => path === SPILL,
        error: 'ENOSPC',
        times: Infinity,
      });
      await table.clean();
      expect(await table.keys()).to.deep.equal(range(KEYS));
      expect(table.warnings).to.have.length.within(1, 2);
      expect(table.offline).to.deep.equal([]);
      expect(await table.disk.stat(SPILL)).to.equal(undefined);
    });
  }

  const damages: Record<string, (file: DiskFile, bytes: Uint8Array) => Promise<unknown>> = {
    'is cut short': (file, bytes) => file.truncate(bytes.length / 2),
    'has entries in the wrong place': (file, bytes) => file.write([bytes], 20),
    'names the live records instead of the replaced ones': (file, bytes) =>
      file.write([bytes.map((byte, at) => (at % 20 === 16 ? byte ^ 1 : byte))], 0),
  };
  for (const [name, damage] of Object.entries(damages)) {
    it(`keeps exactly the last records if the file ${name}`, async () => {
      const table = await spilling((): void => void damage(file, table.disk.contents().get(SPILL)!));
      const file = await table.disk.open(SPILL, 'create');
      await table.clean();
      expect((await recordsOf(table.log)).map(({ offset }) => offset)).to.deep.equal(
        range(KEYS).map((key) => 2 * key + 1),
      );
      expect(table.warnings.join()).to.include('is damaged');
    });
  }

  it('leaves no file after a crash and a restart', async () => {
    const table = await spilling((): void => table.disk.kill());
    await Promise.allSettled([table.clean()]);
    const crashed = table.disk.passOn();
    expect(await crashed.stat(SPILL)).not.to.equal(undefined);
    await openCompacted(crashed);
    expect(await crashed.stat(SPILL)).to.equal(undefined);
  });

  for (const event of ['truncated', 'deleted']) {
    it(`stops and leaves no file if the log is ${event}`, async () => {
      let ending: Promise<unknown> | undefined;
      const { log, logManager, disk, offline } = await spilling((): void => {
        ending = event === 'deleted' ? logManager.deletePartition(NAME) : log.truncateTo(log.logStartOffset);
      });
      expect(await logManager.cleanNext(10_000)).to.include({ type: 'interrupted' });
      await ending;
      expect([...disk.contents().keys()].join()).not.to.include('key-hashes');
      expect(offline).to.deep.equal([]);
    });
  }

  it('counts the file towards log.cleaner.io.max.bytes.per.second', async () => {
    const table = await spilling(undefined, 5_000);
    const startedMs = table.clock.monotonicMs();
    const { read, spilledBytes } = await table.clean();
    expect(table.clock.monotonicMs() - startedMs).to.be.at.least((read + spilledBytes) / 5 - 1_000);
  });
});

describe('a cleaning with little memory', () => {
  it('keeps exactly the last records if a segment has more records than there are bits @extended', async () => {
    const table = await openTable(320, { segmentBytes: 64_000 });
    const prng = new SimPrng(1);
    const written = range(4_000).map(() => prng.below(2_500));
    await table.write(written);
    while (table.log.firstDirtyOffset < written.length) {
      const report = await table.clean();
      expect(report.memoryBytes).to.be.at.most(320);
      expect(report.written).to.be.at.most(report.bytesAfter + report.spilledBytes);
    }
    expect(await table.keys()).to.deep.equal(written.filter((key, at) => written.lastIndexOf(key) === at));
  });

  it('removes the replaced records of a key that is larger than its memory', async () => {
    const table = await openTable(100);
    for (const value of ['1', '2']) await put(table.log, [['k'.repeat(1_000), value]]);
    await table.write([]);
    await table.clean();
    expect((await recordsOf(table.log)).map(({ value }) => value)).to.deep.equal(['2']);
  });

  it('does not count its own duration towards delete.retention.ms', async () => {
    const table = await openTable(200, {}, 1_000);
    await table.write(range(100));
    await table.write([0], null);
    const startedMs = table.clock.monotonicMs();
    await table.clean();
    const tookMs = table.clock.monotonicMs() - startedMs;
    expect(tookMs).to.be.above(20_000);
    expect((await readAll(table.log)).find(batchHasDeleteHorizon)!.baseTimestamp).to.be.above(
      10_000 + tookMs,
    );
  });

  it('leaves no replaced record behind if it was unwanted for only a moment @extended', async () => {
    for (let moment = 0; ; moment++) {
      const table = await openTable(400, { segmentBytes: 1_000 });
      const { log } = table;
      await table.write([...range(30), ...range(10, 20)]);
      const needed = OffsetSet.fromRanges([[38, 39]]);
      let checks = 0;
      await log.thinning.compact(
        { needed, nowMs: 10_000, highWatermark: log.logEndOffset, visitedEnd: 0 },
        () => checks++ !== moment,
      );
      await cleanAll(table);
      expect(await table.keys(), `check ${moment}`).to.deep.equal(range(30));
      if (checks <= moment) return;
    }
  });

  it('takes fewer records after an interruption, until it completes between two of them', async () => {
    const table = await openTable(400);
    const { log, disk, logManager } = table;
    await table.write(twice(400));
    const end = log.logEndOffset;
    let reads = 0;
    disk.observe(({ operation }, phase) => {
      if (operation === 'read' && phase === 'after' && ++reads === 20) void log.truncateTo(end);
    });
    const types = [];
    for (; types.length < 8; reads = 0) {
      await put(log, [['uncommitted', VALUE]]);
      types.push((await logManager.cleanNext(10_000))?.type);
      await logManager.checkpoint();
    }
    expect(types[0]).to.equal('interrupted');
    expect(types).to.include('cleaned');
  });
});
