// Decides all changes of a partition: ISR, eligible replicas, leader and epochs. A record with a leader
// increments the leader epoch, and every record increments the partition epoch. The rules match Kafka's
// PartitionChangeBuilder with eligible leader replicas (KIP-966) and reassignment (KIP-455).
//
// The ISR may become empty. Its last members are then eligible replicas. If those are lost too, the last
// leader is remembered. If it has lost its disk, the partition stays offline, because any other leader would
// lose acknowledged records although no operator has accepted that.

import type { BrokerId, HostLookup, TopicId } from '@tidemark/core';
import { NO_LEADER, type LeaderId, type RepairCause } from '../field-codecs.ts';
import { establishedReplicaCount, targetReplicas, type PartitionImage } from '../image/partition-image.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { mayDropCopies } from './durable-copies.ts';

/** A broker that has registered with another log directory. `from` and `to` are directory IDs. */
export interface DiskChange {
  readonly brokerId: BrokerId;
  readonly from: string;
  readonly to: string;
}

/** The requested changes. Undefined fields stay unchanged. */
export interface RequestedPartitionChange {
  readonly isr?: readonly BrokerId[];
  readonly replicas?: readonly BrokerId[];
  readonly adding?: readonly BrokerId[];
  readonly removing?: readonly BrokerId[];
  /** Marks new `replicas` as a move of the controller. Without it, they are the choice of an operator. */
  readonly repairCause?: RepairCause | undefined;
  /** A replica that may have lost records after an unclean restart. It leaves the ISR and ELR. */
  readonly unclean?: BrokerId;
  /** The broker whose disk has changed. It must be one of the partition's replicas. */
  readonly diskChange?: DiskChange | undefined;
  /** Begins a new leader epoch even if the leader stays, so that it forgets the progress of its followers. */
  readonly newEpoch?: boolean;
  /** The leader has updated the ISR after its election; see LeaderRecoveryState. */
  readonly recovered?: boolean;
  /**
   * `online` (default) keeps the current leader if it may lead. `preferred` chooses the first replica if it
   * may lead. `best` chooses by rank, without regard to the current leader. `unclean` is like `online`, but
   * chooses an out-of-sync replica if there is no other.
   */
  readonly election?: 'online' | 'preferred' | 'best' | 'unclean';
}

export interface PartitionRules {
  /** Neither fenced nor shutting down. */
  readonly isActive: (id: BrokerId) => boolean;
  /** See `MetadataImage.leaderRank`. */
  readonly leaderRank: (id: BrokerId) => number;
  readonly hostOf: HostLookup;
  /** Effective `min.insync.replicas` for a partition with this number of replicas. */
  readonly minInSync: (replicaCount: number) => number;
  /** The topic's `flush.policy`. If undefined, each broker's own policy applies. */
  readonly flushPolicy?: 'ack' | 'os' | undefined;
  /** `unclean.leader.election.enable`. */
  readonly mayElectUnclean: boolean;
}

interface Target {
  replicas: readonly BrokerId[];
  isr: readonly BrokerId[];
  elr: readonly BrokerId[];
  adding: readonly BrokerId[];
  removing: readonly BrokerId[];
}

/** What a partition remembers only while it has no leader. */
type Leaderless = Required<Pick<PartitionImage, 'lastKnownElr' | 'lostReplicas'>>;
const WITH_LEADER: Leaderless = { lastKnownElr: [], lostReplicas: [] };

interface Elected {
  readonly leader: LeaderId;
  readonly isUnclean: boolean;
}

