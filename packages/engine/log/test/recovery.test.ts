import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import type { LogConfig } from '@tidemark/log';
import { SimPrng, type SimDisk } from '@tidemark/simulation';
import {
  appended,
  batchOf,
  NAME,
  openLogManager,
  openLog,
  readFrom,
  smallSegments,
  valuesOf,
  type World,
} from './scenario.ts';

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, index) => String(from + index));

const FIRST = `data/${NAME}/00000000000000000000.log`;
const MANIFEST = `data/${NAME}/manifest`;
const SIZE = batchOf({ text: '0' }).length;

/**
 * A disk after a power failure with `total` records, the first `checked` of them below the recovery point.
 */
async function crashed(checked: number, total = 30): Promise<SimDisk> {
  const world = await openLogManager();
  const log = await openLog(world, smallSegments);
  for (const text of numbers(0, total)) {
    await appended(log, { text });
    if (Number(text) + 1 === checked) await world.logManager.checkpoint();
  }
  await log.flush();
  return world.disk.crash('all', new SimPrng(1));
}

async function patch(disk: SimDisk, path: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'write');
  await file.write([bytes], position);
  await file.sync();
  await file.close();
}

async function cut(disk: SimDisk, path: string, sizeBytes: number): Promise<void> {
  const file = await disk.open(path, 'write');
  await file.truncate(sizeBytes);
  await file.sync();
  await file.close();
}

const lastLog = (disk: SimDisk): { path: string; bytes: Uint8Array } => {
  const [path, bytes] = [...disk.contents()].filter(([name]) => name.endsWith('.log')).at(-1)!;
  return { path, bytes };
};

async function reopened(disk: SimDisk): Promise<{ world: World; log: Awaited<ReturnType<typeof openLog>> }> {
  const world = await openLogManager(disk);
  return { world, log: await openLog(world, smallSegments) };
}

