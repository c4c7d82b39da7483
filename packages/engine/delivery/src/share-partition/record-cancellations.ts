// Cancels records of a share partition, and tells the members that hold them.
//
// Contract: no member gets records during a cancellation, so its outcome holds even if this broker fails
// before the state of the group is stored.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { SharePartition } from '@tidemark/queue';
import type { CancelOutcome, SharePartitionLeaderOptions } from './share-leader-types.ts';
import type { ShareStateStore } from './share-state-store.ts';

export interface RecordCancellationsOptions extends Pick<SharePartitionLeaderOptions, 'id' | 'notices'> {
  readonly records: SharePartition;
  readonly store: Pick<ShareStateStore, 'stored' | 'withoutLateResults'>;
  /** Runs `work` exclusively, while no records are being read for a member. */
  readonly serialize: <T>(work: () => Promise<T>) => Promise<T>;
  readonly ended: () => Failure | undefined;
  readonly onChange: () => void;
}

/**
 * Persists a cancellation. After it succeeds, `SharePartitionLeaderOptions.cancelled` must include the
 * record, so that the next leader cancels it too.
 */
export type StoreCancellation = () => Promise<Failure | undefined>;

const PINNED = failure('CONCURRENT_TRANSACTIONS', 'a transaction is completing the job');

export class RecordCancellations {
  readonly #options: RecordCancellationsOptions;
  readonly #waiting: (() => Promise<CancelOutcome | Failure>)[] = [];
  #nextTurn: Promise<readonly (CancelOutcome | Failure)[]> | undefined;

  constructor(options: RecordCancellationsOptions) {
    this.#options = options;
  }

  /**
   * Cancels a record. An unlocked record is finished immediately. A locked record is finished when its lock
   * ends, or is only superseded if `keepsLocked` is set. Fails with the retriable CONCURRENT_TRANSACTIONS
   * while a transaction is completing the job.
   */
  async cancel(
    offset: number,
    storeIt: StoreCancellation,
    keepsLocked: boolean,
  ): Promise<CancelOutcome | Failure> {
    const { serialize, store } = this.#options;
    // Waiting cancellations run concurrently in one exclusive section, so that deliveries are not blocked for
    // one write after another.
    const at = this.#waiting.push(() => this.#cancel(offset, storeIt, keepsLocked)) - 1;
    this.#nextTurn ??= serialize(() => {
      this.#nextTurn = undefined;
      return Promise.all(this.#waiting.splice(0).map((each) => each()));
    });
    const outcome = (await this.#nextTurn)[at]!;
    return isFailure(outcome) ? outcome : ((await store.stored()) ?? outcome);
  }

  /**
   * Tells a member which of its locked records are cancelled, after running cancellation writes have ended.
   * An earlier notice would be unsafe:
   * 1. The member gets the notice and stops its handler early.
   * 2. This leader fails before the cancellation is persisted.
   * 3. The next leader accepts the half-done job as completed.
   */
  notify(member: string): void {
    const { records, serialize, ended, notices, id } = this.#options;
    if (records.cancelledLocks.isEmpty) return;
    void serialize(() => Promise.resolve(records.cancelledLocks.ofMember(member))).then((offsets) => {
      if (ended() === undefined)
        notices.send(id.groupId, member, { topicId: id.topicId, partition: id.partition, offsets });
    });
  }

  async #cancel(
    offset: number,
    storeIt: StoreCancellation,
    keepsLocked: boolean,
  ): Promise<CancelOutcome | Failure> {
    const { records, store, ended, onChange } = this.#options;
    const unknown = ended() ?? records.checkKnown(offset);
    if (unknown !== undefined || records.isFinished(offset)) return unknown ?? 'finished';
    const { state, member } = records.describe(offset);
    const isLocked = state === 'acquired';
    if (keepsLocked && records.supersede(offset)) return 'active';
    const refused = records.isPinned(offset) ? PINNED : records.window.checkCancellation();
    if (refused !== undefined) return refused;
    // Mark a locked record as cancelled before the write, so that a result that arrives during the write
    // cannot complete it.
    if (isLocked) records.cancel(offset, offset);
    const failed = await (isLocked ? storeIt() : store.withoutLateResults(offset, storeIt));
    if (failed !== undefined) return failed;
    records.cancel(offset, offset);
    onChange();
    if (isLocked) this.notify(member!);
    return 'cancelled';
  }
}
