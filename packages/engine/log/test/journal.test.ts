// Which appends use the journal, when they are acknowledged, and which changes must void its entries.
import { expect } from 'chai';
import { OffsetSet, topicIdFromBytes } from '@tidemark/core';
import { defaultLogConfig, hasJournalEntries, type PartitionLog } from '@tidemark/log';
import { SimDisk } from '@tidemark/simulation/storage';
import { compacted, put } from './compaction-scenario.ts';
import {
  BLOCK_BYTES,
  crashesDuring,
  ENTRIES,
  GatedDisk,
  hasJournal,
  idle,
  isSegment,
  JOURNAL,
  LARGE,
  logWith,
  needJournal,
  openFolder,
  openJournaled,
  powerFailure,
  recoveredValues,
  survivors,
  valuesIn,
  write,
} from './journal-scenario.ts';
import {
  ALWAYS_CHECKPOINT,
  appended,
  at,
  NAME,
  openLog,
  openLogManager,
  smallSegments,
  TOPIC_ID,
  valuesOf,
  type World,
} from './scenario.ts';

const RING_FRAMES = JOURNAL.capacityBytes / BLOCK_BYTES;
const CREATION_BACKOFF_MS = 60_000;
const numbered = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index}`);
const isOnlyInJournal = (log: PartitionLog): boolean => log.flushedOffset > log.syncedOffset;

/** The files that `work` syncs. */
async function syncsOf(world: World, work: () => Promise<unknown>): Promise<string[]> {
  const paths: string[] = [];
  const stop = world.disk.observe(({ operation, path }, phase) => {
    if (phase === 'after' && operation === 'sync') paths.push(isSegment(path) ? 'segment' : path);
  });
  await work();
  await idle(world);
  stop();
  return paths;
}

async function openLogs(world: World, count: number): Promise<PartitionLog[]> {
  return Promise.all(numbered(count).map((index) => logWith(world, `orders-${index}`)));
}

/** A compacted log with a segment that is ready to be cleaned, and still has entries in the journal. */
async function logWithOldValues(world: World): Promise<PartitionLog> {
  const log = await openLog(world, compacted);
  for (const value of ['oldest', 'old', 'latest']) {
    await put(log, [['key', value]]);
    await idle(world);
  }
  expect(isOnlyInJournal(log)).to.equal(true);
  await log.prepareCleaning();
  return log;
}

describe('the journal', () => {
  it('makes the appends of many logs durable with one sync', async () => {
    const world = await openJournaled();
    const logs = await openLogs(world, 20);
    const syncs = await syncsOf(world, () =>
      Promise.all(logs.map((log) => appended(log, { text: log.name }))),
    );
    expect(syncs).to.deep.equal([ENTRIES]);
    const restarted = await openFolder(powerFailure(world));
    for (const { name, acknowledgeableEndOffset, syncedOffset } of logs) {
      expect([syncedOffset, acknowledgeableEndOffset]).to.deep.equal([1, 2]);
      expect(await valuesIn(restarted, name)).to.deep.equal(['synced', name]);
    }
  });

  it('acknowledges an append only after that sync', async () => {
    const disk = new GatedDisk();
    const world = await openJournaled(disk);
    const log = await logWith(world, NAME);
    disk.hold((path) => path === ENTRIES);
    await write(world, log, 'in the frame that is being synced', 'in the next frame');
    expect(log.acknowledgeableEndOffset).to.equal(1);
    const durable: Promise<string[]>[] = [];
    log.onAcknowledgeable((end) =>
      durable.push(survivors(world, NAME).then((values) => values.slice(end - 1))),
    );
    disk.release();
    await idle(world);
    expect(await Promise.all(durable)).to.deep.equal([
      ['in the frame that is being synced'],
      ['in the next frame'],
    ]);
  });

  it('is used only while more than a few logs are active', async () => {
    const world = await openFolder(undefined, { journal: { ...JOURNAL, fewLogs: 2 } });
    const logs = await openLogs(world, 3);
    const writeTo = async (count: number): Promise<void> => {
      for (const log of logs.slice(0, count)) await write(world, log, 'v');
    };
    await writeTo(2);
    expect(hasJournal(world)).to.equal(false);
    await writeTo(3);
    expect(await syncsOf(world, () => writeTo(3))).to.deep.equal([ENTRIES, ENTRIES, ENTRIES]);
    await world.clock.advance(1_000);
    expect(await syncsOf(world, () => writeTo(2))).to.deep.equal(['segment', 'segment']);
  });

  it('is skipped by a large append', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME);
    expect(await syncsOf(world, () => appended(log, { valueBytes: LARGE }))).to.deep.equal(['segment']);
  });

  it('is skipped with flush.policy=os', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME, [], { ...defaultLogConfig, flushPolicy: 'os' });
    await log.flush();
    expect(await syncsOf(world, () => appended(log))).to.deep.equal([]);
  });

  it('never delays the urgent log', async () => {
    const disk = new GatedDisk();
    const world = await openJournaled(disk, { urgentPartition: 'raft-0' });
    disk.hold((path) => path === ENTRIES);
    const log = await logWith(world, 'raft-0', ['vote']);
    expect([log.syncedOffset, log.acknowledgeableEndOffset]).to.deep.equal([2, 2]);
  });

  it('leaves no file after a clean shutdown', async () => {
    const world = await openJournaled();
    await logWith(world, NAME, ['journaled']);
    expect(await hasJournalEntries(world.disk, 'data')).to.equal(true);
    await world.logManager.close();
    const disk = powerFailure(world);
    expect([...disk.contents().keys()].filter((path) => path.includes('journal'))).to.deep.equal([
      'data/journal/',
    ]);
    expect(await hasJournalEntries(disk, 'data')).to.equal(false);
    const restarted = await openFolder(disk);
    expect(restarted.logManager.cleanShutdown).not.to.equal(undefined);
    expect(await valuesIn(restarted, NAME)).to.deep.equal(['synced', 'journaled']);
  });
});

describe('the file of the journal', () => {
  it('is not created before it is enabled', async () => {
    const world = await openLogManager(undefined, { journal: JOURNAL });
    await needJournal(world);
    expect(hasJournal(world)).to.equal(false);
    world.logManager.enableJournal();
    await needJournal(world);
    expect(hasJournal(world)).to.equal(true);
  });

  it('is not created for a short burst', async () => {
    const world = await openFolder(undefined, { journal: { ...JOURNAL, writesBeforeCreation: 5 } });
    const log = await logWith(world, NAME, numbered(4));
    expect(hasJournal(world)).to.equal(false);
    await write(world, log, 'fifth');
    expect(hasJournal(world)).to.equal(true);
  });

  it('is not created on a disk with little room', async () => {
    const disk = new SimDisk({ capacityBytes: 4 * JOURNAL.capacityBytes });
    disk.totalBytes = disk.capacityBytes;
    const world = await openFolder(disk, { reserveBytes: 2 * BLOCK_BYTES });
    await logWith(world, NAME, ['a', 'b']);
    expect(hasJournal(world)).to.equal(false);
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'a', 'b']);
  });

  it('is not created in a folder without permission, which takes nothing offline', async () => {
    const world = await openFolder();
    const isInFolder = (path: string): boolean => path.startsWith('data/journal/');
    world.disk.inject({ error: 'EACCES', operation: 'open', path: isInFolder, times: Infinity });
    const log = await logWith(world, NAME, ['a', 'b']);
    expect(world.warnings.join()).to.contain('The journal could not be created');
    expect([world.offline, log.syncedOffset]).to.deep.equal([[], 3]);
  });

  it('is given up if the disk becomes full during its creation, and tried again later', async () => {
    const world = await openFolder(new SimDisk({ capacityBytes: JOURNAL.capacityBytes }));
    const log = await logWith(world, NAME, ['a', 'b']);
    expect(world.disk.usedBytes).to.be.below(JOURNAL.capacityBytes / 2);
    expect(world.warnings.join()).to.contain('The journal could not be created');
    expect([world.offline, log.syncedOffset]).to.deep.equal([[], 3]);
    world.disk.capacityBytes = Infinity;
    await write(world, log, 'too early');
    expect(hasJournal(world)).to.equal(false);
    await world.clock.advance(CREATION_BACKOFF_MS);
    await write(world, log, 'late enough');
    expect(hasJournal(world)).to.equal(true);
  });

  it('is replaced by syncs of the segments if it cannot be overwritten, and created again later', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['a', 'b']);
    world.disk.inject({ error: 'ENOSPC', operation: 'write', path: (path) => path === ENTRIES });
    await write(world, log, 'c');
    expect([hasJournal(world), world.offline, log.syncedOffset]).to.deep.equal([false, [], 4]);
    await world.clock.advance(CREATION_BACKOFF_MS);
    await needJournal(world);
    expect(hasJournal(world)).to.equal(true);
    // The log remembers positions of the first file, which must not pass for durable ones of the second.
    await appended(log, { text: 'd' });
    expect(log.acknowledgeableEndOffset).to.equal(4);
    await idle(world);
    expect(isOnlyInJournal(log)).to.equal(true);
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'a', 'b', 'c', 'd']);
  });

  it('takes the folder offline if its sync fails, and stays for the next start', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['acknowledged']);
    world.disk.inject({ error: 'EIO', operation: 'sync', path: (path) => path === ENTRIES });
    await write(world, log, 'failed');
    expect([world.offline.length, log.acknowledgeableEndOffset]).to.deep.equal([1, 2]);
    await world.logManager.close();
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'acknowledged']);
  });
});

describe('the ring of the journal', () => {
  it('is reused many times', async () => {
    const world = await openJournaled();
    const texts = numbered(3 * RING_FRAMES + 3);
    expect(isOnlyInJournal(await logWith(world, NAME, texts))).to.equal(true);
    expect(await survivors(world, NAME)).to.deep.equal(['synced', ...texts]);
  });

  it('is not reused before the segments are synced', async () => {
    const disk = new GatedDisk();
    const world = await openJournaled(disk);
    const log = await logWith(world, NAME);
    disk.hold(isSegment);
    const texts = numbered(2 * RING_FRAMES);
    await write(world, log, ...texts);
    expect(log.acknowledgeableEndOffset).to.equal(1 + RING_FRAMES);
    expect(await survivors(world, NAME)).to.deep.equal(['synced', ...texts.slice(0, RING_FRAMES)]);
    disk.release();
    await idle(world);
    expect(log.acknowledgeableEndOffset).to.equal(1 + texts.length);
  });

  it('keeps its entries if the sync of a segment fails', async () => {
    const world = await openJournaled();
    await logWith(world, NAME, ['acknowledged']);
    world.disk.inject({ error: 'EIO', operation: 'sync', path: isSegment });
    await world.logManager.checkpoint();
    await world.logManager.close();
    expect(world.offline).to.have.length(1);
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'acknowledged']);
  });
});

describe('a log that uses the journal', () => {
  it('does not let a journaled append pass a direct one', async () => {
    const disk = new GatedDisk();
    const world = await openJournaled(disk);
    const log = await logWith(world, NAME);
    disk.hold(isSegment);
    await appended(log, { valueBytes: LARGE });
    await write(world, log, 'small');
    expect(log.acknowledgeableEndOffset).to.equal(1);
    expect(await survivors(world, NAME)).to.deep.equal(['synced']);
    disk.release();
    await idle(world);
    expect([log.syncedOffset, log.acknowledgeableEndOffset]).to.deep.equal([2, 3]);
  });

  for (const [what, isHeld] of [
    ['segment', isSegment],
    ['directory', (path: string) => path.endsWith(NAME)],
  ] as const) {
    it(`adds no entry for a new segment before the sync of the ${what} has ended`, async () => {
      const disk = new GatedDisk();
      const world = await openJournaled(disk);
      const log = await openLog(world);
      disk.hold(isHeld);
      await write(world, log, 'creates the segment', 'follows');
      expect(log.acknowledgeableEndOffset).to.equal(0);
      expect(await survivors(world, NAME)).to.deep.equal([]);
    });
  }

  it('syncs the size of its segment after a failed write was cut off', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME);
    world.disk.inject({ error: 'ENOSPC', operation: 'write', path: isSegment });
    await appended(log).catch(() => undefined);
    expect(log.nextOffset).to.equal(1);
    expect(await syncsOf(world, () => write(world, log, 'a', 'b'))).to.deep.equal(['segment', ENTRIES]);
  });

  it('does not count as uncleanable if the disk fails while a swap waits for the journal', async () => {
    const world = await openJournaled();
    await logWithOldValues(world);
    world.disk.inject({ error: 'EIO', operation: 'sync', path: (path) => path === ENTRIES });
    const outcome = await world.logManager.cleanNext(10_000).catch((error: unknown) => error);
    expect(outcome).to.include({ error: 'KAFKA_STORAGE_ERROR' });
    expect(world.logManager.uncleanable.size).to.equal(0);
  });

  it('syncs its segment before the recovery point passes a record', async () => {
    const world = await openJournaled(undefined, ALWAYS_CHECKPOINT);
    const log = await logWith(world, NAME, ['journaled']);
    await log.checkpoint();
    expect(world.disk.fileSizes(`data/${NAME}`, '.log').syncedBytes).to.equal(log.sizeBytes);
  });

  it('syncs the journaled end of a segment when it rolls', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['journaled'], smallSegments);
    await appended(log, { valueBytes: 900 });
    await idle(world);
    expect([log.segmentCount, log.syncedOffset]).to.deep.equal([2, 3]);
    expect(world.disk.fileSizes(`data/${NAME}`, '.log').syncedBytes).to.equal(log.sizeBytes);
  });
});

describe('a replay of the journal', () => {
  it('does not undo a truncation', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['kept', 'cut', 'cut too']);
    await log.truncateTo(at(2));
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'kept']);
    await write(world, log, 'new', 'newer');
    expect(await survivors(world, NAME)).to.deep.equal(['synced', 'kept', 'new', 'newer']);
  });

  it('restores the records below a cut, and those of other logs, at every step of a truncation', async () => {
    const world = await openJournaled();
    await logWith(world, 'bystander-0', ['journaled']);
    const log = await logWith(world, NAME, ['kept', 'cut']);
    for (const disk of await crashesDuring(world.disk, 'power failure', () => log.truncateTo(at(2)))) {
      const restarted = await openFolder(disk);
      expect((await valuesIn(restarted, NAME)).slice(0, 2)).to.deep.equal(['synced', 'kept']);
      expect(await valuesIn(restarted, 'bystander-0')).to.deep.equal(['synced', 'journaled']);
    }
  });

  it('does not undo a truncation of an entry that was still being written', async () => {
    const disk = new GatedDisk();
    const world = await openJournaled(disk);
    const log = await logWith(world, NAME);
    disk.hold((path) => path === ENTRIES);
    await write(world, log, 'cut', 'cut too');
    const truncated = log.truncateTo(at(1));
    await idle(world);
    disk.release();
    await truncated;
    await idle(world);
    expect(await survivors(world, NAME)).to.deep.equal(['synced']);
  });

  it('does not undo a full truncation', async () => {
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['cut']);
    await log.truncateFullyAndStartAt(at(0));
    await write(world, log, 'new');
    expect(await survivors(world, NAME)).to.deep.equal(['new']);
  });

  it('does not undo a truncation after the log was closed and opened again', async () => {
    const world = await openJournaled();
    await (await logWith(world, NAME, ['cut'])).close();
    await (await openLog(world)).truncateTo(at(1));
    expect(await survivors(world, NAME)).to.deep.equal(['synced']);
  });

  for (const [which, topicId] of [
    ['the same', TOPIC_ID],
    ['another', topicIdFromBytes(new Uint8Array(16).fill(8))],
  ] as const) {
    it(`does not write into a recreated partition with ${which} topic ID`, async () => {
      const world = await openJournaled();
      await logWith(world, NAME, ['deleted']);
      await world.logManager.deletePartition(NAME);
      await write(world, await world.logManager.openPartition(NAME, topicId, defaultLogConfig), 'new');
      const { logManager, warnings } = await openFolder(powerFailure(world));
      expect(await valuesOf(await logManager.openPartition(NAME, topicId, defaultLogConfig))).to.deep.equal([
        'new',
      ]);
      expect(warnings).to.deep.equal([]);
    });
  }

  it('does not write into a compacted segment', async () => {
    const world = await openJournaled();
    const log = await logWithOldValues(world);
    expect(await world.logManager.cleanNext(10_000)).to.include({ type: 'cleaned' });
    const disk = powerFailure(world);
    expect(await recoveredValues(disk, NAME, compacted)).to.deep.equal(['latest']);
    expect(disk.fileSizes(`data/${NAME}`, '.log').writtenBytes).to.equal(log.sizeBytes);
  });

  it('does not write into a thinned segment', async () => {
    const expiring = { ...smallSegments, retentionBytes: 0 };
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['a', 'b', 'c', 'needed', 'd'], expiring);
    const needed = OffsetSet.fromRanges([[4, 5]]);
    await log.thinning.run({ needed, present: OffsetSet.ALL, nowMs: 2_000, highWatermark: log.logEndOffset });
    expect(await valuesOf(log)).to.deep.equal(['needed']);
    expect(await survivors(world, NAME, expiring)).to.deep.equal(['needed']);
  });

  it('skips a segment that retention has removed', async () => {
    const expiring = { ...smallSegments, retentionMs: 1 };
    const world = await openJournaled();
    const log = await logWith(world, NAME, ['expired'], expiring);
    expect(await log.runRetention(world.clock.wallMs() + 10_000, log.logEndOffset)).to.equal(1);
    await write(world, log, 'new', 'newer');
    expect(await survivors(world, NAME, expiring)).to.deep.equal(['new', 'newer']);
  });
});
