// LogService.ForwardProduce: appends the batches that another broker has packed for its clients.
//
// Contract: all clients of that broker share the stream, so it never pauses. A batch that would have to wait
// for a quota or for memory is not appended, and its result says when to send it again.

import {
  isFailure,
  isSparseView,
  releaseBytes,
  retainBytes,
  TidemarkError,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type {
  ForwardedBatchOutput,
  ForwardedResult,
  ForwardProduceRequestOutput,
  ForwardProduceResponse,
} from '@tidemark/messages';
import { ownerOf } from '../../access/caller.ts';
import { HANDLER_BYTES } from '../../cost.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import { startProduce } from '../log/produce-partitions.ts';
import { producePermission } from '../log/produce-permission.ts';

/** How long the leader waits for its followers before the sender has to ask again. */
const COMMIT_TIMEOUT_MS = 5_000;
const MEMORY_BACKOFF_MS = 50;
/** The heap of a batch until it has its result. */
const BATCH_BYTES = 3 * 1024;

type Stream = MessageStream<ForwardProduceRequestOutput, ForwardProduceResponse>;

export const forwardProduce = defineStream({
  name: 'ForwardProduce',
  cost: HANDLER_BYTES,
  borrowsBytes: true,
  open(context: BrokerContext, stream: Stream): StreamHandler {
    // Only brokers may open this stream. Each batch names its own principal, so a client could use it to
    // impersonate any user.
    if (context.listenerKind !== 'PEER') {
      const text = 'only brokers can call ForwardProduce; use ProduceRecords';
      stream.fail(new TidemarkError('CLUSTER_AUTHORIZATION_FAILED', text));
      return {};
    }
    const results: ForwardedResult[] = [];
    const flush = (): void => {
      if (!stream.isClosed) stream.send({ results: results.splice(0) });
    };
    const respond = (result: ForwardedResult): void => {
      if (results.push(result) === 1) context.clock.setTimer(0, flush);
    };
    stream.onMessage(({ batches }) => {
      for (const batch of batches) {
        appendForwarded(context, batch).then(respond, (thrown: unknown) => stream.fail(thrown));
      }
    });
    stream.onHalfClose(() => stream.end());
    return {};
  },
});

/**
 * Appends a batch with the permissions and quotas of the original client, and resolves when its `acks` are
 * satisfied. The batch may be in a pooled buffer, which this function retains or copies.
 */
export async function appendForwarded(
  context: BrokerContext,
  forwarded: ForwardedBatchOutput,
): Promise<ForwardedResult> {
  const { clock, metrics, replicas } = context;
  const { correlationId, principal, host, clientId } = forwarded;
  const caller = { principal, host, clientId };
  const quota = context.quotas.of(caller);
  for (const name of ['producer_byte_rate', 'request_percentage'] as const) {
    const throttleMs = Math.ceil(Math.min(quota.waitMs(name), 2 ** 30));
    if (throttleMs === 0) continue;
    metrics.security.throttled(name);
    return { correlationId, throttleMs };
  }
  const bytes = forwarded.batch.length;
  const heldBytes = bytes + compressedCopyBytes(context, forwarded);
  // The original client pays, not the broker that forwards its batch.
  const shares = context.memoryShares.forData(caller, 'append');
  const memory = context.memory.open(ownerOf(caller), {
    shares: heldBytes > shares[1].buffers.maxBytes ? [] : shares,
  });
  if (!memory.demand(BATCH_BYTES, heldBytes)) {
    memory.close();
    return { correlationId, throttleMs: MEMORY_BACKOFF_MS };
  }
  memory.hold();

  // Copy a batch that is a small part of a large message, so that it does not keep the whole message in
  // memory.
  const isSparse = isSparseView(forwarded.batch);
  const batch = isSparse ? replicas.buffers.copy(forwarded.batch) : forwarded.batch;
  if (!isSparse) retainBytes(batch);

  const { acks, topicId, partition, leaderEpoch, transactionalId, resendAgeMs } = forwarded;
  const partitions = [
    {
      topic: '',
      topicId,
      partition,
      currentLeaderEpoch: leaderEpoch,
      batches: batch,
      canSplit: true,
    },
  ];
  const receivedMs = clock.monotonicMs();
  const traceParent = forwarded.traceparent || undefined;
  const { results, released } = startProduce(
    context,
    { acks, timeoutMs: COMMIT_TIMEOUT_MS, partitions, transactionalId, partitionsAdded: false },
    {
      bytes,
      receivedMs,
      traceParent,
      traffic: context.traffic.of(caller),
      quota,
      resendAgeMs,
      isPackedByBroker: true,
    },
    producePermission(context, caller),
  );
  void released.then(() => {
    releaseBytes(batch);
    memory.release(0, heldBytes);
    memory.unhold();
  });
  quota.use('producer_byte_rate', bytes);

  const result = (await results.finally(() => memory.close()))[0]!;
  const rpc = metrics.rpc('ForwardProduce');
  rpc.requestBytes += bytes;
  rpc.observe(clock.monotonicMs() - receivedMs, result.error !== undefined);
  const { error, baseOffset, duplicate, duplicateJobs = [], storedRecords = 0 } = result;
  if (error === undefined)
    return { correlationId, baseOffset, duplicate, droppedRecords: [...duplicateJobs] };
  const acceptableRecords = result.fittingRecords ?? result.invalidRecords?.[0] ?? -1;
  return { correlationId, error, storedRecords, acceptableRecords };
}

/** Returns an upper bound for the size of the compressed copy that the log holds beside the batch. */
function compressedCopyBytes(
  { replicas }: BrokerContext,
  { topicId, partition, batch }: ForwardedBatchOutput,
): number {
  const found = replicas.findPartition({
    topic: undefined,
    topicId: topicId as TopicId,
    partition: partition as PartitionIndex,
  });
  return isFailure(found) || found.settings.compression === 'none' ? 0 : batch.length;
}
