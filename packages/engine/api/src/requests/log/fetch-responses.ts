// Converts the replica manager's results into fetch responses. Batches are returned as stored, or decoded
// into records for clients without a batch codec.

import { failure, type Failure, isFailure, joinBytes } from '@tidemark/core';
import {
  failureDetail,
  type FetchPartitionResponse,
  type FetchedRecordData,
  type FetchPartitionOutput,
} from '@tidemark/messages';
import { AbortedFilter, RecordCursor } from '@tidemark/record';
import type { SessionPush } from '@tidemark/replica';
import type { BrokerContext } from '../../node-context.ts';

const NO_PARTS: readonly Uint8Array[] = [];
const NONE_ABORTED: FetchPartitionResponse['abortedTransactions'] = [];

/** The result for one partition, from the long poll or from a push. */
type Outcome = Omit<SessionPush, 'positionId'>;

export interface WirePartitionRef {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export function toFetchPartitionResponse(
  wire: WirePartitionRef,
  positionId: number,
  result: Outcome | Failure,
): FetchPartitionResponse {
  const outcome = isFailure(result) ? undefined : result;
  const failed = isFailure(result) ? result : outcome?.failure;
  const response: FetchPartitionResponse = {
    topic: outcome?.topic ?? wire.topic,
    topicId: outcome?.topicId ?? wire.topicId,
    partition: wire.partition,
    highWatermark: outcome?.highWatermark ?? -1,
    lastStableOffset: outcome?.lastStableOffset ?? -1,
    logStartOffset: outcome?.logStartOffset ?? -1,
    leaderEpoch: outcome?.leaderEpoch ?? -1,
    parts: outcome?.parts ?? NO_PARTS,
    sizeBytes: outcome?.sizeBytes ?? 0,
    positionId,
    abortedTransactions: outcome?.aborted ?? NONE_ABORTED,
    filtered: outcome?.scannedBytes !== undefined,
  };
  const preferredReadReplica = outcome?.preferredReadReplica;
  if (preferredReadReplica !== undefined) return { ...response, preferredReadReplica };
  if (failed === undefined) return response;
  const currentLeader = outcome?.leaderHint;
  return { ...response, error: failureDetail(failed), ...(currentLeader && { currentLeader }) };
}

/**
 * Maximum size of the decoded records in one response, over all partitions, in bytes. Overrides a larger
 * limit from the client: a small record takes a few bytes in a batch but hundreds as an object. Clients that
 * need larger responses must request batches.
 */
export const MAX_DECODED_BYTES = 1024 * 1024;
/** Estimated overhead of one record and of each of its headers, in bytes. */
const OBJECT_BYTES = 64;

/** The remaining allowance for decoded records in one response, in bytes. */
interface DecodeAllowance {
  leftBytes: number;
}

/**
 * Decodes up to `maxBytes` of a response. There is one result for each partition of the request. Records are
 * larger than their batches, so one partition can use up the limit. The partition that is decoded first
 * therefore changes as the reader advances.
 */
export function decodeFetchedRecords(
  context: BrokerContext,
  partitions: readonly FetchPartitionOutput[],
  results: readonly FetchPartitionResponse[],
  maxBytes: number,
): FetchPartitionResponse[] {
  const withBatches = [...results.keys()].filter((at) => results[at]!.sizeBytes > 0);
  const progress = withBatches.reduce((sum, at) => (sum + partitions[at]!.fetchOffset) % 2 ** 32, 0);
  // The starting partition is chosen by Fibonacci hashing of the offsets. With a plain remainder, a reader
  // that advances in equal steps could start at the same partition every time.
  const start = Math.floor(((Math.imul(progress, 0x9e3779b1) >>> 0) / 2 ** 32) * withBatches.length);
  const allowance = { leftBytes: maxBytes };
  const all = [...results];
  for (const at of [...withBatches.slice(start), ...withBatches.slice(0, start)]) {
    all[at] = decoded(context, partitions[at]!, results[at]!, allowance);
  }
  return all;
}

/**
 * Replaces the batches by their records from the fetch offset on. Decoding stops when the allowance is used
 * up, but returns at least one record of the first partition that has any. The client continues after the
 * last offset it received.
 */
function decoded(
  context: BrokerContext,
  wire: FetchPartitionOutput,
  response: FetchPartitionResponse,
  allowance: DecodeAllowance,
): FetchPartitionResponse {
  if (allowance.leftBytes <= 0) return { ...response, parts: NO_PARTS, sizeBytes: 0, records: [] };
  const cursor = new RecordCursor({ codecs: context.codecs });
  const records: FetchedRecordData[] = [];
  const filter = new AbortedFilter(response.abortedTransactions);
  cursor.load(joinBytes(response.parts, response.sizeBytes), wire.fetchOffset, filter);
  while (allowance.leftBytes > 0 && cursor.next()) {
    const key = cursor.key();
    const value = cursor.value();
    const headers = cursor.headers();
    records.push({
      offset: cursor.offset,
      timestampMs: cursor.timestampMs,
      key,
      value,
      headers,
    });
    allowance.leftBytes -= OBJECT_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
    for (const header of headers)
      allowance.leftBytes -= OBJECT_BYTES + header.key.length + (header.value?.length ?? 0);
  }
  const broken = cursor.failure;
  const nextOffset = Math.max(cursor.nextOffset, wire.fetchOffset);
  const plain = {
    ...response,
    parts: NO_PARTS,
    sizeBytes: 0,
    records,
    nextOffset,
    abortedTransactions: NONE_ABORTED,
  };
  if (broken === undefined || records.length > 0) return plain;
  return { ...plain, error: failureDetail(failure(broken.error, broken.message)) };
}
