import { expect } from 'chai';
import { FetchFairness, type PartitionFetchSample } from '../../src/cluster/checkers/fetch-fairness.ts';

/**
 * One letter for each partition of a response: `s` is served, `w` waits with a backlog, and `-` has nothing
 * to read.
 */
function reportsOf(responses: readonly string[]): readonly string[] {
  const reports: string[] = [];
  const fairness = new FetchFairness((checker) => reports.push(checker), 'reader');
  for (const response of responses) {
    const turnOf = (letter: string, at: number): PartitionFetchSample => ({
      partition: `t-${at}`,
      hasBacklog: letter !== '-',
      isServed: letter === 's',
    });
    fairness.response(response.split('').map(turnOf));
  }
  return reports;
}

const times = (count: number, response: string): string[] => new Array<string>(count).fill(response);

describe('the check that no partition starves', () => {
  it('reports a partition that is passed over more than twice for each partition', () => {
    expect(reportsOf(times(4, 'sw'))).to.deep.equal([]);
    expect(reportsOf(times(5, 'sw'))).to.deep.equal(['starved-partition']);
  });

  it('starts again when the partition is served or a request fails', () => {
    expect(reportsOf([...times(4, 'sw'), 'ws', ...times(4, 'sw'), '', ...times(4, 'sw')])).to.deep.equal([]);
  });

  it('ignores partitions without a backlog, and responses without records', () => {
    expect(reportsOf([...times(9, 's-'), ...times(9, 'ww')])).to.deep.equal([]);
  });
});
