// Collects what has happened to the jobs of a queue since the last write. The caller appends these outcomes
// to the event log before the state change that results from them.

import type { JobTransaction } from '../acknowledgement.ts';
import type { OffsetRange } from '../acquisition.ts';
import type { DeadLetterReason } from '../state/share-state.ts';
import type { CancelReason } from './job-event.ts';

export type JobOutcomeDetail =
  | {
      readonly type: 'completed';
      readonly member: string;
      readonly worker: string | undefined;
      readonly result: Uint8Array | undefined;
      /** The transaction that completes the job, if any. The job stays locked until the transaction ends. */
      readonly transaction: JobTransaction | undefined;
      readonly successorIds?: readonly string[] | undefined;
    }
  | {
      readonly type: 'failed';
      readonly member: string;
      readonly worker?: string | undefined;
      readonly error: string | undefined;
      readonly stack?: string | undefined;
      /** The delay until the next attempt, or undefined if no attempt follows. */
      readonly delayMs: number | undefined;
    }
  | {
      readonly type: 'report';
      readonly progress: Uint8Array | undefined;
      readonly logs: readonly string[];
      readonly isLast: boolean;
    }
  | { readonly type: 'dead'; readonly cause: DeadLetterReason; readonly error: string | undefined }
  /** The offset range of a cancellation can include offsets at which the log has no job. */
  | { readonly type: 'cancelled'; readonly reason: CancelReason };

export interface JobOutcome extends OffsetRange {
  readonly attempt: number;
  readonly detail: JobOutcomeDetail;
}

export class JobOutcomes {
  readonly #isEnabled: () => boolean;
  #outcomes: JobOutcome[] = [];

  constructor(isEnabled: () => boolean) {
    this.#isEnabled = isEnabled;
  }

  get isEmpty(): boolean {
    return this.#outcomes.length === 0;
  }

  add(
    { first, last, count }: { readonly first: number; readonly last: number; readonly count: number },
    detail: JobOutcomeDetail,
  ): void {
    if (this.#isEnabled())
      this.#outcomes.push({ firstOffset: first, lastOffset: last, attempt: count, detail });
  }

  /**
   * Drops the pending outcomes of the job at `offset`, because the event log already contains its final
   * event.
   */
  forget(offset: number): void {
    if (this.#outcomes.length === 0) return;
    this.#outcomes = this.#outcomes.flatMap((outcome) =>
      [
        { ...outcome, lastOffset: Math.min(outcome.lastOffset, offset - 1) },
        { ...outcome, firstOffset: Math.max(outcome.firstOffset, offset + 1) },
      ].filter(({ firstOffset, lastOffset }) => firstOffset <= lastOffset),
    );
  }

  /** Returns the outcomes since the last call, oldest first. */
  take(): readonly JobOutcome[] {
    const outcomes = this.#outcomes;
    if (outcomes.length > 0) this.#outcomes = [];
    return outcomes.length > 0 ? outcomes : NONE;
  }
}

const NONE: readonly JobOutcome[] = [];
