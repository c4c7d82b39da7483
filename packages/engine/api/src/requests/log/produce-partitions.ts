// Validates and appends produce requests. A request reaches the replica manager synchronously, or reports
// when it has, so that a stream's requests are appended in the order in which they arrive.

import { joinSlices, type LongWork } from '@tidemark/async';
import { BufferLease, failure, type Failure, isFailure, isSparseView, occupiedBytesOf } from '@tidemark/core';
import {
  failureDetail,
  MalformedRequest,
  type ProducePartitionResponse,
  type ProducePartitionOutput,
  type ProduceRequestOutput,
} from '@tidemark/messages';
import type { RejectedBatches } from '@tidemark/record';
import type {
  AcksLevel,
  BacklogRejection,
  ProduceOutcome,
  ProducePartition,
  PartitionAddress,
  StoredPrefix,
} from '@tidemark/replica';
import type { BrokerContext } from '../../node-context.ts';
import type { RequestSpan } from '../../ports.ts';
import type { CallerQuotas } from '../../quotas/client-quotas.ts';
import type { CallerTraffic } from '../../traffic/traffic-meter.ts';
import { checkEpoch, findRepeated, handlePartitions } from '../partition-validation.ts';
import type { ProducePermission } from './produce-permission.ts';

/** Used when `timeout_ms` is 0. Same as the default of request.timeout.ms in Kafka's producer. */
const DEFAULT_TIMEOUT_MS = 30_000;

export interface InFlightProduce {
  readonly acks: AcksLevel;
  /** One result per partition, in request order. */
  readonly results: Promise<readonly (ProducePartitionResponse & Pick<StoredPrefix, 'storedRecords'>)[]>;
  /** Resolves when the log no longer needs the request's bytes. */
  readonly released: Promise<unknown>;
  /** Set if the request is appended in turns. The client's next request must wait for it. */
  readonly started: Promise<unknown> | undefined;
}

export function acksLevel(acks: ProduceRequestOutput['acks']): AcksLevel | Failure {
  switch (acks) {
    case 'ACKS_NONE':
      return 'none';
    case 'ACKS_LEADER':
      return 'leader';
    case 'ACKS_UNSPECIFIED':
    case 'ACKS_ALL':
      return 'all';
    default:
      return failure(
        'INVALID_REQUIRED_ACKS',
        `acks ${acks as string} is not ACKS_NONE, ACKS_LEADER or ACKS_ALL`,
      );
  }
}

function checkPartition(wire: ProducePartitionOutput, address: PartitionAddress): ProducePartition | Failure {
  const currentLeaderEpoch = checkEpoch(wire.currentLeaderEpoch, 'current_leader_epoch');
  if (isFailure(currentLeaderEpoch)) return currentLeaderEpoch;
  return { address, currentLeaderEpoch, bytes: wire.batches, canSplit: wire.canSplit };
}

const errorFields = ({
  invalidRecords,
  fittingRecords,
  storedRecords,
  ...failed
}: BacklogRejection & RejectedBatches & StoredPrefix) => ({
  error: failureDetail(failed),
  ...(invalidRecords && { invalidRecords }),
  ...(fittingRecords !== undefined && { fittingRecords }),
  ...(storedRecords !== undefined && { storedRecords }),
});

function toProducePartitionResponse(
  wire: ProducePartitionOutput,
  result: ProduceOutcome | Failure,
): ProducePartitionResponse {
  const outcome = isFailure(result) ? undefined : result;
  const failed = isFailure(result) ? result : outcome?.failure;
  const receipt = outcome?.receipt;
  const response = {
    topic: outcome?.topic ?? wire.topic,
    topicId: outcome?.topicId ?? wire.topicId,
    partition: wire.partition,
    baseOffset: receipt?.baseOffset ?? -1,
    logAppendTimeMs: receipt?.logAppendTimeMs ?? -1,
    logStartOffset: receipt?.logStartOffset ?? -1,
    leaderEpoch: receipt?.leaderEpoch ?? -1,
    inSyncReplicas: receipt?.inSyncReplicas ?? [],
    onDisk: receipt?.onDisk ?? false,
    duplicate: receipt?.duplicate ?? false,
  };
  if (receipt?.replacingJobs) Object.assign(response, { replacingJobs: receipt.replacingJobs });
  if (receipt?.originals) Object.assign(response, { originals: receipt.originals });
  if (failed === undefined)
    return receipt?.duplicateJobs ? { duplicateJobs: receipt.duplicateJobs, ...response } : response;
  const currentLeader = outcome?.leaderHint;
  return Object.assign(response, errorFields(failed), currentLeader && { currentLeader });
}

/**
 * Returns the queue whose job the request's transaction completes. Returns undefined unless the caller is a
 * worker of that queue, because these writes have privileges, such as exceeding the byte quota.
 */
export const sourceQueue = (
  { queue, transactionalId }: ProduceRequestOutput,
  permission: ProducePermission,
): string | undefined =>
  queue !== undefined && transactionalId !== '' && permission.isWorker(queue) ? queue : undefined;

