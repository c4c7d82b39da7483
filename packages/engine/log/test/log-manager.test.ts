import { expect } from 'chai';
import { DiskError, TidemarkError, topicIdFromBytes, type LeaderEpoch, type Offset } from '@tidemark/core';
import { defaultLogConfig, LogManager, type PartitionLog } from '@tidemark/log';
import { SimClock, SimPrng, type SimDisk } from '@tidemark/simulation';
import {
  ALWAYS_CHECKPOINT,
  append,
  appended,
  batchOf,
  brokerEpoch,
  NAME,
  openLogManager,
  openLog,
  smallSegments,
  TOPIC_ID,
  valuesOf,
} from './scenario.ts';

async function failureOf(work: Promise<unknown>): Promise<unknown> {
  return work.then(
    () => undefined,
    (error: unknown) => error,
  );
}

describe('a log folder', () => {
  it('can only be opened once at a time', async () => {
    const first = await openLogManager();
    const second = await failureOf(openLogManager(first.disk));
    expect(second).to.be.instanceOf(DiskError).and.to.include({ code: 'ELOCKED' });
    await first.logManager.close();
    await (await openLogManager(first.disk)).logManager.close();
  });

  it('accepts only names of the form <topic>-<partition>, and no paths', async () => {
    const { logManager } = await openLogManager();
    const bad = [
      '..-0',
      '.-0',
      'a/b-0',
      '../x-0',
      'x',
      'x-',
      '-0',
      'x-01',
      'x-1.5',
      'x-2147483648',
      'ä-0',
      '',
    ];
    for (const name of bad) {
      const error = await failureOf(logManager.openPartition(name, TOPIC_ID, defaultLogConfig));
      expect(error, name)
        .to.be.instanceOf(TidemarkError)
        .and.to.include({ error: 'INVALID_TOPIC_EXCEPTION' });
    }
    const log = await logManager.openPartition('my-topic.v1-2147483647', TOPIC_ID, defaultLogConfig);
    expect(logManager.listPartitions()).to.deep.equal([
      { name: 'my-topic.v1-2147483647', topic: 'my-topic.v1', partition: 2147483647, topicId: TOPIC_ID },
    ]);
    expect(await logManager.openPartition('my-topic.v1-2147483647', TOPIC_ID, defaultLogConfig)).to.equal(
      log,
    );
    await logManager.close();
  });

  it('stores topic ids in the Kafka format and rejects a partition of another topic', async () => {
    const world = await openLogManager();
    await openLog(world);
    const text = Buffer.from(world.disk.contents().get(`data/${NAME}/partition.metadata`)!).toString();
    expect(text).to.equal(`version: 0\ntopic_id: ${TOPIC_ID}`);
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const other = topicIdFromBytes(new Uint8Array(16).fill(9));
    const error = await failureOf(again.logManager.openPartition(NAME, other, defaultLogConfig));
    expect(error).to.include({ error: 'INCONSISTENT_TOPIC_ID' });
    await openLog(again);
    await again.logManager.close();
  });

  it('frees the name of a deleted partition at once and removes its files after file.delete.delay.ms', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...defaultLogConfig, fileDeleteDelayMs: 300 });
    await appended(log, { text: 'old' });
    await world.logManager.checkpoint();
    await world.logManager.deletePartition(NAME);
    expect(world.logManager.listPartitions()).to.deep.equal([]);
    const rejected = log.append(new Uint8Array(0), [], { leaderEpoch: 1 as never, origin: 'leader' });
    expect(rejected).to.include({ ok: false, error: 'UNKNOWN_TOPIC_OR_PARTITION' });
    const recreated = await openLog(world);
    expect([recreated.logStartOffset, recreated.logEndOffset]).to.deep.equal([0, 0]);
    const doomed = (): string[] =>
      [...world.disk.contents().keys()].filter((path) => path.endsWith('-delete/'));
    expect(doomed()).to.have.length(1);
    await world.clock.advance(300);
    await new Promise((resolve) => setImmediate(resolve));
    expect(doomed()).to.deep.equal([]);
    await world.logManager.close();
  });

  it('does not access the directory of a deleted partition, even if its segments were just rolled', async () => {
    for (let turns = 0; turns < 60; turns++) {
      const world = await openLogManager();
      const log = await openLog(world, smallSegments);
      for (let index = 0; index < 30; index++) append(log, batchOf({ text: 'x'.repeat(150) }));
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      await world.logManager.deletePartition(NAME);
      let isLate = false;
      world.disk.observe(({ path }) => {
        if (path.includes(`data/${NAME}/`)) isLate = true;
      });
      await new Promise((resolve) => setImmediate(resolve));
      expect([world.logManager.offline, isLate], `deleted after ${turns} turns`).to.deep.equal([
        undefined,
        false,
      ]);
      await world.logManager.close();
    }
  });

  it('keeps a partition whose deletion failed, with its leader epochs and log start offset', async () => {
    const before = await openLogManager();
    await appended(await openLog(before));
    await before.logManager.close();
    const world = await openLogManager(before.disk);
    expect(world.logManager.cleanShutdown).not.to.equal(undefined);
    const log = await openLog(world, smallSegments);
    for (let leaderEpoch = 2; leaderEpoch < 12; leaderEpoch++) {
      log.assignLeaderEpoch(leaderEpoch as LeaderEpoch);
      await appended(log, { leaderEpoch, text: 'x'.repeat(150) });
    }
    await log.deleteRecordsBefore(1 as Offset);
    const epochs = log.leaderEpochs;
    world.disk.inject({ operation: 'rename', error: 'ENOSPC', path: (path) => path.includes(NAME) });
    expect(await failureOf(world.logManager.deletePartition(NAME))).to.include({
      error: 'KAFKA_STORAGE_ERROR',
    });
    expect(world.logManager.listPartitions()).to.have.length(1);
    const again = await openLog(world, smallSegments);
    expect(again).not.to.equal(log);
    expect([again.logStartOffset, again.logEndOffset]).to.deep.equal([1, 11]);
    expect(again.leaderEpochs).to.deep.equal(epochs);
    await world.logManager.deletePartition(NAME);
    expect(world.logManager.listPartitions()).to.deep.equal([]);
    await world.logManager.close();
  });

  it('completes interrupted deletions at the next start', async () => {
    const world = await openLogManager();
    await appended(await openLog(world));
    await world.logManager.deletePartition(NAME);
    const again = await openLogManager(world.disk.crash('all', new SimPrng(1)));
    expect([...again.disk.contents().keys()].filter((path) => path.includes('delete'))).to.deep.equal([]);
    expect(again.logManager.listPartitions()).to.deep.equal([]);
    await again.logManager.close();
  });

  it('never reuses data of a deleted partition for its successor, wherever a crash interrupts the deletion', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    for (let index = 0; index < 20; index++) await appended(log, { text: 'old' });
    await log.flush();
    await log.deleteRecordsBefore(7 as Offset);
    await world.logManager.checkpoint();
    const forks: SimDisk[] = [];
    world.disk.observe((_, phase) => {
      if (phase === 'after')
        for (const mode of ['nothing', 'all'] as const) forks.push(world.disk.fork(mode, new SimPrng(1)));
    });
    await world.logManager.deletePartition(NAME);
    await appended(await openLog(world), { text: 'new' });
    expect(forks.length).to.be.greaterThan(20);
    const seen = new Set<string>();
    for (const disk of forks) {
      const again = await openLogManager(disk);
      const reopened = await openLog(again);
      const values = await valuesOf(reopened);
      seen.add(`${reopened.logStartOffset}-${reopened.logEndOffset}`);
      if (values[0] === 'old') expect(values).to.have.length(13);
      else {
        expect(reopened.logStartOffset).to.equal(0);
        await appended(reopened, { text: 'next' });
        await reopened.flush();
        const third = await openLogManager(again.disk.crash('nothing', new SimPrng(1)));
        const kept = await openLog(third);
        expect(await valuesOf(kept)).to.deep.equal([...values, 'next']);
      }
    }
    expect([...seen]).to.include.members(['7-20', '0-0']);
  });

  it('reports a failed close, releases its lock and writes no clean shutdown marker', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await appended(log, { text: 'a' });
    await log.flush();
    world.disk.capacityBytes = world.disk.usedBytes;
    expect(await failureOf(world.logManager.close())).to.include({ error: 'KAFKA_STORAGE_ERROR' });
    world.disk.capacityBytes = Infinity;
    const again = await openLogManager(world.disk);
    expect(again.logManager.cleanShutdown).to.equal(undefined);
    expect(await valuesOf(await openLog(again))).to.deep.equal(['a']);
    await again.logManager.close();
  });

  it('removes the clean shutdown marker when it is opened (rule 8)', async () => {
    const first = await openLogManager();
    await appended(await openLog(first), { text: 'a' });
    await first.logManager.close({ brokerEpoch: brokerEpoch(7) });
    const second = await openLogManager(first.disk);
    expect(second.logManager.cleanShutdown).to.deep.equal({ version: 1, brokerEpoch: 7 });
    const third = await openLogManager(second.disk.crash('nothing', new SimPrng(1)));
    expect(third.logManager.cleanShutdown).to.equal(undefined);
    expect(await valuesOf(await openLog(third))).to.deep.equal(['a']);
    await third.logManager.close();
  });

  it('ignores an invalid clean shutdown marker', async () => {
    for (const text of ['', '{', '[]', '{"version":9,"brokerEpoch":1}', '{"version":1}']) {
      const first = await openLogManager();
      await first.logManager.close();
      const file = await first.disk.open('data/.clean-shutdown', 'create');
      await file.truncate(0);
      await file.write([Buffer.from(text)], 0);
      await file.close();
      const second = await openLogManager(first.disk);
      expect(second.logManager.cleanShutdown, text).to.equal(undefined);
      await second.logManager.close();
    }
  });

  it('writes no checkpoint files for an empty log', async () => {
    const world = await openLogManager(undefined, ALWAYS_CHECKPOINT);
    const log = await openLog(world);
    log.assignLeaderEpoch(3 as LeaderEpoch);
    const files = (disk: SimDisk): string[] =>
      [...disk.contents().keys()].filter((path) => path.startsWith(`data/${NAME}/`));
    const before = files(world.disk);
    await world.logManager.checkpoint();
    expect(files(world.disk)).to.deep.equal(before);
    const again = await openLogManager(world.disk.crash('nothing', new SimPrng(1)), ALWAYS_CHECKPOINT);
    const recovered = await openLog(again);
    expect([recovered.logStartOffset, recovered.nextOffset]).to.deep.equal([0, 0]);
    recovered.assignLeaderEpoch(4 as LeaderEpoch);
    await appended(recovered, { leaderEpoch: 4 });
    await again.logManager.checkpoint();
    expect(files(again.disk).map((path) => path.slice(path.lastIndexOf('/') + 1))).to.include.members([
      'leader-epoch-checkpoint',
      '00000000000000000001.snapshot',
    ]);
    await again.logManager.close();
  });

  it('saves recovery points, log start offsets and high watermarks like Kafka, also for partitions that are not open', async () => {
    const first = await openLogManager(undefined, ALWAYS_CHECKPOINT);
    for (const name of ['b-x-1', 'a-0']) {
      const log = await openLog(first, defaultLogConfig, name);
      for (let index = 0; index < 5; index++) await appended(log);
      await log.flush();
    }
    await first.logManager.partition('a-0')!.deleteRecordsBefore(2 as Offset);
    await first.logManager.saveHighWatermarks(
      new Map([
        ['a-0', 4 as Offset],
        ['gone-0', 9 as Offset],
      ]),
    );
    await first.logManager.checkpoint();
    const text = (name: string): string => Buffer.from(first.disk.contents().get(`data/${name}`)!).toString();
    expect(text('recovery-point-offset-checkpoint')).to.equal('0\n2\nb-x 1 5\na 0 5\n');
    expect(text('log-start-offset-checkpoint')).to.equal('0\n2\nb-x 1 0\na 0 2\n');
    expect(text('replication-offset-checkpoint')).to.equal('0\n1\na 0 4\n');

    const second = await openLogManager(first.disk.crash('nothing', new SimPrng(1)));
    expect(second.logManager.savedHighWatermark('a-0')).to.equal(4);
    await openLog(second, defaultLogConfig, 'b-x-1');
    await second.logManager.checkpoint();
    const third = await openLogManager(second.disk.crash('nothing', new SimPrng(1)));
    const log = await openLog(third, defaultLogConfig, 'a-0');
    expect(log.recovery.scannedBytes, 'only the last batches are above the recovery point').to.be.lessThan(
      500,
    );
    expect(log.logStartOffset).to.equal(2);
    await third.logManager.close();
  });

  it('lowers the saved high watermark when an unclean election truncates the log', async () => {
    for (const [cut, left, kept] of [
      [(log: PartitionLog) => log.truncateTo(3 as Offset), 3, 3],
      [(log: PartitionLog) => log.truncateTo(4 as Offset), 4, 4],
      [(log: PartitionLog) => log.truncateFullyAndStartAt(1 as Offset), 1, 1],
      [(log: PartitionLog) => log.truncateFullyAndStartAt(9 as Offset), 9, 4],
    ] as const) {
      const first = await openLogManager();
      const log = await openLog(first);
      for (let index = 0; index < 5; index++) await appended(log);
      await log.flush();
      await first.logManager.saveHighWatermarks(new Map([[NAME, 4 as Offset]]));
      await cut(log);
      // The next record at this offset comes from another leader.
      expect(log.nextOffset).to.equal(left);
      const second = await openLogManager(first.disk.crash('nothing', new SimPrng(1)));
      expect(second.logManager.savedHighWatermark(NAME), String(left)).to.equal(kept);
      await second.logManager.close();
    }
  });

  it('does not lose a log start offset that a killed process had written but not synced', async () => {
    const first = await openLogManager();
    const log = await openLog(first);
    await appended(log, { records: 3 });
    await log.flush();
    first.disk.inject({ operation: 'syncDirectory', path: (path) => path === 'data', error: 'EIO' });
    await failureOf(log.deleteRecordsBefore(2 as Offset));
    const second = await openLogManager(first.disk.passOn());
    expect((await openLog(second)).durableLogStartOffset).to.equal(2);
    const third = await openLogManager(second.disk.crash('nothing', new SimPrng(1)));
    expect((await openLog(third)).logStartOffset).to.equal(2);
    await third.logManager.close();
  });

  it('keeps running if a checkpoint fails because the disk is full', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await appended(log);
    await log.flush();
    world.disk.capacityBytes = world.disk.usedBytes;
    await world.logManager.checkpoint();
    expect(world.warnings.join()).to.contain('will be retried');
    expect(world.offline).to.deep.equal([]);
    world.disk.capacityBytes = Infinity;
    await world.logManager.checkpoint();
    expect(world.disk.contents().get('data/recovery-point-offset-checkpoint')).to.not.equal(undefined);
    await world.logManager.close();
  });

  it('releases its lock if it cannot be opened', async () => {
    const world = await openLogManager();
    await world.logManager.close();
    world.disk.inject({ operation: 'list', error: 'EIO' });
    const clock = new SimClock();
    const options = {
      disk: world.disk,
      clock,
      prng: new SimPrng(1),
      directory: 'data',
      onOffline: () => undefined,
    };
    expect(await failureOf(LogManager.open(options))).to.be.instanceOf(DiskError);
    const logManager = await LogManager.open(options);
    await logManager.close();
  });

  it('is not marked as clean while a log from an unclean shutdown has not been recovered', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    await appended(log, { leaderEpoch: 1 });
    await log.checkpoint();
    await appended(log, { leaderEpoch: 2 });
    await log.flush();
    const killed = await openLogManager(world.disk.crash('nothing', new SimPrng(1)));
    await killed.logManager.close();
    const again = await openLogManager(killed.disk);
    expect(again.logManager.cleanShutdown).to.equal(undefined);
    const found = await openLog(again);
    expect(found.leaderEpochs).to.deep.equal([
      { epoch: 1, startOffset: 0 },
      { epoch: 2, startOffset: 1 },
    ]);
    await again.logManager.close();
    const clean = await openLogManager(again.disk);
    expect(clean.logManager.cleanShutdown).to.not.equal(undefined);
    await clean.logManager.close();
    const untouched = await openLogManager(clean.disk);
    expect(untouched.logManager.cleanShutdown, 'the log was clean and was not opened').to.not.equal(
      undefined,
    );
    await untouched.logManager.close();
  });
});
