// Reads and commits the offsets of a consumer's group, and stores the starting offsets of a new group.

import type { StoredPosition } from '@tidemark/api';
import {
  CommittedOffsets,
  MEMBER_REMOVED_ERRORS,
  type ConsumerMembership,
  type CoordinatorCaller,
} from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, groupService, throwFromDetail } from '@tidemark/grpc';
import type { CommitOffsetsRequest } from '@tidemark/messages';
import { REQUEST_TIMEOUT_MS } from '../routed-calls.ts';
import type { PartitionPosition, PartitionRef, ReadingClient } from './reading-client.ts';
import { EARLIEST, findStart, partitionKey, type Start } from './start-position.ts';

/** A position with the metadata of its commit. */
export type CommittedPosition = PartitionPosition & { readonly metadata: string };

type Condition = Pick<CommitOffsetsRequest, 'forwardOnly' | 'ifAbsent'>;

/**
 * All methods reject with a retriable error if the coordinator is unavailable or the member's epoch has
 * changed.
 */
export class GroupOffsets {
  readonly #client: ReadingClient;
  readonly #groupId: string;
  readonly #calls: CoordinatorCaller;
  readonly #membership: ConsumerMembership;
  readonly #stable: CommittedOffsets;

  constructor(
    client: ReadingClient,
    groupId: string,
    calls: CoordinatorCaller,
    membership: ConsumerMembership,
  ) {
    this.#client = client;
    this.#groupId = groupId;
    this.#calls = calls;
    this.#membership = membership;
    this.#stable = new CommittedOffsets(calls, groupId, () => this.#callOptions());
  }

