// The cause of a backlog whose active jobs have succeeded and wait for a limit.
import { expect } from 'chai';
import { backlogCauses } from '../src/backlog/backlog-causes.ts';

describe('a blocked result', () => {
  it('is named as the cause instead of busy workers', () => {
    const causes = backlogCauses(
      {
        groupId: 'orders',
        kind: 'queue',
        group: undefined,
        partitions: [],
        lag: 0,
        isUpperBound: false,
        oldestAgeMs: 5_000,
        transactions: [],
        jobs: { waiting: 1, delayed: 0, active: 1, retrying: 0, dead: 0 },
        blockedResult: { id: 'a', blockedBy: 'queue mails is full' },
      },
      0,
    );
    expect(causes.map(({ type }) => type)).to.deep.equal(['blocked-results']);
    expect(causes[0]!.detail).to.include('queue mails is full');
  });
});
