// Runs every pair of log operations, starting the second one at each disk operation of the first. In all
// cases, flushed data must survive a power failure, reads must return what was appended, searches must not
// skip it, all promises must settle, and the folder must not go offline.

import { expect } from 'chai';
import { NO_LIMIT } from '@tidemark/config';
import { TidemarkError, topicIdFromBytes } from '@tidemark/core';
import { defaultCleanerSettings, type LogConfig, type PartitionLog } from '@tidemark/log';
import { crashModes, SimDisk, SimPrng } from '@tidemark/simulation';
import { keyedBatch, recordsOf } from './compaction-scenario.ts';
import {
  append,
  at,
  NAME,
  openLogManager,
  openLog,
  readFrom,
  smallSegments,
  type World,
} from './scenario.ts';
import { hiddenRecords, indexSegments } from './search-scenario.ts';

/** The high watermark. Truncations stay above it; deletions and cleaning stay below it. */
const HIGH_WATERMARK = 40;
const CUT = 47;
const OTHER_TOPIC = topicIdFromBytes(new Uint8Array(16).fill(9));

const config: LogConfig = {
  ...smallSegments,
  segmentBytes: 600,
  cleanupPolicy: 'compact,delete',
  minCleanableDirtyRatio: 0,
  retentionMs: NO_LIMIT,
  fileDeleteDelayMs: 0,
};

interface Promised {
  readonly values: ReadonlyMap<number, string>;
  /** Records from here up to `end` must exist. */
  readonly start: number;
  readonly end: number;
}

/** A log and the records that its caller expects in it. */
class Expected {
  readonly world: World;
  log: PartitionLog;
  /** Expected values by offset. */
  values = new Map<number, string>();
  /** Records at and above this offset are being truncated, or may be. */
  cut = Infinity;
  isClosed = false;
  /** The partition was deleted and its name is used by another log. */
  isDeleted = false;

  constructor(world: World, log: PartitionLog, values: ReadonlyMap<number, string>) {
    this.world = world;
    this.log = log;
    this.values = new Map(values);
  }

  /** Appends the next record. Odd offsets have a unique key, even ones share five keys. */
  async append(text: string): Promise<void> {
    const { log, values } = this;
    const offset = log.nextOffset;
    const key = offset % 2 === 1 ? `once ${offset} ${text}` : `again ${(offset / 2) % 5}`;
    const result = append(log, keyedBatch([[key, text]]));
    if (!result.ok) return;
    values.set(offset, text);
    try {
      await result.written;
    } catch (cause) {
      if (values.get(offset) === text) values.delete(offset);
      throw cause;
    }
  }

  get promised(): Promised {
    const { log, values, cut } = this;
    return { values: new Map(values), start: log.logStartOffset, end: Math.min(cut, log.flushedOffset) };
  }
}

type Operation = (reported: Expected) => Promise<unknown>;

const cutting = async (reported: Expected, from: number, work: () => Promise<number>): Promise<void> => {
  reported.cut = Math.min(reported.cut, from);
  const { log } = reported;
  const end = await work();
  if (reported.log !== log) return;
  reported.values = new Map([...reported.values].filter(([offset]) => offset < from && offset < end));
  reported.cut = Infinity;
};

