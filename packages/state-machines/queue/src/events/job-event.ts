// The record format of a queue's event log. The key is the job ID in UTF-8. The value is a version byte, a
// type byte and the fields of that type.
//
// `completed`, `dead` and `cancelled` are final events. One ID can be used by several jobs over time, for
// example after a resend. The position of the job's record (topic, partition and offset) tells them apart.

import {
  byteString,
  FieldReader,
  FieldWriter,
  flag,
  integer,
  listOf,
  MalformedRecord,
  optional,
  oneOf,
  struct,
  text,
  trailingOptional,
  uuid,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import { failure, MAX_INT32, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
import { deadLetterReasons } from '../state/share-state.ts';

/**
 * Why a job has ended without a result. `discarded` means that a failed job was thrown away, and `replaced`
 * that a later job took its place. The array index is persisted, so do not reorder the list.
 */
const cancelReasons = ['cancelled', 'drained', 'discarded', 'replaced'] as const;
export type CancelReason = (typeof cancelReasons)[number];

/** What a parent does when a child is dead. The array index is persisted, so do not reorder the list. */
const childFailurePolicies = ['wait', 'continue', 'fail'] as const;

const VERSION = 0;
const count = integer<number>(Number.MAX_SAFE_INTEGER);
/** Codec for a timestamp in ms since the Unix epoch. */
const time: FieldCodec<number> = {
  ...count,
  write: (writer, ms) => writer.unsigned(Math.max(0, Math.floor(ms))),
};

const common = {
  /**
   * `topicId`, `partition` and `offset` locate the job's record, in the queue's own topic or in a topic bound
   * to the queue.
   */
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  offset: count,
  /**
   * The leader epoch of the job's partition if the next leader has to replay this event, and otherwise -1.
   */
  leaderEpoch: integer<number>(MAX_INT32, -1),
  /** When the event has happened, by the clock of a broker. */
  timeMs: time,
  /** The timestamp of the job's record. 0 if it is unknown. */
  addedMs: time,
  /** The name of the job, or an empty string if the job has no name. */
  name: text,
  /** The number of the running attempt, from 1. For `dead` and `cancelled`: the attempts that were used. */
  attempt: count,
};

const ofAttempt = {
  ...common,
  /** The `client.id` and the address of the worker, or else its member ID. */
  worker: text,
  /**
   * When the job was delivered to the worker. Undefined if the partition's leader has changed since the
   * delivery.
   */
  startedMs: optional(time),
};

/**
 * How a child job has ended. A dead child that is not optional can be resent, so a second outcome can follow.
 * `result` is JSON, or empty.
 */
export const childOutcomeCodec = struct({
  /** The index of the child in its parent's list of children. */
  index: count,
  /** The job ID of the child, or an empty string if the child's queue was deleted. */
  id: text,
  type: oneOf(['completed', 'dead', 'cancelled'] as const),
  /** The error of a dead child, or why a child was cancelled. */
  reason: text,
  result: byteString,
});
export type ChildOutcome = CodecValue<typeof childOutcomeCodec>;

/**
 * The codec of each event type. A type's position in this object is its persisted code, so add new types at
 * the end.
 */
const codecs = {
  /**
   * The job has succeeded. `result` is JSON, or empty. `hasSuccessor` means that the same transaction added
   * another job with this ID.
   */
  completed: struct({ ...ofAttempt, result: byteString, hasSuccessor: optional(flag) }),
  /** An attempt has failed. `retryAtMs` is absent if no attempt follows. `error` and `stack` can be empty. */
  failed: struct({ ...ofAttempt, error: text, stack: text, retryAtMs: optional(time) }),
  /** The worker has reported progress, encoded as JSON. */
  progress: struct({ ...common, progress: byteString }),
  log: struct({ ...common, line: text }),
  dead: struct({ ...common, cause: oneOf(deadLetterReasons), error: text }),
  cancelled: struct({ ...common, reason: oneOf(cancelReasons) }),
  /**
   * The job is a parent that waits for these children. The transaction that adds the flow writes this event.
   * Each child's `queue` is an index into `queues`.
   */
  parent: struct({
    ...common,
    token: text,
    queues: listOf(struct({ name: text, logId: uuid<TopicId>() })),
    children: listOf(struct({ queue: count, id: text, onFailure: oneOf(childFailurePolicies) })),
  }),
  /** Children of this parent job have ended. The same outcome can appear in several events. */
  children: struct({ ...common, token: text, outcomes: listOf(childOutcomeCodec) }),
  /**
   * A broker is about to store the cancellation of the job, which can still fail. Only brokers read this
   * event.
   */
  cancelling: struct({
    ...common,
    reason: oneOf(cancelReasons),
    isDelayed: flag,
    /**
     * Set when a dead job is discarded: the position of its dead letter, and the ID of the request that
     * discards it.
     */
    discard: trailingOptional(struct({ partition: common.partition, offset: count, requestId: text })),
  }),
};

export type JobEventType = keyof typeof codecs;
export type JobEvent<Type extends JobEventType = JobEventType> = {
  [Each in Type]: { readonly type: Each } & CodecValue<(typeof codecs)[Each]>;
}[Type];

/** An event together with its job ID, which is the key of the event's record. */
export interface IdentifiedJobEvent {
  readonly id: string;
  readonly event: JobEvent;
}

export const jobEventTypes = Object.keys(codecs) as readonly JobEventType[];

/**
 * Codec for all event types. The decoded `result` and `progress` are views of the input buffer, not copies.
 */
export const jobEventCodec: FieldCodec<JobEvent> = {
  write: (writer, event) => {
    writer.byte(VERSION);
    writer.byte(jobEventTypes.indexOf(event.type));
    (codecs[event.type] as FieldCodec<object>).write(writer, event);
  },
  read: (reader) => {
    const version = reader.byte();
    const type = jobEventTypes[reader.byte()];
    if (version !== VERSION || type === undefined)
      throw new MalformedRecord('was written by a newer version: start this node with that version');
    return Object.assign(codecs[type].read(reader), { type }) as JobEvent;
  },
};

/**
 * Encodes an event and returns a view of the writer's buffer. Pass one `writer` for many events, because
 * allocating a buffer for each event costs more than encoding it.
 */
export function encodeJobEvent(event: JobEvent, writer = new FieldWriter(128)): Uint8Array {
  const from = writer.sizeBytes;
  jobEventCodec.write(writer, event);
  return writer.since(from);
}

/**
 * Decodes an event, or returns CORRUPT_MESSAGE. Byte fields of the event are views of `value`, not copies.
 */
export function decodeJobEvent(value: Uint8Array): JobEvent | Failure {
  try {
    return jobEventCodec.read(new FieldReader(value));
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A job event ${error.message}.`);
  }
}

/** The type of an encoded event, without decoding it. Undefined if this version does not know it. */
export const jobEventTypeOf = (value: Uint8Array): JobEventType | undefined =>
  value[0] === VERSION ? jobEventTypes[value[1]!] : undefined;

export const isFinalJobEvent = (type: JobEventType): boolean =>
  type === 'completed' || type === 'dead' || type === 'cancelled';
