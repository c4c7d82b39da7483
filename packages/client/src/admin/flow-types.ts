// The children of a job, as applications get them.
import type { StoredJobState } from './job-types.ts';

/** A child and its outcome. `R` is the type of its result. */
export interface ChildJob<R = unknown> {
  readonly queue: string;
  readonly id: string;
  /** As in the flow. */
  readonly optional: boolean;
  /**
   * When its parent runs, a child is `completed`, or also `cancelled` or `dead` if it is optional. Only a parent that was resent can have others.
   * `dead` means that it has been dead; it may have been resent since.
   */
  readonly state: 'completed' | 'cancelled' | 'dead' | 'pending';
  /** Undefined unless it is completed. */
  readonly result: R;
  /** For a cancelled child: `cancelled`, `drained`, `discarded`, `replaced`, or `deleted` with its queue. For a dead one: its error. */
  readonly reason: string | undefined;
}

/** A child that has not ended. */
export interface AwaitedChild {
  readonly queue: string;
  readonly id: string;
  /** Its state as a job. Undefined without the permission to find it, if it has just ended, and if it is missing, which `lastError` then says. */
  readonly state: StoredJobState | undefined;
  readonly lastError: string | undefined;
  /** What its latest attempt has reported last. Absent if that has reported nothing. */
  readonly progress?: unknown;
}

/** How far the children of a job have got. */
export interface ChildrenSummary {
  readonly total: number;
  /** The number of children that are completed, cancelled, or optional and dead. */
  readonly ended: number;
  /** Up to 20 of the others, the dead ones first. */
  readonly waitingFor: readonly AwaitedChild[];
}
