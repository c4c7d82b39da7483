// Public types that describe the children of a job in a flow (a tree of jobs in which parents wait for their
// children).
import type { StoredJobState } from './job-types.ts';

/** A child and its outcome. `R` is the type of its result. */
export interface ChildJob<R = unknown> {
  readonly queue: string;
  readonly id: string;
  /**
   * Whether the child was added as optional, so that its parent can run even if the child is cancelled or
   * dead.
   */
  readonly optional: boolean;
  /**
   * The outcome of the child. When the parent runs, a required child is `completed`, and an optional child
   * can also be `cancelled` or `dead`. Only a parent that was resent can see its children in other states. A
   * child that is reported as `dead` may have been resent since it died.
   */
  readonly state: 'completed' | 'cancelled' | 'dead' | 'pending';
  /** The result of the child. Undefined unless `state` is `completed`. */
  readonly result: R;
  /**
   * Why the child did not complete. For a cancelled child this is `cancelled`, `drained`, `discarded`,
   * `replaced`, or `deleted` if its queue was deleted. For a dead child it is the error message.
   */
  readonly reason: string | undefined;
}

/** A child that has not ended. */
export interface AwaitedChild {
  readonly queue: string;
  readonly id: string;
  /**
   * The state of the child in its queue. Undefined if the caller may not look the child up, if the child has
   * just ended, or if it is missing from its queue. `lastError` reports the last case.
   */
  readonly state: StoredJobState | undefined;
  readonly lastError: string | undefined;
  /** The last progress that the child's latest attempt reported. Absent if that attempt has reported none. */
  readonly progress?: unknown;
}

/** How far the children of a job have got. */
export interface ChildrenSummary {
  readonly total: number;
  /** The number of children that are completed, cancelled, or optional and dead. */
  readonly ended: number;
  /** Up to 20 of the children that the parent still waits for, with dead children first. */
  readonly waitingFor: readonly AwaitedChild[];
}
