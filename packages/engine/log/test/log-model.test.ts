// Compares the log with an array of batches. Both must stay equal through appends, truncations, deletions,
// checkpoints, restarts and power failures.

import { expect } from 'chai';
import fc from 'fast-check';
import type { LogConfig, PartitionLog } from '@tidemark/log';
import { crashModes, SimDisk, SimPrng } from '@tidemark/simulation';
import {
  append,
  at,
  batchOf,
  concat,
  epoch,
  openLogManager,
  openLog,
  readFrom,
  smallSegments,
  headersOf,
  type World,
} from './scenario.ts';

interface ModelBatch {
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
  readonly bytes: number;
}

class Scenario {
  world!: World;
  log!: PartitionLog;
  batches: ModelBatch[] = [];
  start = 0;
  end = 0;
  epoch = 1;
  readonly config: LogConfig;
  readonly tailBytes: number;

  constructor(config: LogConfig, tailBytes: number) {
    this.config = config;
    this.tailBytes = tailBytes;
  }

  async open(disk: SimDisk): Promise<void> {
    this.world = await openLogManager(disk, { tailBytes: this.tailBytes });
    this.log = await openLog(this.world, this.config);
  }

  /** The readable batches: those that end at or above the log start offset. */
  get readable(): ModelBatch[] {
    return this.batches.filter(({ last }) => last >= this.start);
  }

  cut(offset: number): void {
    this.batches = this.batches.filter(({ last }) => last < offset);
    this.end = Math.max(this.start, (this.batches.at(-1)?.last ?? -1) + 1);
  }

  async check(): Promise<void> {
    expect([this.log.logStartOffset, this.log.logEndOffset, this.log.nextOffset]).to.deep.equal([
      this.start,
      this.end,
      this.end,
    ]);
    const found: ModelBatch[] = [];
    let offset = this.start;
    while (offset < this.end) {
      const result = await readFrom(this.log, offset, { maxBytes: 700 });
      if (!result.ok) throw new Error(`${result.error}: ${result.message}`);
      for (const header of headersOf(concat(result.parts))) {
        const { baseOffset: base, lastOffset: last, partitionLeaderEpoch, sizeBytes } = header;
        found.push({ base, last, epoch: partitionLeaderEpoch, bytes: sizeBytes });
      }
      expect(result.nextOffset).to.be.greaterThan(offset);
      offset = result.nextOffset;
    }
    expect(found).to.deep.equal(this.readable);
    const ends = new Map(this.readable.map((batch) => [batch.epoch, batch.last + 1]));
    for (const [known, end] of ends) {
      expect(this.log.endOffsetForEpoch(epoch(known))).to.deep.equal({ epoch: known, endOffset: end });
    }
  }
}

type Step = (scenario: Scenario) => Promise<void>;

const appendStep = fc
  .tuple(
    fc.array(fc.tuple(fc.integer({ min: 1, max: 4 }), fc.nat(300)), { minLength: 1, maxLength: 4 }),
    fc.boolean(),
  )
  .map(([sizes, wait]): Step => async (scenario) => {
    const parts = sizes.map(([records, valueBytes]) => batchOf({ records, valueBytes }));
    const result = append(scenario.log, concat(parts), { leaderEpoch: epoch(scenario.epoch) });
    if (!result.ok) throw new Error(result.message);
    for (const [index, [records]] of sizes.entries()) {
      const [base, last] = [scenario.end, scenario.end + records - 1];
      scenario.batches.push({ base, last, epoch: scenario.epoch, bytes: parts[index]!.length });
      scenario.end = last + 1;
    }
    if (wait) await result.written;
  });

const quiet = async (scenario: Scenario): Promise<void> => scenario.log.flush();
const within = (scenario: Scenario, part: number): number =>
  Math.floor(scenario.start + part * (scenario.end - scenario.start + 1));
const part = fc.double({ min: 0, max: 0.999, noNaN: true });

const truncateStep = part.map((share): Step => async (scenario) => {
  const offset = within(scenario, share);
  scenario.cut(offset);
  await scenario.log.truncateTo(at(offset));
});

const restartStep = fc.nat(50).map((ahead): Step => async (scenario) => {
  const offset = scenario.end + ahead;
  await scenario.log.truncateFullyAndStartAt(at(offset));
  scenario.batches = [];
  scenario.start = offset;
  scenario.end = offset;
});