const operations: Readonly<Record<string, Operation>> = {
  append: async (reported) => {
    for (let round = 0; round < 2; round++) {
      await Promise.all(
        Array.from({ length: 12 }, (_, index) => reported.append(`appended ${round}.${index}`)),
      );
    }
  },
  flush: async (reported) => {
    const written = reported.append('flushed');
    await Promise.all([written, reported.log.flush()]);
  },
  truncate: (reported) => cutting(reported, CUT, () => reported.log.truncateTo(at(CUT))),
  'start anew': (reported) => cutting(reported, 0, () => reported.log.truncateFullyAndStartAt(at(500))),
  'delete records': (reported) => reported.log.deleteRecordsBefore(at(25)),
  retention: async (reported) => {
    reported.log.updateConfig({ ...reported.log.config, retentionBytes: 2_000 });
    await reported.log.runRetention(0, at(HIGH_WATERMARK));
  },
  checkpoint: (reported) => reported.world.logManager.checkpoint(),
  config: async (reported) => {
    for (const flushPolicy of ['ack', 'os', 'ack'] as const) {
      reported.log.updateConfig({ ...reported.log.config, flushPolicy });
      await Promise.resolve();
    }
  },
  clean: (reported) => reported.world.logManager.cleanNext(10_000, () => at(HIGH_WATERMARK)),
  read: async (reported) => {
    const { log } = reported;
    for (let offset: number = log.logStartOffset; ;) {
      const read = await readFrom(log, offset, { maxBytes: 300 });
      if (reported.isClosed) return;
      if (!read.ok) expect(read.error, read.message).to.equal('OFFSET_OUT_OF_RANGE');
      if (!read.ok || read.sizeBytes === 0) return;
      offset = read.nextOffset;
    }
  },
  'index for searches': (reported) => indexSegments(reported.log),
  'look by time': async (reported) => {
    await reported.log.offsetForTimestamp(900, at(HIGH_WATERMARK));
    await reported.log.maxTimestamp();
  },
  'full disk': async (reported) => {
    reported.world.disk.inject({
      error: 'ENOSPC',
      operation: 'write',
      path: (path) => path.endsWith('.log'),
    });
    await Promise.all(Array.from({ length: 15 }, (_, index) => reported.append(`may be lost ${index}`)));
  },
  delete: async (reported) => {
    reported.isClosed = true;
    reported.isDeleted = true;
    const { logManager } = reported.world;
    await logManager.deletePartition(NAME);
    reported.log = await logManager.openPartition(NAME, OTHER_TOPIC, config);
    reported.values = new Map();
    reported.cut = Infinity;
    reported.world.disk.clearFaults();
    for (let index = 0; index < 9; index++) await reported.append(`of another topic ${index}`);
    await reported.log.flush();
  },
  close: async (reported) => {
    reported.isClosed = true;
    await reported.world.logManager.close();
  },
};

/** Operations that can make others fail. */
const spoiling = new Set(['truncate', 'start anew', 'full disk', 'delete', 'close']);

async function open(
  disk: SimDisk,
  policy: LogConfig['flushPolicy'],
  values: ReadonlyMap<number, string>,
): Promise<Expected> {
  const world = await openLogManager(disk, { cleaner: defaultCleanerSettings, tailBytes: 1_000 });
  const log = await openLog(world, { ...config, flushPolicy: policy });
  return new Expected(world, log, values);
}

/** Checks that all expected records exist with the right values. */
async function check({ values, start, end }: Promised, log: PartitionLog, where: string): Promise<void> {
  const found = new Map((await recordsOf(log)).map(({ offset, value }) => [offset, value]));
  if (end > 0) expect(log.logStartOffset, where).to.be.at.most(start);
  for (const [offset, text] of values) {
    if (offset < start || offset >= end) continue;
    const record = found.get(offset);
    // Records at even offsets may have been removed by compaction.
    if (record === undefined && offset % 2 === 0 && offset < HIGH_WATERMARK) continue;
    // An assertion for every record would be slow.
    if (record === text) continue;
    expect(record, `${where}: offset ${offset} of ${start} to ${end}`).to.equal(text);
  }
  expect(await hiddenRecords(log), `${where}: skipped by searches`).to.deep.equal([]);
}

async function settled(name: string, reported: Expected, mayFail: boolean): Promise<void> {
  try {
    await operations[name]!(reported);
  } catch (cause) {
    if (!mayFail || name === 'delete' || !(cause instanceof TidemarkError)) throw cause;
  }
}

/**
 * Starts the second operation before the given disk operation of the first. Simulates a power failure a few
 * disk operations later on a copy of the disk.
 */
