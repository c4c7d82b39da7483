import { expect } from 'chai';
import type { Disk } from '@tidemark/core';
import { defaultLogConfig, type AppendResult, type PartitionLog } from '@tidemark/log';
import { SimPrng } from '@tidemark/simulation';
import {
  append,
  appended,
  at,
  batchOf,
  concat,
  NAME,
  openLogManager,
  openLog,
  smallSegments,
} from './scenario.ts';
import { abortedIn, committedValues, mark, Transactor } from './transaction-scenario.ts';

const outcome = (result: AppendResult): string =>
  result.ok ? `${result.duplicate ? 'again ' : ''}${result.baseOffset}` : result.error;
const stableOffset = (log: PartitionLog, highWatermark: number = log.logEndOffset): number =>
  log.lastStableOffset(at(highWatermark));

const indexPath = (baseOffset = 0): string => `data/${NAME}/${String(baseOffset).padStart(20, '0')}.txnindex`;

async function overwrite(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'create');
  await file.truncate(0);
  await file.write([bytes], 0);
  await file.sync();
  await file.close();
}

describe('a transaction in a log (KIP-98, KIP-890)', () => {
  it('holds back the last stable offset until it ends', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const [one, two] = [new Transactor(log, 1), new Transactor(log, 2)];
    await appended(log, { records: 5, text: 'plain' });
    one.write('a');
    two.write('b');
    await appended(log, { text: 'plain too' });
    expect(stableOffset(log)).to.equal(5);
    one.end('commit');
    await log.flush();
    expect(stableOffset(log), 'the other one is still open').to.equal(6);
    two.end('abort');
    await log.flush();
    expect(stableOffset(log)).to.equal(10);
    expect(await committedValues(log)).to.deep.equal([...Array(5).fill('plain'), 'a', 'plain too']);
    await world.logManager.close();
  });

  it('counts as open until its marker is below the high watermark', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const producer = new Transactor(log, 1);
    producer.write('a', { records: 3 });
    producer.end('commit');
    await log.flush();
    expect(stableOffset(log, 2)).to.equal(0);
    expect(stableOffset(log, 3), 'the marker is not committed').to.equal(0);
    expect(stableOffset(log, 4)).to.equal(4);
    await world.logManager.close();
  });

  it('is listed by its marker if it was aborted, with its true first offset', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const [one, two] = [new Transactor(log, 1), new Transactor(log, 2)];
    one.write('a', { records: 4 });
    two.write('b');
    one.end('abort');
    two.write('b');
    two.end('abort');
    await log.flush();
    expect(await abortedIn(log)).to.deep.equal(['1 0-5', '2 4-7']);
    expect(await abortedIn(log, 5, 6), 'from the marker on').to.deep.equal(['1 0-5', '2 4-7']);
    expect(await abortedIn(log, 6, 8)).to.deep.equal(['2 4-7']);
    expect(await abortedIn(log, 0, 4)).to.deep.equal(['1 0-5']);
    expect(await abortedIn(log, 8, 9)).to.deep.equal([]);
    await world.logManager.close();
  });

  it('begins a new epoch with its marker: sequences start at 0, and earlier batches are fenced', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const producer = new Transactor(log, 1);
    producer.write('a');
    producer.end('commit');
    const write = (producerEpoch: number, baseSequence: number): string =>
      outcome(append(log, batchOf({ producerId: 1, producerEpoch, baseSequence, isTransactional: true })));
    expect(write(0, 0), 'a repeat of the ended epoch').to.equal('INVALID_PRODUCER_EPOCH');
    expect(write(1, 1)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(write(1, 0)).to.equal('2');
    expect(write(1, 0), 'a repeat of the present epoch').to.equal('again 2');
    await world.logManager.close();
  });

  it('continues its sequence over several transactions of an older client', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const write = (baseSequence: number): string =>
      outcome(append(log, batchOf({ producerId: 1, producerEpoch: 0, baseSequence, isTransactional: true })));
    expect(write(0)).to.equal('0');
    mark(log, { producerId: 1, producerEpoch: 0 });
    expect(write(0)).to.equal('again 0');
    expect(write(1)).to.equal('2');
    await world.logManager.close();
  });

  it('excludes other batches of its producer', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const producer = new Transactor(log, 1);
    producer.write('a');
    expect(outcome(producer.write('b', { isTransactional: false }))).to.equal('INVALID_TXN_STATE');
    producer.end('commit');
    expect(outcome(producer.write('b', { isTransactional: false }))).to.equal('2');
    await world.logManager.close();
  });

  it('rejects markers of earlier epochs and coordinators, and accepts repeated ones', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const check = (producerEpoch: number, coordinatorEpoch: number, isStrict = true): string | undefined =>
      log.producers.checkMarker({ producerId: 1, producerEpoch, coordinatorEpoch, isStrict })?.error;
    expect(check(5, 0), 'never seen here').to.equal(undefined);
    const producer = new Transactor(log, 1);
    producer.epoch = 1;
    producer.write('a');
    expect(check(1, 3), 'with transaction version 2').to.equal('INVALID_PRODUCER_EPOCH');
    expect(check(1, 3, false), 'with an older one').to.equal(undefined);
    expect(check(0, 3, false)).to.equal('INVALID_PRODUCER_EPOCH');
    mark(log, { producerId: 1, producerEpoch: 2, coordinatorEpoch: 3 });
    expect(check(2, 3), 'repeated').to.equal(undefined);
    expect(check(2, 2)).to.equal('TRANSACTION_COORDINATOR_FENCED');
    producer.epoch = 2;
    producer.sequence = 0;
    producer.write('b');
    expect(check(2, 3), 'late, in the next transaction').to.equal('INVALID_PRODUCER_EPOCH');
    await world.logManager.close();
  });

  it('is kept by retention until it has ended', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...smallSegments, retentionBytes: 1 });
    const fill = async (): Promise<void> => {
      const { segmentCount } = log;
      while (log.segmentCount < segmentCount + 2) await appended(log, { records: 20, text: 'plain' });
    };
    await fill();
    const producer = new Transactor(log, 1);
    const firstOffset = log.logEndOffset;
    producer.write('a');
    await fill();
    await log.runRetention(0, log.logEndOffset);
    expect(log.logStartOffset).within(1, firstOffset);
    producer.end('commit');
    await log.flush();
    await log.runRetention(0, log.logEndOffset);
    expect(log.logStartOffset).above(firstOffset);
    await world.logManager.close();
  });

  it('is never forgotten while it is open', async () => {
    const world = await openLogManager(undefined, { maxProducerIds: 2 });
    const log = await openLog(world);
    const producer = new Transactor(log, 1);
    producer.write('a');
    for (let id = 10; id < 20; id++)
      append(log, batchOf({ producerId: id, producerEpoch: 0, baseSequence: 0 }));
    await log.flush();
    await log.runRetention(0, log.logStartOffset);
    await world.clock.advance(2 * defaultLogConfig.producerIdExpirationMs);
    await log.runRetention(0, log.logStartOffset);
    expect(stableOffset(log)).to.equal(0);
    expect([...log.producers.all].map(({ producerId }) => producerId)).to.deep.equal([1]);
    new Transactor(log, 2).write('b');
    expect(outcome(new Transactor(log, 3).write('c'))).to.equal('THROTTLING_QUOTA_EXCEEDED');
    await world.logManager.close();
  });

  it('is open again if a full disk reverts its marker, and not begun if it reverts its first batch', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const [one, two] = [new Transactor(log, 1), new Transactor(log, 2)];
    one.write('a');
    await log.flush();
    world.disk.inject({ error: 'ENOSPC', operation: 'write', times: 1 });
    const marker = one.end('abort');
    const batch = two.write('b');
    for (const result of [marker, batch]) {
      expect(
        result.ok &&
          (await result.written.then(
            () => 'written',
            () => 'reverted',
          )),
      ).to.equal('reverted');
    }
    expect(stableOffset(log)).to.equal(0);
    expect(await abortedIn(log)).to.deep.equal([]);
    const open = [...log.producers.all].map(({ producerId, epoch }) => `${producerId}@${epoch}`);
    expect(open).to.deep.equal(['1@0']);
    mark(log, { type: 'abort', producerId: 1, producerEpoch: 1 });
    await log.flush();
    expect(await abortedIn(log)).to.deep.equal(['1 0-1']);
    await world.logManager.close();
  });

  it('starts at the log start if its first records were deleted', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const producer = new Transactor(log, 1);
    for (let index = 0; index < 5; index++) producer.write(`${index}`);
    await log.flush();
    await log.deleteRecordsBefore(at(3));
    expect(stableOffset(log)).to.equal(3);
    producer.end('commit');
    await log.flush();
    expect(await committedValues(log)).to.deep.equal(['3', '4']);
    await world.logManager.close();
  });
});