/** Returns the record for the change, or undefined if nothing changes. */
export function changePartition(
  topicId: TopicId,
  before: PartitionImage,
  wanted: RequestedPartitionChange,
  rules: PartitionRules,
): PartitionChangeRecord | undefined {
  const target = targetOf(before, wanted);
  target.elr = eligibleReplicas(before, target, wanted, rules);
  completeReassignment(before, target, wanted, rules);
  const { leader, isUnclean } = electLeader(before, target, wanted, rules);
  if (leader !== NO_LEADER && !target.isr.includes(leader)) {
    // The leader was an eligible replica or elected uncleanly. No other replica is certain to have all of its
    // records.
    target.isr = [leader];
    // A single in-sync replica may be sufficient now, because the minimum can be lowered while there is no
    // leader.
    const isEnough = requiredInSync(target, rules) <= 1;
    target.elr = isUnclean || isEnough ? [] : target.elr.filter((id) => id !== leader);
    // No further change may follow that could end the move. After an unclean election, the leader makes one.
    if (!isUnclean) completeReassignment(before, target, wanted, rules);
  }
  const isRemoving = before.replicas.some((id) => !target.replicas.includes(id));
  // A leader that still applies the lower minimum must not shrink the ISR. It would commit records without
  // replicas that the controller regards as eligible.
  const isStricter = requiredInSync(target, rules) > rules.minInSync(establishedReplicaCount(before));
  const { lastKnownElr, lostReplicas } =
    leader === NO_LEADER ? withoutLeader(before, target, wanted) : WITH_LEADER;
  const recovery = isUnclean ? 'recovering' : wanted.recovered ? 'recovered' : before.leaderRecoveryState;
  return unlessEmpty({
    type: 'partitionChange',
    topicId,
    partition: before.partition,
    replicas: unlessSame(target.replicas, before.replicas),
    isr: unlessSame(target.isr, before.isr),
    // Setting the leader increments its epoch. This is also necessary when replicas are removed, to
    // distinguish their fetches from those of current members.
    leader:
      leader !== before.leader || isRemoving || isStricter || wanted.newEpoch === true ? leader : undefined,
    elr: unlessSame(target.elr, before.elr),
    lastKnownElr: unlessSame(lastKnownElr, before.lastKnownElr),
    lostReplicas: unlessSame(lostReplicas, before.lostReplicas ?? []),
    leaderRecoveryState: recovery === before.leaderRecoveryState ? undefined : recovery,
    addingReplicas: unlessSame(target.adding, before.addingReplicas),
    removingReplicas: unlessSame(target.removing, before.removingReplicas),
    ...changedRepairCause(before, target, wanted),
  });
}

const repairCauseOf = (before: PartitionImage, wanted: RequestedPartitionChange): RepairCause | undefined =>
  (wanted.replicas === undefined ? before : wanted).repairCause;

function changedRepairCause(before: PartitionImage, { adding }: Target, wanted: RequestedPartitionChange) {
  const cause = adding.length === 0 ? undefined : repairCauseOf(before, wanted);
  return cause === before.repairCause ? undefined : { repairCause: cause ?? null };
}

const requiredInSync = ({ replicas, adding }: Target, { minInSync }: PartitionRules): number =>
  minInSync(establishedReplicaCount({ replicas, addingReplicas: adding }));

function targetOf(
  before: PartitionImage,
  { isr, replicas, adding, removing, unclean }: RequestedPartitionChange,
): Target {
  const wantedIsr = isr ?? before.isr;
  return {
    replicas: replicas ?? before.replicas,
    isr: unclean === undefined ? wantedIsr : wantedIsr.filter((id) => id !== unclean),
    elr: before.elr,
    adding: adding ?? before.addingReplicas,
    removing: removing ?? before.removingReplicas,
  };
}

function completeReassignment(
  before: PartitionImage,
  target: Target,
  wanted: RequestedPartitionChange,
  rules: PartitionRules,
): void {
  const { replicas, isr, elr, adding, removing } = target;
  if (adding.length === 0 && removing.length === 0) return;
  const repairCause = repairCauseOf(before, wanted);
  const move = { replicas, isr, elr, addingReplicas: adding, removingReplicas: removing, repairCause };
  if (!mayDropCopies({ ...before, ...move }, { reason: 'moved', hostOf: rules.hostOf })) return;
  const remaining = targetReplicas(move);
  target.replicas = remaining;
  target.isr = isr.filter((id) => remaining.includes(id));
  target.adding = [];
  target.removing = [];
  target.elr = eligibleReplicas(before, target, wanted, rules);
}

/**
 * A replica that leaves an ISR below min.insync.replicas has all committed records, and will keep having
 * them, because nothing is committed below the minimum. Once enough replicas are in sync again, they can
 * commit records without it, so it is no longer eligible.
 */
function eligibleReplicas(
  before: PartitionImage,
  target: Target,
  { unclean }: RequestedPartitionChange,
  rules: PartitionRules,
): readonly BrokerId[] {
  const { replicas, isr } = target;
  if (isr.length >= requiredInSync(target, rules)) return [];
  const hasCommitted = (id: BrokerId) => before.isr.includes(id) || before.elr.includes(id);
  return replicas.filter((id) => hasCommitted(id) && !isr.includes(id) && id !== unclean);
}

