import { expect } from 'chai';
import { at } from '../../../replica/test/replica-node.ts';
import { reducedMemoryLimits } from '../../src/share-partition/share-settings.ts';
import { ShareNode } from '../share-node.ts';

const MIB = 1024 * 1024;

describe('the memory limits of share partitions', () => {
  const limitMib = (count: number, eachMib: number, freeMib: number): number | undefined => {
    const limits = reducedMemoryLimits(Array<number>(count).fill(eachMib * MIB), {
      freeBytes: freeMib * MIB,
      isFull: false,
    });
    return limits && Math.round((limits.maxIndexBytes + limits.maxStateBytes) / MIB);
  };

  it('are reduced when they use half of the memory that stored state leaves free', () => {
    expect(limitMib(10, 6, 120)).to.equal(undefined);
    expect(limitMib(10, 7, 120)).to.equal(5);
    expect(limitMib(10, 60, 4_096)).to.equal(24);
  });

  it('keep any number of growing partitions within that memory and their prices', () => {
    for (const count of [10, 100, 1_000]) {
      let sizes = Array<number>(count).fill(0);
      for (let check = 0; check < 100; check++) {
        const limits = reducedMemoryLimits(sizes, { freeBytes: 50 * MIB, isFull: false });
        const maxBytes = limits === undefined ? Infinity : limits.maxIndexBytes + limits.maxStateBytes;
        sizes = sizes.map((bytes) => Math.max(bytes, Math.min(maxBytes, bytes + (10 * MIB) / count)));
      }
      expect(count * (sizes[0]! - 64 * 1024)).to.be.below(50 * MIB);
    }
  });
});

describe('a share group that is short of memory', () => {
  let node: ShareNode;
  beforeEach(async () => {
    node = await ShareNode.start();
    await node.initialize();
  });
  afterEach(() => node.close());

  it('finishes records while stored state is full, but reads no further once it has many gaps', async () => {
    node.settings = { ...node.settings, maxStoredBatches: 1_000_000 };
    node.fillStoredState();
    await node.write(...Array<string>(1_100).fill(''));
    expect(await node.took('x')).to.equal('0-1099 #1');
    const acceptEverySecond = (first: number): Promise<unknown> => {
      const offsets = Array.from({ length: 550 }, (_, index) => first + 2 * index);
      const accepted = offsets.map((offset) => ({
        firstOffset: offset,
        lastOffset: offset,
        types: ['accept' as const],
      }));
      return node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), accepted));
    };
    expect(await acceptEverySecond(1)).to.equal(undefined);
    await node.write('later');
    expect(await node.took('x')).to.equal('');
    expect(await acceptEverySecond(0)).to.equal(undefined);
    expect(await node.took('x')).to.equal('1100-1100 #1');
  });

  it('gets records with any limit once it has finished the earlier ones', async () => {
    node.settings = { ...node.settings, maxIndexBytes: 0, maxStateBytes: 0 };
    for (const offset of [0, 1]) {
      await node.write('a');
      expect(await node.took('x')).to.equal(`${offset}-${offset} #1`);
      expect(await node.accept('x', offset)).to.equal('ok');
    }
  });
});
