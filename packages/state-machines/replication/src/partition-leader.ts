// The leader state machine of one partition during one leader epoch: tracks the followers' progress, the
// in-sync replicas and the high watermark. Inputs are events with their time. Outputs are high watermark
// changes and proposals for the controller.
//
// Contract: every member of the maximal ISR has durably replicated everything below the high watermark. The
// high watermark never decreases. It does not advance while the committed ISR is smaller than
// min.insync.replicas or the leader is isolated from the controller.

import {
  failure,
  invariant,
  type BrokerEpoch,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type PartitionEpoch,
} from '@tidemark/core';
import {
  checkLeaderEpoch,
  validateFetchPosition,
  type FollowerFetchRequest,
  type FetchDecision,
} from './fetch-decision.ts';
import { FollowerProgress } from './follower-progress.ts';
import { hasFullDisk, needsFullReplicas } from './full-replicas.ts';
import { IsrState, type IsrProposal, type ProposalOutcome, type ProposedMember } from './isr-state.ts';
import type { BrokerLookup, LeaderLog, LeaderSettings, PartitionView } from './partition-view.ts';

/** A follower has durably replicated more records. */
export interface FollowerAcknowledgement {
  readonly broker: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  /** The leader epoch in which the follower's position was accepted. */
  readonly leaderEpoch: LeaderEpoch;
  readonly endOffset: Offset;
}

/** A follower has durably deleted the records below `logStartOffset`. */
export interface LogStartNotice extends Omit<FollowerAcknowledgement, 'endOffset'> {
  readonly logStartOffset: Offset;
}

/** The result of an input. */
export interface LeaderOutput {
  readonly highWatermarkMoved: boolean;
  /** Must be sent to the controller once. Pass the outcome to `onAlterPartitionResponse`. */
  readonly proposal: IsrProposal | undefined;
}

export interface PartitionLeaderOptions {
  readonly self: BrokerId;
  /** Epoch of this broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
  readonly view: PartitionView;
  readonly brokers: BrokerLookup;
  /**
   * Whether the link to a broker is known to be cut. Such a follower cannot catch up, so it leaves the ISR
   * with the first `tick` at which it lacks a record. By default, no link is cut.
   */
  readonly isLinkCut?: ((broker: BrokerId) => boolean) | undefined;
  readonly settings: LeaderSettings;
  /**
   * The log end offset, where this epoch begins. No write may be queued, because a failed write would change
   * the log end.
   */
  readonly epochStartOffset: Offset;
  readonly acknowledgeableEndOffset: Offset;
  readonly logStartOffset: Offset;
  /** The high watermark known as a follower or before a restart. At least the log start offset. */
  readonly highWatermark: Offset;
  readonly nowMs: number;
}

/** The state of a follower for status output. */
export interface FollowerStatus {
  readonly broker: BrokerId;
  /** -1 if unknown. */
  readonly logEndOffset: number;
  /** -1 if unknown. */
  readonly acknowledgedOffset: number;
  readonly isInSync: boolean;
  /** 0 if the follower is caught up; Infinity if it never was. */
  readonly lagMs: number;
}

const NOTHING: LeaderOutput = { highWatermarkMoved: false, proposal: undefined };
const MOVED: LeaderOutput = { highWatermarkMoved: true, proposal: undefined };

/**
 * The high watermark waits for a follower that lags by at most replica.lag.time.max.ms divided by this
 * number, so that it can join the ISR.
 */
const JOINING_LAG_DIVISOR = 10;

export class PartitionLeader {
  readonly leaderEpoch: LeaderEpoch;
  /** Log end offset at the start of this leadership. Records below it were appended by earlier leaders. */
  readonly epochStartOffset: Offset;
  readonly #self: BrokerId;
  readonly #brokerEpoch: BrokerEpoch;
  readonly #isr: IsrState;
  readonly #isLinkCut: PartitionLeaderOptions['isLinkCut'];
  #settings: LeaderSettings;
  #followers: readonly FollowerProgress[];
  #logEndOffset: Offset;
  #acknowledgeable: Offset;
  #highWatermark: Offset;
  /**
   * Records below this offset are deleted, and clients may have been notified. A replica that still has them
   * cannot join the ISR.
   */
  #deletedBefore: Offset;
  #eligible: readonly BrokerId[] = [];
  #isIsolated = false;
  #isFrozen = false;

