// The record priorities that the caller reads from the log and reports to a share partition.

import type { OffsetRange } from './acquisition.ts';

/** Priorities are from 0 to 9. */
export const PRIORITY_LEVELS = 10;
/** The priority of records that do not have one, as in JMS. */
export const DEFAULT_PRIORITY = 4;

export interface PrioritizedRecords {
  /**
   * The offsets of the records that have a priority, in ascending order. `levels` holds the priority at the
   * same index. Other records have the default priority.
   */
  readonly offsets: readonly number[];
  readonly levels: readonly number[];
  /**
   * Offsets that hold no deliverable record regardless of the group's filter: gaps, transaction markers and
   * aborted records.
   */
  readonly absent: readonly OffsetRange[];
  /**
   * When the first inspected record was written, in ms since the Unix epoch, or -1 if the range had no
   * record.
   */
  readonly timestampMs: number;
  /**
   * The waiting time in ms that is worth one priority level, so that old records eventually overtake urgent
   * ones. With Infinity, a higher priority always goes first.
   */
  readonly agingMs: number;
}
