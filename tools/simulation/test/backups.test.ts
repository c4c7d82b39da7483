import { expect } from 'chai';
import { runBackups } from '../src/backups/backup-run.ts';

describe('a simulated cluster that is lost and restored @extended', () => {
  // With 217, the backup does not have the group of the queue yet.
  for (const seed of [1, 2, 3, 217]) {
    it(`passes all checks with seed ${seed}`, async () => {
      const { violation, work } = await runBackups(seed);
      expect(violation).to.equal(undefined);
      expect(work.records).to.be.above(5);
    });
  }
});
