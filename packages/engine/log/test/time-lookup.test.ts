import { expect } from 'chai';
import fc from 'fast-check';
import { BatchBuilder, rewriteMaxTimestamp, validateBatches } from '@tidemark/record';
import { SimPrng, type SimDisk } from '@tidemark/simulation';
import { cleanAll, openCompacted, put, rollOver } from './compaction-scenario.ts';
import {
  append,
  appended,
  at,
  NO_CODECS,
  epoch,
  openLogManager,
  openLog,
  readAll,
  smallSegments,
  type World,
} from './scenario.ts';

interface Timed {
  readonly offset: number;
  readonly timestampMs: number;
}

/** Appends one batch per array with one record per timestamp. */
async function timed(
  batches: readonly (readonly number[])[],
  tailBytes: number,
): Promise<{ world: World; log: Awaited<ReturnType<typeof openLog>>; records: Timed[] }> {
  const world = await openLogManager(undefined, { tailBytes, codecs: NO_CODECS });
  const log = await openLog(world, smallSegments);
  const records: Timed[] = [];
  for (const timestamps of batches) {
    const builder = new BatchBuilder({ capacityBytes: 1000 });
    for (const timestampMs of timestamps) {
      builder.append(timestampMs, null, null);
      records.push({ offset: records.length, timestampMs });
    }
    append(log, new Uint8Array(builder.build()));
  }
  await log.flush();
  return { world, log, records };
}

const times = fc.array(fc.array(fc.integer({ min: 0, max: 300 }), { minLength: 1, maxLength: 4 }), {
  maxLength: 60,
});

