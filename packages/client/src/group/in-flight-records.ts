// Tracks records that the application is processing: the first unprocessed offset of each partition. A
// partition is revoked only after its records are released. Automatic commits stop at that offset.
import { unlessAborted } from '@tidemark/async';
import type { ConsumerPartition } from '../fetch/consumer-partition.ts';

export interface OffsetAndEpoch {
  readonly offset: number;
  /**
   * Leader epoch of the record before the offset, or of the first record from the offset on; -1 if unknown.
   */
  readonly leaderEpoch: number;
}

interface Held extends OffsetAndEpoch {
  readonly sinceMs: number;
  /**
   * Id of the topic that the records belong to. The partition may have moved to a new topic with the same
   * name.
   */
  readonly topicId: string;
}

export class InFlightRecords {
  readonly #held = new Map<ConsumerPartition, Held>();
  readonly #waiting = new Set<() => void>();

  /**
   * Notes that the records from `offset` on were handed to the application. If the partition already has
   * unprocessed records, their offset is kept.
   */
  markDelivered(partition: ConsumerPartition, offset: number, nowMs: number): void {
    if (this.#held.has(partition)) return;
    const { takenEpoch: leaderEpoch, topicId } = partition;
    this.#held.set(partition, { offset, leaderEpoch, sinceMs: nowMs, topicId });
  }

  /** The application has processed all records below `offset` and continues. */
  advance(partition: ConsumerPartition, offset: number, nowMs: number): void {
    const held = this.#held.get(partition);
    if (held === undefined) return;
    this.#held.set(partition, { ...held, offset, leaderEpoch: partition.takenEpoch, sinceMs: nowMs });
  }

  /** The application has committed this position explicitly. */
  place(partition: ConsumerPartition, at: OffsetAndEpoch): void {
    const held = this.#held.get(partition);
    if (held !== undefined) this.#held.set(partition, { ...held, ...at });
  }

  release(partition: ConsumerPartition): void {
    if (this.#held.delete(partition)) this.#wake();
  }

  releaseAll(): void {
    if (this.#held.size === 0) return;
    this.#held.clear();
    this.#wake();
  }

  of(partition: ConsumerPartition): OffsetAndEpoch | undefined {
    return this.#held.get(partition);
  }

  /** Id of the topic that the offsets belong to; empty if unknown. */
  topicId(partition: ConsumerPartition): string {
    return this.#held.get(partition)?.topicId || partition.topicId;
  }

  /**
   * When the application received its oldest unprocessed records, in monotonic time. Undefined if there are
   * none.
   */
  get oldestMs(): number | undefined {
    let oldest: number | undefined;
    for (const { sinceMs } of this.#held.values()) {
      if (oldest === undefined || sinceMs < oldest) oldest = sinceMs;
    }
    return oldest;
  }

  /** Resolves when the application has released all records of these partitions, or of all partitions. */
  async whenReleased(
    partitions: readonly ConsumerPartition[] | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const isHeld = (): boolean =>
      partitions === undefined
        ? this.#held.size > 0
        : partitions.some((partition) => this.#held.has(partition));
    while (isHeld()) {
      let wake = (): void => undefined;
      const woken = new Promise<void>((resolve) => (wake = resolve));
      this.#waiting.add(wake);
      try {
        await unlessAborted(woken, signal);
      } finally {
        this.#waiting.delete(wake);
      }
    }
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) wake();
  }
}
