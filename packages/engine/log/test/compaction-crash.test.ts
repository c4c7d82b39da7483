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
import { HashSpill } from '../src/compaction/hash-spill.ts';
import { KeyTable } from '../src/compaction/key-table.ts';
import { ReplacedRecords } from '../src/compaction/replaced-records.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => firstSeed + at);
const STEPS = 120;
/** The cleaner has bits for only 16 records, so it also searches in the middle of rewriting a segment. */
const SEVERAL_WINDOWS = { dedupeBufferBytes: 4 };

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
      expect(report.mostScans).to.be.at.least(3);
      expect(report.spilledBytes).to.be.greaterThan(200);
    });

    it(`does so if the log has more records than the cleaner has bits (seed ${seed})`, async () => {
      const report = await exploreCompactionPoints({ seed, steps: STEPS, config: SEVERAL_WINDOWS });
      expect(report.faults.join('\n')).to.equal('');
      expect(report.cleanedBytes).to.be.greaterThan(1_000);
      expect(report.spilledBytes).to.be.greaterThan(200);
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

  const mutants: readonly (readonly [
    name: string,
    owner: object,
    member: string,
    mutant: PropertyDescriptor,
    as: RegExp,
  ])[] = [
    [
      'a last value that is dropped as if it were replaced',
      KeyTable.prototype,
      'has',
      { value: () => true },
      /C2/,
    ],
    ['a clean record that is never replaced', KeyTable.prototype, 'has', { value: () => false }, /C5/],
    [
      'a scan that is not repeated after the table was full',
      KeyTable.prototype,
      'hasOverflowed',
      { get: () => false },
      /C5/,
    ],
    [
      'spilled hashes that are not read back',
      HashSpill.prototype,
      'forEach',
      { value: () => undefined },
      /C5/,
    ],
    [
      'a segment that is rewritten without a search',
      ReplacedRecords.prototype,
      'enter',
      { value: () => undefined },
      /C5/,
    ],
  ];
  for (const [name, owner, member, mutant, as] of mutants) {
    it(`${name} @extended`, async () => {
      const original = Object.getOwnPropertyDescriptor(owner, member)!;
      Object.defineProperty(owner, member, mutant);
      try {
        await caught({ config: SEVERAL_WINDOWS }, as);
      } finally {
        Object.defineProperty(owner, member, original);
      }
    });
  }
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
  space: () => disk.space(),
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
