import { expect } from 'chai';
import { OffsetSet } from '@tidemark/core';
import { countWorthThinning, isCausedByFullDisk, type LogConfig, type PartitionLog } from '@tidemark/log';
import { crashModes, SimPrng, type SimDisk } from '@tidemark/simulation';
import { cleanAll, openCompacted, put, recordsOf, rollOver } from './compaction-scenario.ts';
import {
  append,
  appended,
  batchOf,
  concat,
  openLog,
  openLogManager,
  readAll,
  readFrom,
  smallSegments,
  valuesOf,
} from './scenario.ts';
import { committedValues, Transactor } from './transaction-scenario.ts';

const expiring: LogConfig = { ...smallSegments, retentionBytes: 0, fileDeleteDelayMs: 0 };
const only = (...offsets: number[]): OffsetSet => OffsetSet.fromRanges(offsets.map((at) => [at, at + 1]));
const thin = (log: PartitionLog, needed: OffsetSet): Promise<number> =>
  log.thinning.run({ needed, present: OffsetSet.ALL, nowMs: 2_000, highWatermark: log.logEndOffset });

async function fill(log: PartitionLog, leaderEpoch = 1): Promise<void> {
  for (let count = 0; count < 8; count++)
    await appended(log, { text: 'finished', valueBytes: 100, leaderEpoch });
}

/** Four transactions of one producer, each across segments. Their records are at 0, 10, 20 and 30. */
async function writeTransactions(log: PartitionLog): Promise<void> {
  const producer = new Transactor(log, 1);
  for (const type of ['abort', 'commit', 'abort', 'commit'] as const) {
    producer.write(`${type} ${log.nextOffset}`);
    await fill(log);
    producer.end(type);
  }
  await log.flush();
}

