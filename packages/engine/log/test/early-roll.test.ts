// `prepareCleaning` rolls a log while appends are queued, which no other maintenance does.

import { expect } from 'chai';
import { crashModes, SimPrng, type SimDisk } from '@tidemark/simulation';
import { openCompacted, put, recordsOf } from './compaction-scenario.ts';

const CONFIG = { segmentBytes: 100_000, flushPolicy: 'ack' } as const;

/** Calls `atStep` before each disk operation, with the keys that are durable by then. */
async function rollBetweenAppends(atStep: (disk: SimDisk, step: number, durable: string[]) => void) {
  const world = await openCompacted(undefined, CONFIG);
  const { log, disk } = world;
  const durable: string[] = [];
  const write = async (key: string): Promise<void> => {
    await put(log, [[key, 'value']]);
    await log.flush();
    durable.push(key);
  };
  const clean = async (): Promise<void> => {
    await log.prepareCleaning();
    const part = await log.cleanablePart(0, log.logEndOffset);
    if (part !== undefined) await log.clean(part, 0);
  };
  for (const key of ['a', 'a']) await write(key);
  let steps = 0;
  const stop = disk.observe((_, phase) => {
    if (phase === 'before') atStep(disk, steps++, [...durable]);
  });
  await Promise.allSettled([clean(), write('b').then(() => write('c'))]);
  stop();
  disk.capacityBytes = Infinity;
  await write('d');
  await clean();
  await clean();
  expect(world.offline).to.deep.equal([]);
  expect(log.firstDirtyOffset).to.equal(log.nextOffset);
  expect((await recordsOf(log)).map(({ key }) => key)).to.deep.equal(durable.slice(1));
  return steps;
}

describe('a log that is rolled and cleaned between appends @extended', () => {
  it('continues after the disk was full at any step', async () => {
    const steps = await rollBetweenAppends(() => undefined);
    for (let fullAt = 0; fullAt < steps; fullAt++) {
      await rollBetweenAppends((disk, step) => {
        if (step === fullAt) disk.capacityBytes = 0;
      });
    }
  });

  it('keeps its synced records if the power fails at any step', async () => {
    const crashes: (readonly [SimDisk, string[]])[] = [];
    await rollBetweenAppends((disk, step, durable) => {
      for (const mode of crashModes) crashes.push([disk.fork(mode, new SimPrng(step + 1)), durable]);
    });
    for (const [disk, durable] of crashes) {
      const { log } = await openCompacted(disk, CONFIG);
      expect((await recordsOf(log)).map(({ key }) => key)).to.include.members(durable);
    }
  });
});
