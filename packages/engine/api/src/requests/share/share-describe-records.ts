// Shows an operator what a share group has done with single records.

import { isFailure, type Failure, type Offset } from '@tidemark/core';
import {
  failureDetail,
  type ShareDescribeRecordsRequestOutput,
  type ShareDescribeRecordsResponse,
  type ShareRecordState,
} from '@tidemark/messages';
import type { DescribedRecordState } from '@tidemark/queue';
import type { PartitionAddress } from '@tidemark/replica';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkOffset, checkPartitionCount, handlePartitionsInTurns } from '../partition-validation.ts';
import { toSharePartitionResponse } from './share-requests.ts';

interface Accepted {
  readonly address: PartitionAddress;
  readonly offset: Offset;
}

const STATES: Readonly<Record<DescribedRecordState, ShareRecordState>> = {
  available: 'SHARE_RECORD_STATE_AVAILABLE',
  acquired: 'SHARE_RECORD_STATE_ACQUIRED',
  waiting: 'SHARE_RECORD_STATE_WAITING',
  blocked: 'SHARE_RECORD_STATE_BLOCKED',
  acknowledged: 'SHARE_RECORD_STATE_ACKNOWLEDGED',
  archived: 'SHARE_RECORD_STATE_ARCHIVED',
  passed: 'SHARE_RECORD_STATE_PASSED',
};

export const shareDescribeRecords = defineRequest({
  name: 'ShareDescribeRecords',
  cost: perEntry,
  allow: onGroup('describe'),
  async handle(
    context: BrokerContext,
    request: ShareDescribeRecordsRequestOutput,
    call: ApiCall,
  ): Promise<ShareDescribeRecordsResponse> {
    checkPartitionCount(request);
    const permission = topicPermission(context, call.caller, 'describe');
    const results = await handlePartitionsInTurns(
      longWork(context, call.caller),
      request.partitions,
      (wire, address): Accepted | Failure => {
        const offset = checkOffset(wire.offset, 'offset');
        return permission(wire) ?? (isFailure(offset) ? offset : { address, offset });
      },
      (accepted) =>
        Promise.all(
          accepted.map(({ address, offset }) =>
            context.sharePartitions.describe(request.groupId, address, offset),
          ),
        ),
      (wire, found) => {
        if (isFailure(found)) return toSharePartitionResponse(context, wire, found);
        const { topic, topicId, partition } = wire;
        const { state, deliveryCount, member, remainingMs, pausedDeadLetters: paused } = found;
        return {
          topic,
          topicId,
          partition,
          state: STATES[state],
          deliveryCount,
          memberId: member ?? '',
          remainingMs: Math.ceil(remainingMs ?? 0),
          ...(paused && { pausedDeadLetters: paused.count, deadLetterError: failureDetail(paused.error) }),
        };
      },
    );
    return { results };
  },
});
