// Serves one partition to one share group while this broker leads the partition: lets members wait for
// records, applies their acknowledgements, and stores every change before it responds.
//
// Contract: every call settles. After `ended` is set, all calls fail with it, and another instance has to be
// created.

import { failure, isFailure, type Failure, type Offset } from '@tidemark/core';
import {
  DEFAULT_PRIORITY,
  type Acknowledgement,
  type MemberLeaveReason,
  type OffsetRange,
  type SharePartitionStatus,
} from '@tidemark/queue';
import { checkReadable, type Partition, type PartitionWatcher } from '@tidemark/replica';
import type { PausedDeadLetters } from '../dead-letters/pending-dead-letters.ts';
import { completeInTransaction } from '../job-events/transactional-completion.ts';
import { ActiveSlots } from './active-slots.ts';
import { BackgroundInspection } from './background-inspection.ts';
import { Deliveries } from './deliveries.ts';
import { DeliveryThrottle } from './delivery-throttle.ts';
import { LeaderState } from './leader-state.ts';
import { LockTransfers } from './lock-transfers.ts';
import { readJobPolicies } from './read-job-policies.ts';
import { ShareControls } from './share-controls.ts';
import type {
  AcquiredBatches,
  AcquireOptions,
  NextRead,
  SharePartitionLeaderOptions,
} from './share-leader-types.ts';
import type { ShareGroupSettings } from './share-settings.ts';
import { RELOADING } from './share-state-store.ts';
import { stallLogger, type StallLogger } from './stall-logger.ts';

const RECORD_LOST = failure(
  'INVALID_RECORD_STATE',
  'the acknowledgement had no effect: its record was lost in a restore or an unclean election',
);

export class SharePartitionLeader implements PartitionWatcher {
  readonly deliveries: Deliveries;
  readonly controls: ShareControls;
  readonly transfers: LockTransfers;
  readonly background: BackgroundInspection;
  /**
   * Counter that increases whenever records may have become available. A fetch compares it before and after
   * an attempt, so that it misses no wake-up.
   */
  availabilities = 0;
  readonly #options: SharePartitionLeaderOptions;
  readonly #state: LeaderState;
  readonly #throttle: DeliveryThrottle;
  readonly #slots: ActiveSlots;
  /** Members that wait for records, in the order of their requests. */
  readonly #waiting = new Set<() => void>();
  /**
   * The group settings at the last wake-up by `settingsChanged`. Unchanged settings do not wake a member
   * again.
   */
  #wokenFor: ShareGroupSettings | undefined;
  readonly #logStall: StallLogger;

