// Crashes a log before every write, sync, truncation, rename, removal and directory sync of a story, in every
// crash mode. It must contain exactly what was promised and continue to work. The mutants below prove that
// violations are detected.
import { expect } from 'chai';
import {
  exploreCrashPoints,
  lyingDisk,
  type CrashPointOptions,
  type CrashPointReport,
  type DiskLie,
} from '@tidemark/simulation';

const STEPS = 170;
/** SEED=7 or SEEDS=50 selects other seeds or more of them for a longer run. */
const firstSeed = Number(process.env['SEED'] ?? 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => firstSeed + at);

function summary(report: CrashPointReport): string {
  const { boundaries, states, distinct, duringRecovery } = report;
  return `${boundaries} boundaries, ${states} crash states (${duringRecovery} during recovery), ${distinct} distinct`;
}

describe('a log after a crash at every step', () => {
  for (const flushPolicy of ['ack', 'os'] as const) {
    for (const seed of seeds) {
      it(`keeps all guarantees with flush.policy=${flushPolicy} (seed ${seed}) @extended`, async () => {
        const report = await exploreCrashPoints({ seed, steps: STEPS, flushPolicy });
        console.log(`      ${flushPolicy}, seed ${seed}: ${summary(report)}`);
        expect(report.faults.join('\n')).to.equal('');
        // Too few crash states mean that the test itself does not work.
        expect(report.states).to.be.greaterThan(2_000);
        expect(report.stepCounts.size, 'kinds of steps').to.be.at.least(11);
      });
    }
  }

  it('keeps all guarantees in a short story', async () => {
    const report = await exploreCrashPoints({ seed: 2, steps: 60, flushPolicy: 'ack' });
    expect(report.faults.join('\n')).to.equal('');
    expect(report.states).to.be.greaterThan(500);
  });

  it('produces the same run for the same seed @extended', async () => {
    const run = (seed: number): Promise<CrashPointReport> =>
      exploreCrashPoints({ seed, steps: 40, flushPolicy: 'ack', modes: ['nothing'] });
    const [first, second, other] = [await run(3), await run(3), await run(4)];
    expect(second).to.deep.equal(first);
    expect(other.digest).not.to.equal(first.digest);
  });
});

describe('the crash-point checker detects', () => {
  const mutants: readonly (readonly [DiskLie, string])[] = [
    ['sync-does-nothing', 'a log that does not sync'],
    ['sync-answers-early', 'a log that acknowledges before the sync has finished'],
    ['directory-sync-does-nothing', 'a log that does not sync its directory'],
    ['short-writes-hidden', 'a log that ignores short writes'],
    ['truncate-does-nothing', 'a log that does not truncate @extended'],
  ];
  for (const [lie, what] of mutants) {
    it(what, async () => {
      const options: CrashPointOptions = { seed: 1, steps: STEPS, flushPolicy: 'ack', maxFaults: 1 };
      const report = await exploreCrashPoints({
        ...options,
        shortWriteOneIn: 3,
        recoveryCrashOneIn: 0,
        disguise: (disk) => lyingDisk(disk, lie),
      });
      expect(report.faults).to.have.length(1);
      console.log(`      caught as: ${report.faults[0]!.replace(/\s+/g, ' ').slice(0, 150)}`);
    });
  }
});