describe('lookup by timestamp', () => {
  it('finds the first record at or after a timestamp and below the limit, like a scan', async () => {
    await fc.assert(
      fc.asyncProperty(
        times,
        fc.nat(320),
        fc.nat(200),
        fc.nat(60),
        async (batches, timestampMs, upTo, start) => {
          const { world, log, records } = await timed(batches, 0);
          const from = Math.min(start, records.length);
          await log.deleteRecordsBefore(at(from));
          const expected = records.slice(from).find((record) => record.timestampMs >= timestampMs);
          const bounded = expected !== undefined && expected.offset < upTo ? expected : undefined;
          const found = await log.offsetForTimestamp(timestampMs, at(upTo));
          const plain = found && { offset: found.offset as number, timestampMs: found.timestampMs };
          // With a bound, a batch that ends above it is not searched, so a match may be missing.
          if (plain !== undefined || bounded === undefined) expect(plain).to.deep.equal(bounded);
          const unbounded = await log.offsetForTimestamp(timestampMs, log.logEndOffset);
          expect(
            unbounded && { offset: unbounded.offset as number, timestampMs: unbounded.timestampMs },
          ).to.deep.equal(expected);
          await world.logManager.close();
        },
      ),
      { numRuns: 60 },
    );
  });

  it('finds the first record with the largest timestamp, even after the log was reopened @extended', async () => {
    await fc.assert(
      fc.asyncProperty(
        times,
        fc.array(fc.nat(200), { minLength: 1, maxLength: 3 }),
        async (batches, starts) => {
          const { world, log, records } = await timed(batches, 0);
          let expected: Timed | undefined;
          for (const start of starts.sort((a, b) => a - b)) {
            const from = Math.min(start, records.length);
            await log.deleteRecordsBefore(at(from));
            const left = records.slice(from);
            const largest = Math.max(-1, ...left.map((record) => record.timestampMs));
            expected = left.find((record) => record.timestampMs === largest);
            const existing = await log.maxTimestamp();
            expect(existing?.offset, `from ${from} on`).to.equal(expected?.offset);
          }
          const plain = async (from: typeof log): Promise<Timed | undefined> => {
            const found = await from.maxTimestamp();
            return found && { offset: found.offset, timestampMs: found.timestampMs };
          };
          expect(await plain(log)).to.deep.equal(expected);
          await world.logManager.close();
          const again = await openLogManager(world.disk);
          expect(await plain(await openLog(again, smallSegments))).to.deep.equal(expected);
          await again.logManager.close();
        },
      ),
      { numRuns: 40 },
    );
  });

  it('finds the largest timestamp below the high watermark if there is a larger one above it', async () => {
    const { world, log } = await timed([[1], [5], [3], [9], [2]], 0);
    expect(await log.maxTimestamp(at(3))).to.include({ offset: 1, timestampMs: 5 });
    expect(await log.maxTimestamp()).to.include({ offset: 3, timestampMs: 9 });
    await world.logManager.close();
  });

  it('finds the largest timestamp after a crash in a segment that ended at the last checkpoint', async () => {
    const { world, log } = await timed([[1], [9], [3]], 0);
    await world.logManager.checkpoint();
    const { segmentCount } = log;
    // The crash comes before the index of the finished segment is written again.
    let crashed: SimDisk | undefined;
    world.disk.observe(({ path }) => {
      if (path.endsWith('index') || path.endsWith('index.tmp'))
        crashed ??= world.disk.fork('all', new SimPrng(1));
    });
    await appended(log, { timestampMs: 2, valueBytes: 900 });
    expect(log.segmentCount).to.equal(segmentCount + 1);
    await log.flush();
    await world.logManager.close();
    const again = await openLogManager(crashed);
    const found = await (await openLog(again, smallSegments)).maxTimestamp();
    expect(found).to.include({ offset: 1, timestampMs: 9 });
    await again.logManager.close();
  });

  it('finds the largest timestamp after a crash while the indexes of a compacted segment are written', async () => {
    const world = await openCompacted();
    await put(world.log, [['a', '1']], { timestampMs: 9_000 });
    await put(world.log, [['b', '1']]);
    await put(world.log, [['b', '2']]);
    await rollOver(world.log);
    await world.logManager.checkpoint();
    const crashes: SimDisk[] = [];
    world.disk.observe(({ path }) => {
      if (path.includes('index')) crashes.push(world.disk.fork('all', new SimPrng(1)));
    });
    await cleanAll(world);
    expect(crashes).to.not.have.length(0);
    for (const disk of crashes) {
      const again = await openCompacted(disk);
      expect(await again.log.maxTimestamp()).to.include({ offset: 0, timestampMs: 9_000 });
      await again.logManager.close();
    }
    await world.logManager.close();
  });

  it('returns no record below the log start offset', async () => {
    const { world, log } = await timed([[1], [2], [3], [4]], 0);
    await log.deleteRecordsBefore(at(2));
    expect(await log.offsetForTimestamp(0, log.logEndOffset)).to.deep.equal({
      offset: 2,
      timestampMs: 3,
      leaderEpoch: 1,
    });
    await world.logManager.close();
  });

  it('corrects the maximum timestamp of a batch from a client', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    const builder = new BatchBuilder({ capacityBytes: 1000 });
    for (const timestampMs of [5, 9, 7]) builder.append(timestampMs, null, null);
    const batch = new Uint8Array(builder.build());
    rewriteMaxTimestamp(batch, 0, 7);
    const checked = validateBatches(batch, {
      maxBatchBytes: 1000,
      maxInflatedBytes: 1000,
      codecs: NO_CODECS,
    });
    if (!checked.ok) throw new Error(checked.message);
    log.append(batch, checked.batches, { leaderEpoch: epoch(1), origin: 'leader' });
    await log.flush();
    const [stored] = await readAll(log);
    expect(stored).to.include({ maxTimestamp: 9 });
    expect(await log.maxTimestamp()).to.deep.include({ offset: 1, timestampMs: 9 });
    await world.logManager.close();
  });

  it("uses the broker's time for topics with LogAppendTime", async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...smallSegments, messageTimestampType: 'LogAppendTime' });
    const nowMs = world.clock.wallMs();
    const result = await appended(log, { timestampMs: 5 });
    expect(result.logAppendTimeMs).to.equal(nowMs);
    const [batch] = await readAll(log);
    expect(batch).to.include({ timestampType: 'LogAppendTime', maxTimestamp: nowMs });
    expect(await log.maxTimestamp()).to.deep.equal({ offset: 0, timestampMs: nowMs, leaderEpoch: 1 });
    await world.logManager.close();
  });
});

describe('concurrent lookups by time', () => {
  it('decode one slow batch in each turn of the event loop', async () => {
    const { world, log } = await timed([[1, 2]], 0);
    const nextTurn: (() => void)[] = [];
    let [nowMs, foundCount] = [0, 0];
    world.clock.monotonicMs = () => (nowMs += 10);
    world.clock.setTimer = (delayMs, callback) => {
      if (delayMs === 0) nextTurn.push(callback);
      return { cancel: () => undefined };
    };
    for (let count = 0; count < 3; count++)
      void log.offsetForTimestamp(2, log.logEndOffset).then(() => foundCount++);
    for (const expected of [1, 2, 3]) {
      await new Promise(setImmediate);
      expect(foundCount).to.equal(expected);
      for (const callback of nextTurn.splice(0)) callback();
    }
  });
});
