// A start after a crash: what the journal restores, when it counts as lost, and which entries it keeps.
import { expect } from 'chai';
import { topicIdFromBytes } from '@tidemark/core';
import { ACCEPT_LOSS_FILE, defaultLogConfig, hasJournalEntries } from '@tidemark/log';
import { BatchBuilder, crc32c } from '@tidemark/record';
import { fileDamages, type SimDisk, SimPrng } from '@tidemark/simulation/storage';
import {
  BLOCK_BYTES,
  crashesDuring,
  ENTRIES,
  FIRST_SEGMENT,
  hasJournal,
  idle,
  JOURNAL,
  logWith,
  needJournal,
  openFolder,
  openJournaled,
  powerFailure,
  recoveredValues,
  RING_POSITION,
  survivors,
  valuesIn,
  write,
} from './journal-scenario.ts';
import { append, appended, at, NAME, openLog, openLogManager, valuesOf, type World } from './scenario.ts';

const ALL = ['synced', 'a', 'b', 'c'];
const BYSTANDER = 'bystander-0';
const MARKER = 'data/active-journal';
const MIB = 1024 * 1024;
const LARGE_JOURNAL = { ...JOURNAL, capacityBytes: 16 * MIB, maxEntryBytes: 2 * MIB };
const SEGMENT = `data/${NAME}/${FIRST_SEGMENT}`;

/**
 * The first three frames of the journal have one record of `NAME` each, and the fourth one of `BYSTANDER`.
 */
async function busyFolder(): Promise<World> {
  const world = await openJournaled();
  await logWith(world, NAME, ALL.slice(1));
  await logWith(world, BYSTANDER, ['journaled']);
  return world;
}

const crashedDisk = async (): Promise<SimDisk> => powerFailure(await busyFolder());

async function overwrite(disk: SimDisk, path: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'create');
  await file.write([bytes], position);
  await file.sync();
  await file.close();
}

function flipByte(disk: SimDisk, position: number): Promise<void> {
  return overwrite(disk, ENTRIES, position, Uint8Array.of(disk.contents().get(ENTRIES)![position]! ^ 1));
}

/** A position in the batch of a frame with one small entry. */
const inFrame = (index: number): number => RING_POSITION + index * BLOCK_BYTES + 140;

async function rename(disk: SimDisk, from: string, to: string): Promise<void> {
  await disk.rename(from, to);
  await disk.syncDirectory('data');
}

const errorOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => expect.fail('it has succeeded'),
    (error: unknown) => error,
  );

/** Truncates a log without creating a journal. Entries that came back would undo this. */
async function expectTruncationToLast(disk: SimDisk): Promise<void> {
  const world = await openLogManager(disk);
  const log = await openLog(world);
  expect(await valuesOf(log)).to.deep.equal(ALL);
  await log.truncateTo(at(1));
  expect(await survivors(world, NAME)).to.deep.equal(['synced']);
}

