// What `backup status` and `queue find` say about a cluster or job that waits.
import { expect } from 'chai';
import type { Admin, JobDetails } from '@tidemark/client/admin';
import { latestBackupText } from '../src/commands/cluster/backup.ts';
import { detailsRow, detailsText } from '../src/commands/queue/results.ts';

describe('backup status', () => {
  it('points to the restore only if the cluster waits for one', async () => {
    const text = (what: string) =>
      latestBackupText(
        { cluster: { health: () => Promise.resolve({ reasons: [{ what }] }) } } as unknown as Admin,
        '',
      );
    expect(await text('awaited-restore')).to.include('tidemark restore');
    expect(await text('failed-remote-reads')).to.equal('There is no backup yet.');
  });
});

describe('queue find', () => {
  it('says that a job was postponed', () => {
    const job = { isPostponed: true, failures: [], logs: [] } as unknown as JobDetails;
    expect(detailsText(job)).to.include('postponed');
    expect(detailsRow(job)).to.include({ isPostponed: true });
  });
});