  constructor(options: PartitionLeaderOptions) {
    const { self, view, brokers, epochStartOffset, acknowledgeableEndOffset, highWatermark, nowMs } = options;
    invariant(view.replicas.includes(self), 'the leader is a replica', { self, replicas: view.replicas });
    invariant(
      options.logStartOffset <= epochStartOffset && acknowledgeableEndOffset <= epochStartOffset,
      'a leadership begins at the end of the log',
      { logStartOffset: options.logStartOffset, acknowledgeableEndOffset, epochStartOffset },
    );
    this.#self = self;
    this.#brokerEpoch = options.brokerEpoch;
    this.leaderEpoch = view.leaderEpoch;
    this.epochStartOffset = epochStartOffset;
    this.#isr = new IsrState(view);
    this.#isLinkCut = options.isLinkCut;
    this.#settings = options.settings;
    this.#logEndOffset = epochStartOffset;
    this.#acknowledgeable = acknowledgeableEndOffset;
    this.#highWatermark = Math.min(highWatermark, acknowledgeableEndOffset) as Offset;
    this.#deletedBefore = options.logStartOffset;
    this.#followers = [];
    this.#meet(view, brokers, nowMs);
  }

  /** Records below this offset are committed. */
  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /**
   * Whether the high watermark has reached that of earlier leaders. Until then, the end of the committed
   * records is unknown (KIP-207, OFFSET_NOT_AVAILABLE).
   */
  get isHighWatermarkKnown(): boolean {
    return this.#highWatermark >= this.epochStartOffset;
  }

  /** The ISR committed by the controller, as far as this leader knows. */
  get inSyncReplicas(): readonly BrokerId[] {
    return this.#isr.committed;
  }

