// Deleting records on a full disk must not lose their producers, or a retry after a crash would be stored
// again.

import { expect } from 'chai';
import { SimDisk, SimPrng } from '@tidemark/simulation';
import { append, appended, at, batchOf, openLogManager, openLog, smallSegments } from './scenario.ts';

const PRODUCERS = [1, 2, 3, 4];
const LATER_MS = 1e13;
const config = { ...smallSegments, retentionMs: 1_000 };
const batchOptions = (producerId: number) => ({
  producerId,
  producerEpoch: 0,
  baseSequence: 0,
  valueBytes: 600,
});

/** A log with one segment for each producer, which has lost the snapshots at `lost`, on a full disk. */
async function fullLog(reserveBytes: number, lost: readonly number[]) {
  const world = await openLogManager(undefined, { reserveBytes });
  const log = await openLog(world, config);
  for (const producerId of PRODUCERS) await appended(log, batchOptions(producerId));
  await log.flush();
  await world.logManager.runRetention(0);
  for (const path of world.disk.contents().keys()) {
    if (lost.some((offset) => path.endsWith(`0${offset}.snapshot`))) world.disk.damage(path, 'missing');
  }
  world.disk.capacityBytes = world.disk.usedBytes;
  return { world, log };
}

/** Crashes at every step of `work`, and retries the batch of every producer. */
async function expectNoDuplicates(disk: SimDisk, work: () => Promise<unknown>): Promise<void> {
  const survivors: SimDisk[] = [];
  const crash = (): void => {
    for (const mode of ['nothing', 'all'] as const) survivors.push(disk.fork(mode, new SimPrng(1)));
  };
  const stop = disk.observe((_, phase) => (phase === 'before' ? crash() : undefined));
  await work();
  stop();
  crash();
  for (const survivor of survivors) {
    survivor.capacityBytes = Infinity;
    const log = await openLog(await openLogManager(survivor), config);
    for (const producerId of PRODUCERS)
      expect(append(log, batchOf(batchOptions(producerId))), `producer ${producerId}`).to.include({
        duplicate: true,
      });
  }
}

describe('deleting records on a full disk', () => {
  for (const lost of [[], [1, 2, 3]]) {
    it(`saves the producers in the reserve before retention, with ${lost.length} snapshots lost`, async () => {
      const { world, log } = await fullLog(32 * 1024, lost);
      await expectNoDuplicates(world.disk, () => world.logManager.runRetention(LATER_MS));
      expect([log.logStartOffset, log.sizeBytes]).to.deep.equal([4, 0]);
    });
  }

  it('keeps the segments whose producers cannot be saved, until the others have made room @extended', async () => {
    const { world, log } = await fullLog(0, []);
    await expectNoDuplicates(world.disk, () => world.logManager.runRetention(LATER_MS));
    expect(log.logStartOffset).to.equal(3);
    await world.clock.advance(config.fileDeleteDelayMs);
    await expectNoDuplicates(world.disk, () => world.logManager.runRetention(LATER_MS));
    expect(log.logStartOffset).to.equal(4);
  });

  it('rejects DeleteRecords without a change if the producers cannot be saved', async () => {
    const { log } = await fullLog(0, []);
    const error = await log.deleteRecordsBefore(at(4)).catch((cause: unknown) => cause);
    expect(error).to.include({ error: 'KAFKA_STORAGE_ERROR' });
    expect(log.logStartOffset).to.equal(0);
  });

  it('lets no append take the last part of the reserve, and refills it before it reports free space', async () => {
    const { world, log } = await fullLog(32 * 1024, []);
    const reserved = (): number | undefined => world.disk.contents().get('data/.reserve')?.length;
    world.disk.capacityBytes -= 16 * 1024;
    const admitted: boolean[] = [];
    const stop = world.disk.observe(() => {
      if (reserved()! < 16 * 1024) admitted.push(append(log, batchOf()).ok);
    });
    await world.logManager.runRetention(LATER_MS);
    stop();
    expect([...new Set(admitted)]).to.deep.equal([false]);
    expect(reserved()).to.be.below(32 * 1024);
    world.disk.capacityBytes = Infinity;
    await world.logManager.checkSpace();
    expect([world.logManager.space.level, reserved()]).to.deep.equal(['free', 32 * 1024]);
  });
});

describe('a log folder that cannot be locked because the disk is full', () => {
  it('frees a part of its reserve, and keeps the last space for the urgent log', async () => {
    const disk = new SimDisk();
    const options = { reserveBytes: 1024 * 1024, urgentPartition: 'urgent-0' };
    await (await openLogManager(disk, options)).logManager.close();
    disk.capacityBytes = disk.usedBytes - 420 * 1024;
    disk.inject({ operation: 'lock', error: 'ENOSPC' });
    const world = await openLogManager(disk, options);
    const [urgent, other] = [await openLog(world, config, 'urgent-0'), await openLog(world, config)];
    expect(disk.contents().get('data/.reserve')).to.have.length(512 * 1024);
    await appended(urgent, batchOptions(1));
    expect(append(other, batchOf()).ok).to.equal(false);
    disk.capacityBytes = Infinity;
    await world.logManager.checkSpace();
    expect(append(other, batchOf()).ok).to.equal(true);
  });
});
