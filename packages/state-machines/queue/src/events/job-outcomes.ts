// What has happened to the jobs of a queue since the state was stored last. The caller writes it to the event log before it stores the state.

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
      /** The job is pinned until this transaction has ended. */
      readonly transaction: JobTransaction | undefined;
      readonly successorIds?: readonly string[] | undefined;
    }
  | {
      readonly type: 'failed';
      readonly member: string;
      readonly worker?: string | undefined;
      readonly error: string | undefined;
      readonly stack?: string | undefined;
      /** Undefined if no attempt follows. */
      readonly delayMs: number | undefined;
    }
  | {
      readonly type: 'report';
      readonly progress: Uint8Array | undefined;
      readonly logs: readonly string[];
      readonly isLast: boolean;
    }
  | { readonly type: 'dead'; readonly cause: DeadLetterReason; readonly error: string | undefined }
  /** The range can have offsets without a job. */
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

  /** The event log has the end of this job already. */
  forget(offset: number): void {
    if (this.#outcomes.length === 0) return;
    this.#outcomes = this.#outcomes.flatMap((outcome) =>
      [
        { ...outcome, lastOffset: Math.min(outcome.lastOffset, offset - 1) },
        { ...outcome, firstOffset: Math.max(outcome.firstOffset, offset + 1) },
      ].filter(({ firstOffset, lastOffset }) => firstOffset <= lastOffset),
    );
  }

  /** In the order in which they have happened. */
  take(): readonly JobOutcome[] {
    const outcomes = this.#outcomes;
    if (outcomes.length > 0) this.#outcomes = [];
    return outcomes.length > 0 ? outcomes : NONE;
  }
}

const NONE: readonly JobOutcome[] = [];
