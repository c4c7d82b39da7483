// LogService.DeleteRecords: raises the log start offset of partitions on every in-sync replica.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type DeleteRecordsRequestOutput,
  type DeleteRecordsResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkOffset, handlePartitionsInTurns } from '../partition-validation.ts';
import { requestTimeoutOf } from '../request-timeout.ts';

export const deleteRecords = defineRequest({
  name: 'DeleteRecords',
  cost: perEntry,
  allow: onTopics('partitions', 'delete'),
  async handle(
    context: BrokerContext,
    request: DeleteRecordsRequestOutput,
    call: ApiCall,
  ): Promise<DeleteRecordsResponse> {
    const results = await handlePartitionsInTurns(
      longWork(context, call.caller),
      request.partitions,
      (wire, address) => {
        if (wire.beforeOffset === -1) return { address, beforeOffset: undefined };
        const beforeOffset = checkOffset(wire.beforeOffset, 'before_offset');
        return isFailure(beforeOffset) ? beforeOffset : { address, beforeOffset };
      },
      (accepted) => context.replicas.deleteRecords(accepted, requestTimeoutOf(request)),
      ({ topic, topicId, partition }, result) =>
        isFailure(result)
          ? { topic, topicId, partition, error: failureDetail(result), logStartOffset: -1 }
          : {
              topic: result.topic ?? topic,
              topicId: result.topicId ?? topicId,
              partition,
              error: result.failure === undefined ? null : failureDetail(result.failure),
              logStartOffset: result.logStartOffset,
            },
    );
    return { results };
  },
});
