// Gets the offsets that bindings need from the leaders of a topic.
//
// Contract: each leader first applies at least the metadata that this broker has at the time of the call.

import { fixedBackoff, retry, Sleeper } from '@tidemark/async';
import { integer, listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import type { BoundGroup, TopicPosition } from '@tidemark/controller';
import {
  failure,
  isFailure,
  MAX_INT32,
  type BrokerId,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  brokerCalls,
  leaderOf,
  type BrokerCalls,
  type CallContext,
  type Partition,
  type ReplicaManager,
} from '@tidemark/replica';
import type { ResolvedStartOffset } from '../group/index.ts';

export interface BindingPositionsOptions extends CallContext {
  readonly replicas: Pick<ReplicaManager, 'findPartition' | 'routes'>;
  readonly readBarrier: () => Promise<{ readonly ok: true } | Failure>;
}

export interface TopicRange {
  /** The log start offset of each partition, indexed by partition number. */
  readonly logStartOffsets: readonly number[];
  /** A position that lies after every record that was appended before the call of `rangeOf`. */
  readonly end: TopicPosition;
}

const TIMEOUT_MS = 2_000;

const count = integer<number>(Number.MAX_SAFE_INTEGER);
const partitionIndex = integer<PartitionIndex>(MAX_INT32);
const topicFields = { topicId: uuid<TopicId>(), imageOffset: count };
const rangesRequest = struct({ ...topicFields, partitions: listOf(partitionIndex) });
const logRange = struct({
  partition: partitionIndex,
  leaderEpoch: count,
  startOffset: count,
  endOffset: count,
});
const startRequest = struct({ ...topicFields, partition: partitionIndex, groupId: text, resetOffset: count });
type RangesRequest = CodecValue<typeof rangesRequest>;
type LogRange = CodecValue<typeof logRange>;
type StartRequest = CodecValue<typeof startRequest>;

export class BindingPositions {
  readonly #options: BindingPositionsOptions;
  readonly #ranges: BrokerCalls<RangesRequest, readonly LogRange[]>;
  readonly #starts: BrokerCalls<StartRequest, number>;

  constructor(options: BindingPositionsOptions) {
    this.#options = options;
    this.#ranges = brokerCalls(options, {
      kind: requestKinds.logRanges,
      timeoutMs: TIMEOUT_MS,
      request: rangesRequest,
      response: () => listOf(logRange),
      handle: async ({ topicId, imageOffset, partitions }) =>
        (await this.#catchUp(imageOffset)) ??
        allOrFailure(partitions.map((index) => this.#localRange(topicId, index))),
    });
    this.#starts = brokerCalls(options, {
      kind: requestKinds.boundStarts,
      timeoutMs: TIMEOUT_MS,
      request: startRequest,
      response: () => count,
      handle: async ({ topicId, imageOffset, partition: index, groupId, resetOffset }) => {
        const partition = (await this.#catchUp(imageOffset)) ?? this.#ledPartition(topicId, index);
        if (isFailure(partition)) return partition;
        return options.replicas.routes.stored(partition, groupId)?.startOffset(resetOffset) ?? resetOffset;
      },
    });
  }

  /**
   * Asks the leaders for the start and end offsets of all partitions. Fails unless every partition has a
   * leader, because a fenced leader may still append records, and keep them if it is elected again.
   */
  async rangeOf(topicId: TopicId): Promise<TopicRange | Failure> {
    const image = this.#options.image();
    const topic = image.topicById(topicId);
    if (topic === undefined) return failure('UNKNOWN_TOPIC_ID');
    const byLeader = new Map<BrokerId, PartitionIndex[]>();
    for (const { partition } of topic.partitions) {
      const leader = leaderOf(topic, partition);
      if (isFailure(leader)) return leader;
      if (!byLeader.has(leader)) byLeader.set(leader, []);
      byLeader.get(leader)!.push(partition);
    }
    const responses = await allOrFailure(
      [...byLeader].map(([leader, partitions]) =>
        this.#ranges.call(leader, { topicId, imageOffset: image.offset, partitions }),
      ),
    );
    // Report every failure as LEADER_NOT_AVAILABLE. That includes a leader that is still starting and does
    // not serve this kind of request yet.
    if (isFailure(responses))
      return failure(
        'LEADER_NOT_AVAILABLE',
        `a leader of ${topic.name} is not available: ${responses.message}`,
      );
    const ranges = responses.flat().sort((one, other) => one.partition - other.partition);
    return {
      logStartOffsets: ranges.map(({ startOffset }) => startOffset),
      end: {
        leaderEpochs: ranges.map(({ leaderEpoch }) => leaderEpoch),
        offsets: ranges.map(({ endOffset }) => endOffset),
      },
    };
  }

  /** See `PartitionRoute.startOffset`. Returns `reset` if the group is not bound to the topic. */
  async startOf(
    { topicId, groupId, partition }: BoundGroup & { readonly partition: PartitionIndex },
    reset: ResolvedStartOffset,
  ): Promise<ResolvedStartOffset | Failure> {
    const image = this.#options.image();
    if (image.bindings(topicId)?.get(groupId) === undefined) return reset;
    const request = { topicId, groupId, partition, imageOffset: image.offset, resetOffset: reset.offset };
    const offset = await this.#starts.callLeader(image.topicById(topicId), partition, request);
    return isFailure(offset) ? offset : { ok: true, offset };
  }

  async #catchUp(imageOffset: number): Promise<Failure | undefined> {
    const { image, readBarrier } = this.#options;
    const current = image().offset < imageOffset ? await readBarrier() : undefined;
    return isFailure(current) ? current : undefined;
  }

  #ledPartition(topicId: TopicId, index: PartitionIndex): Partition | Failure {
    const partition = this.#options.replicas.findPartition({ topic: undefined, topicId, partition: index });
    return isFailure(partition) ? partition : (partition.checkLeader(undefined) ?? partition);
  }

  async #localRange(topicId: TopicId, index: PartitionIndex): Promise<LogRange | Failure> {
    const partition = this.#ledPartition(topicId, index);
    if (isFailure(partition)) return partition;
    const { log, leaderEpoch } = partition;
    // Offsets are final only when they are written: a full disk reverts appends within the leader epoch.
    const appendedTo = log.nextOffset;
    const isWritten = (): boolean => log.logEndOffset >= Math.min(appendedTo, log.nextOffset);
    const unwritten = await retry(
      new Sleeper(this.#options.clock),
      { ...fixedBackoff(2), timeoutMs: TIMEOUT_MS / 2 },
      () =>
        Promise.resolve(
          isWritten()
            ? undefined
            : failure('REQUEST_TIMED_OUT', `the leader of ${log.name} is waiting for its disk`),
        ),
    );
    const range = {
      partition: index,
      leaderEpoch,
      startOffset: log.logStartOffset,
      endOffset: log.logEndOffset,
    };
    return unwritten ?? partition.checkLeader(leaderEpoch) ?? range;
  }
}

async function allOrFailure<T>(pending: readonly Promise<T | Failure>[]): Promise<readonly T[] | Failure> {
  const results: readonly (T | Failure)[] = await Promise.all(pending);
  return results.find(isFailure) ?? (results as readonly T[]);
}
