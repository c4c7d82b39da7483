import { expect } from 'chai';
import { NO_LIMIT } from '@tidemark/config';
import { encodeUtf8 } from '@tidemark/core';
import type { LogConfig, PartitionLog, SearchPlan } from '@tidemark/log';
import { BatchBuilder, type SearchTerm } from '@tidemark/record';
import { SimPrng, type SimDisk } from '@tidemark/simulation';
import { cleanAll, compacted, put } from './compaction-scenario.ts';
import { append, at, epoch, NAME, openLogManager, openLog, smallSegments, type World } from './scenario.ts';
import { indexingOptions, keyTerm } from './search-scenario.ts';

const header = (name: string, text: string): SearchTerm => ({
  header: encodeUtf8(name),
  value: encodeUtf8(text),
});
const pathOf = (baseOffset: number): string =>
  `data/${NAME}/${String(baseOffset).padStart(20, '0')}.searchindex`;
const indexesOn = (disk: SimDisk): string[] =>
  [...disk.contents().keys()].filter((path) => path.includes('.searchindex'));

function plan(log: PartitionLog, from: number, ...terms: readonly SearchTerm[]): Promise<SearchPlan> {
  return log.search.plan({ from: at(from), upTo: log.logEndOffset, terms, maxBytes: 1 });
}

/** Whether a search for the key, from `offset` on, would read the segment of `offset`. */
async function isRead(log: PartitionLog, offset: number, text: string): Promise<boolean> {
  const found = await plan(log, offset, keyTerm(text));
  return !found.isIndexed || found.sizeBytes > 0;
}

/** Appends one record per batch, with its number as key. The values all have the same size. */
async function fill(log: PartitionLog, from: number, to: number, prefix = 'k'): Promise<void> {
  for (let number = from; number < to; number++) {
    await put(log, [[`${prefix}${String(number).padStart(3, '0')}`, 'x'.repeat(100)]]);
  }
  await log.flush();
}

/** The base offsets of the closed segments. */
function closedSegments({ disk }: World): number[] {
  const names = [...disk.contents().keys()].filter((path) => path.endsWith('.log'));
  return names.map((path) => Number(path.slice(-24, -4))).slice(0, -1);
}

async function indexAll(world: World, log: PartitionLog): Promise<number[]> {
  const bases = closedSegments(world);
  for (const base of bases) expect(await log.search.index(at(base), indexingOptions)).equal(true);
  return bases;
}

async function filled(config: LogConfig = smallSegments): Promise<{ world: World; log: PartitionLog }> {
  const world = await openLogManager();
  const log = await openLog(world, config);
  await fill(log, 0, 30);
  return { world, log };
}