  /** Whether the follower is catching up, which means that the high watermark does not wait for it. */
  isCatchingUp(broker: BrokerId, nowMs: number): boolean {
    if (this.#isr.holdsBack(broker)) return false;
    return !this.#followers.some((follower) => follower.id === broker && this.#isWaitedFor(follower, nowMs));
  }

  get partitionEpoch(): PartitionEpoch {
    return this.#isr.partitionEpoch;
  }

  /** Called when the leader's log was written up to `logEndOffset`. */
  appended(logEndOffset: Offset, nowMs: number): void {
    const previous = this.#logEndOffset;
    if (logEndOffset <= previous) return;
    this.#logEndOffset = logEndOffset;
    for (const follower of this.#followers) follower.leaderAppended(previous, logEndOffset, nowMs);
  }

  /** Called when this replica has durably stored everything below `endOffset`. */
  acknowledgeable(endOffset: Offset, nowMs: number): LeaderOutput {
    if (endOffset > this.#acknowledgeable) this.#acknowledgeable = endOffset;
    return this.#advance(nowMs) ? MOVED : NOTHING;
  }

  /**
   * Handles a follower's request to continue from its position. Its progress is recorded only if the position
   * is accepted.
   */
  onFollowerFetch(
    request: FollowerFetchRequest,
    log: LeaderLog,
    nowMs: number,
  ): { readonly decision: FetchDecision; readonly output: LeaderOutput } {
    const follower = this.#followerOf(request);
    if (!(follower instanceof FollowerProgress)) {
      return { decision: { type: 'rejected', failure: follower }, output: NOTHING };
    }
    const decision = validateFetchPosition(request, log);
    if (decision.type !== 'accepted') return { decision, output: NOTHING };
    const { brokerEpoch, fetchOffset, acknowledgeableEnd, logStartOffset } = request;
    follower.onFetch(brokerEpoch, fetchOffset, acknowledgeableEnd, logStartOffset, this.#logEndOffset, nowMs);
    const isEmpty = request.lastFetchedEpoch < 0 && fetchOffset <= logStartOffset;
    if (isEmpty) follower.copyPurgeCount = log.purgeCount;
    return { decision, output: this.#onFollowerProgress(follower, nowMs) };
  }

  /**
   * Whether the follower, which has everything below `offset`, may need a tombstone or a transaction marker
   * that compaction has removed from `log`. If so, it must not be sent batches across a gap below
   * `log.purgeOffset`, and must copy the partition again instead.
   */
  mayMissPurges(broker: BrokerId, offset: Offset, log: LeaderLog): boolean {
    if (offset >= log.purgeOffset) return false;
    // The follower began with an empty log, and the leader has purged nothing since. So the follower has none
    // of the records that the purged tombstones deleted or that the purged markers ended.
    if (this.#followers.find(({ id }) => id === broker)?.copyPurgeCount === log.purgeCount) return false;
    // Only committed records are compacted, and a replica that can become the leader has all committed
    // records. The log of such a replica must not be deleted merely because it might have missed a purge.
    const mayLead = this.#isr.holdsBack(broker) || this.#eligible.includes(broker);
    return !(mayLead && offset >= this.#highWatermark);
  }

  /**
   * Whether an active follower outside the ISR is replicating. Each time compaction removes tombstones or
   * transaction markers, that follower may have to copy the partition again from the start.
   */
  get hasFollowerCatchingUp(): boolean {
    return this.#followers.some(
      ({ id, isEligible, isLeftBehind }) => isEligible && !isLeftBehind && !this.#isr.isCommitted(id),
    );
  }

  /**
   * Handles an acknowledgement. Ignored if the follower's position was not accepted or if it acknowledges
   * more than the log contains.
   */
  followerAcknowledged(acknowledgement: FollowerAcknowledgement, nowMs: number): LeaderOutput {
    const follower = this.#followerOf(acknowledgement);
    if (!(follower instanceof FollowerProgress)) return NOTHING;
    const { brokerEpoch, endOffset } = acknowledgement;
    if (follower.brokerEpoch !== brokerEpoch || endOffset > this.#logEndOffset) return NOTHING;
    follower.acknowledged(endOffset, this.#logEndOffset, nowMs);
    return this.#onFollowerProgress(follower, nowMs);
  }

  /** Handles a follower's new log start offset. Ignored if its position was not accepted. */
  followerLogStartMoved(notice: LogStartNotice, nowMs: number): LeaderOutput {
    const follower = this.#followerOf(notice);
    if (!(follower instanceof FollowerProgress)) return NOTHING;
    const { brokerEpoch, logStartOffset } = notice;
    if (follower.brokerEpoch !== brokerEpoch || logStartOffset <= follower.logStartOffset) return NOTHING;
    follower.logStartOffset = logStartOffset;
    return this.#onFollowerProgress(follower, nowMs);
  }

  /**
   * Called when records below `offset` were deleted here on request. Replicas that still have them can no
   * longer join the ISR.
   */
  deletedBefore(offset: Offset): void {
    const highWatermark = this.#highWatermark;
    invariant(offset <= highWatermark, 'only committed records are deleted', { offset, highWatermark });
    if (offset > this.#deletedBefore) this.#deletedBefore = offset;
  }

  /**
   * Whether every replica that can become the leader has deleted the records below `offset`, so that they
   * cannot reappear. This requires that all in-sync replicas have deleted them, and that there are enough of
   * them that no replica outside the ISR is eligible (KIP-966).
   */
  isDeletedBefore(offset: Offset): boolean {
    if (!this.#hasEnough()) return false;
    return this.#followers.every(
      ({ id, logStartOffset }) => logStartOffset >= offset || !this.#isr.holdsBack(id),
    );
  }

  /**
   * Removes lagging followers from the ISR, stops waiting for slow ones, and repeats proposals that got no
   * response.
   */
  tick(nowMs: number): LeaderOutput {
    return this.#output(nowMs);
  }

  /** Time of the next timeout for `tick`, in ms; Infinity if there is none. */
  nextDeadlineMs(nowMs: number): number {
    let deadlineMs = Infinity;
    const consider = (atMs: number): void => {
      if (atMs > nowMs && atMs < deadlineMs) deadlineMs = atMs;
    };
    consider(this.#isr.nextSendMs);
    const maxMs = this.#settings.replicaLagTimeMaxMs;
    for (const follower of this.#followers) {
      consider(follower.pace.excludedUntilMs);
      const sinceMs = follower.lagsSinceMs(this.#logEndOffset);
      if (sinceMs === Infinity) continue;
      consider(follower.pace.slowAfterMs(follower.markedMs(this.#logEndOffset), maxMs) + 1);
      if (this.#isr.isCommitted(follower.id)) consider(sinceMs + maxMs + 1);
      else consider(sinceMs + Math.floor(maxMs / JOINING_LAG_DIVISOR) + 1);
    }
    return deadlineMs;
  }

  /**
   * Called when the partition's metadata, one of its brokers or the settings have changed. Older metadata is
   * ignored.
   */
  metadataChanged(
    view: PartitionView,
    brokers: BrokerLookup,
    settings: LeaderSettings,
    nowMs: number,
  ): LeaderOutput {
    invariant(view.leaderEpoch === this.leaderEpoch, 'a leader epoch has only one leader', {
      epoch: view.leaderEpoch,
      own: this.leaderEpoch,
    });
    this.#settings = settings;
    this.#isr.shown(view);
    this.#meet(view, brokers, nowMs);
    return this.#output(nowMs);
  }

  /** Handles the outcome of a proposal. `ok` means that the change is committed. */
  onAlterPartitionResponse(proposal: IsrProposal, outcome: ProposalOutcome, nowMs: number): LeaderOutput {
    this.#isr.onResponse(proposal, outcome, this.leaderEpoch, nowMs);
    return this.#output(nowMs);
  }

  /**
   * Isolated means that the controller has not responded for longer than the session timeout. Another broker
   * may lead by now, so this leader accepts and acknowledges nothing (rule 10).
   */
  setIsolated(isIsolated: boolean, nowMs: number): LeaderOutput {
    this.#isIsolated = isIsolated;
    return this.#output(nowMs);
  }

  /** While the high watermark is frozen, records are appended and replicated, but not committed. */
  setFrozen(isFrozen: boolean, nowMs: number): LeaderOutput {
    this.#isFrozen = isFrozen;
    return this.#advance(nowMs) ? MOVED : NOTHING;
  }

  /** Why records cannot be appended with these acks (rules 6 and 10); undefined if they can. */
  checkAppend(acks: 'all' | 'leader' | 'none'): Failure | undefined {
    if (this.#isIsolated) {
      return failure(
        'NOT_LEADER_OR_FOLLOWER',
        'This leader has lost its connection to the controller, so there may be another leader.',
      );
    }
    if (acks !== 'all' || this.#hasEnough()) return undefined;
    return failure('NOT_ENOUGH_REPLICAS', this.#shortfall());
  }

  /**
   * Called when the high watermark has passed an append with acks=all. If too few replicas are in sync by
   * then, the outcome is unknown.
   */
  checkCommitted(): Failure | undefined {
    return this.#hasEnough() ? undefined : failure('NOT_ENOUGH_REPLICAS_AFTER_APPEND', this.#shortfall());
  }

  followers(nowMs: number): readonly FollowerStatus[] {
    return this.#followers.map((follower) => {
      const sinceMs = follower.lagsSinceMs(this.#logEndOffset);
      return {
        broker: follower.id,
        logEndOffset: follower.logEndOffset,
        acknowledgedOffset: follower.acknowledgedOffset,
        isInSync: this.#isr.isCommitted(follower.id),
        lagMs: sinceMs === Infinity ? 0 : nowMs - sinceMs,
      };
    });
  }

  /** The live in-sync followers from which a consumer can read at `offset` (KIP-392). */
  readableFollowers(offset: Offset): readonly BrokerId[] {
    return this.#followers
      .filter(({ id, isEligible }) => isEligible && this.#isr.isCommitted(id))
      .filter(({ logStartOffset, logEndOffset }) => logStartOffset <= offset && offset <= logEndOffset)
      .map(({ id }) => id);
  }

  #followerOf({
    broker,
    brokerEpoch,
    leaderEpoch,
  }: {
    readonly broker: BrokerId;
    readonly brokerEpoch: BrokerEpoch;
    readonly leaderEpoch: LeaderEpoch;
  }): FollowerProgress | Failure {
    const fenced = checkLeaderEpoch(leaderEpoch, this.leaderEpoch);
    if (fenced !== undefined) return fenced;
    const follower = this.#followers.find(({ id }) => id === broker);
    if (follower === undefined) {
      return failure(
        'NOT_LEADER_OR_FOLLOWER',
        `Broker ${broker} has no replica of the partition in the metadata of this leader.`,
      );
    }
    const known = Math.max(follower.registeredEpoch, follower.brokerEpoch);
    if (brokerEpoch >= known) return follower;
    return failure(
      'STALE_BROKER_EPOCH',
      `Broker ${broker} has epoch ${known}, but the request has epoch ${brokerEpoch}.`,
    );
  }

  #onFollowerProgress(follower: FollowerProgress, nowMs: number): LeaderOutput {
    // The common case: the progress of an in-sync follower can only advance the high watermark.
    if (this.#isr.isMaximal(follower.id)) return this.#advance(nowMs) ? MOVED : NOTHING;
    return this.#output(nowMs);
  }

  #output(nowMs: number): LeaderOutput {
    // Evaluate proposals first: a replica that qualifies for the ISR with the current high watermark must
    // hold back the next one.
    this.#reconsider(nowMs);
    const proposal = this.#isr.takeProposal(nowMs);
    const highWatermarkMoved = this.#advance(nowMs);
    if (proposal !== undefined) return { highWatermarkMoved, proposal };
    return highWatermarkMoved ? MOVED : NOTHING;
  }

  /** Updates the list of followers and the state of their brokers. */
  #meet({ replicas, isr, elr = [] }: PartitionView, brokers: BrokerLookup, nowMs: number): void {
    this.#eligible = elr;
    const ids = replicas.filter((id) => id !== this.#self);
    const known = this.#followers;
    if (known.length !== ids.length || !known.every(({ id }, at) => id === ids[at])) {
      this.#followers = ids.map(
        (id) =>
          known.find((follower) => follower.id === id) ??
          new FollowerProgress(id, isr.includes(id), this.#logEndOffset, nowMs),
      );
    }
    for (const follower of this.#followers) {
      const broker = brokers(follower.id);
      follower.registered(broker);
      follower.isLeftBehind =
        hasFullDisk(broker) && !needsFullReplicas(isr, brokers, this.#settings.minInsyncReplicas);
    }
  }

  /** Creates a proposal if the ISR should change or the controller waits for a confirmation. */
  #reconsider(nowMs: number): void {
    if (!this.#isr.mayPropose(nowMs)) return;
    const members: ProposedMember[] = [{ brokerId: this.#self, brokerEpoch: this.#brokerEpoch }];
    let isChanged = this.#isr.isRecovering;
    for (const follower of this.#followers) {
      const { id, registeredEpoch } = follower;
      const isMember = this.#isr.isCommitted(id);
      const isSlow = isMember ? this.#isOutpaced(follower, nowMs) : this.#isExcluded(follower, nowMs);
      if (isMember && isSlow) follower.pace.exclude(nowMs + this.#settings.replicaLagTimeMaxMs);
      const isLagging = isSlow || this.#isLagging(follower, nowMs);
      const stays = isMember ? !isLagging : !isLagging && this.#mayJoin(follower);
      if (stays !== isMember) isChanged = true;
      if (!stays) continue;
      // The controller is already removing this replica and rejects proposals that include it.
      if (!follower.isActive) return;
      members.push({ brokerId: id, brokerEpoch: registeredEpoch as BrokerEpoch });
    }
    invariant(this.#isr.isCommitted(this.#self), 'the leader is in sync', { isr: this.#isr.committed });
    if (isChanged) this.#isr.propose(members, this.leaderEpoch);
  }

  #isLagging(follower: FollowerProgress, nowMs: number): boolean {
    const sinceMs = follower.lagsSinceMs(this.#logEndOffset);
    if (sinceMs === Infinity) return false;
    if (follower.isLeftBehind) return true;
    return nowMs - sinceMs > this.#settings.replicaLagTimeMaxMs || this.#isLinkCut?.(follower.id) === true;
  }

  /** Whether the follower is slow, and enough faster ones are in sync to commit records without it. */
  #isOutpaced(follower: FollowerProgress, nowMs: number): boolean {
    const { replicaLagTimeMaxMs: maxMs, minInsyncReplicas } = this.#settings;
    const markedMs = follower.markedMs(this.#logEndOffset);
    if (nowMs <= follower.pace.slowAfterMs(markedMs, maxMs)) return false;
    const faster = this.#followers.filter(
      (other) =>
        this.#isr.isCommitted(other.id) &&
        other.pace.outpaces(nowMs - markedMs, other.markedMs(this.#logEndOffset), maxMs, nowMs),
    );
    return faster.length >= Math.max(1, minInsyncReplicas - 1);
  }

  #isExcluded({ pace }: FollowerProgress, nowMs: number): boolean {
    return nowMs < pace.excludedUntilMs && this.#hasEnough();
  }

  /**
   * Whether a follower can join the ISR. It must have everything below the high watermark and below the start
   * of this epoch, because earlier leaders may have committed that much (rule 5). It must also have deleted
   * the records below `#deletedBefore`, so that they cannot reappear.
   */
  #mayJoin({ isEligible, acknowledgedOffset, logStartOffset }: FollowerProgress): boolean {
    return (
      isEligible &&
      acknowledgedOffset >= this.#highWatermark &&
      acknowledgedOffset >= this.epochStartOffset &&
      logStartOffset >= this.#deletedBefore
    );
  }

  /**
   * Advances the high watermark to the lowest offset that the leader, the in-sync followers and the almost
   * caught-up followers have all acknowledged. Returns whether it moved (rule 4; Kafka's
   * maybeIncrementLeaderHW).
   */
  #advance(nowMs: number): boolean {
    if (this.#isIsolated || this.#isFrozen || !this.#hasEnough()) return false;
    let end: number = this.#acknowledgeable;
    for (const follower of this.#followers) {
      const { acknowledgedOffset, id } = follower;
      if (acknowledgedOffset >= end) continue;
      const isInSync = this.#isr.holdsBack(id);
      if (isInSync || this.#isWaitedFor(follower, nowMs)) end = acknowledgedOffset;
    }
    if (end <= this.#highWatermark) return false;
    const logEndOffset = this.#logEndOffset;
    invariant(end <= logEndOffset, 'only written records are committed', { end, logEndOffset });
    this.#highWatermark = end as Offset;
    return true;
  }

  /**
   * Whether the high watermark waits for a follower outside the ISR because that follower is almost caught
   * up. Otherwise the follower could never reach the high watermark of a busy leader, which it must do to
   * join the ISR.
   */
  #isWaitedFor(follower: FollowerProgress, nowMs: number): boolean {
    if (follower.isLeftBehind || this.#isExcluded(follower, nowMs)) return false;
    const limitMs = this.#settings.replicaLagTimeMaxMs / JOINING_LAG_DIVISOR;
    return follower.isEligible && nowMs - follower.lagsSinceMs(this.#logEndOffset) <= limitMs;
  }

  #hasEnough(): boolean {
    return this.#isr.committed.length >= this.#settings.minInsyncReplicas;
  }

  #shortfall(): string {
    const { committed } = this.#isr;
    return `${committed.length} ${committed.length === 1 ? 'replica is' : 'replicas are'} in sync and min.insync.replicas is ${this.#settings.minInsyncReplicas}`;
  }
}
