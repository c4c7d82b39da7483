// What operators and other parts of the broker do with the records of a share partition. None of it needs a member.
//
// Contract: every call settles, and waits until the state is loaded.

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
  /** The drains that wait for workers to release jobs. */
  readonly #drains = new Set<ShareSeek>();

  constructor(options: SharePartitionLeaderOptions, state: LeaderState) {
    this.#options = options;
    this.#state = state;
  }

  /** See `ShareStateStore.checkpoint`. */
  async checkpoint(eventLogId: TopicId, offset: number): Promise<number | Failure> {
    const state = this.#state;
    const failed = (await state.check()) ?? state.ended;
    return failed ?? (state.store.eventLogId === eventLogId ? state.store.checkpoint(offset) : RELOADING);
  }

  /**
   * Delivers finished records again, with the first attempt, or none of them. See `findUndeliverable` and `RecordWindow.checkRedelivery` for the
   * errors. The state is loaded again afterwards. Members keep their records.
   */
  async redeliver(offsets: readonly number[]): Promise<Failure | undefined> {
    const errors = await this.undeliverable(offsets);
    if (isFailure(errors)) return errors;
    const [error] = errors.values();
    return error ?? this.#state.store.redeliver(offsets);
  }

  /** Resolves when it is stored that these records do not wait for their next delivery any more. */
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

  /** See `PendingDeadLetters.confirmArchived`. */
  async confirmArchived(offsets: readonly number[]): Promise<ReadonlyMap<number, Failure> | Failure> {
    const failed = await this.#state.checkLoaded();
    return failed ?? this.#state.deadLetters!.confirmArchived(offsets);
  }

  /** Resolves when the changes so far are stored, and so are their events. */
  async stored(): Promise<Failure | undefined> {
    return this.#state.records === undefined ? undefined : this.#state.store.stored();
  }

  /** See `ShareStateStore.checkpointed`. It does not wait for a state that is still being loaded. */
  async checkpointed(): Promise<Failure | undefined> {
    return this.#state.records === undefined ? undefined : this.#state.store.checkpointed();
  }

  /** See `ShareStateStore.seek`. */
  async seek(seek: ShareSeek): Promise<Failure | undefined> {
    const state = this.#state;
    const failed = await state.check();
    // Only jobs that are known to be unfinished get an event.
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

  /** Call this when records were released, before they can be delivered again. */
  continueDrains(): void {
    for (const seek of this.#drains) this.#state.records!.skip(seek);
    if (this.#drains.size > 0) this.#state.changed();
  }

  /** Only a worker knows which of its jobs still wait for a slot, so it is asked to release those. */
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
      // The notice is repeated, because it can overtake a delivery.
      notices.recall(id.groupId);
      await state.sleeper.sleep(RECALL_INTERVAL_MS);
    }
    this.#drains.delete(seek);
    return state.store.stored();
  }

  /** Does not change the state of the record. */
  async describe(offset: number): Promise<DescribedRecord | Failure> {
    const state = this.#state;
    const failed = await state.checkLoaded();
    if (failed !== undefined) return failed;
    const { deadlineMs, ...described } = state.records!.describe(offset);
    const pausedDeadLetters = state.deadLetters!.paused;
    const left = deadlineMs !== undefined && { remainingMs: Math.max(0, deadlineMs - state.time.nowMs) };
    return { ok: true, ...described, pausedDeadLetters, ...left };
  }

  /** Until `deadlineMs`, it inspects the records whose state is not certain without that. */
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
    // A record whose dead letter is just being written would be counted here and in the dead-letter topic.
    for (let waits = 0; waits < 10 && records.status.dead > 0 && !deadLetters.paused; waits++) {
      await state.sleeper.sleep(10);
    }
    const hasPausedDeadLetters = deadLetters.paused !== undefined;
    return state.ended ?? { ok: true, records, settings: state.groupSettings, hasPausedDeadLetters };
  }

  /** See `JobStates.unfinished`. Resolves when the checkpoint has all other records as finished. */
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

  /** See `RecordCancellations.cancel`. */
  async cancel(
    offset: number,
    store: StoreCancellation,
    keepsLocked = false,
  ): Promise<CancelOutcome | Failure> {
    const progress = await this.progress();
    return isFailure(progress) ? progress : this.#state.cancellations!.cancel(offset, store, keepsLocked);
  }

  /** See `SharePartition.overflow`. Records from `inspectFrom` on could not be read yet. The state must be loaded. */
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
