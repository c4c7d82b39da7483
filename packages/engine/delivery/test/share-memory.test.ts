import { expect } from 'chai';
import { reducedMemoryLimits } from '../src/share-partition/share-settings.ts';

const MIB = 1024 * 1024;

describe('the memory limits of share partitions', () => {
  const limitMib = (count: number, eachMib: number, freeMib: number): number | undefined => {
    const limits = reducedMemoryLimits(Array<number>(count).fill(eachMib * MIB), freeMib * MIB);
    return limits && Math.round((limits.maxIndexBytes + limits.maxStateBytes) / MIB);
  };

  it('are reduced when they use half of the memory that stored state leaves free', () => {
    expect(limitMib(10, 6, 120)).to.equal(undefined);
    expect(limitMib(10, 7, 120)).to.equal(6);
    expect(limitMib(10, 60, 4_096)).to.equal(24);
  });

  it('still let a partition work if nothing is free', () => {
    expect(limitMib(10, 1, -1)).to.equal(3);
  });
});
