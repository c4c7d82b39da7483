// The journal on a disk that another program has filled.

import { expect } from 'chai';
import { isCausedByFullDisk } from '@tidemark/log';
import { SimClock, SimDisk, SimPrng } from '@tidemark/simulation';
import { hasJournal, logWith, openJournaled, survivors, write } from './journal-scenario.ts';
import { appended, NAME, openLog, openLogManager } from './scenario.ts';

const reserveBytes = 64 * 1024;
const journal = { capacityBytes: 256 * 1024, maxEntryBytes: 4096, fewLogs: 0, writesBeforeCreation: 0 };

/** A full disk after a power failure, with about `records` records of 3.5 kB that are only in the journal. */
async function fullDisk(records: number): Promise<SimDisk> {
  const clock = new SimClock();
  const world = await clock.settle(openLogManager(new SimDisk({ clock }), { journal, reserveBytes }));
  world.logManager.enableJournal();
  const log = await clock.settle(openLog(world));
  for (let index = 0; index < records; index++) {
    await clock.settle(appended(log, { valueBytes: 3_500 }));
    await clock.advance(100);
  }
  expect(log.syncedOffset).to.be.below(log.flushedOffset);
  // The operating system has written the reserve by now.
  await clock.settle(world.disk.open('data/.reserve', 'write').then((file) => file.sync()));
  const disk = world.disk.crash('nothing', new SimPrng(1));
  disk.capacityBytes = disk.usedBytes;
  return disk;
}

describe('a replay of the journal on a full disk', () => {
  it('uses the reserve', async () => {
    const world = await openLogManager(await fullDisk(5), { reserveBytes });
    expect((await openLog(world)).logEndOffset).to.equal(5);
  });

  it('leaves the part of the reserve that the node needs to start, and waits for more space', async () => {
    const disk = await fullDisk(25);
    const world = await openLogManager(disk, { reserveBytes });
    expect(await openLog(world).catch(isCausedByFullDisk)).to.equal(true);
    expect((await disk.stat('data/.reserve'))!.sizeBytes).to.be.at.least(reserveBytes / 2);
    disk.capacityBytes = Infinity;
    await world.logManager.checkSpace();
    expect((await openLog(world)).logEndOffset).to.equal(25);
  });
});

describe('a journal that a full disk cannot overwrite', () => {
  it('is removed with the space of the reserve', async () => {
    const world = await openJournaled(undefined, { reserveBytes });
    const log = await logWith(world, NAME, ['a']);
    const path = (each: string): boolean => each.includes('journal');
    for (const operation of ['write', 'rename', 'remove'] as const)
      world.disk.inject({ error: 'ENOSPC', operation, path });
    await write(world, log, 'b');
    expect([world.offline, hasJournal(world)]).to.deep.equal([[], false]);
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'a', 'b']);
  });
});
