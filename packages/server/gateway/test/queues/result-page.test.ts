import { expect } from 'chai';
import fc from 'fast-check';
import { ResultPage } from '../../src/queues/result-page.ts';

describe('the results of a page of children', () => {
  const MAX_BYTES = 100;

  it('are the first ones from its index on that reach its size, in whatever order they arrive', () => {
    const results = fc.uniqueArray(fc.tuple(fc.nat(40), fc.integer({ min: 1, max: 60 })), {
      selector: ([index]) => index,
      size: 'medium',
    });
    fc.assert(
      fc.property(results, fc.nat(20), (arriving, fromIndex) => {
        const page = new ResultPage(fromIndex, MAX_BYTES);
        for (const [index, size] of arriving) page.add(index, new Uint8Array(size));
        let bytes = 0;
        for (const [index, size] of arriving.toSorted(([one], [other]) => one - other)) {
          const isKept = index >= fromIndex && bytes < MAX_BYTES;
          expect(page.get(index)?.length).to.equal(isKept ? size : undefined);
          if (isKept) bytes += size;
        }
      }),
    );
  });

  it('do not keep the responses in which they have arrived', () => {
    const page = new ResultPage(0, MAX_BYTES);
    page.add(0, Buffer.alloc(1_000).subarray(0, 10));
    expect(page.get(0)!.buffer.byteLength).to.equal(10);
  });
});
