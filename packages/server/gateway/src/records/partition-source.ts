// Supplies the batches of one partition to all readers on this broker. It reads the local replica if that can
// serve a reader's position, and otherwise asks the leader.
//
// Contract: a reader that waits costs no work until it has something to read. Readers at the same position
// share one request to the leader. The source applies no ACLs or quotas, so each stream must do that.

import type { BrokerContext, Caller } from '@tidemark/api';
import { RetryTimer } from '@tidemark/async';
import { isFailure, MAX_INT32, type PartitionIndex, type TidemarkError, type TopicId } from '@tidemark/core';
import type { Partition, PartitionWatcher, PositionLimits, ReaderPosition } from '@tidemark/replica';
import type { GatewayContext } from '../context.ts';
import { RETRY_BACKOFF } from '../routed-calls.ts';
import { LeaderFetch, type Fetched, type Leadership } from './leader-fetch.ts';

export type SourceContext = BrokerContext & GatewayContext;

export interface SourceReader {
  /** The stream that the reader belongs to. */
  readonly owner: {
    /** A request to the leader counts towards the time and the memory of the first caller that needs it. */
    readonly caller: Caller;
    /** Returns a random number in [0, 1). */
    readonly random: () => number;
    /** Ends the stream, for example because the leader can only be reached from other brokers. */
    fail(thrown: unknown): void;
  };
  /** Returns the reader's position, with what a leader of this epoch must check. */
  positionFor(leaderEpoch: number): ReaderPosition;
  /** Ends a `wait`. `fetched` is the first part of what can be read, if it has already arrived. */
  onReadable(fetched?: Fetched): void;
}

/**
 * A waiting request brings at most this many bytes, for which no stream has reserved memory. If there are
 * more, it only reports that.
 */
const POLL_LIMITS = { maxBytes: 64 * 1024, atLeastOne: false, earlierDownloads: MAX_INT32 };
const POLL_WAIT_MS = 30_000;

/** A request to the leader, with the readers that wait for it. */
interface SharedFetch {
  readonly fetch: LeaderFetch;
  readonly readers: Set<SourceReader>;
}

const keyOf = ({ offset, lastFetchedEpoch, groupId }: ReaderPosition): string =>
  `${offset}:${lastFetchedEpoch}:${groupId}`;

export class PartitionSource implements PartitionWatcher {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The number of readers that have acquired this source. */
  readerCount = 0;
  readonly #context: SourceContext;
  /** The readers that wait, with the key of their poll. The others wait for the local replica, or a retry. */
  readonly #waiting = new Map<SourceReader, string | undefined>();
  /** The requests to the leader, by position. Polls wait at the end of the log, and reads return at once. */
  #polls: Map<string, SharedFetch> | undefined;
  #reads: Map<string, SharedFetch> | undefined;
  #replica: Partition | undefined;
  #leadership: Leadership | undefined;
  /** It is set while polls fail or cannot wait. No poll starts while the timer runs. */
  #retry: RetryTimer | undefined;

  constructor(context: SourceContext, topicId: TopicId, partition: number) {
    this.#context = context;
    this.topicId = topicId;
    this.partition = partition as PartitionIndex;
    this.followMetadata();
  }

