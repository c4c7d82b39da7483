// A worker gets a new member ID for each stream. When it resumes on a new stream, this class moves its locks
// to the new member ID, and fences its earlier member IDs.
//
// Contract: a transfer is idempotent. The fence is only in memory, but the moved locks are persisted, so an
// earlier member cannot renew or release them at the next leader either.

import {
  failure,
  isFailure,
  isLaterStream,
  parseStreamMember,
  RecentMap,
  type Failure,
  type StreamMember,
} from '@tidemark/core';
import type { Acknowledgement } from '@tidemark/queue';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords } from '../scan/scan-records.ts';
import type { ActiveSlots } from './active-slots.ts';
import { JobPolicyReader } from './job-policies.ts';
import type { LeaderState } from './leader-state.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';

/** A delivered record that the resuming worker still holds and wants to keep locked. */
export interface KeptRecord {
  readonly offset: number;
  readonly deliveryCount: number;
  readonly recordEpoch: number;
}

export interface TransferredLocks {
  readonly keptOffsets: number[];
  readonly cancelledOffsets: number[];
}

export interface LockTransfersOptions extends SharePartitionLeaderOptions {
  readonly state: LeaderState;
  readonly activeSlots: ActiveSlots;
  /** Releases the remaining records of a member, without counting their deliveries as attempts. */
  readonly closeMember: (member: string) => void;
}

const FENCED = failure('FENCED_INSTANCE_ID', 'a later stream has resumed this worker');
const NO_WORKER = failure('INVALID_REQUEST', 'only the member of a worker can take over locks');
const NOT_READY = failure('LEADER_NOT_AVAILABLE', 'the new leader is not ready: try again');
/**
 * How long a fence is remembered. A replaced member stops when it learns of the fence, so the fence only has
 * to outlast that member's delayed requests.
 */
const FENCE_MS = 120_000;
const MAX_FENCES = 2_000;

export class LockTransfers {
  readonly #options: LockTransfersOptions;
  /**
   * Map from the ID of each recently resumed worker to its current member ID. The worker's older member IDs
   * are fenced.
   */
  readonly #current: RecentMap<string, { readonly member: string; readonly sinceMs: number }>;

  constructor(options: LockTransfersOptions) {
    this.#options = options;
    this.#current = new RecentMap(
      MAX_FENCES,
      ({ sinceMs }) => options.clock.monotonicMs() - sinceMs > FENCE_MS,
    );
  }

  /** Returns FENCED_INSTANCE_ID if another member has taken over from this one. */
  check(member: string): Failure | undefined {
    const worker = this.#current.size === 0 ? undefined : parseStreamMember(member);
    const current = worker && this.#current.get(worker.ownerId)?.member;
    if (current === undefined || current === member) return undefined;
    return parseStreamMember(current)!.streamNumber >= worker!.streamNumber ? FENCED : undefined;
  }

  /**
   * Moves the locks of the listed records to `member`, and releases the other records of the worker's earlier
   * members. Resolves when that is persisted.
   */
  async transfer(member: string, listed: readonly KeptRecord[]): Promise<TransferredLocks | Failure> {
    const { state } = this.#options;
    const worker = parseStreamMember(member);
    if (worker === undefined) return NO_WORKER;
    const kept = (await state.check()) ?? (await this.#verify(listed));
    if (isFailure(kept)) return kept;
    // `serialize` ensures that no read for an earlier member and no cancellation write is in progress during
    // the move.
    const moved = await state.serialize(() =>
      Promise.resolve(state.ended ?? this.#move(worker, member, kept)),
    );
    return isFailure(moved) ? moved : ((await state.store.stored()) ?? moved);
  }

  /**
   * Returns the listed records that are unfinished and are still the records that the worker received. Leader
   * epochs are compared because a restore can lose the end of the log, after which other jobs reuse the
   * offsets. The same scan loads the per-job options that a new leader needs to renew the locks.
   */
  async #verify(listed: readonly KeptRecord[]): Promise<readonly KeptRecord[] | Failure> {
    const { state } = this.#options;
    const records = state.records!;
    const open = listed.filter(
      ({ offset }) =>
        offset >= records.startOffset &&
        offset < records.endOffset &&
        (!records.isFinished(offset) || records.cancelledLocks.has(offset)),
    );
    if (open.length === 0) return open;
    const wanted = new Set(open.map(({ offset }) => offset).sort((one, other) => one - other));
    const offsets = [...wanted];
    const epochs = new Map<number, number>();
    const policies = new JobPolicyReader();
    const scanned = await scanRecords(this.#options, rangeOfOffsets(ALL_RECORDS, offsets), {}, (read) => {
      for (const job of read.jobs()) {
        if (!wanted.has(job.offset)) continue;
        epochs.set(job.offset, job.leaderEpoch);
        policies.add(job);
      }
      return 'continue';
    });
    if (isFailure(scanned)) return scanned;
    if (scanned.nextOffset <= offsets.at(-1)!) return NOT_READY;
    if (records.unknownPolicies(open.map(toRenewal)).length > 0)
      records.policiesFound(offsets, policies.take(), state.time);
    return open.filter(({ offset, recordEpoch }) => epochs.get(offset) === recordEpoch);
  }

  #move(worker: StreamMember, member: string, kept: readonly KeptRecord[]): TransferredLocks | Failure {
    const { state, activeSlots, closeMember, notices, id } = this.#options;
    const { time } = state;
    const records = state.records!;
    const others = this.#otherMembers(worker, member);
    // Reject a stale stream:
    // 1. The worker opens stream 1, whose transfer request is delayed.
    // 2. The worker gives up, resumes with stream 2, and gets more jobs.
    // 3. The request of stream 1 arrives here.
    //
    // The delayed request does not list the new jobs, so applying it would release them while they run.
    if (others.some((other) => isLaterStream(other, member))) return FENCED;
    this.#current.set(worker.ownerId, { member, sinceMs: time.nowMs });
    state.usedAtMs = time.nowMs;
    state.applySettings();
    for (const { offset, deliveryCount } of kept) records.transfer(others, member, offset, deliveryCount);
    for (const other of others) {
      closeMember(other);
      notices.fence(id.groupId, other);
    }
    const keptOffsets = kept.flatMap((record) => {
      // Renew the lock. Like any late renewal, this also recovers an expired lock, unless another member has
      // taken the record.
      records.acknowledge(member, [toRenewal(record)], time, activeSlots.freeCount);
      const held = records.describe(record.offset);
      return held.member === member && held.deliveryCount === record.deliveryCount ? [record.offset] : [];
    });
    state.changed();
    return {
      keptOffsets,
      cancelledOffsets: keptOffsets.filter((offset) => records.cancelledLocks.has(offset)),
    };
  }

  /** Returns the worker's other members that hold locks, fetch here, or have resumed here. */
  #otherMembers({ ownerId }: StreamMember, member: string): readonly string[] {
    const { records, members } = this.#options.state;
    const isOther = (each: string): boolean =>
      each !== member && parseStreamMember(each)?.ownerId === ownerId;
    const known = [...members, this.#current.get(ownerId)?.member ?? member].filter(isOther);
    return [...new Set([...known, ...records!.lockHolders(isOther)])];
  }
}

const toRenewal = ({ offset, deliveryCount }: KeptRecord): Acknowledgement => ({
  firstOffset: offset,
  lastOffset: offset,
  types: ['renew'],
  deliveryCount,
});
