// A log that has grown only a little is synced, but its other files are not written. Opening it reads that
// tail again.

import { expect } from 'chai';
import type { ProducerId } from '@tidemark/core';
import { defaultLogConfig, type PartitionLog } from '@tidemark/log';
import { SimPrng, type SimDisk } from '@tidemark/simulation';
import { appended, NAME, openLogManager, openLog, type World } from './scenario.ts';
import { committedValues, Transactor } from './transaction-scenario.ts';

const SEGMENT = `data/${NAME}/00000000000000000000.log`;
const KIB = 1024;

/** The operations of `work` in the directory of the log. */
async function operationsOf(disk: SimDisk, work: () => Promise<unknown>): Promise<string[]> {
  const operations: string[] = [];
  const stop = disk.observe(({ operation, path }, phase) => {
    if (phase === 'before' && path.startsWith(`data/${NAME}`)) operations.push(operation);
  });
  await work();
  stop();
  return operations;
}

/** A log with a tail of two leader epochs and three transactions, after a checkpoint if it `hasFiles`. */
async function withTail(hasFiles: boolean): Promise<{ world: World; log: PartitionLog }> {
  const world = await openLogManager();
  const log = await openLog(world);
  await appended(log, { leaderEpoch: 0, valueBytes: hasFiles ? 64 * KIB : 1 });
  await world.logManager.checkpoint();
  const producer = new Transactor(log, 1);
  for (const end of ['abort', 'commit'] as const) {
    producer.write(end);
    producer.end(end);
  }
  producer.write('open');
  await appended(log, { leaderEpoch: 2 });
  return { world, log };
}

const viewOf = async (log: PartitionLog): Promise<unknown> => ({
  offsets: [log.lastStableOffset(log.logEndOffset), log.logEndOffset],
  committed: await committedValues(log),
  epochs: log.leaderEpochs,
  producerEpoch: log.producers.get(1 as ProducerId)?.epoch,
});

const stops: Record<string, (world: World) => Promise<unknown>> = {
  'a shutdown': ({ logManager }) => logManager.close(),
  'a checkpoint': ({ logManager }) => logManager.checkpoint(),
};

for (const hasFiles of [false, true]) {
  describe(`a short tail of a log ${hasFiles ? 'after' : 'without'} a full checkpoint`, () => {
    for (const [name, stop] of Object.entries(stops)) {
      it(`costs ${name} no write, and is the same after a power failure`, async () => {
        const { world, log } = await withTail(hasFiles);
        await log.flush();
        const expected = await viewOf(log);
        expect(
          (await operationsOf(world.disk, () => stop(world))).filter((each) => each !== 'close'),
        ).to.deep.equal([]);
        const again = await openLogManager(world.disk.fork('nothing', new SimPrng(1)));
        expect(await viewOf(await openLog(again))).to.deep.equal(expected);
        expect(again.warnings).to.deep.equal([]);
        expect(await operationsOf(again.disk, () => again.logManager.close())).not.to.include('write');
      });

      it(`is missed at every start if it is lost after ${name}`, async () => {
        const { world } = await withTail(hasFiles);
        await stop(world);
        const disk = world.disk.fork('nothing', new SimPrng(1));
        disk.damage(SEGMENT, 'shortened by 34');
        for (let start = 0; start < 2; start++) {
          const again = await openLogManager(disk);
          expect(await openLog(again).catch((cause: unknown) => cause)).to.include({
            error: 'CORRUPT_MESSAGE',
          });
          await again.logManager.close();
        }
      });
    }
  });
}

describe('the tail of a log', () => {
  it('counts across restarts until it is long enough for a full checkpoint', async () => {
    let world = await openLogManager();
    const scanned: number[] = [];
    for (let start = 0; start < 5; start++) {
      const log = await openLog(world);
      scanned.push(Math.round(log.recovery.scannedBytes / (20 * KIB)));
      await appended(log, { valueBytes: 20 * KIB });
      await world.logManager.checkpoint();
      await world.logManager.close();
      world = await openLogManager(world.disk);
    }
    expect(scanned).to.deep.equal([0, 1, 2, 3, 1]);
  });

  it('is saved at a shutdown from 1 MiB on', async () => {
    for (const [valueBytes, isSaved] of [
      [1_000 * KIB, false],
      [1_024 * KIB, true],
    ] as const) {
      const world = await openLogManager();
      await appended(await openLog(world), { valueBytes });
      expect((await operationsOf(world.disk, () => world.logManager.close())).includes('write')).to.equal(
        isSaved,
      );
    }
  });

  it('is durable after a clean restart although its segment was created by a failed write', async () => {
    const world = await openLogManager();
    const config = { ...defaultLogConfig, flushPolicy: 'os' } as const;
    const log = await openLog(world, config);
    world.disk.capacityBytes = world.disk.usedBytes;
    await appended(log).catch(() => undefined);
    world.disk.capacityBytes = Infinity;
    await world.logManager.close();
    const reopened = await openLog(await openLogManager(world.disk), config);
    await appended(reopened);
    await reopened.flush();
    const crashed = await openLogManager(world.disk.fork('nothing', new SimPrng(1)));
    expect((await openLog(crashed, config)).logEndOffset).to.equal(1);
  });
});
