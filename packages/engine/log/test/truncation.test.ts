import { expect } from 'chai';
import { crashModes, SimPrng, type SimDisk } from '@tidemark/simulation';
import {
  append,
  appended,
  at,
  batchOf,
  concat,
  epoch,
  headersOf,
  NAME,
  openLogManager,
  openLog,
  readAll,
  smallSegments,
  valuesOf,
} from './scenario.ts';

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, index) => String(from + index));

describe('truncation', () => {
  it('truncates to a batch boundary at or below the offset, where appends continue', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world, smallSegments);
    for (const text of numbers(0, 20)) await appended(log, { text, records: 2 });
    expect(await log.truncateTo(at(13)), 'offset 13 is in the middle of a batch').to.equal(12);
    expect(log.nextOffset).to.equal(12);
    expect(log.acknowledgeableEndOffset).to.equal(12);
    expect((await readAll(log)).at(-1)!.lastOffset).to.equal(11);
    await appended(log, { text: 'new' });
    await log.flush();
    expect((await valuesOf(log)).slice(-2)).to.deep.equal(['5', 'new']);
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    expect((await valuesOf(await openLog(again, smallSegments))).slice(-2)).to.deep.equal(['5', 'new']);
    await again.logManager.close();
  });

  it('survives an immediate power failure and never mixes old and new records', async () => {
    for (const mode of ['nothing', 'all', 'prefix', 'reordered'] as const) {
      const world = await openLogManager();
      const log = await openLog(world, smallSegments);
      for (const text of numbers(0, 40)) await appended(log, { text });
      await log.checkpoint();
      await world.logManager.checkpoint();
      await log.truncateTo(at(15));
      for (const text of numbers(100, 120)) append(log, batchOf({ text }));
      await log.flush();
      for (const text of numbers(120, 130)) await appended(log, { text });
      const again = await openLogManager(world.disk.crash(mode, new SimPrng(3)));
      const values = await valuesOf(await openLog(again, smallSegments));
      expect(values.slice(0, 35), mode).to.deep.equal([...numbers(0, 15), ...numbers(100, 120)]);
      expect(values.slice(35), mode).to.deep.equal(numbers(120, 120 + values.length - 35));
      await again.logManager.close();
    }
  });

  it('removes the producer snapshots of the truncated records durably before it accepts an append', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    for (const text of numbers(0, 40)) await appended(log, { text });
    await log.checkpoint();
    const laterSnapshots = async (disk: SimDisk): Promise<readonly unknown[]> =>
      (await disk.list(`data/${NAME}`)).filter(
        ({ name }) => name.endsWith('.snapshot') && Number.parseInt(name) > 15,
      );
    expect(await laterSnapshots(world.disk)).not.to.deep.equal([]);
    const truncating = log.truncateTo(at(15));
    let crashed: SimDisk | undefined;
    const stop = world.disk.observe(() => {
      if (crashed === undefined && append(log, batchOf()).ok)
        crashed = world.disk.fork('nothing', new SimPrng(3));
    });
    await truncating;
    stop();
    expect(await laterSnapshots(crashed!)).to.deep.equal([]);
    await world.logManager.close();
  });

  it('does not treat new records as synced because of a concurrent sync, at any step @extended', async () => {
    for (let requested = 0; ; requested++) {
      const world = await openLogManager();
      const log = await openLog(world, { ...smallSegments, flushPolicy: 'os' });
      for (const text of numbers(0, 60)) await appended(log, { text });
      let steps = 0;
      const stop = world.disk.observe(() => {
        if (steps++ !== requested) return;
        log.updateConfig({ ...log.config, flushPolicy: 'ack' });
        log.updateConfig({ ...log.config, flushPolicy: 'os' });
      });
      await log.truncateTo(at(15));
      stop();
      for (const text of numbers(100, 120)) append(log, batchOf({ text }));
      await log.flush();
      const again = await openLogManager(world.disk.crash('nothing', new SimPrng(3)));
      expect(
        await valuesOf(await openLog(again, smallSegments)),
        `sync requested at step ${requested}`,
      ).to.deep.equal([...numbers(0, 15), ...numbers(100, 120)]);
      await again.logManager.close();
      if (requested >= steps) break;
    }
  });

  it('rejects appends while it runs', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await appended(log);
    await appended(log);
    const cutting = log.truncateTo(at(1));
    await Promise.resolve();
    expect(append(log, batchOf())).to.include({ ok: false, error: 'REPLICA_NOT_AVAILABLE' });
    await cutting;
    expect(append(log, batchOf())).to.include({ ok: true, baseOffset: 1 });
    await world.logManager.close();
  });

  it('also applies to queued appends', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const results = numbers(0, 5).map((text) => append(log, batchOf({ text })));
    expect(await log.truncateTo(at(2))).to.equal(2);
    for (const result of results) if (result.ok) await result.written;
    expect(await valuesOf(log)).to.deep.equal(['0', '1']);
    await world.logManager.close();
  });

  it('to the log end offset drops the leader epochs that start there (rule 2)', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await appended(log, { leaderEpoch: 3 });
    log.assignLeaderEpoch(epoch(5));
    expect(log.latestEpoch).to.equal(5);
    await log.truncateTo(at(1));
    expect(log.latestEpoch).to.equal(3);
    await world.logManager.close();
  });

  it('leaves an empty log if the log starts within the truncated batch', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await appended(log, { records: 5 });
    await log.flush();
    await log.deleteRecordsBefore(at(2));
    expect(await log.truncateTo(at(4))).to.equal(2);
    expect([log.logStartOffset, log.logEndOffset]).to.deep.equal([2, 2]);
    await appended(log, { text: 'next' });
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again);
    expect([reopened.logStartOffset, reopened.logEndOffset]).to.deep.equal([2, 3]);
    expect(await valuesOf(reopened)).to.deep.equal(['next']);
    await again.logManager.close();
  });

  it('starts the log anew at the given offset if it is below the log start offset or truncates everything', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    for (const text of numbers(0, 30)) await appended(log, { text });
    expect(await log.truncateFullyAndStartAt(at(500))).to.equal(500);
    expect([log.logStartOffset, log.logEndOffset, log.flushedOffset]).to.deep.equal([500, 500, 500]);
    await appended(log, { text: 'first' });
    await log.flush();
    expect(log.acknowledgeableEndOffset).to.equal(501);
    await log.truncateTo(at(100));
    expect([log.logStartOffset, log.logEndOffset]).to.deep.equal([100, 100]);
    await appended(log, { text: 'other' });
    await log.flush();
    const again = await openLogManager(world.disk.crash('nothing', new SimPrng(1)));
    const reopened = await openLog(again, smallSegments);
    expect([reopened.logStartOffset, reopened.logEndOffset]).to.deep.equal([100, 101]);
    expect(await valuesOf(reopened)).to.deep.equal(['other']);
    await again.logManager.close();
  });
});

