// A share partition with a log of equal batches, for tests that tell a story.

import type { Failure, ShardTime } from '@tidemark/core';
import {
  SharePartition,
  type AcknowledgeType,
  type AcquiredRange,
  type ShareState,
  type SharePartitionSettings,
} from '@tidemark/queue';

export const settings: SharePartitionSettings = {
  lockMs: 30_000,
  canRenew: true,
  deliveryLimit: 5,
  maxLocks: 2_000,
  maxStoredBatches: 1_000,
  maxIndexBytes: 1_000_000,
  maxStateBytes: 100_000_000,
  hasDeadLetters: false,
  retryDelayMs: () => 0,
};

export const NEW: ShareState = { startOffset: 0, batches: [] };

export class Fixture {
  nowMs = 0;
  readonly partition: SharePartition;
  readonly #batchSize: number;
  readonly #logEnd: number;

  constructor({
    batchSize = 10,
    logEnd = 100,
    state = NEW,
    ...changed
  }: Partial<SharePartitionSettings> & { batchSize?: number; logEnd?: number; state?: ShareState } = {}) {
    this.#batchSize = batchSize;
    this.#logEnd = logEnd;
    this.partition = new SharePartition(state, { ...settings, ...changed }, this.time);
  }

  get time(): ShardTime {
    return { nowMs: this.nowMs, timestampMs: 1_000_000 + this.nowMs };
  }

  /** Fetches as a member, and returns what it got, such as `0-9 #1`. */
  fetch(
    member: string,
    { maxRecords = 500, isExact = false, batches = 1, reportsStarts = false, hasOthers = false } = {},
  ): string {
    const firstOffset = this.partition.window.nextOffset;
    if (firstOffset === undefined) return 'limit';
    const size = this.#batchSize;
    const first = Math.floor(firstOffset / size) * size;
    const endOffset = Math.max(firstOffset, Math.min(this.#logEnd, first + batches * size));
    const read = [];
    for (let at = first; at < endOffset; at += size)
      read.push({ firstOffset: at, lastOffset: at + size - 1 });
    return textOf(
      this.partition.acquire(
        member,
        { firstOffset, endOffset, batches: read, maxRecords, isExact, reportsStarts, hasOthers },
        this.time,
      ),
    );
  }

  /** Acknowledges a range, and returns the name of the error or `ok`. */
  say(member: string, type: AcknowledgeType, first: number, last = first): string {
    const acknowledgement = { firstOffset: first, lastOffset: last, types: [type] };
    return nameOf(this.partition.acknowledge(member, [acknowledgement], this.time));
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.partition.tick(this.time);
  }
}

export const nameOf = (failed: Failure | undefined): string => failed?.error ?? 'ok';

export const textOf = (acquired: readonly AcquiredRange[]): string =>
  acquired
    .map(({ firstOffset, lastOffset, deliveryCount }) => `${firstOffset}-${lastOffset} #${deliveryCount}`)
    .join(', ');
