// The responses to share group members (KIP-932). Like those to fetch requests, they refer to record batches as they are stored.

import type { LeaderHintAnswer } from './answers.ts';
import type { WireError } from './errors.ts';

export interface ShareAcknowledgeAnswer {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly error?: WireError;
  readonly currentLeader?: LeaderHintAnswer;
}

/** If the whole request is refused, there is an error instead of results. */
export interface ShareAcknowledgeResponseAnswer {
  readonly error?: WireError;
  readonly results?: ShareAcknowledgeAnswer[];
  /** How long renewed records are locked, in ms. */
  readonly lockDurationMs?: number;
}

export interface AcquiredRecordsAnswer {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  readonly start?: 'report' | 'confirm' | 'alone' | undefined;
}

/** `parts` contains whole batches. Only the records in `acquired` are for the member. */
export interface ShareFetchAnswer extends ShareAcknowledgeAnswer {
  readonly acquired: readonly AcquiredRecordsAnswer[];
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
}

/** If the whole request is refused, there is an error instead of results. */
export interface ShareFetchResponseAnswer {
  readonly error?: WireError;
  readonly results?: readonly ShareFetchAnswer[];
  /** How long the client should wait before its next request, in ms. */
  readonly throttleMs?: number;
  /** How long the records are locked, in ms. */
  readonly lockDurationMs?: number;
  readonly waitedMs?: number;
  readonly rateLimited?: boolean;
}

/** Has the response to the request with this correlation ID. */
export type ShareStreamAnswer = { readonly correlationId: number } & (
  | { readonly fetch: ShareFetchResponseAnswer; readonly acknowledge?: undefined }
  | { readonly acknowledge: ShareAcknowledgeResponseAnswer; readonly fetch?: undefined }
);
