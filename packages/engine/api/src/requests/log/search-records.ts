// LogService.SearchRecords: searches a partition on the broker, and returns only the matching records. The
// response's memory is released when it has been sent or the client has disconnected.

import { isFailure, type Failure } from '@tidemark/core';
import {
  failureDetail,
  MalformedRequest,
  type FetchedRecord,
  type SearchRecordsRequestOutput,
  type SearchRecordsResponse,
} from '@tidemark/messages';
import type { FoundRecord, PartitionAddress, RecordSearchRequest } from '@tidemark/replica';
import { checkedByHandler } from '../../access/access-rule.ts';
import { checkReadableTopic } from '../../access/readable-topic.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { handlePartitions, checkOffset } from '../partition-validation.ts';
import { chargeResponse } from './fetch.ts';
import { isolationLevelOf } from './isolation-level.ts';

/** Used when `max_records` is 0. */
const DEFAULT_RECORDS = 500;
/** Maximum number of selectors in a request. The size of each selector is limited separately. */
const MAX_SELECTORS = 100;

export const searchRecords = defineRequest({
  name: 'SearchRecords',
  cost: perEntry,
  allow: checkedByHandler,
  async handle(
    context: BrokerContext,
    request: SearchRecordsRequestOutput,
    call: ApiCall,
  ): Promise<SearchRecordsResponse> {
    const permission = topicPermission(context, call.caller, 'read');
    const quota = await waitForQuota(context, 'consumer_byte_rate', call);
    const [response] = await handlePartitions(
      [request],
      (wire, address) =>
        permission(wire) ?? checkReadableTopic(context, address) ?? accepted(wire, address, call),
      async ([wanted]) => {
        const page = await context.recordSearch.search(wanted!);
        return [isFailure(page) ? page : ((await chargeResponse(context, call, page.foundBytes)) ?? page)];
      },
      (wire, page): SearchRecordsResponse => {
        const { topic, topicId, partition } = wire;
        if (isFailure(page)) return { topic, topicId, partition, error: failureDetail(page) };
        quota.use('consumer_byte_rate', page.foundBytes);
        quota.use('request_percentage', page.workedMs);
        const { records, nextOffset, searchedCount, searchedBytes, skippedBytes } = page;
        return {
          topic,
          topicId,
          partition,
          nextOffset,
          searchedBytes,
          skippedBytes,
          records: records.map(toWireRecord),
          searchedRecords: searchedCount,
        };
      },
    );
    return response!;
  },
});

function accepted(
  request: SearchRecordsRequestOutput,
  address: PartitionAddress,
  call: ApiCall,
): RecordSearchRequest | Failure {
  const { selectors, maxRecords } = request;
  if (maxRecords < 0) throw new MalformedRequest(`max_records ${maxRecords} is negative`);
  if (selectors.length > MAX_SELECTORS) {
    const text = `the request has ${selectors.length} selectors, above the limit of ${MAX_SELECTORS}`;
    throw new MalformedRequest(text);
  }
  const fromOffset = checkOffset(request.fromOffset, 'from_offset');
  if (isFailure(fromOffset)) return fromOffset;
  const endOffset = checkOffset(request.endOffset, 'end_offset');
  if (isFailure(endOffset)) return endOffset;
  return {
    address,
    fromOffset,
    endOffset,
    selectors,
    maxRecords: maxRecords || DEFAULT_RECORDS,
    isolationLevel: isolationLevelOf(request.isolationLevel),
    isCancelled: () => call.isClosed,
  };
}

/** Converts a record for a response. Null keys and values are omitted. */
export function toWireRecord({
  offset,
  leaderEpoch,
  timestampMs,
  key,
  value,
  headers,
}: FoundRecord): FetchedRecord {
  return {
    offset,
    leaderEpoch,
    timestampMs,
    ...(key === null ? {} : { key }),
    ...(value === null ? {} : { value }),
    headers: headers.map((header) =>
      header.value === null ? { key: header.key } : { key: header.key, value: header.value },
    ),
  };
}