  /** Calls `onReadable` once, possibly during this call, when a read would return something. */
  wait(reader: SourceReader): void {
    this.#waiting.set(reader, undefined);
    if (this.#replica === undefined) this.#findReplica();
    this.#place(reader);
  }

  stopWaiting(reader: SourceReader): void {
    this.#leavePoll(reader);
    this.#waiting.delete(reader);
  }

  /**
   * Returns a promise unless the batches are in the memory of this broker. Errors are part of the result. It
   * can exceed `limits` if another reader has requested it.
   */
  read(reader: SourceReader, limits: PositionLimits): Fetched | Promise<Fetched> {
    const { positions } = this.#context.replicas;
    const replica = this.#replica;
    const position = replica && reader.positionFor(replica.leaderEpoch);
    if (replica === undefined || !positions.canServe(replica, position!))
      return this.#readLeader(reader, limits);
    const { isToLead } = replica;
    const reading = positions.read(replica, position!, limits);
    const orLeader = (fetched: Fetched): Fetched | Promise<Fetched> =>
      isToLead || fetched.failure === undefined ? fetched : this.#readLeader(reader, limits);
    return reading instanceof Promise ? reading.then(orLeader) : orLeader(reading);
  }

  /** Call this when the partition's topic or the brokers have changed in the metadata. */
  followMetadata(): void {
    const { image } = this.#context.metadata;
    const { leader = -1, leaderEpoch = -1 } = image.topicById(this.topicId)?.partitions[this.partition] ?? {};
    if (leader !== this.#leadership?.leader || leaderEpoch !== this.#leadership.leaderEpoch) {
      this.#leadership = { topicId: this.topicId, partition: this.partition, leader, leaderEpoch };
      // The former leader may be cut off, and never respond.
      this.#cancelFetches();
    }
    this.onInvalidated();
  }

  onHighWatermark(): void {}

  onLastStableOffset(): void {
    this.#placeAll();
  }

  onInvalidated(): void {
    this.#findReplica();
    this.#placeAll();
  }

  close(): void {
    this.#replica?.unwatch(this);
    this.#cancelFetches();
  }

  #findReplica(): void {
    const { topicId, partition } = this;
    const found = this.#context.replicas.findPartition({ topic: undefined, topicId, partition });
    const replica = isFailure(found) ? undefined : found;
    if (replica === this.#replica) return;
    this.#replica?.unwatch(this);
    this.#replica = replica;
    replica?.watch(this);
  }

  #placeAll(): void {
    if (this.#waiting.size === 0) return;
    for (const reader of [...this.#waiting.keys()]) if (this.#waiting.has(reader)) this.#place(reader);
  }

  /** Wakes a waiting reader, or makes sure that the replica or the leader will do that. */
  #place(reader: SourceReader): void {
    const { positions } = this.#context.replicas;
    const replica = this.#replica;
    const position = replica && reader.positionFor(replica.leaderEpoch);
    if (replica === undefined || !positions.canServe(replica, position!)) this.#joinPoll(reader);
    else if (positions.isAtEnd(replica, position!)) this.#leavePoll(reader);
    else {
      this.stopWaiting(reader);
      reader.onReadable();
    }
  }

  #joinPoll(reader: SourceReader): void {
    const leadership = this.#leadership!;
    if (leadership.leader < 0 || this.#retry?.isWaiting === true) return;
    const position = reader.positionFor(leadership.leaderEpoch);
    const key = keyOf(position);
    if (this.#waiting.get(reader) !== key) this.#leavePoll(reader);
    let poll = this.#polls?.get(key);
    if (poll === undefined) {
      const { memoryShares } = this.#context;
      const waits = memoryShares.tryBeginWaitingFetch();
      // Polls that cannot wait begin with a backoff, so that those of many partitions are spread over time.
      if (!waits && this.#retry === undefined) {
        this.#retryLater(reader);
        return;
      }
      const request = { ...leadership, ...position, ...POLL_LIMITS, maxWaitMs: waits ? POLL_WAIT_MS : 0 };
      const started = (poll = this.#start(reader, request));
      (this.#polls ??= new Map()).set(key, poll);
      const onBug = (thrown: unknown): void => reader.owner.fail(thrown);
      poll.fetch.result
        .finally(() => waits && memoryShares.endWaitingFetch())
        .then((fetched) => this.#onPolled(key, started, fetched))
        .catch(onBug);
    }
    poll.readers.add(reader);
    this.#waiting.set(reader, key);
  }

  #leavePoll(reader: SourceReader): void {
    const key = this.#waiting.get(reader);
    if (key === undefined) return;
    this.#waiting.set(reader, undefined);
    const { fetch, readers } = this.#polls!.get(key)!;
    if (readers.delete(reader) && readers.size > 0) return;
    this.#polls!.delete(key);
    fetch.cancel();
  }

  #onPolled(key: string, poll: SharedFetch, fetched: Fetched): void {
    if (this.#polls?.get(key) !== poll) return;
    this.#polls.delete(key);
    for (const reader of poll.readers) this.#waiting.set(reader, undefined);
    if (
      fetched.isLeaderMissing === true ||
      (fetched.isAtEnd === true && poll.fetch.request.maxWaitMs === 0)
    ) {
      this.#retryLater([...poll.readers][0]!);
      return;
    }
    if (this.#retry?.isWaiting !== true) this.#retry = undefined;
    this.#findReplica();
    for (const reader of poll.readers) {
      if (!this.#waiting.has(reader)) continue;
      if (fetched.isAtEnd === true) this.#place(reader);
      else {
        this.stopWaiting(reader);
        reader.onReadable(fetched);
      }
    }
  }

  #retryLater({ owner }: SourceReader): void {
    const policy = { ...RETRY_BACKOFF, random: owner.random };
    this.#retry ??= new RetryTimer(this.#context.clock, policy, () => this.onInvalidated());
    this.#retry.backOff();
  }

  #readLeader(reader: SourceReader, limits: PositionLimits): Promise<Fetched> {
    const leadership = this.#leadership!;
    const position = reader.positionFor(leadership.leaderEpoch);
    const key = keyOf(position);
    const reads = (this.#reads ??= new Map<string, SharedFetch>());
    let read = reads.get(key);
    if (read === undefined) {
      const started = (read = this.#start(reader, { ...leadership, ...position, ...limits, maxWaitMs: 0 }));
      reads.set(key, read);
      const forget = (): unknown => reads.get(key) === started && reads.delete(key);
      read.fetch.result.then(forget, forget);
    }
    read.readers.add(reader);
    return read.fetch.result;
  }

  #start(first: SourceReader, request: LeaderFetch['request']): SharedFetch {
    const readers = new Set<SourceReader>();
    const onUnreachable = (error: TidemarkError): void => {
      for (const { owner } of [...readers]) owner.fail(error);
    };
    return { readers, fetch: new LeaderFetch(this.#context, first.owner.caller, request, onUnreachable) };
  }

  #cancelFetches(): void {
    for (const reader of this.#waiting.keys()) this.#leavePoll(reader);
    for (const { fetch } of this.#reads?.values() ?? []) fetch.cancel();
    this.#retry?.close();
    this.#polls = this.#reads = this.#retry = undefined;
  }
}