describe('recovery after an unclean shutdown', () => {
  it('truncates a torn batch at the end, and nothing more if it is repeated', async () => {
    for (const lost of [1, 30, SIZE - 1]) {
      const disk = await crashed(12);
      const { path, bytes } = lastLog(disk);
      await cut(disk, path, bytes.length - lost);
      const { world, log } = await reopened(disk);
      expect(await valuesOf(log)).to.deep.equal(numbers(0, 29));
      expect(log.recovery).to.include({ clean: false, truncatedBytes: SIZE - lost });
      expect(world.warnings.join()).to.contain('was truncated at byte');
      const twice = await reopened(world.disk.crash('nothing', new SimPrng(1)));
      expect(await valuesOf(twice.log)).to.deep.equal(numbers(0, 29));
      expect(twice.log.recovery.truncatedBytes).to.equal(0);
      await appended(twice.log, { text: 'next' });
      expect((await valuesOf(twice.log)).at(-1)).to.equal('next');
      await twice.world.logManager.close();
    }
  });

  const damages: [string, (disk: SimDisk) => Promise<void>][] = [
    ['a flipped bit', (disk) => patch(disk, lastLog(disk).path, SIZE + 70, new Uint8Array([0xee]))],
    ['zeros', (disk) => patch(disk, lastLog(disk).path, SIZE, new Uint8Array(SIZE))],
    [
      'a length beyond the file',
      (disk) => patch(disk, lastLog(disk).path, SIZE + 8, new Uint8Array([0, 0, 9, 9])),
    ],
    [
      'a length below the header size',
      (disk) => patch(disk, lastLog(disk).path, SIZE + 8, new Uint8Array([0, 0, 0, 3])),
    ],
    ['a decreasing offset', (disk) => patch(disk, lastLog(disk).path, SIZE + 7, new Uint8Array([0]))],
    ['another magic', (disk) => patch(disk, lastLog(disk).path, SIZE + 16, new Uint8Array([1]))],
  ];
  for (const [what, damage] of damages) {
    it(`truncates the log at ${what} above the recovery point`, async () => {
      const disk = await crashed(12);
      const base = Number(/(\d{20})\.log$/.exec(lastLog(disk).path)![1]);
      await damage(disk);
      const { world, log } = await reopened(disk);
      expect(await valuesOf(log)).to.deep.equal(numbers(0, base + 1));
      await world.logManager.close();
    });
  }

  it('removes the segments after a gap above the recovery point', async () => {
    const disk = await crashed(5, 60);
    const logs = [...disk.contents().keys()].filter((path) => path.endsWith('.log'));
    // Nothing says that these segments were synced.
    await disk.removeFile(MANIFEST);
    await disk.removeFile(logs[2]!);
    const { world, log } = await reopened(disk);
    const base = Number(/(\d{20})\.log$/.exec(logs[2]!)![1]);
    expect(await valuesOf(log)).to.deep.equal(numbers(0, base));
    expect(log.recovery.removedSegments).to.equal(logs.length - 3);
    await world.logManager.close();
  });

  it('scans the log only from the recovery point', async () => {
    const disk = await crashed(28);
    const { world, log } = await reopened(disk);
    // The scan starts at the last index entry below the recovery point: at most one index interval and one
    // batch earlier.
    expect(log.recovery.scannedBytes).to.be.lessThan(2 * SIZE + smallSegments.indexIntervalBytes + 2 * SIZE);
    await world.logManager.close();
  });

  it('leaves damage below the recovery point, which readers report', async () => {
    const disk = await crashed(30);
    await patch(disk, FIRST, 3 * SIZE + 70, new Uint8Array([0xee]));
    const { world, log } = await reopened(disk);
    expect(log.logEndOffset).to.equal(30);
    const before = await readFrom(log, 0);
    expect(before).to.include({ ok: true, nextOffset: 3 });
    expect(await readFrom(log, 3)).to.include({ ok: false, error: 'CORRUPT_MESSAGE' });
    expect(await readFrom(log, 4)).to.include({ ok: true });
    await world.logManager.close();
  });

  it('skips a damaged batch just below the recovery point', async () => {
    const disk = await crashed(30);
    const { path, bytes } = lastLog(disk);
    await patch(disk, path, bytes.length - 4, new Uint8Array([0xee]));
    const { world, log } = await reopened(disk);
    expect(log.recovery).to.include({ damagedBatches: 1, truncatedBytes: 0 });
    expect(log.logEndOffset).to.equal(30);
    expect(await readFrom(log, 29)).to.include({ ok: false, error: 'CORRUPT_MESSAGE' });
    await world.logManager.close();
  });

  it('does not open a log whose end is unknown because synced data is damaged', async () => {
    const disk = await crashed(30);
    const { path, bytes } = lastLog(disk);
    await patch(disk, path, bytes.length - SIZE + 8, new Uint8Array([0x7f]));
    const world = await openLogManager(disk);
    let rejected: unknown;
    try {
      await openLog(world, smallSegments);
    } catch (error) {
      rejected = error;
    }
    expect(rejected).to.be.instanceOf(TidemarkError).and.to.include({ error: 'CORRUPT_MESSAGE' });
    expect((rejected as TidemarkError).message).to.contain('everything below offset 30 was synced');
    await world.logManager.close();
  });

  it('does not open a log that ends below the recovery point', async () => {
    const disk = await crashed(30);
    const { path, bytes } = lastLog(disk);
    await cut(disk, path, bytes.length - SIZE);
    const error = await reopened(disk).catch((cause: unknown) => cause);
    expect(String(error)).to.contain('lacks the offsets from 29 to 29, which were synced');
  });

  const indexDamages: [string, (disk: SimDisk, path: string) => Promise<void>][] = [
    ['missing', (disk, path) => disk.removeFile(path)],
    ['not a whole number of entries long', (disk, path) => cut(disk, path, 5)],
    ['not increasing', (disk, path) => patch(disk, path, 0, new Uint8Array([0x7f, 0xff, 0xff, 0xff]))],
    [
      'pointing beyond the log',
      (disk, path) => patch(disk, path, 4, new Uint8Array([0x7f, 0xff, 0xff, 0xff])),
    ],
  ];
  for (const [what, damage] of indexDamages) {
    it(`rebuilds an index that is ${what}`, async () => {
      const disk = await crashed(20);
      for (const path of [...disk.contents().keys()].filter((name) => name.endsWith('.index'))) {
        if (disk.contents().get(path)!.length > 0) await damage(disk, path);
      }
      const { world, log } = await reopened(disk);
      expect(await valuesOf(log)).to.deep.equal(numbers(0, 30));
      for (let offset = 0; offset < 30; offset++) {
        expect(await readFrom(log, offset, { maxBytes: 1 })).to.include({ ok: true, nextOffset: offset + 1 });
      }
      await world.logManager.close();
    });
  }

  it('scans the whole log if the recovery point checkpoint is unreadable', async () => {
    const disk = await crashed(20);
    await patch(disk, 'data/recovery-point-offset-checkpoint', 0, Buffer.from('x'));
    const { world, log } = await reopened(disk);
    expect(await valuesOf(log)).to.deep.equal(numbers(0, 30));
    expect(log.recovery.scannedBytes).to.equal(30 * SIZE);
    expect(world.warnings[0]).to.contain('recovery-point-offset-checkpoint cannot be read');
    await world.logManager.close();
  });

  it('syncs the recovered records before new ones are appended', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...smallSegments, flushPolicy: 'os' });
    for (const text of numbers(0, 5)) await appended(log, { text });
    // Only the process crashes, so the page cache survives.
    const second = await openLogManager(world.disk.crash('all', new SimPrng(1)));
    const again = await openLog(second, smallSegments);
    expect(again.flushedOffset).to.equal(5);
    const third = await openLogManager(second.disk.crash('nothing', new SimPrng(1)));
    expect(await valuesOf(await openLog(third, smallSegments))).to.deep.equal(numbers(0, 5));
    await third.logManager.close();
  });
});