describe('thinning', () => {
  it('keeps single records of a batch, and what a new replica needs of epochs and sequences', async () => {
    const log = await openLog(await openLogManager(), expiring);
    const retried = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
    await appended(log, { text: 'old', records: 3 });
    await appended(log, retried);
    await fill(log);
    await fill(log, 2);
    expect(await thin(log, only(1))).to.equal(20);

    const copy = await openLog(await openLogManager(), expiring);
    while (copy.nextOffset < log.nextOffset) {
      const read = await readFrom(log, copy.nextOffset);
      expect(
        read.ok && append(copy, concat(read.parts), { origin: 'follower', leaderEpoch: log.latestEpoch! }).ok,
      ).to.equal(true);
    }
    await copy.flush();
    expect(await valuesOf(copy)).to.deep.equal(['old']);
    expect(copy.leaderEpochs).to.deep.equal(log.leaderEpochs);
    expect(append(copy, batchOf(retried), { leaderEpoch: log.latestEpoch! })).to.include({ duplicate: true });
  });

  it('keeps the markers of the transactions that keep a record, and notes the others as purged', async () => {
    const log = await openLog(await openLogManager(), expiring);
    await writeTransactions(log);
    await thin(log, only(10, 20));
    const markers = (await readAll(log)).filter(({ isControl }) => isControl);
    expect(markers.map(({ baseOffset }) => baseOffset)).to.deep.equal([19, 29, 39]);
    expect(log.purgeOffset).to.equal(10);
    expect(await valuesOf(log)).to.deep.equal(['commit 10', 'abort 20']);
    expect(await committedValues(log)).to.deep.equal(['commit 10']);
  });

  it('loses no needed record and commits no aborted one after a crash at any step @extended', async () => {
    const world = await openLogManager();
    const log = await openLog(world, expiring);
    await writeTransactions(log);
    const prng = new SimPrng(1);
    const crashed: SimDisk[] = [];
    world.disk.observe(({ operation }, phase) => {
      if (phase === 'before' && /rename|sync/i.test(operation))
        crashed.push(world.disk.fork(crashModes[prng.below(crashModes.length)]!, prng));
    });
    await thin(log, only(0, 10, 20));
    // The second pass joins the small segments.
    await thin(log, only(10, 20));
    expect(crashed.length).to.be.above(100);
    for (const disk of crashed) {
      const reopened = await openLog(await openLogManager(disk), expiring);
      expect(reopened.lastStableOffset(reopened.logEndOffset)).to.equal(40);
      expect((await committedValues(reopened)).join())
        .to.include('commit 10')
        .and.not.include('abort');
      expect(await valuesOf(reopened)).to.include('abort 20');
    }
  });

  it('removes nothing once a pause has begun, at whichever step of the pass', async () => {
    for (let pauseAt = 1; pauseAt < 200; pauseAt += 13) {
      const world = await openLogManager();
      const log = await openLog(world, expiring);
      await writeTransactions(log);
      let steps = 0;
      let sizeInPause: Promise<number> | undefined;
      world.disk.observe((_step, phase) => {
        if (phase === 'before' && ++steps === pauseAt)
          sizeInPause = log.thinning.pausedDuring(() => Promise.resolve(log.sizeBytes));
      });
      await thin(log, only(0));
      expect(await sizeInPause).to.equal(log.sizeBytes);
    }
  });

  it('loses nothing if the disk is full at any write, and succeeds later @extended', async () => {
    for (let skip = 0; skip < 40; skip++) {
      const world = await openLogManager();
      const log = await openLog(world, expiring);
      await writeTransactions(log);
      world.disk.inject({ error: 'ENOSPC', operation: 'write', skip });
      await thin(log, only(10, 20)).catch((cause: unknown) =>
        expect(isCausedByFullDisk(cause)).to.equal(true),
      );
      expect((await committedValues(log)).join())
        .to.include('commit 10')
        .and.not.include('abort');
      world.disk.clearFaults();
      await thin(log, only(10, 20));
      expect(await valuesOf(log), `write ${skip}`).to.deep.equal(['commit 10', 'abort 20']);
    }
  });

  it('compacts behind a held value, and keeps its tombstone until the value has gone', async () => {
    const world = await openCompacted();
    const { log } = world;
    const values = async () =>
      (await recordsOf(log)).filter(({ key }) => key === 'k').map(({ value }) => value);
    for (const value of ['held', 'finished', null]) await put(log, [['k', value]]);
    for (const nowMs of [10_000, 20_000, 30_000]) {
      await rollOver(log);
      await world.logManager.checkpoint();
      await log.thinning.compact({ needed: only(0), nowMs, highWatermark: log.logEndOffset, visitedEnd: 0 });
      expect(await values()).to.deep.equal(['held', null]);
    }
    // A follower copies its log again instead of truncating below this offset.
    expect(log.firstDirtyOffset).to.be.above(2);
    await cleanAll(world, 40_000);
    expect(await values()).to.deep.equal([null]);
    await rollOver(log);
    await cleanAll(world, 50_000);
    expect(await values()).to.deep.equal([]);
  });

  it('leaves unexpired records, open transactions and compacted logs alone', async () => {
    for (const config of [
      smallSegments,
      expiring,
      { ...expiring, cleanupPolicy: 'compact,delete' } as const,
    ]) {
      const log = await openLog(await openLogManager(), config);
      if (config === expiring) new Transactor(log, 1).write('open');
      await fill(log);
      expect(await thin(log, only(0))).to.equal(0);
    }
  });

  it('rewrites neither a backlog nor what it has thinned before', () => {
    const expired = [0, 10, 20].map((baseOffset) => ({
      baseOffset,
      endOffset: baseOffset + 10,
      sizeBytes: 100,
    }));
    const count = (needed: OffsetSet, present = OffsetSet.ALL): number =>
      countWorthThinning(expired, { needed, present });
    expect(count(only(3))).to.equal(3);
    expect(count(only(3).withAllFrom(20))).to.equal(2);
    expect(count(only(3), only(3))).to.equal(0);
    expect(count(only(5).complement())).to.equal(0);
    expect(count(only(5, 15, 25).complement())).to.equal(3);
    expect(count(only(5, 6, 15, 16, 25).complement(), only(5, 15, 25).complement())).to.equal(0);
    expect(count(OffsetSet.allFrom(8))).to.equal(0);
  });
});
