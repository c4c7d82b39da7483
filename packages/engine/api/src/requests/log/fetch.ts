// Fetch: the long poll of Kafka's protocol. The response's memory is released when it has been sent, or when
// the client has disconnected and the adapter's handler has settled.

import { BufferLease, type Failure, failure, isFailure, TidemarkError } from '@tidemark/core';
import {
  MalformedRequest,
  type FetchPartitionOutput,
  type FetchRequestOutput,
  type FetchResponseData,
} from '@tidemark/messages';
import {
  fetchSizeBytes,
  type FetchOutcome,
  type FetchPartition,
  type PartitionAddress,
} from '@tidemark/replica';
import { checkedByHandler } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { entriesAt } from '../../cost.ts';
import { DataMemory } from '../../memory/data-memory.ts';
import type { BrokerContext } from '../../node-context.ts';
import type { RequestSpan } from '../../ports.ts';
import { FetchQuota } from '../../quotas/fetch-quota.ts';
import { ReadQuota } from '../../quotas/read-quota.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { handlePartitions, checkEpoch, checkOffset, checkPartitionCount } from '../partition-validation.ts';
import { toFetchPartitionResponse } from './fetch-responses.ts';
import { isolationLevelOf } from './isolation-level.ts';
import { readerFilterOf } from './reader-filter.ts';
import { readerLocationOf } from './reader-location.ts';

/** Used when `partition_max_bytes` is 0. Same as Kafka's default for max.partition.fetch.bytes. */
const DEFAULT_PARTITION_BYTES = 1024 * 1024;
/** Upper limit for `max_wait_ms`. Clients that want to wait longer send another request. */
const MAX_WAIT_MS = 5 * 60_000;

export function checkFetchPartition(
  wire: FetchPartitionOutput,
  address: PartitionAddress,
): FetchPartition | Failure {
  const fetchOffset = checkOffset(wire.fetchOffset, 'fetch_offset');
  if (isFailure(fetchOffset)) return fetchOffset;
  const currentLeaderEpoch = checkEpoch(wire.currentLeaderEpoch, 'current_leader_epoch');
  if (isFailure(currentLeaderEpoch)) return currentLeaderEpoch;
  const lastFetchedEpoch = checkEpoch(wire.lastFetchedEpoch, 'last_fetched_epoch');
  if (isFailure(lastFetchedEpoch)) return lastFetchedEpoch;
  if (wire.partitionMaxBytes < 0) {
    return failure('INVALID_REQUEST', `partition_max_bytes ${wire.partitionMaxBytes} is negative`);
  }
  const maxBytes = wire.partitionMaxBytes === 0 ? DEFAULT_PARTITION_BYTES : wire.partitionMaxBytes;
  return { address, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, maxBytes };
}

export const fetch = defineRequest({
  name: 'Fetch',
  cost: entriesAt(1024),
  allow: checkedByHandler,
  handle(context: BrokerContext, request: FetchRequestOutput, call: ApiCall): Promise<FetchResponseData> {
    checkNotNegative('max_wait_ms', request.maxWaitMs);
    checkNotNegative('min_bytes', request.minBytes);
    checkNotNegative('max_bytes', request.maxBytes);
    if (request.partitions.length === 0) throw new MalformedRequest('the request contains no partitions');
    checkPartitionCount(request);
    const span = context.tracing.fetch('fetch', call.traceParent);
    const response = fetched(context, request, call);
    return span === undefined ? response : traced(span, request, response);
  },
});

function checkNotNegative(name: string, value: number): void {
  if (value < 0) throw new MalformedRequest(`${name} ${value} is negative`);
}

async function traced(
  span: RequestSpan,
  request: FetchRequestOutput,
  response: Promise<FetchResponseData>,
): Promise<FetchResponseData> {
  const ended = { 'tidemark.partitions': request.partitions.length };
  try {
    const result = await response;
    const bytes = result.results.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const failed = result.results.find(({ error }) => error !== undefined)?.error?.name;
    span.end({ ...ended, 'tidemark.bytes': bytes }, failed);
    return result;
  } catch (thrown) {
    span.end(ended, String(thrown));
    throw thrown;
  }
}

