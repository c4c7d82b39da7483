import { expect } from 'chai';
import { NO_LIMIT } from '@tidemark/config';
import type { LogConfig } from '@tidemark/log';
import { SimPrng, type SimDisk } from '@tidemark/simulation';
import {
  append,
  appended,
  at,
  batchOf,
  NAME,
  openLogManager,
  openLog,
  readFrom,
  smallSegments,
  valuesOf,
  type World,
} from './scenario.ts';

const SIZE = batchOf({ text: '0' }).length;
/** Four batches per segment. */
const config: LogConfig = { ...smallSegments, segmentBytes: 4 * SIZE, retentionMs: NO_LIMIT };

const files = (disk: SimDisk, ending: string): string[] =>
  [...disk.contents().keys()].filter((path) => path.startsWith(`data/${NAME}/`) && path.endsWith(ending));

async function filled(
  log: Awaited<ReturnType<typeof openLog>>,
  batches: number,
  firstMs = 1000,
): Promise<void> {
  for (let batch = 0; batch < batches; batch++) {
    await appended(log, { text: String(batch), timestampMs: firstMs + batch });
  }
  await log.flush();
}

async function rest(world: World): Promise<void> {
  await world.clock.runUntilIdle();
  await new Promise((resolve) => setImmediate(resolve));
}

describe('retention', () => {
  it('removes whole segments while at least retention.bytes remain', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionBytes: 9 * SIZE });
    await filled(log, 18);
    // 18 batches in segments of four: 10 remain without the first two segments, and 6 would remain without
    // three.
    expect(await log.runRetention(0, log.logEndOffset)).to.equal(2);
    expect(log.logStartOffset).to.equal(8);
    expect(log.sizeBytes).to.equal(10 * SIZE);
    expect(await readFrom(log, 7)).to.include({ ok: false, error: 'OFFSET_OUT_OF_RANGE' });
    expect((await valuesOf(log))[0]).to.equal('8');
    await world.logManager.close();
  });

  it('uses the largest timestamp of a segment', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    await filled(log, 10, 1000);
    expect(await log.runRetention(1103, log.logEndOffset), 'the first segment ends at 1003').to.equal(0);
    expect(await log.runRetention(1104, log.logEndOffset)).to.equal(1);
    expect(await log.runRetention(1107, log.logEndOffset)).to.equal(0);
    expect(await log.runRetention(1108, log.logEndOffset)).to.equal(1);
    expect(log.logStartOffset).to.equal(8);
    await world.logManager.close();
  });

  it('rolls an expired active segment and removes it', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    await filled(log, 10, 1000);
    expect(await log.runRetention(9999, log.logEndOffset)).to.equal(3);
    expect([log.logStartOffset, log.logEndOffset, log.sizeBytes]).to.deep.equal([10, 10, 0]);
    await appended(log, { text: 'next' });
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, config);
    expect(reopened.logStartOffset).to.equal(10);
    expect(await valuesOf(reopened)).to.deep.equal(['next']);
    await again.logManager.close();
  });

  it('keeps records above the high watermark', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    await filled(log, 10, 1000);
    expect(await log.runRetention(9999, at(7))).to.equal(1);
    expect(log.logStartOffset).to.equal(4);
    await world.logManager.close();
  });

  it('removes nothing without a limit', async () => {
    const world = await openLogManager();
    const log = await openLog(world, config);
    for (const timestampMs of [-1, 0, 1, -1, 2, 3]) await appended(log, { timestampMs });
    expect(await log.runRetention(1e15, log.logEndOffset)).to.equal(0);
    await world.logManager.close();
  });

  it('removes records without a timestamp retention.ms after they were written, even after a restart', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    const writtenMs = world.clock.wallMs();
    for (let batch = 0; batch < 6; batch++) await appended(log, { timestampMs: -1 });
    await filled(log, 6, writtenMs - 50);
    expect(await log.runRetention(writtenMs + 100, log.logEndOffset)).to.equal(0);
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, { ...config, retentionMs: 100 });
    expect(await reopened.runRetention(writtenMs + 100, reopened.logEndOffset)).to.equal(0);
    expect(await reopened.runRetention(writtenMs + 101, reopened.logEndOffset)).to.equal(3);
    expect([reopened.logStartOffset, reopened.sizeBytes]).to.deep.equal([12, 0]);
    await again.logManager.close();
  });

  it('keeps a recent record without a timestamp in a segment of old records, even after a restart', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    const writtenMs = world.clock.wallMs();
    // The first segment contains only old timestamps, the second one also a record without a timestamp.
    for (const timestampMs of [1, 2, 3, 4, 5, -1, 6, 7, 8]) await appended(log, { timestampMs });
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, { ...config, retentionMs: 100 });
    expect(await reopened.runRetention(writtenMs + 10, reopened.logEndOffset)).to.equal(1);
    expect(reopened.logStartOffset).to.equal(4);
    expect(await reopened.runRetention(writtenMs + 101, reopened.logEndOffset)).to.equal(2);
    await again.logManager.close();
  });

  it('is not delayed by a wall clock that was ahead when the records were written', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    const nowMs = world.clock.wallMs();
    world.clock.jumpWall(3_600_000);
    for (let batch = 0; batch < 6; batch++) await appended(log, { timestampMs: -1 });
    expect(await log.runRetention(nowMs, log.logEndOffset)).to.equal(0);
    expect(await log.runRetention(nowMs + 101, log.logEndOffset)).to.equal(2);
    await world.logManager.close();
  });

  it('ignores the timestamps of records that DeleteRecords has removed', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionMs: 100 });
    for (const timestampMs of [9_000, 1_000, 1_001, 1_002, 1_003]) await appended(log, { timestampMs });
    await log.deleteRecordsBefore(at(1));
    expect(await log.runRetention(1_102, log.logEndOffset)).to.equal(0);
    expect(await log.runRetention(1_103, log.logEndOffset)).to.equal(1);
    await world.logManager.close();
  });

  it('renames files and removes them after file.delete.delay.ms', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionBytes: 0, fileDeleteDelayMs: 500 });
    await filled(log, 10);
    await log.checkpoint();
    const reading = readFrom(log, 1);
    await log.runRetention(0, log.logEndOffset);
    expect(await reading, 'removed during the read').to.include({
      ok: false,
      error: 'OFFSET_OUT_OF_RANGE',
    });
    expect(files(world.disk, '.log.deleted')).to.have.length(3);
    expect(files(world.disk, '.timeindex.deleted')).to.have.length(3);
    await world.clock.advance(499);
    expect(files(world.disk, '.deleted').length).to.be.greaterThan(0);
    await world.clock.advance(1);
    await rest(world);
    expect(files(world.disk, '.deleted')).to.deep.equal([]);
    await world.logManager.close();
  });

  it('is completed at the next start if the process stops before the delay ends', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...config, retentionBytes: 5 * SIZE });
    await filled(log, 10);
    await log.runRetention(0, log.logEndOffset);
    expect(files(world.disk, '.deleted').length).to.be.greaterThan(0);
    const again = await openLogManager(world.disk.crash('all', new SimPrng(1)));
    const reopened = await openLog(again, config);
    expect(files(again.disk, '.deleted')).to.deep.equal([]);
    expect(reopened.logStartOffset).to.equal(4);
    await again.logManager.close();
  });
});

