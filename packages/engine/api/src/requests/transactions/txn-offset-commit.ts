// TransactionService.TxnOffsetCommit, at the coordinator of the group: the offsets count when the transaction
// commits.

import { failure, isFailure, type ErrorName, type Failure, type PartitionIndex } from '@tidemark/core';
import type { Generation } from '@tidemark/group';
import {
  failureDetail,
  type TxnOffsetCommitRequestOutput,
  type TxnOffsetCommitResponse,
} from '@tidemark/messages';
import { onTopics, allOf, onGroup, onTransactionalId } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import {
  checkNotQueue,
  callGroupCoordinator as requestedGroup,
  groupIdOf,
  instanceIdOf,
  memberIdOf,
  partitionResult,
  topicIdOf,
} from '../groups/group-requests.ts';
import { offsetsPartition, producerOf, toTransactionVersion } from './transaction-requests.ts';

export const txnOffsetCommit = defineRequest({
  name: 'TxnOffsetCommit',
  cost: perEntry,
  allow: allOf(onTransactionalId('write'), onGroup('read'), onTopics('offsets', 'read')),
  async handle(
    context: BrokerContext,
    request: TxnOffsetCommitRequestOutput,
    call: ApiCall,
  ): Promise<TxnOffsetCommitResponse> {
    const groupId = groupIdOf(request.groupId);
    const { producerId, producerEpoch } = producerOf(request);
    const { expected } = request;
    // `expected` needs one entry per offset. This check also fails if authorization has removed denied
    // offsets from the request.
    if (expected.length > 0 && expected.length !== request.offsets.length) {
      const message = `there are ${expected.length} expected offsets for ${request.offsets.length} permitted ones`;
      return { error: failureDetail(failure('INVALID_REQUEST', message)) };
    }
    // Add the group's offsets partition to the transaction, but only if this broker is the group's
    // coordinator.
    const error =
      checkNotQueue(context, groupId, 'INVALID_GROUP_ID') ??
      (await context.groups.joined(groupId, () => join(context, request), producerId));
    if (error !== undefined) return { error: failureDetail(error) };
    const response = await requestedGroup<'commitOffsets'>(context, call, {
      type: 'commitOffsets',
      groupId,
      producer: { producerId, producerEpoch },
      memberId: memberIdOf(request.memberId),
      instanceId: instanceIdOf(request.groupInstanceId),
      generation: request.generationId as Generation,
      offsets: request.offsets.map(({ topic, topicId, partition, offset, leaderEpoch, metadata }, at) => ({
        topic,
        topicId: topicIdOf(topicId),
        partition: partition as PartitionIndex,
        offset,
        leaderEpoch: leaderEpoch ?? -1,
        metadata,
        expected: expected[at],
      })),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return {
      results: request.offsets.map((offset, at) => partitionResult(offset, response.partitions[at]!.outcome)),
    };
  },
});

/**
 * Map from errors of the transaction coordinator to the errors that producers expect from TxnOffsetCommit.
 * Temporary errors become COORDINATOR_LOAD_IN_PROGRESS, which producers retry.
 */
const replaced: Partial<Record<ErrorName, ErrorName>> = {
  PRODUCER_FENCED: 'INVALID_PRODUCER_EPOCH',
  CONCURRENT_TRANSACTIONS: 'COORDINATOR_LOAD_IN_PROGRESS',
  COORDINATOR_NOT_AVAILABLE: 'COORDINATOR_LOAD_IN_PROGRESS',
  NOT_COORDINATOR: 'COORDINATOR_LOAD_IN_PROGRESS',
  NETWORK_EXCEPTION: 'COORDINATOR_LOAD_IN_PROGRESS',
  REQUEST_TIMED_OUT: 'COORDINATOR_LOAD_IN_PROGRESS',
  THROTTLING_QUOTA_EXCEEDED: 'COORDINATOR_LOAD_IN_PROGRESS',
  UNSUPPORTED_VERSION: 'COORDINATOR_LOAD_IN_PROGRESS',
};

async function join(
  context: BrokerContext,
  request: TxnOffsetCommitRequestOutput,
): Promise<Failure | undefined> {
  const topicPartition = await offsetsPartition(context, request.groupId);
  if (isFailure(topicPartition)) return topicPartition;
  const isAdded = toTransactionVersion(request.transactionVersion) === 2;
  const failed = await context.addPartitionsToTxnManager.request({
    ...producerOf(request),
    ...topicPartition,
    isAdded,
  });
  return failed && failure(replaced[failed.error] ?? failed.error, failed.message);
}
