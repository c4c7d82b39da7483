// GroupService.FetchOffsets: returns a group's committed offsets.
//
// If another broker has just become the coordinator, this broker may not know that yet and return outdated
// offsets, so consumers would read records again. In a group that uses transactions, that would break
// exactly-once processing, so the broker first confirms that it is still the coordinator.

import type { ResolvedOffset } from '@tidemark/coordinators';
import { failure, isFailure, type Failure } from '@tidemark/core';
import {
  failureDetail,
  type CommittedOffset,
  type FetchOffsetsRequestOutput,
  type FetchOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onEveryTopic, onGroup } from '../../access/access-rule.ts';
import { offsetsCost } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { checkDistinctPartitions, groupIdOf, memberIdOf, toOffsetPartition } from './group-requests.ts';

/**
 * Timeout for confirming that this broker is still the coordinator. It is long enough to outlast a controller
 * election.
 */
const CURRENT_WITHIN_MS = 5_000;

const unsure = ({ message }: Failure): Failure =>
  failure(
    'COORDINATOR_NOT_AVAILABLE',
    `the broker cannot tell whether it is still the coordinator: ${message}`,
  );

export const fetchOffsets = defineRequest({
  name: 'FetchOffsets',
  cost: offsetsCost,
  allow: allOf(
    onGroup('describe'),
    onEveryTopic('partitions', 'describe'),
    // A request without partitions lists all topics.
    { kind: 'filter', response: 'offsets', type: 'topic', name: 'topic' },
  ),
  async handle(
    { groups, metadata }: BrokerContext,
    { groupId, memberId, memberEpoch, partitions, allPartitions, requireStable }: FetchOffsetsRequestOutput,
  ): Promise<FetchOffsetsResponse> {
    const repeated = checkDistinctPartitions(partitions);
    if (repeated !== undefined) return { error: failureDetail(repeated) };
    if (requireStable && groups.usesTransactions(groupIdOf(groupId))) {
      const current = await metadata.readBarrier(CURRENT_WITHIN_MS);
      if (isFailure(current)) return { error: failureDetail(unsure(current)) };
    }
    const isMember = memberId !== '' || memberEpoch > 0;
    const fenced = isMember
      ? groups.checkEpoch(groupIdOf(groupId), memberIdOf(memberId), memberEpoch)
      : undefined;
    if (fenced !== undefined) return { error: failureDetail(fenced) };
    const fetched = groups.fetchOffsets(
      groupIdOf(groupId),
      allPartitions ? undefined : partitions.map(toOffsetPartition),
    );
    if (!fetched.ok) return { error: failureDetail(fetched) };
    const isUnstable = ({ isPending }: ResolvedOffset): boolean => requireStable && isPending;
    // A partition whose only offset belongs to an open transaction is listed only with `requireStable`, and
    // then with an error.
    const isListed = (served: ResolvedOffset): boolean =>
      served.committed !== undefined || isUnstable(served);
    const offsets = allPartitions ? fetched.offsets.filter(isListed) : fetched.offsets;
    return {
      offsets: offsets.map((served) => (isUnstable(served) ? unstable(served) : offsetResponse(served))),
    };
  },
});

const unstable = ({ topic, topicId, partition }: ResolvedOffset): CommittedOffset => ({
  topic,
  topicId: topicId ?? '',
  partition,
  offset: -1,
  error: failureDetail(failure('UNSTABLE_OFFSET_COMMIT')),
});

function offsetResponse(served: ResolvedOffset): CommittedOffset {
  const { topic, topicId = '', partition, committed, startsAtBeginning, rejection } = served;
  if (rejection !== undefined)
    return { topic, topicId, partition, offset: -1, error: failureDetail(rejection) };
  if (committed === undefined) return { topic, topicId, partition, offset: -1, startsAtBeginning };
  const { offset, leaderEpoch, metadata, commitTimestampMs } = committed;
  return leaderEpoch < 0
    ? { topic, topicId, partition, offset, metadata, commitTimestampMs }
    : { topic, topicId, partition, offset, leaderEpoch, metadata, commitTimestampMs };
}
