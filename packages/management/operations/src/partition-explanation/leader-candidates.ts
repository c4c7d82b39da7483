// Replicas that can become leader, in the controller's order of preference, and the offsets that their
// election would lose. In-sync and eligible replicas have all committed records, so records acknowledged with
// acks=all are safe. Any other replica loses the records between its end and the high watermark. Records
// above the high watermark may have been acknowledged with acks=1. A retired log is a candidate too, because
// `electUncleanly` can make it a replica again. Pure.
import type { PartitionStatus, RetiredLogInfo } from '@tidemark/client/admin';
import type { ExplainedReplica, KnownHighWatermark } from './explained-replica.ts';

/** Offsets `from` (inclusive) to `to` (exclusive). */
interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

interface CandidateLoss {
  /** Committed records that would certainly be lost. Null if none are known. */
  readonly committed: OffsetRange | null;
  /**
   * Records from the high watermark (or the candidate's end, if higher) to the highest known end offset. They
   * may have been acknowledged with acks=1.
   */
  readonly uncommitted: OffsetRange | null;
  /** The actual loss may exceed these ranges. */
  readonly mayBeMore: boolean;
  readonly text: string;
}

export interface LeaderCandidate {
  readonly brokerId: number;
  readonly by: 'in-sync' | 'eligible' | 'last-known-leader' | 'retired' | 'unclean';
  /** The broker is registered and not fenced, so the replica can be elected now. */
  readonly available: boolean;
  /** Whether the controller elects it automatically, or only in a requested unclean election. */
  readonly automatic: boolean;
  readonly loss: CandidateLoss;
}

/**
 * Returns the current leader first if it may lead, followed by the other replicas in assignment order. An
 * unclean election chooses the first available replica that has kept its disk, not the one with the most
 * records. Retired logs come before that replica if they are newer.
 */
export function leaderCandidatesOf(
  status: PartitionStatus,
  replicas: readonly ExplainedReplica[],
  highWatermark: KnownHighWatermark | undefined,
): readonly LeaderCandidate[] {
  const candidates = replicaCandidates(status, replicas, highWatermark);
  const unclean = candidates.filter(({ by }) => by === 'unclean');
  const chosen = replicas.find(
    ({ brokerId }) => brokerId === unclean.find((each) => each.available)?.brokerId,
  );
  const retired = status.retiredLogs.toSorted((a, b) => compareLogs(b, a));
  // A replica that does not respond may be newer, and would lose its records as a follower.
  const isNewer = (log: RetiredLogInfo): boolean =>
    chosen === undefined || (chosen.role !== 'unknown' && compareLogs(log, chosen) > 0);
  return [
    ...candidates.filter(({ by }) => by !== 'unclean'),
    ...retired.filter(isNewer).map(retiredCandidate),
    ...unclean,
    ...retired.filter((log) => !isNewer(log)).map(retiredCandidate),
  ];
}

type LogEnd = Pick<RetiredLogInfo, 'leaderEpochs' | 'logEndOffset'>;

/** Positive if `a` is newer. As in Raft, the epoch of the last record counts before the end offset. */
function compareLogs(a: LogEnd, b: LogEnd): number {
  const lastEpoch = ({ leaderEpochs, logEndOffset }: LogEnd): number =>
    leaderEpochs.findLast(({ startOffset }) => startOffset < logEndOffset)?.leaderEpoch ?? -1;
  return lastEpoch(a) - lastEpoch(b) || a.logEndOffset - b.logEndOffset;
}

function retiredCandidate({ brokerId, logStartOffset, logEndOffset }: RetiredLogInfo): LeaderCandidate {
  const text = `has an older copy with offsets ${logStartOffset} to ${logEndOffset - 1} and would lose ALL later records`;
  const loss = { committed: null, uncommitted: null, mayBeMore: true, text };
  return { brokerId, by: 'retired', available: true, automatic: false, loss };
}

