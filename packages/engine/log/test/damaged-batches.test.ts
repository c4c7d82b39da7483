import { expect } from 'chai';
import { appended, at, batchOf, NAME, openLogManager, openLog, readFrom, smallSegments } from './scenario.ts';

const BATCHES = 30;
const BATCH_BYTES = batchOf().length;
/** No check covers the leader epoch of a batch. */
const isLeaderEpoch = (byte: number): boolean => byte >= 12 && byte < 16;

async function filled(tailBytes = 0) {
  const world = await openLogManager(undefined, { tailBytes });
  const log = await openLog(world, smallSegments);
  for (let count = 0; count < BATCHES; count++) await appended(log);
  await world.logManager.checkpoint();
  const flip = async (position: number, mask = 1): Promise<void> => {
    const file = await world.disk.open(`data/${NAME}/${'0'.repeat(20)}.log`, 'write');
    const byte = new Uint8Array(1);
    await file.read(byte, position);
    await file.write([Uint8Array.of(byte[0]! ^ mask)], position);
    await file.close();
  };
  return { log, flip };
}

describe('a damaged batch', () => {
  it('is found by a verification wherever the bit has flipped, and forgotten once it is restored', async () => {
    const { log, flip } = await filled();
    for (const batch of [0, 4, Math.floor(smallSegments.segmentBytes / BATCH_BYTES) - 1]) {
      for (let byte = 0; byte < BATCH_BYTES; byte++) {
        for (const mask of isLeaderEpoch(byte) ? [] : [1, 64]) {
          const what = `mask ${mask} at byte ${byte} of batch ${batch}`;
          await flip(batch * BATCH_BYTES + byte, mask);
          expect(await log.verify(), what).to.include({ error: 'CORRUPT_MESSAGE' });
          await log.recheckDamage();
          expect(log.damage, what).to.include({ offset: batch });
          await flip(batch * BATCH_BYTES + byte, mask);
          await log.recheckDamage();
          expect(log.damage, what).to.equal(undefined);
        }
      }
    }
    expect(await log.verify()).to.equal(undefined);
  });

  it('is found by a verification although readers get it from memory', async () => {
    const { log, flip } = await filled(1 << 20);
    await flip(5 * BATCH_BYTES - 2);
    expect((await readFrom(log, 4)).ok).to.equal(true);
    expect(await log.verify()).to.include({ error: 'CORRUPT_MESSAGE' });
  });

  it('is forgotten once its records are deleted', async () => {
    const { log, flip } = await filled();
    await flip(5 * BATCH_BYTES - 2);
    await readFrom(log, 4);
    expect(log.damage).to.include({ offset: 4 });
    await log.deleteRecordsBefore(at(5));
    await log.recheckDamage();
    expect(log.damage).to.equal(undefined);
  });
});
