// ScheduleService.ListScheduledRecords: lists waiting records, with their content if requested.

import { isFailure, type Failure, type Offset } from '@tidemark/core';
import type { ListScheduledRecordsRequestOutput, ListScheduledRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { checkReadableTopic } from '../../access/readable-topic.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { decodeScheduleContent } from './schedule-content.ts';
import { handleScheduleItems, callScheduleCoordinator } from './schedule-requests.ts';

const MAX_COUNT = 1_000;
/**
 * Limit on the record content in one response. Records beyond the limit are listed without content, which the
 * client can request separately.
 */
const MAX_CONTENT_BYTES = 1_048_576;

export const listScheduledRecords = defineRequest({
  name: 'ListScheduledRecords',
  cost: perEntry,
  allow: onTopics('partitions', 'read'),
  async handle(
    context: BrokerContext,
    { partitions, maxCount: requested, includeContent }: ListScheduledRecordsRequestOutput,
    call: ApiCall,
  ): Promise<ListScheduledRecordsResponse> {
    const maxCount = requested <= 0 ? MAX_COUNT : Math.min(requested, MAX_COUNT);
    const quota = includeContent ? await waitForQuota(context, 'consumer_byte_rate', call) : undefined;
    // Total size of the content included so far, over all partitions of the request.
    let contentBytes = 0;
    const results = await handleScheduleItems(
      context,
      partitions,
      (_wire, { lastStableOffset }) => lastStableOffset,
      async (
        wire,
        destination,
      ): Promise<{ readonly records: readonly object[]; readonly topicId?: string } | Failure> => {
        const writeOnly = includeContent ? checkReadableTopic(context, destination) : undefined;
        if (writeOnly !== undefined) return writeOnly;
        const fromOffset = Math.max(0, wire.fromOffset) as Offset;
        const request = { destination, fromOffset, maxCount };
        const listed = await callScheduleCoordinator(context, 'list', request, { records: [] });
        if (isFailure(listed)) return listed;
        const records: object[] = [];
        for (const [at, { offset, leaderEpoch, dueMs, sizeBytes }] of listed.records.entries()) {
          const record = {
            offset,
            leaderEpoch,
            deliverAtMs: dueMs,
            sizeBytes,
            owner: listed.owners?.[at] ?? '',
          };
          const isShown =
            includeContent && (contentBytes === 0 || contentBytes + sizeBytes <= MAX_CONTENT_BYTES);
          if (!isShown) {
            records.push(record);
            continue;
          }
          contentBytes += sizeBytes;
          quota?.use('consumer_byte_rate', sizeBytes);
          const none = { isWaiting: false, leaderEpoch, dueMs, payload: new Uint8Array(0) };
          const found = await callScheduleCoordinator(context, 'read', { destination, offset }, none);
          if (isFailure(found)) return found;
          // Skip a record that has stopped waiting since it was listed, for example because it was delivered.
          if (found.isWaiting) records.push({ ...record, content: decodeScheduleContent(found.payload) });
        }
        return { records, topicId: destination.topicId };
      },
      { records: [] },
    );
    return { results } as ListScheduledRecordsResponse;
  },
});
