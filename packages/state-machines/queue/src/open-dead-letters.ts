// The dead letters of one group in one partition of its dead-letter topic that were neither resent nor discarded.
//
// Contract: the caller reports dead letters and closures in the order of the log, from `rewind` on again. A record has at most one open dead letter, the
// latest, because brokers can write one twice. The earlier ones stand for it until it is closed. At the limit, later dead letters are only counted, until earlier ones are closed.

import { OffsetSet, type OffsetInterval } from '@tidemark/core';

/** The partition from which dead letters come. */
export interface DeadLetterSource {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** The leader epoch of the records. After an unclean election, two dead records can have the same offset. */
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
  /** The offsets of the dead letters in ascending order, by the offsets of their records. */
  readonly letters: Map<number, number>;
  /** For records with several dead letters since their last closure: the offset of the first. */
  readonly firsts: Map<number, number>;
}

/** A source takes about as much memory as this number of dead letters. */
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

  /** A dead letter takes up to 60 bytes. */
  constructor(maxSize: number) {
    this.#maxSize = maxSize;
  }

  /** Without `unindexedCount`. */
  get count(): number {
    return this.#count;
  }

  /** Number of dead letters beyond the limit. Some of them may be closed. */
  get unindexedCount(): number {
    return this.#unindexedCount;
  }

  /** The first dead letter that is open, stands for an open one, or was only counted. Infinity if there is none. */
  get firstOffset(): number {
    let first = this.#unindexedFrom;
    for (const { letters, firsts } of this.#sources.values()) {
      const [oldest = Infinity] = letters.values();
      first = Math.min(first, oldest);
      for (const offset of firsts.values()) first = Math.min(first, offset);
    }
    return first;
  }

  /** The offsets from which a reader of the log finds the same open dead letters. They begin at `firstOffset`. */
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

  /** Closes the dead letters of these records, unless they are at `endOffset` or later. */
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

  /** Dead letters before this offset were deleted from the log. */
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

  /** If there is space for dead letters that were only counted: the offset from which the caller has to read again. Otherwise Infinity. */
  rewind(): number {
    if (2 * this.#size > this.#maxSize) return Infinity;
    const from = this.#unindexedFrom;
    [this.#unindexedFrom, this.#unindexedCount] = [Infinity, 0];
    return from;
  }

  /** Whether the dead letter at `offset` is open, or stands for an open one before `endOffset`. */
  isOpen(record: DeadRecord, offset: number, endOffset = Infinity): boolean {
    const source = this.#sources.get(deadLetterSourceKey(record));
    const latest = source?.letters.get(record.offset);
    if (latest === undefined || latest >= endOffset) return false;
    return (source!.firsts.get(record.offset) ?? latest) <= offset && offset <= latest;
  }

  /** The offset of the latest open dead letter from this position. If there is none, that of an earlier topic with the same name. */
  find(record: Omit<DeadRecord, 'leaderEpoch'>): number | undefined {
    const sources = [...this.#sources.values()].filter(
      ({ topic, partition, letters }) =>
        topic === record.topic && partition === record.partition && letters.has(record.offset),
    );
    return (sources.findLast(({ topicId }) => topicId === record.topicId) ?? sources[0])?.letters.get(
      record.offset,
    );
  }

  /** The offsets of dead letters from `from` on, in ascending order. */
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
