// ShareFetch: locks records for a member of a share group and returns them (KIP-932). The
// response's memory is released when it has been sent or the client has disconnected.

import { isFailure, type Failure } from '@tidemark/core';
import {
  NOTHING_ACQUIRED,
  sizeOfDeliveries,
  type AcquiredBatches,
  type SharePartitionLeader,
} from '@tidemark/delivery';
import {
  MalformedRequest,
  type ShareFetchPartitionResponse,
  type ShareFetchRequestOutput,
  type ShareFetchResponseData,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { checkReadableTopic } from '../../access/readable-topic.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { entriesAt } from '../../cost.ts';
import { DataMemory } from '../../memory/data-memory.ts';
import type { BrokerContext } from '../../node-context.ts';
import { MAX_THROTTLE_MS, MIN_THROTTLED_WAIT_MS, ReadQuota } from '../../quotas/read-quota.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import type { CallerTraffic } from '../../traffic/traffic-meter.ts';
import { handlePartitions, checkPartitionCount, type WirePartition } from '../partition-validation.ts';
import { workerName } from './job-content.ts';
import { checkShareMember, toSharePartitionResponse } from './share-requests.ts';

/** Upper limit for `maxWaitMs`. Clients that want to wait longer send another request. */
const MAX_WAIT_MS = 5 * 60_000;
/** Used when `max_records` is 0. Same as Kafka's default for max.poll.records. */
const DEFAULT_RECORDS = 500;

export const shareFetch = defineRequest({
  name: 'ShareFetch',
  cost: entriesAt(1024),
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: ShareFetchRequestOutput,
    call: ApiCall,
  ): Promise<ShareFetchResponseData> {
    const { groupId, memberId, exact: isExact, endsFormerLocks, withMarkers } = request;
    checkPartitionCount(request);
    checkLimits(request);
    const startedMs = context.clock.monotonicMs();
    let lockedAtMs = Infinity;
    const maxRecords = request.maxRecords || DEFAULT_RECORDS;
    const maxBytes = Math.min(request.maxBytes || Infinity, context.config.get('fetch.max.bytes'));
    const rejected = await checkShareMember(context, request);
    if (rejected !== undefined) return rejected;
    call.caller.connection?.addGroup(groupId);
    const permission = topicPermission(context, call.caller, 'read');
    const quota = new ReadQuota(context.quotas.of(call.caller));
    let maxWaitMs = Math.min(request.maxWaitMs, MAX_WAIT_MS);
    let isThrottled = quota.waitMs > 0;
    if (isThrottled) {
      // The client's timeout is based on `maxWaitMs`, so the wait for the quota is a part of that time.
      await quota.ready(() => call.isClosed, startedMs + Math.max(maxWaitMs, MIN_THROTTLED_WAIT_MS));
      maxWaitMs = Math.max(0, Math.floor(startedMs + maxWaitMs - context.clock.monotonicMs()));
      isThrottled = quota.waitMs > 0;
    }
    let sizeBytes = 0;
    let rateLimited = false;
    const results = await handlePartitions(
      request.partitions,
      (wire, address): SharePartitionLeader | Failure =>
        permission(wire) ??
        checkReadableTopic(context, address) ??
        context.sharePartitions.find(groupId, address),
      async (partitions) => {
        if (isThrottled) {
          rateLimited = partitions[0]?.isRateLimited ?? false;
          return partitions.map(() => NOTHING_ACQUIRED);
        }
        const fetching = context.sharePartitions.fetch({
          partitions,
          member: memberId,
          memory: new DataMemory(context.memoryShares, call, 'fetch'),
          worker: workerName(call.caller),
          maxRecords,
          maxBytes: Math.min(maxBytes, quota.sliceBytes),
          isExact,
          endsFormerLocks,
          withMarkers,
          meter: quota,
          minBytes: Math.min(request.minBytes, quota.sliceBytes),
          reportsStarts: request.reportsStarts,
          // If a partition cannot be read, respond immediately so that the client learns of the error.
          maxWaitMs: partitions.length < request.partitions.length ? 0 : maxWaitMs,
        });
        call.onEnd(() => fetching.cancel());
        call.onEndWait?.(() => fetching.cancel());
        const deliveries = await fetching.response;
        sizeBytes = sizeOfDeliveries(deliveries);
        rateLimited = partitions[0]?.isRateLimited ?? false;
        context.metrics.rpc('Fetch').responseBytes += sizeBytes;
        if (call.isClosed) takeBack(memberId, partitions, deliveries);
        else countTraffic(context.traffic.of(call.caller), partitions, deliveries);
        for (const each of deliveries) {
          if (!isFailure(each)) lockedAtMs = Math.min(lockedAtMs, each.lockedAtMs);
        }
        return deliveries;
      },
      (wire, result) => fetchResponse(context, wire, result),
    );
    const lockDurationMs = context.sharePartitions.lockMs(groupId);
    const waitedMs = lockedAtMs === Infinity ? 0 : Math.floor(lockedAtMs - startedMs);
    const throttleMs = Math.min(quota.sent(sizeBytes), MAX_THROTTLE_MS);
    const deliveryLimit = context.sharePartitions.deliveryLimit(groupId);
    const prefetchLimited = context.sharePartitions.limitsPrefetch(groupId);
    return { results, throttleMs, lockDurationMs, waitedMs, rateLimited, prefetchLimited, deliveryLimit };
  },
});

function checkLimits(request: ShareFetchRequestOutput): void {
  for (const [name, value] of [
    ['max_wait_ms', request.maxWaitMs],
    ['min_bytes', request.minBytes],
    ['max_bytes', request.maxBytes],
    ['max_records', request.maxRecords],
  ] as const) {
    if (value < 0) throw new MalformedRequest(`${name} ${value} is negative`);
  }
}

/** Releases records that were locked for a client that disconnected before it could receive them. */
function takeBack(
  memberId: string,
  partitions: readonly SharePartitionLeader[],
  deliveries: readonly (AcquiredBatches | Failure)[],
): void {
  for (const [at, delivery] of deliveries.entries()) {
    if (!isFailure(delivery)) partitions[at]!.deliveries.takeBack(memberId, delivery.acquired);
  }
}

function countTraffic(
  traffic: CallerTraffic,
  partitions: readonly SharePartitionLeader[],
  deliveries: readonly (AcquiredBatches | Failure)[],
): void {
  for (const [at, delivery] of deliveries.entries()) {
    if (isFailure(delivery) || delivery.sizeBytes === 0) continue;
    const { topic, index } = partitions[at]!.partition;
    const records = delivery.acquired.reduce((sum, each) => sum + each.lastOffset + 1 - each.firstOffset, 0);
    traffic.delivered(topic, index, delivery.sizeBytes, records);
  }
}

function fetchResponse(
  context: BrokerContext,
  wire: WirePartition,
  result: AcquiredBatches | Failure,
): ShareFetchPartitionResponse {
  if (isFailure(result))
    return { acquired: [], parts: [], sizeBytes: 0, ...toSharePartitionResponse(context, wire, result) };
  const { acquired, parts, sizeBytes } = result;
  return { acquired, parts, sizeBytes, topic: wire.topic, topicId: wire.topicId, partition: wire.partition };
}
