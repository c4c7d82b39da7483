// Every file of a log folder is missing, empty, truncated or zeroed, after a clean and after an unclean
// shutdown. The log then shows exactly what it showed before. Only a log that has lost records is not opened,
// and the error says which.

import { expect } from 'chai';
import { NO_LIMIT } from '@tidemark/config';
import { TidemarkError, type ProducerId } from '@tidemark/core';
import { ACCEPT_LOSS_FILE, type LogConfig, type PartitionLog } from '@tidemark/log';
import { fileDamages, SimPrng, type SimDisk } from '@tidemark/simulation';
import { cleanAll } from './compaction-scenario.ts';
import {
  append,
  appended,
  at,
  batchOf,
  epoch,
  NAME,
  openLogManager,
  openLog,
  readAll,
  smallSegments,
  valuesOf,
  type World,
} from './scenario.ts';
import { hiddenRecords, indexSegments } from './search-scenario.ts';
import { abortedIn, committedValues, Transactor } from './transaction-scenario.ts';

const DIRECTORY = `data/${NAME}`;
const ROUNDS = 12;
const timeOf = (round: number): number => 1_000 + round * 10;

const configs = {
  delete: { ...smallSegments, indexIntervalBytes: 100, retentionMs: NO_LIMIT },
  compact: { ...smallSegments, indexIntervalBytes: 100, cleanupPolicy: 'compact', minCleanableDirtyRatio: 0 },
} satisfies Record<string, LogConfig>;

/**
 * Writes transactions that cross segments, three leader epochs, and an open transaction. Deletes records
 * within the first segment.
 */
async function fill(world: World, config: LogConfig): Promise<PartitionLog> {
  const log = await openLog(world, config);
  for (const leaderEpoch of [0, 0, 0, 0, 1])
    await appended(log, { text: 'early', key: `${log.nextOffset}`, leaderEpoch });
  await log.flush();
  await log.deleteRecordsBefore(at(2));
  const [long, short] = [new Transactor(log, 1), new Transactor(log, 2)];
  for (let round = 0; round < ROUNDS; round++) {
    const timestampMs = timeOf(round);
    long.write(`long ${round}`, { key: `long ${round}`, timestampMs });
    short.write(`short ${round}`, { key: `short ${round}`, timestampMs });
    short.end(round % 3 === 0 ? 'commit' : 'abort');
    if (round % 5 === 4) long.end(round === 4 ? 'abort' : 'commit');
    await appended(log, { text: `plain ${round}`, key: 'plain', timestampMs });
    if (round === 7) await cleanAll(world);
  }
  append(log, batchOf({ text: 'last', key: 'last' }), { leaderEpoch: epoch(12) });
  await world.logManager.checkpoint();
  await world.logManager.saveHighWatermarks(new Map([[NAME, log.logEndOffset]]));
  await indexSegments(log);
  await world.disk.syncDirectory(DIRECTORY);
  return log;
}

/** Everything that clients and other replicas can learn from the log. */
async function viewOf(log: PartitionLog): Promise<unknown> {
  const byTime = [];
  for (let round = 0; round <= ROUNDS; round++)
    byTime.push(await log.offsetForTimestamp(timeOf(round), log.logEndOffset));
  return {
    offsets: [log.logStartOffset, log.lastStableOffset(log.logEndOffset), log.logEndOffset],
    batches: (await readAll(log)).map(({ baseOffset }) => baseOffset),
    committed: await committedValues(log),
    byTime,
    newest: await log.maxTimestamp(),
    epochs: log.leaderEpochs,
    producers: [1, 2]
      .map((id) => log.producers.get(id as ProducerId))
      .map((each) => [each?.epoch, each?.currentTxnFirstOffset]),
    hidden: await hiddenRecords(log),
  };
}

const filesOf = (disk: SimDisk): string[] =>
  [...disk.contents().keys()].filter((path) => !path.endsWith('/') && !path.endsWith('.deleted'));
const segmentsOf = (disk: SimDisk): [string, Uint8Array][] =>
  [...disk.contents()].filter(([path]) => path.startsWith(DIRECTORY) && path.endsWith('.log'));
const copyOf = (disk: SimDisk): SimDisk => disk.fork('all', new SimPrng(1));

