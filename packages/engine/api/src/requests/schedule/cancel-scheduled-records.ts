// ScheduleService.CancelScheduledRecords.

import { isFailure } from '@tidemark/core';
import { identifyJob } from '@tidemark/delivery';
import type { CancelScheduledRecordsRequestOutput, CancelScheduledRecordsResponse } from '@tidemark/messages';
import { decodePayload } from '@tidemark/schedule';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset } from '../partition-validation.ts';
import {
  callScheduleCoordinator,
  handleScheduleItems,
  changeScheduledRecord,
  requestedLeaderEpoch,
  requesterOf,
} from './schedule-requests.ts';

export const cancelScheduledRecords = defineRequest({
  name: 'CancelScheduledRecords',
  cost: perEntry,
  allow: onTopics('records', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { records }: CancelScheduledRecordsRequestOutput,
    { caller }: ApiCall,
  ): Promise<CancelScheduledRecordsResponse> {
    const results = await handleScheduleItems(
      context,
      records,
      ({ offset }) => offset + 1,
      async (wire, destination, topic) => {
        const offset = checkOffset(wire.offset, 'offset');
        if (isFailure(offset)) return offset;
        const requester = requesterOf(context, caller, topic);
        const leaderEpoch = requestedLeaderEpoch(wire);
        const cancel = () =>
          changeScheduledRecord(context, 'cancel', { destination, offset, leaderEpoch, dueMs: 0, requester });
        if (context.eventLogs.logOf(topic) === undefined) return cancel();
        // The topic belongs to a queue, so the cancellation must be recorded under the job's ID. That ID
        // comes from the scheduled record's headers, so read the record first.
        const none = { isWaiting: false, leaderEpoch: -1, dueMs: 0, payload: new Uint8Array(0) };
        const read = await callScheduleCoordinator(context, 'read', { destination, offset }, none);
        if (isFailure(read)) return read;
        if (!read.isWaiting || (leaderEpoch ?? read.leaderEpoch) !== read.leaderEpoch) return cancel();
        const position = { ...destination, offset };
        const job = identifyJob(
          { ...position, leaderEpoch: read.leaderEpoch },
          decodePayload(read.payload).headers,
          0,
        );
        const cancellation = { position, job, reason: 'cancelled', isDelayed: true } as const;
        return context.jobs.cancellations.run(
          topic,
          [cancellation],
          cancel,
          ({ result }) => result === 'CANCELLED',
        );
      },
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});