describe('a truncation that fails on a full disk', () => {
  it('is not applied by a later checkpoint if the log has continued', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    for (const text of numbers(0, 10)) await appended(log, { text });
    const isLogStart = (path: string): boolean => path.includes('log-start');
    world.disk.inject({ operation: 'write', path: isLogStart, error: 'ENOSPC' });
    const rejected: unknown = await log.truncateFullyAndStartAt(at(20)).catch((error: unknown) => error);
    expect(rejected).to.have.property('error', 'KAFKA_STORAGE_ERROR');
    // The replica has become the leader.
    for (const text of numbers(10, 30)) await appended(log, { text });
    await world.logManager.checkpoint();
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    expect(await valuesOf(await openLog(again, smallSegments))).to.deep.equal(numbers(0, 30));
    await again.logManager.close();
  });
});

describe("a follower's append", () => {
  it('accepts batches at or above the log end offset unchanged, unless the leader epoch decreases', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const follow = (bytes: Uint8Array): ReturnType<typeof append> =>
      append(log, bytes, { origin: 'follower' });
    const bytes = concat([
      batchOf({ baseOffset: 0, leaderEpoch: 4, records: 2 }),
      batchOf({ baseOffset: 2, leaderEpoch: 6 }),
    ]);
    const before = new Uint8Array(bytes);
    expect(follow(bytes)).to.include({ ok: true, baseOffset: 0, lastOffset: 2 });
    await log.flush();
    expect(bytes).to.deep.equal(before);
    expect(log.latestEpoch).to.equal(6);
    expect(follow(batchOf({ baseOffset: 2, leaderEpoch: 6 }))).to.include({
      ok: false,
      error: 'OFFSET_OUT_OF_RANGE',
    });
    expect(follow(batchOf({ baseOffset: 3, leaderEpoch: 5 }))).to.include({
      ok: false,
      error: 'FENCED_LEADER_EPOCH',
    });
    expect(log.nextOffset).to.equal(3);
    expect(follow(batchOf({ baseOffset: 5, leaderEpoch: 6 })), 'a gap').to.include({
      ok: true,
      baseOffset: 5,
    });
    expect(log.nextOffset).to.equal(6);
    await world.logManager.close();
  });

  it('cuts off a torn first batch that starts below the log start offset, also after a checkpoint', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await log.truncateFullyAndStartAt(at(12), { firstBatchOffset: at(10) });
    await world.logManager.checkpoint();
    const crashed: SimDisk[] = [];
    const stop = world.disk.observe(() => {
      for (const mode of crashModes) crashed.push(world.disk.fork(mode, new SimPrng(crashed.length)));
    });
    append(log, batchOf({ baseOffset: 10, records: 5, valueBytes: 2_000, leaderEpoch: 4 }), {
      origin: 'follower',
    });
    await log.flush();
    stop();
    for (const disk of crashed) {
      const again = await openLogManager(disk);
      expect((await openLog(again)).nextOffset).to.be.oneOf([12, 15]);
      await again.logManager.close();
    }
    await world.logManager.close();
  });

  it('accepts a first batch that starts below the log start offset if the log was truncated for it', async () => {
    const inside = (): Uint8Array => batchOf({ baseOffset: 10, records: 5, leaderEpoch: 4, text: 'held' });
    const next = (): Uint8Array => batchOf({ baseOffset: 15, leaderEpoch: 5, text: 'next' });
    for (const mode of ['nothing', 'all', 'prefix', 'reordered'] as const) {
      for (const isFlushed of [true, false]) {
        const world = await openLogManager();
        const log = await openLog(world);
        await log.truncateFullyAndStartAt(at(12));
        const follow = (...batches: Uint8Array[]): ReturnType<typeof append> =>
          append(log, concat(batches), { origin: 'follower' });
        expect(follow(inside())).to.include({ ok: false, error: 'OFFSET_OUT_OF_RANGE' });
        await log.truncateFullyAndStartAt(at(12), { firstBatchOffset: at(10) });
        expect([log.logStartOffset, log.nextOffset]).to.deep.equal([12, 12]);
        for (const wrong of [
          [batchOf({ baseOffset: 9, records: 5 })],
          [batchOf({ baseOffset: 10, records: 2 })],
          [inside(), batchOf({ baseOffset: 14, leaderEpoch: 4 })],
        ])
          expect(follow(...wrong)).to.include({ ok: false, error: 'OFFSET_OUT_OF_RANGE' });
        expect(follow(inside(), next())).to.include({ ok: true, lastOffset: 15 });
        if (isFlushed) await log.flush();
        expect(follow(inside())).to.include({ ok: false, error: 'OFFSET_OUT_OF_RANGE' });
        const again = await openLogManager(world.disk.crash(mode, new SimPrng(3)));
        const reopened = await openLog(again);
        const { logStartOffset, nextOffset } = reopened;
        expect(logStartOffset, mode).to.equal(12);
        expect(nextOffset, mode).to.be.oneOf(isFlushed ? [16] : [12, 15, 16]);
        const values = ['held', 'held', 'held', 'next'].slice(0, nextOffset - 12);
        expect(await valuesOf(reopened), mode).to.deep.equal(values);
        const epochs = [
          { epoch: 4, startOffset: 12 },
          { epoch: 5, startOffset: 15 },
        ];
        expect(reopened.leaderEpochs, mode).to.deep.equal(
          epochs.filter(({ startOffset }) => startOffset < nextOffset),
        );
        await again.logManager.close();
      }
    }
  });

  it('stores producer sequences for a later leadership (rule 11)', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const producer = { producerId: 8, producerEpoch: 1, baseSequence: 40, leaderEpoch: 2 };
    append(log, batchOf({ ...producer, baseOffset: 0 }), { origin: 'follower' });
    expect(append(log, batchOf(producer), { leaderEpoch: epoch(3) })).to.include({
      duplicate: true,
      baseOffset: 0,
    });
    await world.logManager.close();
  });
});

