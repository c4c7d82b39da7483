// What the caller of a share partition finds out about the priorities of records.

import type { OffsetRange } from './acquisition.ts';

/** Priorities are from 0 to 9. */
export const PRIORITY_LEVELS = 10;
/** The priority of records that do not have one, as in JMS. */
export const DEFAULT_PRIORITY = 4;

export interface PrioritizedRecords {
  /** In ascending order. Records that are not listed have the default priority. */
  readonly offsets: readonly number[];
  readonly levels: readonly number[];
  /** The skipped offsets that no filter would deliver: gaps, transaction markers and aborted records. */
  readonly absent: readonly OffsetRange[];
  /** When the first of the inspected records was written, in ms since the Unix epoch. -1: there is none. */
  readonly timestampMs: number;
  /** How much older a record counts for each level, in ms. Infinity: a higher level is always first. */
  readonly agingMs: number;
}
