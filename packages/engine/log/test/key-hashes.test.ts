import { expect } from 'chai';
import { KeyHasher } from '../src/compaction/key-hasher.ts';
import { KeyTable, NEW_KEY } from '../src/compaction/key-table.ts';

describe('the hash of a key', () => {
  it('matches the published test vectors of Chaskey-12, which have 64 bits', () => {
    const hasher = new KeyHasher(Buffer.from('00112233445566778899aabbccddeeff', 'hex'));
    const bytes = Uint8Array.from({ length: 80 }, (_, at) => at - 3);
    for (const [length, tag] of [
      [0, 'dd3e1849d6824555'],
      [2, '98fe20a343cd666f'],
      [12, '7a7912c1999eae81'],
      [15, '6a3ee3d35c043397'],
      [16, 'd13970d7be9b2350'],
      [17, '32acd914bfda3bc8'],
      [63, 'fc7f9df7991b87bc'],
    ] as const) {
      expect(Buffer.from(hasher.hash(bytes, 3, length).buffer, 0, 8).toString('hex')).to.equal(tag);
    }
  });

  it('is compared completely', () => {
    for (const word of [0, 1, 2, 3]) {
      // The table has four slots, so all of these hashes begin their search at the last one.
      const table = new KeyTable(1, 0);
      const hash = Int32Array.of(3, 3, 3, 3);
      table.put(hash, 0);
      expect(table.put(hash.with(word, 7), 1)).to.equal(NEW_KEY);
      expect(table.put(hash, 2)).to.equal(0);
    }
  });
});
