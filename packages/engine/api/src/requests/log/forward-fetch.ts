// LogService.ForwardFetch: reads one partition for the readers on another broker, which has no replica that
// can serve them. That broker checks their permissions and charges their quotas, because several of them can
// share the response.

import { BufferLease, failure, isFailure, joinBytes, TidemarkError, type Failure } from '@tidemark/core';
import { failureDetail, type ForwardFetchRequestOutput, type ForwardFetchResponse } from '@tidemark/messages';
import type { Partition, PositionOutcome } from '@tidemark/replica';
import { onlyForBrokers } from '../../access/access-rule.ts';
import { ANONYMOUS_CALLER } from '../../access/caller.ts';
import { recordsCost } from '../../cost.ts';
import { DataMemory } from '../../memory/data-memory.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkEpoch, checkOffset, checkPartitionAddress } from '../partition-validation.ts';

export const forwardFetch = defineRequest({
  name: 'ForwardFetch',
  cost: recordsCost,
  allow: onlyForBrokers,
  async handle(
    context: BrokerContext,
    request: ForwardFetchRequestOutput,
    call: ApiCall,
  ): Promise<ForwardFetchResponse> {
    if (context.listenerKind !== 'PEER')
      throw new TidemarkError(
        'CLUSTER_AUTHORIZATION_FAILED',
        'only brokers can call ForwardFetch; use ReadRecords',
      );
    const outcome = await read(context, request, call);
    if (isFailure(outcome)) return { error: failureDetail(outcome) };
    const { failure: failed, lastStableOffset, nextOffset, parts, sizeBytes, movedTo, scan } = outcome;
    if (failed !== undefined) return { error: failureDetail(failed) };
    context.metrics.rpc('ForwardFetch').responseBytes += sizeBytes;
    return {
      lastStableOffset,
      nextOffset,
      batches: joinBytes(parts, sizeBytes),
      abortedTransactions: [...outcome.aborted],
      isDownloading: outcome.download !== undefined,
      isPostponed: outcome.isPostponed === true,
      ...(movedTo && { movedOffset: movedTo.offset, movedLeaderEpoch: movedTo.leaderEpoch }),
      ...(scan && { removedBytes: scan.removedBytes, filterMs: scan.workedMs }),
    };
  },
});

async function read(
  context: BrokerContext,
  request: ForwardFetchRequestOutput,
  call: ApiCall,
): Promise<PositionOutcome | Failure> {
  const { positions } = context.replicas;
  const { fetchOffset, lastFetchedEpoch, groupId, maxWaitMs, atLeastOne, earlierDownloads } = request;
  const offset = checkOffset(fetchOffset, 'fetch_offset');
  if (isFailure(offset)) return offset;
  const position = { offset, lastFetchedEpoch, groupId };
  const found = findLeader(context, request);
  if (isFailure(found)) return found;
  if (maxWaitMs > 0 && positions.isAtEnd(found, position)) {
    if (!context.memoryShares.tryBeginWaitingFetch())
      return failure('THROTTLING_QUOTA_EXCEEDED', 'too many fetches wait for records; try again later');
    const waiting = positions.wait(found, maxWaitMs);
    call.onEnd(() => waiting.cancel());
    const reason = await waiting.woken;
    context.memoryShares.endWaitingFetch();
    if (reason === 'cancelled') return failure('NOT_LEADER_OR_FOLLOWER', 'this broker is shutting down');
  }
  // The caller's part of the share does not apply, because other clients can wait for the same response.
  const shared = { caller: ANONYMOUS_CALLER, memory: call.memory, reset: () => call.reset() };
  const memory = new DataMemory(context.memoryShares, shared, 'fetch');
  const maxBytes = Math.max(0, Math.min(request.maxBytes, memory.maxBytes));
  if (!memory.tryAcquire(maxBytes) && !(await memory.acquire(maxBytes)))
    return failure('THROTTLING_QUOTA_EXCEEDED', 'the fetch has ended while it waited for memory');
  const partition = findLeader(context, request);
  if (isFailure(partition)) return partition;
  const lease = new BufferLease();
  call.onEnd(() => lease.release());
  const outcome = await positions.read(partition, position, {
    maxBytes,
    atLeastOne,
    earlierDownloads,
    lease,
  });
  memory.release(maxBytes - outcome.sizeBytes);
  return call.isClosed ? failure('REQUEST_TIMED_OUT', 'the request was cancelled') : outcome;
}

function findLeader({ replicas }: BrokerContext, request: ForwardFetchRequestOutput): Partition | Failure {
  const address = checkPartitionAddress({
    topic: '',
    topicId: request.topicId,
    partition: request.partition,
  });
  if (isFailure(address)) return address;
  const leaderEpoch = checkEpoch(request.currentLeaderEpoch, 'current_leader_epoch');
  if (isFailure(leaderEpoch)) return leaderEpoch;
  const partition = replicas.findPartition(address);
  return isFailure(partition) ? partition : (partition.checkLeader(leaderEpoch) ?? partition);
}
