import { expect } from 'chai';
import { runBackups } from '../src/backups/backup-run.ts';

describe('a simulated cluster that is lost and restored @extended', () => {
  // Seeds 13 and 17 are lost during an outage, 16 and 17 have tiered topics, and 18 waits for the cleanup.
  for (const seed of [3, 13, 16, 17, 18, 217]) {
    it(`passes all checks with seed ${seed}`, async () => {
      const { violation, work } = await runBackups(seed);
      expect(violation).to.equal(undefined);
      expect(work.records).to.be.above(5);
    });
  }
});
