// State of one streaming fetch: its partitions, their positions and the reader's remaining credit in bytes.
// `next` returns the next push. Partitions are served round-robin. Memory is bounded by the size of one push,
// and nothing is read without credit.
//
// Seek: the reader adds a partition again with a new offset and position id, possibly while a read at the old
// position is in progress. The entry is replaced, so the result of that read is discarded. Every push carries
// the position id that it belongs to.

import {
  type BufferLease,
  type Clock,
  type Failure,
  failure,
  isFailure,
  type IsolationLevel,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type Timer,
} from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type {
  FetchOutcome,
  FetchPartition,
  PartitionAddress,
  ReaderFilter,
  ReaderLocation,
  ResponseMemory,
} from '../requests.ts';
import { DownloadQueue } from './download-queue.ts';
import type { PartitionWatcher } from './fetch-purgatory.ts';
import { isFilteredOut } from './filtered-reader.ts';
import { OffsetOutOfRangeCheck, isBeyondLogEnd, type ReadBarrier } from './offset-out-of-range-check.ts';
import { endsReading, fetchFailure, keepsFetchPriority } from './partition-read.ts';
import type { RackAwareReader } from './rack-aware-reader.ts';

/** The heap of a partition in a session with its result in a push, or of an error for one. */
const ENTRY_BYTES = 1536;

export interface SessionPartition extends FetchPartition {
  /** Returned with every push for this position. */
  readonly positionId: number;
  /** Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
  readonly filter?: ReaderFilter | undefined;
  readonly location?: ReaderLocation | undefined;
}

/**
 * If a caught-up reader's filter removes all new records, its new position is pushed after this delay,
 * instead of after every append.
 */
const FILTERED_PROGRESS_MS = 200;

/** A partition as named by the client, possibly invalid. */
export interface RequestedPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface SessionPush extends Omit<FetchOutcome, keyof RequestedPartition> {
  readonly topic: string | undefined;
  readonly topicId: string | undefined;
  readonly partition: number;
  readonly positionId: number;
}

export interface SessionLimits {
  /** Maximum bytes per push. */
  readonly maxBytes: number;
  /** A push is delayed until this many bytes are readable or `maxWaitMs` has passed. */
  readonly minBytes: number;
  readonly maxWaitMs: number;
}

class Entry implements PartitionWatcher {
  readonly request: SessionPartition;
  readonly partition: Partition;
  readonly #woken: (entry: Entry, bytes: number) => void;
  offset: Offset;
  /** The last read, if it had no matching record and was not pushed. */
  skipped: FetchOutcome | undefined;
  /** The latest download for which the entry has waited. */
  download: Promise<void> | undefined;
  /** Timer that runs while the push of `skipped` is delayed. */
  progressTimer: Timer | undefined;
  readonly currentLeaderEpoch: LeaderEpoch | undefined;

  constructor(request: SessionPartition, partition: Partition, woken: (entry: Entry, bytes: number) => void) {
    this.request = request;
    this.partition = partition;
    this.offset = request.fetchOffset;
    this.currentLeaderEpoch = request.currentLeaderEpoch;
    this.#woken = woken;
    partition.watch(this);
  }

