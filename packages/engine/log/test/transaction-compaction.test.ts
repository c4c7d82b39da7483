import { expect } from 'chai';
import type { LogConfig, PartitionLog } from '@tidemark/log';
import { SimPrng } from '@tidemark/simulation';
import {
  ALWAYS_CHECKPOINT,
  append,
  appended,
  at,
  batchOf,
  NAME,
  openLogManager,
  openLog,
  readAll,
  smallSegments,
  type BatchOptions,
  type World,
} from './scenario.ts';
import { abortedIn, committedValues, mark, Transactor } from './transaction-scenario.ts';

const HOUR = 3_600_000;
const compacted: LogConfig = {
  ...smallSegments,
  cleanupPolicy: 'compact',
  minCleanableDirtyRatio: 0,
  deleteRetentionMs: HOUR,
  fileDeleteDelayMs: 0,
};

/**
 * Fills the active segment, so that everything before it can be cleaned, and cleans until nothing is left to
 * clean.
 */
async function clean(world: World, log: PartitionLog): Promise<void> {
  for (let index = 0; index < 12; index++)
    await appended(log, { key: 'filler', text: 'filler', valueBytes: 100 });
  await world.logManager.checkpoint();
  for (;;) {
    const report = await world.logManager.cleanNext(world.clock.wallMs(), () => log.logEndOffset);
    if (report === undefined) return;
    expect(report.type).to.equal('cleaned');
  }
}

const valuesBut = async (log: PartitionLog, ignored: string): Promise<string[]> =>
  (await committedValues(log)).filter((value) => value !== ignored);
/** The offsets of control batches. */
const markers = async (log: PartitionLog): Promise<number[]> =>
  (await readAll(log)).filter(({ isControl }) => isControl).map(({ baseOffset }) => baseOffset);

describe('compaction of transactions', () => {
  it('removes aborted values, and keeps the committed ones that they did not replace', async () => {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    producer.write('old', { key: 'a' });
    producer.end('commit');
    producer.write('aborted', { key: 'a' });
    producer.end('abort');
    producer.write('other', { key: 'b' });
    producer.end('commit');
    await clean(world, log);
    expect(await valuesBut(log, 'filler')).to.deep.equal(['old', 'other']);
    const left = (await readAll(log)).filter(
      ({ recordCount, baseOffset }) => recordCount > 0 && baseOffset === 2,
    );
    expect(left).to.deep.equal([]);
    await world.logManager.close();
  });

  it('does so if a transaction spans several segments, scans and windows of records', async () => {
    const world = await openLogManager(undefined, {
      cleaner: { dedupeBufferBytes: 4, ioBytesPerSecond: Infinity },
    });
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    const keys = Array.from({ length: 21 }, (_, index) => `k${index}`);
    for (const text of ['old', 'aborted', 'new', 'aborted']) {
      for (const key of keys) producer.write(text, { key });
      producer.end(text === 'aborted' ? 'abort' : 'commit');
    }
    await clean(world, log);
    expect(await valuesBut(log, 'filler')).to.deep.equal(keys.map(() => 'new'));
    await world.logManager.close();
  });

  it('keeps an abort marker for delete.retention.ms, and a commit marker while a record is left', async () => {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    producer.write('kept', { key: 'a' });
    producer.end('commit');
    producer.write('aborted', { key: 'b' });
    producer.end('abort');
    // The last marker of a producer stays for its epoch.
    producer.write('last', { key: 'c' });
    producer.end('commit');
    await clean(world, log);
    expect(await markers(log)).to.deep.equal([1, 3, 5]);
    expect(await abortedIn(log)).to.deep.equal(['1 2-3']);
    await clean(world, log);
    expect(await markers(log), 'not yet').to.deep.equal([1, 3, 5]);
    await world.clock.advance(HOUR + 1);
    await clean(world, log);
    expect(await markers(log)).to.deep.equal([1, 5]);
    expect(await abortedIn(log), 'with its index entry').to.deep.equal([]);
    expect(await valuesBut(log, 'filler')).to.deep.equal(['kept', 'last']);
    await world.logManager.close();
  });

  it('stops at the last stable offset', async () => {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    await appended(log, { key: 'a', text: 'one' });
    producer.write('open', { key: 'b' });
    for (const text of ['two', 'three']) await appended(log, { key: 'a', text });
    await clean(world, log);
    const left = (await readAll(log)).map(({ baseOffset }) => baseOffset);
    expect(left.slice(0, 4)).to.deep.equal([0, 1, 2, 3]);
    producer.end('commit');
    await clean(world, log);
    expect(await valuesBut(log, 'filler')).to.deep.equal(['open', 'three']);
    await world.logManager.close();
  });

  it('does not hide the next transactions of a producer, also after a crash', async () => {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    for (let index = 0; index < 8; index++) {
      producer.write(`${index}`, { key: `${index}` });
      producer.end(index % 2 === 0 ? 'abort' : 'commit');
    }
    for (let round = 0; round < 3; round++) {
      await clean(world, log);
      expect(await valuesBut(log, 'filler')).to.deep.equal(['1', '3', '5', '7']);
      await world.clock.advance(HOUR + 1);
    }
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, compacted);
    expect(await valuesBut(reopened, 'filler')).to.deep.equal(['1', '3', '5', '7']);
    expect(reopened.lastStableOffset(at(reopened.logEndOffset))).to.equal(reopened.logEndOffset);
    await again.logManager.close();
  });

  it('keeps the epoch of a producer whose records are gone', async () => {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    producer.write('aborted', { key: 'a' });
    producer.end('abort');
    for (let round = 0; round < 3; round++) {
      await clean(world, log);
      await world.clock.advance(HOUR + 1);
    }
    const [marker] = await markers(log);
    expect(marker).to.equal(1);
    const batches = await readAll(log, 1);
    expect(batches[0]).to.include({ producerEpoch: 1, isControl: true });
    await world.logManager.close();
  });
});

