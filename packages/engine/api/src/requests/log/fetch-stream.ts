// LogService.FetchStream: pushes batches as they become readable, within the reader's credit. While the
// transport accepts one push, the next one is read, but no more. A reader that stops reading therefore holds
// at most two pushes in memory.

import { MemoryMeter } from '@tidemark/async';
import { BufferLease, isFailure, type Failure } from '@tidemark/core';
import {
  MalformedRequest,
  type FetchPartitionResponse,
  type FetchPartitionOutput,
  type FetchStreamRequestOutput,
} from '@tidemark/messages';
import type {
  FetchSession,
  ReaderFilter,
  ReaderLocation,
  SessionPartition,
  SessionPush,
} from '@tidemark/replica';
import { topicPermission, type TopicPermission } from '../../access/topic-permission.ts';
import { HANDLER_BYTES } from '../../cost.ts';
import { DataMemory } from '../../memory/data-memory.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import { ReadQuota } from '../../quotas/read-quota.ts';
import { longWork, MIN_LONG_PARTITIONS } from '../../scheduling.ts';
import { checkPartitionAddress } from '../partition-validation.ts';
import { toFetchPartitionResponse } from './fetch-responses.ts';
import { checkFetchPartition } from './fetch.ts';
import { isolationLevelOf } from './isolation-level.ts';
import { readerFilterOf } from './reader-filter.ts';
import { readerLocationOf } from './reader-location.ts';

const DEFAULT_PUSH_BYTES = 1024 * 1024;

interface Push {
  readonly results: readonly FetchPartitionResponse[];
}
type Stream = MessageStream<FetchStreamRequestOutput, Push>;

export const fetchStream = defineStream({
  name: 'FetchStream',
  cost: HANDLER_BYTES,
  open(context: BrokerContext, stream: Stream): StreamHandler {
    const memory = new DataMemory(context.memoryShares, stream, 'fetch');
    const session = context.replicas.openFetchSession(memory);
    const permission = topicPermission(context, stream.caller, 'read');
    const quota = new ReadQuota(context.quotas.of(stream.caller));
    const filterOf = streamFilter(context, stream, quota);
    const meter = new MemoryMeter(stream.memory);
    let keptBytes = 0;
    stream.onMessage((message) => {
      const location = readerLocationOf(stream.caller, message.rackId);
      instruct(context, session, message, permission, filterOf(message), location);
      // Errors that the session has pushed stay in memory until the reader has taken them.
      keptBytes = stream.isBehind ? Math.max(keptBytes, 2 * session.heapBytes) : session.heapBytes;
      if (!meter.set(keptBytes, 0)) throw stream.memory.shortageError(keptBytes);
      // Answer a liveness probe with an empty message, unless data is already on its way to the reader and
      // serves as the answer.
      if (message.probe && !stream.isBehind) stream.send({ results: [] });
    });
    // When the reader half-closes the stream, it can grant no more credit. The remaining credit is still used
    // until the reader cancels.
    push(context, session, memory, stream, permission, quota).catch((thrown: unknown) => stream.fail(thrown));
    return { close: () => session.close() };
  },
});

type CheckedFilter = ReaderFilter | Failure | undefined;

/**
 * Returns a function that yields the stream's record filter for each message. Only the first message can set
 * the filter. If the filter is a group's, the permission on the group is checked again whenever partitions
 * are added.
 */
function streamFilter(context: BrokerContext, { caller }: Stream, quota: ReadQuota) {
  let first: FetchStreamRequestOutput | undefined;
  let filter: CheckedFilter;
  return (message: FetchStreamRequestOutput): CheckedFilter => {
    const isFirst = first === undefined;
    if (first === undefined || (first.inlineBindings === null && message.add.length > 0)) {
      // The partitions of the first message are not kept.
      filter = readerFilterOf(context, caller, (first ??= { ...message, add: [], remove: [] }), quota);
    }
    if (!isFirst && (message.inlineBindings !== null || (message.groupId ?? '') !== '')) {
      throw new MalformedRequest(
        'only the first message can set group_id or inline_bindings: open another stream',
      );
    }
    return filter;
  };
}