  onHighWatermark(bytes: number): void {
    if (!this.#isCommitted) this.#woken(this, bytes);
  }

  onLastStableOffset(bytes: number): void {
    if (this.#isCommitted) this.#woken(this, bytes);
  }

  /** Whether there is data to read. */
  get isBehind(): boolean {
    const { lastStableOffset, highWatermark } = this.partition;
    return this.offset < (this.#isCommitted ? lastStableOffset : highWatermark);
  }

  get #isCommitted(): boolean {
    return this.request.isolationLevel === 'read_committed';
  }

  onInvalidated(): void {
    this.#woken(this, Infinity);
  }
}

export class FetchSession {
  readonly #find: (address: PartitionAddress) => Partition | Failure;
  readonly #clock: Clock;
  readonly #memory: ResponseMemory | undefined;
  readonly #maxPartitions: number;
  readonly #readBarrier: ReadBarrier;
  readonly #reader: RackAwareReader;
  readonly #entries = new Map<string, Entry>();
  /** Entries that may have readable data, in round-robin order. */
  #ready = new Set<Entry>();
  /** Bytes known to be readable in ready entries; Infinity when unknown. */
  #readyBytes = 0;
  readonly #downloads = new DownloadQueue<Entry>((entry) => this.#markReady(entry, Infinity));
  #held: Timer | undefined;
  #heldLongEnough = false;
  readonly #rejected: SessionPush[] = [];
  #rejectedBytes = 0;
  #credit = 0;
  #limits: SessionLimits = { maxBytes: 1024 * 1024, minBytes: 1, maxWaitMs: 0 };
  #wake: (() => void) | undefined;
  #closed = false;

  constructor(
    find: (address: PartitionAddress) => Partition | Failure,
    clock: Clock,
    memory: ResponseMemory | undefined,
    maxPartitions: number,
    readBarrier: ReadBarrier,
    reader: RackAwareReader,
  ) {
    this.#find = find;
    this.#clock = clock;
    this.#memory = memory;
    this.#maxPartitions = maxPartitions;
    this.#readBarrier = readBarrier;
    this.#reader = reader;
  }

  /** An upper bound for the heap of the partitions, and of the errors that have not been pushed yet. */
  get heapBytes(): number {
    return this.#entries.size * ENTRY_BYTES + (this.#rejected.length > 0 ? this.#rejectedBytes : 0);
  }

  get partitionCount(): number {
    return this.#entries.size;
  }

  get credit(): number {
    return this.#credit;
  }

  /** Starts to push a partition, or moves it to another offset. Errors are returned as a push. */
  add(request: SessionPartition): void {
    // The request was in flight when the stream ended. An entry added now would never be removed from its
    // partition.
    if (this.#closed) return;
    const { address } = request;
    const partition = this.#find(address);
    if (isFailure(partition)) {
      this.#reject(this.#reader.missing(request, partition, request.location), request.positionId);
    } else if (this.#entries.size >= this.#maxPartitions && !this.#entries.has(partitionKey(partition))) {
      const message = `the limit is ${this.#maxPartitions} partitions per stream; open another stream`;
      this.#reject(fetchFailure(address, failure('INVALID_REQUEST', message)), request.positionId);
    } else {
      this.#forget(this.#entries.get(partitionKey(partition)));
      const entry = new Entry(request, partition, (woken, bytes) => this.#markReady(woken, bytes));
      this.#entries.set(partitionKey(partition), entry);
      this.#markReady(entry, Infinity);
    }
  }

  remove(address: PartitionAddress): void {
    const partition = this.#find(address);
    if (!isFailure(partition)) this.#forget(this.#entries.get(partitionKey(partition)));
    else {
      // The topic is deleted, so match the entry by name or id.
      for (const entry of this.#entries.values()) {
        const { topic, topicId, index } = entry.partition;
        if (index === address.partition && (topic === address.topic || topicId === address.topicId)) {
          this.#forget(entry);
        }
      }
    }
  }

  /** Adds `bytes` to the reader's credit. */
  grant(bytes: number): void {
    this.#credit += bytes;
    this.#wakeUp();
  }

  limit(limits: Partial<SessionLimits>): void {
    this.#limits = { ...this.#limits, ...limits };
    // The new limits can make the readable bytes sufficient or insufficient.
    if (this.#ready.size > 0) this.#hold();
    this.#wakeUp();
  }

  /** Queues a push that reports the error of a partition that the caller has rejected. */
  reject(named: RequestedPartition, failed: Failure, positionId: number): void {
    const nowhere = { topic: undefined, topicId: undefined, partition: 0 as PartitionIndex };
    this.#reject({ ...fetchFailure(nowhere, failed), ...named }, positionId);
  }

  /**
   * The next push: at least one outcome with data, an error or a redirect. Its bytes stay reserved in the
   * session's memory until the caller releases them. `lease`: see `FetchRequest`. `maxBytes` further
   * limits the size of the push. `undefined` after `close`.
   */
  async next(
    lease?: BufferLease,
    maxBytes = (): number => Infinity,
  ): Promise<readonly SessionPush[] | undefined> {
    for (;;) {
      if (this.#closed) return undefined;
      if (this.#rejected.length > 0) return this.#rejected.splice(0);
      if (this.#mayPush()) {
        const pushes = await this.#collect(lease, maxBytes());
        if (pushes === undefined || pushes.length > 0) return pushes;
        lease?.clear();
        continue;
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  close(): void {
    this.#closed = true;
    this.#held?.cancel();
    for (const entry of [...this.#entries.values()]) this.#forget(entry);
    this.#wakeUp();
  }

  #mayPush(): boolean {
    if (this.#credit <= 0 || this.#ready.size === 0) return false;
    return this.#heldLongEnough || this.#limits.maxWaitMs <= 0 || this.#readyBytes >= this.#limits.minBytes;
  }

  #markReady(entry: Entry, bytes: number): void {
    this.#ready.add(entry);
    this.#readyBytes += bytes;
    this.#hold();
    this.#wakeUp();
  }

  /** Delays a push with too few bytes, for at most `maxWaitMs`. */
  #hold(): void {
    if (this.#limits.maxWaitMs > 0 && this.#held === undefined && this.#readyBytes < this.#limits.minBytes) {
      this.#held = this.#clock.setTimer(this.#limits.maxWaitMs, () => {
        this.#held = undefined;
        this.#heldLongEnough = true;
        this.#wakeUp();
      });
    }
  }

  /** Returns undefined if the reader is gone before memory is free. */
  async #collect(
    lease: BufferLease | undefined,
    maxBytes: number,
  ): Promise<readonly SessionPush[] | undefined> {
    const taken = Math.min(maxBytes, this.#limits.maxBytes, this.#credit, this.#memory?.maxBytes ?? Infinity);
    if (!(await (this.#memory?.acquire(taken) ?? true))) return undefined;
    this.#held?.cancel();
    this.#held = undefined;
    this.#heldLongEnough = false;
    this.#readyBytes = 0;
    const pushes: SessionPush[] = [];
    let left = taken;
    let bytes = 0;
    const beyondEnd = new OffsetOutOfRangeCheck(this.#readBarrier);
    // Visits each entry once per push. Entries that got their share move to the end. The push ends with the
    // first one that did not.
    for (const entry of [...this.#ready]) {
      if (left <= 0) {
        // The remaining entries have waited as long as the pushed ones, so the next push includes them
        // without delay.
        this.#readyBytes = Infinity;
        break;
      }
      this.#ready.delete(entry);
      const range = {
        offset: entry.offset,
        currentLeaderEpoch: entry.currentLeaderEpoch,
        lastFetchedEpoch:
          entry.offset === entry.request.fetchOffset ? entry.request.lastFetchedEpoch : undefined,
        location: entry.request.location,
        isolationLevel: entry.request.isolationLevel,
        maxBytes: Math.min(left, entry.request.maxBytes),
        atLeastOne: left === taken,
        isForClient: true,
        earlierDownloads: this.#downloads.earlierDownloads(entry),
        lease,
      };
      let outcome = await this.#reader.read(entry.partition, range, entry.request.filter);
      if (isBeyondLogEnd(outcome, entry.offset)) outcome = await beyondEnd.confirm(entry.partition, outcome);
      if (this.#closed) break;
      if (this.#entries.get(partitionKey(entry.partition)) !== entry) continue;
      left -= Math.max(outcome.sizeBytes, outcome.scannedBytes ?? 0);
      if (endsReading(outcome)) {
        this.#forget(entry);
        pushes.push({ ...outcome, positionId: entry.request.positionId });
      } else {
        const due = this.#advance(entry, outcome);
        bytes += due?.sizeBytes ?? 0;
        this.#reader.responded(range.location, due?.sizeBytes ?? 0);
        if (due !== undefined) pushes.push({ ...due, positionId: entry.request.positionId });
      }
      if (keepsFetchPriority(range, entry.request.maxBytes, outcome)) {
        this.#ready = new Set([entry, ...this.#ready]);
        this.#readyBytes = Infinity;
        break;
      }
    }
    this.#credit -= bytes;
    this.#memory?.release(taken - bytes);
    return pushes;
  }

  /** Moves the entry past a successful read. Returns what to push now. */
  #advance(entry: Entry, read: FetchOutcome): FetchOutcome | undefined {
    this.#downloads.update(entry, read);
    if (read.download !== undefined && read.download !== entry.download) {
      entry.download = read.download;
      void read.download.then(() => {
        if (this.#entries.get(partitionKey(entry.partition)) === entry) this.#markReady(entry, Infinity);
      });
    }
    if (read.sizeBytes > 0) {
      entry.offset = read.nextOffset;
      if (entry.isBehind) this.#markReady(entry, Infinity);
    }
    const latest = read.sizeBytes > 0 ? read : entry.skipped;
    if (latest === undefined) return undefined;
    const isOverdue = entry.skipped !== undefined && entry.progressTimer === undefined;
    // Delay a push without matching records, but not if the reader has exceeded its quota, because quotas are
    // only enforced between pushes.
    if (isFilteredOut(latest) && !isOverdue && !entry.isBehind && entry.request.filter?.meter.waitMs === 0) {
      entry.skipped = latest;
      entry.progressTimer ??= this.#clock.setTimer(FILTERED_PROGRESS_MS, () => {
        entry.progressTimer = undefined;
        this.#markReady(entry, Infinity);
      });
      return undefined;
    }
    entry.progressTimer?.cancel();
    entry.progressTimer = undefined;
    entry.skipped = undefined;
    return latest;
  }

  #reject(outcome: Omit<SessionPush, 'positionId'>, positionId: number): void {
    const textLength =
      (outcome.topic?.length ?? 0) + (outcome.topicId?.length ?? 0) + (outcome.failure?.message.length ?? 0);
    this.#rejectedBytes =
      (this.#rejected.length > 0 ? this.#rejectedBytes : 0) + ENTRY_BYTES + 2 * textLength;
    this.#rejected.push({ ...outcome, positionId });
    this.#wakeUp();
  }

  #forget(entry: Entry | undefined): void {
    if (entry === undefined) return;
    entry.partition.unwatch(entry);
    entry.progressTimer?.cancel();
    this.#downloads.update(entry);
    this.#ready.delete(entry);
    const key = partitionKey(entry.partition);
    if (this.#entries.get(key) === entry) this.#entries.delete(key);
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}

const partitionKey = (partition: Partition): string => `${partition.topicId}-${partition.index}`;
