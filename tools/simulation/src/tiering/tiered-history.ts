// What is known about one partition of the tiering workload. Acknowledgements, fetches and committed objects
// must agree on the batch at each offset, and records may be missing only if something was allowed to remove
// them.

import type { AbortedTransaction } from '@tidemark/log';
import { batchLastOffset, crc32c, readBatchHeader } from '@tidemark/record';
import { fetchedBatches, type Partition } from '@tidemark/replica';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import { type TieredTopicOptions, TOTAL_RETENTION, UNCLEAN_TOPIC } from './tiering-options.ts';

/** Consecutive batches, which were requested from `offset` on. */
export interface ObservedBatches {
  readonly offset: number;
  readonly parts: readonly Uint8Array[];
  /** Undefined for `read_uncommitted`. */
  readonly aborted: readonly AbortedTransaction[] | undefined;
}

/** Each producer ID has one transaction. */
export const isAborting = (producerId: number): boolean => producerId % 2 === 1;

/** The leader sets the offset and the epoch before this position. */
const UNCHANGED_FROM = 16;
/** A batch with one record. */
const MAX_BYTES_PER_OFFSET = 80;

export class TieredHistory {
  readonly #report: ReportViolation;
  readonly #retention: TieredTopicOptions['retention'];
  readonly #isUnclean: boolean;
  /** By base offset. */
  readonly #batches = new Map<number, { readonly checksum: number; readonly timestampMs: number }>();
  /** The highest committed end of each prefix that the topic has had. */
  readonly #remoteEnds = new Map<string, number>();
  /** By leader epoch and prefix. */
  readonly #leaderStarts = new Map<string, number>();
  #deletingBefore = 0;
  #deleted = { before: 0, leaderEpoch: 0 };
  #logEnd = 0;
  /** Records below it may have been older than `retention.ms` for some node. */
  #agedEnd = 0;
  /** In the newest image. */
  prefix: string | undefined;

  constructor(report: ReportViolation, { name, retention }: TieredTopicOptions) {
    this.#report = report;
    this.#retention = retention;
    this.#isUnclean = name === UNCLEAN_TOPIC;
  }

