// Queues the records that the group has given up on, until the caller takes them to write their dead letters.

import type { OffsetRange } from './acquisition.ts';
import type { StateRun } from './record-states.ts';
import { deadLetterReasons, type DeadLetterReason } from './state/share-state.ts';

export interface DeadLetter extends OffsetRange {
  readonly cause: DeadLetterReason;
  readonly deliveryCount: number;
  /** The error message for the dead letter, usually from the member's acknowledgement. */
  readonly reason: string | undefined;
}

/** Estimated memory of a queued dead letter, excluding its `reason` string. */
const LETTER_BYTES = 80;

export class DeadLetters {
  #letters: DeadLetter[] = [];
  #droppedCount = 0;
  #sizeBytes = 0;
  #lastReason: string | undefined;

  /** Estimated memory of the dead letters that are queued or being written, in bytes. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get droppedCount(): number {
    return this.#droppedCount;
  }

  /**
   * Queues a dead letter for the run. Returns the numeric code of `cause`, which the caller keeps in the
   * records' state.
   */
  add({ first, last, count }: StateRun, cause: DeadLetterReason, reason: string | undefined): number {
    // Consecutive dead letters with an equal reason share one string, so its size is counted once.
    if (reason !== this.#lastReason) {
      this.#lastReason = reason;
      this.#sizeBytes += reason?.length ?? 0;
    }
    this.#sizeBytes += LETTER_BYTES;
    this.#letters.push({
      firstOffset: first,
      lastOffset: last,
      cause,
      deliveryCount: count,
      reason: this.#lastReason,
    });
    return deadLetterReasons.indexOf(cause);
  }

  /**
   * Lowers the memory estimate proportionally when the dead records of a run are finished. `leftCount` is the
   * number of records that still wait for their dead letters.
   */
  finished({ first, last }: StateRun, leftCount: number): void {
    this.#sizeBytes *= leftCount / (leftCount + last + 1 - first);
  }

  /** Counts records that were given up without a dead letter, because the group keeps no dead letters. */
  drop({ first, last }: StateRun): void {
    this.#droppedCount += last + 1 - first;
  }

  take(): readonly DeadLetter[] {
    const letters = this.#letters;
    this.#letters = [];
    return letters;
  }
}

export const deadLetterReasonFromCode = (number: number): DeadLetterReason => deadLetterReasons[number]!;
