// Administrative operations on a share partition, such as seek, redeliver, describe and cancel. Operators and
// other parts of the broker call them without being members of the group.
//
// Contract: every call settles. Unless stated otherwise, a call first waits until the state is loaded.

import { isFailure, MAX_PREFETCHED_MS, type Failure, type OffsetSet, type TopicId } from '@tidemark/core';
import type { ShareSeek } from '@tidemark/queue';
import type { LeaderState } from './leader-state.ts';
import type { StoreCancellation } from './record-cancellations.ts';
import { findUndeliverable } from './redelivery-check.ts';
import type {
  CancelOutcome,
  DescribedRecord,
  ObservedRecords,
  RecordProgress,
  SharePartitionLeaderOptions,
} from './share-leader-types.ts';
import { RELOADING } from './share-state-store.ts';

const RECALL_INTERVAL_MS = 50;

export class ShareControls {
  readonly #options: SharePartitionLeaderOptions;
  readonly #state: LeaderState;
  /** The drains (seeks that skip all waiting jobs) that still wait for workers to release prefetched jobs. */
  readonly #drains = new Set<ShareSeek>();

  constructor(options: SharePartitionLeaderOptions, state: LeaderState) {
    this.#options = options;
    this.#state = state;
  }

  /**
   * Writes a checkpoint, and returns the event log offset from which the next leader would replay. See
   * `ShareStateStore.checkpoint`.
   */
  async checkpoint(eventLogId: TopicId, offset: number): Promise<number | Failure> {
    const state = this.#state;
    const failed = (await state.check()) ?? state.ended;
    return failed ?? (state.store.eventLogId === eventLogId ? state.store.checkpoint(offset) : RELOADING);
  }

  /**
   * Makes finished records available again with a fresh delivery count, either all of them or none. The state
   * is reloaded afterwards, but members keep their locks. See `findUndeliverable` and
   * `RecordWindow.checkRedelivery` for the errors.
   */
  async redeliver(offsets: readonly number[]): Promise<Failure | undefined> {
    const errors = await this.undeliverable(offsets);
    if (isFailure(errors)) return errors;
    const [error] = errors.values();
    return error ?? this.#state.store.redeliver(offsets);
  }

  /**
   * Ends the retry delays of these records, so that they can be delivered now. Resolves when that is
   * persisted.
   */
  async endDelays(offsets: readonly number[]): Promise<Failure | undefined> {
    const state = this.#state;
    const failed = await state.check();
    if (failed !== undefined) return failed;
    state.records!.endDelays(offsets);
    state.changed();
    return state.store.stored();
  }