async function meet(
  base: { readonly disk: SimDisk; readonly values: ReadonlyMap<number, string> },
  policy: LogConfig['flushPolicy'],
  first: string,
  second: string,
  step: number,
): Promise<boolean> {
  const where = `${second} started before step ${step} of ${first} (${policy})`;
  const prng = new SimPrng(step + 1);
  const reported = await open(base.disk.fork('all', prng), policy, base.values);
  const { world } = reported;
  for (let index = 0; index < 8; index++) await reported.append(`not flushed ${index}`);
  let steps = 0;
  let isClosed = false;
  const failsAt = step + 1 + prng.below(12);
  let failure: { readonly disk: SimDisk; readonly promised: Promised } | undefined;
  let other: Promise<void> | undefined;
  const mayFail = spoiling.has(first) || spoiling.has(second);
  const stop = world.disk.observe((_, phase) => {
    if (phase !== 'before') return;
    if (steps === step && !isClosed) {
      other = Promise.resolve().then(() => settled(second, reported, mayFail));
    }
    if (steps === failsAt && !reported.isDeleted) {
      const mode = crashModes[prng.below(crashModes.length)]!;
      failure = { disk: world.disk.fork(mode, prng), promised: reported.promised };
    }
    steps += 1;
  });
  await settled(first, reported, mayFail);
  isClosed = true;
  await other;
  const isMet = other !== undefined;
  await (other ?? settled(second, reported, mayFail));
  stop();
  world.disk.clearFaults();
  expect(world.offline.map(String), where).to.deep.equal([]);
  if (failure !== undefined) {
    const again = await open(failure.disk, policy, new Map());
    await check(failure.promised, again.log, `${where}, the power failed at ${failsAt}`);
    expect(again.log.recovery, where).to.include({ damagedBatches: 0 });
    await again.world.logManager.close();
  }
  if (!reported.isClosed || reported.isDeleted) {
    await reported.log.quiet();
    for (let index = 0; index < 10; index++) await reported.append(`last ${index}`);
    await reported.log.flush();
    expect(reported.promised.end, where).to.equal(reported.log.nextOffset);
    await check(reported.promised, reported.log, `${where}, at the end`);
    const again = await openLogManager(world.disk.fork('nothing', prng), { cleaner: defaultCleanerSettings });
    await check(
      reported.promised,
      await openAs(again, reported),
      `${where}, after a power failure at the end`,
    );
    await again.logManager.close();
    await world.logManager.close();
  }
  const last = await openLogManager(world.disk, { cleaner: defaultCleanerSettings });
  const log = await openAs(last, reported);
  await check(reported.promised, log, `${where}, after a clean shutdown`);
  expect(log.recovery, where).to.include({ clean: true, truncatedBytes: 0 });
  await last.logManager.close();
  expect(world.offline.map(String), where).to.deep.equal([]);
  return isMet;
}

function openAs({ logManager }: World, { log }: Expected): Promise<PartitionLog> {
  return logManager.openPartition(NAME, log.topicId, config);
}

async function baseDisk(): Promise<{ readonly disk: SimDisk; readonly values: ReadonlyMap<number, string> }> {
  const reported = await open(new SimDisk(), 'ack', new Map());
  for (let index = 0; index < 60; index++) await reported.append(`base ${index}`);
  expect(await indexSegments(reported.log)).to.be.above(3);
  await reported.world.logManager.close();
  return { disk: reported.world.disk, values: reported.values };
}

/**
 * EVERY_STEP=1 tests all disk operations, which takes half an hour. By default only a few per pair are
 * tested, more of them at the beginning.
 */
const isThorough = process.env['EVERY_STEP'] !== undefined;
const names = Object.keys(operations);
const policies = ['ack', 'os'] as const;

/**
 * Excludes closing or deleting twice. Also excludes delete with a full disk, whose failed writes would affect
 * the log created after the deletion.
 */
function isPair(first: string, second: string): boolean {
  const ends = (name: string): boolean => name === 'close' || name === 'delete';
  const isSpoilt = (one: string, other: string): boolean => one === 'delete' && other === 'full disk';
  return !(ends(first) && ends(second)) && !isSpoilt(first, second) && !isSpoilt(second, first);
}

describe('concurrent log operations @extended', () => {
  for (const [at, first] of names.entries()) {
    it(`keep the log consistent: ${first} with every other operation`, async function () {
      this.timeout(1_200_000);
      const base = await baseDisk();
      for (const [turn, second] of names.entries()) {
        if (!isPair(first, second)) continue;
        for (const policy of isThorough ? policies : [policies[(at + turn) % 2]!]) {
          let isMet = true;
          for (let step = isThorough ? 0 : turn % 3; isMet; step = isThorough ? step + 1 : 3 * step + 5) {
            isMet = await meet(base, policy, first, second, step).catch((cause: unknown) => {
              throw new Error(`${second} started before step ${step} of ${first} (${policy})`, { cause });
            });
          }
        }
      }
    });
  }
});
