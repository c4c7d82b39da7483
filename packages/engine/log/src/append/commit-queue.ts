// Appends that wait to be written, in order. They are collected in groups, and each group becomes one write
// (or two if a segment rolls). Contract: the admission of appends bounds the size. Each group stores the log
// state before it, so that a failed write can revert this group and all later ones.

import { deferred, type Deferred } from '@tidemark/async';
import { releaseBytes, retainBytes, unpoolBytes } from '@tidemark/core';
import type { EpochEntry } from '../disk/checkpoint-file.ts';
import type { LogState } from '../log-state.ts';
import type { Segment, SegmentMark } from '../segment/segment.ts';

/** Consecutive parts for one segment. */
interface SegmentWrite {
  readonly segment: Segment;
  readonly position: number;
  readonly parts: Uint8Array[];
}

export interface QueuedAppend {
  readonly bytes: Uint8Array;
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly isOwned: boolean;
  readonly isCached: boolean;
}

/** The producer state at the base offset of a new segment. */
export interface RollSnapshot {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface WriteGroup {
  readonly mark: SegmentMark;
  readonly baseOffset: number;
  /** The latest leader epoch before the group. */
  readonly epochBefore: EpochEntry | undefined;
  readonly runs: SegmentWrite[];
  readonly appends: QueuedAppend[];
  readonly snapshots: RollSnapshot[];
  readonly written: Deferred;
  /** False if an append has `skipBuffer`. */
  mayBuffer: boolean;
  endOffset: number;
  sizeBytes: number;
}

type QueuedLog = Pick<LogState, 'segments' | 'epochs' | 'nextOffset'>;

/** Maximum number of parts in one gathered write, which is the kernel's limit per call. */
const MAX_PARTS = 1024;

export class CommitQueue {
  readonly #maxWriteBytes: number;
  readonly #groups: WriteGroup[] = [];
  #inFlight: WriteGroup | undefined;
  #pendingBytes = 0;

  constructor(maxWriteBytes: number) {
    this.#maxWriteBytes = maxWriteBytes;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0 && this.#inFlight === undefined;
  }

  /**
   * The segment that becomes active again if the pending appends cannot be written; undefined if nothing is
   * pending.
   */
  get revertible(): Segment | undefined {
    return (this.#inFlight ?? this.#groups[0])?.mark.segment;
  }

  /**
   * Returns the group for the next append of `sizeBytes`. Starts a new one if the last group is full or being
   * written.
   */
  open(log: QueuedLog, sizeBytes: number): WriteGroup {
    const last = this.#groups.at(-1);
    if (
      last !== undefined &&
      last.sizeBytes + sizeBytes <= this.#maxWriteBytes &&
      last.appends.length < MAX_PARTS
    ) {
      return last;
    }
    const { nextOffset } = log;
    const group: WriteGroup = {
      mark: log.segments.active.mark(),
      baseOffset: nextOffset,
      epochBefore: log.epochs.latest,
      runs: [],
      appends: [],
      snapshots: [],
      written: deferred(),
      mayBuffer: true,
      endOffset: nextOffset,
      sizeBytes: 0,
    };
    this.#groups.push(group);
    return group;
  }

  added(group: WriteGroup, append: QueuedAppend): void {
    retainBytes(append.bytes);
    group.appends.push(append);
    group.endOffset = append.endOffset;
    group.sizeBytes += append.bytes.length;
    this.#pendingBytes += append.bytes.length;
  }

  /** Removes and returns the oldest group for writing. It stays in flight until `settle`. */
  take(): WriteGroup | undefined {
    this.#inFlight = this.#groups.shift();
    return this.#inFlight;
  }

  /** Called when the group in flight is written. */
  settle(): void {
    for (const { bytes } of this.#inFlight?.appends ?? []) releaseBytes(bytes);
    this.#pendingBytes -= this.#inFlight?.sizeBytes ?? 0;
    this.#inFlight = undefined;
  }

  /** Removes and returns all groups, starting with the one in flight. */
  takeAll(): WriteGroup[] {
    const groups = this.#inFlight === undefined ? this.#groups : [this.#inFlight, ...this.#groups];
    const all = [...groups];
    // Keep the buffers of the group in flight from being reused by the pool, because the pending disk write
    // may still be reading them.
    for (const { bytes } of this.#inFlight?.appends ?? []) unpoolBytes(bytes);
    for (const { appends } of all) for (const { bytes } of appends) releaseBytes(bytes);
    this.#groups.length = 0;
    this.#inFlight = undefined;
    this.#pendingBytes = 0;
    return all;
  }

  /**
   * Resolves when the batch that ends at `lastOffset` is written. Used for retries of a batch that is still
   * queued.
   */
  writtenPromise(lastOffset: number): Promise<void> | undefined {
    if (this.#inFlight !== undefined && lastOffset < this.#inFlight.endOffset) {
      return this.#inFlight.written.promise;
    }
    return this.#groups.find((group) => lastOffset < group.endOffset)?.written.promise;
  }
}

/** Adds bytes to the group's last run, or starts a new run for another segment. */
export function addToWriteGroup(
  group: WriteGroup,
  segment: Segment,
  position: number,
  bytes: Uint8Array,
): void {
  const run = group.runs.at(-1);
  if (run !== undefined && run.segment === segment) run.parts.push(bytes);
  else group.runs.push({ segment, position, parts: [bytes] });
}