/** The first of the replicas with the lowest rank. `replicas` must not be empty. */
export function preferredLeader<Id extends number>(
  replicas: readonly Id[],
  leaderRank: (id: Id) => number,
): Id {
  return replicas.reduce((best, id) => (leaderRank(id) < leaderRank(best) ? id : best));
}

/**
 * Chooses an active replica from the ISR, or from the ELR if the ISR is empty. If both are empty, chooses the
 * last leader: it may have lost records, but no other replica is certain to have more. Each group is in order
 * of preference. Other out-of-sync replicas are only chosen if that is allowed.
 */
function electLeader(
  before: PartitionImage,
  { replicas, isr, elr }: Target,
  { election = 'online' }: RequestedPartitionChange,
  { isActive, leaderRank, mayElectUnclean }: PartitionRules,
): Elected {
  const mayLead = (id: LeaderId): id is BrokerId =>
    id !== NO_LEADER && (isr.length > 0 ? isr : elr).includes(id) && isActive(id);
  const clean = (leader: BrokerId) => ({ leader, isUnclean: false });
  const preferred = preferredLeader(replicas, leaderRank);
  if (election === 'preferred' && mayLead(preferred)) return clean(preferred);
  if (election !== 'best' && mayLead(before.leader)) return clean(before.leader);
  const candidates = replicas.filter(mayLead);
  if (candidates.length > 0) return clean(preferredLeader(candidates, leaderRank));
  const unclean = (leader: BrokerId) => ({ leader, isUnclean: true });
  if (isr.length === 0 && elr.length === 0) {
    const last = before.lastKnownElr[0];
    if (last !== undefined && replicas.includes(last) && isActive(last)) return unclean(last);
  }
  if (election === 'unclean' || mayElectUnclean) {
    // All other replicas would truncate their logs to that of an empty leader, so it comes last.
    const withDisk = replicas.filter(
      (id) => before.lostReplicas?.some(({ brokerId }) => brokerId === id) !== true,
    );
    const running = (withDisk.some(isActive) ? withDisk : replicas).filter(isActive);
    // An operator has been shown what the first one loses, which may be the only one with records.
    if (running.length > 0)
      return unclean(election === 'unclean' ? running[0]! : preferredLeader(running, leaderRank));
  }
  return { leader: NO_LEADER, isUnclean: false };
}

/**
 * Updates the last leader and the lost replicas. Nothing is committed without a leader, so a lost disk that
 * returns before the next election is as good as it was.
 */
function withoutLeader(
  before: PartitionImage,
  { replicas, isr }: Target,
  { diskChange }: RequestedPartitionChange,
): Leaderless {
  const hasJustLed = isr.length === 0 && before.leader !== NO_LEADER;
  const lastKnownElr = (hasJustLed ? [before.leader] : before.lastKnownElr).filter((id) =>
    replicas.includes(id),
  );
  const lostReplicas = (before.lostReplicas ?? []).filter(({ brokerId }) => replicas.includes(brokerId));
  if (diskChange === undefined) return { lastKnownElr, lostReplicas };
  const { brokerId, from, to } = diskChange;
  const lost = lostReplicas.find((each) => each.brokerId === brokerId);
  if (lost === undefined) {
    const wasCandidate = [...before.isr, ...before.elr, ...lastKnownElr].includes(brokerId);
    return {
      lastKnownElr: lastKnownElr.filter((id) => id !== brokerId),
      lostReplicas: [...lostReplicas, { brokerId, directoryId: from, wasCandidate }],
    };
  }
  if (lost.directoryId !== to) return { lastKnownElr, lostReplicas };
  return {
    lastKnownElr: lost.wasCandidate ? [brokerId] : lastKnownElr,
    lostReplicas: lostReplicas.filter((each) => each !== lost),
  };
}

function unlessSame<T>(list: readonly T[], before: readonly T[]): readonly T[] | undefined {
  const isSame = list.length === before.length && list.every((member, at) => member === before[at]);
  return isSame ? undefined : list;
}

const FIELDS = [
  'replicas',
  'isr',
  'leader',
  'elr',
  'lastKnownElr',
  'lostReplicas',
  'leaderRecoveryState',
  'addingReplicas',
  'removingReplicas',
  'repairCause',
] as const;

function unlessEmpty(record: PartitionChangeRecord): PartitionChangeRecord | undefined {
  return FIELDS.some((field) => record[field] !== undefined) ? record : undefined;
}
