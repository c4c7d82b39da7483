// In-memory view of a replica's log: where terms start, the newest entries, and how far the log is committed
// and on disk. The driver reads older entries from disk.
//
// Invariants: base.endOffset <= commitOffset <= end. Committed entries are never truncated. `stableOffset`
// advances only when the driver confirms a write.

import { invariant, type Offset, type Term } from '@tidemark/core';
import { EntryCache } from './entry-cache.ts';
import { EMPTY_LOG_POSITION, type Entry, type LogPosition } from './entry.ts';

/**
 * Limits the number of cached entries, in addition to their size. A small entry with its buffer takes about
 * ten times the size of its payload, so a limit on payload bytes alone would allow far more memory.
 */
const MAX_CACHED_ENTRIES = 1_024;

/** The offset at which a term begins. */
export interface TermStart {
  readonly term: Term;
  readonly startOffset: Offset;
}

export interface RaftLogState {
  /** The end of the snapshot on this replica's disk. Everything below it is in the snapshot. */
  readonly base: LogPosition;
  /** The first offset that can be read from the log on disk; at most `base.endOffset`. */
  readonly logStartOffset: Offset;
  /**
   * The start offset of each term that has entries from `logStartOffset` on, in ascending order. The first
   * start offset may be higher than the term's original start, if the beginning of the log was deleted.
   */
  readonly termStarts: readonly TermStart[];
  /** All entries from `base.endOffset` on. */
  readonly entries: readonly Entry[];
}

export class RaftLog {
  #logStartOffset: Offset;
  /** Terms are unknown below this position. At exactly this position the term is known. */
  #floor: LogPosition;
  readonly #termStarts: TermStart[];
  readonly #cache = new EntryCache();
  #uncommittedBytes = 0;
  #commitOffset: Offset;
  #stableOffset: Offset;
  #end: LogPosition;

  constructor({ base, logStartOffset, termStarts, entries }: RaftLogState) {
    this.#logStartOffset = logStartOffset;
    this.#floor = logStartOffset === base.endOffset ? base : logStartOffset === 0 ? EMPTY_LOG_POSITION : base;
    this.#termStarts = [...termStarts];
    this.#commitOffset = base.endOffset;
    this.#end = base;
    for (const entry of entries) this.#push(entry);
    this.#stableOffset = this.#end.endOffset;
  }

  get logStartOffset(): Offset {
    return this.#logStartOffset;
  }

  get end(): LogPosition {
    return this.#end;
  }

  get endOffset(): Offset {
    return this.#end.endOffset;
  }

  get commitOffset(): Offset {
    return this.#commitOffset;
  }

  /** All entries below this offset are on this replica's disk. */
  get stableOffset(): Offset {
    return this.#stableOffset;
  }

  /** Total payload size of uncommitted entries. */
  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  /** The first offset in memory. Entries below it are only on disk. */
  get cachedFrom(): Offset {
    return this.#cache.first?.baseOffset ?? this.#end.endOffset;
  }

