// The follower state machine of one partition during one leader epoch: determines the fetch position, handles
// the leader's responses and tracks the high watermark. Every epoch gets a new instance even if the leader
// stays the same (KAFKA-7164), so that the position is validated again.
//
// Contract: every input returns the next step. The steps that take time (truncate, truncateFully,
// startInside, copyAgain) end with `truncated`, and nothing is fetched or appended before. The high watermark
// never exceeds the durably replicated records. It only decreases if records below it are truncated, which
// the step indicates.

import { invariant, type ErrorName, type Failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import type {
  FullResyncRequired,
  DivergingEpoch,
  FetchPosition,
  FetchOutOfRange,
  FetchRejected,
} from './fetch-decision.ts';
import type { FollowerLog } from './partition-view.ts';
import { truncationPoint } from './truncation-point.ts';

/** The leader's offsets, included in every response after it has accepted the position. */
export interface LeaderProgress {
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
}

export interface FetchedBatches extends LeaderProgress {
  readonly type: 'batches';
  /** The offset at which the leader started to read. */
  readonly baseOffset: Offset;
  /**
   * Base offset of the first batch. It is above `baseOffset` if the leader's log has a gap there, and below
   * `baseOffset` if the leader's log starts inside that batch.
   */
  readonly firstBatchOffset: Offset;
  /** Leader epoch of the last batch. */
  readonly lastEpoch: LeaderEpoch;
  /** False if a length, count or CRC is invalid. Nothing is appended then. */
  readonly isIntact: boolean;
}

export type FollowerFetchResponse =
  | FetchedBatches
  | ({ readonly type: 'progress' } & LeaderProgress)
  | FullResyncRequired
  | DivergingEpoch
  | FetchOutOfRange
  | FetchRejected;

/** A fetch position with a unique identity within this process. */
export interface RequestedPosition extends FetchPosition {
  readonly leaderEpoch: LeaderEpoch;
  /** Identifies, together with the epoch, the request that a response belongs to. */
  readonly attempt: number;
}

export type FollowerStep =
  /** Ask the leader to continue from this position. Replaces the previous request. */
  | { readonly type: 'fetch'; readonly position: RequestedPosition }
  /** Append the batches unchanged. If the log rejects them, call `appendFailed`. */
  | { readonly type: 'append' }
  /** Nothing to do. */
  | { readonly type: 'none' }
  /**
   * Call `resume` at this monotonic time, not earlier. Infinity: wait for metadata with a new epoch, or until
   * this broker is removed.
   */
  | { readonly type: 'wait'; readonly untilMs: number; readonly failure: Failure | undefined }
  /**
   * Remove everything at and above `to`, and the epochs that begin there even if there are no records. Then
   * call `truncated`.
   */
  | { readonly type: 'truncate'; readonly to: Offset; readonly losesCommitted: boolean }
  /**
   * Remove everything and restart the log at `to`, with the leader's state of producers. Then call
   * `truncated`.
   */
  | {
      readonly type: 'truncateFully';
      readonly to: Offset;
      readonly losesCommitted: boolean;
      readonly producers?: Uint8Array | undefined;
    }
  /**
   * Remove everything and restart the log at offset 0. Then call `truncated`. The reason is one of:
   * - `purged`: compaction on the leader has removed tombstones or transaction markers that this log may
   *   lack.
   * - `diverged`: the logs diverge inside the compacted part of this log, as after an unclean election.
   *   Compaction may have removed older records in favor of records that the leader lacks.
   */
  | { readonly type: 'copyAgain'; readonly reason: 'purged' | 'diverged' }
  /**
   * The log is empty, but cannot take the received batches as it is: either its start offset lies inside the
   * first batch, as on the leader, or it still tracks an open transaction. The caller must:
   * 1. Reset the log so that it can begin with that batch and keeps its start offset.
   * 2. Call `truncated`.
   * 3. Append the batches, regardless of the step that `truncated` returned.
   * 4. Call `requestAgain`.
   */
  | { readonly type: 'startInside'; readonly firstBatchOffset: Offset };

export interface PartitionFollowerOptions {
  readonly leaderEpoch: LeaderEpoch;
  /** High watermark known before this epoch. */
  readonly highWatermark: Offset;
  /** `replica.fetch.backoff.ms`. */
  readonly backoffMs: number;
}

type State =
  | { readonly type: 'idle' }
  | { readonly type: 'fetching'; readonly attempt: number }
  | { readonly type: 'truncating'; readonly to: Offset }
  | { readonly type: 'waiting'; readonly untilMs: number };

const NOTHING: FollowerStep = { type: 'none' };
const APPEND: FollowerStep = { type: 'append' };
const IDLE: State = { type: 'idle' };

/**
 * Errors after which the follower does not retry, because the leader would give the same response until new
 * metadata arrives.
 */
const RESOLVED_BY_METADATA: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_LEADER_EPOCH',
  'STALE_BROKER_EPOCH',
]);

