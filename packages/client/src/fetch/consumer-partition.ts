// State of an assigned partition: the application's position, the fetch position, and the batches in between.
// Synchronous, without a clock. Each push carries a position id. Pushes for an earlier id are discarded, so
// that a seek or leader change neither repeats nor skips records.
import { partitionName, type TidemarkError } from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  batchLastOffset,
  batchLeaderEpoch,
  batchSizeBytes,
  type AbortedFilter,
} from '@tidemark/record';
import { LeaderBackoff } from '../metadata/leader-backoff.ts';
import type { OffsetSpec } from '../metadata/offset-lookup.ts';
import type { FetchConnection } from './fetch-connection.ts';
import type { PrefetchWindow } from './prefetch-window.ts';

export interface FetchedChunk {
  readonly bytes: Uint8Array;
  /** Index of the next batch in `bytes`. */
  at: number;
  /** The prefetch window that accounts for these bytes; undefined if their credit was already returned. */
  readonly window: PrefetchWindow | undefined;
  /**
   * Recognizes the batches of aborted transactions. Undefined with `read_uncommitted`, which delivers those
   * batches too.
   */
  readonly filter?: AbortedFilter | undefined;
}

interface LeftPlace {
  readonly position: number;
  readonly epoch: number;
}

/**
 * Number of former topics of the same name whose positions are kept. A lagging broker may still report the
 * previous topic, but rarely older ones.
 */
const MAX_LEFT = 2;

export class ConsumerPartition {
  readonly topic: string;
  readonly partition: number;
  readonly name: string;
  /** Offset of the next record for the application; -1 if unknown. */
  position = -1;
  /** The requested position while `position` is unknown. Undefined if none was requested. */
  wanted: OffsetSpec | undefined;
  /** Incremented by each change of position, to detect outdated asynchronous results. */
  generation = 0;
  paused = false;
  /**
   * No records are delivered: the group is about to revoke the partition, or its assignment callback has not
   * run yet.
   */
  withheld = false;
  /** `run` is processing a batch of this partition. The next batch has to wait. */
  inProcess = false;
  /**
   * The monotonic time since which `run` has had a free slot for this partition's next batch, but could not
   * start it because the handler is still busy with the previous batch.
   */
  blockedSinceMs: number | undefined;
  /** The handler of this partition is slow, so the partition is not fetched until its batches are used up. */
  isDraining = false;
  /** A batch is being delivered record by record and is not finished. */
  inReading = false;
  /** Makes `run` stop after the current record. */
  interrupt: (() => void) | undefined;
  /**
   * True if the group or `assignAll` removes this partition when its topic is deleted. A missing topic is
   * then not reported as an error.
   */
  goesWithTopic = false;
  /**
   * The partition was created after the group started reading. Without a committed offset, it is read from
   * its start.
   */
  isNew = false;
  /** The position being looked up is where the group starts reading this partition. */
  isGroupStart = false;
  /** The connection that currently fetches this partition. */
  connection: FetchConnection | undefined;
  positionId = 0;
  /** When the partition was added to `connection`, in monotonic time. */
  requestedMs = 0;
  /** The leader epoch that the partition is fetched with. */
  pushEpoch = -1;
  /** A position lookup or validation is in progress. Fetching is suspended. */
  busy = false;
  /** Delays the next attempt after an error. */
  readonly backoff = new LeaderBackoff();
  /** Why the partition cannot be read. Maintained by `PartitionErrors`. */
  error: TidemarkError | undefined;
  /** Reading cannot continue from the current position. The partition waits for a seek. */
  needsSeek = false;
  /**
   * The broker rejected the fetch position or the topic, or found corrupt data. Handled after the fetched
   * records are delivered.
   */
  rejection: TidemarkError | undefined;
  /** Leader epoch at `fetchPosition`, from the last fetched batch or the position lookup; -1 if unknown. */
  epoch = -1;
  /** The leader epoch for which the position was last validated. */
  checkedEpoch = -1;
  /** Leader epoch of the last delivered batch; -1 if unknown. */
  takenEpoch = -1;
  /**
   * Offset after the last record that the application got since the last move; -1 if there is none. Control
   * batches do not count.
   */
  deliveredEnd = -1;
  /**
   * Id of the topic that the position belongs to. Empty until the group assigns the partition or it is first
   * fetched.
   */
  topicId = '';
  /** The leader removes records that do not match the bindings or the filter. */
  isFiltered = false;
  highWatermark = -1;
  logStartOffset = -1;
  readonly #chunks: FetchedChunk[] = [];
  /** Positions in former topics of the same name, by topic id. */
  readonly #left = new Map<string, LeftPlace>();