function replicaCandidates(
  status: PartitionStatus,
  replicas: readonly ExplainedReplica[],
  highWatermark: KnownHighWatermark | undefined,
): readonly LeaderCandidate[] {
  const { inSyncReplicas: isr, eligibleLeaderReplicas: elr, lastKnownLeaderReplicas, leaderId } = status;
  const clean = isr.length > 0 ? isr : elr;
  const lastKnown = isr.length === 0 && elr.length === 0 ? lastKnownLeaderReplicas[0] : undefined;
  const rank = (id: number): number =>
    clean.includes(id)
      ? id === leaderId
        ? 0
        : 1
      : id === lastKnown
        ? 2
        : status.lostReplicas.includes(id)
          ? 4
          : 3;
  return replicas
    .toSorted((a, b) => rank(a.brokerId) - rank(b.brokerId))
    .map((replica): LeaderCandidate => {
      const { brokerId } = replica;
      const isClean = clean.includes(brokerId);
      const by = isClean
        ? isr.length > 0
          ? 'in-sync'
          : 'eligible'
        : brokerId === lastKnown
          ? 'last-known-leader'
          : 'unclean';
      return {
        brokerId,
        by,
        available: !replica.fenced,
        automatic: by !== 'unclean' || status.uncleanElection,
        loss: isClean ? cleanLoss(replica) : lossOf(status, replica, replicas, highWatermark),
      };
    });
}

/**
 * If an in-sync replica is missing on its broker, it was either just created or its disk was lost. The
 * metadata does not show which.
 */
function cleanLoss({ role }: ExplainedReplica): CandidateLoss {
  const text =
    role === 'absent'
      ? 'is in the ISR, but its broker does NOT have the replica'
      : role === 'unopened'
        ? 'is in the ISR, but its broker could NOT open the log'
        : 'has all committed records';
  return { committed: null, uncommitted: null, mayBeMore: role === 'absent' || role === 'unopened', text };
}

function lossOf(
  { leaderId, lostReplicas }: PartitionStatus,
  candidate: ExplainedReplica,
  replicas: readonly ExplainedReplica[],
  highWatermark: KnownHighWatermark | undefined,
): CandidateLoss {
  const { brokerId, role } = candidate;
  const nothingKnown = { committed: null, uncommitted: null, mayBeMore: true };
  const leader = replicas.find((replica) => replica.brokerId === leaderId && replica.role === 'leader');
  if (brokerId === leaderId && leader !== undefined) {
    return { committed: null, uncommitted: null, mayBeMore: false, text: 'is the current leader' };
  }
  if (lostReplicas.includes(brokerId))
    return {
      ...nothingKnown,
      text: 'has another disk and would lose ALL records that are not in tiered storage',
    };
  if (role === 'absent') {
    const all =
      highWatermark === undefined ? '' : `, at least up to the high watermark ${highWatermark.offset}`;
    return { ...nothingKnown, text: `has no records and would lose ALL records${all}` };
  }
  const end = durableEnd(candidate);
  if (end < 0) {
    return {
      ...nothingKnown,
      text: 'would lose an UNKNOWN number of records, because its log end offset is unknown',
    };
  }
  const ends = replicas.filter((replica) => replica.brokerId !== brokerId).map(durableEnd);
  const furthest = leader?.logEndOffset ?? Math.max(-1, ...ends);
  const committed = rangeOf(end, highWatermark?.offset);
  const uncommitted = rangeOf(Math.max(end, highWatermark?.offset ?? 0), furthest);
  const known = [
    ...(committed === null ? [] : [records(committed, 'committed')]),
    ...(uncommitted === null ? [] : [records(uncommitted, 'possibly uncommitted')]),
  ].join(' and ');
  if (leader !== undefined) {
    const text = known === '' ? 'would lose no records' : `would lose ${known}`;
    return { committed, uncommitted, mayBeMore: false, text };
  }
  // Without the leader's end offset, the total loss is unknown. The text must not suggest otherwise.
  const atLeast = known === '' ? '' : `, at least ${known}`;
  const text = `would lose ALL records from offset ${end} on${atLeast}; the total is UNKNOWN, because no leader responds`;
  return { committed, uncommitted, mayBeMore: true, text };
}

/**
 * The offset below which the replica certainly has all records. For a replica that does not respond, this is
 * what it has acknowledged to the leader. -1 if unknown.
 */
function durableEnd({ role, logEndOffset, acknowledgedOffset }: ExplainedReplica): number {
  return role === 'unknown' ? Math.min(logEndOffset, acknowledgedOffset) : logEndOffset;
}

function rangeOf(from: number, to: number | undefined): OffsetRange | null {
  return to === undefined || from >= to ? null : { from, to };
}

function records({ from, to }: OffsetRange, kind: string): string {
  const count = to - from;
  return `${count} ${kind} ${count === 1 ? 'record' : 'records'} (offsets ${from} to ${to - 1})`;
}
