// The checker of committed offsets must tell a delayed commit from a lost one.
import { expect } from 'chai';
import { GroupHistory } from '../../src/cluster/checkers/group-history.ts';

describe('the history of committed offsets', () => {
  /** Commits 0, then 1 without a response, and then 2. Returns the violations of a fetch afterwards. */
  function violationsOf(fetched: number, lastGeneration: number): string[] {
    const violations: string[] = [];
    const history = new GroupHistory((checker) => void violations.push(checker));
    const commit = (generation: number): void =>
      history.acknowledged('g', 0, history.sending('g', 0, generation), generation, generation);
    commit(1);
    history.mayArriveLate('g', 0, history.sending('g', 0, 1));
    commit(lastGeneration);
    history.fetched('g', 0, fetched, 3, history.floor('g', 0, 3));
    return violations;
  }

  it('accepts that a commit without a response replaces a later one of its generation', () => {
    expect(violationsOf(1, 1)).to.deep.equal([]);
  });

  it('reports such a commit if it replaces one of a later generation', () => {
    expect(violationsOf(1, 2)).to.deep.equal(['group-offset-lost']);
  });

  it('reports a missing offset, an older acknowledged one, and one that was never sent', () => {
    for (const fetched of [-1, 0, 3]) expect(violationsOf(fetched, 1)).to.deep.equal(['group-offset-lost']);
  });
});
