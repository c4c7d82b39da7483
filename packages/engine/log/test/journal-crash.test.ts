// Several logs share a small journal. The power fails, the process is killed, or a disk operation fails at
// every step of their story. Nothing acknowledged may be missing, and nothing removed may come back.
import { expect } from 'chai';
import { exploreJournalCrashes, exploreJournalFaults, journalSituations } from '@tidemark/simulation';

/** The story has this many kinds of steps, and runs each once before it repeats one. */
const STEPS = 16;
/** SEED=7 or SEEDS=20 selects other seeds or more of them. STRIDE=1 lets every operation fail. */
const firstSeed = Number(process.env['SEED'] ?? 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => firstSeed + at);
const stride = Number(process.env['STRIDE'] ?? 13);

/** The first story from `seed` on that has every situation. A run without crashes is cheap. */
async function completeStory(seed: number): Promise<number> {
  let missing: readonly string[] = [];
  for (let story = 100 * seed; story < 100 * (seed + 1); story++) {
    const { situations, faults } = await exploreJournalCrashes({ seed: story, steps: STEPS, crashes: [] });
    expect(faults.join('\n')).to.equal('');
    missing = journalSituations.filter((situation) => !situations.has(situation));
    if (missing.length === 0) return story;
  }
  return expect.fail(`No story has every situation. The last one lacks: ${missing.join(', ')}.`);
}

describe('logs that share a journal', () => {
  it('keep all guarantees after a crash at every step of a short story', async () => {
    const deck = ['truncate', 'recreate'] as const;
    const report = await exploreJournalCrashes({ seed: 1, steps: 2, deck, crashes: ['reordered'] });
    expect(report.faults.join('\n')).to.equal('');
    expect([...report.situations]).to.include.members(deck);
  });

  for (const seed of seeds) {
    it(`keep all guarantees after every kind of crash at every step (seed ${seed}) @extended`, async () => {
      const report = await exploreJournalCrashes({ seed: await completeStory(seed), steps: STEPS });
      expect(report.faults.join('\n')).to.equal('');
      expect([...report.situations]).to.have.members(journalSituations);
      expect(report.distinct).to.be.above(2_000);
      expect(report.duringRecovery).to.be.above(100);
    });

    it(`keep all guarantees after an I/O error (seed ${seed}) @extended`, async () => {
      const report = await exploreJournalFaults({ seed, steps: STEPS, error: 'EIO', stride });
      expect(report.faults.join('\n')).to.equal('');
      expect(report.offline).to.be.above(report.runs / 2);
    });

    it(`keep all guarantees after a full disk (seed ${seed}) @extended`, async () => {
      const report = await exploreJournalFaults({ seed, steps: STEPS, error: 'ENOSPC', times: 2, stride });
      expect(report.faults.join('\n')).to.equal('');
      expect(report.wentOn).to.be.above(0);
    });

    it(`keep all guarantees and go on if only the journal finds no space (seed ${seed}) @extended`, async () => {
      const path = (each: string): boolean => each.includes('journal');
      const options = { seed, steps: STEPS, path, stride: Math.ceil(stride / 3) };
      const report = await exploreJournalFaults({ ...options, error: 'ENOSPC' });
      expect(report.faults.join('\n')).to.equal('');
      expect(report.wentOn).to.be.above(report.runs / 4);
    });
  }
});
