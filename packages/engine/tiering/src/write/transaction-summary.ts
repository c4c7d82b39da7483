// Summarizes the committed transactions of a remote log for its manifest.
//
// Contract: the summary does not grow with the log. Commits that do not fit are recorded as unknown. So a
// restore may warn about a transaction that is complete, but never overlooks one that is incomplete.

import type { TopicId } from '@tidemark/core';
import type { AbortedTransaction } from '@tidemark/log';
import {
  batchBaseOffset,
  batchEndTxnMarker,
  batchEndTxnParticipants,
  batchIsControl,
  batchIsTransactional,
  batchMaxTimestamp,
  batchProducerId,
} from '@tidemark/record';
import { decodeParticipants } from '@tidemark/replica';
import type { TransactionSummary } from '../format/object-formats.ts';

type Shared = Omit<TransactionSummary['shared'][number], 'topic'>;
type Commit = NonNullable<TransactionSummary['unknown']>;

const MAX_ENTRIES = 512;

/** The transactions in consecutive batches. */
export class TransactionTracker {
  #latestMs = -1;
  #shared: Shared[] = [];
  #unknown: Commit | undefined;
  /**
   * Map from producer ID to the first offset of its committed transaction whose marker has not been seen yet.
   */
  readonly #open = new Map<number, number>();
  /** IDs of the producers that have a commit or abort marker in these batches. */
  readonly #ended = new Set<number>();

  /** `aborted` has the aborted transactions with records in the batch. */
  addBatch(bytes: Uint8Array, at: number, aborted: readonly AbortedTransaction[]): void {
    if (!batchIsTransactional(bytes, at)) return;
    const [producerId, offset] = [batchProducerId(bytes, at), batchBaseOffset(bytes, at)];
    if (!batchIsControl(bytes, at)) {
      const isAborted = (each: AbortedTransaction): boolean =>
        each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset;
      if (!this.#open.has(producerId) && !aborted.some(isAborted)) this.#open.set(producerId, offset);
      return;
    }
    const marker = batchEndTxnMarker(bytes, at);
    if (marker === undefined) return;
    this.#open.delete(producerId);
    this.#ended.add(producerId);
    if (marker.type === 'abort') return;
    const encoded = batchEndTxnParticipants(bytes, at);
    const participants = encoded && decodeParticipants(encoded);
    const commit = { producerId, offset, decidedMs: participants?.decidedMs ?? batchMaxTimestamp(bytes, at) };
    this.#latestMs = Math.max(this.#latestMs, commit.decidedMs);
    if (participants === undefined) this.#addUnknown(commit);
    for (const topic of participants?.topics ?? []) this.#addShared({ ...commit, ...topic });
  }

  /** Treats the commits that were shared with these topics as unknown. */
  doubtTopics(isDoubted: (topicId: TopicId) => boolean): void {
    for (const each of this.#shared) if (isDoubted(each.topicId)) this.#addUnknown(each);
  }

  /**
   * The summary of a log that has the batches of `previous` and of `segments`, from `startOffset` on. It
   * leaves out topics without a name, which are deleted.
   */
  static summarize(
    previous: TransactionSummary | undefined,
    segments: readonly TransactionTracker[],
    startOffset: number,
    nameOf: (topicId: TopicId) => string | undefined,
  ): TransactionSummary {
    const all = new TransactionTracker();
    all.#latestMs = previous?.latestMs ?? -1;
    all.#shared = [...(previous?.shared ?? [])];
    all.#unknown = previous?.unknown;
    for (const { producerId, offset } of previous?.open ?? []) all.#open.set(producerId, offset);
    for (const segment of segments) all.#append(segment);
    const open = [...all.#open].map(([producerId, offset]) => ({ producerId, offset }));
    for (const each of open.splice(MAX_ENTRIES))
      all.#addUnknown({ ...each, decidedMs: Math.max(0, all.#latestMs) });
    return {
      latestMs: all.#latestMs,
      shared: all.#shared.flatMap((each) => {
        const topic = nameOf(each.topicId);
        return topic === undefined || each.offset < startOffset ? [] : [{ ...each, topic }];
      }),
      unknown: (all.#unknown?.offset ?? -1) < startOffset ? undefined : all.#unknown,
      open: open.filter(({ offset }) => offset >= startOffset),
    };
  }

  #append(next: TransactionTracker): void {
    this.#latestMs = Math.max(this.#latestMs, next.#latestMs);
    for (const each of next.#shared) this.#addShared(each);
    if (next.#unknown !== undefined) this.#addUnknown(next.#unknown);
    for (const producerId of next.#ended) this.#open.delete(producerId);
    for (const [producerId, offset] of next.#open)
      if (!this.#open.has(producerId)) this.#open.set(producerId, offset);
  }

  #addShared(added: Shared): void {
    const kept: Shared[] = [];
    for (const each of this.#shared) {
      const isEarlier = each.topicId === added.topicId && each.decidedMs <= added.decidedMs;
      const partitions = isEarlier ? each.partitions & ~added.partitions : each.partitions;
      if (partitions !== 0n) kept.push(partitions === each.partitions ? each : { ...each, partitions });
    }
    if (kept.push(added) > MAX_ENTRIES) this.#addUnknown(kept.shift()!);
    this.#shared = kept;
  }

  #addUnknown({ producerId, decidedMs, offset }: Commit): void {
    if (offset > (this.#unknown?.offset ?? -1)) this.#unknown = { producerId, decidedMs, offset };
  }
}