/** Details of a request's arrival that are not part of the request itself. */
export interface ProduceArrival {
  readonly bytes: number;
  /** In ms on the monotonic clock. */
  readonly receivedMs: number;
  readonly traceParent: string | undefined;
  readonly traffic: CallerTraffic;
  readonly quota: CallerQuotas;
  /**
   * For a resent batch, the time since the earliest attempt that may have stored its records. See
   * `ForwardedBatch.resend_age_ms`.
   */
  readonly resendAgeMs?: number | undefined;
  /** See `ProduceRequest`. By default, this holds on the PEER listener, which only brokers can use. */
  readonly isPackedByBroker?: boolean;
}

/**
 * Validates and appends in call order. `results` resolves when `acks` is satisfied. Throws
 * `MalformedRequest`. With `work`, the partitions start in slices. The time counts against
 * `request_percentage`.
 */
export function startProduce(
  context: BrokerContext,
  request: ProduceRequestOutput,
  arrival: ProduceArrival,
  permission: ProducePermission,
  work?: LongWork,
): InFlightProduce {
  if (request.timeoutMs < 0) throw new MalformedRequest(`timeout_ms ${request.timeoutMs} is negative`);
  const acks = acksLevel(request.acks);
  const level = isFailure(acks) ? 'all' : acks;
  const trace = context.tracing.produce(arrival.traceParent, arrival.receivedMs);
  let released: Promise<unknown> | undefined;
  const { transactionalId, partitionsAdded } = request;
  const error = isFailure(acks) ? acks : permission.transactionalId(transactionalId);
  const repeated = findRepeated(request.partitions);
  const start = (slice: readonly ProducePartitionOutput[]): Promise<ProducePartitionResponse[]> => {
    const startedMs = context.clock.monotonicMs();
    const results = handlePartitions(
      slice,
      (wire, address) => error ?? permission.topic(wire) ?? checkPartition(wire, address),
      (partitions) => {
        const production = context.producePath.produce({
          acks: level,
          timeoutMs: request.timeoutMs === 0 ? DEFAULT_TIMEOUT_MS : request.timeoutMs,
          partitions,
          transactionalId: transactionalId === '' ? undefined : transactionalId,
          sourceQueue: sourceQueue(request, permission),
          principal: permission.principal,
          charge: (bytes) => void arrival.quota.use('producer_byte_rate', bytes),
          chargeTime: (workedMs) => void arrival.quota.use('request_percentage', workedMs),
          supportsJoin: !partitionsAdded,
          resendAgeMs: arrival.resendAgeMs,
          isPackedByBroker: arrival.isPackedByBroker ?? context.listenerKind === 'PEER',
          trace,
          traffic: arrival.traffic,
        });
        released =
          released === undefined ? production.released : Promise.all([released, production.released]);
        return production.outcomes;
      },
      toProducePartitionResponse,
      repeated,
    );
    arrival.quota.use('request_percentage', context.clock.monotonicMs() - startedMs);
    return results;
  };
  const sliced = work?.startSlices(request.partitions, start);
  const results = sliced?.then(joinSlices) ?? start(request.partitions);
  if (trace !== undefined) endWith(trace, results, arrival.bytes);
  return {
    acks: level,
    results,
    started: sliced,
    released: sliced?.then(() => released) ?? released ?? Promise.resolve(),
  };
}

function endWith(
  trace: RequestSpan,
  results: Promise<readonly ProducePartitionResponse[]>,
  bytes: number,
): void {
  results.then(
    (responses) => {
      const failed = responses.find(({ error }) => error !== undefined)?.error?.name;
      trace.end({ 'tidemark.partitions': responses.length, 'tidemark.bytes': bytes }, failed);
    },
    (thrown: unknown) => trace.end({ 'tidemark.bytes': bytes }, String(thrown)),
  );
}

/**
 * Keeps a request's records, which point into a pooled buffer, valid until the returned lease is released.
 * `sizeBytes` is their total size. If they fill only a small part of the buffer, they are copied instead, so
 * that they do not pin it.
 */
export function retainRecords({ partitions }: ProduceRequestOutput, sizeBytes: number): BufferLease {
  const lease = new BufferLease();
  const keep = (bytes: Uint8Array): Uint8Array => {
    if (isSparseView({ buffer: bytes.buffer, length: sizeBytes })) return new Uint8Array(bytes);
    lease.retain(bytes);
    return bytes;
  };
  for (const partition of partitions) partition.batches = keep(partition.batches);
  return lease;
}

/** Size of the request's batches, in bytes. */
export function recordBytes(request: ProduceRequestOutput): number {
  let bytes = 0;
  for (const { batches } of request.partitions) bytes += batches.length;
  return bytes;
}

/**
 * Returns the bytes to charge to the memory limits for a request: the size of its records, or of the whole
 * receive buffer that they pin if that is larger.
 */
export function requestMemoryBytes(request: ProduceRequestOutput, sizeBytes: number): number {
  let bytes = sizeBytes;
  for (const { batches } of request.partitions) bytes = Math.max(bytes, occupiedBytesOf(batches));
  return bytes;
}