describe('deleting records (KIP-107)', () => {
  it('advances the log start offset permanently and removes the segments below it', async () => {
    const world = await openLogManager();
    const log = await openLog(world, config);
    await filled(log, 20);
    expect(await log.deleteRecordsBefore(at(10))).to.deep.equal({ ok: true, logStartOffset: 10 });
    expect(log.segmentCount).to.equal(3);
    expect(await readFrom(log, 9)).to.include({ ok: false, error: 'OFFSET_OUT_OF_RANGE' });
    expect((await valuesOf(log))[0]).to.equal('10');
    expect(await log.deleteRecordsBefore(at(3)), 'it never moves back').to.deep.equal({
      ok: true,
      logStartOffset: 10,
    });
    expect(await log.deleteRecordsBefore(at(21))).to.include({ ok: false, error: 'OFFSET_OUT_OF_RANGE' });
    const again = await openLogManager(world.disk.crash('nothing', new SimPrng(1)));
    const reopened = await openLog(again, config);
    expect(reopened.logStartOffset).to.equal(10);
    expect((await valuesOf(reopened))[0]).to.equal('10');
    await again.logManager.close();
  });

  it('frees the memory of deleted records and keeps the others readable', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world, config);
    await filled(log, 10);
    const before = world.logManager.tailBytes;
    await log.deleteRecordsBefore(at(5));
    expect(world.logManager.tailBytes).to.equal(before / 2);
    expect(await valuesOf(log)).to.deep.equal(['5', '6', '7', '8', '9']);
    await world.logManager.close();
  });

  it('can leave an empty log, which continues at its end offset', async () => {
    const world = await openLogManager();
    const log = await openLog(world, config);
    await filled(log, 10);
    await log.deleteRecordsBefore(at(10));
    expect(await valuesOf(log)).to.deep.equal([]);
    expect(append(log, batchOf())).to.include({ ok: true, baseOffset: 10 });
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, config);
    expect([reopened.logStartOffset, reopened.logEndOffset]).to.deep.equal([10, 11]);
    await again.logManager.close();
  });
});