async function stopped(config: LogConfig, isClean: boolean): Promise<{ disk: SimDisk; expected: unknown }> {
  const world = await openLogManager();
  const expected = await viewOf(await fill(world, config));
  if (isClean) await world.logManager.close();
  return { disk: world.disk.fork('nothing', new SimPrng(1)), expected };
}

/** Also after the next crash, and after the next clean shutdown. */
async function expectRestored(
  disk: SimDisk,
  config: LogConfig,
  expected: unknown,
  what: string,
): Promise<void> {
  const world = await openLogManager(disk);
  const log = await openLog(world, config).catch((cause: unknown) =>
    expect.fail(`${what}: ${String(cause)}`),
  );
  const crashed = await openLogManager(disk.fork('nothing', new SimPrng(1)));
  expect(await viewOf(log), what).to.deep.equal(expected);
  expect(await viewOf(await openLog(crashed, config)), `${what}, then a crash`).to.deep.equal(expected);
  await indexSegments(log);
  await world.logManager.close();
  const again = await openLogManager(disk);
  expect(await viewOf(await openLog(again, config)), `${what}, then a restart`).to.deep.equal(expected);
  expect(again.warnings, `${what} is repaired on disk`).to.deep.equal([]);
}

/** Also at the next start. Returns the message. */
async function expectRejected(disk: SimDisk, config: LogConfig, what: string): Promise<string> {
  const before = segmentsOf(disk);
  let message = '';
  for (let start = 0; start < 2; start++) {
    const world = await openLogManager(disk);
    const error = await openLog(world, config).catch((cause: unknown) => cause);
    expect(error, what).to.be.instanceOf(TidemarkError).and.to.include({ error: 'CORRUPT_MESSAGE' });
    ({ message } = error as TidemarkError);
    expect(world.offline, what).to.deep.equal([]);
    await appended(await openLog(world, config, 'others-0'));
    await world.logManager.deletePartition('others-0');
    await world.logManager.close();
  }
  expect(segmentsOf(disk), `${what}: the segments are unchanged`).to.deep.equal(before);
  return message;
}

for (const [policy, config] of Object.entries(configs)) {
  for (const isClean of [true, false]) {
    describe(`a log with cleanup.policy=${policy} after ${isClean ? 'a clean shutdown @extended' : 'a power failure'}`, () => {
      let intact: SimDisk;
      let expected: unknown;
      before(async () => {
        ({ disk: intact, expected } = await stopped(config, isClean));
      });

      it('has every kind of file', () => {
        const kinds = new Set(filesOf(intact).map((path) => path.replace(/^.*\/\d*/, '')));
        expect([...kinds]).to.have.members([
          ...'.log .index .timeindex .txnindex .searchindex .snapshot leader-epoch-checkpoint partition.metadata manifest'.split(
            ' ',
          ),
          ...'recovery-point-offset flushed-offset log-start-offset replication-offset topic-id'
            .split(' ')
            .map((name) => `${name}-checkpoint`),
          ...(policy === 'compact' ? ['cleaner-offset-checkpoint'] : []),
          ...(isClean ? ['.clean-shutdown'] : []),
        ]);
        expect(segmentsOf(intact).length).to.be.above(3);
      });

      for (const damage of fileDamages) {
        it(`is restored if any file but a segment is ${damage}${damage === 'zeroed' ? '' : ' @extended'}`, async () => {
          for (const path of filesOf(intact).filter((each) => !each.endsWith('.log'))) {
            const disk = copyOf(intact);
            disk.damage(path, damage);
            await expectRestored(disk, config, expected, path);
          }
        });

        it(`is restored if all files of its directory but the segments, or all checkpoints, are ${damage}`, async () => {
          for (const pattern of [/index$/, /-0\/.*(?<!\.log)$/, /^data\/[^/]*$/]) {
            const disk = copyOf(intact);
            for (const path of filesOf(disk)) if (pattern.test(path)) disk.damage(path, damage);
            await expectRestored(disk, config, expected, String(pattern));
          }
        });

        it(`is not opened if any segment is ${damage}`, async () => {
          for (const [path] of segmentsOf(intact)) {
            const disk = copyOf(intact);
            disk.damage(path, damage);
            expect(await expectRejected(disk, config, path)).to.match(/offsets? .*\d/);
          }
        });
      }

      it('is not opened if its directory is missing or empty', async () => {
        const disk = copyOf(intact);
        await disk.removeTree(DIRECTORY);
        expect(await expectRejected(disk, config, 'missing')).to.contain('has lost its directory');
        await disk.makeDirectory(DIRECTORY);
        expect(await expectRejected(disk, config, 'empty')).to.contain('it has no segments');
      });

      it('is not opened if both copies of its start offset are lost', async () => {
        const disk = copyOf(intact);
        for (const path of ['data/log-start-offset-checkpoint', `${DIRECTORY}/manifest`])
          disk.damage(path, 'zeroed');
        expect(await expectRejected(disk, config, 'zeroed')).to.contain('may contain deleted records');
      });

      it('keeps the other segments once an operator accepts the loss of one', async () => {
        const all = await valuesOf(await openLog(await openLogManager(copyOf(intact)), config));
        for (const damage of ['missing', 'halved', 'zeroed'] as const) {
          const disk = copyOf(intact);
          disk.damage(segmentsOf(disk)[1]![0], damage);
          await (await disk.open(`${DIRECTORY}/${ACCEPT_LOSS_FILE}`, 'create')).close();
          const world = await openLogManager(disk);
          const left = await valuesOf(await openLog(world, config));
          expect([left[0], left.at(-1), left.length < all.length]).to.deep.equal([all[0], 'last', true]);
          expect(filesOf(disk).join()).not.to.contain(ACCEPT_LOSS_FILE);
          const crashed = await openLogManager(disk.fork('nothing', new SimPrng(1)));
          expect(await valuesOf(await openLog(crashed, config))).to.deep.equal(left);
          await world.logManager.close();
          expect(await valuesOf(await openLog(await openLogManager(disk), config))).to.deep.equal(left);
        }
      });
    });
  }
}

