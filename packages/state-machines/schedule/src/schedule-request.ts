// The requests to the coordinator of a partition of `__schedules`.

import type { Owner } from '@tidemark/codec';
import type {
  Failure,
  Offset,
  ProducerEpoch,
  ProducerId,
  RequestId,
  TimestampMs,
  TopicIdPartition,
} from '@tidemark/core';
import type { Destination, SourcePosition } from './destination.ts';
import type { ScheduleChangeRequester } from './ownership.ts';
import type { RecurringPause, RecurringRecord } from './recurring-records.ts';

export interface ScheduledRecord {
  /** The offset that the producer received for the record in the produce response. */
  readonly offset: Offset;
  /** The position of the control record that takes this record's place in the topic. */
  readonly source: SourcePosition;
  /** Milliseconds since the Unix epoch. */
  readonly dueMs: TimestampMs;
  /** Key, value and headers without those of the schedule. */
  readonly payload: Uint8Array;
  /** The principal of the producer. */
  readonly owner?: string | undefined;
}

/** Identifies a delivery of a destination. */
export interface DeliveryId {
  readonly producerEpoch: ProducerEpoch;
  readonly baseSequence: number;
}

/** A change that a client requests. See `checkOwner`. */
interface Change {
  readonly requester?: ScheduleChangeRequester | undefined;
}

/** A change of a waiting record. */
interface RecordChange extends Change {
  readonly destination: TopicIdPartition;
  readonly offset: Offset;
  /** If this is set, a record that was appended at the offset in another leader epoch is NOT_FOUND. */
  readonly leaderEpoch?: number | undefined;
}

interface Requests {
  /** The producer ID of all deliveries of this shard. Ignored if it already has one. */
  readonly useProducer: { readonly producerId: ProducerId };
  /**
   * Stores scheduled records, which must be ordered by their source positions. The response contains the last
   * accepted position and the number of waiting records, even if the request has no records.
   */
  readonly accept: {
    readonly destination: TopicIdPartition;
    readonly records: readonly ScheduledRecord[];
    /**
     * The position of the last unroutable record that a `forward` request has accepted. The destination's
     * accepted position advances at least to here.
     */
    readonly forwarded?: SourcePosition | undefined;
  };
  /**
   * Like `accept`, for a destination with an origin. Returns THROTTLING_QUOTA_EXCEEDED while `maxWaiting`
   * records wait.
   */
  readonly forward: {
    readonly destination: Destination;
    readonly records: readonly Pick<ScheduledRecord, 'offset' | 'payload' | 'source'>[];
    /**
     * An unused producer ID for the destination's deliveries. It is ignored if the destination already has
     * one.
     */
    readonly producerId: ProducerId;
    readonly maxWaiting: number;
  };
  readonly cancel: RecordChange;
  /**
   * Looks up whether a record is waiting, cancelled or delivered. The request changes nothing, but responds
   * only when its result is committed.
   */
  readonly locate: { readonly destination: TopicIdPartition; readonly offset: Offset };
  /**
   * Changes the due time of a waiting record. The caller must pass the record's `payload`, because the shard
   * does not keep payloads in memory.
   */
  readonly reschedule: RecordChange & {
    readonly dueMs: TimestampMs;
    readonly payload: Uint8Array;
  };
  /** Adds or replaces a recurring record. */
  readonly repeat: Change & {
    readonly destination: TopicIdPartition;
    /** Unique per destination. */
    readonly name: string;
    /** A Quartz or Unix cron expression. */
    readonly expression: string;
    /** An IANA name, such as `Europe/Berlin`. */
    readonly timeZone: string;
    readonly payload: Uint8Array;
    /**
     * The offset of a record in `__schedules` with the same payload, if the caller has found one. The shard
     * does not keep payloads.
     */
    readonly samePayloadAt?: number | undefined;
    readonly owner?: Owner | undefined;
  };
  readonly cancelRecurring: Change & { readonly destination: TopicIdPartition; readonly name: string };
  /**
   * The decision on `onRecurringDue`: begins the delivery of the record, unless there is a `pause` or the
   * record has changed.
   */
  readonly admit: {
    readonly destination: TopicIdPartition;
    readonly record: RecurringRecord;
    readonly pause: RecurringPause | undefined;
  };
  /** Removes everything of a destination whose topic was deleted. Repeat it until it is done. */
  readonly forget: { readonly destination: Destination };
  /** The records of this delivery are committed in the log of the topic. */
  readonly delivered: { readonly destination: Destination } & DeliveryId;
  /**
   * The log of the topic has lost earlier deliveries, and rejects this one with OUT_OF_ORDER_SEQUENCE_NUMBER.
   */
  readonly restartSequence: { readonly destination: Destination } & DeliveryId;
}

/**
 * The result for a record that is neither waiting nor known to be cancelled. NOT_WAITING means that the
 * record was either delivered or cancelled, and the shard no longer knows which.
 */
export type MissingResult = 'ALREADY_DELIVERED' | 'NOT_FOUND' | 'NOT_WAITING';

interface Responses {
  readonly useProducer: { readonly ok: true };
  readonly accept: {
    readonly ok: true;
    readonly accepted: SourcePosition;
    readonly waitingCount: number;
    /** `waitingCount` by principal. Only for a request without records, and if any record has an owner. */
    readonly ownerCounts?: readonly { readonly owner: string; readonly count: number }[];
  };
  readonly cancel: { readonly ok: true; readonly result: 'CANCELLED' | MissingResult };
  readonly locate: { readonly ok: true; readonly result: 'WAITING' | 'CANCELLED' | MissingResult };
  readonly reschedule: {
    readonly ok: true;
    readonly result: 'RESCHEDULED' | 'CANCELLED' | MissingResult;
  };
  readonly repeat: { readonly ok: true; readonly dueMs: TimestampMs };
  readonly cancelRecurring: { readonly ok: true; readonly result: 'CANCELLED' | 'NOT_FOUND' };
  readonly forget: { readonly ok: true; readonly isDone: boolean };
  /** `newCount`: the records that were not accepted before. */
  readonly forward: { readonly ok: true; readonly newCount: number };
  readonly admit: { readonly ok: true };
  readonly delivered: { readonly ok: true };
  readonly restartSequence: { readonly ok: true };
}

type Type = keyof Requests;

export type ScheduleRequestOf<T extends Type> = {
  readonly type: T;
  readonly requestId: RequestId;
} & Requests[T];
export type ScheduleRequest = { [T in Type]: ScheduleRequestOf<T> }[Type];

export type ScheduleResponseOf<T extends Type> = Responses[T] | Failure;
export type ScheduleReply = {
  [T in Type]: { readonly type: T; readonly requestId: RequestId; readonly response: ScheduleResponseOf<T> };
}[Type];
