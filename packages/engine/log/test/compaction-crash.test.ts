// Crashes a compacted log at every disk operation of a scenario, in every crash mode. The mutants prove that
// the test detects errors.
import { expect } from 'chai';
import type { Disk } from '@tidemark/core';
import {
  exploreCompactionFaults,
  exploreCompactionPoints,
  lyingDisk,
  type CompactionPointOptions,
} from '@tidemark/simulation';
import { OffsetMap } from '../src/compaction/offset-map.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => firstSeed + at);
const STEPS = 120;

describe('a compacted log with disk faults @extended', () => {
  for (const seed of seeds) {
    it(`keeps the last value of each key after a crash at any disk operation (seed ${seed})`, async () => {
      const report = await exploreCompactionPoints({ seed, steps: STEPS });
      const { boundaries, states, distinct, cleanedBytes } = report;
      console.log(
        `      ${boundaries} boundaries, ${states} states, ${distinct} distinct, ${cleanedBytes} bytes cleaned`,
      );
      expect(report.faults.join('\n')).to.equal('');
      expect(states).to.be.greaterThan(1_000);
      expect(cleanedBytes).to.be.greaterThan(1_000);
      expect(report.stepCounts.size, 'kinds of steps').to.be.at.least(6);
    });
  }
  for (const error of ['EIO', 'ENOSPC'] as const) {
    it(`stays consistent if any disk operation fails with ${error}`, async () => {
      const report = await exploreCompactionFaults({ seed: 2, steps: 60, error, stride: 3 });
      console.log(`      ${report.runs} runs, ${report.offline} offline`);
      expect(report.faults.join('\n')).to.equal('');
      expect(report.runs).to.be.greaterThan(30);
    });
  }
});

describe('the compaction checker detects', () => {
  const caught = async (options: Partial<CompactionPointOptions>, as: RegExp): Promise<void> => {
    const report = await exploreCompactionPoints({ seed: 1, steps: STEPS, maxFaults: 1, ...options });
    expect(report.faults.join('\n')).to.match(as);
    console.log(`      caught as: ${report.faults[0]!.replace(/\s+/g, ' ').slice(0, 150)}`);
  };

  it('a swap before the cleaned segment is synced @extended', async () => {
    await caught({ disguise: unsyncedCleaned }, /C2|C3|cannot be read|CORRUPT/);
  });

  it('directory entries that are not synced', async () => {
    await caught({ disguise: (disk) => lyingDisk(disk, 'directory-sync-does-nothing') }, /./);
  });

  it('old segments that remain beside their replacement @extended', async () => {
    await caught({ seed: 2, disguise: keepingOld }, /./);
  });

  it('a tombstone that is dropped too early @extended', async () => {
    await caught({ seed: 2, config: { deleteRetentionMs: 0 } }, /C2.*tombstone/);
  });

  it('a last value that is dropped as if it were replaced @extended', async () => {
    const get = Object.getOwnPropertyDescriptor(OffsetMap.prototype, 'get')!.value as OffsetMap['get'];
    OffsetMap.prototype.get = function (bytes, at, length) {
      const offset = get.call(this, bytes, at, length);
      return offset < 0 ? offset : offset + 1;
    };
    try {
      await caught({}, /C2/);
    } finally {
      OffsetMap.prototype.get = get;
    }
  });
});

const passing = (disk: Disk): Disk => ({
  open: (path, mode) => disk.open(path, mode),
  list: (path) => disk.list(path),
  makeDirectory: (path) => disk.makeDirectory(path),
  rename: (from, to) => disk.rename(from, to),
  removeFile: (path) => disk.removeFile(path),
  removeTree: (path) => disk.removeTree(path),
  stat: (path) => disk.stat(path),
  setModified: (path, modifiedMs) => disk.setModified(path, modifiedMs),
  syncDirectory: (path) => disk.syncDirectory(path),
  lockDirectory: (path) => disk.lockDirectory(path),
});

function unsyncedCleaned(disk: Disk): Disk {
  const unsynced = lyingDisk(disk, 'sync-does-nothing');
  return {
    ...passing(disk),
    open: (path, mode) => (path.endsWith('.cleaned') ? unsynced : disk).open(path, mode),
  };
}

function keepingOld(disk: Disk): Disk {
  return {
    ...passing(disk),
    rename: (from, to) => (to.endsWith('.log.deleted') ? Promise.resolve() : disk.rename(from, to)),
  };
}
