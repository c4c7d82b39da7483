// The state of one partition for one share group (KIP-932): which records can be delivered, which member has
// locked which records, and which records are finished.
//
// The caller reads the log from `window.nextOffset` and passes the batches to `acquire`. Before responding to
// a request, the caller persists the result of `takeChanges`. It also calls `tick` at `nextDeadlineMs`. Any
// call can change `window.nextOffset`.

import type { Failure, ShardTime } from '@tidemark/core';
import { checkAcknowledgements, type Acknowledgement } from './acknowledgement.ts';
import { AcquisitionLocks, type AcquisitionLock } from './acquisition-locks.ts';
import { acquireRecords, type AcquiredRange, type OffsetRange, type ReadRecords } from './acquisition.ts';
import { BacklogIndex, isInBacklog } from './backlog/backlog-index.ts';
import { CancelledLocks } from './cancelled-locks.ts';
import { ChangedRecords } from './changed-records.ts';
import { DeadLetters, type DeadLetter } from './dead-letters.ts';
import type { JobEvent } from './events/job-event.ts';
import { JobOutcomes, type JobOutcome } from './events/job-outcomes.ts';
import { JobStates } from './job-states.ts';
import { LastErrors } from './last-errors.ts';
import { mayBeLate, regainedLock } from './late-acknowledgements.ts';
import { describeRecord, lockedRanges, type RecordDescription } from './record-description.ts';
import { RecordInspection, recordsBefore, type InspectedRecords } from './record-inspection.ts';
import { RecordPolicies, type RecordsWithPolicies } from './record-policies.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  AVAILABLE,
  BLOCKED,
  DEAD,
  isFinished,
  RecordStates,
  UNSTARTED_FLAG,
  WAITING,
  type StateRun,
} from './record-states.ts';
import { RecordTransitions, type MemberLeaveReason } from './record-transitions.ts';
import { RecordWindow } from './record-window.ts';
import type { LockedRange } from './revoked-locks.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';
import { hasNoHistory, type ShareSeek } from './share-seek.ts';
import { SkippedRecords } from './skipped-records.ts';
import { allStateBatches, type PagedState } from './state/paged-state.ts';
import type { ShareStateChange } from './state/share-state.ts';
import { unreceivedRecords } from './unreceived-records.ts';

/** The number of unfinished records in each state. */
export interface SharePartitionStatus {
  readonly available: number;
  readonly locked: number;
  readonly waiting: number;
  /** Records that wait for an earlier record with the same key. */
  readonly blocked: number;
  readonly dead: number;
}

export class SharePartition {
  readonly jobs: JobStates;
  /** Index for enforcing a backlog limit. It stays empty unless the caller adds records to it. */
  readonly backlog: BacklogIndex;
  readonly cancelledLocks: CancelledLocks;
  readonly window: RecordWindow;
  #settings: SharePartitionSettings;
  readonly #states: RecordStates;
  readonly #locks = new AcquisitionLocks();
  readonly #changed: ChangedRecords;
  readonly #dead = new DeadLetters();
  readonly #outcomes = new JobOutcomes(() => this.#settings.isQueue === true);
  readonly #errors: LastErrors;
  readonly #skipped: SkippedRecords;
  /** Records before this offset were deleted from the log. */
  #deletedTo = 0;
  #deletedCount = 0;
  readonly #inspection: RecordInspection;
  readonly #policies: RecordPolicies;
  readonly #transitions: RecordTransitions;