describe('a crash does not count as the loss of the journal', () => {
  it('at any step of its creation', async () => {
    const world = await openFolder();
    const log = await logWith(world, NAME);
    for (const disk of await crashesDuring(world.disk, 'power failure', () => write(world, log, 'a')))
      expect(await recoveredValues(disk, NAME)).to.include('synced');
    expect(hasJournal(world)).to.equal(true);
  });

  it('at any step of moving its start', async () => {
    const { disk, logManager } = await busyFolder();
    for (const crashed of await crashesDuring(disk, 'power failure', () => logManager.checkpoint()))
      expect(await recoveredValues(crashed, NAME)).to.deep.equal(ALL);
  });

  it('at any step of a shutdown', async () => {
    const { disk, logManager } = await busyFolder();
    for (const crashed of await crashesDuring(disk, 'power failure', () => logManager.close()))
      expect(await recoveredValues(crashed, NAME)).to.deep.equal(ALL);
  });

  it('at any step of a replay', async () => {
    const disk = await crashedDisk();
    for (const crashed of await crashesDuring(disk, 'power failure', () => openFolder(disk)))
      expect(await recoveredValues(crashed, NAME)).to.deep.equal(ALL);
  });

  it('at any step of the start after a process was killed during a shutdown', async () => {
    const { disk, logManager } = await busyFolder();
    for (const killed of await crashesDuring(disk, 'kill', () => logManager.close())) {
      for (const crashed of await crashesDuring(killed, 'power failure', () => openFolder(killed)))
        expect((await openFolder(crashed)).logManager.hasLostJournal).to.equal(false);
    }
  });

  it('if its last frame is torn', async () => {
    const disk = await crashedDisk();
    await flipByte(disk, inFrame(3));
    const world = await openFolder(disk);
    expect(world.logManager.hasLostJournal).to.equal(false);
    expect(await valuesIn(world, NAME)).to.deep.equal(ALL);
    expect(disk.fileSizes(`data/${BYSTANDER}`, '.log')).to.include({ writtenBytes: 88 });
  });

  for (const copy of [0, 1]) {
    it(`if copy ${copy} of its header is damaged`, async () => {
      const world = await busyFolder();
      const log = await openLog(world);
      await log.truncateTo(at(1));
      await write(world, log, 'new', 'newer');
      const disk = powerFailure(world);
      await flipByte(disk, copy * BLOCK_BYTES + 30);
      expect(await recoveredValues(disk, NAME)).to.deep.equal(['synced', 'new', 'newer']);
    });
  }

  it('if a record looks like a frame', async () => {
    /** Whether a forged frame is believed. It lies in the second block, and claims to be of the next lap. */
    async function isBelieved(idOf: (header: Buffer) => bigint): Promise<boolean> {
      const world = await openJournaled();
      const log = await logWith(world, NAME);
      const file = (): Buffer => Buffer.from(world.disk.contents().get(ENTRIES)!);
      const appendValue = async (value: Uint8Array): Promise<void> => {
        const builder = new BatchBuilder({ capacityBytes: 256 });
        builder.append(1_000, null, value);
        append(log, builder.build({}).slice());
        await idle(world);
      };
      const value = Buffer.alloc(5_000, 'x');
      await appendValue(value);
      // The next frame begins two blocks later, and has its value at the same place.
      const forged = value.subarray(RING_POSITION + BLOCK_BYTES - file().indexOf(value)).subarray(0, 24);
      forged.writeUint32BE(forged.length, 4);
      forged.writeBigUint64BE(idOf(file()), 8);
      forged.writeBigUint64BE(BigInt(JOURNAL.capacityBytes + 3 * BLOCK_BYTES), 16);
      forged.writeUint32BE(crc32c(forged, 4, forged.length), 0);
      await appendValue(value);
      await world.logManager.checkpoint();
      return (await openFolder(powerFailure(world))).logManager.hasLostJournal;
    }
    expect(await isBelieved((header) => header.readBigUint64BE(8)), 'with the secret ID').to.equal(true);
    expect(await isBelieved(() => 0n), 'with a guessed ID').to.equal(false);
  });
});

describe('a start after a crash', () => {
  it('syncs a restored segment only once', async () => {
    const disk = await crashedDisk();
    let syncs = 0;
    disk.observe(({ operation, path }, phase) => {
      if (phase === 'after' && operation === 'sync' && path === SEGMENT) syncs++;
    });
    expect(await recoveredValues(disk, NAME)).to.deep.equal(ALL);
    expect(syncs).to.equal(1);
  });

  it('syncs a restored segment again if it cuts off a torn write', async () => {
    const disk = await crashedDisk();
    await overwrite(disk, SEGMENT, 1_000, new Uint8Array(10).fill(0xab));
    const world = await openFolder(disk);
    const { sizeBytes } = await openLog(world);
    expect(powerFailure(world).contents().get(SEGMENT)).to.have.length(sizeBytes);
  });

  it('does not read all of a journal that is nearly empty', async () => {
    const world = await openJournaled(undefined, { journal: LARGE_JOURNAL });
    await logWith(world, NAME, ALL.slice(1));
    const disk = powerFailure(world);
    // Two reads are for the header and the first frames, and three search for later ones.
    disk.inject({ error: 'EIO', operation: 'read', path: (path) => path === ENTRIES, skip: 5 });
    expect(await recoveredValues(disk, NAME)).to.deep.equal(ALL);
  });
});

