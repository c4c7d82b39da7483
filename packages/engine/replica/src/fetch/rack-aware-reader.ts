// Reads a partition for a consumer, or redirects the consumer to the replica that should serve it (KIP-392).
// Used by long polls and streams.
//
// Contract: only the leader selects a follower. A follower that cannot serve a consumer names the leader
// instead of returning an error, because clients differ in how they handle errors of followers: some keep the
// follower, and some reset their position.

import { obstacleOf } from '@tidemark/controller';
import { isFailure, type BrokerId, type Failure, type Offset } from '@tidemark/core';
import { findTopicIn } from '../hosted-partitions.ts';
import type { Partition } from '../partition.ts';
import type { ReplicaContext } from '../replication/replica-context.ts';
import type { FetchOutcome, FetchPartition, ReaderFilter, ReaderLocation } from '../requests.ts';
import type { FilteredReader } from './filtered-reader.ts';
import { fetchFailure, redirectOutcome, emptyOutcome, type ReadRange } from './partition-read.ts';
import { RecentRedirects } from './recent-redirects.ts';

export class RackAwareReader {
  readonly #context: ReplicaContext;
  readonly #reader: FilteredReader;
  readonly #redirects: RecentRedirects;

  constructor(context: ReplicaContext, reader: FilteredReader) {
    this.#context = context;
    this.#reader = reader;
    this.#redirects = new RecentRedirects(context.clock);
  }

  /** Like `FilteredReader.read`. With a `location`, the outcome can be a redirect. */
  read(
    partition: Partition,
    range: ReadRange,
    filter: ReaderFilter | undefined,
  ): FetchOutcome | Promise<FetchOutcome> {
    const { location } = range;
    if (location === undefined) return this.#reader.read(partition, range, filter);
    const allowsFollowers = this.#isEnabled && !this.#reader.needsLeader(partition, filter);
    const follower = allowsFollowers ? this.#selectFollower(partition, range, location) : undefined;
    if (follower !== undefined) {
      this.#context.observer?.redirected('follower');
      return { ...emptyOutcome(partition, range.offset), preferredReadReplica: follower };
    }
    const isAllowed = allowsFollowers && this.#mayServeAsFollower(partition, range.offset, location);
    const reading = this.#reader.read(
      partition,
      isAllowed ? range : { ...range, location: undefined },
      filter,
    );
    const finish = (outcome: FetchOutcome): FetchOutcome => {
      if (outcome.failure !== undefined) return this.#redirectToLeader(outcome, range.currentLeaderEpoch);
      if (isAllowed) partition.following?.consumerRead();
      return outcome;
    };
    return reading instanceof Promise ? reading.then(finish) : finish(reading);
  }

  /** The outcome for a partition without an open replica on this broker, for example after a reassignment. */
  missing(
    { address, currentLeaderEpoch }: FetchPartition,
    error: Failure,
    location: ReaderLocation | undefined,
  ): FetchOutcome {
    const outcome = fetchFailure(address, error);
    return location === undefined ? outcome : this.#redirectToLeader(outcome, currentLeaderEpoch);
  }

  /** Counts the bytes of a response. */
  responded(location: ReaderLocation | undefined, bytes: number): void {
    if (location === undefined) return;
    this.#context.observer?.fetchedWithRack(location.rack === this.#rack ? 'same' : 'other', bytes);
  }

  get #isEnabled(): boolean {
    return this.#context.settings.readsFromLeaderOnly !== true;
  }

  get #rack(): string {
    return this.#context.image().broker(this.#context.self)?.rack ?? '';
  }

  /**
   * Returns the fit follower in the consumer's rack to which this leader should redirect the consumer.
   * Undefined if this broker responds itself, with records or an error.
   */
  #selectFollower(partition: Partition, range: ReadRange, location: ReaderLocation): BrokerId | undefined {
    const { leading, log, settings } = partition;
    if (leading === undefined || location.rack === this.#rack) return undefined;
    if (leading.isIsolated || partition.checkEpoch(range.currentLeaderEpoch) !== undefined) return undefined;
    if (range.offset < log.logStartOffset || settings.accessMode === 'write-only') return undefined;
    const image = this.#context.image();
    // A follower needs local records only from the end of the remote log on, because it can read earlier ones
    // from the object store.
    const localOffset = Math.max(range.offset, log.remoteEndOffset) as Offset;
    const near = leading
      .readableFollowers(localOffset)
      .filter(
        (id) => image.broker(id)?.rack === location.rack && obstacleOf(image, id, 'unfit') === undefined,
      );
    if (near.length === 0 || !this.#redirects.tryAdd(partition, location, range.offset)) return undefined;
    return near[partition.index % near.length];
  }

  #mayServeAsFollower(partition: Partition, offset: Offset, { rack }: ReaderLocation): boolean {
    if (!partition.hasLeader) {
      return offset >= this.#context.image().missedDeletionOffset(partition.topicId, partition.index);
    }
    // Do not serve a consumer from another rack. It may be here only because this broker used to be the
    // leader.
    if (rack !== this.#rack) return false;
    // A follower without contact to the controller may have outdated ACLs and settings, so it must not keep
    // serving new records. If its replication is interrupted, it has no new records and may serve the old
    // ones.
    return partition.following?.isInterrupted === true || !this.#context.isIsolated();
  }

  /** Returns `failed` if the consumer needs its error, or if there is no other broker to go to. */
  #redirectToLeader(failed: FetchOutcome, currentLeaderEpoch: number | undefined): FetchOutcome {
    const { self, image, isIsolated, observer } = this.#context;
    const topic = findTopicIn(image(), failed.topic, failed.topicId);
    const current = isFailure(topic) ? undefined : topic.partitions[failed.partition];
    if (current === undefined || this.#rack === '') return failed;
    const { leader, leaderEpoch } = current;
    if (leader === -1 || leader === self) return failed;
    // Return the error instead of a redirect if the leader epochs differ. A consumer with an older epoch must
    // validate its position (KIP-320), and one with a newer epoch knows the leader better than this broker.
    // An isolated broker redirects the latter anyway.
    const epoch = currentLeaderEpoch ?? leaderEpoch;
    if (epoch < leaderEpoch || (epoch > leaderEpoch && !isIsolated())) return failed;
    observer?.redirected('leader');
    return redirectOutcome(failed, leader);
  }
}
