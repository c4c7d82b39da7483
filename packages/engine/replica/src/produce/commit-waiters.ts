// Tracks requests that wait for a partition's high watermark, and how many bytes become readable when it
// advances. Contract: a waiter settles exactly once, and a reverted append is not counted. Memory stays
// bounded even if nothing is committed for days, which happens with acks=1 and too few in-sync replicas.

import type { Failure, Offset } from '@tidemark/core';

interface CommitWaiter {
  /** The waiter settles once all offsets below this one are committed. */
  readonly endOffset: Offset;
  readonly done: (failed: Failure | undefined) => void;
}

interface AppendedSpan {
  readonly endOffset: Offset;
  readonly bytes: number;
  /** Number of appends in the span; more than one after spans were merged. */
  readonly appends: number;
  /** The append is written and can no longer be reverted. */
  isWritten: boolean;
}

/** Above this number, neighboring spans are merged. Readers are then woken once for the merged span. */
const MAX_SPANS = 4096;

export class CommitWaiters {
  /** Appends above the high watermark, in offset order. Their bytes become readable when it passes them. */
  #uncommitted: AppendedSpan[] = [];
  #mergeAbove = MAX_SPANS;
  /** Sorted by end offset. */
  readonly #waiters: CommitWaiter[] = [];

  /** Number of tracked spans. */
  get spanCount(): number {
    return this.#uncommitted.length;
  }

  /** Tracks an append until the high watermark passes it. `written` must reject if the append is reverted. */
  appended(endOffset: Offset, bytes: number, written: Promise<void>): void {
    const span = { endOffset, bytes, appends: 1, isWritten: false };
    this.#uncommitted.push(span);
    if (this.#uncommitted.length > this.#mergeAbove) this.#merge();
    written.then(
      () => {
        span.isWritten = true;
      },
      () => {
        // A full disk reverts the append and its offsets are reused. Its span must not stay in front of the
        // new ones.
        const at = this.#uncommitted.indexOf(span);
        if (at >= 0) this.#uncommitted.splice(at, 1);
      },
    );
  }

  /** Calls `done` when everything below `endOffset` is committed, or with the reason why that is unknown. */
  wait(endOffset: Offset, done: CommitWaiter['done']): void {
    // A duplicate waits for an older offset than the newest append, so insert it in offset order.
    let at = this.#waiters.length;
    while (at > 0 && this.#waiters[at - 1]!.endOffset > endOffset) at -= 1;
    this.#waiters.splice(at, 0, { endOffset, done });
  }

  /** Called when the high watermark advances. Returns how many bytes of the tracked appends it has passed. */
  passed(highWatermark: Offset, outcome: () => Failure | undefined): number {
    const readable = takeWhile(this.#uncommitted, (span) => span.endOffset <= highWatermark);
    const committed = takeWhile(this.#waiters, (waiter) => waiter.endOffset <= highWatermark);
    if (committed.length > 0) {
      const failed = outcome();
      for (const waiter of committed) waiter.done(failed);
    }
    let bytes = 0;
    for (const span of readable) bytes += span.bytes;
    return bytes;
  }

  /** Fails all waiters with `why`. Their records may still be committed. */
  reject(why: Failure): void {
    for (const waiter of this.#waiters.splice(0)) waiter.done(why);
  }

  /** Fails all waiters and forgets all tracked appends. */
  fail(why: Failure): void {
    this.#uncommitted = [];
    this.reject(why);
  }

  /**
   * Merges neighboring spans to at most about half of `MAX_SPANS`, each with a similar number of appends.
   * Unwritten spans are not merged; the log limits their number.
   */
  #merge(): void {
    const appends = this.#uncommitted.reduce((sum, span) => sum + span.appends, 0);
    const most = (4 * appends) / MAX_SPANS;
    const merged: AppendedSpan[] = [];
    for (const span of this.#uncommitted) {
      const last = merged.at(-1);
      if (last?.isWritten !== true || !span.isWritten || last.appends + span.appends > most) {
        merged.push(span);
        continue;
      }
      const { endOffset } = span;
      const [bytes, together] = [last.bytes + span.bytes, last.appends + span.appends];
      merged[merged.length - 1] = { endOffset, bytes, appends: together, isWritten: true };
    }
    this.#uncommitted = merged;
    // If most spans are unwritten, avoids a merge attempt on every append.
    this.#mergeAbove = Math.max(MAX_SPANS, 2 * merged.length);
  }
}

/** Removes and returns the leading elements for which `holds` is true. */
function takeWhile<T>(queue: T[], holds: (element: T) => boolean): T[] {
  let count = 0;
  while (count < queue.length && holds(queue[count]!)) count += 1;
  return count === 0 ? [] : queue.splice(0, count);
}
