// LogService.OffsetForLeaderEpoch: returns the end offset of a leader epoch. After a failover, clients use it
// to detect log truncation (KIP-320).

import { failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type OffsetForLeaderEpochRequestOutput,
  type OffsetForLeaderEpochResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkEpoch, handlePartitionsInTurns } from '../partition-validation.ts';

export const offsetForLeaderEpoch = defineRequest({
  name: 'OffsetForLeaderEpoch',
  cost: perEntry,
  allow: onTopics('partitions', 'describe'),
  async handle(
    context: BrokerContext,
    request: OffsetForLeaderEpochRequestOutput,
    call: ApiCall,
  ): Promise<OffsetForLeaderEpochResponse> {
    const results = await handlePartitionsInTurns(
      longWork(context, call.caller),
      request.partitions,
      (wire, address) => {
        const currentLeaderEpoch = checkEpoch(wire.currentLeaderEpoch, 'current_leader_epoch');
        if (isFailure(currentLeaderEpoch)) return currentLeaderEpoch;
        const leaderEpoch = checkEpoch(wire.leaderEpoch, 'leader_epoch');
        if (isFailure(leaderEpoch)) return leaderEpoch;
        return leaderEpoch === undefined
          ? failure('INVALID_REQUEST', 'leader_epoch -1 is not a valid epoch')
          : { address, currentLeaderEpoch, leaderEpoch };
      },
      (accepted) => context.replicas.offsetForLeaderEpoch(accepted),
      ({ topic, topicId, partition }, result) =>
        isFailure(result)
          ? { topic, topicId, partition, error: failureDetail(result), leaderEpoch: -1, endOffset: -1 }
          : {
              topic: result.topic ?? topic,
              topicId: result.topicId ?? topicId,
              partition,
              error: result.failure === undefined ? null : failureDetail(result.failure),
              leaderEpoch: result.leaderEpoch,
              endOffset: result.endOffset,
            },
    );
    return { results };
  },
});