/** Applies one message from the reader. */
function instruct(
  context: BrokerContext,
  session: FetchSession,
  message: FetchStreamRequestOutput,
  permission: TopicPermission,
  filter: CheckedFilter,
  location: ReaderLocation | undefined,
): void {
  const { creditBytes, maxBytes, minBytes, maxWaitMs } = message;
  for (const [name, value] of Object.entries({ creditBytes, maxBytes, minBytes, maxWaitMs })) {
    if (value < 0 || !Number.isSafeInteger(value))
      throw new MalformedRequest(`${name} ${value} is out of range`);
  }
  const serverMax = context.config.get('fetch.max.bytes');
  session.limit({
    ...(maxBytes > 0 ? { maxBytes: Math.min(maxBytes, serverMax) } : {}),
    ...(minBytes > 0 ? { minBytes: Math.min(minBytes, serverMax) } : {}),
    ...(maxWaitMs > 0 ? { maxWaitMs } : {}),
  });
  for (const reference of message.remove) {
    const address = checkPartitionAddress(reference);
    if ('ok' in address) throw new MalformedRequest(address.message);
    session.remove(address);
  }
  const isolationLevel = isolationLevelOf(message.isolationLevel);
  for (const wire of message.add) {
    if (isFailure(filter)) reject(session, wire, filter);
    else add(session, wire, permission, { isolationLevel, filter, location });
  }
  session.grant(creditBytes);
}

function add(
  session: FetchSession,
  wire: FetchPartitionOutput,
  permission: TopicPermission,
  reader: Pick<SessionPartition, 'isolationLevel' | 'filter' | 'location'>,
): void {
  const address = checkPartitionAddress(wire);
  const checked = 'ok' in address ? address : (permission(wire) ?? checkFetchPartition(wire, address));
  if (isFailure(checked)) {
    reject(session, wire, checked);
    return;
  }
  const maxBytes = wire.partitionMaxBytes === 0 ? DEFAULT_PUSH_BYTES : checked.maxBytes;
  session.add(Object.assign(checked, { maxBytes, positionId: wire.positionId }, reader));
}

/** The address may be invalid, so the error is returned under the names from the request. */
function reject(session: FetchSession, wire: FetchPartitionOutput, failed: Failure): void {
  const { topic, topicId, partition } = wire;
  session.reject({ topic, topicId, partition }, failed, wire.positionId);
}

async function push(
  context: BrokerContext,
  session: FetchSession,
  memory: DataMemory,
  stream: Stream,
  permission: TopicPermission,
  quota: ReadQuota,
): Promise<void> {
  const metrics = context.metrics.rpc('FetchStream');
  const { caller, traceParent } = stream;
  const traffic = context.traffic.of(caller);
  // Waits for the quota before reading, because data that cannot be sent yet would hold memory that other
  // readers need.
  const next = async () => {
    if (quota.waitMs > 0) await quota.ready(() => stream.isClosed);
    const lease = new BufferLease();
    return { lease, pushes: await session.next(lease, () => quota.sliceBytes) };
  };
  let upcoming = next();
  for (;;) {
    const { lease, pushes } = await upcoming;
    if (pushes === undefined) return;
    let bytes = 0;
    for (const each of pushes) bytes += each.sizeBytes;
    quota.sent(bytes);
    traffic.fetched(pushes);
    upcoming = next();
    if (pushes.length >= MIN_LONG_PARTITIONS) await longWork(context, caller).pause();
    if (stream.isClosed) {
      lease.release();
      memory.release(bytes);
      continue;
    }
    const startedMs = context.clock.monotonicMs();
    const span = context.tracing.fetch('push', traceParent);
    try {
      await stream.sent({ results: pushes.map((each) => responseOf(each, permission)) });
    } finally {
      lease.release();
      memory.release(bytes);
      metrics.responseBytes += bytes;
    }
    const failed = pushes.find((each) => each.failure !== undefined)?.failure;
    metrics.observe(context.clock.monotonicMs() - startedMs, failed !== undefined);
    span?.end({ 'tidemark.partitions': pushes.length, 'tidemark.bytes': bytes }, failed?.error);
  }
}

/** Checks the permission again, because it may have been revoked since the data was read. */
function responseOf(each: SessionPush, permission: TopicPermission): FetchPartitionResponse {
  const { topic = '', topicId = '', partition } = each;
  const wire = { topic, topicId, partition };
  return toFetchPartitionResponse(wire, each.positionId, permission(wire) ?? each);
}