  constructor(options: SharePartitionLeaderOptions) {
    const onChange = (): void => this.#available();
    this.#options = options;
    this.#logStall = stallLogger(options);
    const state = new LeaderState({
      ...options,
      watcher: this,
      onChange: () => {
        this.#slots.update();
        this.#available();
      },
      onDownloaded: onChange,
      end: (why) => this.end(why),
    });
    this.#state = state;
    this.#throttle = new DeliveryThrottle({
      ...options,
      settings: () => options.settings.current,
      groupId: options.id.groupId,
      onChange,
    });
    this.#slots = new ActiveSlots({
      ...options,
      leaderEpoch: options.leading.leaderEpoch,
      limit: () => options.settings.current.maxActive,
      lockedCount: () => this.status!.locked,
      stored: () => state.store.stored(),
      onChange,
    });
    this.deliveries = new Deliveries({
      ...options,
      state,
      throttle: this.#throttle,
      slots: this.#slots,
      waitingCount: () => this.#waiting.size,
      onInterrupted: () => (this.availabilities += 1),
    });
    this.transfers = new LockTransfers({
      ...options,
      state,
      activeSlots: this.#slots,
      closeMember: (member) => this.memberGone(member, 'closed'),
    });
    this.controls = new ShareControls(options, state);
    this.background = new BackgroundInspection(options, state);
  }

  get partition(): Partition {
    return this.#options.partition;
  }

  get hasPriorities(): boolean {
    return this.#options.settings.current.rules?.agingMs !== undefined;
  }

  get isFiltered(): boolean {
    return this.#options.settings.current.rules?.filter !== undefined;
  }

  get isRateLimited(): boolean {
    return this.#throttle.isLimited;
  }

  get ended(): Failure | undefined {
    return this.#state.ended;
  }

  /** Number of records in each delivery state. Undefined while the state is being loaded. */
  get status(): SharePartitionStatus | undefined {
    return this.#state.records?.status;
  }

  get pausedDeadLetters(): PausedDeadLetters | undefined {
    return this.#state.deadLetters?.paused;
  }

  get sizeBytes(): number {
    return this.#state.records?.sizeBytes ?? 0;
  }

  /** Whether the log has records that the group cannot get, because too many earlier ones are unfinished. */
  get isStalled(): boolean {
    const records = this.#state.records;
    if (records === undefined || records.endOffset >= this.#state.reader.endOffset) return false;
    return records.status.available === 0 && records.window.isFull;
  }

  /** Number of records that were archived without a dead letter. */
  get droppedCount(): number {
    return this.#state.records?.droppedCount ?? 0;
  }

  /** Number of records that were deleted from the log before they were finished. */
  get deletedCount(): number {
    return this.#state.records?.deletedCount ?? 0;
  }

  /** Number of records that the filter of the group passed over. */
  get filteredCount(): number {
    return this.#state.reader.filteredCount;
  }

  /**
   * Whether the partition has been unused since the monotonic time `atMs`, and has no locks, retries, dead
   * letters, writes or fetches pending.
   */
  isIdleSince(atMs: number): boolean {
    const { locked = 0, waiting = 0, dead = 0 } = this.status ?? {};
    const isUsed = locked + waiting + dead > 0 || this.#state.store.isStoring || this.#waiting.size > 0;
    return this.#state.usedAtMs < atMs && !isUsed;
  }

  /**
   * Locks and reads available records for the member, which may be none. The caller must not send them before
   * `Deliveries.confirm` has persisted the locks.
   */
  async deliver(member: string, acquireOptions: AcquireOptions): Promise<AcquiredBatches | Failure> {
    const error =
      (await this.#ready(member, acquireOptions.endsFormerLocks)) ?? checkReadable(this.partition);
    if (error !== undefined) return error;
    return this.#state.serialize(() => {
      const fenced = this.transfers.check(member);
      return fenced === undefined ? this.deliveries.read(member, acquireOptions) : Promise.resolve(fenced);
    });
  }

  /**
   * Returns how urgent the partition's next record is (see `SharePartition.urgency`). Returns Infinity if
   * `deliver` would fail, so that the fetch tries this partition first and reports the error.
   */
  async urgency(member: string, acquireOptions: AcquireOptions): Promise<number> {
    const state = this.#state;
    if ((await this.#ready(member, acquireOptions.endsFormerLocks)) !== undefined) return Infinity;
    await state.serialize(() => state.reader.lookAhead(state.records!, acquireOptions.meter));
    return state.records!.urgency(state.time) ?? DEFAULT_PRIORITY;
  }

  /**
   * Where `deliver` would read next. Undefined if it would fail, or while a limit of the group is reached.
   */
  async nextRead(member: string, { endsFormerLocks }: AcquireOptions): Promise<NextRead | undefined> {
    if ((await this.#ready(member, endsFormerLocks)) !== undefined) return undefined;
    const { topic, topicId, index } = this.#options.partition;
    const { nextOffset } = this.#state.records!.window;
    if (nextOffset === undefined) return undefined;
    const { isolationLevel } = this.#state.groupSettings;
    return {
      address: { topic, topicId, partition: index },
      fetchOffset: nextOffset as Offset,
      isolationLevel,
    };
  }

  /**
   * Applies a member's acknowledgements, and resolves when they are persisted. See
   * `SharePartition.acknowledge` for the errors.
   *
   * - If the acknowledgements include a release, REQUEST_TIMED_OUT is the only error with an unknown outcome.
   * - With `mayLinger`, if no lock remains, the write may wait briefly to be batched with the next delivery.
   * - A transactional acknowledgement must be the only one in the list (see `completeInTransaction`).
   */
  async acknowledge(
    member: string,
    acknowledgements: readonly Acknowledgement[],
    mayLinger = false,
  ): Promise<Failure | undefined> {
    const state = this.#state;
    const { log } = this.partition;
    if (acknowledgements.some(({ lastOffset, recordEpoch }) => log.isReplaced(lastOffset, recordEpoch)))
      return this.partition.checkLeader(undefined) ?? RECORD_LOST;
    // Unlike a fetch, an acknowledgement does not add its sender to `members`, because the sender may have
    // left the group.
    const outdated = state.members.has(member) ? undefined : await state.check();
    const unknown = outdated === undefined ? state.records!.unknownPolicies(acknowledgements) : [];
    const error =
      (unknown.length === 0 ? outdated : await this.#readPolicies(unknown)) ??
      state.ended ??
      this.transfers.check(member);
    if (error !== undefined) return error;
    state.usedAtMs = this.#options.clock.monotonicMs();
    state.applySettings();
    const transaction = acknowledgements[0]?.transaction;
    if (transaction !== undefined)
      return this.#persistBeforeRejecting(
        await completeInTransaction(state, member, { ...acknowledgements[0]!, transaction }),
      );
    const valid = state.store.withoutRevoked(member, acknowledgements);
    const failed =
      state.store.admit(valid) ??
      state.records!.acknowledge(member, valid, state.time, this.#slots.freeCount);
    state.changed();
    if (failed !== undefined) return this.#persistBeforeRejecting(failed);
    this.#throttle.acknowledged(acknowledgements);
    this.sendCancellations(member);
    const lingers = mayLinger && state.records!.status.locked === 0;
    const releases = acknowledgements.some(({ types }) => types.includes('release'));
    if (releases) this.controls.continueDrains();
    const unstored = await state.store.stored({ mayLinger: lingers });
    if (unstored === undefined || !releases) return unstored;
    // Report a timeout instead of an error that clients retry, such as NOT_LEADER_OR_FOLLOWER. A retry is
    // unsafe:
    // 1. The write reports an error, but the release is persisted.
    // 2. The same member gets the record again, with the same delivery count.
    // 3. The retried release ends that new delivery.
    return failure('REQUEST_TIMED_OUT', `the release may or may not be stored: ${unstored.message}`);
  }

  /**
   * Delays INVALID_RECORD_STATE, which tells a member that its lock has ended, until the state is persisted.
   * This prevents a race:
   * 1. A result is applied in memory, but its write times out.
   * 2. The member retries, is rejected, and forgets the job.
   * 3. The next leader does not have the result, and delivers the job again.
   */
  async #persistBeforeRejecting(failed: Failure | undefined): Promise<Failure | undefined> {
    return failed?.error === 'INVALID_RECORD_STATE' ? ((await this.#state.store.stored()) ?? failed) : failed;
  }

  /**
   * Unlocks records that never reached the member, given the ranges that it reports as `held` (see
   * `SharePartition.takeBackUnreceived`). A list made for another leader epoch is rejected, because it may
   * omit records that the member has received since.
   */
  async takeBackUnreceived(
    member: string,
    leaderEpoch: number,
    held: readonly OffsetRange[],
  ): Promise<Failure | undefined> {
    const state = this.#state;
    const current = this.#options.leading.leaderEpoch;
    if (leaderEpoch !== current) {
      const error = leaderEpoch < current ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH';
      return failure(error, `the leader epoch is ${current}, not ${leaderEpoch}; refresh the metadata`);
    }
    const failed = (await state.check()) ?? state.ended ?? this.transfers.check(member);
    if (failed !== undefined) return failed;
    state.records!.takeBackUnreceived(member, held, state.time);
    state.unlocked();
    return undefined;
  }

  /** Tells the member which of its locked records are cancelled. */
  sendCancellations(member: string): void {
    this.#state.cancellations?.notify(member);
  }

  /**
   * Releases the locks of a member that has left, so that other members get its records immediately.
   * Deliveries that are not persisted yet do not count as attempts.
   */
  memberGone(member: string, departure: MemberLeaveReason): void {
    const state = this.#state;
    state.members.delete(member);
    this.deliveries.memberGone(member);
    state.records?.memberGone(member, departure);
    state.unlocked();
  }

  /**
   * Whether `deliver` can return something: records or an error. Also true if the state has to be loaded or
   * checked for this member.
   */
  hasUpdates(member: string): boolean {
    return this.#state.ended !== undefined || !this.#state.members.has(member) || this.#canDeliver;
  }

  /** Call this when the settings of the group may have changed. */
  settingsChanged(): void {
    const state = this.#state;
    const { id, settings, eventLogs } = this.#options;
    if (eventLogs.logOf(id.groupId) !== state.store.eventLogId) this.end(RELOADING);
    if (state.ended !== undefined) return;
    settings.invalidate();
    this.#throttle.settingsChanged();
    if (state.records !== undefined) this.#slots.update();
    // Wake a waiting member, because the new settings may have raised a limit that blocked deliveries.
    if (this.#waiting.size > 0 && settings.current !== this.#wokenFor) {
      this.#wokenFor = settings.current;
      if (state.records !== undefined) state.applySettings();
      this.#available();
    }
  }

  get hasTtl(): boolean {
    return this.#options.settings.current.rules?.expiration?.hasTtl === true;
  }

  get #canDeliver(): boolean {
    return this.#throttle.isOpen && this.#hasRecords && this.#slots.isOpen;
  }

  get #hasRecords(): boolean {
    const state = this.#state;
    const records = state.records;
    if (records === undefined) return false;
    if (state.hasNewRules) return true;
    return records.hasWorkBefore(state.reader.endOffset) && state.reader.canRead(records.window.nextOffset);
  }

  /**
   * Queues `listener` to be called once when records may be available. Listeners are woken one at a time,
   * oldest first. Returns a function that removes the listener.
   */
  onAvailable(listener: () => void): () => void {
    this.#waiting.add(listener);
    return () => this.#waiting.delete(listener);
  }

  /** Notifies the next waiting member if there are records to deliver. */
  wakeNext(): void {
    if (this.#throttle.hasPermits && !this.#hasRecords) this.#throttle.returnPermits();
    if (this.#slots.hasReusableSlots && !this.#hasRecords) this.#slots.endReuse();
    const [next] = this.#waiting;
    if (next === undefined || (this.#state.ended === undefined && !this.#canDeliver)) return;
    this.#waiting.delete(next);
    next();
  }

  onHighWatermark(): void {
    if (!this.#state.reader.isCommitted) this.#available();
  }

  onLastStableOffset(): void {
    if (this.#state.reader.isCommitted) this.#available();
  }

  /** Called by the partition when records were deleted or its leadership changes. */
  onInvalidated(): void {
    this.#state.records?.logStartMoved(this.#options.partition.log.logStartOffset);
    this.#available();
  }

  /**
   * Called when this broker does not lead the partition any more, when the state was replaced, or on
   * shutdown.
   */
  end(why: Failure): void {
    const state = this.#state;
    if (state.ended !== undefined) return;
    state.ended = why;
    this.#options.partition.unwatch(this);
    this.background.close();
    this.#throttle.close();
    this.#slots.close({ isDeleted: why.error === 'RESOURCE_NOT_FOUND' });
    state.close(why);
    while (this.#waiting.size > 0) this.wakeNext();
    this.#options.onEnd();
  }

  async #ready(member: string, endsFormerLocks: boolean): Promise<Failure | undefined> {
    const state = this.#state;
    state.usedAtMs = this.#options.clock.monotonicMs();
    if (!state.members.has(member)) {
      const failed = (await state.check()) ?? this.transfers.check(member);
      if (failed !== undefined) return failed;
      if (endsFormerLocks && !state.members.has(member)) this.memberGone(member, 'closed');
      state.members.add(member);
    }
    const failed = state.ended;
    if (failed === undefined) state.applySettings();
    return failed;
  }

  /**
   * Loads the per-job options of these records from the log. A new leader may not yet have inspected the
   * records that its predecessor delivered.
   */
  async #readPolicies(offsets: readonly number[]): Promise<Failure | undefined> {
    const found = await readJobPolicies(this.#options, offsets);
    if (isFailure(found)) return found;
    this.#state.records!.policiesFound(offsets, found, this.#state.time);
    return undefined;
  }

  #available(): void {
    this.background.changed();
    this.availabilities += 1;
    this.wakeNext();
    if (this.isStalled) this.#logStall(this.#state.records!.status);
  }
}