describe('the entries of the journal do not come back', () => {
  it('after a replay', async () => {
    await expectTruncationToLast(await crashedDisk());
  });

  it('after a process was killed during a shutdown', async () => {
    const { disk, logManager } = await busyFolder();
    for (const killed of await crashesDuring(disk, 'kill', () => logManager.close()))
      await expectTruncationToLast(killed);
  });

  it('after a process was killed during a replay', async () => {
    const disk = await crashedDisk();
    for (const killed of await crashesDuring(disk, 'kill', () => openFolder(disk)))
      await expectTruncationToLast(killed);
  });
});

describe('the journal counts as lost', () => {
  async function expectLoss(disk: SimDisk, warning: string): Promise<World> {
    const world = await openFolder(disk);
    expect(world.logManager.hasLostJournal).to.equal(true);
    expect(world.warnings.join()).to.contain(warning);
    return world;
  }

  for (const damage of fileDamages) {
    it(`if its file is ${damage}`, async () => {
      const disk = await crashedDisk();
      disk.damage(ENTRIES, damage);
      expect(await valuesIn(await expectLoss(disk, 'no longer an in-sync replica'), NAME)).to.deep.equal([
        'synced',
      ]);
    });
  }

  for (const damage of fileDamages) {
    it(`if its marker is ${damage}, and the file is set aside`, async () => {
      const disk = await crashedDisk();
      disk.damage(MARKER, damage);
      await expectLoss(powerFailure(await expectLoss(disk, 'may be an older file')), 'is missing');
      expect(disk.contents().has(`${ENTRIES}.damaged`)).to.equal(true);
    });
  }

  const laterDisks: Record<string, (world: World) => Promise<SimDisk>> = {
    'in the same run': async (world) => {
      await (await openLog(world)).truncateTo(at(1));
      return powerFailure(world);
    },
    'after a clean shutdown': async (world) => {
      await (await openLog(world)).truncateTo(at(1));
      await world.logManager.close();
      return powerFailure(world);
    },
    'in a later run': async (world) => {
      const later = await openFolder(powerFailure(world), { prng: new SimPrng(99) });
      await (await openLog(later)).truncateTo(at(1));
      await needJournal(later);
      return powerFailure(later);
    },
  };
  for (const [when, truncate] of Object.entries(laterDisks)) {
    it(`if an older copy is put back ${when}, which restores no truncated records`, async () => {
      const world = await busyFolder();
      const older = world.disk.contents().get(ENTRIES)!.slice();
      const disk = await truncate(world);
      await overwrite(disk, ENTRIES, 0, older);
      expect(await valuesIn(await expectLoss(disk, 'older file'), NAME)).to.deep.equal(['synced']);
    });
  }

  it('if its folder is missing', async () => {
    const disk = await crashedDisk();
    await disk.removeTree('data/journal');
    await expectLoss(disk, 'is missing');
  });

  it('if both copies of its header are damaged', async () => {
    const disk = await crashedDisk();
    for (const copy of [0, 1]) await flipByte(disk, copy * BLOCK_BYTES + 30);
    await expectLoss(disk, 'has no valid header');
  });

  it('if a frame before its end is damaged, but the others are restored', async () => {
    const disk = await crashedDisk();
    await flipByte(disk, inFrame(1));
    const world = await expectLoss(disk, 'has 4096 damaged bytes before its end');
    expect(await valuesIn(world, NAME)).to.deep.equal(['synced', 'a']);
    expect(await valuesIn(world, BYSTANDER)).to.deep.equal(['synced', 'journaled']);
  });

  it('if its damage is longer than a frame can be', async () => {
    const world = await openJournaled(undefined, { journal: LARGE_JOURNAL });
    const log = await logWith(world, NAME);
    for (let count = 0; count < 7; count++) await appended(log, { valueBytes: MIB - BLOCK_BYTES });
    await idle(world);
    const disk = powerFailure(world);
    await overwrite(disk, ENTRIES, RING_POSITION, new Uint8Array(5 * MIB));
    await expectLoss(disk, 'damaged bytes before its end');
  });

  it('if the disk has dropped a write, which leaves a frame of the previous lap', async () => {
    const world = await openJournaled();
    const before = world.disk
      .contents()
      .get(ENTRIES)!
      .slice(0, RING_POSITION + BLOCK_BYTES);
    await logWith(world, NAME, ALL.slice(1));
    const disk = powerFailure(world);
    await overwrite(disk, ENTRIES, 0, before);
    await expectLoss(disk, 'has 4096 damaged bytes before its end');
  });

  for (const damage of ['missing', 'zeroed'] as const) {
    it(`after every restart until the loss is accepted, if it was ${damage}`, async () => {
      const disk = await crashedDisk();
      disk.damage(ENTRIES, damage);
      for (const crashed of await crashesDuring(disk, 'power failure', () => openFolder(disk)))
        await expectLoss(crashed, 'journal');
      const first = await expectLoss(disk.copy(), 'journal');
      await needJournal(first);
      expect(hasJournal(first), 'a new journal would hide the loss').to.equal(false);
      await first.logManager.close();
      const second = await expectLoss(powerFailure(first), 'journal');
      await second.logManager.acceptJournalLoss();
      expect(await survivors(second, NAME)).to.deep.equal(['synced']);
      await needJournal(second);
      expect([second.logManager.hasLostJournal, hasJournal(second)]).to.deep.equal([false, true]);
    });
  }

  it('if the entries that a log waits for are missing', async () => {
    const disk = await crashedDisk();
    disk.damage(SEGMENT, 'missing');
    const kept = powerFailure(await openFolder(disk));
    kept.damage(ENTRIES, 'missing');
    await expectLoss(kept, 'is missing');
  });
});

