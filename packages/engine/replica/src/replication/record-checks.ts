// Asks a leader whether its log continues a history that contains certain records. An offset and a leader
// epoch name one record for all time, so no record has to be read.

import { flag, integer, listOf, optional, struct, uuid, type CodecValue } from '@tidemark/codec';
import {
  isFailure,
  MAX_INT32,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type CallContext } from '../calls/broker-calls.ts';
import type { Partition } from '../partition.ts';
import type { PartitionAddress } from '../requests.ts';

/** The most records in one request. */
export const MAX_RECORD_CHECKS = 1_000;

const recordCheck = struct({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  /** The current leader epoch. */
  leaderEpoch: integer<LeaderEpoch>(MAX_INT32),
  /** The offset of the record, and the leader epoch in which it was appended. */
  offset: integer<Offset>(Number.MAX_SAFE_INTEGER),
  epoch: integer<LeaderEpoch>(MAX_INT32),
});
type RecordCheck = CodecValue<typeof recordCheck>;

/**
 * Resolves with whether the leader has each record, in order, or with undefined where that is unknown. A
 * record that retention or compaction has removed still counts.
 */
export type CheckRecords = (
  leader: BrokerId,
  checks: readonly RecordCheck[],
) => Promise<readonly (boolean | undefined)[]>;

/** Serves the checks on this broker, and returns the means to send them. */
export function recordChecks(
  context: CallContext,
  timeoutMs: number,
  find: (address: PartitionAddress) => Partition | Failure,
): CheckRecords {
  const hasRecord = ({
    topicId,
    partition,
    leaderEpoch,
    offset,
    epoch,
  }: RecordCheck): boolean | undefined => {
    const found = find({ topic: undefined, topicId, partition });
    if (isFailure(found) || found.checkLeader(leaderEpoch) !== undefined) return undefined;
    return offset < (found.log.endOffsetForEpoch(epoch)?.endOffset ?? 0);
  };
  const calls = brokerCalls(context, {
    kind: requestKinds.recordChecks,
    timeoutMs,
    request: listOf(recordCheck),
    response: () => listOf(optional(flag)),
    handle: (checks) => Promise.resolve(checks.map(hasRecord)),
  });
  return async (leader, checks) => {
    const results = await calls.call(leader, checks);
    if (!isFailure(results)) return results;
    // A leader of 0.1.0 cannot tell, so the metadata alone decides, as it does in that version.
    return checks.map(() => (results.error === 'UNSUPPORTED_VERSION' ? true : undefined));
  };
}
