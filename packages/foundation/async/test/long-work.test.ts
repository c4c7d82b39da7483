import { expect } from 'chai';
import { ITEMS_PER_STEP, LongWork, TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { ManualLoop } from './manual-loop.ts';

describe('long work', () => {
  let nowMs: number;
  let loop: ManualLoop;
  let work: LongWork;

  beforeEach(() => {
    [nowMs, loop] = [0, new ManualLoop()];
    const clock = { monotonicMs: () => nowMs } as Clock;
    work = new LongWork(new WorkScheduler(clock, loop), {
      owner: 'a',
      lane: 1,
    });
  });

  /** Runs the event loop until it is idle, and returns how long each turn took. */
  async function turns(): Promise<number[]> {
    const durationsMs = [nowMs];
    while (!loop.isIdle) {
      const startMs = nowMs;
      await loop.turn();
      durationsMs.push(nowMs - startMs);
    }
    return durationsMs;
  }

  it('does a few items at once, however long they take', () => {
    void work.forEach(new Array(ITEMS_PER_STEP), () => (nowMs += 1));
    expect([nowMs, loop.isIdle]).to.deep.equal([ITEMS_PER_STEP, true]);
  });

  it('spreads many items over short turns, and keeps their order', async () => {
    const items = Array.from({ length: 5_000 }, (_, at) => at);
    const results = work.map(items, (item, index) => {
      nowMs += 0.125;
      return item + index;
    });
    expect(Math.max(...(await turns()))).to.be.below(TURN_MS + 10);
    expect(await results).to.deep.equal(items.map((item) => 2 * item));
  });

  it('starts slices in separate turns, without waiting for their results', async () => {
    const items = Array.from({ length: 5_000 }, (_, at) => at);
    const finish: (() => void)[] = [];
    const results = work.inSlices(items, (slice) => {
      nowMs += slice.length / 64;
      return new Promise<readonly number[]>((resolve) => finish.unshift(() => resolve(slice)));
    });
    await new Promise(setImmediate);
    expect(Math.max(...(await turns()))).to.be.below(TURN_MS + 10);
    for (const each of finish) each();
    expect(await results).to.deep.equal(items);
  });

  it('stops at an exception', async () => {
    const visited: number[] = [];
    const failed = work.forEach([1, 2, 3], (item) => {
      if (visited.push(item) === 2) throw new Error('failed');
    });
    expect(await failed.catch(String)).to.equal('Error: failed');
    expect(visited).to.deep.equal([1, 2]);
  });

  it('sorts in several turns, and keeps the order of equal keys', async () => {
    const items = Array.from({ length: 10_000 }, (_, at) => ({
      at,
      get key() {
        nowMs += 0.001;
        return `${at % 7}`;
      },
    }));
    const sorted = work.sort(items);
    await new Promise(setImmediate);
    const durationsMs = await turns();
    expect(Math.max(...durationsMs)).to.be.below(0.7 * nowMs);
    expect((await sorted).map(({ at }) => at)).to.deep.equal(
      items.map(({ at }) => at).sort((a, b) => (a % 7) - (b % 7)),
    );
  });
});