describe('a log without a manifest that has a gap below the recovery point', () => {
  const holed = async (config: LogConfig): Promise<SimDisk> => {
    const world = await openLogManager();
    const log = await openLog(world, config);
    for (const text of numbers(0, 60)) await appended(log, { text });
    await log.flush();
    await world.logManager.checkpoint();
    const disk = world.disk.crash('nothing', new SimPrng(1));
    // Remove the segments in the middle, but keep the one with the recovery point.
    const logs = [...disk.contents().keys()].filter((path) => path.endsWith('.log')).slice(2, -1);
    for (const path of logs) {
      for (const kind of ['.log', '.index', '.timeindex']) await disk.removeFile(path.replace('.log', kind));
    }
    await disk.removeFile(MANIFEST);
    await disk.syncDirectory(`data/${NAME}`);
    return disk;
  };

  it('is rejected with the missing offsets and left unchanged', async () => {
    const disk = await holed(smallSegments);
    const before = [...disk.contents()].filter(([path]) => path.startsWith(`data/${NAME}/`));
    const world = await openLogManager(disk);
    const rejected: unknown = await openLog(world, smallSegments).catch((cause: unknown) => cause);
    expect(rejected).to.be.instanceOf(TidemarkError);
    const { error, message } = rejected as TidemarkError;
    expect(error).to.equal('CORRUPT_MESSAGE');
    expect(message).to.contain('lacks the offsets from 22 to 54');
    expect([...disk.contents()].filter(([path]) => path.startsWith(`data/${NAME}/`))).to.deep.equal(before);
    expect(world.offline).to.deep.equal([]);
    await world.logManager.close();
  });

  it('is opened if the topic is compacted', async () => {
    const config = { ...smallSegments, cleanupPolicy: 'compact' } as const;
    const world = await openLogManager(await holed(config));
    const log = await openLog(world, config);
    expect((await valuesOf(log)).length).to.equal(27);
    await world.logManager.close();
  });
});
