// The IDs of producers that may have written to a partition although its producer state does not contain
// them. Contract: `has` is true for every such producer. It can also be true for others, because the IDs are
// kept as a limited number of ranges.

/** A range of producer IDs, including both ends. */
export type ProducerIdRange = readonly [first: number, last: number];

/**
 * Maximum number of ranges. Beyond it, the two closest ranges are merged. Brokers allocate producer IDs in
 * ascending order from their own blocks, so a few ranges suffice to separate old producers from new ones.
 */
export const MAX_ID_RANGES = 64;

export class ForgottenProducers {
  /** Ascending, and neither overlapping nor adjacent. */
  #ranges: ProducerIdRange[] = [];
  /**
   * Whether every producer ID counts as forgotten, because the log lacks batches whose producers are unknown.
   */
  isUnbounded = false;

  /** Restores the set from a snapshot. If `ranges` is undefined, every producer ID counts as forgotten. */
  static from(ranges: readonly ProducerIdRange[] | undefined): ForgottenProducers {
    const forgotten = new ForgottenProducers();
    forgotten.isUnbounded = ranges === undefined;
    for (const [first, last] of ranges ?? []) forgotten.add(first, last);
    return forgotten;
  }

  /** Undefined while any producer may be forgotten. */
  get ranges(): readonly ProducerIdRange[] | undefined {
    return this.isUnbounded ? undefined : this.#ranges;
  }

  has(producerId: number): boolean {
    return (
      this.isUnbounded || this.#ranges.some(([first, last]) => first <= producerId && producerId <= last)
    );
  }

  add(first: number, last = first): void {
    const before = this.#ranges.filter((range) => range[1] < first - 1);
    const after = this.#ranges.filter((range) => range[0] > last + 1);
    const touched = this.#ranges.slice(before.length, this.#ranges.length - after.length);
    const joined: ProducerIdRange = [
      Math.min(first, touched[0]?.[0] ?? first),
      Math.max(last, touched.at(-1)?.[1] ?? last),
    ];
    this.#ranges = [...before, joined, ...after];
    if (this.#ranges.length > MAX_ID_RANGES) this.#closeSmallestGap();
  }

  /**
   * Narrows an unbounded set to the IDs below `nextProducerId`. The missing batches were written before that
   * ID was allocated, so their producers have lower IDs.
   */
  bound(nextProducerId: number): void {
    if (this.isUnbounded && nextProducerId > 0) this.add(0, nextProducerId - 1);
    this.isUnbounded = false;
  }

  #closeSmallestGap(): void {
    const ranges = this.#ranges;
    const gaps = ranges.slice(1).map(([first], at) => first - ranges[at]![1]);
    const at = gaps.indexOf(Math.min(...gaps));
    ranges.splice(at, 2, [ranges[at]![0], ranges[at + 1]![1]]);
  }
}