  /**
   * Restores a partition from its stored state. `state.startOffset` must be a real offset, not -1
   * (undecided).
   */
  constructor(state: PagedState, settings: SharePartitionSettings, time: ShardTime) {
    this.#settings = settings;
    this.#states = new RecordStates(state.startOffset);
    const errors = new LastErrors(this.#states, () => this.#settings.maxStateBytes / 4);
    this.#errors = errors;
    const cancelled: OffsetRange[] = [];
    this.jobs = new JobStates(this.#states, this.#locks, errors, cancelled);
    this.backlog = new BacklogIndex(this.#states, cancelled);
    this.cancelledLocks = new CancelledLocks(this.#states, this.#locks);
    this.#policies = new RecordPolicies(this.#states, () => this.#settings);
    this.#inspection = new RecordInspection(this.#states, this.#policies, settings.inspection !== undefined);
    this.#changed = new ChangedRecords(this.#states, this.#locks, this.#inspection);
    const parts = {
      states: this.#states,
      locks: this.#locks,
      cancelledLocks: this.cancelledLocks,
      changed: this.#changed,
      dead: this.#dead,
      errors,
      blocked: this.jobs.blocked,
      outcomes: this.#outcomes,
      inspection: this.#inspection,
      policies: this.#policies,
      settings: () => this.#settings,
    };
    const transitions = (this.#transitions = new RecordTransitions(parts));
    const window = (this.window = new RecordWindow(parts));
    const { jobs, backlog } = this;
    this.#skipped = new SkippedRecords({ ...parts, transitions, window, cancelled, jobs, backlog });
    for (const batch of allStateBatches(state))
      if (!hasNoHistory(batch)) this.#transitions.restore(batch, time);
    this.window.advance();
  }

  get settings(): SharePartitionSettings {
    return this.#settings;
  }

  set settings(settings: SharePartitionSettings) {
    const before = this.#settings.inspection;
    this.#settings = settings;
    if (settings.inspection !== before) this.#inspection.restart(settings.inspection !== undefined);
  }

  /** The offset of the first unfinished record. */
  get startOffset(): number {
    return this.#states.start;
  }

  /** The offset after the last record that was read. */
  get endOffset(): number {
    return this.#states.end;
  }

  get status(): SharePartitionStatus {
    const states = this.#states;
    return {
      available: states.total(AVAILABLE),
      locked: states.total(ACQUIRED),
      waiting: states.total(WAITING),
      blocked: states.total(BLOCKED),
      dead: states.total(DEAD),
    };
  }

  /**
   * Whether the caller must report the priorities of records, even if the group no longer uses priorities.
   * The loaded state can say "in this range, all records from priority N up are acknowledged", and only the
   * priorities reveal which records those are.
   */
  get needsPriorities(): boolean {
    return !this.#inspection.mergedBatches.isEmpty;
  }

  /**
   * Whether the caller has inspected every record before `endOffset`. Until then, finished records and
   * offsets without a record can wrongly appear as available.
   */
  get isInspected(): boolean {
    return Math.max(this.#inspection.endOffset, this.#states.start) >= this.#states.end;
  }

  /** Number of records that were archived without a dead letter. */
  get droppedCount(): number {
    return this.#dead.droppedCount;
  }

  /**
   * Number of records that were deleted from the log before they were finished. The count can be too high,
   * because every unread offset counts, even one that had no record.
   */
  get deletedCount(): number {
    return this.#deletedCount;
  }

  /** When to call `tick`, in monotonic ms. */
  get nextDeadlineMs(): number {
    return Math.min(
      this.#locks.nextDeadlineMs,
      this.#inspection.nextDeadlineMs,
      this.#policies.nextDeadlineMs,
    );
  }

  /**
   * Whether any record is available, or records before `endOffset` still have to be read. Unlike
   * `window.nextOffset`, this check ignores the limits on locks and memory.
   */
  hasWorkBefore(endOffset: number): boolean {
    return this.#states.total(AVAILABLE) > 0 || this.hasUninspectedBefore(endOffset);
  }

  /** Whether records before this offset have not been read, or have to be inspected again. */
  hasUninspectedBefore(endOffset: number): boolean {
    return Math.min(this.#inspection.endOffset, this.#states.end) < endOffset;
  }

  /**
   * Returns a score for choosing among the partitions of a group with priorities: the partition with the
   * highest score delivers first. Returns undefined if no record is known to be available.
   */
  urgency({ timestampMs }: ShardTime): number | undefined {
    return this.#inspection.urgency(timestampMs);
  }

  /** Estimated memory of the record states, their errors and all indexes. */
  get sizeBytes(): number {
    return (
      this.window.stateBytes + this.#inspection.sizeBytes + this.backlog.sizeBytes + this.#errors.sizeBytes
    );
  }

  /**
   * Takes the keys, priorities, expiration times, policies and filter results that the caller has read from
   * `window.inspectFrom` on. Returns false and ignores them if the group's `inspection` setting has changed
   * since the read began.
   */
  inspected(found: InspectedRecords, time: ShardTime): boolean {
    if (found.inspection !== this.#settings.inspection) return false;
    const [{ knownTo }, { end: readTo }] = [this.#policies, this.#states];
    this.#skipped.finishCancelled(found.endOffset);
    for (const { firstOffset, lastOffset } of found.skipped) {
      this.#states.extendTo(firstOffset);
      this.#skipped.finishAbsent(firstOffset, lastOffset);
    }
    this.#states.extendTo(found.endOffset);
    this.#inspection.add(found, time);
    if (found.withPolicies !== undefined) this.#transitions.archiveRejected(found.withPolicies);
    if (knownTo < readTo) this.#transitions.archiveExhausted(knownTo, Math.min(readTo, found.endOffset) - 1);
    this.window.advance();
    return true;
  }

  /**
   * Returns the offsets, in ascending order, whose retry policies these acknowledgements need but this leader
   * has not read yet. The caller must read those records and call `policiesFound` before `acknowledge`.
   */
  unknownPolicies(acknowledgements: readonly Acknowledgement[]): readonly number[] {
    const { knownTo } = this.#policies;
    if (knownTo >= this.#states.end) return [];
    const unknown = new Set<number>();
    for (const { firstOffset, lastOffset, types } of acknowledgements) {
      if (!types.some((type) => type === 'fail' || type === 'renew' || type === 'start')) continue;
      // Cap the loop: the member's range is not validated yet, and can be far larger than the number of
      // locks.
      const last = Math.min(lastOffset, firstOffset + this.#settings.maxLocks);
      this.#states.eachRun(Math.max(firstOffset, knownTo), last, (run) => {
        if (run.state !== ACQUIRED && run.flags === 0) return;
        for (let at = run.first; at <= run.last; at++) if (!this.#policies.isKnown(at)) unknown.add(at);
      });
    }
    return [...unknown].sort((one, other) => one - other);
  }

  policiesFound(offsets: readonly number[], found: RecordsWithPolicies, { nowMs }: ShardTime): void {
    this.#policies.addAhead(offsets, found, nowMs);
  }

  /**
   * Ends the retry delays of the given records, which makes them available. Records in other states are
   * ignored.
   */
  endDelays(offsets: readonly number[]): void {
    for (const offset of offsets) {
      this.#states.eachRun(offset, offset, (run) => {
        if (run.state === WAITING) this.#transitions.endDelay(run);
      });
    }
  }

  /**
   * Locks records for a member, choosing among the batches in `read`. The result can be empty, for example if
   * other members acquired the records while the caller was reading.
   */
  acquire(member: string, read: ReadRecords, time: ShardTime): readonly AcquiredRange[] {
    const { lockMs, maxLocks } = this.#settings;
    this.#expire(time.nowMs);
    const usable = recordsBefore(Math.min(this.#inspection.endOffset, this.window.changeableTo), read);
    this.#skipped.finishCancelled(usable.endOffset);
    let lock: AcquisitionLock | undefined;
    const acquired = acquireRecords(
      this.#states,
      { policies: this.#policies, maxLocks, maxRecords: this.window.lockableCount },
      usable,
      {
        lock: (run) => {
          lock ??= this.#locks.lock(member, time.nowMs + lockMs);
          this.#transitions.lock(run, lock, run.count + 1, run.flags | UNSTARTED_FLAG);
          this.#policies.locked(run, time.nowMs);
        },
        exhausted: (run) => this.#transitions.deadLetter(run, 'deliveries exhausted'),
        absent: (first, last) => this.#skipped.finishAbsent(first, last),
      },
      this.window.isStateFull ? undefined : this.#inspection.isWanted,
    );
    const [only] = acquired;
    const isSingle =
      acquired.length === 1 && only!.firstOffset === only!.lastOffset && read.hasOthers !== true;
    // This member does not report when it starts a record. If its response contains only one record, the
    // member is assumed to start that record at once, so a crash will count as an attempt.
    if (isSingle && read.reportsStarts !== true)
      this.#transitions.start(
        this.#states.runAt(only!.firstOffset, only!.lastOffset),
        mayBeLate({}, this.#settings),
      );
    this.window.advance();
    return acquired;
  }

  /**
   * Applies all acknowledgements of a member, or none of them. Late renewals can regain at most `freeCount`
   * lost locks.
   *
   * Errors:
   * - INVALID_RECORD_STATE: the member has lost a lock and cannot regain it, or the group forbids renewals.
   * - INVALID_REQUEST: a record was never delivered, or the request is malformed.
   * - CONCURRENT_TRANSACTIONS: an open transaction is completing one of the records.
   */
  acknowledge(
    member: string,
    acknowledgements: readonly Acknowledgement[],
    time: ShardTime,
    freeCount = Infinity,
  ): Failure | undefined {
    let leftCount = freeCount;
    const sorted = [...acknowledgements].sort((one, other) => one.firstOffset - other.firstOffset);
    const regained: (Pick<StateRun, 'count' | 'flags'> & { readonly run: StateRun })[] = [];
    const error = checkAcknowledgements(sorted, {
      states: this.#states,
      deletedTo: this.#deletedTo,
      canRenew: this.#settings.canRenew,
      isPinned: (run) => this.#transitions.isPinned(run),
      isHeld: (run, acknowledgement) => {
        const isOwn = run.state === ACQUIRED && this.#locks.get(run.lockOrDelay).member === member;
        if (isOwn && (acknowledgement.deliveryCount ?? run.count) === run.count) return true;
        if (!mayBeLate(acknowledgement, this.#settings)) return false;
        const isLockedAgain = run.state !== ACQUIRED && acknowledgement.types.includes('renew');
        if (isLockedAgain && (leftCount -= run.last + 1 - run.first) < 0) return false;
        const lock = regainedLock(run, acknowledgement, isOwn);
        if (lock !== undefined) regained.push({ run, ...lock });
        return lock !== undefined;
      },
    });
    if (error !== undefined) return error;
    const deadlineMs = time.nowMs + this.#settings.lockMs;
    for (const { run, count, flags } of regained) {
      this.#transitions.lock(run, this.#locks.lock(member, deadlineMs), count, flags);
      this.#policies.locked(run, time.nowMs);
    }
    let renewed: AcquisitionLock | undefined;
    const renewedLock = (): AcquisitionLock => (renewed ??= this.#locks.lock(member, deadlineMs));
    for (const acknowledgement of sorted) this.#transitions.acknowledge(acknowledgement, time, renewedLock);
    this.window.advance();
    return undefined;
  }

  /**
   * Whether the record is pinned: an open transaction is completing it, and its lock cannot end before that
   * transaction does.
   */
  isPinned(offset: number): boolean {
    const states = this.#states;
    return (
      offset >= states.start &&
      offset < states.end &&
      this.#transitions.isPinned(states.runAt(offset, offset))
    );
  }

  /**
   * Reports the end of the transaction that was completing the record. A commit finishes the record, and an
   * abort returns the lock to the member.
   */
  unpin(offset: number, isCommitted: boolean): void {
    if (this.isPinned(offset)) this.#transitions.unpin(this.#states.runAt(offset, offset), isCommitted);
    this.window.advance();
  }

  /**
   * Applies an event from the queue's event log that the stored state may not reflect yet. A new leader calls
   * this after loading. `isOpen` says that the event's transaction has not ended. Returns whether the state
   * changed.
   */
  replay(event: JobEvent, isOpen: boolean, time: ShardTime): boolean {
    const { offset } = event;
    if (offset < this.#states.start) return false;
    this.#states.extendTo(offset + 1);
    const isApplied = this.#transitions.replay(this.#states.runAt(offset, offset), event, isOpen, time);
    this.window.advance();
    return isApplied;
  }

  /**
   * Releases records that were locked for the member but never reached it. These deliveries use no attempt.
   * Records that the member no longer holds are ignored.
   */
  takeBack(member: string, ranges: readonly AcquiredRange[]): void {
    for (const { firstOffset, lastOffset, deliveryCount } of ranges) {
      // Compare the delivery count too: the lock may have expired, and another request of the same member may
      // have acquired the records again.
      const isHeld = ({ count, state, lockOrDelay }: StateRun): boolean =>
        count === deliveryCount && state === ACQUIRED && this.#locks.get(lockOrDelay).member === member;
      this.#transitions.endCancelled(firstOffset, lastOffset, isHeld);
      this.#states.eachRun(firstOffset, lastOffset, (run) => {
        if (isHeld(run) && !this.#transitions.isPinned(run)) this.#transitions.release(run);
      });
    }
    this.window.advance();
  }

  /**
   * Releases the records that an earlier leader locked for the member but never sent. `held` lists the
   * records that the member did receive.
   */
  takeBackUnreceived(member: string, held: readonly OffsetRange[], { nowMs }: ShardTime): void {
    this.takeBack(member, unreceivedRecords(this.#states, this.#locks, member, held, nowMs));
  }

  /** Returns the IDs of the members that hold locks and match `isSelected`. */
  lockHolders(isSelected: (member: string) => boolean): readonly string[] {
    return [...new Set(this.#locks.select(isSelected).map(({ member }) => member!))];
  }

  /** Moves the lock of a delivery to the member `to`, if one of the members `from` holds it. */
  transfer(from: readonly string[], to: string, offset: number, deliveryCount: number): void {
    const held = this.describe(offset);
    if (held.member !== undefined && from.includes(held.member) && held.deliveryCount === deliveryCount)
      this.#transitions.transfer(this.#states.runAt(offset, offset), to);
  }

  /**
   * Ends the locks of a member that has left or crashed, so that other members can acquire its records at
   * once.
   */
  memberGone(member: string, departure: MemberLeaveReason): void {
    for (const lock of this.#locks.ofMember(member)) this.#transitions.endLockOrDelay(lock, departure);
    this.window.advance();
  }

  /** This broker could not read renewals and acknowledgements for `delayMs`. Locks last that much longer. */
  excuse(delayMs: number): void {
    this.#locks.excuse(delayMs);
  }

  /**
   * Handles all deadlines that have passed: job timeouts, lock expiry, retry delays and record expiration.
   */
  tick({ nowMs }: Pick<ShardTime, 'nowMs'>): void {
    const policies = this.#policies;
    for (let at = policies.takeTimedOut(nowMs); at !== undefined; at = policies.takeTimedOut(nowMs))
      this.#transitions.timeOut(this.#states.runAt(at, at), nowMs);
    for (
      let lockOrDelay = this.#locks.takeDue(nowMs);
      lockOrDelay !== undefined;
      lockOrDelay = this.#locks.takeDue(nowMs)
    ) {
      this.#transitions.endLockOrDelay(lockOrDelay, 'lost');
    }
    this.#expire(nowMs);
    this.window.advance();
  }

  /**
   * Reports that the records before `logStartOffset` were deleted from the log, and archives the unfinished
   * ones.
   */
  logStartMoved(logStartOffset: number): void {
    if (logStartOffset <= this.#deletedTo) return;
    this.#deletedTo = logStartOffset;
    this.#states.eachRun(this.#states.start, logStartOffset - 1, (run) => {
      if (isFinished(run.state)) return;
      this.#deletedCount += run.last + 1 - run.first;
      this.#transitions.finish(run, ARCHIVED);
    });
    // Deleted records that were never read count too, except for a new group. A new group that starts at the
    // beginning of the log is at offset 0 even if the first records were deleted long before it existed.
    if (this.#states.end > 0) this.#deletedCount += Math.max(0, logStartOffset - this.#states.end);
    this.window.advance();
    this.#states.skipTo(logStartOffset);
  }

  /**
   * Enforces a backlog limit: turns the inspected, unlocked records before `endOffset` into dead letters.
   * Returns the number of new dead letters.
   */
  overflow(endOffset: number): number {
    if (!this.#settings.hasDeadLetters) return 0;
    const before = this.#states.total(DEAD);
    this.#states.eachRun(
      0,
      Math.min(endOffset, this.#inspection.endOffset, this.window.changeableTo) - 1,
      (run) => {
        if (isInBacklog(run.state)) this.#transitions.deadLetter(run, 'overflow');
      },
    );
    return this.#states.total(DEAD) - before;
  }

  /**
   * Returns the dead letters that the caller has to write. Each is returned once, including the pending ones
   * from the loaded state.
   */
  takeDeadLetters(): readonly DeadLetter[] {
    return this.#dead.take();
  }

  /** Reports that the caller has written the dead letters of this range, which finishes the records. */
  deadLettersStored(firstOffset: number, lastOffset: number): void {
    this.#finishDead(firstOffset, lastOffset, () => undefined);
  }

  /**
   * Finishes the dead records of this range without dead letters, because the group no longer keeps dead
   * letters.
   */
  dropDeadLetters(firstOffset: number, lastOffset: number): void {
    this.#finishDead(firstOffset, lastOffset, (run) => this.#dead.drop(run));
  }

  /** Cancels a range of records so that they are not delivered again. See {@link SkippedRecords.cancel}. */
  cancel(firstOffset: number, lastOffset: number): void {
    this.#skipped.cancel(firstOffset, lastOffset);
  }

  /**
   * Returns whether the record is locked. If it is, and its attempt does not finish it, it is held back for
   * some seconds, so that the caller can cancel it before it runs again. The mark is not persisted.
   */
  supersede(offset: number): boolean {
    const states = this.#states;
    return (
      offset >= states.start &&
      offset < states.end &&
      this.#transitions.supersede(states.runAt(offset, offset))
    );
  }

  /** Finishes the records that a seek passes over. See {@link SkippedRecords.skip}. */
  skip(seek: ShareSeek): Failure | undefined {
    return this.#skipped.skip(seek);
  }

  /** Whether the record will not be delivered again. */
  isFinished(offset: number): boolean {
    return this.#skipped.isFinished(offset);
  }

  /** Returns OFFSET_NOT_AVAILABLE if this leader cannot tell yet whether the record is finished. */
  checkKnown(offset: number): Failure | undefined {
    return this.window.checkKnown(offset);
  }

  locked(firstOffset: number, endOffset: number): readonly LockedRange[] {
    return lockedRanges(this.#states, this.#locks, firstOffset, endOffset);
  }

  describe(offset: number): RecordDescription {
    return describeRecord(this.#states, this.#locks, offset);
  }

  /**
   * The group's progress: the offset of the first unfinished record, and the number of finished records after
   * it.
   */
  get completion(): Pick<ShareStateChange, 'startOffset' | 'completeCount'> {
    const states = this.#states;
    const completeCount = states.total(ACKNOWLEDGED) + states.total(ARCHIVED);
    return { startOffset: states.start, completeCount };
  }

  /**
   * Returns the changes since the last call, or undefined if there are none. The caller must persist the
   * changes before it sends a response that depends on them.
   */
  takeChanges(time: ShardTime): ShareStateChange | undefined {
    return this.#changed.take(time);
  }

  get hasOutcomes(): boolean {
    return !this.#outcomes.isEmpty;
  }

  /**
   * Returns the job outcomes since the last call. They must reach the queue's event log no later than the
   * result of `takeChanges`, so call both methods with no `await` in between.
   */
  takeOutcomes(): readonly JobOutcome[] {
    return this.#outcomes.take();
  }

  #expire(nowMs: number): void {
    this.#inspection.expire(
      nowMs,
      () => this.window.changeableTo,
      (run) => this.#transitions.deadLetter(run, 'expired'),
    );
  }

  #finishDead(firstOffset: number, lastOffset: number, visit: (run: StateRun) => void): void {
    this.#states.eachRun(firstOffset, lastOffset, (run) => {
      if (run.state !== DEAD) return;
      visit(run);
      this.#transitions.finish(run, ARCHIVED);
    });
    this.window.advance();
  }
}
