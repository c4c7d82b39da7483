// Reads and commits the offsets of a consumer's group, and fixes where a new group begins.

import type { StoredPosition } from '@tidemark/api';
import {
  CommittedOffsets,
  MEMBER_REMOVED_ERRORS,
  type ConsumerMembership,
  type CoordinatorCalls,
} from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, groupService, throwFromDetail } from '@tidemark/grpc';
import type { CommitOffsetsRequest } from '@tidemark/messages';
import {
  READ_SETTINGS,
  type PartitionPosition,
  type PartitionRef,
  type ReadingClient,
} from './reading-client.ts';
import { EARLIEST, findStart, partitionKey, type Start } from './start-position.ts';

type Condition = Pick<CommitOffsetsRequest, 'forwardOnly' | 'ifAbsent'>;

/** All methods reject with a retriable error if the coordinator is unavailable or the member's epoch has changed. */
export class GroupOffsets {
  readonly #client: ReadingClient;
  readonly #groupId: string;
  readonly #calls: CoordinatorCalls;
  readonly #membership: ConsumerMembership;
  readonly #stable: CommittedOffsets;

  constructor(
    client: ReadingClient,
    groupId: string,
    calls: CoordinatorCalls,
    membership: ConsumerMembership,
  ) {
    this.#client = client;
    this.#groupId = groupId;
    this.#calls = calls;
    this.#membership = membership;
    this.#stable = new CommittedOffsets(calls, groupId, () => this.#callOptions());
  }

  /**
   * Stores `start` for all partitions without an offset, also for those of other members. Their owners may look for
   * the latest offset only after this client has sent a record, or crash before they commit one.
   */
  async initialize(partitions: readonly PartitionRef[], start: Start): Promise<void> {
    const offsets = await this.#fetch(partitions);
    const known = new Set(offsets.filter(({ offset }) => offset >= 0).map(partitionKey));
    const begun = new Set(
      offsets.filter((each) => each.offset >= 0 || each.startsAtBeginning).map(({ topic }) => topic),
    );
    // The records of a partition that was added to a topic of the group are all new to it.
    const isAdded = ({ topic }: PartitionRef): boolean => start.kind === 'latest' && begun.has(topic);
    await this.#storeStart(
      partitions.filter((each) => !known.has(partitionKey(each)) && !isAdded(each)),
      start,
    );
  }

  /** Returns the committed position. It waits for an open transaction that may replace it. */
  async position(at: PartitionRef): Promise<PartitionPosition> {
    for (;;) {
      const { committed } = await this.#stable.find(at);
      if (committed !== undefined)
        return { ...at, offset: committed.offset, leaderEpoch: committed.leaderEpoch };
      await this.#storeStart([at], EARLIEST);
    }
  }

  async stored(partitions: readonly PartitionRef[]): Promise<readonly StoredPosition[]> {
    return (await this.#fetch(partitions)).filter(({ offset }) => offset >= 0);
  }

  async commit(positions: readonly PartitionPosition[], condition: Condition): Promise<void> {
    if (positions.length === 0) return;
    // Retries keep this identity. With a later one, they could overwrite the offset of another owner or of a seek.
    const { identity } = this.#membership;
    if (identity.generation < 0) throw rejoiningError();
    const request = {
      ...condition,
      groupId: this.#groupId,
      memberId: identity.memberId,
      generationId: identity.generation,
      offsets: positions.map(({ leaderEpoch, ...rest }) =>
        leaderEpoch < 0 ? rest : { ...rest, leaderEpoch },
      ),
    };
    const response = await this.#calls.call(groupService.CommitOffsets, () => request, this.#callOptions());
    const error = errorFromDetail(response.error);
    // The heartbeats get the same news. Only they tell a member that was replaced from one that must join again.
    if (
      error?.error === 'STALE_MEMBER_EPOCH' ||
      (error !== undefined && MEMBER_REMOVED_ERRORS.has(error.error))
    )
      throw rejoiningError();
    if (error !== undefined) throw error;
    for (const result of response.results) throwFromDetail(result.error);
  }

  async #storeStart(partitions: readonly PartitionRef[], start: Start): Promise<void> {
    await this.commit(await findStart(this.#client, start, partitions, this.#groupId), { ifAbsent: true });
  }

  async #fetch(wanted: readonly PartitionRef[]) {
    if (wanted.length === 0) return [];
    const partitions = wanted.map(({ topic, topicId, partition }) => ({ topic, topicId, partition }));
    const request = { groupId: this.#groupId, partitions };
    const { error, offsets } = await this.#calls.call(
      groupService.FetchOffsets,
      () => request,
      this.#callOptions(),
    );
    throwFromDetail(error);
    for (const offset of offsets) throwFromDetail(offset.error);
    return offsets;
  }

  #callOptions() {
    const { context, signal } = this.#client;
    return { signal, deadlineMs: context.clock.monotonicMs() + READ_SETTINGS.requestTimeoutMs };
  }
}

const rejoiningError = (): TidemarkError =>
  new TidemarkError(
    'COORDINATOR_NOT_AVAILABLE',
    'the membership of this consumer is changing; the broker tries again',
  );
