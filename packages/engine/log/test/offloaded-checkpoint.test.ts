// A log that forgets its offloaded offset looks complete although records are only in the object store.

import { expect } from 'chai';
import { SimPrng, type SimDisk } from '@tidemark/simulation';
import { replaceFile } from '../src/disk/atomic-file.ts';
import { openLog, openLogManager } from './scenario.ts';

const FILE = 'offloaded-offset-checkpoint';
const COPY = `${FILE}.copy`;
const losses = {
  damaged: (disk: SimDisk, name: string) => replaceFile(disk, 'data', name, Buffer.from('x')),
  missing: (disk: SimDisk, name: string) => disk.removeFile(`data/${name}`),
};

async function offloadedAndCrashed(): Promise<SimDisk> {
  const world = await openLogManager();
  await (await openLog(world)).thinning.raiseOffloadedEnd(7);
  return world.disk.crash('nothing', new SimPrng(1));
}

describe('the offloaded offset of a log', () => {
  for (const [state, lose] of Object.entries(losses)) {
    it(`survives if one file after the other is ${state}`, async () => {
      const disk = await offloadedAndCrashed();
      for (const name of [FILE, COPY, FILE]) {
        await lose(disk, name);
        const world = await openLogManager(disk);
        expect((await openLog(world)).thinning.offloadedEnd, name).to.equal(7);
        await world.logManager.close();
      }
    });

    it(`prevents the start if its file is damaged and the copy is ${state}`, async () => {
      const disk = await offloadedAndCrashed();
      await losses.damaged(disk, FILE);
      await lose(disk, COPY);
      expect(await openLogManager(disk).then(() => 'started', String)).to.contain(`Neither ${FILE}`);
    });
  }

  it('does not return from the copy after it was cleared', async () => {
    const world = await openLogManager(await offloadedAndCrashed());
    (await openLog(world)).thinning.clearOffloadedEnd();
    await world.logManager.close();
    expect((await openLog(await openLogManager(world.disk))).thinning.offloadedEnd).to.equal(0);
  });
});
