// Calls that start at once, and then wait for a server that finishes a fixed number of them per millisecond.

import { expect } from 'chai';
import { ConcurrencyLimits, MIN_CONCURRENCY, type Flow } from '@tidemark/async';

const TIMEOUT_MS = 2_000;
const HEAVY: Flow = { owner: 'shop', lane: 1 };

describe('the concurrency limits', () => {
  let nowMs: number;
  let limits: ConcurrencyLimits;
  let queue: { readonly startedMs: number; readonly end: (hasSucceeded: boolean) => void }[];

  beforeEach(() => {
    [nowMs, queue] = [0, []];
    limits = new ConcurrencyLimits({ monotonicMs: () => nowMs });
  });

  /** Returns the calls per ms that succeed, and that are refused. */
  function run(durationMs: number, offeredPerMs: number, servedPerMs: number) {
    let [succeeded, refused] = [0, 0];
    for (const endMs = nowMs + durationMs; nowMs < endMs; nowMs++) {
      for (let at = 0; at < offeredPerMs; at++) {
        if (limits.isFull(HEAVY)) refused += 1;
        else queue.push({ startedMs: nowMs, end: limits.start(HEAVY, TIMEOUT_MS) });
      }
      // The server does not know which callers have given up.
      for (const { startedMs, end } of queue.splice(0, servedPerMs)) {
        const isInTime = nowMs - startedMs < TIMEOUT_MS;
        if (isInTime) succeeded += 1;
        end(isInTime);
      }
    }
    return { succeeded: succeeded / durationMs, refused: refused / durationMs };
  }

  it('keeps the calls within their deadline at five times the capacity, and ends with the overload', () => {
    run(6_000, 5, 1);
    expect(run(20_000, 5, 1).succeeded).to.equal(1);
    expect(queue.length).to.be.below(TIMEOUT_MS / 2);
    run(2_000, 0, 1);
    expect(run(1_000, 500, 500)).to.deep.equal({ succeeded: 500, refused: 0 });
  });

  it('returns to the full rate within two seconds after a slow period', () => {
    run(6_000, 10, 1);
    run(2_000, 100, 90);
    expect(run(1_000, 100, 90).succeeded).to.equal(90);
  });

  it('limits the calls after one slow batch, even if no further call succeeds', () => {
    run(1_800, 1, 0);
    run(1, 0, 900);
    expect(run(1_000, 1, 0).refused).to.be.above(0.7);
  });

  it('recovers from a pause after which every call misses its deadline', () => {
    run(1_000, 1, 5);
    run(TIMEOUT_MS, 2, 0);
    run(10_000, 2, 1);
    expect(run(5_000, 2, 1).succeeded).to.equal(1);
  });

  it('lifts the limit within a second after an outage in which all calls expired', () => {
    run(TIMEOUT_MS, 1, 0);
    for (const endMs = nowMs + 20_000; nowMs < endMs;)
      run(1, 1, queue.filter(({ startedMs }) => nowMs - startedMs >= TIMEOUT_MS).length);
    expect(queue.length).to.be.at.most(MIN_CONCURRENCY);
    run(1_000, 1, Infinity);
    expect(run(200, 500, 500).refused).to.equal(0);
  });

  it('keeps the limit if all calls end together', () => {
    run(6_000, 5, 1);
    run(1, 0, Infinity);
    expect(run(1_000, 5, 0).refused).to.be.above(4);
  });

  it('admits other owners, and the other connections of the same owner', () => {
    run(6_000, 5, 1);
    while (!limits.isFull(HEAVY)) limits.start(HEAVY, TIMEOUT_MS);
    const light = { ...HEAVY, lane: 2 };
    for (let at = 0; at < MIN_CONCURRENCY; at++) limits.start(light, TIMEOUT_MS);
    expect([limits.isFull(light), limits.isFull({ owner: 'other', lane: 1 })]).to.deep.equal([false, false]);
  });

  it('refuses nothing because of a failover', () => {
    run(1_000, 1, 5);
    expect(run(1_500, 1, 0).refused).to.equal(0);
    expect(run(1, 1, 2_000).refused).to.equal(0);
    expect(run(3_000, 1, 5).refused).to.equal(0);
  });

  it('refuses nothing because calls are rejected at once', () => {
    run(1, 1_000, 0);
    for (const { end } of queue.splice(500)) end(false);
    expect(run(1_000, 1, 0).refused).to.equal(0);
  });

  it('refuses nothing because calls to another partition hang', () => {
    const hanging = Array.from({ length: 5_000 }, () => limits.start(HEAVY, TIMEOUT_MS));
    run(2_000, 1, 1);
    for (const end of hanging.splice(1_000)) end(false);
    expect(run(2_000, 1, 1)).to.deep.equal({ succeeded: 1, refused: 0 });
  });
});
