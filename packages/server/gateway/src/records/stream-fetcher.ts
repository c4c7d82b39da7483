// Decides when one stream reads which of its partitions, within its quotas and its memory.
//
// Contract: a partition is in exactly one state. It waits at its source, is due for a read, is being read,
// holds batches, is parked, or waits for a download or a retry. Partitions that wait at their source cause no
// work here.

import { DataMemory, ReadQuota, type Caller } from '@tidemark/api';
import { RetryTimer } from '@tidemark/async';
import {
  BufferLease,
  DeadlineTimer,
  errorTable,
  invariant,
  MAX_INT32,
  TidemarkError,
  type Failure,
} from '@tidemark/core';
import type { RecordGap } from '@tidemark/messages';
import { DownloadQueue } from '@tidemark/replica';
import { MAX_FETCHED_PARTITIONS } from '../client-memory.ts';
import { RETRY_BACKOFF } from '../routed-calls.ts';
import { FetchWindow } from './fetch-window.ts';
import { FetchedBatches } from './fetched-batches.ts';
import type { Fetched } from './leader-fetch.ts';
import { PartitionFeed, type FeedOwner } from './partition-feed.ts';
import { ReadAhead } from './read-ahead.ts';
import type { PartitionPosition, ReadingClient } from './reading-client.ts';

export interface FetchListener {
  /** A partition can be read, or has got batches. `isUrgent` means that there is enough for a message. */
  onFetched(isUrgent: boolean): void;
  /** The partition has moved to `gap.toOffset`. */
  onGap(gap: Required<RecordGap>, partition: PartitionFeed): void;
  /** Reads have kept failing, and are still retried. */
  onStall(error: TidemarkError): void;
  /** Asks for a call of `fetch`. */
  wake(): void;
}

const KIB = 1024;
const MIN_READ_BYTES = 32 * KIB;
const MAX_READ_BYTES = 2048 * KIB;
/** The window is divided among at most this many partitions. The others follow in turn. */
const MAX_SHARES = 16;
/** Each read can exceed its reservation by a batch, so only this many wait for a disk or a leader. */
const MAX_PENDING_READS = 8;
/** A stream that has fetched this much need not wait for more records. */
const URGENT_BYTES = 64 * KIB;
/**
 * How often a stream that holds batches checks whether other streams are waiting for memory. This bounds how
 * long a slow client can block that memory.
 */
const HOLD_MS = 500;
/** How often a throttled stream checks whether its quota was raised. */
const QUOTA_CHECK_MS = 1_000;
/** How long storage errors go unreported. This gives another replica time to take over from a failed disk. */
const TOLERATED_STALL_MS = 5_000;

export class StreamFetcher implements FeedOwner {
  readonly caller: Caller;
  readonly random: () => number;
  readonly window = new FetchWindow();
  /** The partitions that hold batches, in round-robin order. */
  readonly fetched = new Set<PartitionFeed>();
  /** The partitions that are not read until the client has room for their records. */
  parked: Set<PartitionFeed> | undefined;
  /** The error at which the stream must end. */
  error: TidemarkError | undefined;
  /** Batches were discarded. The feed clears this when its client can take records again. */
  awaitsClient = false;
  readonly #client: ReadingClient;
  readonly #listener: FetchListener;
  readonly #groupId: string;
  readonly #readAhead: ReadAhead;
  readonly #quota: ReadQuota;
  readonly #timer: DeadlineTimer;
  /** The partitions to read, in round-robin order. */
  readonly #due = new Set<PartitionFeed>();
  #downloads: DownloadQueue<PartitionFeed> | undefined;
  /** It is set from a failed read until one succeeds. */
  #failing: Failing | undefined;
  #heldBytes = 0;
  #pendingCount = 0;
  /** The memory for pending reads, and for one that has been waited for. */
  #pendingBytes = 0;
  #grantedBytes = 0;
  /** What a read must reserve, after batches were discarded because they did not fit into less. */
  #neededBytes = 0;
  #holdEndsMs = Infinity;
  #wasFast = false;
  #isClosed = false;

