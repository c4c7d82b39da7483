import { expect } from 'chai';
import fc from 'fast-check';
import { NO_LIMIT } from '@tidemark/config';
import {
  decodeProducerSnapshot,
  defaultLogConfig,
  type AppendResult,
  type PartitionLog,
} from '@tidemark/log';
import { crc32c } from '@tidemark/record';
import { SimPrng } from '@tidemark/simulation';
import {
  ALWAYS_CHECKPOINT,
  append,
  at,
  batchOf,
  concat,
  NAME,
  openLogManager,
  openLog,
  smallSegments,
  TOPIC_ID,
  type World,
} from './scenario.ts';
import { mark } from './transaction-scenario.ts';

const MAX_SEQUENCE = 2 ** 31 - 1;

interface Send {
  readonly records?: number;
  readonly epoch?: number;
  readonly producerId?: number;
}

function send(log: PartitionLog, baseSequence: number, options: Send = {}): AppendResult {
  const { records = 1, epoch: producerEpoch = 0, producerId = 9 } = options;
  return append(log, batchOf({ records, producerId, producerEpoch, baseSequence }));
}

const outcome = (result: AppendResult): string =>
  result.ok ? `${result.duplicate ? 'again ' : ''}${result.baseOffset}-${result.lastOffset}` : result.error;

