// The segments of a log, sorted by base offset. Contract: the last one is the active segment and always
// exists.

import { invariant } from '@tidemark/core';
import type { Segment } from './segment.ts';
import { WriteTimes } from './write-times.ts';

export class SegmentList {
  readonly #segments: Segment[] = [];
  /** Rises whenever segments are removed or replaced, which moves the others to new positions. */
  version = 0;
  readonly writeTimes = new WriteTimes();

  get count(): number {
    return this.#segments.length;
  }

  get active(): Segment {
    const last = this.#segments.at(-1);
    invariant(last !== undefined, 'a log has an active segment');
    return last;
  }

  get first(): Segment {
    const first = this.#segments[0];
    invariant(first !== undefined, 'a log has a first segment');
    return first;
  }

  get sizeBytes(): number {
    let total = 0;
    for (const segment of this.#segments) total += segment.sizeBytes;
    return total;
  }

  /** Whether there are segments for which it is unknown if they contain records without a timestamp. */
  get hasUnknown(): boolean {
    return this.#segments.some(({ hasUntimed }) => hasUntimed === undefined);
  }

  at(index: number): Segment | undefined {
    return this.#segments[index];
  }

  /** Returns a copy, so that the list can change during an iteration. */
  all(): Segment[] {
    return [...this.#segments];
  }

  slice(from: number, to: number): Segment[] {
    return this.#segments.slice(from, to);
  }

  push(segment: Segment): void {
    const last = this.#segments.at(-1);
    invariant(last === undefined || segment.baseOffset > last.baseOffset, 'segments are in order', {
      baseOffset: segment.baseOffset,
    });
    this.#segments.push(segment);
  }

  /** Index of the segment that would contain `offset`; -1 if it is below the first one. */
  floorIndex(offset: number): number {
    let low = 0;
    let high = this.#segments.length - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      if (this.#segments[middle]!.baseOffset <= offset) low = middle + 1;
      else high = middle - 1;
    }
    return high;
  }

  /**
   * The end offset of the segment at `index`: the base offset of the next one, or `endOffset` for the active
   * one.
   */
  endOffsetOf(index: number, endOffset: number): number {
    return this.#segments[index + 1]?.baseOffset ?? endOffset;
  }

  /** Whether these segments are consecutive elements of the list. */
  isRun(segments: readonly Segment[]): boolean {
    const index = this.#segments.indexOf(segments[0]!);
    return index >= 0 && segments.every((each, at) => this.#segments[index + at] === each);
  }

  /** Replaces the consecutive segments `old` by one. */
  replace(old: readonly Segment[], segment: Segment): void {
    invariant(this.isRun(old), 'segments to replace are in the list');
    invariant(segment.baseOffset === old[0]!.baseOffset, 'a cleaned segment keeps the base offset');
    invariant(old.at(-1) !== this.active, 'the active segment is not cleaned');
    this.version += 1;
    this.#segments.splice(this.#segments.indexOf(old[0]!), old.length, segment);
  }

  /** Removes and returns the first `count` segments. */
  removeFirst(count: number): Segment[] {
    invariant(count < this.count, 'retention keeps the active segment', { count });
    if (count > 0) this.version += 1;
    return this.#segments.splice(0, count);
  }

  /** Removes and returns all segments after `index`. */
  removeAfter(index: number): Segment[] {
    this.version += 1;
    return this.#segments.splice(index + 1);
  }
}
