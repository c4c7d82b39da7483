// The dead letters of one group in one partition of its dead-letter topic that were neither resent nor discarded.
//
// Contract: the caller reports dead letters and closures in the order of the log, from `rewind` on again. A record has at most one open dead letter, the
// latest, because brokers can write one twice. At the limit, later dead letters are only counted, until earlier ones are closed.

/** The partition from which dead letters come. */
export interface DeadLetterSource {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

/** The record that a dead letter is a copy of. */
export interface DeadRecord extends DeadLetterSource {
  readonly offset: number;
}

/** A source takes about as much memory as this number of dead letters. */
const SOURCE_SIZE = 16;

export const deadLetterSourceKey = ({ topic, topicId, partition }: DeadLetterSource): string =>
  `${topic}:${partition}:${topicId}`;

export class OpenDeadLetters {
  readonly #maxSize: number;
  /** `letters` has the offsets of the dead letters in ascending order, by the offsets of their records. */
  readonly #sources = new Map<string, { readonly topic: string; readonly letters: Map<number, number> }>();
  #count = 0;
  #startOffset = 0;
  #unindexedFrom = Infinity;
  #unindexedCount = 0;

  /** A dead letter takes up to 60 bytes. */
  constructor(maxSize: number) {
    this.#maxSize = maxSize;
  }

  /** Number of dead letters beyond the limit. Some of them may be closed. */
  get unindexedCount(): number {
    return this.#unindexedCount;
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
    const source = this.#sources.get(key) ?? { topic: record.topic, letters: new Map<number, number>() };
    this.#sources.set(key, source);
    if (!source.letters.delete(record.offset)) this.#count += 1;
    source.letters.set(record.offset, offset);
  }

  /** Closes the dead letters of these records, unless they are at `endOffset` or later. */
  close(source: DeadLetterSource, recordOffsets: readonly number[], endOffset: number): void {
    const key = deadLetterSourceKey(source);
    const letters = this.#sources.get(key)?.letters;
    if (letters === undefined) return;
    for (const each of recordOffsets) {
      if ((letters.get(each) ?? Infinity) < endOffset && letters.delete(each)) this.#count -= 1;
    }
    if (letters.size === 0) this.#sources.delete(key);
  }

  /** Dead letters before this offset were deleted from the log. */
  logStartMoved(startOffset: number): void {
    if (startOffset <= this.#startOffset) return;
    this.#startOffset = startOffset;
    for (const [key, { letters }] of this.#sources) {
      for (const [recordOffset, offset] of letters) {
        if (offset >= startOffset) break;
        letters.delete(recordOffset);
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

  isOpen(record: DeadRecord, offset: number): boolean {
    return this.#sources.get(deadLetterSourceKey(record))?.letters.get(record.offset) === offset;
  }

  /** Of the records of this topic, or of all topics. Without `unindexedCount`. */
  count(topic: string | undefined): number {
    return this.#lettersOf(topic).reduce((sum, { size }) => sum + size, 0);
  }

  /** The offsets of dead letters from `from` on, in ascending order. */
  list(topic: string | undefined, from: number, maxCount: number): readonly number[] {
    const found: number[] = [];
    for (const letters of this.#lettersOf(topic)) {
      const limit = found.length + maxCount;
      for (const offset of letters.values()) {
        if (found.length === limit) break;
        if (offset >= from) found.push(offset);
      }
    }
    return found.sort((one, other) => one - other).slice(0, maxCount);
  }

  #lettersOf(topic: string | undefined): readonly ReadonlyMap<number, number>[] {
    return [...this.#sources.values()]
      .filter((source) => topic === undefined || source.topic === topic)
      .map(({ letters }) => letters);
  }
}
