// Transactional producers on a simulated node, whose turns get longer with each request that runs.

import { expect } from 'chai';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import {
  MAX_COUNTED_MS,
  MIN_LIMIT,
  TransactionLimits,
  type EndRequest,
} from '../src/server/transaction-limits.ts';

const PRODUCERS = 200;
/** A write of any client needs this many turns. */
const WRITE_TURNS = 12;

describe('the limits for transactional writes', () => {
  let clock: ManualClock;
  let limits: TransactionLimits;
  let running: { turnsLeft: number; readonly end: EndRequest }[];

  beforeEach(() => {
    [clock, running] = [new ManualClock(), []];
    limits = new TransactionLimits(clock);
    for (let at = 0; at < PRODUCERS; at++) write();
  });

  function write(): void {
    const onStart = (end: EndRequest): void => void running.push({ turnsLeft: WRITE_TURNS, end });
    const end = limits.start('heavy', onStart);
    if (end !== undefined) onStart(end);
  }

  /**
   * In each turn, every running write takes `cpuMs`, and the node then waits for `idleMs`. A producer writes
   * again after each response. Returns how long each series of `WRITE_TURNS` turns has taken.
   */
  async function run(count: number, { cpuMs = 0, idleMs = 0 }): Promise<number[]> {
    const durations: number[] = [];
    while (durations.length < count) {
      const startMs = clock.monotonicMs();
      for (let turn = 0; turn < WRITE_TURNS; turn++) {
        clock.stall(cpuMs * running.length);
        await clock.advance(idleMs);
        const finished = running.filter((each) => --each.turnsLeft === 0);
        running = running.filter(({ turnsLeft }) => turnsLeft > 0);
        for (const { end } of finished) {
          end();
          write();
        }
      }
      durations.push(clock.monotonicMs() - startMs);
    }
    return durations;
  }

  it('lets a light write finish within a second on a slow machine, and does not limit its owner', async () => {
    await run(3, { cpuMs: 2 });
    expect(Math.max(...(await run(30, { cpuMs: 2 })))).to.be.below(1_000);
    expect(running.length).to.be.within(2 * MIN_LIMIT, PRODUCERS / 4);
    expect(limits.start('light', () => undefined)).to.not.equal(undefined);
  });

  it('runs all writes at once again soon after the machine has become fast', async () => {
    await run(5, { cpuMs: 2 });
    await run(6, { cpuMs: 0.01 });
    expect(running).to.have.length(PRODUCERS);
  });

  it('does not limit writes that are slow because of a disk or a distant follower', async () => {
    await run(5, { idleMs: 70 });
    expect(running).to.have.length(PRODUCERS);
  });

  it('starts further writes although the running ones never finish', async () => {
    await run(5, { cpuMs: 2 });
    running = [];
    await clock.advance(2 * MAX_COUNTED_MS);
    expect(running.length).to.be.at.least(MIN_LIMIT);
    await clock.advance(10 * MAX_COUNTED_MS);
    expect(clock.timerCount).to.equal(0);
  });
});