  /** The records for which `redeliver` would fail. See `findUndeliverable`. */
  async undeliverable(offsets: readonly number[]): Promise<ReadonlyMap<number, Failure> | Failure> {
    const state = this.#state;
    const failed = await state.checkLoaded();
    if (failed !== undefined) return failed;
    const records = state.records!;
    state.applySettings();
    if (records.needsPriorities) await state.serialize(() => state.reader.lookAhead(records));
    return findUndeliverable(this.#options, state.groupSettings, offsets);
  }

  /**
   * Confirms that the dead letters of these records will not be written again. See
   * `PendingDeadLetters.confirmArchived`.
   */
  async confirmArchived(offsets: readonly number[]): Promise<ReadonlyMap<number, Failure> | Failure> {
    const failed = await this.#state.checkLoaded();
    return failed ?? this.#state.deadLetters!.confirmArchived(offsets);
  }

  /**
   * Resolves when all state changes so far and their job events are persisted. Returns immediately if the
   * state is still loading.
   */
  async stored(): Promise<Failure | undefined> {
    return this.#state.records === undefined ? undefined : this.#state.store.stored();
  }

  /**
   * Resolves when all state changes so far are in `__share_group_state`. Returns immediately if the state is
   * still loading.
   */
  async checkpointed(): Promise<Failure | undefined> {
    return this.#state.records === undefined ? undefined : this.#state.store.checkpointed();
  }

  /**
   * Moves the group to another offset. A drain also skips jobs that workers have prefetched but not started.
   * See `ShareStateStore.seek` for the errors.
   */
  async seek(seek: ShareSeek): Promise<Failure | undefined> {
    const state = this.#state;
    const failed = await state.check();
    // A skipped job gets an event only if it is known to be unfinished. With priorities, that is known only
    // after the records were inspected.
    if (failed === undefined && state.store.journal !== undefined && state.records!.needsPriorities)
      await this.observe(state.time.nowMs + this.#options.writeTimeoutMs);
    if (failed !== undefined) return failed;
    const isDrain =
      seek.keepsLocked &&
      seek.skipFrom === 0 &&
      seek.deadLetter !== true &&
      state.store.journal !== undefined;
    const unstored = await state.serialize(() => state.store.seek(seek)).finally(() => state.changed());
    return unstored ?? (isDrain ? this.#drainPrefetched(seek) : undefined);
  }

  /**
   * Lets running drains skip the records that workers have just released. Call this before those records can
   * be delivered again.
   */
  continueDrains(): void {
    for (const seek of this.#drains) this.#state.records!.skip(seek);
    if (this.#drains.size > 0) this.#state.changed();
  }

  /**
   * Drains the jobs that workers have prefetched but not started. Only a worker knows which jobs those are,
   * so the workers are asked to release them.
   */
  async #drainPrefetched(seek: ShareSeek): Promise<Failure | undefined> {
    const state = this.#state;
    const { id, notices } = this.#options;
    const endMs = state.time.nowMs + MAX_PREFETCHED_MS;
    this.#drains.add(seek);
    this.continueDrains();
    while (
      state.ended === undefined &&
      state.time.nowMs < endMs &&
      state.records!.window.hasUnstartedBefore(seek.offset)
    ) {
      // The recall is repeated, because it can reach a worker before a delivery that is still in flight.
      notices.recall(id.groupId);
      await state.sleeper.sleep(RECALL_INTERVAL_MS);
    }
    this.#drains.delete(seek);
    return state.store.stored();
  }

  /** Returns the delivery state of one record, without changing it. */
  async describe(offset: number): Promise<DescribedRecord | Failure> {
    const state = this.#state;
    const failed = await state.checkLoaded();
    if (failed !== undefined) return failed;
    const { deadlineMs, ...described } = state.records!.describe(offset);
    const pausedDeadLetters = state.deadLetters!.paused;
    const left = deadlineMs !== undefined && { remainingMs: Math.max(0, deadlineMs - state.time.nowMs) };
    return { ok: true, ...described, pausedDeadLetters, ...left };
  }

  /**
   * Returns the live state for counting and listing jobs. First, until the monotonic time `deadlineMs`, it
   * inspects the records whose state depends on their content.
   */
  async observe(deadlineMs: number): Promise<ObservedRecords | Failure> {
    const state = this.#state;
    const { clock } = this.#options;
    const failed = await state.check();
    if (failed !== undefined) return failed;
    const records = state.records!;
    state.applySettings();
    while (!records.isInspected && clock.monotonicMs() < deadlineMs && state.ended === undefined) {
      if (!(await state.serialize(() => state.inspect('inspectAgain')))) break;
      await state.sleeper.sleep(1);
    }
    const deadLetters = state.deadLetters!;
    // Wait briefly for dead letters that are being written. Their records would otherwise be counted twice:
    // here and in the dead-letter topic.
    for (let waits = 0; waits < 10 && records.status.dead > 0 && !deadLetters.paused; waits++) {
      await state.sleeper.sleep(10);
    }
    const hasPausedDeadLetters = deadLetters.paused !== undefined;
    return state.ended ?? { ok: true, records, settings: state.groupSettings, hasPausedDeadLetters };
  }

  /**
   * Returns the offsets of the unfinished records. Resolves only when the checkpoint marks all other records
   * as finished, so that the caller can safely delete them.
   */
  async unfinished(deadlineMs: number): Promise<OffsetSet | Failure> {
    const observed = await this.observe(deadlineMs);
    if (isFailure(observed)) return observed;
    const unfinished = observed.records.jobs.unfinished();
    return (await this.#state.store.checkpointed()) ?? unfinished;
  }

  async progress(): Promise<RecordProgress | Failure> {
    const state = this.#state;
    const failed = state.members.size > 0 ? state.ended : ((await state.check()) ?? state.ended);
    if (failed !== undefined) return failed;
    const records = state.records!;
    state.applySettings();
    if (records.needsPriorities) await state.serialize(() => state.reader.lookAhead(records));
    return records;
  }

  /**
   * Cancels the record at `offset`, and calls `store` to persist the cancellation. See
   * `RecordCancellations.cancel`.
   */
  async cancel(
    offset: number,
    store: StoreCancellation,
    keepsLocked = false,
  ): Promise<CancelOutcome | Failure> {
    const progress = await this.progress();
    return isFailure(progress) ? progress : this.#state.cancellations!.cancel(offset, store, keepsLocked);
  }

  /**
   * Dead-letters waiting records before `endOffset` to enforce a backlog limit (see
   * `SharePartition.overflow`). Returns their count, and the offset from which records could not be inspected
   * yet. The state must be loaded.
   */
  async overflow(endOffset: number): Promise<{ readonly count: number; readonly inspectFrom: number }> {
    const state = this.#state;
    const records = state.records!;
    state.applySettings();
    await state.serialize(() => state.reader.inspectTo(endOffset, records));
    const count = records.overflow(endOffset);
    state.changed();
    return { count, inspectFrom: records.window.inspectFrom ?? Infinity };
  }
}