  constructor(topic: string, partition: number) {
    this.topic = topic;
    this.partition = partition;
    this.name = partitionName(topic, partition);
  }

  get chunk(): FetchedChunk | undefined {
    return this.#chunks[0];
  }

  /** The next offset to fetch. */
  get fetchPosition(): number {
    const last = this.#chunks.at(-1);
    if (last === undefined) return this.position;
    const batchAt = lastBatchIn(last.bytes, last.at);
    return batchAt < 0 ? this.position : Math.max(batchLastOffset(last.bytes, batchAt) + 1, this.position);
  }

  /** A chunk may contain batches of several leader epochs. The last one applies to the next fetch. */
  push(chunk: FetchedChunk): void {
    this.#chunks.push(chunk);
    const batchAt = lastBatchIn(chunk.bytes, chunk.at);
    if (batchAt >= 0) this.epoch = batchLeaderEpoch(chunk.bytes, batchAt);
  }

  /** Removes the first chunk after all of its batches were taken. */
  shift(): void {
    this.#chunks.shift();
  }

  /** Returns the unprocessed rest of a batch, which is then delivered first. */
  putBack(batch: Uint8Array, position: number): void {
    this.#chunks.unshift({ bytes: batch, at: 0, window: undefined });
    this.position = position;
  }

  /**
   * Discards fetched batches, except the first `keptChunks` chunks, and returns their credit. Returns the
   * number of discarded bytes.
   */
  clear(keptChunks = 0): number {
    let thrownAway = 0;
    for (const { window, bytes, at } of this.#chunks.splice(keptChunks)) {
      if (window === undefined) continue;
      window.left(bytes.length - at);
      thrownAway += bytes.length - at;
    }
    return thrownAway;
  }

  /** Bytes of the window that this partition still holds. */
  heldBytes(window: PrefetchWindow): number {
    let heldBytes = 0;
    for (const chunk of this.#chunks) if (chunk.window === window) heldBytes += chunk.bytes.length - chunk.at;
    return heldBytes;
  }

  /** Resets the fetch state after `clear`, so that fetching resumes after the remaining batches. */
  rewound(): void {
    // The error applied to the old fetch position.
    this.rejection = undefined;
    const last = this.#chunks.at(-1);
    const batchAt = last === undefined ? -1 : lastBatchIn(last.bytes, last.at);
    this.epoch = last === undefined || batchAt < 0 ? this.takenEpoch : batchLeaderEpoch(last.bytes, batchAt);
  }

  /**
   * Saves the position in the current topic when a different topic takes its name. Returns the position that
   * was saved earlier for `topicId`, if the partition has read that topic before.
   */
  leaveTopicFor(topicId: string): LeftPlace | undefined {
    this.#left.set(this.topicId, { position: this.position, epoch: this.epoch });
    const before = this.#left.get(topicId);
    this.#left.delete(topicId);
    if (this.#left.size > MAX_LEFT) this.#left.delete(this.#left.keys().next().value!);
    return before;
  }

  /** Stops fetching. Batches that have already arrived are kept. */
  detach(): void {
    this.connection?.remove(this);
    this.connection = undefined;
  }

  /** Moves the application's position to `spec`. Call `clear` first. */
  moveTo(spec: OffsetSpec | undefined): void {
    this.generation += 1;
    this.detach();
    this.needsSeek = false;
    this.isGroupStart = false;
    this.rejection = undefined;
    this.inReading = false;
    this.busy = false;
    this.backoff.cancel();
    this.epoch = -1;
    this.checkedEpoch = -1;
    this.takenEpoch = -1;
    this.deliveredEnd = -1;
    this.topicId = '';
    this.wanted = spec;
    this.position = typeof spec === 'number' ? spec : -1;
  }
}

/**
 * Returns the byte index of the last complete batch, or -1 if there is none. The scan stops silently at
 * corrupt data, which is reported when the application reaches it.
 */
function lastBatchIn(bytes: Uint8Array, from: number): number {
  let found = -1;
  for (let at = from; bytes.length - at >= BATCH_HEADER_BYTES;) {
    const sizeBytes = batchSizeBytes(bytes, at);
    if (sizeBytes < BATCH_HEADER_BYTES || at + sizeBytes > bytes.length) break;
    found = at;
    at += sizeBytes;
  }
  return found;
}