  /**
   * The term of the entry that ends at `endOffset`. Undefined if the entry was removed or does not exist yet.
   */
  termAt(endOffset: Offset): Term | undefined {
    if (endOffset === 0) return EMPTY_LOG_POSITION.term;
    if (endOffset === this.#floor.endOffset) return this.#floor.term;
    if (endOffset > this.#end.endOffset || endOffset <= this.#logStartOffset) return undefined;
    return this.#termStarts.findLast(({ startOffset }) => startOffset < endOffset)?.term;
  }

  /**
   * Returns the largest term in this log that is at most `term`, and the offset at which its entries end. If
   * there is none, returns `#floor` if its term is low enough, and otherwise the position of an empty log.
   */
  endOfTerm(term: Term): LogPosition {
    const at = this.#termStarts.findLastIndex((start) => start.term <= term);
    if (at < 0) return this.#floor.term <= term ? this.#floor : EMPTY_LOG_POSITION;
    const next = this.#termStarts[at + 1];
    const endOffset = next === undefined ? this.#end.endOffset : next.startOffset;
    return { term: this.#termStarts[at]!.term, endOffset };
  }

  append(entry: Entry): void {
    invariant(entry.term >= this.#end.term, 'terms do not fall along a log', {
      term: entry.term,
      end: this.#end.term,
    });
    this.#push(entry);
  }

  /** Truncates the log to `offset`, which must be the start of an entry. */
  truncate(offset: Offset): void {
    invariant(offset >= this.#commitOffset, 'what is committed stays', {
      offset,
      commit: this.#commitOffset,
    });
    while ((this.#cache.last?.baseOffset ?? -1) >= offset) {
      this.#uncommittedBytes -= this.#cache.pop()!.payload.length;
    }
    invariant((this.#cache.last?.endOffset ?? offset) === offset, 'a log is truncated between entries', {
      offset,
    });
    while (this.#termStarts.length > 0 && this.#termStarts.at(-1)!.startOffset >= offset) {
      this.#termStarts.pop();
    }
    const term = this.#cache.last?.term ?? this.#termBefore(offset);
    this.#end = { endOffset: offset, term };
    if (this.#stableOffset > offset) this.#stableOffset = offset;
  }

  /** Replaces the whole log by a snapshot. */
  restart(snapshot: LogPosition): void {
    invariant(snapshot.endOffset > this.#commitOffset, 'a snapshot does not undo committed entries', {
      snapshot: snapshot.endOffset,
      commit: this.#commitOffset,
    });
    this.#logStartOffset = snapshot.endOffset;
    this.#floor = snapshot;
    this.#termStarts.length = 0;
    this.#cache.clear();
    this.#uncommittedBytes = 0;
    this.#commitOffset = snapshot.endOffset;
    // The driver has not written the snapshot yet. A heartbeat response sent meanwhile must not confirm that
    // it is on disk.
    this.#stableOffset = 0 as Offset;
    this.#end = snapshot;
  }

  /** Returns whether the commit offset advanced. It never goes back. */
  commitTo(offset: Offset): boolean {
    if (offset <= this.#commitOffset) return false;
    invariant(offset <= this.#end.endOffset, 'only what is in the log is committed', {
      offset,
      end: this.#end.endOffset,
    });
    for (const entry of this.#cache.from(this.#commitOffset)) {
      if (entry.endOffset > offset) break;
      this.#uncommittedBytes -= entry.payload.length;
    }
    this.#commitOffset = offset;
    return true;
  }

  /** The log below `offset` is on disk. Returns whether the stable offset advanced. */
  stableTo(offset: Offset): boolean {
    if (offset <= this.#stableOffset) return false;
    invariant(offset <= this.#end.endOffset, 'only what is in the log is on disk', { offset });
    this.#stableOffset = offset;
    return true;
  }

  /** The log on disk now starts at `offset`, because older entries were deleted. */
  removedBefore(offset: Offset): void {
    if (offset <= this.#logStartOffset) return;
    const term = this.termAt(offset);
    this.#logStartOffset = offset;
    if (offset > this.#floor.endOffset && term !== undefined) this.#floor = { endOffset: offset, term };
    while (this.#termStarts.length > 1 && this.#termStarts[1]!.startOffset <= offset)
      this.#termStarts.shift();
  }

  /**
   * Entries from `from` to `upTo`, limited to `maxBytes` but at least one. Returns 'onDisk' if they are no
   * longer in memory. If `from` lies inside an entry, the whole entry is returned.
   */
  slice(from: Offset, upTo: Offset, maxBytes: number): readonly Entry[] | 'onDisk' {
    if (from >= upTo) return [];
    if (this.#cache.isEmpty || from < this.cachedFrom) return 'onDisk';
    const found: Entry[] = [];
    let bytes = 0;
    for (const entry of this.#cache.from(from)) {
      if (entry.endOffset > upTo) break;
      bytes += entry.payload.length;
      if (found.length > 0 && bytes > maxBytes) break;
      found.push(entry);
    }
    return found;
  }

  /**
   * Drops the oldest cached entries below `below` while the cache exceeds `keepBytes` or
   * `MAX_CACHED_ENTRIES`.
   */
  forget(below: Offset, keepBytes: number): void {
    const cache = this.#cache;
    while ((cache.bytes > keepBytes || cache.count > MAX_CACHED_ENTRIES) && cache.first!.endOffset <= below)
      cache.shift();
  }

  #termBefore(offset: Offset): Term {
    if (offset === this.#floor.endOffset) return this.#floor.term;
    return this.#termStarts.findLast(({ startOffset }) => startOffset < offset)?.term ?? this.#floor.term;
  }

  #push(entry: Entry): void {
    invariant(entry.baseOffset === this.#end.endOffset, 'a log has no gaps', {
      base: entry.baseOffset,
      end: this.#end.endOffset,
    });
    invariant(entry.endOffset > entry.baseOffset, 'an entry covers at least one offset', {
      base: entry.baseOffset,
    });
    const last = this.#termStarts.at(-1);
    if (last === undefined || last.term < entry.term) {
      this.#termStarts.push({ term: entry.term, startOffset: entry.baseOffset });
    }
    this.#cache.push(entry);
    this.#uncommittedBytes += entry.payload.length;
    this.#end = { endOffset: entry.endOffset, term: entry.term };
  }
}
