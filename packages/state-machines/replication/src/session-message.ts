// Messages between a follower broker and a leader broker, for all partitions that the one follows and the
// other leads. They form a session in which only changes are sent. Both directions are numbered, so that a
// missing message is detected and a new session opened.
//
// A slot identifies one position of one partition and is never reused. To continue from another position,
// after a truncation or in a new epoch, the follower uses a new slot. Late responses for the old slot are
// thereby recognized.

import type { BrokerEpoch, LeaderEpoch, Offset, PartitionIndex, TopicId } from '@tidemark/core';
import type {
  FullResyncRequired,
  DivergingEpoch,
  FetchPosition,
  FetchOutOfRange,
  FetchRejected,
} from './fetch-decision.ts';

/** Sessions of a broker are ordered by broker epoch, then by number. */
export interface SessionId {
  /** Epoch of the follower's broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
  readonly number: number;
}

export interface FollowerSubscription extends FetchPosition {
  readonly slot: number;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly leaderEpoch: LeaderEpoch;
  readonly acknowledgeableEnd: Offset;
  /** Log start offset of the follower. Records below it do not reappear. */
  readonly logStartOffset: Offset;
  /**
   * Set if consumers read from this follower. They wait for its high watermark, so the leader sends high
   * watermark changes without delay.
   */
  readonly hasConsumers?: true;
}

/** The follower has durably replicated everything below `endOffset`. */
export interface SlotAcknowledgement {
  readonly slot: number;
  readonly endOffset: Offset;
}

/** The follower has durably deleted everything below `logStartOffset`. */
export interface SlotLogStart {
  readonly slot: number;
  readonly logStartOffset: Offset;
}

export interface FollowerMessage {
  readonly type: 'follower';
  readonly session: SessionId;
  /** The number of this message within the session. The message with number 0 opens the session. */
  readonly sequence: number;
  /** Total number of batch bytes that the leader may send in this session. */
  readonly creditBytes: number;
  /**
   * Confirms the arrival of the latest leader message with `wantsReceipt`, by echoing its `sequence`. Each
   * receipt is sent once.
   */
  readonly receipt?: number;
  /** The lists are processed in this order. */
  readonly unsubscribed: readonly number[];
  readonly subscribed: readonly FollowerSubscription[];
  readonly acknowledged: readonly SlotAcknowledgement[];
  readonly logStarts: readonly SlotLogStart[];
}

export interface SlotBatches {
  readonly type: 'batches';
  readonly baseOffset: Offset;
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
  /**
   * If set, offset gaps below this offset, in these batches and in later ones, can stand for records that
   * were uploaded to tiered storage.
   */
  readonly offloadedEnd?: number;
  /**
   * The bytes of the batches. Appended to the slot's preceding {@link SlotPiece} responses, if any, they form
   * whole batches. A decoded message has one part.
   */
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
}

/**
 * A fragment of batches that are sent in several messages. The follower prepends the bytes to the slot's next
 * {@link SlotBatches}. A piece can end in the middle of a batch.
 */
interface SlotPiece extends Pick<SlotBatches, 'parts' | 'sizeBytes'> {
  readonly type: 'piece';
}

export interface SlotProgress {
  readonly type: 'progress';
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
}

/** A response that ends the subscription (slot) on both the leader and the follower. */
export type SlotEnd = FullResyncRequired | DivergingEpoch | FetchOutOfRange | FetchRejected;

export type SlotResponse = SlotBatches | SlotProgress | SlotEnd;

export interface LeaderEntry {
  readonly slot: number;
  readonly response: SlotResponse | SlotPiece;
}

export interface LeaderMessage {
  readonly type: 'leader';
  readonly session: SessionId;
  readonly sequence: number;
  /** The leader measures the link with this message, so the follower reports its arrival at once. */
  readonly wantsReceipt?: true;
  readonly responses: readonly LeaderEntry[];
}

/** The leader does not know this session, or has missed one of its messages. */
export interface ResetMessage {
  readonly type: 'reset';
  readonly session: SessionId;
}

export type SessionMessage = FollowerMessage | LeaderMessage | ResetMessage;

/**
 * Maximum number of subscriptions, acknowledgements or responses without batches per message. The rest is
 * sent with the next one.
 */
export const MAX_MESSAGE_ENTRIES = 4096;

/** Positive if `one` is the later session of the same broker. */
export function compareSessions(one: SessionId, other: SessionId): number {
  return one.brokerEpoch - other.brokerEpoch || one.number - other.number;
}
