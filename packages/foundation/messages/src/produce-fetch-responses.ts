// The responses to produce and fetch requests, which are on the hot path. They refer to record batches as
// they are stored, so that adapters can send the bytes without copying them.

import type { ResponseError } from './errors.ts';
import type { OriginalRecordOutput } from './generated/messages.ts';

/** The receipt for one partition. */
export interface ProducePartitionResponse {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly error?: ResponseError;
  readonly baseOffset: number;
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
  readonly leaderEpoch: number;
  readonly inSyncReplicas: readonly number[];
  readonly onDisk: boolean;
  readonly duplicate: boolean;
  /** The records that were dropped because their job ID is taken, by their index in the request. */
  readonly duplicateJobs?: readonly number[];
  /** The records for which an earlier job with their ID was cancelled, by their index in the request. */
  readonly replacingJobs?: readonly number[];
  /** Where the records that were dropped because of their record IDs were first stored. */
  readonly originals?: readonly OriginalRecordOutput[];
  /** The records for which the batch was rejected, by their index in it. */
  readonly invalidRecords?: readonly number[];
  /** How many of the first rejected records a bounded queue has space for. */
  readonly fittingRecords?: number;
  readonly currentLeader?: LeaderHintData;
}

export interface LeaderHintData {
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

export interface ProduceResponseData {
  readonly results: readonly ProducePartitionResponse[];
  readonly throttleMs: number;
}

export interface ProduceStreamResponseData {
  readonly correlationId: number;
  readonly response: ProduceResponseData;
}

interface AbortedTransactionData {
  readonly producerId: number;
  readonly firstOffset: number;
}

/**
 * The result for one partition. `parts` contains whole consecutive batches. `records` contains decoded
 * records instead.
 */
export interface FetchPartitionResponse {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly error?: ResponseError;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  readonly leaderEpoch: number;
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** Records that do not match the reader's bindings or filter were removed. */
  readonly filtered?: boolean;
  /** The broker from which the client must fetch instead. */
  readonly preferredReadReplica?: number;
  readonly currentLeader?: LeaderHintData;
  readonly positionId: number;
  /**
   * The aborted transactions whose batches the client must skip. They are listed only for `read_committed`
   * readers.
   */
  readonly abortedTransactions: readonly AbortedTransactionData[];
}

export interface FetchResponseData {
  readonly results: readonly FetchPartitionResponse[];
  readonly throttleMs: number;
}

/**
 * The correlation id of a message that is not a response to a request. Its `throttleMs` replaces the throttle
 * time that the client received before. Older clients ignore the message, like any response to a request that
 * they no longer wait for.
 */
export const THROTTLE_CORRELATION_ID = -1;
