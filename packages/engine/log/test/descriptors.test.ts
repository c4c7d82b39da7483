// More partitions than file descriptors, and a process that has none left.

import { expect } from 'chai';
import { DiskError, type Disk, type DiskFile } from '@tidemark/core';
import { diskConformance, SimClock, SimDisk, SimPrng } from '@tidemark/simulation';
import { DescriptorCache } from '../src/disk/descriptor-cache.ts';
import { appended, openLogManager, openLog, smallSegments, valuesOf } from './scenario.ts';

/** Counts the open files of a disk, and rejects more than `limit` like the system. */
class Descriptors {
  limit = Infinity;
  open = 0;
  peak = 0;
  readonly disk: Disk;

  constructor(disk: SimDisk) {
    const open: Disk['open'] = async (path, mode) => {
      if (this.open >= this.limit) throw new DiskError('EMFILE', path, 'open');
      const file = await disk.open(path, mode);
      this.peak = Math.max(this.peak, ++this.open);
      const close = file.close.bind(file);
      return Object.assign(file, { close: () => close().then(() => void (this.open -= 1)) });
    };
    this.disk = new Proxy(disk, {
      get: (target, name: keyof Disk) => (name === 'open' ? open : target[name].bind(target)),
    });
  }
}

const NAMES = Array.from({ length: 100 }, (_, index) => `orders-${index}`);

function cacheOf(disk: Disk, onFailure: (cause: unknown) => void = () => undefined): DescriptorCache {
  const options = { maxOpenFiles: 4, urgentDirectories: ['urgent'], onFailure, onExhausted: () => undefined };
  return new DescriptorCache(disk, new SimClock(), options);
}

/** Takes the descriptors of all other files. */
async function evictAll(cache: Disk): Promise<void> {
  const files: DiskFile[] = [];
  for (const name of ['x', 'y', 'z']) files.push(await cache.open(name, 'create'));
  for (const file of files) await file.close();
}

describe('a log folder with more partitions than file descriptors', () => {
  for (const flushPolicy of ['ack', 'os'] as const) {
    it(`stays within its limit and keeps every flushed record with flush.policy=${flushPolicy}`, async () => {
      const disk = new SimDisk();
      const descriptors = new Descriptors(disk);
      const world = await openLogManager(disk, { disk: descriptors.disk, maxOpenFiles: 16 });
      const config = { ...smallSegments, flushPolicy };
      const values = ['a', 'b', 'c'];
      await Promise.all(
        NAMES.map(async (name) => {
          const log = await openLog(world, config, name);
          for (const text of values) await appended(log, { text, valueBytes: 400 });
          expect(await valuesOf(log)).to.deep.equal(values);
          await log.flush();
        }),
      );
      const crashed = await openLogManager(disk.fork('nothing', new SimPrng(1)));
      await world.logManager.close();
      expect(descriptors.peak).to.be.at.most(16);
      expect(descriptors.open).to.equal(0);
      for (const name of NAMES)
        expect(await valuesOf(await openLog(crashed, config, name))).to.deep.equal(values);
    });
  }

  it('goes offline if a file cannot be synced when it loses its descriptor', async () => {
    const world = await openLogManager(undefined, { maxOpenFiles: 4 });
    const config = { ...smallSegments, flushPolicy: 'os' } as const;
    const logs = await Promise.all(NAMES.slice(0, 4).map((name) => openLog(world, config, name)));
    world.disk.inject({ operation: 'sync', path: (path) => path.endsWith('.log'), error: 'EIO' });
    for (const log of logs) await appended(log).catch(() => undefined);
    expect(world.offline).to.have.length(1);
    expect(logs[0]!.flushedOffset).to.equal(0);
  });
});

describe('a log folder in a process without free file descriptors', () => {
  it('closes its own files first, then waits with a warning, and stays online', async () => {
    const disk = new SimDisk();
    const descriptors = new Descriptors(disk);
    const world = await openLogManager(disk, { disk: descriptors.disk });
    const logs = await Promise.all(NAMES.slice(0, 4).map((name) => openLog(world, smallSegments, name)));
    descriptors.limit = 1;
    for (const log of logs.slice(1)) {
      await appended(log);
      // A file keeps its descriptor while it is being synced.
      await log.flush();
    }
    expect(world.warnings).to.deep.equal([]);
    descriptors.limit = 0;
    const waiting = appended(logs[0]!, { text: 'late' });
    await world.clock.advance(5_000);
    expect(world.warnings).to.have.length(1);
    expect(world.warnings[0]).to.contain('ulimit -n');
    descriptors.limit = Infinity;
    await world.clock.settle(waiting);
    expect(await valuesOf(logs[0]!)).to.deep.equal(['late']);
    expect(world.offline).to.deep.equal([]);
  });
});

describe('a descriptor cache', () => {
  for (const { name, run } of diskConformance) it(name, () => run(() => cacheOf(new SimDisk())));

  it('reads the same file after it lost its descriptor and its path was replaced', async () => {
    const cache = cacheOf(new SimDisk());
    const [old, next] = [await cache.open('old', 'create'), await cache.open('next', 'create')];
    await old.write([Uint8Array.of(1)], 0);
    await next.write([Uint8Array.of(2, 2)], 0);
    await evictAll(cache);
    await cache.rename('next', 'old');
    await evictAll(cache);
    expect([await old.sizeBytes(), await next.sizeBytes()]).to.deep.equal([1, 2]);
  });

  it('reports a sync that failed during an eviction to every later sync', async () => {
    const disk = new SimDisk();
    const failures: unknown[] = [];
    const cache = cacheOf(disk, (cause) => failures.push(cause));
    const file = await cache.open('file', 'create');
    await file.write([Uint8Array.of(1)], 0);
    disk.inject({ operation: 'sync', error: 'EIO' });
    await evictAll(cache);
    expect(failures).to.have.length(1);
    expect(await file.sync().catch((cause: unknown) => cause)).to.equal(failures[0]);
  });

  it('lets operations in the urgent directory overtake waiting ones', async () => {
    const cache = cacheOf(new SimDisk());
    const ended: string[] = [];
    await Promise.all(
      ['a', 'urgent-0/b', 'c', 'urgent/d'].map((path) => cache.stat(path).then(() => ended.push(path))),
    );
    expect(ended.slice(2)).to.deep.equal(['urgent-0/b', 'c']);
  });
});
