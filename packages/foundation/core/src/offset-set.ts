// An immutable set of offsets. It is stored as ranges, so its size depends only on the number of its gaps.

/** `to` is exclusive, and can be Infinity. */
export type OffsetInterval = readonly [from: number, to: number];

export class OffsetSet {
  static readonly ALL = new OffsetSet([0, Infinity]);
  static readonly EMPTY = new OffsetSet([]);
  /** The start and the end of each range, in strictly ascending order. */
  readonly #bounds: readonly number[];

  private constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
  }

  /** The ranges can be in any order, overlap or be empty. */
  static fromRanges(ranges: Iterable<OffsetInterval>): OffsetSet {
    const bounds: number[] = [];
    const sorted = [...ranges].filter(([from, to]) => from < to).sort((one, other) => one[0] - other[0]);
    for (const [from, to] of sorted) {
      if (from > (bounds.at(-1) ?? -Infinity)) bounds.push(from, to);
      else bounds.push(Math.max(bounds.pop()!, to));
    }
    return new OffsetSet(bounds);
  }

  /** Returns the set of all offsets from `offset` on, which is empty if `offset` is Infinity. */
  static allFrom(offset: number): OffsetSet {
    return OffsetSet.fromRanges([[offset, Infinity]]);
  }

  /** The lowest offset in the set, or Infinity if the set is empty. */
  get first(): number {
    return this.#bounds[0] ?? Infinity;
  }

  /** The set has every offset from this one on. Infinity if the set is finite. */
  get completeFrom(): number {
    return this.#bounds.at(-1) === Infinity ? this.#bounds.at(-2)! : Infinity;
  }

  *ranges(): Generator<OffsetInterval> {
    for (let at = 0; at < this.#bounds.length; at += 2) yield [this.#bounds[at]!, this.#bounds[at + 1]!];
  }

  /** The first member from `offset` on, or Infinity. */
  next(offset: number): number {
    return Math.max(offset, this.#bounds[this.#search(offset)] ?? Infinity);
  }

  has(offset: number): boolean {
    return this.next(offset) === offset;
  }

  /** The number of members from `from` to before `to`. */
  count(from: number, to: number): number {
    const bounds = this.#bounds;
    let count = 0;
    for (let at = this.#search(from); (bounds[at] ?? Infinity) < to; at += 2)
      count += Math.min(to, bounds[at + 1]!) - Math.max(from, bounds[at]!);
    return count;
  }

  union(other: OffsetSet): OffsetSet {
    return OffsetSet.fromRanges([...this.ranges(), ...other.ranges()]);
  }

  withAllFrom(offset: number): OffsetSet {
    return this.union(OffsetSet.allFrom(offset));
  }

  intersection(other: OffsetSet): OffsetSet {
    return this.complement().union(other.complement()).complement();
  }

  /** All other offsets from 0 on. */
  complement(): OffsetSet {
    return OffsetSet.fromRanges(new OffsetSet([0, ...this.#bounds, Infinity]).ranges());
  }

  /** The position in `#bounds` of the first range that ends after `offset`. */
  #search(offset: number): number {
    let [low, high] = [0, this.#bounds.length / 2];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#bounds[2 * middle + 1]! <= offset) low = middle + 1;
      else high = middle;
    }
    return 2 * low;
  }
}