  acknowledged(baseOffset: number, batch: Uint8Array): void {
    if (!this.#isUnclean) this.#compare('an acknowledgement', baseOffset, batch);
  }

  deleting(before: number): void {
    this.#deletingBefore = Math.max(this.#deletingBefore, before);
  }

  deleted(before: number, leaderEpoch: number): void {
    if (before > this.#deleted.before) this.#deleted = { before, leaderEpoch };
  }

  aged(endOffset: number): void {
    this.#agedEnd = Math.max(this.#agedEnd, endOffset);
  }

  committed(prefix: string, endOffset: number): void {
    this.#remoteEnds.set(prefix, Math.max(endOffset, this.#remoteEnds.get(prefix) ?? 0));
  }

  /** `remoteEnd` is that of the replica at the time of the request. */
  observed(source: string, { offset, parts, aborted }: ObservedBatches, remoteEnd = Infinity): void {
    let next = offset;
    for (const batch of fetchedBatches({ parts })) {
      if (this.#isUnclean && next >= remoteEnd) return;
      const { baseOffset } = readBatchHeader(batch);
      if (baseOffset > Math.max(next, this.#removableEnd))
        this.#report('poll-skip', `${source} skips from offset ${next} to ${baseOffset}`);
      if (batchLastOffset(batch) < next)
        this.#report('duplicate', `${source} has offset ${baseOffset} instead of ${next}`);
      this.#compare(source, baseOffset, batch);
      if (aborted !== undefined) this.#checkOutcome(source, batch, aborted);
      next = batchLastOffset(batch) + 1;
    }
  }

  /** A lookup by time has returned `offset`. `startOffset` is that of the log at the time of the request. */
  lookedUp(timestampMs: number, offset: number, startOffset: number): void {
    const what = `the lookup of time ${timestampMs} returns offset ${offset}`;
    if (offset < startOffset) this.#report('removed-record-kept', `${what}, below the start ${startOffset}`);
    for (let earlier = this.#removableEnd; earlier < offset && !this.#isUnclean; earlier++) {
      if ((this.#batches.get(earlier)?.timestampMs ?? -1) >= timestampMs)
        this.#report('poll-skip', `${what} instead of ${earlier}`);
    }
  }

  /** `prefix` is that in the image of the replica. */
  checkReplica(node: number, replica: Partition, prefix: string | undefined): void {
    const { localLog, log, isLeader, leaderEpoch } = replica;
    this.#logEnd = Math.max(this.#logEnd, localLog.nextOffset);
    const safeEnd = Math.max(this.#removableEnd, ...this.#remoteEnds.values());
    if (localLog.logStartOffset > safeEnd) {
      const what = `node ${node} starts at ${localLog.logStartOffset}, but uploads and deletions end at ${safeEnd}`;
      this.#report('deleted-before-upload', what);
    }
    if (!isLeader) return;
    const what = `leader ${node} starts at ${log.logStartOffset} in epoch ${leaderEpoch}`;
    if (log.logStartOffset > this.#removableEnd)
      this.#report('lost-write', `${what}, but only records below ${this.#removableEnd} may be removed`);
    if (replica.lastStableOffset < log.logStartOffset)
      this.#report(
        'removed-record-kept',
        `${what}, above its last stable offset ${replica.lastStableOffset}`,
      );
    const key = `${leaderEpoch} ${prefix}`;
    const deletedBefore = leaderEpoch >= this.#deleted.leaderEpoch ? this.#deleted.before : 0;
    const earlier = Math.max(this.#leaderStarts.get(key) ?? 0, deletedBefore);
    if (log.logStartOffset < earlier) this.#report('deleted-record-back', `${what}, after ${earlier}`);
    this.#leaderStarts.set(key, log.logStartOffset);
  }

  /** After healing. */
  checkEnd(endOffset: number): void {
    const last = Math.max(-1, ...this.#batches.keys());
    if (last >= endOffset) this.#report('lost-write', `the log ends at ${endOffset}, but had offset ${last}`);
  }

  /**
   * Records below it may be gone because of DeleteRecords, retention, or because tiering was switched off.
   */
  get #removableEnd(): number {
    const expiredEnd = {
      none: 0,
      bytes: this.#logEnd - TOTAL_RETENTION.bytes / MAX_BYTES_PER_OFFSET,
      time: this.#agedEnd,
    }[this.#retention];
    const retiredEnds = [...this.#remoteEnds].map(([prefix, end]) => (prefix === this.prefix ? 0 : end));
    return Math.max(this.#deletingBefore, expiredEnd, ...retiredEnds);
  }

  #compare(source: string, baseOffset: number, batch: Uint8Array): void {
    const checksum = crc32c(batch.subarray(UNCHANGED_FROM));
    const { isControl, maxTimestamp } = readBatchHeader(batch);
    const known = this.#batches.get(baseOffset);
    if (known === undefined)
      this.#batches.set(baseOffset, { checksum, timestampMs: isControl ? -1 : maxTimestamp });
    else if (known.checksum !== checksum)
      this.#report('inconsistent-offsets', `${source} has another batch at offset ${baseOffset}`);
  }

  #checkOutcome(source: string, batch: Uint8Array, aborted: readonly AbortedTransaction[]): void {
    const { baseOffset, isControl, isTransactional, producerId } = readBatchHeader(batch);
    if (isControl || !isTransactional) return;
    const isHidden = aborted.some(
      (each) => each.producerId === producerId && each.firstOffset <= batchLastOffset(batch),
    );
    if (isHidden === isAborting(producerId)) return;
    const what = `${source} has the wrong outcome for the transaction at offset ${baseOffset}`;
    this.#report(isHidden ? 'lost-write' : 'aborted-record-visible', what);
  }
}
