import { expect } from 'chai';
import { entryLimits } from '@tidemark/net';
import { usableHeapBytes } from '../src/process/heap-watch.ts';

const MIB = 1024 * 1024;

describe('the part of the heap that streams may fill', () => {
  for (const heapMib of [96, 256, 384, 4096]) {
    it(`leaves room for the largest request in a heap of ${heapMib} MiB`, () => {
      const heapBytes = heapMib * MIB;
      const requestBytes = entryLimits(heapBytes, 0).answered * 2048;
      expect(usableHeapBytes(heapBytes) + requestBytes).to.be.below(heapBytes);
    });
  }
});