  /** Brokers send a consumer only the records that match the bindings and the filter of `groupId`. */
  constructor(client: ReadingClient, listener: FetchListener, groupId = '') {
    const { context, caller, stream } = client;
    this.caller = caller;
    this.random = client.calls.random;
    this.#client = client;
    this.#listener = listener;
    this.#groupId = groupId;
    this.#readAhead = new ReadAhead(new DataMemory(context.memoryShares, stream, 'read'));
    this.#quota = new ReadQuota(context.quotas.of(caller));
    this.#timer = new DeadlineTimer(client.clock, () => listener.wake());
  }

  get filteringGroup(): string {
    const groupId = this.#groupId;
    return groupId !== '' && this.#client.context.replicas.groupSelectors.isFiltered(groupId) ? groupId : '';
  }

  /** Other partitions or streams wait for the memory of the fetched batches. */
  get isCrowded(): boolean {
    return this.#due.size > 0 || this.#readAhead.memory.isWanted;
  }

  /** The partition is not read before `begin`. Throws THROTTLING_QUOTA_EXCEEDED. */
  add(position: PartitionPosition): PartitionFeed {
    const { context } = this.#client;
    const source = context.partitionSources.acquire(context, position.topicId, position.partition);
    return new PartitionFeed(this, source, position);
  }

  begin(partition: PartitionFeed): void {
    if (!partition.isClosed) partition.source.wait(partition);
  }

  /** Discards the batches of a partition, which must hold some. */
  park(partition: PartitionFeed): void {
    this.#dropBatches(partition);
    (this.parked ??= new Set()).add(partition);
  }

  unpark(partition: PartitionFeed): void {
    if (this.parked?.delete(partition) !== true) return;
    if (this.parked.size === 0) this.parked = undefined;
    this.#due.add(partition);
  }

  remove(partition: PartitionFeed): void {
    this.unpark(partition);
    partition.isClosed = true;
    this.#dropBatches(partition);
    this.#due.delete(partition);
    this.#downloads?.update(partition);
    this.#failing?.partitions.delete(partition);
    partition.source.stopWaiting(partition);
    this.#client.context.partitionSources.release(partition.source);
  }

  onReadable(partition: PartitionFeed, fetched: Fetched | undefined): void {
    const isWelcome =
      fetched !== undefined &&
      (fetched.sizeBytes > 0 || fetched.movedTo !== undefined) &&
      this.#hasRoom(this.#windowBytes()) &&
      this.#quota.waitMs === 0;
    if (isWelcome) this.#receiveLater(partition, fetched, undefined);
    else {
      this.#due.add(partition);
      this.#listener.onFetched(false);
    }
  }

  fail(thrown: unknown): void {
    this.#client.fail(thrown);
  }

