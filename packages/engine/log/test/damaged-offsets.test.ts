// The CRC of a batch does not cover its base offset. A reader must not take a damaged one for a gap, and skip
// records or wait forever.

import { expect } from 'chai';
import {
  appended,
  batchOf,
  concat,
  headersOf,
  NAME,
  openLogManager,
  openLog,
  readFrom,
  smallSegments,
} from './scenario.ts';

const BATCHES = 30;

describe('a flipped bit in a base offset', () => {
  for (const maxBytes of [1, 1 << 20]) {
    it(`ends reads of ${maxBytes} bytes with an error, and no record is skipped or moved`, async () => {
      const world = await openLogManager();
      const log = await openLog(world, smallSegments);
      for (let count = 0; count < BATCHES; count++) await appended(log);
      await world.logManager.checkpoint();
      const batchBytes = batchOf().length;
      const inFirstSegment = Math.floor(smallSegments.segmentBytes / batchBytes);
      const file = await world.disk.open(`data/${NAME}/${'0'.repeat(20)}.log`, 'create');
      const store = async (batch: number, baseOffset: number): Promise<void> => {
        await file.write([batchOf({ baseOffset }).subarray(0, 8)], batch * batchBytes);
      };
      for (let batch = 0; batch < inFirstSegment; batch++) {
        for (const bit of [1, 2, 4, 16, 1 << 20]) {
          const what = `bit ${bit} of batch ${batch}`;
          await store(batch, batch ^ bit);
          for (let offset = 0; ;) {
            const read = await readFrom(log, offset, { maxBytes });
            if (!read.ok) {
              expect(read.error, what).to.equal('CORRUPT_MESSAGE');
              break;
            }
            expect(read.sizeBytes, what).to.be.above(0);
            for (const { baseOffset } of headersOf(concat(read.parts)))
              expect(baseOffset, what).to.equal(offset++);
          }
          await store(batch, batch);
        }
      }
      await file.close();
    });
  }

  for (const isClean of [true, false]) {
    it(`keeps the log closed if it is in the last batch, after a ${isClean ? 'shutdown' : 'crash'}`, async () => {
      for (let count = 1; count <= 5; count++) {
        const world = await openLogManager();
        const log = await openLog(world, smallSegments);
        for (let left = count; left > 0; left--) await appended(log);
        await (isClean ? world.logManager.close() : world.logManager.checkpoint());
        const disk = world.disk.passOn({});
        const file = await disk.open(`data/${NAME}/${'0'.repeat(20)}.log`, 'write');
        await file.write([batchOf({ baseOffset: count + 15 })], (count - 1) * batchOf().length);
        await file.close();
        const opened = await openLog(await openLogManager(disk), smallSegments).catch(
          (error: unknown) => error,
        );
        expect(String(opened), `${count} batches`).to.contain('damaged base offset');
      }
    });
  }
});
