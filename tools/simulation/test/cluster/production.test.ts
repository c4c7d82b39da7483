import { readdirSync, readFileSync } from 'node:fs';
import { expect } from 'chai';
import { scenarioForSeed, productionNodes, runSeed, type Regression } from '@tidemark/simulation';
import { runScenario } from '../../src/cluster/scenarios.ts';

/** `SEED` and `SEEDS` select other seeds or more of them. `make sim` is faster. */
const FIRST = Number(process.env['SEED'] ?? 1);
const COUNT = Number(process.env['SEEDS'] ?? 4);
const REGRESSIONS = new URL('../regressions/', import.meta.url);

describe('a simulated cluster of production nodes', () => {
  it('produces the same trace for the same seed @extended', async () => {
    const run = () => runSeed({ seed: FIRST, factory: productionNodes(FIRST), minEvents: 3_000 });
    const [first, second] = [await run(), await run()];
    expect([first.digest, first.events]).to.deep.equal([second.digest, second.events]);
  });

  for (let seed = FIRST; seed < FIRST + COUNT; seed++) {
    it(`passes all checks with seed ${seed}, makes progress, and recovers${seed % 4 === 0 ? '' : ' @extended'}`, async () => {
      const result = await runSeed({ seed, factory: productionNodes(seed), minEvents: 8_000 });
      expect(result.violation).to.equal(undefined);
      expect(result.acknowledged).to.be.above(20);
      expect(result.reads).to.be.above(10);
    });
  }

  it('removes compacted and expired records from logs, memory and lookups @extended', async () => {
    const seed = 13;
    expect(scenarioForSeed(seed).loads.upkeep).not.to.equal(undefined);
    const { violation } = await runSeed({ seed, factory: productionNodes(seed), minEvents: 5_000 });
    expect(violation).to.equal(undefined);
  });

  const regressions = readdirSync(REGRESSIONS).filter((file) => file.endsWith('.json'));
  expect(regressions, 'saved regressions').not.to.have.length(0);
  for (const name of regressions) {
    const saved = JSON.parse(readFileSync(new URL(name, REGRESSIONS), 'utf8')) as Regression;
    it(`passes the regression ${name}: ${saved.note} @extended`, async () => {
      const { violation } = await runScenario(saved.seed, saved);
      expect(violation).to.equal(undefined);
    });
  }
});