  /** Starts reads until the window is full. Returns how many it has started. */
  fetch(): number {
    const nowMs = this.#client.context.clock.monotonicMs();
    this.#retryIfDue();
    this.#grantedBytes = 0;
    if (this.#due.size === 0 || this.awaitsClient) return 0;
    const windowBytes = this.#windowBytes();
    const activeCount = this.#due.size + this.fetched.size + this.#pendingCount;
    const { sliceBytes } = this.#quota;
    const shareBytes = Math.min(
      Math.floor(windowBytes / Math.min(MAX_SHARES, Math.max(2, activeCount))),
      this.#readAhead.memory.maxBytes,
      sliceBytes,
    );
    let count = 0;
    // A partition that is due again after its read comes last, and waits for the next call.
    for (let left = this.#due.size; left > 0 && this.#mayRead(windowBytes, nowMs); left--, count++) {
      const partition = this.#due.values().next().value;
      if (partition === undefined) break;
      const isShort = this.#neededBytes > 0 || !this.#cover(shareBytes);
      const maxBytes = isShort ? Math.min(MIN_READ_BYTES, sliceBytes) : Math.min(MAX_READ_BYTES, shareBytes);
      const reservedBytes = Math.max(maxBytes, this.#neededBytes);
      if (!this.#cover(reservedBytes)) {
        if (this.#heldBytes + this.#pendingBytes === 0) this.#waitForMemory(reservedBytes);
        break;
      }
      this.#read(partition, maxBytes, reservedBytes);
    }
    return count;
  }

  /** Moves the partition to its next record, if it holds batches. Reads on after the last of them. */
  open(partition: PartitionFeed): void {
    const { batches } = partition;
    if (batches === undefined) return;
    const { peakBytes } = batches;
    this.error ??= partition.open(batches);
    this.#heldBytes += batches.peakBytes - peakBytes;
    if (partition.record === undefined) {
      if (this.error !== undefined) return;
      this.#dropBatches(partition);
      this.#readOn(partition, batches.lastStableOffset);
    } else if (batches.peakBytes > peakBytes && !this.#cover(0)) this.#discardAsTooLarge(partition);
  }

  /**
   * Call this after sending. Batches that are left wait for a slow client, so they are discarded if other
   * streams need the memory.
   */
  settle(): void {
    const nowMs = this.#client.context.clock.monotonicMs();
    if (nowMs >= this.#holdEndsMs) {
      this.#holdEndsMs = Infinity;
      // A stream that has slowed down also gives back its large window.
      const hasSlowedDown = this.#wasFast && !this.window.isFast(nowMs);
      this.#wasFast = this.window.isFast(nowMs);
      if (this.#readAhead.memory.isWanted || hasSlowedDown) {
        for (const partition of this.fetched) this.#discard(partition);
        this.awaitsClient = true;
        this.#listener.wake();
      }
    }
    if (this.#heldBytes === 0) this.#holdEndsMs = Infinity;
    else this.#timer.setAt((this.#holdEndsMs = Math.min(this.#holdEndsMs, nowMs + HOLD_MS)));
  }

  /**
   * Sent records stay in the reservation until the transport has accepted them. So a client that stops
   * reading holds memory of the readers' share, and loses its stream if other readers get none.
   */
  shrinkReservation(unsentBytes: number): void {
    this.#readAhead.shrinkTo(this.#heldBytes + this.#pendingBytes + this.#grantedBytes + unsentBytes);
  }

  /** The caller must have removed all partitions. */
  close(): void {
    invariant(this.fetched.size === 0, 'a closed fetcher holds no batches');
    this.#isClosed = true;
    this.#timer.cancel();
    this.#failing?.retry.close();
    this.#readAhead.close();
  }

  #windowBytes(): number {
    const { memory, bytes } = this.#readAhead;
    const nowMs = this.#client.context.clock.monotonicMs();
    return this.window.bytes(memory.isWanted ? 0 : memory.spareBytes + bytes, nowMs);
  }

  #cover(moreBytes: number): boolean {
    return this.#readAhead.cover(this.#heldBytes + this.#pendingBytes + moreBytes);
  }

  #hasRoom(windowBytes: number): boolean {
    const count = this.fetched.size + this.#pendingCount;
    return count < MAX_FETCHED_PARTITIONS && this.#heldBytes + this.#pendingBytes < windowBytes;
  }

  #mayRead(windowBytes: number, nowMs: number): boolean {
    if (this.#pendingCount >= MAX_PENDING_READS || this.error !== undefined) return false;
    if (!this.#hasRoom(windowBytes)) return false;
    const { waitMs } = this.#quota;
    if (waitMs > 0) this.#timer.setAt(nowMs + Math.min(waitMs, QUOTA_CHECK_MS));
    return waitMs === 0;
  }

  #waitForMemory(bytes: number): void {
    const onGranted = (): void => {
      this.#grantedBytes = bytes;
      this.#listener.wake();
    };
    this.#readAhead.wait(bytes, onGranted, (thrown) => this.#client.fail(thrown));
  }

  #read(partition: PartitionFeed, maxBytes: number, reservedBytes: number): void {
    this.#due.delete(partition);
    const lease = new BufferLease();
    const earlierDownloads = Math.min(MAX_INT32, this.#downloads?.earlierDownloads(partition) ?? 0);
    const reading = partition.source.read(partition, { maxBytes, atLeastOne: true, earlierDownloads, lease });
    if (!(reading instanceof Promise)) {
      this.#receive(partition, reading, lease);
      return;
    }
    this.#pendingCount += 1;
    this.#pendingBytes += reservedBytes;
    const receive = (fetched: Fetched): void => {
      this.#pendingCount -= 1;
      this.#pendingBytes -= reservedBytes;
      this.#receiveLater(partition, fetched, lease);
    };
    reading.then(receive, (thrown: unknown) => {
      lease.release();
      this.#client.fail(thrown);
    });
  }

  /** Receives a result outside of `fetch`. */
  #receiveLater(partition: PartitionFeed, fetched: Fetched, lease: BufferLease | undefined): void {
    try {
      this.#receive(partition, fetched, lease);
      if (!this.#isClosed) this.#listener.onFetched(this.#heldBytes >= URGENT_BYTES || this.#due.size > 0);
    } catch (thrown) {
      this.#client.fail(thrown);
    }
  }

  #receive(partition: PartitionFeed, fetched: Fetched, lease: BufferLease | undefined): void {
    const { failure, movedTo, download, scan } = fetched;
    if (partition.isClosed || fetched.sizeBytes === 0) lease?.release();
    if (partition.isClosed) return;
    if (scan !== undefined) this.#quota.charge(scan.workedMs, scan.removedBytes);
    // The read may have been postponed for downloads that have ended since, or for those of another stream
    // that shares it. The download queue would then never wake the partition.
    if (fetched.isPostponed === true && (this.#downloads?.earlierDownloads(partition) ?? 0) === 0) {
      this.#due.add(partition);
      return;
    }
    const awaitsStore = download !== undefined || fetched.isPostponed === true;
    partition.awaitsStore = awaitsStore;
    if (awaitsStore) this.#downloads ??= new DownloadQueue((next) => this.#makeDue(next));
    this.#downloads?.update(partition, fetched);
    void download?.then(() => this.#makeDue(partition));
    if (awaitsStore) return;
    if (failure !== undefined) this.#onFailure(partition, failure);
    else if (movedTo !== undefined) this.#move(partition, movedTo);
    else if (fetched.sizeBytes > 0) this.#hold(partition, fetched, lease);
    // Offsets without batches would otherwise be read in a loop.
    else if (partition.offset < fetched.lastStableOffset) this.#retryLater(partition);
    else partition.source.wait(partition);
  }

  #hold(partition: PartitionFeed, fetched: Fetched, lease: BufferLease | undefined): void {
    const { context, caller } = this.#client;
    // The group may have got or lost its filter since the request.
    if (fetched.remote !== undefined && fetched.remote.groupId !== this.filteringGroup) {
      this.#due.add(partition);
      return;
    }
    invariant(partition.batches === undefined, 'a partition is not read while it holds batches');
    const batches = new FetchedBatches(fetched, lease, this.#neededBytes, context.codecs);
    partition.batches = batches;
    partition.checkedEpoch = fetched.leaderEpoch;
    this.fetched.add(partition);
    this.#heldBytes += batches.peakBytes;
    if (!this.#cover(0)) {
      this.#discardAsTooLarge(partition);
      return;
    }
    this.#failing?.stalledSinceMs.delete(partition);
    this.#quota.sent(fetched.sizeBytes);
    // The connection is left out, because its statistics count the records when they are sent.
    context.traffic
      .of({ ...caller, connection: undefined })
      .delivered(
        partition.topic,
        partition.partition,
        fetched.sizeBytes,
        fetched.nextOffset - partition.offset,
      );
  }

  #readOn(partition: PartitionFeed, lastStableOffset: number): void {
    if (!this.#readAhead.memory.isWanted) this.#neededBytes = 0;
    if (partition.offset < lastStableOffset) this.#due.add(partition);
    else partition.source.wait(partition);
  }

  /** The download queue also calls this for a partition that it has woken before, and that is being read. */
  #makeDue(partition: PartitionFeed): void {
    if (partition.isClosed || !partition.awaitsStore) return;
    partition.awaitsStore = false;
    this.#due.add(partition);
    this.#listener.wake();
  }

  #move(partition: PartitionFeed, { offset: toOffset, leaderEpoch }: NonNullable<Fetched['movedTo']>): void {
    const { topic, offset: fromOffset } = partition;
    partition.offset = toOffset;
    partition.leaderEpoch = leaderEpoch;
    this.#due.add(partition);
    if (toOffset === fromOffset) return;
    const reason = toOffset > fromOffset ? 'GAP_REASON_DELETED' : 'GAP_REASON_TRUNCATED';
    this.#listener.onGap({ topic, partition: partition.partition, fromOffset, toOffset, reason }, partition);
  }

  #onFailure(partition: PartitionFeed, { error, message }: Failure): void {
    const at = `${partition.name}@${partition.offset}`;
    // As in Kafka, CORRUPT_MESSAGE is final despite its retriable code, because reading again does not help.
    if (error === 'CORRUPT_MESSAGE')
      this.error ??= new TidemarkError(error, `${at}: ${message}; continue at a later offset to skip it`);
    else if (!errorTable[error].retriable)
      this.error ??= new TidemarkError(error, `${partition.name}: ${message}`);
    else {
      const { stalledSinceMs } = this.#retryLater(partition);
      if (error !== 'KAFKA_STORAGE_ERROR') return;
      // A lost object of a tiered topic would otherwise look like a partition without new records.
      const nowMs = this.#client.context.clock.monotonicMs();
      const sinceMs = stalledSinceMs.get(partition) ?? nowMs;
      stalledSinceMs.set(partition, sinceMs);
      if (nowMs >= sinceMs + TOLERATED_STALL_MS)
        this.#listener.onStall(new TidemarkError(error, `${at}: ${message}`));
    }
  }

