// Another program removes the files of an open log.

import { expect } from 'chai';
import { append, appended, batchOf, NAME, openLogManager, openLog } from './scenario.ts';

describe('a log whose active segment is removed', () => {
  it('stops accepting appends when its high watermark is saved', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const save = (): Promise<void> =>
      world.logManager.saveHighWatermarks(new Map([[NAME, log.logEndOffset]]));
    await save();
    await appended(log);
    await save();
    expect(world.offline).to.be.empty;
    await world.disk.removeFile(`data/${NAME}/${'0'.repeat(20)}.log`);
    await appended(log);
    await save();
    expect(world.logManager.offline?.message).to.contain('removed file');
    expect(append(log, batchOf())).to.include({ ok: false, error: 'KAFKA_STORAGE_ERROR' });
  });

  for (const isIdle of [false, true]) {
    it(`is found among many logs ${isIdle ? 'in turn, if it is idle' : 'at once, if it gets records'}`, async () => {
      const world = await openLogManager();
      const names = Array.from({ length: 150 }, (_, at) => `orders-${at}`);
      const logs = await Promise.all(names.map((name) => openLog(world, undefined, name)));
      const save = (): Promise<void> =>
        world.logManager.saveHighWatermarks(new Map(logs.map((log) => [log.name, log.logEndOffset])));
      await appended(logs[149]!);
      await save();
      await save();
      await world.disk.removeFile(`data/orders-149/${'0'.repeat(20)}.log`);
      if (!isIdle) await appended(logs[149]!);
      await save();
      expect(world.offline).to.have.length(isIdle ? 0 : 1);
      await save();
      expect(world.offline).to.have.length(1);
    });
  }
});
