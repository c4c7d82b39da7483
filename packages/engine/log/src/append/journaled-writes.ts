// The writes of one log that the folder's journal makes durable. Contract: the flushed offset covers a prefix
// without gaps, so an entry counts only when all writes before it are durable, in the journal or the segment.

import type { JournalUser } from '../journal/journal-ring.ts';
import { encodeKey } from '../journal/journal-format.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import type { WriteGroup } from './commit-queue.ts';
import type { SyncLoop } from './sync-loop.ts';

interface Entry {
  /** The position in the journal. */
  readonly position: number;
  readonly baseOffset: number;
  readonly endOffset: number;
}

export class JournaledWrites implements JournalUser {
  readonly key: Uint8Array;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #sync: SyncLoop;
  readonly #onFlushed: () => void;
  /** The entries that the flushed offset does not cover yet, oldest first. */
  readonly #entries: Entry[] = [];
  #latest: Entry = { position: -1, baseOffset: 0, endOffset: 0 };
  #durablePosition = -1;
  /** The log end after the last failed write was cut off. Only a sync beyond it makes that cut durable. */
  #cutOffset = -1;
  /** The end of the last group that `buffer` has accepted. */
  #bufferedOffset = -1;

  constructor(context: LogContext, state: LogState, sync: SyncLoop, onFlushed: () => void) {
    this.key = encodeKey(state);
    this.#context = context;
    this.#state = state;
    this.#sync = sync;
    this.#onFlushed = onFlushed;
  }

  /** Whether a crash of the process, and not only of its machine, could lose written records. */
  get hasVolatileWrites(): boolean {
    return this.#state.flushedOffset < this.#bufferedOffset;
  }

  /**
   * Keeps a small group in the buffer of its segment's file, if the journal has taken the previous one and
   * will probably make this one durable too. Returns false if the caller must write the group.
   */
  buffer({ runs, snapshots, baseOffset, endOffset }: WriteGroup): boolean {
    const isJournaled = this.#state.config.flushPolicy === 'ack' && this.#latest.endOffset === baseOffset;
    if (!isJournaled || snapshots.length > 0 || this.#context.space.level !== 'free') return false;
    const { segment, position, parts } = runs[0]!;
    if (segment.file?.file.buffer(parts, position) !== true) return false;
    this.#bufferedOffset = endOffset;
    return true;
  }

  /** Offers a group that was just written. Returns false if the caller must sync the segments instead. */
  add({ runs, snapshots, baseOffset, endOffset, sizeBytes }: WriteGroup): boolean {
    const { journal, urgentPartition } = this.#context;
    // An entry restores only bytes of an existing file, not a new name or a lower size.
    const isCutUnsynced = this.#state.syncedOffset <= this.#cutOffset;
    const changesFiles = snapshots.length > 0 || !this.#sync.areNamesDurable || isCutUnsynced;
    if (changesFiles || this.#state.name === urgentPartition) return false;
    const { segment, position, parts } = runs[0]!;
    const added = journal.add(this, { baseOffset: segment.baseOffset, position, parts }, sizeBytes);
    if (added === undefined) return false;
    segment.journalPosition = added;
    this.#latest = { position: added, baseOffset, endOffset };
    this.#entries.push(this.#latest);
    return true;
  }

  /** Call this when a failed write is cut off the segment without a sync. */
  rolledBack(): void {
    this.#cutOffset = this.#state.nextOffset;
    this.#bufferedOffset = Math.min(this.#bufferedOffset, this.#cutOffset);
  }

  onDurable(position: number): void {
    this.#durablePosition = position;
    this.#onFlushed();
  }

  /** Raises the flushed offset over the durable entries that follow it without a gap. */
  advance(): void {
    const state = this.#state;
    for (let entry = this.#entries[0]; entry !== undefined; entry = this.#entries[0]) {
      const isNext = entry.position <= this.#durablePosition && entry.baseOffset <= state.flushedOffset;
      if (isNext) state.flushedOffset = Math.max(state.flushedOffset, entry.endOffset);
      else if (entry.endOffset > state.flushedOffset) return;
      this.#entries.shift();
    }
  }

  syncSegments(): Promise<void> {
    // A truncation may have cut the latest entry.
    return this.#sync.through(Math.min(this.#latest.endOffset, this.#state.writtenOffset));
  }

  /** Voids all entries of this log. See `Journal.voidThrough`. No append may be queued. */
  voidAll(): Promise<void> {
    return this.#context.journal.voidThrough(this.#latest.position);
  }
}
