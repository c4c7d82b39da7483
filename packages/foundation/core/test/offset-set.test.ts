import { expect } from 'chai';
import fc from 'fast-check';
import { OffsetSet, type OffsetInterval } from '../src/offset-set.ts';

const OFFSETS = Array.from({ length: 22 }, (_, offset) => offset);
const anyRanges = fc.array(fc.tuple(fc.nat(20), fc.constantFrom(...OFFSETS, Infinity)), { maxLength: 5 });
const covers = (ranges: readonly OffsetInterval[], offset: number): boolean =>
  ranges.some(([from, to]) => from <= offset && offset < to);

describe('OffsetSet', () => {
  it('behaves like a list of its members', () => {
    fc.assert(
      fc.property(anyRanges, anyRanges, fc.nat(20), (some, others, from) => {
        const [one, other] = [OffsetSet.fromRanges(some), OffsetSet.fromRanges(others)];
        const check = (set: OffsetSet, isMember: (offset: number) => boolean): void => {
          const members = OFFSETS.filter(isMember);
          const later = members.filter((offset) => offset >= from);
          expect(OFFSETS.filter((offset) => set.has(offset))).to.deep.equal(members);
          expect(set.first).to.equal(members[0] ?? Infinity);
          expect(set.next(from)).to.equal(later[0] ?? Infinity);
          expect(set.count(from, OFFSETS.length)).to.equal(later.length);
        };
        check(one.complement(), (offset) => !covers(some, offset));
        check(one.union(other), (offset) => covers(some, offset) || covers(others, offset));
        check(one.intersection(other), (offset) => covers(some, offset) && covers(others, offset));
        check(one.withAllFrom(from), (offset) => covers(some, offset) || offset >= from);
      }),
    );
  });
});
