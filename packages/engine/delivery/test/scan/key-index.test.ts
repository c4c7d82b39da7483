import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { KeyIndex } from '../../src/scan/key-index.ts';

const keyAt = (offset: number): Uint8Array => encodeUtf8(`@Xk3f9aQ1:0:${offset}`);
const offsetsOf = (index: KeyIndex, key: Uint8Array, from?: number): number[] =>
  index.find(key, from).map(({ offset }) => offset);

describe('KeyIndex', () => {
  it('returns the offsets of a key, the newest first, until their chunks are dropped', () => {
    const index = new KeyIndex();
    const offsets = [0, 255, 256, 70_000, 2 ** 40];
    for (const [kind, offset] of offsets.entries()) index.add(keyAt(7), offset, kind);
    expect(index.find(keyAt(7)).toReversed()).to.deep.equal(
      offsets.map((offset, kind) => ({ offset, kind })),
    );
    expect(offsetsOf(index, keyAt(7), 255)).to.deep.equal([2 ** 40, 70_000, 256, 255]);
    index.dropBefore(70_000);
    expect(offsetsOf(index, keyAt(7))).to.deep.equal([2 ** 40, 70_000]);
  });

  it('takes less than 6 MB for a million keys, and rarely confuses them @extended', () => {
    const index = new KeyIndex();
    for (let offset = 0; offset < 1_000_000; offset++) index.add(keyAt(offset), offset);
    expect(index.sizeBytes).to.be.below(6_000_000);
    const sample = Array.from({ length: 10_000 }, (_, at) => 100 * at);
    expect(sample.every((offset) => offsetsOf(index, keyAt(offset)).includes(offset))).to.equal(true);
    expect(sample.flatMap((offset) => offsetsOf(index, keyAt(offset))).length).to.be.below(10_100);
  });
});