describe('an idempotent producer (rule 11, KIP-98, KIP-360)', () => {
  it('gets the original result when it repeats one of its last five batches, written or queued', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    for (let batch = 0; batch < 7; batch++) {
      expect(outcome(send(log, batch * 2, { records: 2 }))).to.equal(`${batch * 2}-${batch * 2 + 1}`);
    }
    for (let batch = 2; batch < 7; batch++) {
      expect(outcome(send(log, batch * 2, { records: 2 })), 'queued').to.match(/^again /);
    }
    await log.flush();
    for (let batch = 2; batch < 7; batch++) {
      const again = outcome(send(log, batch * 2, { records: 2 }));
      expect(again).to.equal(`again ${batch * 2}-${batch * 2 + 1}`);
    }
    expect(log.nextOffset).to.equal(14);
    await world.logManager.close();
  });

  it('gets DUPLICATE_SEQUENCE_NUMBER for an older batch and OUT_OF_ORDER_SEQUENCE_NUMBER for a gap', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    for (let sequence = 0; sequence < 8; sequence++) {
      send(log, sequence);
      await log.flush();
    }
    expect(outcome(send(log, 1))).to.equal('DUPLICATE_SEQUENCE_NUMBER');
    expect(outcome(send(log, 9))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(outcome(send(log, 7, { records: 2 })), 'half of the batch is new').to.equal(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
    );
    expect(outcome(send(log, 8))).to.equal('8-8');
    await world.logManager.close();
  });

  it('starts a new epoch at sequence 0, which fences the old epoch', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    send(log, 0);
    expect(outcome(send(log, 1, { epoch: 1 }))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(outcome(send(log, 0, { epoch: 1 }))).to.equal('1-1');
    expect(outcome(send(log, 1))).to.equal('INVALID_PRODUCER_EPOCH');
    expect(outcome(send(log, 0, { epoch: 1 }))).to.equal('again 1-1');
    expect(outcome(send(log, 1, { epoch: 1 }))).to.equal('2-2');
    await world.logManager.close();
  });

  it('may start at any sequence if it is unknown, but earlier batches are not treated as duplicates', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    expect(outcome(send(log, 100))).to.equal('0-0');
    expect(outcome(send(log, 99))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(outcome(send(log, 101))).to.equal('1-1');
    await world.logManager.close();
  });

  it('wraps its sequence from 2^31 - 1 to 0, even within a batch', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    expect(outcome(send(log, MAX_SEQUENCE))).to.equal('0-0');
    expect(outcome(send(log, 0))).to.equal('1-1');
    expect(outcome(send(log, 0))).to.equal('again 1-1');
    expect(outcome(send(log, MAX_SEQUENCE - 1, { records: 3, producerId: 10 }))).to.equal('2-4');
    expect(outcome(send(log, 1, { producerId: 10 }))).to.equal('5-5');
    expect(outcome(send(log, MAX_SEQUENCE - 1, { records: 3, producerId: 10 }))).to.equal('again 2-4');
    await world.logManager.close();
  });

  it('gets all batches of an append accepted or none', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const batch = (baseSequence: number): Uint8Array =>
      batchOf({ producerId: 9, producerEpoch: 0, baseSequence });
    expect(outcome(append(log, concat([batch(0), batch(1), batch(3)])))).to.equal(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
    );
    expect(log.nextOffset).to.equal(0);
    expect(outcome(append(log, concat([batch(0), batch(1)])))).to.equal('0-1');
    expect(outcome(send(log, 2))).to.equal('2-2');
    await world.logManager.close();
  });

  it('may repeat several batches in one append, but not together with new ones', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const batch = (baseSequence: number, producerId = 9): Uint8Array =>
      batchOf({ producerId, producerEpoch: 0, baseSequence });
    append(log, concat([batch(0), batch(1)]));
    expect(outcome(append(log, concat([batch(0), batch(1)]))), 'up to the last batch').to.equal('again 0-1');
    for (const mixed of [
      [batch(1), batch(2)],
      [batch(0, 10), batch(1)],
      [batch(2), batch(2)],
    ])
      expect(outcome(append(log, concat(mixed)))).to.equal('INVALID_RECORD');
    expect(log.nextOffset).to.equal(2);
    expect(outcome(send(log, 2))).to.equal('2-2');
    expect(outcome(send(log, 0, { producerId: 10 }))).to.equal('3-3');
    await world.logManager.close();
  });

  it('is still recognized by its last five batches after a rejected append of several batches', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    for (let sequence = 0; sequence < 5; sequence++) send(log, sequence);
    await log.flush();
    const gap = [5, 6, 8].map((baseSequence) => batchOf({ producerId: 9, producerEpoch: 0, baseSequence }));
    expect(outcome(append(log, concat(gap)))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    for (let sequence = 0; sequence < 5; sequence++)
      expect(outcome(send(log, sequence))).to.equal(`again ${sequence}-${sequence}`);
    await world.logManager.close();
  });

  for (const stop of ['a clean shutdown', 'a crash', 'a crash after a checkpoint'] as const) {
    it(`is recognized by its last five batches after ${stop}, across segments`, async () => {
      const world = await openLogManager();
      const log = await openLog(world, smallSegments);
      for (let sequence = 0; sequence < 30; sequence++) {
        send(log, sequence);
        await log.flush();
        if (stop === 'a crash after a checkpoint' && sequence === 20) await world.logManager.checkpoint();
      }
      if (stop === 'a clean shutdown') await world.logManager.close();
      const disk = stop === 'a clean shutdown' ? world.disk : world.disk.crash('nothing', new SimPrng(1));
      const again = await openLogManager(disk);
      const reopened = await openLog(again, smallSegments);
      for (let sequence = 25; sequence < 30; sequence++) {
        expect(outcome(send(reopened, sequence))).to.equal(`again ${sequence}-${sequence}`);
      }
      expect(outcome(send(reopened, 31))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
      expect(outcome(send(reopened, 30))).to.equal('30-30');
      await again.logManager.close();
    });
  }

  it('is recognized by its remaining batches after a truncation (rule 2)', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    for (let sequence = 0; sequence < 30; sequence++) send(log, sequence);
    await log.flush();
    await log.truncateTo(12 as typeof log.logEndOffset);
    expect(outcome(send(log, 11))).to.equal('again 11-11');
    expect(outcome(send(log, 13))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(outcome(send(log, 12))).to.equal('12-12');
    await world.logManager.close();
  });

  it('expires after producer.id.expiration.ms without appends', async () => {
    const world = await openLogManager();
    const log = await openLog(world, {
      ...defaultLogConfig,
      producerIdExpirationMs: 5000,
      retentionMs: NO_LIMIT,
    });
    send(log, 7);
    await log.flush();
    // The records have timestamp 1000. Old records do not mean that their producer is inactive.
    const clean = (): Promise<number> => log.runRetention(world.clock.wallMs(), log.logEndOffset);
    await clean();
    expect(outcome(send(log, 7)), 'a retry of a recent append').to.equal('again 0-0');
    world.clock.jumpWall(86_400_000);
    await clean();
    expect(outcome(send(log, 100)), 'the wall clock jumped').to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    await world.clock.advance(4_999);
    await clean();
    expect(outcome(send(log, 100))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    await world.clock.advance(1);
    await clean();
    expect(outcome(send(log, 100))).to.equal('1-1');
    await world.logManager.close();
  });

  it('is forgotten if there are too many producers and it was inactive for the longest time', async () => {
    const world = await openLogManager(undefined, { maxProducerIds: 3 });
    const log = await openLog(world);
    for (const producerId of [1, 2, 3, 1, 4])
      send(log, producerId === 1 ? log.nextOffset && 1 : 0, { producerId });
    const gap = (producerId: number): string => outcome(send(log, 500, { producerId }));
    expect(gap(1)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(gap(3)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(gap(2), 'unknown again').to.match(/^\d/);
    await world.logManager.close();
  });
});

describe('a producer snapshot file', () => {
  it('has version 1 of the Kafka format', async () => {
    const world = await openLogManager(undefined, ALWAYS_CHECKPOINT);
    const log = await openLog(world);
    send(log, 5, { records: 3, epoch: 2, producerId: 77 });
    await world.logManager.close();
    const bytes = Buffer.from(world.disk.contents().get(`data/${NAME}/00000000000000000003.snapshot`)!);
    expect(bytes.readInt16BE(0), 'version').to.equal(1);
    expect(bytes.readUInt32BE(2), 'CRC of the rest').to.equal(crc32c(bytes.subarray(6)));
    expect(bytes.readInt32BE(6), 'entries').to.equal(1);
    expect(bytes.readBigInt64BE(10)).to.equal(77n);
    expect(bytes.readInt16BE(18)).to.equal(2);
    expect(bytes.readInt32BE(20)).to.equal(7);
    expect(bytes.readBigInt64BE(24)).to.equal(2n);
    expect(bytes.readInt32BE(32)).to.equal(2);
    expect(bytes.readBigInt64BE(36)).to.equal(1000n);
    expect(bytes.readInt32BE(44)).to.equal(-1);
    expect(bytes.readBigInt64BE(48)).to.equal(-1n);
  });

  it('can be read without the Tidemark trailer, as Kafka writes it', () => {
    const bytes = Buffer.alloc(56);
    bytes.writeInt16BE(1, 0);
    bytes.writeInt32BE(1, 6);
    bytes.writeBigInt64BE(77n, 10);
    bytes.writeInt16BE(2, 18);
    bytes.writeInt32BE(7, 20);
    bytes.writeBigInt64BE(102n, 24);
    bytes.writeInt32BE(2, 32);
    bytes.writeBigInt64BE(1000n, 36);
    bytes.writeInt32BE(-1, 44);
    bytes.writeBigInt64BE(-1n, 48);
    bytes.writeUInt32BE(crc32c(bytes.subarray(6)), 2);
    const [entry] = decodeProducerSnapshot(bytes)!;
    expect(entry!.batches).to.deep.equal([
      { epoch: 2, baseSequence: 5, lastSequence: 7, baseOffset: 100, lastOffset: 102, timestamp: 1000 },
    ]);
  });

  it('is ignored if it is damaged, and the state is rebuilt from the log', async () => {
    const world = await openLogManager(undefined, ALWAYS_CHECKPOINT);
    const log = await openLog(world);
    for (let sequence = 0; sequence < 6; sequence++) send(log, sequence);
    await world.logManager.close();
    const path = `data/${NAME}/00000000000000000006.snapshot`;
    const good = world.disk.contents().get(path)!;
    fc.assert(
      fc.property(fc.nat(good.length - 1), fc.integer({ min: 1, max: 255 }), (at, bits) => {
        const bad = new Uint8Array(good);
        bad[at]! ^= bits;
        expect(decodeProducerSnapshot(bad)).to.equal(undefined);
        expect(decodeProducerSnapshot(good.subarray(0, at))).to.equal(undefined);
      }),
    );
    const file = await world.disk.open(path, 'write');
    await file.write([new Uint8Array([0xff])], 12);
    await file.close();
    const again = await openLogManager(world.disk);
    const reopened = await again.logManager.openPartition(NAME, TOPIC_ID, defaultLogConfig);
    expect(outcome(send(reopened, 3))).to.equal('again 3-3');
    expect(outcome(send(reopened, 6))).to.equal('6-6');
    await again.logManager.close();
  });
});

describe('a replica that starts after deleted records', () => {
  const isStartProducers = (path: string): boolean => path.includes('start-producers');

  /**
   * Producer 9 has only deleted records, at 0 to 3. Producer 8 has sequence 0 at offset 4, and 1 and 2 in a
   * batch at 5.
   */
  async function started(logStartOffset: number, firstBatchOffset = logStartOffset) {
    const leaderWorld = await openLogManager();
    const leader = await openLog(leaderWorld);
    send(leader, 0, { records: 2 });
    send(leader, 2, { records: 2 });
    send(leader, 0, { producerId: 8 });
    send(leader, 1, { producerId: 8, records: 2 });
    await leader.flush();
    expect(leader.producers.snapshotAtStart()).to.equal(undefined);
    await leader.deleteRecordsBefore(at(logStartOffset));
    const start = { firstBatchOffset: at(firstBatchOffset), producers: leader.producers.snapshotAtStart() };
    await leaderWorld.logManager.close();
    const world = await openLogManager();
    const log = await openLog(world);
    const crashes: World['disk'][] = [];
    const stop = world.disk.observe(() => {
      for (const kept of ['nothing', 'all'] as const) crashes.push(world.disk.fork(kept, new SimPrng(1)));
    });
    await log.truncateFullyAndStartAt(at(logStartOffset), start);
    stop();
    return { world, log, crashes };
  }

  for (const start of [5, 6]) {
    it(`recognizes a retry after a crash at any step of its restart at offset ${start}`, async () => {
      const { world, crashes } = await started(start, 5);
      await world.logManager.close();
      const outcomes = new Set<string>();
      for (const disk of crashes) {
        const first = await openLogManager(disk);
        const restarted = await openLog(first);
        if (restarted.logStartOffset === 0) continue;
        // The state must also survive a second crash, when the log is no longer empty.
        send(restarted, 0, { producerId: 7 });
        await restarted.flush();
        const second = await openLogManager(disk.crash('nothing', new SimPrng(1)));
        outcomes.add(outcome(send(await openLog(second), 2, { records: 2 })));
        await second.logManager.close();
      }
      expect([...outcomes]).to.deep.equal(['again 2-3']);
    });
  }

  it('restarts although the producer state has taken the space for a checkpoint', async () => {
    const { world, log } = await started(5);
    world.disk.inject({
      operation: 'write',
      path: (path) => path.includes('log-start'),
      error: 'ENOSPC',
      times: 1,
    });
    await log.truncateFullyAndStartAt(at(20), { producers: log.producers.snapshotAtStart() });
    expect([log.logStartOffset, log.producers.all.length]).to.deep.equal([20, 2]);
    await world.logManager.close();
  });

  it('keeps its log if the disk fails while it saves the producer state', async () => {
    const { world, log } = await started(5);
    world.disk.inject({ operation: 'sync', path: isStartProducers, error: 'EIO', times: 1 });
    const restart = log.truncateFullyAndStartAt(at(20), { producers: log.producers.snapshotAtStart() });
    expect(await restart.catch(String)).to.include('KAFKA_STORAGE_ERROR');
    expect(world.offline).to.have.length(1);
    const next = await openLogManager(world.disk.crash('all', new SimPrng(1)));
    expect((await openLog(next)).logStartOffset).to.equal(5);
    await next.logManager.close();
  });

  it('warns, and keeps the folder online, if it may not read the saved producer state', async () => {
    const { world, crashes } = await started(5);
    await world.logManager.close();
    const warnings: string[] = [];
    for (const disk of crashes) {
      const next = await openLogManager(disk);
      disk.inject({ operation: 'open', path: isStartProducers, error: 'EACCES', times: 1 });
      await openLog(next);
      expect(next.offline).to.deep.equal([]);
      warnings.push(...next.warnings);
      await next.logManager.close();
    }
    expect(warnings.join()).to.include('may be forgotten');
  });

  it('does not return to the producers of an earlier restart at the same offset', async () => {
    const { world, log } = await started(5);
    await log.truncateFullyAndStartAt(at(5));
    const next = await openLogManager(world.disk.crash('nothing', new SimPrng(1)));
    expect((await openLog(next)).producers.all).to.deep.equal([]);
    await next.logManager.close();
  });

  for (const isCrashed of [false, true]) {
    it(`knows the sequences of their producers${isCrashed ? ' after a crash' : ''}`, async () => {
      let { world, log } = await started(5);
      if (isCrashed) {
        world = await openLogManager(world.disk.crash('nothing', new SimPrng(1)));
        log = await openLog(world);
      }
      expect(outcome(send(log, 5))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
      expect(outcome(send(log, 0, { records: 2 }))).to.equal('again 0-1');
      expect(outcome(send(log, 1, { producerId: 8, records: 2 })), 'not copied yet').to.equal('5-6');
      expect(outcome(send(log, 4))).to.equal('7-7');
      await world.logManager.close();
    });
  }

  async function copyOf(leader: PartitionLog): Promise<{ world: World; log: PartitionLog }> {
    const world = await openLogManager();
    const log = await openLog(world);
    await log.truncateFullyAndStartAt(leader.logStartOffset, {
      producers: leader.producers.snapshotAtStart(),
    });
    return { world, log };
  }

  it('knows an epoch that a deleted marker has raised', async () => {
    const leaderWorld = await openLogManager();
    const leader = await openLog(leaderWorld);
    append(leader, batchOf({ producerId: 9, producerEpoch: 0, baseSequence: 0, isTransactional: true }));
    mark(leader, { producerId: 9, producerEpoch: 1 });
    await leader.flush();
    await leader.deleteRecordsBefore(at(2));
    const { world, log } = await copyOf(leader);
    expect(outcome(send(log, 1))).to.equal('INVALID_PRODUCER_EPOCH');
    expect(outcome(send(log, 1, { epoch: 1 }))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(outcome(send(log, 0, { epoch: 1 }))).to.equal('2-2');
    await Promise.all([world.logManager.close(), leaderWorld.logManager.close()]);
  });

  it('gets at most 1,000 producers, and prefers producers without remaining records', async () => {
    const leaderWorld = await openLogManager();
    const leader = await openLog(leaderWorld);
    send(leader, 0);
    for (const sequence of [0, 1]) {
      for (let producerId = 100; producerId < 1_100; producerId++) send(leader, sequence, { producerId });
    }
    await leader.flush();
    await leader.deleteRecordsBefore(at(1_001));
    const { world, log } = await copyOf(leader);
    expect(log.producers.all).to.have.length(1_000);
    expect(outcome(send(log, 2))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    await Promise.all([world.logManager.close(), leaderWorld.logManager.close()]);
  });

  it('replays a batch that contains the offset of the last snapshot', async () => {
    const { world, log } = await started(6, 5);
    await log.checkpoint();
    const copied = {
      producerId: 8,
      producerEpoch: 0,
      baseSequence: 1,
      records: 2,
      baseOffset: 5,
      leaderEpoch: 1,
    };
    expect(outcome(append(log, batchOf(copied), { origin: 'follower' }))).to.equal('5-6');
    send(log, 4);
    await log.flush();
    await log.truncateTo(at(7));
    expect(outcome(send(log, 3, { producerId: 8 }))).to.equal('7-7');
    expect(outcome(send(log, 5))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    await log.truncateTo(at(6));
    expect(outcome(send(log, 2, { records: 2 })), 'without the first batch').to.equal('again 2-3');
    await world.logManager.close();
  });
});