describe('a search index', () => {
  it('rules out what a closed segment does not contain, also after a restart', async () => {
    const { world, log } = await filled();
    const [first = -1, second = -1] = closedSegments(world);
    expect(await plan(log, 0, keyTerm('k000'))).deep.equal({ isIndexed: false, indexable: 0 });
    await indexAll(world, log);
    const check = async (opened: PartitionLog): Promise<void> => {
      for (let number = 0; number < second; number++) {
        expect(await isRead(opened, first, `k${String(number).padStart(3, '0')}`), `k${number}`).equal(true);
      }
      for (let number = second; number < 30; number++) {
        const absent = await plan(opened, first, keyTerm(`k${String(number).padStart(3, '0')}`));
        expect(absent).include({ isIndexed: true, offset: second, sizeBytes: 0 });
      }
      expect(await plan(opened, 29, keyTerm('k000')), 'active').deep.equal({
        isIndexed: false,
        indexable: undefined,
      });
    };
    await check(log);
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    await check(await openLog(again, smallSegments));
    expect(again.warnings).deep.equal([]);
    await again.logManager.close();
  });

  it('contains every header of every record, but no null values', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    const builder = new BatchBuilder({ capacityBytes: 1_024 });
    const headers = [
      { key: 'a', value: encodeUtf8('1') },
      { key: 'a', value: encodeUtf8('2') },
      { key: 'a', value: null },
      { key: 'b', value: encodeUtf8('') },
      { key: 'c', value: null },
    ];
    builder.append(1_000, null, null, headers);
    builder.append(1_000, encodeUtf8(''), null, [{ key: 'd', value: encodeUtf8('é') }]);
    const appended = append(log, builder.build().slice(), { leaderEpoch: epoch(1) });
    expect(appended.ok).equal(true);
    await fill(log, 2, 30);
    await indexAll(world, log);
    const has = async (...terms: SearchTerm[]): Promise<boolean> => {
      const found = await plan(log, 0, ...terms);
      return !found.isIndexed || found.sizeBytes > 0;
    };
    for (const term of [header('a', '1'), header('a', '2'), header('b', ''), header('d', 'é'), keyTerm('')]) {
      expect(await has(term), JSON.stringify(term)).equal(true);
    }
    expect(await has(header('a', '1'), header('d', 'é'))).equal(true);
    for (const term of [header('c', ''), header('a', 'é'), header('1', 'a'), keyTerm('a'), header('', '')]) {
      expect(await has(term), JSON.stringify(term)).equal(false);
    }
    expect(await has(header('a', '1'), keyTerm('a'))).equal(false);
    await world.logManager.close();
  });

  it('finds about 1 % of the keys that a block does not contain, or less @extended', async () => {
    const world = await openLogManager();
    const log = await openLog(world, { ...smallSegments, segmentBytes: 300_000 });
    const name = (number: number): string => `customer-${number}`;
    for (let batch = 0; batch < 50; batch++) {
      const records = Array.from({ length: 400 }, (_, index) => [name(batch * 400 + index), 'v'] as const);
      await put(log, records);
    }
    await log.flush();
    await indexAll(world, log);
    let wrong = 0;
    for (let number = 0; number < 8_000; number++) expect(await isRead(log, 0, name(number))).equal(true);
    for (let number = 30_000; number < 50_000; number++) if (await isRead(log, 0, name(number))) wrong++;
    expect(wrong).above(0).below(300);
    // About 10 bits for each key.
    expect(world.disk.contents().get(pathOf(0))!.length).below(20_000);
    await world.logManager.close();
  });

  it('is loaded again if others have taken its memory', async () => {
    const { world, log } = await filled();
    const [first = -1, second = -1] = await indexAll(world, log);
    await world.logManager.close();
    for (const [searchIndexCacheBytes, loads] of [
      [1_000_000, 2],
      [1, 4],
    ]) {
      const again = await openLogManager(world.disk, { searchIndexCacheBytes });
      const opened = await openLog(again, smallSegments);
      const loaded = new Set<number>();
      world.disk.observe(({ number, operation, path }) => {
        if (operation === 'open' && path.endsWith('.searchindex')) loaded.add(number);
      });
      for (const base of [first, second, first, second]) {
        expect(await isRead(opened, base, 'k999')).equal(false);
        expect(await isRead(opened, base, `k${String(base).padStart(3, '0')}`)).equal(true);
      }
      expect(loaded.size).equal(loads);
      await again.logManager.close();
    }
  });

  it('is replaced if it is damaged', async () => {
    const { world, log } = await filled();
    await indexAll(world, log);
    await world.logManager.close();
    const intact = world.disk.contents().get(pathOf(0))!;
    const prng = new SimPrng(5);
    for (let round = 0; round < 40; round++) {
      const bytes = intact.slice(0, round % 4 === 0 ? prng.below(intact.length) : intact.length);
      if (round % 4 !== 0) bytes[prng.below(bytes.length)]! ^= 1 + prng.below(255);
      const file = await world.disk.open(pathOf(0), 'write');
      await file.truncate(0);
      await file.write([bytes], 0);
      await file.close();
      const again = await openLogManager(world.disk);
      const opened = await openLog(again, smallSegments);
      expect(await plan(opened, 0, keyTerm('k999'))).deep.equal({ isIndexed: false, indexable: 0 });
      expect(again.warnings).lengthOf(1);
      await opened.search.index(at(0), indexingOptions);
      expect(await isRead(opened, 0, 'k999')).equal(false);
      await again.logManager.close();
      expect(world.disk.contents().get(pathOf(0))).deep.equal(intact);
    }
  });

  it('is only in memory if the disk is full, and the log continues', async () => {
    const { world, log } = await filled();
    world.disk.inject({
      operation: 'write',
      path: (path: string) => path.includes('.searchindex'),
      error: 'ENOSPC',
    });
    expect(await log.search.index(at(0), indexingOptions)).equal(false);
    expect(await isRead(log, 0, 'k999')).equal(false);
    expect(await isRead(log, 0, 'k000')).equal(true);
    expect(indexesOn(world.disk)).deep.equal([]);
    expect(world.offline).deep.equal([]);
    await fill(log, 30, 31);
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    expect(await isRead(await openLog(again, smallSegments), 0, 'k999')).equal(true);
    await again.logManager.close();
  });
});

