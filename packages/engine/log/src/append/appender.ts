// The synchronous part of an append: checks producer sequences, assigns offsets in call order, writes the
// base offset and leader epoch into the caller's bytes, updates segments and indexes, and queues the bytes
// for the next write. Contract: an append either fails without any change or is queued. No per-record work
// and no copying.

import { failure, invariant, type Failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import {
  batchRecordCount,
  rewriteBatch,
  batchMaxTimestamp,
  isScheduledBatch,
  rewriteMaxTimestamp,
  rewriteTimestampToLogAppendTime,
  type BatchHeader,
} from '@tidemark/record';
import { MAX_BATCH_BYTES } from '../log-config.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { SEQUENCE_ACCEPTED, type ProducerBatch } from '../producer/producer-sequences.ts';
import { encodeProducerSnapshot } from '../producer/producer-snapshot.ts';
import { MAX_RELATIVE_OFFSET, newSegment, type Segment } from '../segment/segment.ts';
import { endTransaction } from '../producer/transaction-end.ts';
import type { AppendAdmission } from './admission.ts';
import { addToWriteGroup, type CommitQueue, type WriteGroup } from './commit-queue.ts';

/** The header fields of a validated batch that an append uses, and the position of the batch in the bytes. */
export type AppendBatch = Pick<
  BatchHeader,
  | 'baseOffset'
  | 'partitionLeaderEpoch'
  | 'lastOffsetDelta'
  | 'maxTimestamp'
  | 'producerId'
  | 'producerEpoch'
  | 'baseSequence'
  | 'isTransactional'
  | 'isControl'
  | 'sizeBytes'
> & { readonly at: number };

export interface AppendOptions {
  /**
   * The epoch that a leader writes into the batch headers. Ignored for a follower, whose batches already
   * contain their epochs.
   */
  readonly leaderEpoch: LeaderEpoch;
  /**
   * A leader assigns offsets. A follower keeps the offsets in the batches, which must not begin below the log
   * end. They can begin above it and have gaps between them, because compaction removes batches on the
   * leader. Only the first batch of a log that starts inside it (`truncateFullyAndStartAt`) can begin below
   * the log end.
   */
  readonly origin: 'leader' | 'follower';
  /**
   * True: the caller never changes the bytes again, so the tail cache can retain them. False: the caller must
   * not modify them before `written` settles, and the tail cache copies them.
   */
  readonly handOver?: boolean | undefined;
  /** True: the batches are not expected to be read soon, so the tail cache does not keep them. */
  readonly skipCache?: boolean | undefined;
  /**
   * True: `written` resolves only when the batches are in the page cache, where they survive a crash of the
   * process. For callers that acknowledge them then.
   */
  readonly skipBuffer?: boolean | undefined;
  /**
   * True: accept the append regardless of the pending bytes. For callers that have their own limits and
   * cannot handle a rejection.
   */
  readonly isUrgent?: boolean | undefined;
  /**
   * True: accept batches above `segment.bytes`. For records that the caller cannot split or reject any more.
   */
  readonly mayExceedSegment?: boolean | undefined;
}

export interface AppendInfo {
  readonly ok: true;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  /** The broker time assigned to all records with LogAppendTime; otherwise -1. */
  readonly logAppendTimeMs: number;
  /** True if an earlier append had the same sequences. The offsets are those of that append. */
  readonly duplicate: boolean;
  /**
   * Resolves when the batches can be read, and the caller may reuse its bytes. Rejects with
   * KAFKA_STORAGE_ERROR if it failed; nothing was appended then.
   */
  readonly written: Promise<void>;
}

export type AppendResult = AppendInfo | Failure;

const WRITTEN: Promise<void> = Promise.resolve();

export class Appender {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #queue: CommitQueue;
  readonly #admission: AppendAdmission;
  /** Called when there is something to write. */
  readonly #onQueued: () => void;

  constructor(
    context: LogContext,
    state: LogState,
    queue: CommitQueue,
    admission: AppendAdmission,
    onQueued: () => void,
  ) {
    this.#context = context;
    this.#state = state;
    this.#queue = queue;
    this.#admission = admission;
    this.#onQueued = onQueued;
  }

  append(bytes: Uint8Array, batches: readonly AppendBatch[], options: AppendOptions): AppendResult {
    const error =
      this.#admission.rejection(bytes.length, this.#queue.pendingBytes, options.isUrgent === true) ??
      this.#sizeFailure(batches, options);
    if (error !== undefined) return error;
    const first = batches[0];
    invariant(first !== undefined && first.at === 0, 'an append begins with a batch');
    if (options.origin === 'leader') {
      const { latest } = this.#state.epochs;
      if (latest !== undefined && options.leaderEpoch < latest.epoch) {
        const message = `Leader epoch ${options.leaderEpoch} is fenced: the log has epoch ${latest.epoch}.`;
        return failure('FENCED_LEADER_EPOCH', message);
      }
      const checked = this.#checkSequences(batches);
      if (checked !== undefined) return checked;
    } else {
      const gap = this.#checkOffsets(batches);
      if (gap !== undefined) return gap;
    }
    return this.#queueAppend(bytes, batches, options);
  }

  /**
   * Starts a new segment unless the active one is empty. Returns the write that creates its file.
   */
  roll(): Promise<void> | undefined {
    const { segments } = this.#state;
    if (segments.active.sizeBytes === 0) return undefined;
    const group = this.#queue.open(this.#state, 0);
    const next = this.#roll(group, segments.active, this.#state.nextOffset);
    group.runs.push({ segment: next, position: 0, parts: [] });
    this.#onQueued();
    return group.written.promise;
  }

  #queueAppend(bytes: Uint8Array, batches: readonly AppendBatch[], options: AppendOptions): AppendInfo {
    const state = this.#state;
    const nowMs = this.#context.clock.wallMs();
    const { config, segments, producers, epochs } = state;
    const isLeader = options.origin === 'leader';
    const stampTime = isLeader && config.messageTimestampType === 'LogAppendTime';
    const endBefore = state.nextOffset;
    const baseOffset = isLeader ? endBefore : batches[0]!.baseOffset;
    const group = this.#queue.open(state, bytes.length);
    if (options.skipBuffer === true) group.mayBuffer = false;
    let segment = segments.active;
    let partAt = 0;
    let partPosition = segment.sizeBytes;
    for (const batch of batches) {
      const batchBase = isLeader ? state.nextOffset : batch.baseOffset;
      const lastOffset = batchBase + batch.lastOffsetDelta;
      const maxTimestamp = stampTime ? nowMs : batch.maxTimestamp;
      const { sizeBytes } = batch;
      if (segment.shouldRoll({ sizeBytes, lastOffset, maxTimestamp }, config, nowMs)) {
        if (batch.at > partAt)
          addToWriteGroup(group, segment, partPosition, bytes.subarray(partAt, batch.at));
        // Name the segment after the previous log end, so that recovery can distinguish a torn segment from a
        // gap left by compaction.
        const isNear = lastOffset - state.nextOffset <= MAX_RELATIVE_OFFSET;
        segment = this.#roll(group, segment, isNear ? state.nextOffset : batchBase);
        partAt = batch.at;
        partPosition = 0;
      }
      if (isLeader) rewriteBatch(bytes, batch.at, batchBase as Offset, options.leaderEpoch);
      if (stampTime) rewriteTimestampToLogAppendTime(bytes, batch.at, nowMs);
      else if (isLeader && batchMaxTimestamp(bytes, batch.at) !== maxTimestamp) {
        rewriteMaxTimestamp(bytes, batch.at, maxTimestamp);
      }
      state.segments.writeTimes.add(batchBase, segment.writtenMs, nowMs);
      segment.touch(nowMs);
      const recordCount = batchRecordCount(bytes, batch.at);
      segment.account(lastOffset, maxTimestamp, sizeBytes, recordCount);
      const hasGap = batchBase > state.nextOffset || recordCount <= batch.lastOffsetDelta;
      if (hasGap && !isLeader) state.purges.copiedGap(lastOffset + 1);
      const epochStart = Math.max(batchBase, state.logStartOffset);
      epochs.assign(isLeader ? options.leaderEpoch : batch.partitionLeaderEpoch, epochStart);
      producers.advance(batchBase, lastOffset + 1);
      const isScheduled = isScheduledBatch(batch);
      if (isScheduled) producers.addScheduled(batchBase, lastOffset, maxTimestamp, state.writtenOffset);
      if (batch.isControl && !isScheduled) {
        const aborted = endTransaction(producers, bytes, batch.at, batchBase, state.writtenOffset);
        if (aborted !== undefined) segment.aborted.add(aborted);
      } else if (batch.producerId >= 0) producers.add(batch, batchBase, lastOffset, state.writtenOffset);
      state.nextOffset = lastOffset + 1;
    }
    addToWriteGroup(group, segment, partPosition, partAt === 0 ? bytes : bytes.subarray(partAt));
    const endOffset = state.nextOffset;
    const isOwned = options.handOver === true;
    // The append's offset range begins at the previous log end rather than at the first batch, so that the
    // tail cache stays contiguous even if the batches leave a gap.
    this.#queue.added(group, {
      bytes,
      baseOffset: endBefore,
      endOffset,
      isOwned,
      isCached: options.skipCache !== true,
    });
    this.#context.pendingBytes += bytes.length;
    this.#context.space.charge(bytes.length);
    this.#admission.admitted();
    this.#onQueued();
    return {
      ok: true,
      baseOffset: baseOffset as Offset,
      lastOffset: (endOffset - 1) as Offset,
      logAppendTimeMs: stampTime ? nowMs : -1,
      duplicate: false,
      written: group.written.promise,
    };
  }

  #roll(group: WriteGroup, segment: Segment, baseOffset: number): Segment {
    const { segments, nextOffset, producers } = this.#state;
    segment.finishTimeIndex();
    const next = newSegment(this.#state, baseOffset, this.#context.clock.wallMs());
    segments.push(next);
    group.snapshots.push({
      offset: nextOffset,
      bytes: encodeProducerSnapshot(producers.snapshot(nextOffset)),
    });
    return next;
  }

  #sizeFailure(batches: readonly AppendBatch[], options: AppendOptions): Failure | undefined {
    const limit =
      options.origin === 'leader' && options.mayExceedSegment !== true
        ? Math.min(this.#state.config.segmentBytes, MAX_BATCH_BYTES)
        : MAX_BATCH_BYTES;
    const large = batches.find(({ sizeBytes }) => sizeBytes > limit);
    if (large === undefined) return undefined;
    const message = `A batch of ${large.sizeBytes} bytes exceeds the maximum segment size of ${limit} bytes. Send smaller batches, or raise segment.bytes of the topic.`;
    return failure('RECORD_LIST_TOO_LARGE', message);
  }

  /**
   * Checks a follower's batches: they must begin at or above the log end, with increasing offsets and
   * non-decreasing epochs.
   */
  #checkOffsets(batches: readonly AppendBatch[]): Failure | undefined {
    let expected = this.#state.nextOffset;
    let epoch = this.#state.epochs.latest?.epoch ?? -1;
    for (const [at, batch] of batches.entries()) {
      if (batch.baseOffset < expected && !(at === 0 && this.#beginsInside(batch))) {
        const message = `The batch at offset ${batch.baseOffset} starts below the log end offset ${expected}.`;
        return failure('OFFSET_OUT_OF_RANGE', message);
      }
      if (batch.partitionLeaderEpoch < epoch) {
        const message = `A batch with leader epoch ${batch.partitionLeaderEpoch} follows one with epoch ${epoch}.`;
        return failure('FENCED_LEADER_EPOCH', message);
      }
      epoch = batch.partitionLeaderEpoch;
      expected = batch.baseOffset + batch.lastOffsetDelta + 1;
    }
    return undefined;
  }

  /** Whether the log is empty, starts inside this batch, and has a segment that can contain it. */
  #beginsInside({ baseOffset, lastOffsetDelta }: AppendBatch): boolean {
    const { segments, logStartOffset, nextOffset } = this.#state;
    const { active } = segments;
    const isEmpty = nextOffset === logStartOffset && segments.count === 1 && active.sizeBytes === 0;
    return isEmpty && baseOffset >= active.baseOffset && baseOffset + lastOffsetDelta >= logStartOffset;
  }

  /**
   * Returns undefined if the append can proceed. All batches are checked before any change, each as if the
   * previous ones were appended. Duplicates are acknowledged only if all batches are duplicates: otherwise
   * the producer could mistake the response for that of a new batch. Control batches without a producer do
   * not count, because the leader has added them.
   */
  #checkSequences(batches: readonly AppendBatch[]): AppendResult | undefined {
    const { producers, nextOffset } = this.#state;
    const duplicates: ProducerBatch[] = [];
    let offset = nextOffset;
    let error: Failure | undefined;
    for (const batch of batches) {
      // Transaction markers have no sequence to check. The caller validates them with `checkMarker` and
      // appends them on their own.
      const checked =
        batch.isControl && !isScheduledBatch(batch) ? SEQUENCE_ACCEPTED : producers.check(batch);
      if (!checked.ok) {
        error = checked;
        break;
      }
      if (checked.duplicateOf !== undefined) {
        duplicates.push(checked.duplicateOf);
        continue;
      }
      const lastOffset = offset + batch.lastOffsetDelta;
      if (batches.length > 1 && batch.producerId >= 0) {
        // Add the batch to the producer state temporarily, so that the next batch is checked against it. The
        // `rollback` after the loop reverts this. Passing 0 as `writtenOffset` keeps `add` from evicting the
        // producer's older batches.
        producers.add(batch, offset, lastOffset, 0);
      }
      offset = lastOffset + 1;
    }
    if (batches.length > 1) producers.rollback(nextOffset);
    if (error !== undefined) return error;
    if (duplicates.length === 0) return undefined;
    const countable = batches.filter(({ isControl, producerId }) => !isControl || producerId >= 0);
    if (duplicates.length === countable.length) return this.#duplicateOf(duplicates);
    const message = `${duplicates.length} of ${batches.length} batches are already in the log. Send duplicates in a separate request.`;
    return failure('INVALID_RECORD', message);
  }

  #duplicateOf(known: readonly ProducerBatch[]): AppendInfo {
    const { config, writtenOffset } = this.#state;
    const lastOffset = Math.max(...known.map((batch) => batch.lastOffset));
    return {
      ok: true,
      baseOffset: known[0]!.baseOffset as Offset,
      lastOffset: lastOffset as Offset,
      logAppendTimeMs: config.messageTimestampType === 'LogAppendTime' ? known[0]!.timestamp : -1,
      duplicate: true,
      written: lastOffset < writtenOffset ? WRITTEN : (this.#queue.writtenPromise(lastOffset) ?? WRITTEN),
    };
  }
}