  #retryLater(partition: PartitionFeed): Failing {
    const policy = { ...RETRY_BACKOFF, random: this.random, resetAfterMs: TOLERATED_STALL_MS };
    const failing = (this.#failing ??= {
      partitions: new Set(),
      stalledSinceMs: new WeakMap(),
      retry: new RetryTimer(this.#client.clock, policy, () => this.#listener.wake()),
    });
    if (failing.partitions.size === 0) failing.retry.backOff();
    failing.partitions.add(partition);
    return failing;
  }

  /** The source finds out when a leader is back, once for all streams. */
  #retryIfDue(): void {
    const failing = this.#failing;
    if (failing === undefined || failing.partitions.size === 0 || failing.retry.isWaiting) return;
    for (const partition of failing.partitions) partition.source.wait(partition);
    failing.partitions.clear();
  }

  #discardAsTooLarge(partition: PartitionFeed): void {
    this.#neededBytes = Math.max(this.#neededBytes, partition.batches!.peakBytes);
    this.#discard(partition);
  }

  #discard(partition: PartitionFeed): void {
    this.#dropBatches(partition);
    this.#due.add(partition);
  }

  #dropBatches(partition: PartitionFeed): void {
    const { batches } = partition;
    if (batches === undefined) return;
    partition.batches = partition.record = undefined;
    this.fetched.delete(partition);
    this.#heldBytes -= batches.peakBytes;
    batches.lease?.release();
  }
}

interface Failing {
  /** The partitions that wait for `retry`. */
  readonly partitions: Set<PartitionFeed>;
  /** The time of the first of a partition's consecutive storage errors. */
  readonly stalledSinceMs: WeakMap<PartitionFeed, number>;
  readonly retry: RetryTimer;
}