const deleteStep = part.map((share): Step => async (scenario) => {
  await quiet(scenario);
  const offset = Math.min(within(scenario, share), scenario.end);
  const result = await scenario.log.deleteRecordsBefore(at(offset));
  expect(result).to.deep.equal({ ok: true, logStartOffset: Math.max(scenario.start, offset) });
  scenario.start = Math.max(scenario.start, offset);
});

const retentionStep = fc.nat(3000).map((retentionBytes): Step => async (scenario) => {
  await quiet(scenario);
  scenario.log.updateConfig({ ...scenario.config, retentionBytes });
  await scenario.log.runRetention(0, scenario.log.logEndOffset);
  scenario.log.updateConfig(scenario.config);
  // Copies the new log start offset into the model. `check` compares the rest.
  expect(scenario.log.logStartOffset).to.be.within(scenario.start, scenario.end);
  scenario.start = scenario.log.logStartOffset;
  // At most one segment more than the limit.
  expect(scenario.log.sizeBytes).to.be.lessThan(retentionBytes + scenario.config.segmentBytes + 1);
});

const readStep = fc
  .tuple(part, fc.nat(2000), part)
  .map(([share, maxBytes, bound]): Step => async (scenario) => {
    await quiet(scenario);
    const [offset, upTo] = [Math.min(within(scenario, share), scenario.end), within(scenario, bound)];
    const result = await readFrom(scenario.log, offset, { maxBytes, upTo, atLeastOne: true });
    if (!result.ok) throw new Error(result.message);
    let size = 0;
    const expected = scenario.readable.filter((batch) => {
      if (batch.last < offset || batch.last >= upTo || size < 0) return false;
      const fits = size === 0 || size + batch.bytes <= maxBytes;
      size = fits ? size + batch.bytes : -1;
      return fits;
    });
    const bases = headersOf(concat(result.parts)).map(({ baseOffset }) => baseOffset as number);
    // A disk read can stop at the end of a segment, so it may return only the first of the expected batches,
    // but at least one.
    expect(expected.map(({ base }) => base).slice(0, bases.length)).to.deep.equal(bases);
    expect(bases.length === 0).to.equal(expected.length === 0);
  });

const newEpochStep = fc.constant<Step>(async (scenario) => {
  scenario.epoch += 1;
  await Promise.resolve();
});

const checkpointStep = fc.constant<Step>(async (scenario) => scenario.world.logManager.checkpoint());

const reopenStep = fc.constant<Step>(async (scenario) => {
  await scenario.world.logManager.close();
  expect(scenario.world.warnings).to.deep.equal([]);
  await scenario.open(scenario.world.disk);
  expect(scenario.log.recovery.clean).to.equal(true);
});

const crashStep = fc
  .tuple(fc.constantFrom(...crashModes), fc.nat())
  .map(([mode, seed]): Step => async (scenario) => {
    await quiet(scenario);
    await scenario.open(scenario.world.disk.crash(mode, new SimPrng(seed)));
    expect(scenario.log.recovery.damagedBatches).to.equal(0);
  });

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 10, arbitrary: appendStep },
  { weight: 2, arbitrary: truncateStep },
  { weight: 1, arbitrary: restartStep },
  { weight: 2, arbitrary: deleteStep },
  { weight: 2, arbitrary: retentionStep },
  { weight: 4, arbitrary: readStep },
  { weight: 2, arbitrary: newEpochStep },
  { weight: 2, arbitrary: checkpointStep },
  { weight: 2, arbitrary: reopenStep },
  { weight: 3, arbitrary: crashStep },
);

describe('the log model', () => {
  for (const flushPolicy of ['ack', 'os'] as const) {
    for (const tailBytes of [0, 1500, 1 << 20]) {
      it(`matches the log after any operations (flush.policy=${flushPolicy}, a tail of ${tailBytes} bytes)${tailBytes === 1500 ? '' : ' @extended'}`, async () => {
        await fc.assert(
          fc.asyncProperty(fc.array(step, { maxLength: 60, size: 'max' }), async (steps) => {
            const scenario = new Scenario({ ...smallSegments, flushPolicy, segmentBytes: 1400 }, tailBytes);
            await scenario.open(new SimDisk({ shortWriteOneIn: 5 }));
            for (const notify of steps) await notify(scenario);
            await quiet(scenario);
            await scenario.check();
            expect(scenario.world.offline).to.deep.equal([]);
            await scenario.world.logManager.close();
          }),
          { numRuns: 40 },
        );
      });
    }
  }
});