describe('a producer snapshot with an open transaction, whose marker was purged later', () => {
  /** The transaction begins below the log start offset, so the snapshot of the first segment has it. */
  async function purged(): Promise<{ world: World; log: PartitionLog }> {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const producer = new Transactor(log, 1);
    producer.write('deleted', { key: 'a' });
    while (log.segmentCount === 1) await appended(log, { key: 'filler', text: 'filler', valueBytes: 100 });
    const start = at(log.logEndOffset - 1);
    // Without a new epoch, the marker is not kept as the last batch of its producer.
    mark(log, { producerId: 1, producerEpoch: 0 });
    await log.flush();
    await log.deleteRecordsBefore(start);
    for (let round = 0; round < 3; round++) {
      await clean(world, log);
      await world.clock.advance(HOUR + 1);
    }
    expect(await markers(log)).to.deep.equal([]);
    return { world, log };
  }

  const unstableOffsets = (log: PartitionLog): number =>
    log.logEndOffset - log.lastStableOffset(log.logEndOffset);

  it('does not reopen the transaction if the recovery point is lost', async () => {
    const { world, log } = await purged();
    new Transactor(log, 2).write('open', { key: 'b' });
    await world.logManager.close();
    await world.disk.removeFile('data/recovery-point-offset-checkpoint');
    const again = await openLogManager(world.disk);
    expect(unstableOffsets(await openLog(again, compacted)), 'only the open transaction').to.equal(1);
    await again.logManager.close();
  });

  it('does not reopen the transaction in a truncation', async () => {
    const { world, log } = await purged();
    for (const { name } of await world.disk.list(`data/${NAME}`)) {
      const isLater = name.endsWith('.snapshot') && Number.parseInt(name) > log.logStartOffset;
      if (isLater) await world.disk.removeFile(`data/${NAME}/${name}`);
    }
    await log.truncateTo(at(log.logEndOffset - 1));
    expect(unstableOffsets(log)).to.equal(0);
    await world.logManager.close();
  });
});

describe('a replica that has copied a gap, but not the marker after it', () => {
  it('keeps the transaction open after a restart', async () => {
    const world = await openLogManager();
    const log = await openLog(world, compacted);
    const stamp = { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true };
    for (const options of [{ baseOffset: 0, ...stamp }, { baseOffset: 5 }])
      append(log, batchOf({ key: 'a', leaderEpoch: 1, ...options }), { origin: 'follower' });
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, compacted);
    expect([reopened.lastStableOffset(reopened.logEndOffset), reopened.logEndOffset]).to.deep.equal([0, 6]);
    await again.logManager.close();
  });

  for (const damagedOffset of [1, 2]) {
    const where = damagedOffset === 1 ? 'its own batch' : 'a later batch';
    it(`opens the log and keeps the transaction open if the header of ${where} is damaged`, async () => {
      const world = await openLogManager(undefined, ALWAYS_CHECKPOINT);
      const log = await openLog(world, { ...compacted, segmentBytes: 1 << 20 });
      const follow = (options: BatchOptions): unknown =>
        append(log, batchOf({ key: 'a', leaderEpoch: 1, ...options }), { origin: 'follower' });
      const stamp = { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true };
      for (let baseOffset = 0; baseOffset < 20; baseOffset++)
        follow({ baseOffset, ...(baseOffset === 1 && stamp) });
      await log.flush();
      await world.logManager.checkpoint();
      follow({ baseOffset: 25 });
      await log.flush();
      const disk = world.disk.crash('all', new SimPrng(1));
      const file = await disk.open(`data/${NAME}/${'0'.repeat(20)}.log`, 'write');
      const magicAt = damagedOffset * batchOf({ key: 'a' }).length + 16;
      await file.write([Uint8Array.of(9)], magicAt);
      await file.close();
      const again = await openLogManager(disk);
      const reopened = await openLog(again, compacted);
      expect([reopened.lastStableOffset(reopened.logEndOffset), reopened.logEndOffset]).to.deep.equal([
        1, 26,
      ]);
      await again.logManager.close();
    });
  }
});
