// The lag of the consumer groups that this broker coordinates, with one request to each leader of their
// partitions. The leaders count the records, because some offsets have none that a consumer can get.
//
// Contract: every call settles within the timeout of one request.

import { integer, listOf, struct, trailingOptional, uuid, type CodecValue } from '@tidemark/codec';
import { isFailure, type BrokerId, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  brokerCalls,
  CpuThrottle,
  leaderOf,
  type BrokerCalls,
  type CallContext,
  type PartitionAddress,
} from '@tidemark/replica';
import type { GroupCoordinator } from './group-coordinator.ts';

export interface ConsumerLagOptions extends CallContext {
  readonly groups: Pick<GroupCoordinator, 'listEach' | 'fetchOffsets'>;
  /** The `RecordCounter` of the package `delivery`. */
  readonly recordCounter: {
    count(
      positions: readonly { readonly address: PartitionAddress; readonly fromOffset: number }[],
      options: { readonly callers: number },
    ): Promise<{ readonly counts: readonly ({ readonly ok: true; readonly count: number } | Failure)[] }>;
  };
}

/** A committed offset. */
interface GroupPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

const TIMEOUT_MS = 2_000;
/** Above this number of committed offsets, no total is computed. This limits the work. */
const MAX_OFFSETS = 50_000;
/**
 * Limits the average work for the total: a result is reused by one later call for every 2,000 offsets that it
 * covers. A metadata change discards the result, because groups may have moved to other brokers.
 */
const OFFSETS_PER_CALL = 2_000;

const amount = integer<number>(Number.MAX_SAFE_INTEGER);
const positionCodec = struct({ topicId: uuid<TopicId>(), partition: amount, offset: amount });
const lagCodec = struct({
  /** The sum of the known lags. */
  lag: amount,
  /** The lag of each position, or -1 if it is unknown. Brokers of 0.1.0 send only the sum. */
  lags: trailingOptional(listOf(integer<number>(Number.MAX_SAFE_INTEGER - 1, -1))),
});
type Position = CodecValue<typeof positionCodec>;
type Lags = CodecValue<typeof lagCodec>;

export class ConsumerLag {
  readonly #options: ConsumerLagOptions;
  readonly #calls: BrokerCalls<readonly Position[], Lags>;
  #latest = { lag: 0, metadataOffset: -1, repeats: 0 };

  constructor(options: ConsumerLagOptions) {
    this.#options = options;
    this.#calls = brokerCalls<readonly Position[], Lags>(options, {
      kind: requestKinds.consumerLag,
      timeoutMs: TIMEOUT_MS,
      request: listOf(positionCodec),
      response: () => lagCodec,
      handle: (positions) => this.#count(positions),
    });
  }

  /** Returns the lag of each position in records, or undefined if no leader has told it. */
  async each(positions: readonly GroupPosition[]): Promise<readonly (number | undefined)[]> {
    const lags = new Array<number | undefined>(positions.length).fill(undefined);
    for (const { indexes, response } of await this.#askLeaders(positions)) {
      if (isFailure(response)) continue;
      for (const [at, lag] of response.lags?.entries() ?? []) if (lag >= 0) lags[indexes[at]!] = lag;
    }
    return lags;
  }

  /**
   * Returns the lag of all groups in records, without the partitions that have no leader. The result is
   * undefined if a leader does not respond, a group has just moved, or the groups have more than 50,000
   * committed offsets.
   */
  async total(): Promise<number | undefined> {
    const metadataOffset = this.#options.image().offset;
    if (metadataOffset === this.#latest.metadataOffset && this.#latest.repeats-- > 0) return this.#latest.lag;
    const positions = await this.#committedPositions();
    if (positions === undefined) return undefined;
    let lag = 0;
    for (const { response } of await this.#askLeaders(positions)) {
      if (isFailure(response) || response.lags?.includes(-1) === true) return undefined;
      lag += response.lag;
    }
    this.#latest = { lag, metadataOffset, repeats: Math.floor(positions.length / OFFSETS_PER_CALL) };
    return lag;
  }

  async #committedPositions(): Promise<readonly GroupPosition[] | undefined> {
    const { clock, groups } = this.#options;
    const positions: GroupPosition[] = [];
    const pace = new CpuThrottle(clock);
    const all = [...groups.listEach()].flat().filter(({ offsetCount }) => offsetCount > 0);
    if (all.reduce((sum, { offsetCount }) => sum + offsetCount, 0) > MAX_OFFSETS) return undefined;
    pace.begin();
    for (const { groupId } of all) {
      const fetched = groups.fetchOffsets(groupId, undefined);
      if (!fetched.ok) return undefined;
      for (const { topic, partition, committed } of fetched.offsets) {
        // Negative offsets stand for the start or the end of the partition.
        if (committed !== undefined && committed.offset >= 0)
          positions.push({ topic, partition, offset: committed.offset });
      }
      await pace.keep();
    }
    return positions;
  }

  /** Returns the response of each leader, with the indexes of its positions. */
  #askLeaders(positions: readonly GroupPosition[]) {
    const image = this.#options.image();
    const byLeader = new Map<BrokerId, { readonly indexes: number[]; readonly led: Position[] }>();
    for (const [at, { topic: name, partition, offset }] of positions.entries()) {
      const topic = image.topicByName(name);
      const leader = leaderOf(topic, partition);
      if (topic === undefined || isFailure(leader)) continue;
      const request = byLeader.get(leader) ?? { indexes: [], led: [] };
      request.indexes.push(at);
      request.led.push({ topicId: topic.id, partition, offset });
      byLeader.set(leader, request);
    }
    return Promise.all(
      Array.from(byLeader, async ([leader, { indexes, led }]) => ({
        indexes,
        response: await this.#calls.call(leader, led),
      })),
    );
  }

  async #count(positions: readonly Position[]): Promise<Lags> {
    const { image, recordCounter } = this.#options;
    const { counts } = await recordCounter.count(
      positions.map(({ topicId, partition, offset }) => ({
        address: { topic: undefined, topicId, partition: partition as PartitionIndex },
        fromOffset: offset,
      })),
      // Every broker asks for the groups that it coordinates.
      { callers: Math.max(1, image().brokers().length) },
    );
    const lags = counts.map((each) => (isFailure(each) ? -1 : each.count));
    return { lag: lags.reduce((sum, lag) => sum + Math.max(0, lag), 0), lags };
  }
}