async function fetched(
  context: BrokerContext,
  request: FetchRequestOutput,
  call: ApiCall,
): Promise<FetchResponseData> {
  const { caller } = call;
  const permission = topicPermission(context, caller, 'read');
  const meter = new ReadQuota(context.quotas.of(caller));
  const quota = new FetchQuota(meter, context.clock, call);
  let maxWaitMs = Math.min(request.maxWaitMs, MAX_WAIT_MS);
  const held = quota.hold(maxWaitMs);
  if (held !== undefined) {
    const endMs = context.clock.monotonicMs() + maxWaitMs;
    await held;
    maxWaitMs = Math.max(0, Math.floor(endMs - context.clock.monotonicMs()));
  }
  const filter = readerFilterOf(context, caller, request, meter);
  if (isFailure(filter)) {
    return {
      results: request.partitions.map((wire) => toFetchPartitionResponse(wire, wire.positionId, filter)),
      throttleMs: 0,
    };
  }
  let throttleMs = 0;
  const isolationLevel = isolationLevelOf(request.isolationLevel);
  const maxBytes = Math.min(
    request.maxBytes || Infinity,
    context.config.get('fetch.max.bytes'),
    quota.admit(),
  );
  // A fetch that was held has already been counted.
  if (maxBytes === 0 && held === undefined) context.metrics.security.throttled('consumer_byte_rate');
  const results = await handlePartitions(
    request.partitions,
    (wire, address) => permission(wire) ?? checkFetchPartition(wire, address),
    async (partitions): Promise<readonly (FetchOutcome | Failure)[]> => {
      const lease = new BufferLease();
      // The end of the call would be too early. The adapter still reads the batches if the client has left.
      call.memory.onFree(() => lease.release());
      const fetching = context.replicas.fetch({
        // Respond immediately if the client must learn of a rejected partition or of its throttle time.
        maxWaitMs: partitions.length < request.partitions.length || maxBytes === 0 ? 0 : maxWaitMs,
        minBytes: request.minBytes,
        maxBytes,
        isolationLevel,
        partitions,
        lease,
        memory: new DataMemory(context.memoryShares, call, 'fetch'),
        filter,
        location: readerLocationOf(caller, request.rackId),
      });
      call.onEnd(() => fetching.cancel());
      const response = await fetching.response;
      if (isFailure(response)) throw TidemarkError.from(response);
      const fits = quota.maySend(fetchSizeBytes(response.outcomes));
      const outcomes = fits ? response.outcomes : response.outcomes.map(withoutRecords);
      const sizeBytes = fetchSizeBytes(outcomes);
      throttleMs = Math.max(response.throttleMs, quota.sent(sizeBytes));
      context.traffic.of(caller).fetched(outcomes);
      context.metrics.rpc('Fetch').responseBytes += sizeBytes;
      return outcomes.length === 0 ? partitions.map(() => cancelled) : outcomes;
    },
    (wire, result) => toFetchPartitionResponse(wire, wire.positionId, result),
  );
  return { results, throttleMs };
}

const withoutRecords = (outcome: FetchOutcome): FetchOutcome =>
  outcome.sizeBytes === 0 ? outcome : { ...outcome, parts: [], sizeBytes: 0, aborted: [] };

const cancelled = failure('REQUEST_TIMED_OUT', 'the request was cancelled');

/**
 * Charges the records that a call has read for its response, until the call ends. The call's price must
 * include them while it waits here.
 */
export async function chargeResponse(
  context: BrokerContext,
  call: ApiCall,
  bytes: number,
): Promise<Failure | undefined> {
  if (bytes === 0) return undefined;
  context.metrics.rpc('Fetch').responseBytes += bytes;
  if (await new DataMemory(context.memoryShares, call, 'fetch').acquire(bytes)) return undefined;
  return failure('THROTTLING_QUOTA_EXCEEDED', 'the call has ended while its response waited for memory');
}