describe('a log of a version without manifests', () => {
  const config = configs.delete;
  let intact: SimDisk;
  let expected: unknown;
  before(async () => {
    ({ disk: intact, expected } = await stopped(config, true));
    for (const path of [`${DIRECTORY}/manifest`, 'data/topic-id-checkpoint']) intact.damage(path, 'missing');
  });

  for (const damage of fileDamages) {
    it(`is restored if an index, partition.metadata or the log start offsets are ${damage}${damage === 'zeroed' ? '' : ' @extended'}`, async () => {
      for (const path of filesOf(intact).filter((each) =>
        /\.(time|txn)?index$|metadata$|log-start/.test(each),
      )) {
        const disk = copyOf(intact);
        disk.damage(path, damage);
        await expectRestored(disk, config, expected, path);
      }
    });

    it(`is not opened if a segment after the first is ${damage}`, async () => {
      for (const [path] of segmentsOf(intact).slice(1)) {
        const disk = copyOf(intact);
        disk.damage(path, damage);
        await expectRejected(disk, config, path);
      }
    });
  }

  it('reads only the segments that a reader of committed records needs', async () => {
    const disk = copyOf(intact);
    const log = await openLog(await openLogManager(disk), config);
    const read = new Set<string>();
    disk.observe(({ path }) => {
      if (path.endsWith('.log')) read.add(path);
    });
    await abortedIn(log, 2, 4);
    expect([...read]).to.deep.equal([segmentsOf(disk)[0]![0]]);
  });
});

describe('a log that crashed before its first checkpoint', () => {
  it('is not opened without a segment that was rolled or acknowledged', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    for (let index = 0; index < 40; index++) await appended(log);
    await log.flush();
    await world.logManager.saveHighWatermarks(new Map([[NAME, log.logEndOffset]]));
    for (const [path] of segmentsOf(world.disk)) {
      const disk = copyOf(world.disk);
      disk.damage(path, 'missing');
      await expectRejected(disk, smallSegments, path);
    }
  });
});

describe('a running log', () => {
  it('rebuilds an index of aborted transactions that disappears or shrinks', async () => {
    for (const damage of ['missing', 'shortened by 34'] as const) {
      const world = await openLogManager();
      const log = await fill(world, configs.delete);
      const expected = await abortedIn(log);
      for (const path of filesOf(world.disk)) if (path.endsWith('.txnindex')) world.disk.damage(path, damage);
      expect(await abortedIn(log)).to.deep.equal(expected);
    }
  });
});