describe('the journal keeps the entries of a log', () => {
  interface Obstacle {
    /** Applies to a disk before each start. */
    readonly raise: (disk: SimDisk, isFirst: boolean) => Promise<void> | void;
    readonly remove: (disk: SimDisk) => Promise<void> | void;
    readonly error: string;
  }
  const failing = (error: 'EACCES' | 'ENOSPC', operation: 'open' | 'write'): Obstacle => ({
    raise: (disk) => disk.inject({ error, operation, path: (path) => path === SEGMENT, times: Infinity }),
    remove: (disk) => disk.clearFaults(),
    error: 'KAFKA_STORAGE_ERROR',
  });
  const moved = (path: string): Obstacle => ({
    raise: (disk, isFirst) => (isFirst ? rename(disk, path, 'data/elsewhere') : undefined),
    remove: (disk) => rename(disk, 'data/elsewhere', path),
    error: 'CORRUPT_MESSAGE',
  });
  const obstacles = {
    'directory is missing': moved(`data/${NAME}`),
    'last segment is missing': moved(SEGMENT),
    'segment is not writable': failing('EACCES', 'open'),
    'disk is full': failing('ENOSPC', 'write'),
  };

  for (const [what, { raise, remove, error }] of Object.entries(obstacles)) {
    it(`while its ${what}, and only those`, async () => {
      const disk = await crashedDisk();
      await raise(disk, true);
      const pathsOfLog = (): string[] =>
        [...disk.contents().keys()].filter((path) => path.startsWith(`data/${NAME}`));
      const before = pathsOfLog();
      const first = await openFolder(disk);
      expect(pathsOfLog(), 'the replay creates nothing').to.deep.equal(before);
      expect(first.warnings.join()).to.contain(`The journal keeps the last records of ${NAME}`);
      expect(await errorOf(openLog(first))).to.include({ error });
      const bystander = await openLog(first, undefined, BYSTANDER);
      expect(await valuesOf(bystander)).to.deep.equal(['synced', 'journaled']);
      await bystander.truncateTo(at(1));
      await needJournal(first);
      await first.logManager.close();

      const again = powerFailure(first);
      expect(await hasJournalEntries(again, 'data')).to.equal(true);
      await raise(again, false);
      const second = await openFolder(again);
      expect([second.offline, second.logManager.hasLostJournal]).to.deep.equal([[], false]);
      expect(await valuesIn(second, BYSTANDER)).to.deep.equal(['synced']);
      await remove(again);
      expect(await valuesIn(second, NAME)).to.deep.equal(ALL);
      expect(await hasJournalEntries(again, 'data')).to.equal(false);
      await expectTruncationToLast(powerFailure(second));
      await needJournal(second);
      expect(hasJournal(second)).to.equal(true);
    });
  }

  it('at every step of setting them aside and of replaying them later', async () => {
    const disk = await crashedDisk();
    const { raise, remove } = obstacles['segment is not writable'];
    await raise(disk, true);
    const crashes = await crashesDuring(disk, 'power failure', async () => {
      const world = await openFolder(disk);
      await remove(disk);
      await openLog(world);
    });
    for (const crashed of crashes) expect(await recoveredValues(crashed, NAME)).to.deep.equal(ALL);
  });

  it('until it has got them, while another log still waits', async () => {
    const disk = await crashedDisk();
    disk.damage(`data/${BYSTANDER}/${FIRST_SEGMENT}`, 'missing');
    await obstacles['disk is full'].raise(disk, true);
    const world = await openFolder(disk);
    disk.clearFaults();
    await (await openLog(world)).truncateTo(at(1));
    expect(await survivors(world, NAME)).to.deep.equal(['synced']);
    expect(await hasJournalEntries(disk, 'data')).to.equal(true);
  });

  it('until it is deleted', async () => {
    const disk = await crashedDisk();
    disk.damage(SEGMENT, 'missing');
    const world = await openFolder(disk);
    await world.logManager.deletePartition(NAME);
    await write(world, await openLog(world), 'new');
    expect(await survivors(world, NAME)).to.deep.equal(['new']);
  });

  it('until an operator accepts the loss of its segment', async () => {
    const disk = await crashedDisk();
    disk.damage(SEGMENT, 'missing');
    const world = await openFolder(disk);
    await overwrite(disk, `data/${NAME}/${ACCEPT_LOSS_FILE}`, 0, new Uint8Array(0));
    await write(world, await openLog(world), 'new');
    expect(await survivors(world, NAME)).to.deep.equal(['new']);
  });

  it('out of a segment that was replaced by a copy with other records', async () => {
    const replica = await openLogManager();
    const copied = ['synced', 'a longer record than those of the journal', 'z'];
    await logWith(replica, NAME, copied.slice(1));
    const disk = await crashedDisk();
    await overwrite(disk, SEGMENT, 0, replica.disk.contents().get(SEGMENT)!);
    const world = await openFolder(disk);
    expect(await errorOf(openLog(world))).to.include({ error: 'CORRUPT_MESSAGE' });
    await overwrite(disk, `data/${NAME}/${ACCEPT_LOSS_FILE}`, 0, new Uint8Array(0));
    expect(await valuesIn(world, NAME)).to.deep.equal(copied);
  });

  it('only until the start if a crash has left garbage in their place', async () => {
    const disk = await crashedDisk();
    await overwrite(disk, SEGMENT, disk.contents().get(SEGMENT)!.length, new Uint8Array(500).fill(0xab));
    expect(await recoveredValues(disk, NAME)).to.deep.equal(ALL);
  });

  it('out of a directory of another topic', async () => {
    const topicId = topicIdFromBytes(new Uint8Array(16).fill(8));
    const disk = await crashedDisk();
    await overwrite(
      disk,
      `data/${NAME}/partition.metadata`,
      0,
      Buffer.from(`version: 0\ntopic_id: ${topicId}`),
    );
    const { logManager } = await openFolder(disk);
    expect(await valuesOf(await logManager.openPartition(NAME, topicId, defaultLogConfig))).to.deep.equal([
      'synced',
    ]);
  });

  it('if the disk fails during the replay', async () => {
    const disk = await crashedDisk();
    disk.inject({ error: 'EIO', operation: 'sync', path: (path) => path === SEGMENT });
    expect(await errorOf(openFolder(disk))).to.include({ code: 'EIO' });
    expect(await recoveredValues(disk.copy(), NAME)).to.deep.equal(ALL);
  });
});
