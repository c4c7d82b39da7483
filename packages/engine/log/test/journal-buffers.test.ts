// Small appends that the journal makes durable reach their segment later, and together.
import { expect } from 'chai';
import { defaultLogConfig, type PartitionLog } from '@tidemark/log';
import { SimDisk } from '@tidemark/simulation/storage';
import {
  BLOCK_BYTES,
  ENTRIES,
  FIRST_SEGMENT,
  GatedDisk,
  idle,
  isSegment,
  JOURNAL,
  logWith,
  openJournaled,
  recoveredValues,
  survivors,
  write,
} from './journal-scenario.ts';
import { append, appended, batchOf, NAME, valuesOf, type World } from './scenario.ts';

/** The ring does not fill, so it syncs no segment. */
const OPTIONS = { journal: { ...JOURNAL, capacityBytes: 512 * BLOCK_BYTES }, tailBytes: 0 };
const VALUES = ['synced', 'journaled', 'buffered'];
const SWEEP_INTERVAL_MS = 2_000;

const segmentBytes = ({ disk }: World): number =>
  disk.contents().get(`data/${NAME}/${FIRST_SEGMENT}`)!.length;

async function withBufferedRecord(disk = new SimDisk()): Promise<{ world: World; log: PartitionLog }> {
  const world = await openJournaled(disk, OPTIONS);
  const log = await logWith(world, NAME, VALUES.slice(1));
  expect(log.acknowledgeableEndOffset).to.equal(VALUES.length);
  expect(segmentBytes(world)).to.be.below(log.sizeBytes);
  return { world, log };
}

describe('small appends to a log that uses the journal', () => {
  it('are written to the segment once for each block', async () => {
    const { world, log } = await withBufferedRecord();
    let writes = 0;
    world.disk.observe(({ operation, path }, phase) => {
      if (phase === 'after' && operation === 'write' && isSegment(path)) writes += 1;
    });
    await write(world, log, ...Array.from({ length: 200 }, () => 'small'));
    expect(writes).to.equal(Math.floor(log.sizeBytes / BLOCK_BYTES));
    expect(await survivors(world, NAME)).to.have.length(VALUES.length + 200);
  });

  it('can be read at once, and survive a killed process', async () => {
    const { world, log } = await withBufferedRecord();
    expect(await valuesOf(log)).to.deep.equal(VALUES);
    expect(await recoveredValues(world.disk.copy(), NAME)).to.deep.equal(VALUES);
  });

  for (const maxBytes of [defaultLogConfig.segmentBytes, 1_000]) {
    it(`are written before an append that skips the buffer, with segment.bytes=${maxBytes}`, async () => {
      const disk = new GatedDisk();
      const { world, log } = await withBufferedRecord(disk);
      log.updateConfig({ ...defaultLogConfig, segmentBytes: maxBytes });
      disk.hold((path) => path === ENTRIES);
      await write(world, log, 'in a frame that is being synced', 'only in memory');
      const last = append(log, batchOf({ valueBytes: 800 }), { skipBuffer: true });
      await (last.ok && last.written);
      expect(await recoveredValues(disk.copy(), NAME)).to.have.length(VALUES.length + 3);
    });
  }

  it('are in the segment when the journal lets go of them', async () => {
    const { world } = await withBufferedRecord();
    await world.logManager.checkpoint();
    expect(await survivors(world, NAME)).to.deep.equal(VALUES);
  });

  it('reach the segment of an idle log within seconds', async () => {
    const { world, log } = await withBufferedRecord();
    await world.clock.advance(2 * SWEEP_INTERVAL_MS);
    expect(segmentBytes(world)).to.equal(log.sizeBytes);
  });

  it('are not acknowledged from memory after a change to flush.policy=os', async () => {
    const disk = new GatedDisk();
    const { world, log } = await withBufferedRecord(disk);
    disk.hold((path) => path === ENTRIES);
    await write(world, log, 'in a frame that is being synced', 'only in memory');
    log.updateConfig({ ...defaultLogConfig, flushPolicy: 'os' });
    expect(log.acknowledgeableEndOffset).to.equal(VALUES.length);
    disk.release();
    await idle(world);
    await write(world, log, 'written');
    expect(await recoveredValues(disk.copy(), NAME)).to.have.length(log.acknowledgeableEndOffset);
    expect(log.acknowledgeableEndOffset).to.equal(VALUES.length + 3);
  });

  it('stay when the disk has no room for the next block', async () => {
    const { world, log } = await withBufferedRecord();
    world.disk.inject({ operation: 'write', path: isSegment, error: 'ENOSPC', times: Infinity });
    const large = append(log, batchOf({ valueBytes: BLOCK_BYTES }));
    expect(large.ok && (await large.written.catch(() => 'rejected'))).to.equal('rejected');
    expect(await valuesOf(log)).to.deep.equal(VALUES);
    world.disk.clearFaults();
    await appended(log, { text: 'later' });
    await world.logManager.checkpoint();
    expect(await survivors(world, NAME)).to.deep.equal([...VALUES, 'later']);
  });

  it('stay in the journal if their write fails later', async () => {
    const { world } = await withBufferedRecord();
    world.disk.inject({ operation: 'write', path: isSegment, error: 'EIO' });
    await world.clock.advance(2 * SWEEP_INTERVAL_MS);
    expect(world.offline).to.have.length(1);
    expect(await survivors(world, NAME)).to.deep.equal(VALUES);
  });
});
