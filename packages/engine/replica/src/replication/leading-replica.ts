// The leader replica during one leader epoch. Passes events of the log and of follower sessions to the pure
// `PartitionLeader` and executes its output. Contract: created while the log is quiet. `end` is the last call
// and later events are ignored.

import {
  type BrokerId,
  type BufferLease,
  type Failure,
  failure,
  invariant,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { PartitionImage } from '@tidemark/controller';
import type { PartitionLog } from '@tidemark/log';
import {
  PartitionLeader,
  type FollowerAcknowledgement,
  type FollowerFetchRequest,
  type FetchDecision,
  type FollowerStatus,
  type IsrProposal,
  type LeaderOutput,
  type LeaderSettings,
  type LogStartNotice,
  type ProposalOutcome,
  type ReplicaOffsets,
} from '@tidemark/replication';
import { CopyMeter } from './copy-meter.ts';
import { readForFollower, type FollowerRead } from './follower-read.ts';
import type { IsrProposer } from './isr-proposals.ts';
import type { LeaderFetchSession } from './leader-fetch-session.ts';
import type { ReplicaContext } from './replica-context.ts';
import type { Tickable } from './replica-ticker.ts';

export interface LeadingReplicaOptions {
  readonly context: ReplicaContext;
  readonly topicId: TopicId;
  readonly index: PartitionIndex;
  readonly image: PartitionImage;
  readonly log: PartitionLog;
  readonly settings: LeaderSettings;
  /** High watermark known before this epoch. */
  readonly highWatermark: Offset;
  /** Whether `leader.replication.throttled.replicas` contains this replica. */
  readonly isThrottled: () => boolean;
  /** Whether a repair adds the follower. */
  readonly isRepairTarget: (follower: BrokerId) => boolean;
  /** Called when the high watermark has advanced from `from`. */
  readonly onHighWatermark: (from: Offset) => void;
  /** Called when the ISR becomes too small. Nothing is committed until enough replicas are in sync again. */
  readonly onShortfall: (why: Failure) => void;
  /** Called when `isIsolated` has changed. */
  readonly onIsolation: () => void;
}

interface DeletionWaiter {
  readonly before: Offset;
  readonly done: (failed: Failure | undefined) => void;
}

export class LeadingReplica implements IsrProposer, Tickable {
  readonly role = 'leader';
  readonly topicId: TopicId;
  readonly index: PartitionIndex;
  readonly #context: ReplicaContext;
  readonly #log: PartitionLog;
  readonly #machine: PartitionLeader;
  readonly #isThrottled: () => boolean;
  readonly #isRepairTarget: (follower: BrokerId) => boolean;
  readonly #onHighWatermark: (from: Offset) => void;
  readonly #onShortfall: (why: Failure) => void;
  readonly #onIsolation: () => void;
  /** The sessions that replicate this partition to followers. */
  readonly #ends = new Set<LeaderFetchSession>();
  readonly #stopListening: (() => void)[] = [];
  #deletions: readonly DeletionWaiter[] = [];
  #copy: { readonly follower: BrokerId; readonly meter: CopyMeter } | undefined;
  #reportedHighWatermark: Offset;
  #isIsolated = false;
  #isShort = false;
  #hasDeadline = false;
  #isClosed = false;

  constructor(options: LeadingReplicaOptions) {
    const { context, image, log, highWatermark } = options;
    this.topicId = options.topicId;
    this.index = options.index;
    this.#context = context;
    this.#log = log;
    this.#isThrottled = options.isThrottled;
    this.#isRepairTarget = options.isRepairTarget;
    this.#onHighWatermark = options.onHighWatermark;
    this.#onShortfall = options.onShortfall;
    this.#onIsolation = options.onIsolation;
    log.assignLeaderEpoch(image.leaderEpoch);
    this.#machine = new PartitionLeader({
      self: context.self,
      brokerEpoch: context.brokerEpoch,
      view: image,
      brokers: context.brokers,
      isLinkCut: context.isLinkCut,
      settings: options.settings,
      epochStartOffset: log.nextOffset,
      acknowledgeableEndOffset: log.acknowledgeableEndOffset,
      logStartOffset: log.logStartOffset,
      highWatermark,
      nowMs: context.listening.monotonicMs(),
    });
    this.#reportedHighWatermark = this.#machine.highWatermark;
  }

  /** Starts the replica. Call once after the constructor. */
  begin(): void {
    const { listening } = this.#context;
    this.#stopListening.push(
      this.#log.onWritten((end) => {
        this.#machine.appended(end, listening.monotonicMs());
        this.#notifyFollowers();
        this.#rest();
      }),
      this.#log.onAcknowledgeable((end) => {
        const nowMs = listening.monotonicMs();
        this.#act(() => this.#machine.acknowledgeable(end, nowMs));
      }),
    );
    this.#act(() => this.#machine.tick(listening.monotonicMs()));
  }

  /** Called when this replica stops leading. The followers learn the new leader from the metadata. */
  end(response: Failure): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stop of this.#stopListening) stop();
    this.#context.ticker.unwatch(this);
    for (const end of this.#ends) end.ended(this, response);
    this.#ends.clear();
    for (const { done } of this.#deletions) done(this.#leadershipEndedFailure);
    this.#deletions = [];
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#machine.leaderEpoch;
  }

  get highWatermark(): Offset {
    return this.#machine.highWatermark;
  }

  get isHighWatermarkKnown(): boolean {
    return this.#machine.isHighWatermarkKnown;
  }

  get epochStartOffset(): Offset {
    return this.#machine.epochStartOffset;
  }

  get inSyncReplicas(): readonly BrokerId[] {
    return this.#machine.inSyncReplicas;
  }

  get isIsolated(): boolean {
    this.checkIsolation();
    return this.#isIsolated;
  }

  followers(): readonly FollowerStatus[] {
    return this.#machine.followers(this.#context.listening.monotonicMs());
  }

  /** The connected followers from which a consumer can read at `offset`. */
  readableFollowers(offset: Offset): readonly BrokerId[] {
    const connected = [...this.#ends].map(({ follower }) => follower);
    return this.#machine.readableFollowers(offset).filter((id) => connected.includes(id));
  }

  checkAppend(acks: 'all' | 'leader' | 'none'): Failure | undefined {
    this.checkIsolation();
    return this.#machine.checkAppend(acks);
  }

  checkCommitted(): Failure | undefined {
    return this.#machine.checkCommitted();
  }

  /** Called when the partition's metadata, one of its brokers or the settings have changed. */
  metadataChanged(image: PartitionImage, settings: LeaderSettings): void {
    const nowMs = this.#context.listening.monotonicMs();
    this.#act(() => this.#machine.metadataChanged(image, this.#context.brokers, settings, nowMs));
  }

  /**
   * Stops or resumes the high watermark. A backup does that on all brokers, to see all partitions at one
   * moment.
   */
  setFrozen(isFrozen: boolean): void {
    const nowMs = this.#context.listening.monotonicMs();
    this.#act(() => this.#machine.setFrozen(isFrozen, nowMs));
  }

  onAlterPartitionResponse(proposal: IsrProposal, outcome: ProposalOutcome): void {
    const nowMs = this.#context.listening.monotonicMs();
    this.#act(() => this.#machine.onAlterPartitionResponse(proposal, outcome, nowMs));
  }

  /** Handles a follower's fetch request. If the position is accepted, the session starts to serve it. */
  onFollowerFetch(request: FollowerFetchRequest): FetchDecision {
    this.checkIsolation();
    const { decision, output } = this.#machine.onFollowerFetch(
      request,
      this.#log,
      this.#context.listening.monotonicMs(),
    );
    this.#act(() => output);
    return decision;
  }

  producersAtStart(): Uint8Array | undefined {
    return this.#log.producers.snapshotAtStart();
  }

  followerAcknowledged(acknowledgement: FollowerAcknowledgement): void {
    const nowMs = this.#context.listening.monotonicMs();
    this.#act(() => this.#machine.followerAcknowledged(acknowledgement, nowMs));
  }

  followerLogStartMoved(notice: LogStartNotice): void {
    const nowMs = this.#context.listening.monotonicMs();
    this.#act(() => this.#machine.followerLogStartMoved(notice, nowMs));
  }

  /**
   * Resolves when all in-sync replicas have deleted the records below `before`, which are already deleted
   * here, or with the reason why that will not be known. Call `cancel` to stop waiting.
   */
  whenDeleted(before: Offset): {
    readonly deleted: Promise<Failure | undefined>;
    readonly cancel: () => void;
  } {
    let cancel = (): void => undefined;
    if (this.#isClosed) return { deleted: Promise.resolve(this.#leadershipEndedFailure), cancel };
    this.#machine.deletedBefore(before);
    const deleted = new Promise<Failure | undefined>((done) => {
      const waiter = { before, done };
      this.#deletions = [...this.#deletions, waiter];
      cancel = () => {
        this.#deletions = this.#deletions.filter((each) => each !== waiter);
      };
    });
    this.#settleDeletions();
    return { deleted, cancel };
  }

  servedBy(end: LeaderFetchSession): void {
    this.#ends.add(end);
  }

  notServedBy(end: LeaderFetchSession): void {
    this.#ends.delete(end);
  }

  get offsets(): ReplicaOffsets {
    const { logEndOffset, logStartOffset } = this.#log;
    return { logEndOffset, logStartOffset, highWatermark: this.#machine.highWatermark };
  }

  /**
   * Whether data sent to this follower counts against the quota, i.e. the partition is throttled and the
   * follower is not in sync.
   */
  isThrottledFor(follower: BrokerId): boolean {
    return (
      (this.#isThrottled() || this.#isRepairTarget(follower)) &&
      !this.#machine.inSyncReplicas.includes(follower)
    );
  }

  /** Counts a read for a throttled follower, and returns the bytes to charge to the quota. */
  meterRead(follower: BrokerId, sizeBytes: number, offsetCount: number): number {
    if (!this.#isRepairTarget(follower)) return sizeBytes;
    if (this.#copy?.follower !== follower) this.#copy = { follower, meter: new CopyMeter() };
    return this.#copy.meter.charge(sizeBytes, offsetCount, this.#machine.highWatermark);
  }

  isCatchingUp(follower: BrokerId): boolean {
    return this.#machine.isCatchingUp(follower, this.#context.listening.monotonicMs());
  }

  /** Reads for a follower, up to the log end offset. */
  read(
    offset: Offset,
    maxBytes: number,
    follower: BrokerId,
    lease: BufferLease,
  ): FollowerRead | Promise<FollowerRead> {
    const log = this.#log;
    return readForFollower(log, offset, maxBytes, lease, () =>
      this.#machine.mayMissPurges(follower, offset, log),
    );
  }

  get offloadedEnd(): number {
    return this.#log.thinning.offloadedEnd;
  }

  get hasFollowerCatchingUp(): boolean {
    return this.#machine.hasFollowerCatchingUp;
  }

  get logStartOffset(): Offset {
    return this.#log.logStartOffset;
  }

  get logEndOffset(): Offset {
    return this.#log.logEndOffset;
  }

  logStartMoved(): void {
    this.#notifyFollowers();
  }

  tick(nowMs: number): boolean {
    if (this.#isClosed) return false;
    this.#act(() => this.#machine.tick(nowMs));
    this.#hasDeadline = this.#machine.nextDeadlineMs(nowMs) !== Infinity;
    return this.#hasDeadline;
  }

  /**
   * Updates the isolation state. Also called before every acknowledgement, so that a lost controller is
   * noticed in time.
   */
  checkIsolation(): void {
    const isIsolated = this.#context.isIsolated();
    if (isIsolated === this.#isIsolated || this.#isClosed) return;
    this.#isIsolated = isIsolated;
    this.#carryOut(() => this.#machine.setIsolated(isIsolated, this.#context.listening.monotonicMs()));
    this.#onIsolation();
  }

  #act(input: () => LeaderOutput): void {
    if (this.#isClosed) return;
    this.checkIsolation();
    this.#carryOut(input);
    this.#rest();
  }

  #carryOut(input: () => LeaderOutput): void {
    const { proposal } = input();
    if (proposal !== undefined) this.#context.proposals.propose(this, proposal);
    this.#settleDeletions();
    const shortfall = this.#machine.checkCommitted();
    const wasShort = this.#isShort;
    this.#isShort = shortfall !== undefined;
    if (shortfall !== undefined && !wasShort) this.#onShortfall(shortfall);
    const from = this.#reportedHighWatermark;
    const { highWatermark } = this.#machine;
    if (highWatermark === from) return;
    const { name, acknowledgeableEndOffset } = this.#log;
    invariant(
      from < highWatermark && highWatermark <= acknowledgeableEndOffset,
      'the high watermark of a leader rises, and only over records that it has stored',
      { name, from, highWatermark, acknowledgeableEndOffset },
    );
    this.#reportedHighWatermark = highWatermark;
    this.#notifyFollowers();
    this.#onHighWatermark(from);
  }

  /**
   * The error for a DeleteRecords request that is still waiting when the leadership ends. The client must
   * repeat it, because the next leader may still have the records.
   */
  get #leadershipEndedFailure(): Failure {
    const message = `the leader of ${this.#log.name} changed before every in-sync replica had deleted the records: delete them again`;
    return failure('NOT_LEADER_OR_FOLLOWER', message);
  }

  #settleDeletions(): void {
    if (this.#deletions.length === 0) return;
    const settled = this.#deletions.filter(({ before }) => this.#machine.isDeletedBefore(before));
    if (settled.length === 0) return;
    this.#deletions = this.#deletions.filter((each) => !settled.includes(each));
    for (const { done } of settled) done(undefined);
  }

  #notifyFollowers(): void {
    if (this.#ends.size === 0) return;
    const { offsets } = this;
    for (const end of this.#ends) end.advanced(this, offsets);
  }

  #rest(): void {
    if (this.#hasDeadline || this.#isClosed) return;
    if (this.#machine.nextDeadlineMs(this.#context.listening.monotonicMs()) === Infinity) return;
    this.#hasDeadline = true;
    this.#context.ticker.watch(this);
  }
}
