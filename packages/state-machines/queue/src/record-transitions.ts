// The transitions between the states of a share partition's records. Each one also updates locks, indexes and
// the changes to store.
//
// Contract: the caller has checked that a transition is allowed, and advances the window afterwards.

import type { ShardTime } from '@tidemark/core';
import { keepsLock, type Acknowledgement, type AcknowledgeType } from './acknowledgement.ts';
import type { AcquisitionLocks, AcquisitionLock } from './acquisition-locks.ts';
import type { BlockedResults } from './blocked-results.ts';
import type { CancelledLocks } from './cancelled-locks.ts';
import type { ChangedRecords } from './changed-records.ts';
import type { DeadLetters } from './dead-letters.ts';
import { isFinalJobEvent, type JobEvent } from './events/job-event.ts';
import type { JobOutcomes } from './events/job-outcomes.ts';
import type { LastErrors } from './last-errors.ts';
import { LAST_ATTEMPT_GRACE_MS, mayBeLate } from './late-acknowledgements.ts';
import type { RecordInspection } from './record-inspection.ts';
import { withJitter, type RecordPolicies, type RecordsWithPolicies } from './record-policies.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  AVAILABLE,
  BLOCKED,
  DEAD,
  isTerminal,
  type RecordStates,
  LOCK_LOST_FLAG,
  POSTPONED_FLAG,
  UNSTARTED_FLAG,
  WAITING,
  type StateRun,
} from './record-states.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';
import type { DeadLetterReason, StateBatch, StoredAcquisitionLock } from './state/share-state.ts';

/**
 * Why a member's locks end.
 * - `lost`: the member may have crashed, or its lock expired. Only the records that it had started use an
 *   attempt. Its records become suspects (see `LOCK_LOST_FLAG`).
 * - `closed`: the member closed its session, or gave up the records from an earlier leader. In a queue, this
 *   uses no attempt. In other groups, every delivery counts, as on Kafka.
 */
export type MemberLeaveReason = 'lost' | 'closed';

export interface RecordTransitionsOptions {
  readonly states: RecordStates;
  readonly locks: AcquisitionLocks;
  readonly cancelledLocks: CancelledLocks;
  readonly changed: ChangedRecords;
  readonly dead: DeadLetters;
  readonly errors: LastErrors;
  readonly blocked: BlockedResults;
  readonly outcomes: JobOutcomes;
  readonly inspection: RecordInspection;
  readonly policies: RecordPolicies;
  readonly settings: () => SharePartitionSettings;
}

type FailureCause = Pick<Acknowledgement, 'reason' | 'stack' | 'worker'>;

/** The flags that a record keeps when it becomes available without a failed attempt. */
const KEPT_FLAGS = LOCK_LOST_FLAG | POSTPONED_FLAG;
/** A superseded record is held back until this long after the deadline of its last lock. */
const SUPERSEDED_DELAY_MS = 5_000;
const LOCK_LOST = 'the lock has expired, or the worker has left the group';
const TIMED_OUT = 'the attempt took longer than the timeout of the job';

export class RecordTransitions {
  readonly #states: RecordStates;
  readonly #locks: AcquisitionLocks;
  readonly #cancelledLocks: CancelledLocks;
  readonly #changed: ChangedRecords;
  readonly #dead: DeadLetters;
  readonly #errors: LastErrors;
  readonly #blocked: BlockedResults;
  readonly #outcomes: JobOutcomes;
  readonly #inspection: RecordInspection;
  readonly #policies: RecordPolicies;
  readonly #settings: () => SharePartitionSettings;
  /** The locked records that `supersede` has marked. */
  readonly #superseded = new Set<number>();

  constructor(options: RecordTransitionsOptions) {
    this.#states = options.states;
    this.#locks = options.locks;
    this.#cancelledLocks = options.cancelledLocks;
    this.#changed = options.changed;
    this.#dead = options.dead;
    this.#errors = options.errors;
    this.#blocked = options.blocked;
    this.#outcomes = options.outcomes;
    this.#inspection = options.inspection;
    this.#policies = options.policies;
    this.#settings = options.settings;
  }

