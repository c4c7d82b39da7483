import { expect } from 'chai';
import { entryLimits } from '../src/entry-limits.ts';

const MIB = 1024 * 1024;

describe('the limits for the entries of a request', () => {
  it('are the same up to the heap of the compose files', () => {
    for (const heapMib of [0, 256, 384])
      expect(entryLimits(heapMib * MIB, 0)).to.deep.equal({ answered: 16_384, total: 65_536 });
  });

  it('grow with the heap, but not without end', () => {
    expect(entryLimits(768 * MIB, 0)).to.deep.equal({ answered: 32_768, total: 131_072 });
    expect(entryLimits(16_384 * MIB, 0)).to.deep.equal({ answered: 200_000, total: 200_000 });
  });

  it('let a request name every partition of the cluster with its topic', () => {
    expect(entryLimits(0, 100_000).answered).to.be.above(200_000);
  });
});
