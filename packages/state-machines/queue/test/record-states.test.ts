import { expect } from 'chai';
import { ACKNOWLEDGED, ACQUIRED, AVAILABLE, RecordStates } from '../src/record-states.ts';

const BLOCK = 1_024;

describe('the number of runs in the window of a share partition', () => {
  it('follows changes in any block, and the start of the window', () => {
    const states = new RecordStates(0);
    const change = (first: number, last: number, state: 0 | 1 | 2, count = 0): number => {
      states.change(states.runAt(first, last), state, count);
      states.advance();
      return states.countRuns();
    };
    expect(states.countRuns()).equal(0);
    states.extendTo(4 * BLOCK);
    expect(states.countRuns()).equal(1);
    expect(change(BLOCK + 5, BLOCK + 6, ACQUIRED, 1), 'three in the block, and one on each side').equal(5);
    expect(states.countRunsFrom(BLOCK + 6)).equal(3);
    expect(change(BLOCK + 5, BLOCK + 6, AVAILABLE)).equal(3);
    expect(change(0, BLOCK - 1, ACKNOWLEDGED)).equal(2);
    states.appendAcknowledged(5 * BLOCK);
    expect(states.countRuns()).equal(3);
    for (const block of [1, 2]) change(block * BLOCK, (block + 1) * BLOCK - 1, ACKNOWLEDGED);
    expect(states.countRuns()).equal(2);
    expect(change(3 * BLOCK, 4 * BLOCK - 1, ACKNOWLEDGED)).equal(0);
  });
});
