// Log entries. An entry covers a range of offsets and is committed as a whole. Where the Raft paper uses an
// index, this code uses an end offset: a log "up to E" holds all entries with `endOffset` at most E.

import type { Offset, Term } from '@tidemark/core';

export type EntryKind =
  /** Proposed by the caller. */
  | 'data'
  /**
   * The first entry of every leader. Nothing counts as committed in its term before this entry is (Raft,
   * section 8). One offset.
   */
  | 'leaderChange'
  /**
   * A voter set. It takes effect as soon as it is in the log, before it is committed (Raft thesis, 4.1). One
   * offset.
   */
  | 'voters';

export interface Entry {
  readonly kind: EntryKind;
  readonly term: Term;
  readonly baseOffset: Offset;
  /** Exclusive; above `baseOffset`. */
  readonly endOffset: Offset;
  /**
   * The content of the entry: the caller's bytes for `data`, an encoded voter set (voters-codec.ts) for
   * `voters`, and no bytes for `leaderChange`.
   */
  readonly payload: Uint8Array;
}

/** The end of a log and the term of its last entry. Both are 0 for an empty log. */
export interface LogPosition {
  readonly endOffset: Offset;
  readonly term: Term;
}

export const EMPTY_LOG_POSITION: LogPosition = { endOffset: 0 as Offset, term: 0 as Term };

/** Whether a voter whose log ends at `b` may vote for a candidate whose log ends at `a` (Raft, 5.4.1). */
export function isUpToDate(a: LogPosition, b: LogPosition): boolean {
  return a.term > b.term || (a.term === b.term && a.endOffset >= b.endOffset);
}
