import { expect } from 'chai';
import { BufferLease, BufferPool } from '@tidemark/core';
import { batchBaseOffset } from '@tidemark/record';
import {
  append,
  appended,
  at,
  batchOf,
  concat,
  headersOf,
  openLogManager,
  openLog,
  readFrom,
  smallSegments,
  type World,
} from './scenario.ts';

const reads = (world: World): (() => number) => {
  let steps = 0;
  world.disk.observe((step, phase) => {
    if (phase === 'before' && step.operation === 'read') steps += 1;
  });
  return () => steps;
};

describe('the in-memory tail', () => {
  it('serves recent records synchronously; older ones are read from disk', async () => {
    const world = await openLogManager(undefined, { tailBytes: 2000 });
    const log = await openLog(world, smallSegments);
    for (let index = 0; index < 30; index++) await appended(log, { text: String(index) });
    await log.flush();
    const steps = reads(world);
    const newest = log.read(at(28), { maxBytes: 1 << 20, upTo: at(30), atLeastOne: true });
    expect(newest).to.not.be.instanceOf(Promise);
    expect(newest).to.include({ ok: true, nextOffset: 30 });
    expect(steps()).to.equal(0);
    const oldest = log.read(at(0), { maxBytes: 1, upTo: at(30), atLeastOne: true });
    expect(oldest).to.be.instanceOf(Promise);
    expect(await oldest).to.include({ ok: true, nextOffset: 1 });
    expect(steps()).to.be.greaterThan(0);
    await world.logManager.close();
  });

  it('has one budget per log folder and evicts the oldest append of all partitions first', async () => {
    const size = batchOf({ text: '0' }).length;
    const world = await openLogManager(undefined, { tailBytes: 4 * (size + 160) });
    const [a, b] = [await openLog(world, smallSegments, 'a-0'), await openLog(world, smallSegments, 'b-0')];
    for (let index = 0; index < 3; index++) await appended(a, { text: String(index) });
    for (let index = 0; index < 3; index++) await appended(b, { text: String(index) });
    expect(world.logManager.tailBytes).to.be.at.most(4 * (size + 160));
    const isInMemory = (log: typeof a, offset: number): boolean =>
      !(log.read(at(offset), { maxBytes: 1, upTo: at(3), atLeastOne: true }) instanceof Promise);
    expect([0, 1, 2].map((offset) => isInMemory(a, offset))).to.deep.equal([false, false, true]);
    expect([0, 1, 2].map((offset) => isInMemory(b, offset))).to.deep.equal([true, true, true]);
    await world.logManager.close();
    expect(world.logManager.tailBytes).to.equal(0);
  });

  it('counts a large shared buffer once and copies small views', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world);
    const batch = batchOf({ valueBytes: 28_000 });
    const message = new Uint8Array(100_000);
    for (const place of [0, 30_000]) message.set(batch, place);
    for (const place of [0, 30_000]) {
      const view = message.subarray(place, place + batch.length);
      const result = append(log, view, { handOver: true });
      if (result.ok) await result.written;
    }
    expect(world.logManager.tailBytes).to.be.within(100_000, 101_000);
    const small = batchOf();
    const slab = new Uint8Array(500_000);
    slab.set(small, 1000);
    const result = append(log, slab.subarray(1000, 1000 + small.length), { handOver: true });
    if (result.ok) await result.written;
    expect(world.logManager.tailBytes).to.be.within(100_000, 102_000);
    await world.logManager.close();
  });

  it('joins the small appends of a busy partition, and still returns exactly what is requested', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world);
    for (let index = 0; index < 40; index++) await appended(log);
    const read = await log.read(at(20), { maxBytes: 1e6, upTo: at(23), atLeastOne: true });
    await appended(log);
    expect(read.ok && read.parts.map((part) => batchBaseOffset(part))).to.deep.equal([20]);
    expect(read).to.include({ nextOffset: 23, sizeBytes: 3 * batchOf().length });
    await world.logManager.close();
  });

  it('shares a read between readers at the same position, within their limits and until a truncation', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world);
    const partsOf = async (maxBytes: number) => {
      const read = await log.read(at(0), { maxBytes, upTo: at(2), atLeastOne: true });
      return read.ok ? read.parts : [];
    };
    for (const text of ['a', 'b']) await appended(log, { text });
    const first = await partsOf(1e6);
    expect(await partsOf(1e5)).to.equal(first);
    expect(await partsOf(1)).to.deep.equal(first.slice(0, 1));
    await log.truncateTo(at(0));
    for (const text of ['c', 'd']) await appended(log, { text });
    expect(await partsOf(1e6)).to.not.deep.equal(first);
    await world.logManager.close();
  });

  it('keeps evicted batches valid for a reader until its lease ends, and for ever without one', async () => {
    for (const lease of [new BufferLease(), undefined]) {
      const buffers = new BufferPool({ poison: true });
      const world = await openLogManager(undefined, { tailBytes: 1 << 20, buffers });
      const log = await openLog(world);
      await appended(log, { valueBytes: 10_000 });
      const read = await log.read(at(0), { maxBytes: 1, upTo: at(1), atLeastOne: true, lease });
      await world.logManager.close();
      expect(read.ok && batchBaseOffset(read.parts[0]!)).to.equal(0);
      lease?.release();
      expect([buffers.usedCount, buffers.idleBytes > 0]).to.deep.equal([0, lease !== undefined]);
    }
  });

  it('is replaced by a read of little more than the requested batch @extended', async () => {
    const world = await openLogManager(undefined, { tailBytes: 0 });
    const log = await openLog(world, { ...smallSegments, segmentBytes: 1e7 });
    for (let index = 0; index < 5; index++) await appended(log, { valueBytes: 600_000 });
    let readBytes = 0;
    world.disk.observe((step, phase) => {
      if (phase === 'before' && step.operation === 'read') readBytes += step.bytes;
    });
    expect(await log.read(at(2), { maxBytes: 1e6, upTo: at(5), atLeastOne: true })).to.include({
      nextOffset: 3,
    });
    expect(readBytes).to.be.within(600_000, 700_000);
    await world.logManager.close();
  });

  it('may be smaller than an append, which is then read from disk', async () => {
    const world = await openLogManager(undefined, { tailBytes: 500 });
    const log = await openLog(world);
    await appended(log, { valueBytes: 1000 });
    expect(log.read(at(0), { maxBytes: 1, upTo: at(1), atLeastOne: true })).to.be.instanceOf(Promise);
    await appended(log);
    expect(await readFrom(log, 0)).to.include({ ok: true, nextOffset: 2 });
    await world.logManager.close();
  });

  it('returns single batches of an append if not all are requested', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world);
    const batches = Array.from({ length: 5 }, () => batchOf({ records: 2 }));
    const size = batches[0]!.length;
    const result = append(log, concat(batches));
    if (result.ok) await result.written;
    const middle = await readFrom(log, 5, { maxBytes: 2 * size });
    if (!middle.ok) throw new Error(middle.message);
    expect(middle.nextOffset).to.equal(8);
    expect(headersOf(concat(middle.parts)).map(({ baseOffset }) => baseOffset)).to.deep.equal([4, 6]);
    expect(await readFrom(log, 5, { upTo: 7 })).to.include({ nextOffset: 6, sizeBytes: size });
    await world.logManager.close();
  });
});