  restore(batch: StateBatch, time: ShardTime): void {
    const { firstOffset, lastOffset, state, deliveryCount, lockOrDelay, deadLetterReason } = batch;
    const flags = (batch.flags ?? 0) & (KEPT_FLAGS | UNSTARTED_FLAG);
    const waitMs = leftMs(lockOrDelay, time);
    if (state === 'acknowledged') {
      this.#states.extendTo(firstOffset);
      this.#states.appendAcknowledged(lastOffset + 1);
      return;
    }
    this.#states.extendTo(lastOffset + 1);
    if (batch.acknowledgedPriority !== undefined) this.#inspection.mergedBatches.add(batch);
    this.#states.eachRun(firstOffset, lastOffset, (run) => {
      if (deadLetterReason !== undefined) this.#archive({ ...run, count: deliveryCount }, deadLetterReason);
      else if (state === 'archived') this.#states.change(run, ARCHIVED, 0);
      else if (waitMs > 0 || lockOrDelay?.member !== undefined) {
        const { member } = lockOrDelay!;
        const deadlineMs = time.nowMs + waitMs;
        const held =
          member === undefined ? this.#locks.retry(deadlineMs) : this.#locks.lock(member, deadlineMs);
        held.isInherited = true;
        this.#states.change(run, member === undefined ? WAITING : ACQUIRED, deliveryCount, held.id, flags);
        this.#locks.add(held, run.first, run.last);
      } else if (deliveryCount >= this.#policies.deliveryLimit(run.first)) {
        // The delivery limit was lowered after this state was stored, so the records have no attempt left.
        this.deadLetter({ ...run, count: deliveryCount }, 'deliveries exhausted');
      } else this.#states.change(run, AVAILABLE, deliveryCount, 0, flags & KEPT_FLAGS);
    });
  }

  /**
   * Applies one validated acknowledgement. `renewedLock` returns the new lock that all renewed records of the
   * request share.
   */
  acknowledge(acknowledgement: Acknowledgement, time: ShardTime, renewedLock: () => AcquisitionLock): void {
    const { firstOffset, lastOffset, types, retryDelayMs, lockMs, progress, logs } = acknowledgement;
    const allowsLate = mayBeLate(acknowledgement, this.#settings());
    const apply = (type: AcknowledgeType, first: number, last: number): void => {
      if (!keepsLock(type)) this.endCancelled(first, last);
      (type === 'accept' ? this.#states : this.#policies).eachRun(first, last, (run) => {
        // Validation found the record locked, so it can only be unlocked here if `endCancelled` has just
        // finished it.
        if (run.state !== ACQUIRED) return;
        // Drop the progress and logs of a job that is cancelled or being completed by a transaction. They
        // could otherwise follow the job's final event in the event log.
        if ((progress ?? logs) !== undefined && !this.isPinned(run) && !this.#cancelledLocks.has(run.first))
          this.#outcomes.add(run, { type: 'report', progress, logs: logs ?? [], isLast: !keepsLock(type) });
        if (type === 'report') return;
        const awaitsResult = type === 'renew' && acknowledgement.hasSucceeded === true;
        if (awaitsResult) this.#succeeded(run, acknowledgement.reason);
        if (this.isPinned(run))
          this.#pin(run, type === 'renew' ? time.nowMs + (lockMs ?? this.#settings().lockMs) : undefined);
        else if (type === 'accept') this.#accept(run, acknowledgement);
        else if (type === 'gap') this.finish(run, ARCHIVED);
        else if (type === 'reject') this.#reject(run, acknowledgement);
        else if (awaitsResult) this.lock(run, renewedLock(), run.count, run.flags | UNSTARTED_FLAG);
        else if (type === 'renew' && lockMs !== undefined)
          this.#lockUntil(run, time.nowMs + lockMs, run.flags);
        else if (type === 'renew') this.#renew(run, time.nowMs, allowsLate, renewedLock);
        else if (type === 'start') this.start(run, allowsLate);
        else if (type === 'fail') this.#fail(run, retryDelayMs, time.nowMs, acknowledgement);
        else if (retryDelayMs === undefined) this.release(run);
        else this.#retry(run, run.count - 1, retryDelayMs, time.nowMs, run.count > 1 ? POSTPONED_FLAG : 0);
      });
    };
    let from = 0;
    for (let at = 1; at <= types.length; at++) {
      if (types[at] === types[from] && at < types.length) continue;
      apply(types[from]!, firstOffset + from, types.length === 1 ? lastOffset : firstOffset + at - 1);
      from = at;
    }
  }

  /**
   * Ends a lock or retry delay for all its records, because its deadline has passed or its member has left.
   */
  endLockOrDelay({ id, ranges }: AcquisitionLock, departure: MemberLeaveReason): void {
    for (let at = 0; at < ranges.length; at += 2) {
      this.endCancelled(ranges[at]!, ranges[at + 1]!, (run) => run.lockOrDelay === id);
      this.#policies.eachRun(ranges[at]!, ranges[at + 1]!, (run) => {
        if (run.lockOrDelay === id && (run.state === ACQUIRED || run.state === WAITING))
          this.#leaveLockOrDelay(run, departure);
      });
    }
  }

  /**
   * Moves locked records to another member. The lock deadline, the job timeout and any pin by a transaction
   * are unchanged.
   */
  transfer(run: StateRun, member: string): void {
    const { deadlineMs, isPinned } = this.#locks.get(run.lockOrDelay);
    const lock = isPinned ? this.#locks.pin(member, deadlineMs) : this.#locks.lock(member, deadlineMs);
    this.lock(run, lock, run.count, run.flags);
  }

  /**
   * Handles a job that has exceeded its timeout. A started job fails. A job that the member may only have
   * prefetched loses its lock without using an attempt. If a transaction is completing the job, the lock
   * expires as soon as the transaction aborts.
   */
  timeOut({ first, last }: StateRun, nowMs: number): void {
    this.endCancelled(first, last);
    this.#states.eachRun(first, last, (run) => {
      if (run.state !== ACQUIRED) return;
      if (this.isPinned(run)) this.#pin(run, nowMs);
      else if ((run.flags & UNSTARTED_FLAG) === 0) this.#fail(run, undefined, nowMs, { reason: TIMED_OUT });
      else this.#leaveLockOrDelay(run, 'lost');
    });
  }

  /**
   * Finishes the records in a range that were cancelled while locked. Call this just before their locks end.
   * `isEnding` can restrict the call to certain locks.
   */
  endCancelled(first: number, last: number, isEnding?: (run: StateRun) => boolean): void {
    if (this.#cancelledLocks.isEmpty) return;
    for (const offset of this.#cancelledLocks.within(first, last)) {
      const run = this.#states.runAt(offset, offset);
      if (isEnding?.(run) !== false) this.finish(run, ACKNOWLEDGED);
    }
  }

  /** See `SharePartition.supersede`. */
  supersede(run: StateRun): boolean {
    if (run.state === ACQUIRED) this.#superseded.add(run.first);
    return run.state === ACQUIRED;
  }

  /** Ends the retry delay of a waiting run early, which makes its records available. */
  endDelay(run: StateRun): void {
    this.#move(run, AVAILABLE, run.count, 0, run.flags);
    this.#changed.add(run);
  }

  /**
   * Turns the available records of a range that have no attempt left into dead letters. A new leader can
   * check this only after it has read the records' policies.
   */
  archiveExhausted(first: number, last: number): void {
    this.#policies.eachRun(first, last, (run) => {
      if (run.state === AVAILABLE && run.count >= this.#policies.deliveryLimit(run.first))
        this.deadLetter(run, 'deliveries exhausted');
    });
  }

  archiveRejected({ offsets, policies }: RecordsWithPolicies): void {
    for (let at = 0; at < offsets.length; at++) {
      const { rejection } = policies[at]!;
      if (rejection === undefined) continue;
      this.#states.eachRun(offsets[at]!, offsets[at]!, (run) => {
        if (run.state === AVAILABLE || run.state === BLOCKED) this.deadLetter(run, 'rejected', rejection);
      });
    }
  }

  /**
   * Applies an event that an earlier leader wrote, unless the state reflects it already. `isOpen` says that
   * the event's transaction has not ended. Returns whether the state changed.
   */
  replay(run: StateRun, event: JobEvent, isOpen: boolean, { nowMs, timestampMs }: ShardTime): boolean {
    if (event.type !== 'failed' && !isFinalJobEvent(event.type)) return false;
    if (event.type === 'dead') this.#outcomes.forget(run.first);
    if (isTerminal(run.state)) return false;
    const counted = { ...run, count: event.attempt };
    if (event.type === 'dead') this.#archive(counted, event.cause, event.error || undefined);
    else if (event.type === 'failed') {
      const isLost = event.error === LOCK_LOST;
      // A locked record normally means that the failure is not applied yet. The exception:
      // 1. The lock expires, which writes this event and flags the record.
      // 2. A late acknowledgement regains the lock for the same attempt.
      //
      // Replaying the event would then wrongly end the regained lock.
      const isRunning = run.state === ACQUIRED && !(isLost && (run.flags & LOCK_LOST_FLAG) !== 0);
      if (this.isPinned(run) || run.count > event.attempt || (run.count === event.attempt && !isRunning))
        return false;
      this.#errors.set(run, undefined, event.error || undefined);
      const delayMs = Math.min((event.retryAtMs ?? 0) - timestampMs, (event.retryAtMs ?? 0) - event.timeMs);
      this.#retry(run, event.attempt, delayMs, nowMs, isLost ? LOCK_LOST_FLAG : 0);
    } else if (isOpen) this.#pin(counted, run.state === ACQUIRED ? undefined : nowMs);
    else this.finish(run, ACKNOWLEDGED);
    return true;
  }

  isPinned(run: StateRun): boolean {
    return run.state === ACQUIRED && this.#locks.get(run.lockOrDelay).isPinned;
  }

  /**
   * Handles the end of the transaction that was completing the record. A commit finishes the record. After an
   * abort, the member holds an ordinary lock again and the attempt continues.
   */
  unpin(run: StateRun, isCommitted: boolean): void {
    const { member, deadlineMs } = this.#locks.get(run.lockOrDelay);
    if (isCommitted) this.finish(run, ACKNOWLEDGED);
    else this.lock(run, this.#locks.lock(member!, deadlineMs), run.count, run.flags);
  }

  /**
   * Pins a record, so that its lock cannot end while a transaction is completing it. The pin is not
   * persisted, because the next leader restores it from the transaction's event in the event log.
   */
  #pin(run: StateRun, deadlineMs?: number): void {
    const held = run.state === ACQUIRED ? this.#locks.get(run.lockOrDelay) : undefined;
    const pin = this.#locks.pin(held?.member ?? '', deadlineMs ?? held!.deadlineMs);
    this.#locks.add(pin, run.first, run.last);
    this.#move(run, ACQUIRED, run.count, pin.id, run.flags & (LOCK_LOST_FLAG | UNSTARTED_FLAG));
  }

  /**
   * Handles jobs that have succeeded but whose results are not stored yet. Their timeouts are cancelled.
   * `reason` says what blocks the result, and is added to the job's log the first time it is reported.
   */
  #succeeded(run: StateRun, reason: string | undefined): void {
    for (let offset = run.first; offset <= run.last; offset++) {
      this.#policies.endTimeout(offset);
      // Log nothing for a job that is cancelled or being completed by a transaction. The line could otherwise
      // follow the job's final event in the event log.
      if (reason === undefined || this.isPinned(run) || this.#cancelledLocks.has(offset)) continue;
      if (!this.#blocked.block(offset, reason)) continue;
      const logs = [`The job has succeeded, and its result waits: ${reason}`];
      const job = { first: offset, last: offset, count: run.count };
      this.#outcomes.add(job, { type: 'report', progress: undefined, logs, isLast: false });
    }
  }

  #accept(run: StateRun, acknowledgement: Acknowledgement): void {
    const { worker, result, transaction, successorIds, reason } = acknowledgement;
    if (reason !== undefined && transaction === undefined) {
      this.#failed(run, acknowledgement, undefined);
      this.#outcomes.add(run, { type: 'cancelled', reason: 'discarded' });
      this.finish(run, ACKNOWLEDGED);
      return;
    }
    const member = this.#locks.get(run.lockOrDelay).member!;
    this.#outcomes.add(run, { type: 'completed', member, worker, result, transaction, successorIds });
    if (transaction === undefined) this.finish(run, ACKNOWLEDGED);
    else this.#pin(run);
  }

  #reject(run: StateRun, cause: FailureCause): void {
    this.#failed(run, cause, undefined);
    this.deadLetter(run, 'rejected', cause.reason);
  }

  /** Records the failure of a locked record. `delayMs` is undefined if no attempt follows. */
  #failed(run: StateRun, { reason, stack, worker }: FailureCause, delayMs: number | undefined): void {
    const member = this.#locks.get(run.lockOrDelay).member!;
    this.#errors.set(run, member, reason);
    this.#outcomes.add(run, { type: 'failed', member, worker, error: reason, stack, delayMs });
  }

  #leaveLockOrDelay(run: StateRun, departure: MemberLeaveReason): void {
    if (run.state === ACQUIRED && departure === 'closed' && this.#settings().isQueue === true) {
      this.release(run);
      return;
    }
    const deliveryLimit = this.#policies.deliveryLimit(run.first);
    // With a delivery limit of 1, a closed session is treated like a lost lock. Otherwise, closing would use
    // up the only attempt of records that the member never started.
    const isLost = run.state === ACQUIRED && (departure === 'lost' || deliveryLimit === 1);
    const count = isLost && (run.flags & UNSTARTED_FLAG) !== 0 ? run.count - 1 : run.count;
    if (run.state === ACQUIRED && count === run.count)
      this.#failed(run, { reason: LOCK_LOST }, count >= deliveryLimit ? undefined : 0);
    if (count >= deliveryLimit) this.deadLetter(run, 'deliveries exhausted');
    else if (run.state === WAITING) this.#move(run, AVAILABLE, count, 0, run.flags);
    else this.#requeue(run, count, isLost ? LOCK_LOST_FLAG : run.flags & LOCK_LOST_FLAG);
    // Persist the end of a lock, or the next leader would restore it. The end of a delay follows from its
    // stored time.
    if (run.state === ACQUIRED) this.#changed.add(run);
  }

  /**
   * Fails an attempt: schedules a retry, or creates a dead letter after the last attempt. All records of the
   * run must have the same policy. `chosenMs` is a delay that the member requested, which gets no jitter.
   */
  #fail(run: StateRun, chosenMs: number | undefined, nowMs: number, cause: FailureCause): void {
    const policies = this.#policies;
    const { first, last, count } = run;
    const delayMs = chosenMs ?? policies.retryDelayMs(first, count);
    const jitter = chosenMs === undefined ? policies.jitter(first) : 0;
    const retry = (part: StateRun, ms: number): void => {
      this.#failed(part, cause, ms);
      this.#retry(part, count, ms, nowMs);
    };
    if (count >= policies.deliveryLimit(first)) {
      this.#failed(run, cause, undefined);
      this.deadLetter(run, 'deliveries exhausted', cause.reason);
    } else if (jitter === 0) retry(run, delayMs);
    else
      for (let at = first; at <= last; at++)
        retry({ ...run, first: at, last: at }, withJitter(delayMs, jitter, at, nowMs));
  }

  #retry(run: StateRun, count: number, delayMs: number, nowMs: number, flags = 0): void {
    this.#requeue(run, count, flags, delayMs <= 0 ? undefined : nowMs + delayMs);
    this.#changed.add(run);
  }

  release(run: StateRun): void {
    this.#requeue(run, run.count - 1, run.flags & KEPT_FLAGS);
    this.#changed.add(run);
  }

  /** Makes records available again, at once or at `dueMs`. Superseded records are held back instead. */
  #requeue(run: StateRun, count: number, flags: number, dueMs?: number): void {
    if (this.#superseded.size > 0 && run.first < run.last) {
      for (let at = run.first; at <= run.last; at++)
        this.#requeue({ ...run, first: at, last: at }, count, flags, dueMs);
      return;
    }
    const untilMs = this.#superseded.has(run.first)
      ? this.#locks.get(run.lockOrDelay).deadlineMs + SUPERSEDED_DELAY_MS
      : dueMs;
    if (untilMs === undefined) this.#move(run, AVAILABLE, count, 0, flags);
    else {
      const delay = this.#locks.retry(untilMs);
      this.#move(run, WAITING, count, delay.id, flags & POSTPONED_FLAG);
      this.#locks.add(delay, run.first, run.last);
    }
  }

  /**
   * Records that the member has started the run, so that losing the lock now uses an attempt. If the member
   * may acknowledge late (`allowsLate`), the lock of a last attempt is extended by a grace period.
   */
  start(run: StateRun, allowsLate: boolean): void {
    if ((run.flags & UNSTARTED_FLAG) === 0) return;
    const flags = run.flags & LOCK_LOST_FLAG;
    if (allowsLate && this.#isLastAttempt(run)) {
      this.#lockWithGrace(run, this.#locks.get(run.lockOrDelay).deadlineMs, flags);
      return;
    }
    this.#states.change(run, ACQUIRED, run.count, run.lockOrDelay, flags);
    this.#changed.add(run);
  }

  #renew(run: StateRun, nowMs: number, allowsLate: boolean, renewedLock: () => AcquisitionLock): void {
    const hasGrace = allowsLate && this.#isLastAttempt(run) && (run.flags & UNSTARTED_FLAG) === 0;
    if (hasGrace) this.#lockWithGrace(run, nowMs + this.#settings().lockMs, run.flags);
    else this.lock(run, renewedLock(), run.count, run.flags);
  }

  /** Whether a lost lock would result in a dead letter. */
  #isLastAttempt({ first, count }: StateRun): boolean {
    return this.#settings().hasDeadLetters && count >= this.#policies.deliveryLimit(first);
  }

  #lockWithGrace(run: StateRun, deadlineMs: number, flags: number): void {
    this.#lockUntil(run, deadlineMs + LAST_ATTEMPT_GRACE_MS, flags);
  }

  #lockUntil(run: StateRun, deadlineMs: number, flags: number): void {
    const { member } = this.#locks.get(run.lockOrDelay);
    this.lock(run, this.#locks.lock(member!, deadlineMs), run.count, flags);
  }

  lock(run: StateRun, lock: AcquisitionLock, count: number, flags: number): void {
    this.#locks.add(lock, run.first, run.last);
    this.#move(run, ACQUIRED, count, lock.id, flags);
    this.#changed.add(run);
  }

  deadLetter(run: StateRun, cause: DeadLetterReason, reason?: string): void {
    const lastError =
      cause === 'deliveries exhausted' && run.first === run.last
        ? this.#errors.get(run.first)?.message
        : undefined;
    this.#outcomes.add(run, { type: 'dead', cause, error: reason ?? lastError });
    this.#archive(run, cause, reason);
  }

  #archive(run: StateRun, cause: DeadLetterReason, reason?: string): void {
    if (this.#settings().hasDeadLetters) {
      this.#move(run, DEAD, run.count, this.#dead.add(run, cause, reason));
      this.#changed.add(run);
    } else {
      this.#dead.drop(run);
      this.finish(run, ARCHIVED);
    }
  }

  finish(run: StateRun, state: typeof ACKNOWLEDGED | typeof ARCHIVED): void {
    this.#move(run, state, 0);
    this.#changed.add(run);
  }

  #move(run: StateRun, state: StateRun['state'], count: number, lockOrDelay = 0, flags = 0): void {
    this.#states.change(run, state, count, lockOrDelay, flags);
    if (run.state === ACQUIRED || run.state === WAITING) {
      this.#locks.leave(run.lockOrDelay, run.last + 1 - run.first);
    }
    if (run.state === ACQUIRED && state !== ACQUIRED) {
      this.#cancelledLocks.delete(run);
      for (let at = run.first; at <= run.last && this.#superseded.size > 0; at++) this.#superseded.delete(at);
      this.#blocked.unlocked(run);
    }
    if (run.state === DEAD) this.#dead.finished(run, this.#states.total(DEAD));
    this.#inspection.changed(run, state);
  }
}

/**
 * Returns how long a new leader keeps a stored lock or retry delay. A delay ends at its wall-clock time. A
 * lock gets its whole stored duration again, because clock skew between brokers could otherwise end it early
 * and give the record to a second member.
 */
function leftMs(lockOrDelay: StoredAcquisitionLock | undefined, { timestampMs }: ShardTime): number {
  if (lockOrDelay === undefined) return 0;
  return lockOrDelay.member === undefined
    ? Math.min(lockOrDelay.waitMs, lockOrDelay.timestampMs - timestampMs)
    : lockOrDelay.waitMs;
}
