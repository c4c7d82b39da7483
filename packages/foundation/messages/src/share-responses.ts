// The responses to share group members (KIP-932). Like those to fetch requests, they refer to record batches
// as they are stored.

import type { ResponseError } from './errors.ts';
import type { LeaderHintData } from './produce-fetch-responses.ts';

export interface ShareAcknowledgePartitionResponse {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly error?: ResponseError;
  readonly currentLeader?: LeaderHintData;
  /** These two fields are the response to a transfer of locks. */
  readonly keptOffsets?: number[];
  readonly cancelledOffsets?: number[];
}

/** If the whole request is rejected, there is an error instead of results. */
export interface ShareAcknowledgeResponseData {
  readonly error?: ResponseError;
  readonly results?: ShareAcknowledgePartitionResponse[];
  /** How long renewed records are locked, in ms. */
  readonly lockDurationMs?: number;
  readonly throttleMs?: number;
}

interface AcquiredRecordsData {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  readonly start?: 'report' | 'confirm' | 'alone' | undefined;
}

/** `parts` contains whole batches. Only the records in `acquired` are for the member. */
export interface ShareFetchPartitionResponse extends ShareAcknowledgePartitionResponse {
  readonly acquired: readonly AcquiredRecordsData[];
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
}

/** If the whole request is rejected, there is an error instead of results. */
export interface ShareFetchResponseData {
  readonly error?: ResponseError;
  readonly results?: readonly ShareFetchPartitionResponse[];
  /** How long the client should wait before its next request, in ms. */
  readonly throttleMs?: number;
  /** How long the records are locked, in ms. */
  readonly lockDurationMs?: number;
  readonly waitedMs?: number;
  readonly rateLimited?: boolean;
  readonly prefetchLimited?: boolean;
  readonly deliveryLimit?: number;
}

export interface ShareStreamResponseData {
  readonly results: readonly ShareCallResultData[];
  readonly paused?: boolean;
  readonly fenced?: boolean;
  readonly cancelled?: {
    readonly topicId: string;
    readonly partition: number;
    readonly offsets: readonly number[];
  };
}

/** The response to one fetch or acknowledge call on a share stream, with the correlation ID of that call. */
export type ShareCallResultData = { readonly correlationId: number } & (
  | { readonly fetch: ShareFetchResponseData; readonly acknowledge?: undefined }
  | { readonly acknowledge: ShareAcknowledgeResponseData; readonly fetch?: undefined }
);
