// Each disk operation of a story fails once, with an I/O error or a full disk. The log must keep all promises
// over the following crash, must not promise anything that depends on the failed operation, and must continue
// after a full disk.
import { expect } from 'chai';
import { exploreFaultPoints } from '@tidemark/simulation';

/** SEED=7 or SEEDS=20 selects other seeds or more of them for a longer run. */
const firstSeed = Number(process.env['SEED'] ?? 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => firstSeed + at);

describe('a log after a failure of every disk operation @extended', () => {
  for (const flushPolicy of ['ack', 'os'] as const) {
    for (const seed of seeds) {
      it(`keeps all guarantees after an I/O error with flush.policy=${flushPolicy} (seed ${seed})`, async () => {
        const report = await exploreFaultPoints({ seed, steps: 40, flushPolicy, error: 'EIO' });
        expect(report.faults.join('\n')).to.equal('');
        expect(report.runs).to.be.greaterThan(40);
        // The other runs failed where no data was at risk: while opening the log or during a removal.
        expect(report.offline / report.runs).to.be.greaterThan(0.2);
      });

      it(`keeps all guarantees and accepts writes again after a full disk with flush.policy=${flushPolicy} (seed ${seed})`, async () => {
        const report = await exploreFaultPoints({ seed, steps: 40, flushPolicy, error: 'ENOSPC', times: 2 });
        expect(report.faults.join('\n')).to.equal('');
        expect(report.runs).to.be.greaterThan(40);
        expect(report.wentOn).to.be.greaterThan(5);
      });
    }
  }
});
