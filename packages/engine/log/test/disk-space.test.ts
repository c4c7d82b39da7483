// Who may use the last space of a disk.

import { expect } from 'chai';
import { SimDisk } from '@tidemark/simulation';
import { openCompacted, put, type Keyed } from './compaction-scenario.ts';
import { append, batchOf, openLog, openLogManager } from './scenario.ts';

const KIB = 1024;
const MARGIN_BYTES = 2 ** 30;
const reserveBytes = 128 * KIB;

describe('the space of a log folder', () => {
  it('is full as soon as the appends are queued, and until there is clearly more room', async () => {
    const world = await openLogManager(undefined, { reserveBytes });
    const { disk, logManager } = world;
    const log = await openLog(world);
    const leave = async (bytes: number) => {
      disk.capacityBytes = disk.usedBytes + bytes;
      await logManager.checkSpace();
      return logManager.space.room?.freeBytes;
    };
    expect(await leave(MARGIN_BYTES + 8 * KIB)).to.equal(8 * KIB);
    append(log, batchOf({ valueBytes: 9_000 }));
    expect(logManager.space.level).to.equal('full');
    await log.flush();
    expect(await leave(1.1 * MARGIN_BYTES)).to.equal(0);
    expect(logManager.space.canCatchUp).to.equal(true);
    await leave(0.5 * MARGIN_BYTES);
    expect(logManager.space.canCatchUp).to.equal(false);
    expect(await leave(1.25 * MARGIN_BYTES)).to.be.above(0);
  });

  it('is full while writes fail for a quota that the file system does not report', async () => {
    const disk = new SimDisk();
    disk.space = () => Promise.resolve(undefined);
    const world = await openLogManager(disk, { reserveBytes });
    const log = await openLog(world);
    const write = async (): Promise<boolean> => {
      const result = append(log, batchOf({ valueBytes: 9_000 }));
      const isWritten =
        result.ok &&
        (await result.written.then(
          () => true,
          () => false,
        ));
      await world.logManager.checkSpace();
      return isWritten;
    };
    disk.capacityBytes = disk.usedBytes;
    expect([await write(), await write(), world.logManager.space.level]).to.deep.equal([false, true, 'full']);
    disk.capacityBytes = Infinity;
    expect([await write(), world.logManager.space.level]).to.deep.equal([true, 'free']);
  });

  for (const [level, freeBytes, maxBytes, outcome] of [
    ['free', MARGIN_BYTES + 24 * KIB, 24 * KIB, 'postponed'],
    ['full', 0, 24 * KIB, 'postponed'],
    ['full', 1024 * KIB, 512 * KIB, 'cleaned'],
  ] as const) {
    it(`gives compaction at most ${maxBytes} bytes if it is ${level} with ${freeBytes} bytes left`, async () => {
      const cleaner = { dedupeBufferBytes: 16 * KIB, ioBytesPerSecond: Infinity };
      const { log, disk, clock, logManager } = await openCompacted(
        undefined,
        { segmentBytes: 1024 * KIB },
        { reserveBytes, cleaner },
      );
      for (let first = 0; first < 2_500; first += 50)
        await put(
          log,
          Array.from({ length: 51 }, (_, at): Keyed => [String(first + at), 'x'.repeat(20)]),
        );
      await log.cleanablePart(2 ** 50, log.logEndOffset);
      await logManager.checkpoint();
      disk.capacityBytes = disk.usedBytes + freeBytes;
      await logManager.checkSpace();
      const { usedBytes } = disk;
      let peakBytes = 0;
      disk.observe(() => void (peakBytes = Math.max(peakBytes, disk.usedBytes - usedBytes)));
      const report = await clock.settle(logManager.cleanNext(10_000));
      expect([report?.type, logManager.space.level]).to.deep.equal([outcome, level]);
      // The cleaner also writes its checkpoint.
      expect(peakBytes).to.be.at.most(maxBytes + 8 * KIB);
    });
  }
});
