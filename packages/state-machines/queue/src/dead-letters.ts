// Records that are not delivered again, until their dead letters are stored.

import type { OffsetRange } from './acquisition.ts';
import type { StateRun } from './record-states.ts';
import { deadLetterReasons, type DeadLetterReason } from './state/share-state.ts';

export interface DeadLetter extends OffsetRange {
  readonly cause: DeadLetterReason;
  readonly deliveryCount: number;
  /** What the member said. */
  readonly reason: string | undefined;
}

/** The memory of a dead letter without its reason. */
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

  /** Returns the number of the cause, which the state of the records keeps. */
  add({ first, last, count }: StateRun, cause: DeadLetterReason, reason: string | undefined): number {
    // Neighbors with the same reason share its memory.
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

  /** The records of a run are finished. `leftCount` others still wait for their dead letters. */
  finished({ first, last }: StateRun, leftCount: number): void {
    this.#sizeBytes *= leftCount / (leftCount + last + 1 - first);
  }

  /** The group keeps no dead letters. */
  drop({ first, last }: StateRun): void {
    this.#droppedCount += last + 1 - first;
  }

  take(): readonly DeadLetter[] {
    const letters = this.#letters;
    this.#letters = [];
    return letters;
  }
}

export const deadLetterReasonOf = (number: number): DeadLetterReason => deadLetterReasons[number]!;
