// Compares search indexes with the log after random operations, some of them while an index is being built. A
// search must never skip a record that has the terms.

import { expect } from 'chai';
import fc from 'fast-check';
import { nodeCodecs } from '@tidemark/compression';
import { NO_LIMIT } from '@tidemark/config';
import { encodeUtf8 } from '@tidemark/core';
import { defaultCleanerSettings, type LogConfig, type PartitionLog } from '@tidemark/log';
import { BatchBuilder } from '@tidemark/record';
import { crashModes, SimDisk, SimPrng } from '@tidemark/simulation';
import { cleanAll } from './compaction-scenario.ts';
import { append, at, openLogManager, openLog, smallSegments, type World } from './scenario.ts';
import { hiddenRecords, indexSegments } from './search-scenario.ts';
import { Transactor } from './transaction-scenario.ts';

const codecs = nodeCodecs();
const VALUE = encodeUtf8('v'.repeat(80));
const config: LogConfig = {
  ...smallSegments,
  segmentBytes: 600,
  cleanupPolicy: 'compact,delete',
  minCleanableDirtyRatio: 0,
  retentionMs: NO_LIMIT,
  fileDeleteDelayMs: 0,
};

class Scenario {
  world!: World;
  log!: PartitionLog;
  /** Indexes that are being built. */
  building: Promise<unknown> = Promise.resolve();
  /** Makes every producer unique. */
  producers = 0;
  readonly searchIndexCacheBytes: number;

  constructor(searchIndexCacheBytes: number) {
    this.searchIndexCacheBytes = searchIndexCacheBytes;
  }

  async open(disk: SimDisk): Promise<void> {
    const { searchIndexCacheBytes } = this;
    this.world = await openLogManager(disk, {
      codecs,
      cleaner: defaultCleanerSettings,
      searchIndexCacheBytes,
    });
    this.log = await openLog(this.world, config);
  }

  within(share: number): number {
    const { logStartOffset, logEndOffset } = this.log;
    return Math.floor(logStartOffset + share * (logEndOffset - logStartOffset + 1));
  }
}

type Step = (scenario: Scenario) => Promise<unknown>;

const share = fc.double({ min: 0, max: 0.999, noNaN: true });
const text = fc.nat(30).map(String);
const header = fc.record({ key: fc.constantFrom('a', 'b'), value: fc.option(text.map(encodeUtf8)) });

const appendStep = fc
  .record({
    records: fc.array(fc.tuple(text, fc.array(header, { maxLength: 3 })), { minLength: 1, maxLength: 4 }),
    compression: fc.constantFrom('none', 'gzip'),
  })
  .map(({ records, compression }): Step => async ({ log }) => {
    const builder = new BatchBuilder({ capacityBytes: 256 });
    for (const [key, headers] of records) builder.append(1_000, encodeUtf8(key), VALUE, headers);
    const result = append(log, builder.build({ compression, codecs }).slice());
    if (!result.ok) throw new Error(result.message);
    await result.written;
  });

const transactionStep = fc
  .tuple(text, fc.constantFrom('commit', 'abort'))
  .map(([key, end]): Step => async (scenario) => {
    const transactor = new Transactor(scenario.log, (scenario.producers += 1));
    transactor.write('value', { key });
    const ended = transactor.end(end);
    if (ended.ok) await ended.written;
  });

const steps: readonly fc.WeightedArbitrary<Step>[] = [
  { weight: 20, arbitrary: appendStep },
  { weight: 2, arbitrary: transactionStep },
  { weight: 3, arbitrary: fc.constant(({ log }) => indexSegments(log, codecs)) },
  {
    weight: 3,
    arbitrary: fc.constant((scenario) => {
      scenario.building = Promise.all([scenario.building, indexSegments(scenario.log, codecs)]);
      return Promise.resolve();
    }),
  },
  { weight: 2, arbitrary: fc.constant(({ world }) => cleanAll(world)) },
  {
    weight: 2,
    arbitrary: share.map((part) => (scenario) => scenario.log.truncateTo(at(scenario.within(part)))),
  },
  { weight: 1, arbitrary: fc.constant(({ log }) => log.truncateFullyAndStartAt(log.logStartOffset)) },
  {
    weight: 1,
    arbitrary: share.map(
      (part) => (scenario) => scenario.log.deleteRecordsBefore(at(scenario.within(part * 0.5))),
    ),
  },
  {
    weight: 2,
    arbitrary: fc.constant(async (scenario) => {
      await scenario.world.logManager.close();
      await scenario.building;
      await scenario.open(scenario.world.disk);
    }),
  },
  {
    weight: 2,
    arbitrary: fc.tuple(fc.constantFrom(...crashModes), fc.nat()).map(([mode, seed]) => async (scenario) => {
      await scenario.open(scenario.world.disk.crash(mode, new SimPrng(seed)));
    }),
  },
];

describe('searches with indexes @extended', () => {
  it('never skip a record with the terms, after any operations', async () => {
    let indexed = 0;
    const scenario = fc.array(fc.oneof(...steps), { minLength: 20, maxLength: 80, size: 'max' });
    await fc.assert(
      fc.asyncProperty(scenario, fc.constantFrom(1, 1_000_000), async (reported, cacheBytes) => {
        const scenario = new Scenario(cacheBytes);
        await scenario.open(new SimDisk());
        for (const step of reported) {
          await step(scenario);
          expect(await hiddenRecords(scenario.log, codecs)).to.deep.equal([]);
        }
        await scenario.building;
        await scenario.log.flush();
        await indexSegments(scenario.log, codecs);
        expect(await hiddenRecords(scenario.log, codecs)).to.deep.equal([]);
        indexed += [...scenario.world.disk.contents().keys()].filter((path) =>
          path.endsWith('.searchindex'),
        ).length;
        expect(scenario.world.offline).to.deep.equal([]);
        await scenario.world.logManager.close();
      }),
      { numRuns: 60 },
    );
    expect(indexed).to.be.above(60);
  });
});