  /**
   * Commits the start position for all partitions that have no offset yet, including partitions of other
   * members. Leaving that to each owner could skip records when the group starts at `latest`:
   * 1. This client is told that it has joined, and produces a record.
   * 2. The partition's owner, or its successor after a crash, only now looks up the latest offset.
   * 3. The group starts after the record, and never receives it.
   */
  async initialize(partitions: readonly PartitionRef[], start: Start): Promise<void> {
    const candidates = await this.#candidates(partitions, start);
    if (candidates.length === 0) return;
    const positions = await findStart(this.#client, start, candidates, this.#groupId);
    // Another member may have begun the topic, even during the lookup, without knowing of an added partition.
    // The end that was found for that partition could then follow records that were written after its join.
    const usesEnds = start.kind === 'latest' || start.kind === 'time';
    const remaining = new Set(usesEnds ? await this.#unstarted(candidates, start) : candidates);
    const valid = positions.filter((_, at) => remaining.has(candidates[at]!));
    await this.commit(valid, { ifAbsent: true });
  }

  /**
   * Returns the committed position of a partition, after waiting for any open transaction that may change it.
   * If no offset exists, the earliest offset is committed first.
   */
  async position(at: PartitionRef): Promise<CommittedPosition> {
    for (;;) {
      const { committed } = await this.#stable.find(at);
      if (committed !== undefined)
        return {
          ...at,
          offset: committed.offset,
          leaderEpoch: committed.leaderEpoch,
          metadata: committed.metadata,
        };
      await this.commit(await findStart(this.#client, EARLIEST, [at], this.#groupId), { ifAbsent: true });
    }
  }

  /**
   * Returns the committed positions with one request. A position is undefined if `position` must be asked
   * instead, for example because of an open transaction or an error.
   */
  async stablePositions(
    wanted: readonly PartitionRef[],
  ): Promise<readonly (CommittedPosition | undefined)[]> {
    const offsets = await this.#request(wanted, true).catch((thrown: unknown) => {
      if (thrown instanceof TidemarkError) return [];
      throw thrown;
    });
    return wanted.map(({ topic, topicId, partition }, at) => {
      const found = offsets[at];
      if (
        found?.error !== null ||
        found.topicId !== topicId ||
        found.partition !== partition ||
        found.offset < 0
      )
        return undefined;
      const { offset, metadata } = found;
      return { topic, topicId, partition, offset, leaderEpoch: found.leaderEpoch ?? -1, metadata };
    });
  }

  async stored(partitions: readonly PartitionRef[]): Promise<readonly StoredPosition[]> {
    return (await this.#fetch(partitions)).filter(({ offset }) => offset >= 0);
  }

  async commit(
    positions: readonly (PartitionPosition & { readonly metadata?: string })[],
    condition: Condition,
  ): Promise<void> {
    if (positions.length === 0) return;
    // Capture the member ID and epoch once, so that retries reuse them. A retry with a newer epoch could
    // overwrite an offset that another owner or an operator's reset has stored in between.
    const { identity } = this.#membership;
    if (identity.generation < 0) throw rejoiningError();
    const request = {
      ...condition,
      groupId: this.#groupId,
      memberId: identity.memberId,
      generationId: identity.generation,
      offsets: positions.map(({ topic, topicId, partition, offset, leaderEpoch, metadata = '' }) =>
        leaderEpoch < 0
          ? { topic, topicId, partition, offset, metadata }
          : { topic, topicId, partition, offset, leaderEpoch, metadata },
      ),
    };
    const response = await this.#calls.call(groupService.CommitOffsets, () => request, this.#callOptions());
    const error = errorFromDetail(response.error);
    // Report a lost membership as retriable, and leave its handling to the heartbeats. They get the same
    // error, and only they can tell whether the member was replaced or has to rejoin.
    if (
      error?.error === 'STALE_MEMBER_EPOCH' ||
      (error !== undefined && MEMBER_REMOVED_ERRORS.has(error.error))
    )
      throw rejoiningError();
    if (error !== undefined) throw error;
    for (const result of response.results) throwFromDetail(result.error);
  }

  /**
   * Returns the partitions to which `start` may apply. Most members join a group that already reads their
   * topics, and the first partition of each topic is enough to show that.
   */
  async #candidates(partitions: readonly PartitionRef[], start: Start): Promise<PartitionRef[]> {
    if (start.kind === 'offsets') return this.#unstarted(partitions, start);
    const firsts = partitions.filter(({ partition }) => partition === 0);
    const topics = new Set((await this.#unstarted(firsts, start)).map(({ topic }) => topic));
    return partitions.filter(({ topic }) => topics.has(topic));
  }

  /**
   * Returns the partitions to which `start` applies. If the group already reads a topic, a partition without
   * an offset was added later. All its records are new to the group, so it begins at the earliest one, unless
   * `start` gives an offset for exactly this partition. The offsets in `start` never apply to the successor
   * of a topic that the group has read.
   */
  async #unstarted(partitions: readonly PartitionRef[], start: Start): Promise<PartitionRef[]> {
    const offsets = await this.#fetch(partitions);
    const placed = offsets.filter((each) => each.offset >= 0 || each.startsAtBeginning);
    const known = new Set(placed.map(partitionKey));
    const begun = new Set(placed.map(({ topic }) => topic));
    const isListed = (key: string): boolean =>
      start.kind === 'offsets' && start.offsets.has(key) && !known.has(key);
    return partitions.filter((each) => !begun.has(each.topic) || isListed(partitionKey(each)));
  }

  async #fetch(wanted: readonly PartitionRef[]) {
    const offsets = await this.#request(wanted, false);
    for (const offset of offsets) throwFromDetail(offset.error);
    return offsets;
  }

  async #request(wanted: readonly PartitionRef[], requireStable: boolean) {
    if (wanted.length === 0) return [];
    const partitions = wanted.map(({ topic, topicId, partition }) => ({ topic, topicId, partition }));
    const request = { groupId: this.#groupId, partitions, requireStable };
    const { error, offsets } = await this.#calls.call(
      groupService.FetchOffsets,
      () => request,
      this.#callOptions(),
    );
    throwFromDetail(error);
    return offsets;
  }

  #callOptions() {
    const { context, signal } = this.#client;
    return { signal, deadlineMs: context.clock.monotonicMs() + REQUEST_TIMEOUT_MS };
  }
}

const rejoiningError = (): TidemarkError =>
  new TidemarkError(
    'COORDINATOR_NOT_AVAILABLE',
    'the membership of this consumer is changing; the broker tries again',
  );
