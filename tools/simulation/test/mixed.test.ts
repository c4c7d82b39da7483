import { expect } from 'chai';
import { runMixed } from '../src/mixed/mixed-run.ts';

describe('a simulated cluster whose brokers differ @extended', () => {
  // Seed 3 has a crash loop at level 4. In seed 4, a broker joins with a shorter retention.
  for (const seed of [3, 4]) {
    it(`passes all checks with seed ${seed}`, async () => {
      const { violation, work } = await runMixed(seed);
      expect(violation).to.equal(undefined);
      expect(work.records).to.be.above(100);
    });
  }
});
