// The records of one partition that the bindings of one group select: each binding applies between two
// offsets.
//
// Contract: valid until the bindings change or the log gets another leader epoch.

import type { GroupBindings, StoredBinding, TopicPosition } from '@tidemark/controller';
import type { BindingMatcher } from '@tidemark/filter';
import type { RecordCursor } from '@tidemark/record';
import type { RecordSelector } from '../fetch/batch-trimmer.ts';
import type { Partition } from '../partition.ts';

export class PartitionRoute implements RecordSelector {
  readonly #partition: Partition;
  readonly #matcher: BindingMatcher<StoredBinding>;
  /** The lowest offset at which any binding applies. */
  readonly #firstOffset: number = Infinity;
  /**
   * The offset at which the group got its first binding. It is above `#firstOffset` if the group was already
   * reading the topic at that time.
   */
  readonly #boundOffset: number = Infinity;
  /** The highest offset at which a binding begins or ends. */
  readonly #lastChangeOffset: number = 0;

  /** `matcher` must be compiled from all of `bindings`. */
  constructor(partition: Partition, bindings: GroupBindings, matcher: BindingMatcher<StoredBinding>) {
    this.#partition = partition;
    this.#matcher = matcher;
    for (const { from, until } of bindings.values()) {
      this.#firstOffset = Math.min(this.#firstOffset, this.#offsetOf(from));
      this.#boundOffset = Math.min(this.#boundOffset, this.#offsetOf(from ?? until));
      this.#lastChangeOffset = Math.max(this.#lastChangeOffset, this.#offsetOf(from), this.#offsetOf(until));
    }
  }

  matches(record: RecordCursor): boolean {
    const { offset } = record;
    if (offset >= this.#lastChangeOffset) return this.#matcher.matches(record, hasNoEnd);
    return this.#matcher.matches(
      record,
      ({ from, until }) =>
        offset >= this.#offsetOf(from) && (until === undefined || offset < this.#offsetOf(until)),
    );
  }

  /**
   * Where a group without an offset starts, if its reset policy selects `resetOffset`. It misses no record
   * since its first binding.
   */
  startOffset(resetOffset: number): number {
    const { log, lastStableOffset } = this.#partition;
    const earliest = Math.min(this.#firstOffset, lastStableOffset);
    return Math.max(log.logStartOffset, earliest, Math.min(resetOffset, this.#boundOffset));
  }

  /** The offset of the first record after the position. */
  #offsetOf(position: TopicPosition | undefined): number {
    const { index, log } = this.#partition;
    const leaderEpoch = position?.leaderEpochs[index];
    if (leaderEpoch === undefined) return 0;
    const epochs = log.leaderEpochs;
    const nextEpoch = epochs[epochs.findLastIndex(({ epoch }) => epoch <= leaderEpoch) + 1];
    return Math.min(position!.offsets[index]!, nextEpoch?.startOffset ?? Infinity);
  }
}

const hasNoEnd = ({ until }: StoredBinding): boolean => until === undefined;