describe('the index of aborted transactions', () => {
  for (const stop of ['a clean shutdown', 'a crash', 'a crash after a checkpoint'] as const) {
    it(`has the same transactions after ${stop}, across segments`, async () => {
      const world = await openLogManager();
      let log = await openLog(world, smallSegments);
      const [long, short] = [new Transactor(() => log, 1), new Transactor(() => log, 2)];
      long.write('long');
      for (let index = 0; index < 30; index++) {
        short.write(`${index}`);
        short.end(index % 3 === 0 ? 'abort' : 'commit');
        await log.flush();
        if (index === 20 && stop === 'a crash after a checkpoint') await world.logManager.checkpoint();
      }
      expect(log.segmentCount).to.be.greaterThan(3);
      const before = await abortedIn(log);
      expect(before).to.have.length(10);
      const clean = stop === 'a clean shutdown';
      if (clean) await world.logManager.close();
      const again = await openLogManager(clean ? world.disk : world.disk.fork('nothing', new SimPrng(1)));
      log = await openLog(again, smallSegments);
      expect(await abortedIn(log)).to.deep.equal(before);
      expect(stableOffset(log), 'the long transaction is still open').to.equal(0);
      long.end('abort');
      await log.flush();
      expect(await abortedIn(log)).to.deep.equal([...before, '1 0-61']);
      const committed = Array.from({ length: 30 }, (_, index) => index).filter((index) => index % 3 !== 0);
      expect(await committedValues(log)).to.deep.equal(committed.map(String));
      await again.logManager.close();
    });
  }

  it('loses the markers that a truncation removes', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    const producer = new Transactor(log, 1);
    for (let index = 0; index < 20; index++) {
      producer.write(`${index}`);
      producer.end('abort');
      await log.flush();
    }
    await world.logManager.checkpoint();
    await log.truncateTo(at(11));
    expect(await abortedIn(log)).to.deep.equal(['1 0-1', '1 2-3', '1 4-5', '1 6-7', '1 8-9']);
    expect(stableOffset(log), 'the transaction at 10 is open again').to.equal(10);
    mark(log, { producerId: 1, producerEpoch: 6 });
    await appended(log, { text: 'after' });
    await world.logManager.checkpoint();
    const again = await openLogManager(world.disk.fork('nothing', new SimPrng(1)));
    const reopened = await openLog(again, smallSegments);
    expect(await abortedIn(reopened)).to.deep.equal(await abortedIn(log));
    expect(await committedValues(reopened)).to.deep.equal(['5', 'after']);
  });

  it('is rebuilt from the log if its file is damaged', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    const [long, short] = [new Transactor(log, 1), new Transactor(log, 2)];
    long.write('long');
    for (let index = 0; index < 20; index++) {
      short.write(`${index}`);
      short.end('abort');
      if (index === 15) long.end('abort');
    }
    await log.flush();
    const before = await abortedIn(log);
    await world.logManager.close();
    const files = (await world.disk.list(`data/${NAME}`)).map(({ name }) => name);
    const indexes = files.filter((name) => name.endsWith('.txnindex'));
    expect(indexes.length).to.be.greaterThan(2);
    for (const name of indexes) await overwrite(world.disk, `data/${NAME}/${name}`, new Uint8Array(68));
    const again = await openLogManager(world.disk);
    expect(await abortedIn(await openLog(again, smallSegments))).to.deep.equal(before);
    expect(again.warnings.join()).to.contain('index of aborted transactions');
    await again.logManager.close();
  });

  it('has no file without aborted transactions, and loses it with its segment', async () => {
    const world = await openLogManager();
    const config = { ...smallSegments, fileDeleteDelayMs: 0 };
    const log = await openLog(world, config);
    const producer = new Transactor(log, 1);
    const fill = async (): Promise<void> => {
      for (let index = 0; index < 20; index++) await appended(log);
      await world.logManager.checkpoint();
    };
    producer.write('a');
    producer.end('commit');
    await fill();
    expect(await world.disk.stat(indexPath())).to.equal(undefined);
    const first = log.logEndOffset;
    producer.write('b');
    producer.end('abort');
    await fill();
    const files = async (): Promise<number> =>
      (await world.disk.list(`data/${NAME}`)).filter(({ name }) => name.includes('.txnindex')).length;
    expect(await files()).to.equal(1);
    await log.deleteRecordsBefore(at(first + 15));
    await world.clock.advance(1);
    expect(await files()).to.equal(0);
    await world.logManager.close();
  });

  it('can be searched in a file with thousands of entries', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...smallSegments, segmentBytes: 1 << 20 });
    const producer = new Transactor(log, 1);
    for (let index = 0; index < 1300; index++) {
      producer.write('');
      producer.end('abort');
    }
    await appended(log, { valueBytes: 1 << 19 });
    await appended(log, { valueBytes: 1 << 19 });
    await world.logManager.checkpoint();
    expect(log.segmentCount).to.equal(2);
    expect(await abortedIn(log, 2001, 2003)).to.deep.equal(['1 2000-2001', '1 2002-2003']);
    expect(await abortedIn(log, 0, 1)).to.deep.equal(['1 0-1']);
    expect(await abortedIn(log, 2599, 2600)).to.deep.equal(['1 2598-2599']);
    expect(await abortedIn(log, 100, 2500)).to.have.length(1200);
    await world.logManager.close();
  });

  it('is the same on a follower', async () => {
    const [leader, follower] = [await openLogManager(), await openLogManager()];
    const [from, to] = [await openLog(leader), await openLog(follower)];
    const [one, two] = [new Transactor(from, 1), new Transactor(from, 2)];
    one.write('a');
    two.write('b');
    one.end('abort');
    await from.flush();
    const copy = await from.read(at(0), { maxBytes: 1 << 20, upTo: at(100), atLeastOne: true });
    const bytes = copy.ok ? concat(copy.parts) : new Uint8Array(0);
    const result = append(to, bytes, { origin: 'follower' });
    expect(result.ok).to.equal(true);
    await to.flush();
    expect(await abortedIn(to)).to.deep.equal(['1 0-2']);
    expect(stableOffset(to)).to.equal(1);
    await Promise.all([leader.logManager.close(), follower.logManager.close()]);
  });
});
