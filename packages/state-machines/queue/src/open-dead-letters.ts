// Indexes the open dead letters of one group in one partition of its dead-letter topic. A dead letter is open
// until a resolution (resent or discarded) closes it.
//
// The caller calls `add` and `close` in log order. Brokers can write the dead letter of a record twice. Only
// the latest copy then counts as open, and earlier copies are aliases for it. When the index is full, further
// dead letters are only counted. Once there is space again, `rewind` tells the caller where to read them
// again.

import { OffsetSet, type OffsetInterval } from '@tidemark/core';

/** The partition from which dead letters come. */
export interface DeadLetterSource {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /**
   * The leader epoch of the records. After an unclean election, two dead records can have the same offset.
   */
  readonly leaderEpoch: number;
}

/** The record that a dead letter is a copy of. */
export interface DeadRecord extends DeadLetterSource {
  readonly offset: number;
}

interface SourceLetters {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /**
   * Map from the offset of a dead record to the offset of its latest dead letter, ordered by dead-letter
   * offset.
   */
  readonly letters: Map<number, number>;
  /**
   * Map from the offset of a dead record to the offset of its first dead letter. Only records that got
   * several dead letters since they were last closed have an entry.
   */
  readonly firsts: Map<number, number>;
}

/** One `SourceLetters` entry takes about as much memory as this number of indexed dead letters. */
const SOURCE_SIZE = 16;

export const deadLetterSourceKey = ({ topic, topicId, partition, leaderEpoch }: DeadLetterSource): string =>
  `${topic}:${partition}:${topicId}:${leaderEpoch}`;

export class OpenDeadLetters {
  readonly #maxSize: number;
  readonly #sources = new Map<string, SourceLetters>();
  #count = 0;
  #startOffset = 0;
  #unindexedFrom = Infinity;
  #unindexedCount = 0;

  /** @param maxSize The maximum number of dead letters to index. Each takes up to 60 bytes of memory. */
  constructor(maxSize: number) {
    this.#maxSize = maxSize;
  }

  /** The number of open dead letters in the index. It excludes `unindexedCount`. */
  get count(): number {
    return this.#count;
  }

  /**
   * The number of dead letters that did not fit into the index. Some may have been resent or discarded
   * already.
   */
  get unindexedCount(): number {
    return this.#unindexedCount;
  }

  /**
   * The lowest offset of a dead letter that is open, is an earlier copy of an open one, or did not fit into
   * the index. Infinity if there is none.
   */
  get firstOffset(): number {
    let first = this.#unindexedFrom;
    for (const { letters, firsts } of this.#sources.values()) {
      const [oldest = Infinity] = letters.values();
      first = Math.min(first, oldest);
      for (const offset of firsts.values()) first = Math.min(first, offset);
    }
    return first;
  }

  /**
   * Returns the offsets of the dead-letter partition that a reader needs to rebuild this index. The lowest is
   * `firstOffset`.
   */
  offsets(): OffsetSet {
    const ranges: OffsetInterval[] = [[this.#unindexedFrom, Infinity]];
    for (const { letters, firsts } of this.#sources.values())
      for (const offset of [...firsts.values(), ...letters.values()]) ranges.push([offset, offset + 1]);
    return OffsetSet.fromRanges(ranges);
  }

  get #size(): number {
    return this.#count + SOURCE_SIZE * this.#sources.size;
  }

  add(record: DeadRecord, offset: number): void {
    if (this.#unindexedCount > 0 || this.#size >= this.#maxSize) {
      this.#unindexedFrom = Math.min(this.#unindexedFrom, offset);
      this.#unindexedCount += 1;
      return;
    }
    const key = deadLetterSourceKey(record);
    const source = this.#sources.get(key) ?? {
      topic: record.topic,
      topicId: record.topicId,
      partition: record.partition,
      letters: new Map<number, number>(),
      firsts: new Map<number, number>(),
    };
    this.#sources.set(key, source);
    const earlier = source.letters.get(record.offset);
    if (earlier === undefined) this.#count += 1;
    else if (!source.firsts.has(record.offset)) source.firsts.set(record.offset, earlier);
    source.letters.delete(record.offset);
    source.letters.set(record.offset, offset);
  }

  /**
   * Closes the dead letters of the records at `recordOffsets`. A dead letter at or after `endOffset` of the
   * dead-letter partition stays open.
   */
  close(source: DeadLetterSource, recordOffsets: readonly number[], endOffset: number): void {
    const key = deadLetterSourceKey(source);
    const { letters, firsts } = this.#sources.get(key) ?? {};
    if (letters === undefined) return;
    for (const each of recordOffsets) {
      firsts!.delete(each);
      if ((letters.get(each) ?? Infinity) < endOffset && letters.delete(each)) this.#count -= 1;
    }
    if (letters.size === 0) this.#sources.delete(key);
  }

  /** Forgets the dead letters before `startOffset`, which were deleted from the log. */
  logStartMoved(startOffset: number): void {
    if (startOffset <= this.#startOffset) return;
    this.#startOffset = startOffset;
    for (const [key, { letters, firsts }] of this.#sources) {
      for (const [recordOffset, offset] of letters) {
        if (offset >= startOffset) break;
        letters.delete(recordOffset);
        firsts.delete(recordOffset);
        this.#count -= 1;
      }
      if (letters.size === 0) this.#sources.delete(key);
    }
  }

  /**
   * Returns the offset from which the caller must read again to index the dead letters that did not fit
   * earlier. Returns Infinity if there are none, or if the index is still more than half full.
   */
  rewind(): number {
    if (2 * this.#size > this.#maxSize) return Infinity;
    const from = this.#unindexedFrom;
    [this.#unindexedFrom, this.#unindexedCount] = [Infinity, 0];
    return from;
  }

  /**
   * Whether the dead letter at `offset` is the record's open dead letter or an earlier copy of it. The result
   * is false if the open dead letter is at or after `endOffset`.
   */
  isOpen(record: DeadRecord, offset: number, endOffset = Infinity): boolean {
    const source = this.#sources.get(deadLetterSourceKey(record));
    const latest = source?.letters.get(record.offset);
    if (latest === undefined || latest >= endOffset) return false;
    return (source!.firsts.get(record.offset) ?? latest) <= offset && offset <= latest;
  }

  /**
   * Returns the offset of a record's open dead letter. If none matches the topic ID, a dead letter from an
   * earlier topic with the same name is accepted.
   */
  find(record: Omit<DeadRecord, 'leaderEpoch'>): number | undefined {
    const sources = [...this.#sources.values()].filter(
      ({ topic, partition, letters }) =>
        topic === record.topic && partition === record.partition && letters.has(record.offset),
    );
    return (sources.findLast(({ topicId }) => topicId === record.topicId) ?? sources[0])?.letters.get(
      record.offset,
    );
  }

  /** Returns up to `maxCount` offsets of open dead letters at or after `from`, in ascending order. */
  list(from: number, maxCount: number): readonly number[] {
    const found: number[] = [];
    for (const { letters } of this.#sources.values()) {
      const limit = found.length + maxCount;
      for (const offset of letters.values()) {
        if (found.length === limit) break;
        if (offset >= from) found.push(offset);
      }
    }
    return found.sort((one, other) => one - other).slice(0, maxCount);
  }
}