describe('the search index of a segment that changes', () => {
  it('never hides records that replace truncated ones', async () => {
    const { world, log } = await filled();
    const [, second = -1] = await indexAll(world, log);
    // The new records have the same sizes, so the segment ends at the same offset and position as before.
    await log.truncateTo(at(3));
    expect(indexesOn(world.disk)).deep.equal([]);
    await fill(log, 3, 30, 'n');
    expect(closedSegments(world)[1]).equal(second);
    expect(await isRead(log, 0, 'n004')).equal(true);
    await indexAll(world, log);
    expect(await isRead(log, 0, 'n004')).equal(true);
    expect(await isRead(log, 0, 'k002')).equal(true);
    expect(await isRead(log, 0, 'k004')).equal(false);
    await world.logManager.close();
  });

  it('is not used if the file of an earlier segment with the same size comes back', async () => {
    const { world, log } = await filled();
    await indexAll(world, log);
    const old = world.disk.contents().get(pathOf(0))!;
    await log.truncateFullyAndStartAt(at(0));
    await fill(log, 0, 30, 'n');
    await world.logManager.close();
    const file = await world.disk.open(pathOf(0), 'create');
    await file.write([old], 0);
    await file.close();
    const again = await openLogManager(world.disk);
    expect(await isRead(await openLog(again, smallSegments), 0, 'n000')).equal(true);
    expect(again.warnings).lengthOf(1);
    await again.logManager.close();
  });

  it('is not created if the segment is truncated in the meantime', async () => {
    const { world, log } = await filled();
    let truncation: Promise<unknown> | undefined;
    const pace = {
      begin: () => undefined,
      keep: async () => {
        truncation ??= log.truncateTo(at(3)).then(() => fill(log, 3, 30, 'n'));
        await truncation;
      },
    };
    await log.search.index(at(0), { ...indexingOptions, pace });
    expect(indexesOn(world.disk)).deep.equal([]);
    expect(await isRead(log, 0, 'n004')).equal(true);
    await world.logManager.close();
  });

  it('is not created if the log is closed in the meantime', async () => {
    const { world, log } = await filled();
    let steps = 0;
    const keep = async (): Promise<void> => {
      steps += 1;
      if (steps === 1) await world.logManager.close();
    };
    await log.search.index(at(0), { ...indexingOptions, pace: { begin: () => undefined, keep } });
    expect(steps).above(0);
    expect(indexesOn(world.disk)).deep.equal([]);
    expect(world.offline).deep.equal([]);
  });

  it('is not loaded while the segment is truncated @extended', async () => {
    const { world, log } = await filled();
    await indexAll(world, log);
    await world.logManager.close();
    // The load begins before each step of the truncation, and of the appends after it.
    for (let step = 1; step < 60; step++) {
      const disk = world.disk.fork('all', new SimPrng(1));
      const again = await openLogManager(disk);
      const opened = await openLog(again, smallSegments);
      let loading: Promise<unknown> | undefined;
      const last = disk.stepCount + step;
      disk.observe(({ number }, when) => {
        if (when === 'before' && number === last) loading = isRead(opened, 0, 'k001');
      });
      await opened.truncateTo(at(3));
      await fill(opened, 3, 30, 'n');
      await loading;
      expect(await isRead(opened, 0, 'n004'), `step ${step}`).equal(true);
      await again.logManager.close();
    }
  });

  it('is removed by retention and compaction', async () => {
    const { world, log } = await filled({ ...compacted, segmentBytes: 1_000, fileDeleteDelayMs: 10 });
    await indexAll(world, log);
    await fill(log, 0, 12, 'k');
    const before = indexesOn(world.disk).length;
    expect(before).above(2);
    await cleanAll(world);
    await world.clock.advance(20);
    expect(indexesOn(world.disk).length).below(before);
    const bases = closedSegments(world);
    // The cleaned segments have other records, and the last value of each key is still found.
    await indexAll(world, log);
    for (let number = 0; number < 30; number++) {
      const name = `k${String(number).padStart(3, '0')}`;
      const reads = await Promise.all(
        [...bases, log.logEndOffset - 1].map((base) => isRead(log, base, name)),
      );
      expect(reads, name).include(true);
    }
    await log.deleteRecordsBefore(log.logEndOffset);
    await world.clock.advance(20);
    expect(indexesOn(world.disk)).deep.equal([]);
    await world.logManager.close();
  });

  it('is removed at the start if its segment is gone or active', async () => {
    const { world, log } = await filled();
    const bases = await indexAll(world, log);
    await world.logManager.close();
    const bytes = world.disk.contents().get(pathOf(0))!;
    const [active] = [...world.disk.contents().keys()].filter((path) => path.endsWith('.log')).slice(-1);
    for (const path of [pathOf(5_000), active!.replace('.log', '.searchindex'), `${pathOf(0)}.tmp`]) {
      const file = await world.disk.open(path, 'create');
      await file.write([bytes], 0);
      await file.close();
    }
    const again = await openLogManager(world.disk);
    await openLog(again, { ...smallSegments, retentionMs: NO_LIMIT });
    expect(indexesOn(world.disk)).deep.equal(bases.map(pathOf));
    await again.logManager.close();
  });
});
