// Remembers the locks that a seek has taken away from members.
//
// A member does not know about the seek, and still acknowledges its records. These results are silently
// dropped, because an error would also reject the other acknowledgements in the request. Renewals do fail,
// which tells the member to stop working on the record.

import type { Acknowledgement } from './acknowledgement.ts';
import type { OffsetRange } from './acquisition.ts';

export interface LockedRange extends OffsetRange {
  readonly member: string;
}

/**
 * Only this many revoked ranges are remembered. Acknowledgements for older ranges fail as if the lock had
 * expired.
 */
const MAX_RANGES = 2_000;
/**
 * Limits the CPU time of `filter`. A request that would need more records checked is passed on unfiltered.
 */
const MAX_CHECKED_RECORDS = 100_000;

export class RevokedLocks {
  #ranges: readonly (LockedRange & { readonly untilMs: number })[] = [];

  /**
   * Remembers revoked locks until `untilMs`, the monotonic time at which they would have expired at the
   * latest.
   */
  add(ranges: readonly LockedRange[], untilMs: number): void {
    this.#ranges = [...this.#ranges, ...ranges.map((range) => ({ ...range, untilMs }))].slice(-MAX_RANGES);
  }

  /** Forgets expired locks. Returns whether any remain. */
  prune(nowMs: number): boolean {
    if (this.#ranges.length > 0) this.#ranges = this.#ranges.filter(({ untilMs }) => untilMs > nowMs);
    return this.#ranges.length > 0;
  }

  /** Removes the results for revoked locks, unless the member holds the record again. */
  filter(
    member: string,
    acknowledgements: readonly Acknowledgement[],
    isHeld: (offset: number, deliveryCount: number | undefined) => boolean,
  ): readonly Acknowledgement[] {
    const own = this.#ranges.filter((range) => range.member === member);
    const isWellFormed = (each: Acknowledgement): boolean =>
      sizeOf(each) > 0 && [1, sizeOf(each)].includes(each.types.length);
    const count = [...own, ...acknowledgements].reduce((sum, each) => sum + sizeOf(each), 0);
    if (own.length === 0 || count > MAX_CHECKED_RECORDS || !acknowledgements.every(isWellFormed))
      return acknowledgements;
    const revoked = new Set(own.flatMap(offsetsOf));
    return acknowledgements.flatMap((whole) => {
      const offsets = offsetsOf(whole);
      if (!offsets.some((offset) => revoked.has(offset))) return [whole];
      return offsets.flatMap((offset, at) => {
        const type = whole.types[at] ?? whole.types[0]!;
        const isResult = type !== 'renew' && type !== 'start';
        if (isResult && revoked.has(offset) && !isHeld(offset, whole.deliveryCount)) return [];
        return [{ ...whole, firstOffset: offset, lastOffset: offset, types: [type] }];
      });
    });
  }
}

const sizeOf = ({ firstOffset, lastOffset }: OffsetRange): number => lastOffset + 1 - firstOffset;

const offsetsOf = (range: OffsetRange): number[] =>
  Array.from({ length: sizeOf(range) }, (_, at) => range.firstOffset + at);
