// The history of a quorum's recoveries. `tidemark quorum recover` replaces a quorum by a new one that
// continues from one copy of the metadata log. Raft's guarantees do not span this step, so every node records
// which quorum it belongs to.

import { integer, listOf, struct, uuid } from '@tidemark/codec';
import { MAX_INT32, type Offset, type Term } from '@tidemark/core';
import { isUpToDate, type LogPosition } from '@tidemark/raft';

export interface QuorumRecovery {
  /** A random UUID. */
  readonly id: string;
  /**
   * Wall-clock time of the recovery in ms, raised if necessary to exceed that of every earlier recovery known
   * to the command. Of two competing quorums, the one with the later recovery wins.
   */
  readonly atMs: number;
  /** The end of the log that was recovered. Later entries of that quorum are lost. */
  readonly source: LogPosition;
  /** The first term of the new quorum. It is above `source.term`. */
  readonly term: Term;
}

/**
 * The recoveries of a quorum, oldest first. Each recovery replaced the quorum that the previous one had
 * created. Empty for a quorum that was never recovered.
 */
export type RecoveryHistory = readonly QuorumRecovery[];

/**
 * `excluded`: the node has metadata that the latest recovery lacks. `rejoining`: an operator has decided to
 * discard that metadata.
 */
export type RecoveryMembership = 'member' | 'excluded' | 'rejoining';

export interface QuorumRecoveryState {
  /**
   * The recovery history of the quorum to which this node belongs. The node's log reflects the latest
   * recovery only after it has received a snapshot from that quorum.
   */
  readonly recoveries: RecoveryHistory;
  readonly membership: RecoveryMembership;
}

export const NEVER_RECOVERED: QuorumRecoveryState = { recoveries: [], membership: 'member' };

const count = integer<number>(Number.MAX_SAFE_INTEGER);
const term = integer<Term>(MAX_INT32);
export const recoveriesCodec = listOf(
  struct<QuorumRecovery>({
    id: uuid<string>(),
    atMs: count,
    source: struct<LogPosition>({ endOffset: integer<Offset>(Number.MAX_SAFE_INTEGER), term }),
    term,
  }),
);

/** Whether the quorum of `a` has replaced that of `b`. */
export function supersedesQuorum(a: RecoveryHistory, b: RecoveryHistory): boolean {
  const [first, second] = [a.at(-1), b.at(-1)];
  if (first === undefined || second === undefined) return first !== undefined;
  return first.atMs === second.atMs ? first.id > second.id : first.atMs > second.atMs;
}

/**
 * Returns the recoveries that a log ending at `end` already reflects, which are the ones whose first term it
 * has reached.
 */
export function recoveriesUpTo(recoveries: RecoveryHistory, end: LogPosition): RecoveryHistory {
  return recoveries.filter((recovery) => recovery.term <= end.term);
}

/**
 * Whether a node can join the recovered quorum with history `next` without losing an entry that may be
 * committed. `own` is the node's recovery history, and `end` is the end of its log.
 */
export function recoveryCoversLog(next: RecoveryHistory, own: RecoveryHistory, end: LogPosition): boolean {
  const reached = recoveriesUpTo(own, end);
  if (reached.some(({ id }, at) => next[at]?.id !== id)) return false;
  const successor = next[reached.length];
  return successor === undefined || isUpToDate(successor.source, end);
}
