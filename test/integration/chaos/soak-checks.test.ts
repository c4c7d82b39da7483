// The checks of the soak test must find planted losses, repeats and leaks, and accept what faults and retention cause.
import { expect } from 'chai';
import { findGrowth } from '../../../tools/chaos/soak/figures.ts';
import { DEADLINE_MS, Ledger } from '../../../tools/chaos/soak/ledger.ts';

describe('the ledger of the soak test', () => {
  let nowMs: number;
  let found: string[];
  let ledger: Ledger;

  beforeEach(() => {
    [nowMs, found] = [0, []];
    ledger = new Ledger(
      'jobs',
      () => nowMs,
      (violation) => found.push(violation.split(' ').slice(0, 3).join(' ')),
    );
  });

  const acknowledge = () => ledger.write(() => Promise.resolve());
  const fail = () => ledger.write(() => Promise.reject(new Error('timeout'))).catch(() => undefined);
  const abort = () => ledger.write(() => Promise.resolve('aborted'));

  it('accepts effects in any order, before the acknowledgement, and of failed writes', async () => {
    await Promise.all([acknowledge(), fail(), fail(), abort()]);
    nowMs = DEADLINE_MS - 1;
    ledger.check();
    const acknowledging = acknowledge();
    ledger.see(4);
    await acknowledging;
    ledger.see(1);
    ledger.see(0);
    nowMs++;
    ledger.check();
    expect(found).to.deep.equal([]);
    expect(ledger.outstanding).to.equal(0);
  });

  it('reports a loss, a write that never ends and a load without progress, each once', async () => {
    await acknowledge();
    void ledger.write(() => new Promise(() => undefined));
    expect(ledger.outstanding).to.equal(2);
    nowMs = DEADLINE_MS;
    ledger.check();
    ledger.check();
    expect(found).to.deep.equal(['lost: jobs 0', 'hanging: jobs 1', 'no-progress: jobs has']);
  });

  it('reports a second effect, and an effect before or after an abort', async () => {
    await Promise.all([acknowledge(), abort()]);
    for (const number of [0, 0, 1]) ledger.see(number);
    const aborting = abort();
    ledger.see(2);
    await aborting;
    expect(found).to.deep.equal(['repeated: jobs 0', 'repeated: jobs 1', 'aborted-read: jobs 2']);
  });
});

describe('the growth check of the soak test', () => {
  const growthOf = (figure: string, series: string, valueAt: (minute: number) => number): string[] =>
    findGrowth(
      Array.from({ length: 120 }, (_, minute) => ({
        minute,
        values: { [figure]: { [series]: valueAt(minute) } },
      })),
      'node 1',
    );

  it('finds a slow leak below a sawtooth', () => {
    expect(growthOf('heap', 'node 1', (minute) => 50 + minute / 20 + (minute % 5))).to.have.length(1);
    expect(growthOf('__schedules', 'node 2', (minute) => minute)).to.deep.equal([
      '__schedules, KiB, node 2: 70, 90, 110',
    ]);
  });

  it('finds a metadata log that does not shrink', () => {
    expect(growthOf('__cluster_metadata', 'node 1', (minute) => 18 * minute)).to.have.length(1);
    expect(growthOf('__cluster_metadata', 'node 1', (minute) => 18 * (minute % 60))).to.deep.equal([]);
  });

  it('accepts a warm-up, peaks, a single step and the warm-up of a restarted node', () => {
    expect(growthOf('heap', 'node 1', (minute) => Math.min(minute, 60))).to.deep.equal([]);
    expect(growthOf('heap', 'node 1', (minute) => 50 + (minute % 4 === 0 ? minute : 0))).to.deep.equal([]);
    expect(growthOf('heap', 'node 1', (minute) => (minute < 85 ? 50 : 60))).to.deep.equal([]);
    expect(growthOf('heap', 'node 2', (minute) => minute)).to.deep.equal([]);
  });
});