export class PartitionFollower {
  readonly leaderEpoch: LeaderEpoch;
  readonly #backoffMs: number;
  #state: State = IDLE;
  #highWatermark: Offset;
  #leader: LeaderProgress | undefined;
  #attempts = 0;

  constructor({ leaderEpoch, highWatermark, backoffMs }: PartitionFollowerOptions) {
    this.leaderEpoch = leaderEpoch;
    this.#highWatermark = highWatermark;
    this.#backoffMs = backoffMs;
  }

  /**
   * Records below this offset are committed. It never exceeds the records that this replica has durably
   * replicated.
   */
  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  get state(): State['type'] {
    return this.#state.type;
  }

  /** Returns the first step. No truncation of an earlier epoch may be in progress. */
  begin(log: FollowerLog): FollowerStep {
    invariant(this.#state.type === 'idle', 'a follower begins once', { state: this.#state.type });
    // If this replica was the leader of an epoch without appending anything, its log knows an epoch that no
    // batch has. Batches from the new leader could have an older epoch, so remove the empty epoch first, by
    // truncating at the log end (rule 2).
    const { nextOffset, latestEpoch } = log;
    if (latestEpoch === undefined || latestEpoch === lastEpochOf(log)) return this.#fetchStep(log);
    return this.#truncate(nextOffset);
  }

  /** Called when the request was lost, e.g. with the session. Repeats it unless the follower must wait. */
  requestAgain(log: FollowerLog): FollowerStep {
    return this.#state.type === 'fetching' || this.#state.type === 'idle' ? this.#fetchStep(log) : NOTHING;
  }

  /** Called at the time given by a `wait` step. */
  resume(log: FollowerLog, nowMs: number): FollowerStep {
    const isDue = this.#state.type === 'waiting' && nowMs >= this.#state.untilMs;
    return isDue ? this.#fetchStep(log) : NOTHING;
  }

  /**
   * Handles the leader's response to `requested`. Responses to earlier requests are ignored: the log has
   * changed since, and truncating it based on an old response would lose records.
   */
  onResponse(
    requested: RequestedPosition,
    response: FollowerFetchResponse,
    log: FollowerLog,
    nowMs: number,
  ): FollowerStep {
    if (this.#state.type !== 'fetching' || this.#state.attempt !== requested.attempt) return NOTHING;
    if (requested.leaderEpoch !== this.leaderEpoch) return NOTHING;
    switch (response.type) {
      case 'batches':
        return this.#batches(response, log, nowMs);
      case 'progress':
        this.#leader = response;
        return NOTHING;
      case 'diverging':
        return this.#diverged(truncationPoint(log, response), log);
      case 'copyAgain':
        return this.#copyAgain('purged');
      case 'outOfRange':
        return this.#outOfRange(response, log, nowMs);
      case 'rejected':
        return this.#onRejected(response.failure, nowMs);
    }
  }

  /**
   * Called when the log rejected the batches, because the disk is full or they do not follow the log end.
   * They will be requested again.
   */
  appendFailed(nowMs: number): FollowerStep {
    return this.#wait(nowMs, undefined);
  }

  /**
   * Called when this replica has durably replicated everything below `acknowledgeableEnd`, and after
   * responses. Returns whether the high watermark advanced.
   */
  advance(acknowledgeableEnd: Offset): boolean {
    if (this.#leader === undefined || this.#state.type === 'truncating') return false;
    const end = Math.min(this.#leader.highWatermark, acknowledgeableEnd) as Offset;
    if (end <= this.#highWatermark) return false;
    this.#highWatermark = end;
    return true;
  }

  /**
   * The offset below which records can be deleted because the leader has deleted them, limited to committed
   * records. Undefined if there are none.
   */
  deletableBefore(log: FollowerLog): Offset | undefined {
    if (this.#leader === undefined || this.#state.type === 'truncating') return undefined;
    const offset = Math.min(this.#leader.logStartOffset, this.#highWatermark) as Offset;
    return offset > log.logStartOffset ? offset : undefined;
  }

  /**
   * Called when a truncation or restart of the log is durable. The log removes whole batches, so it may end
   * below the requested offset.
   */
  truncated(log: FollowerLog): FollowerStep {
    if (this.#state.type !== 'truncating') return NOTHING;
    const { logStartOffset, nextOffset } = log;
    invariant(logStartOffset <= nextOffset, 'a log does not end before its start', {
      logStartOffset,
      nextOffset,
    });
    // The log may now start at the leader's log start offset. A leader deletes only committed records, so the
    // high watermark is at least that offset.
    if (logStartOffset > this.#highWatermark) this.#highWatermark = logStartOffset;
    if (nextOffset < this.#highWatermark) this.#highWatermark = nextOffset;
    return this.#fetchStep(log);
  }

  #batches(
    { baseOffset, firstBatchOffset, lastEpoch, isIntact, highWatermark, logStartOffset }: FetchedBatches,
    log: FollowerLog,
    nowMs: number,
  ): FollowerStep {
    const { nextOffset } = log;
    // Ignore a duplicate of batches that the log already contains. The leader sends the next batches without
    // a new request.
    if (baseOffset < nextOffset) return NOTHING;
    if (!isIntact || baseOffset > nextOffset || lastEpoch > this.leaderEpoch)
      return this.#wait(nowMs, undefined);
    // DeleteRecords can move the start of the leader's log into a batch. A log that is not empty always ends
    // at a batch boundary.
    const isInside = firstBatchOffset < nextOffset;
    // DeleteRecords can also empty a log while a transaction is open. The leader assumes that a follower with
    // an empty log needs no earlier transaction's marker, and compaction may have removed the marker. So the
    // log is reset in this case, too.
    const mayLackMarker = log.oldestTransaction !== undefined;
    if (log.logStartOffset === nextOffset && (isInside || mayLackMarker)) {
      this.#state = { type: 'truncating', to: nextOffset };
      this.#leader = undefined;
      return { type: 'startInside', firstBatchOffset: isInside ? firstBatchOffset : nextOffset };
    }
    this.#leader = { highWatermark, logStartOffset };
    return APPEND;
  }

  #outOfRange(
    { logStartOffset, logEndOffset, producers }: FetchOutOfRange,
    log: FollowerLog,
    nowMs: number,
  ): FollowerStep {
    const { nextOffset } = log;
    // Either the leader has deleted everything up to the end of this log, or this log is empty and starts
    // above the leader's end, at the start offset of another leader.
    const isBehind = nextOffset <= logStartOffset;
    const isBeyond = nextOffset > logEndOffset && log.logStartOffset === nextOffset;
    if (!isBehind && !isBeyond) return this.#wait(nowMs, undefined);
    const losesCommitted = this.#highWatermark > logEndOffset;
    this.#begins(logStartOffset);
    return { type: 'truncateFully', to: logStartOffset, losesCommitted, producers };
  }

  #onRejected(why: Failure, nowMs: number): FollowerStep {
    if (!RESOLVED_BY_METADATA.has(why.error)) return this.#wait(nowMs, why);
    this.#state = { type: 'waiting', untilMs: Infinity };
    return { type: 'wait', untilMs: Infinity, failure: why };
  }

  #wait(nowMs: number, why: Failure | undefined): FollowerStep {
    // During a truncation, no retry is scheduled, because `truncated` returns the next fetch request.
    if (this.#state.type === 'truncating') return NOTHING;
    const untilMs = nowMs + this.#backoffMs;
    this.#state = { type: 'waiting', untilMs };
    return { type: 'wait', untilMs, failure: why };
  }

  #diverged(to: Offset, { logStartOffset, firstDirtyOffset }: FollowerLog): FollowerStep {
    return logStartOffset < to && to < firstDirtyOffset ? this.#copyAgain('diverged') : this.#truncate(to);
  }

  #copyAgain(reason: 'purged' | 'diverged'): FollowerStep {
    this.#begins(0 as Offset);
    return { type: 'copyAgain', reason };
  }

  #truncate(to: Offset): FollowerStep {
    // The leader can lack committed records only after an unclean election.
    const losesCommitted = to < this.#highWatermark;
    this.#begins(to);
    return { type: 'truncate', to, losesCommitted };
  }

  /**
   * Enters the `truncating` state. The high watermark is lowered before the log is truncated, because a
   * checkpoint may persist it while the truncation is in progress.
   */
  #begins(to: Offset): void {
    invariant(this.#state.type !== 'truncating', 'one truncation runs at a time', { to });
    this.#state = { type: 'truncating', to };
    this.#leader = undefined;
    if (to < this.#highWatermark) this.#highWatermark = to;
  }

  #fetchStep(log: FollowerLog): FollowerStep {
    const highWatermark = this.#highWatermark;
    invariant(highWatermark <= log.nextOffset, 'a follower has all records below its high watermark', {
      highWatermark,
      nextOffset: log.nextOffset,
    });
    const attempt = ++this.#attempts;
    const { leaderEpoch } = this;
    const position = {
      fetchOffset: log.nextOffset,
      lastFetchedEpoch: lastEpochOf(log),
      leaderEpoch,
      attempt,
    };
    this.#state = { type: 'fetching', attempt };
    return { type: 'fetch', position };
  }
}

/** The epoch of the last batch in the log, ignoring later epochs without records; -1 if the log is empty. */
function lastEpochOf(log: FollowerLog): LeaderEpoch | -1 {
  if (log.nextOffset === log.logStartOffset) return -1;
  return log.epochAt((log.nextOffset - 1) as Offset) ?? -1;
}