describe('leader epochs (KIP-101, KIP-279, KIP-320)', () => {
  async function withEpochs(): Promise<{
    world: Awaited<ReturnType<typeof openLogManager>>;
    log: Awaited<ReturnType<typeof openLog>>;
  }> {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    for (const [leaderEpoch, batches] of [
      [2, 10],
      [3, 5],
      [7, 20],
    ] as const) {
      for (let batch = 0; batch < batches; batch++) await appended(log, { leaderEpoch });
    }
    return { world, log };
  }

  it('return the largest epoch at or below the requested one and its end offset', async () => {
    const { world, log } = await withEpochs();
    expect(log.endOffsetForEpoch(epoch(7))).to.deep.equal({ epoch: 7, endOffset: 35 });
    expect(log.endOffsetForEpoch(epoch(5))).to.deep.equal({ epoch: 3, endOffset: 15 });
    expect(log.endOffsetForEpoch(epoch(3))).to.deep.equal({ epoch: 3, endOffset: 15 });
    expect(log.endOffsetForEpoch(epoch(2))).to.deep.equal({ epoch: 2, endOffset: 10 });
    expect(log.endOffsetForEpoch(epoch(1))).to.deep.equal({ epoch: 1, endOffset: 0 });
    expect(log.endOffsetForEpoch(epoch(8)), 'unknown epoch').to.equal(undefined);
    expect(log.epochAt(at(9))).to.equal(2);
    expect(log.epochAt(at(10))).to.equal(3);
    await world.logManager.close();
  });

  it('are written to batches, and appends with an older epoch are fenced', async () => {
    const { world, log } = await withEpochs();
    expect((await readAll(log)).map(({ partitionLeaderEpoch }) => partitionLeaderEpoch)).to.include.members([
      2, 3, 7,
    ]);
    const stale = append(log, batchOf(), { leaderEpoch: epoch(6) });
    expect(stale).to.include({ ok: false, error: 'FENCED_LEADER_EPOCH' });
    await world.logManager.close();
  });

  it('are truncated and deleted with the log, and stored in the Kafka format', async () => {
    const { world, log } = await withEpochs();
    await log.flush();
    await log.deleteRecordsBefore(at(12));
    expect(log.endOffsetForEpoch(epoch(2))).to.deep.equal({ epoch: 2, endOffset: 12 });
    await log.truncateTo(at(20));
    expect(log.endOffsetForEpoch(epoch(7))).to.deep.equal({ epoch: 7, endOffset: 20 });
    await world.logManager.close();
    const text = Buffer.from(world.disk.contents().get(`data/${NAME}/leader-epoch-checkpoint`)!).toString();
    expect(text).to.equal('0\n2\n3 12\n7 15\n');
  });

  it('are recovered from the batches after a crash, even without the checkpoint file', async () => {
    for (const lost of [false, true]) {
      const { world, log } = await withEpochs();
      await log.flush();
      if (lost) await world.logManager.checkpoint();
      const disk = world.disk.crash('nothing', new SimPrng(1));
      if (lost) await disk.removeFile(`data/${NAME}/leader-epoch-checkpoint`);
      const again = await openLogManager(disk);
      const reopened = await openLog(again, smallSegments);
      expect(reopened.endOffsetForEpoch(epoch(5))).to.deep.equal({ epoch: 3, endOffset: 15 });
      expect(reopened.endOffsetForEpoch(epoch(7))).to.deep.equal({ epoch: 7, endOffset: 35 });
      await again.logManager.close();
    }
  });
});

describe('handing over a buffer', () => {
  it('lets the tail keep it; otherwise the caller may reuse it after the write', async () => {
    const world = await openLogManager(undefined, { tailBytes: 1 << 20 });
    const log = await openLog(world);
    const bytes = batchOf({ text: 'mine' });
    const result = append(log, bytes);
    if (!result.ok) throw new Error(result.message);
    await result.written;
    bytes.fill(0);
    expect(await valuesOf(log)).to.deep.equal(['mine']);
    const given = batchOf({ text: 'yours' });
    const kept = append(log, given, { handOver: true });
    if (!kept.ok) throw new Error(kept.message);
    await kept.written;
    const read = log.read(at(1), { maxBytes: 1 << 20, upTo: at(2), atLeastOne: true });
    if (read instanceof Promise || !read.ok) throw new Error('expected the batch in the tail');
    expect(headersOf(read.parts[0]!)[0]!.baseOffset).to.equal(1);
    await world.logManager.close();
  });
});
