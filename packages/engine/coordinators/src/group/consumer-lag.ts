// Adds up the lag of the consumer groups that this broker coordinates, with one request to each leader of
// their partitions.
//
// Contract: reads no log, so the lag is a difference of offsets. Partitions without a committed offset or
// without a leader are left out.

import { integer, listOf, struct, uuid, type CodecValue } from '@tidemark/codec';
import { isFailure, type BrokerId, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, CpuThrottle, leaderOf, type CallContext, type ReplicaManager } from '@tidemark/replica';
import type { GroupCoordinator } from './group-coordinator.ts';

export interface ConsumerLagOptions extends CallContext {
  readonly groups: Pick<GroupCoordinator, 'listEach' | 'fetchOffsets'>;
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
}

/**
 * Resolves with the total lag, in offsets. The result is undefined if a leader does not respond, a group has
 * just moved, or the groups have more than 50,000 committed offsets.
 */
export type ConsumerLag = () => Promise<number | undefined>;

const TIMEOUT_MS = 2_000;
/**
 * Above this number of committed offsets, no lag is computed. This limits the work and the size of a request.
 */
const MAX_OFFSETS = 50_000;
/**
 * Limits the average work per call: a result is reused by one later call for every 2,000 offsets that it
 * covers. A metadata change discards the result, because groups may have moved to other brokers.
 */
const OFFSETS_PER_CALL = 2_000;

const amount = integer<number>(Number.MAX_SAFE_INTEGER);
const positionCodec = struct({ topicId: uuid<TopicId>(), partition: amount, offset: amount });
const lagCodec = struct({ lag: amount });
type Position = CodecValue<typeof positionCodec>;

export function consumerLag(options: ConsumerLagOptions): ConsumerLag {
  const calls = brokerCalls<readonly Position[], CodecValue<typeof lagCodec>>(options, {
    kind: requestKinds.consumerLag,
    timeoutMs: TIMEOUT_MS,
    request: listOf(positionCodec),
    response: () => lagCodec,
    handle: (positions) => Promise.resolve(localLag(options, positions)),
  });
  let latest = { lag: 0, metadataOffset: -1, repeats: 0 };
  return async () => {
    const image = options.image();
    if (image.offset === latest.metadataOffset && latest.repeats-- > 0) return latest.lag;
    const byLeader = await committedPositions(options);
    if (byLeader === undefined) return undefined;
    const responses = await Promise.all(
      Array.from(byLeader, ([leader, positions]) => calls.call(leader, positions)),
    );
    let sum = 0;
    for (const response of responses) {
      if (isFailure(response)) return undefined;
      sum += response.lag;
    }
    const count = [...byLeader.values()].reduce((total, { length }) => total + length, 0);
    latest = { lag: sum, metadataOffset: image.offset, repeats: Math.floor(count / OFFSETS_PER_CALL) };
    return sum;
  };
}

async function committedPositions({
  clock,
  groups,
  image,
}: ConsumerLagOptions): Promise<ReadonlyMap<BrokerId, readonly Position[]> | undefined> {
  const byLeader = new Map<BrokerId, Position[]>();
  const pace = new CpuThrottle(clock);
  const all = [...groups.listEach()].flat().filter(({ offsetCount }) => offsetCount > 0);
  if (all.reduce((sum, { offsetCount }) => sum + offsetCount, 0) > MAX_OFFSETS) return undefined;
  pace.begin();
  for (const { groupId } of all) {
    const fetched = groups.fetchOffsets(groupId, undefined);
    if (!fetched.ok) return undefined;
    for (const { topic: name, partition, committed } of fetched.offsets) {
      const topic = image().topicByName(name);
      // Negative offsets stand for the start or the end of the partition.
      if (topic === undefined || committed === undefined || committed.offset < 0) continue;
      const leader = leaderOf(topic, partition);
      if (isFailure(leader)) continue;
      const positions = byLeader.get(leader) ?? [];
      positions.push({ topicId: topic.id, partition, offset: committed.offset });
      byLeader.set(leader, positions);
    }
    await pace.keep();
  }
  return byLeader;
}

function localLag(
  { replicas }: ConsumerLagOptions,
  positions: readonly Position[],
): { lag: number } | Failure {
  let lag = 0;
  for (const { topicId, partition, offset } of positions) {
    const found = replicas.findPartition({
      topic: undefined,
      topicId,
      partition: partition as PartitionIndex,
    });
    if (isFailure(found)) return found;
    lag += Math.max(0, found.highWatermark - Math.max(offset, found.log.logStartOffset));
  }
  return { lag };
}
