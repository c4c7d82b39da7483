// The notes that owners of a partition leave for each other.
import { expect } from 'chai';
import { RetryState } from '../../src/group/retry-state.ts';

const read = (metadata: string, owner = 'next'): RetryState => new RetryState(owner, { offset: 5, metadata });

describe('the retry state of a partition', () => {
  it('reads the notes of version 0.1.0', () => {
    const crashed = read('tidemark:{"suspectsTo":9,"attempts":2}');
    expect([crashed.usedAttempts(5), crashed.usedAttempts(6)]).to.deep.equal([2, 0]);
    expect([crashed.isSuspect(9), crashed.isSuspect(10)]).to.deep.equal([true, false]);
    const failed = read('tidemark:{"suspectsTo":5,"attempts":1,"retryAtMs":8000}');
    expect([failed.usedAttempts(5), failed.remainingDelayMs(5, 1_000)]).to.deep.equal([1, 7_000]);
  });

  it('ignores the metadata of other clients', () => {
    for (const text of ['', 'x', 'tidemark:', 'tidemark:null', 'tidemark:{"suspectsTo":9,"attempts":-1}'])
      expect(read(text).metadataAt(5), text).to.equal('');
  });

  it('keeps a crashed attempt and its suspects when the next owner resumes and hands over', () => {
    const next = read('tidemark:{"suspectsTo":6,"attempts":1}');
    next.guard(5, 20);
    const resumed = read(next.metadataAt(5));
    resumed.release();
    const last = read(resumed.metadataAt(5), 'last');
    expect([last.usedAttempts(5), last.isSuspect(6), last.isSuspect(7)]).to.deep.equal([1, true, false]);
  });

  it("waits no longer than the delay if the writer's clock is ahead", () => {
    const ahead = read('', 'ahead');
    ahead.end(5, 1, 9_000_000, 500);
    expect(read(ahead.metadataAt(5)).remainingDelayMs(5, 0)).to.equal(500);
  });

  it('forgets records that were truncated', () => {
    const state = read('tidemark:{"suspectsTo":9,"attempts":2}');
    state.truncate(5);
    expect(state.metadataAt(5)).to.equal('');
  });
});
