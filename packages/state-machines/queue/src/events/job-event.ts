// The records of a queue's event log. The key is the ID of the job in UTF-8. The value is a version, a type and the fields of that type.
//
// Contract: `completed`, `dead` and `cancelled` are final. An ID can have several lives, such as a resent job. Each has its own position.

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
import { failure, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
import { deadLetterReasons } from '../state/share-state.ts';

/** Why a job has ended without a result. `discarded` follows `dead`. `replaced`: a later job has taken its place. Their positions are stored. */
export const cancelReasons = ['cancelled', 'drained', 'discarded', 'replaced'] as const;
export type CancelReason = (typeof cancelReasons)[number];

/** What a parent does when a child is dead. The positions are stored. */
const childFailurePolicies = ['wait', 'continue', 'fail'] as const;

const VERSION = 0;
const count = integer<number>(Number.MAX_SAFE_INTEGER);
/** In ms since the Unix epoch. */
const time: FieldCodec<number> = {
  ...count,
  write: (writer, ms) => writer.unsigned(Math.max(0, Math.floor(ms))),
};

const common = {
  /** The position of the job's record, in the queue's topic or in a bound one. */
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(2 ** 31 - 1),
  offset: count,
  /** That of the job's partition, if its next leader has to replay the event. Otherwise -1. */
  leaderEpoch: integer<number>(2 ** 31 - 1, -1),
  /** When the event has happened, by the clock of a broker. */
  timeMs: time,
  /** The timestamp of the job's record. 0 if it is unknown. */
  addedMs: time,
  /** Empty if the job has none. */
  name: text,
  /** The number of the running attempt, from 1. For `dead` and `cancelled`: the attempts that were used. */
  attempt: count,
};

const ofAttempt = {
  ...common,
  /** The `client.id` and the address of the worker, or else its member ID. */
  worker: text,
  /** When the worker got the job. Unknown if the leader has changed since. */
  startedMs: optional(time),
};

/** How a child has ended. A `dead` one that is not optional can be resent, and then end in another way. `result` is JSON, or empty. */
export const childOutcomeCodec = struct({
  /** Among its siblings. */
  index: count,
  /** Empty if its queue was deleted. */
  id: text,
  type: oneOf(['completed', 'dead', 'cancelled'] as const),
  /** The error of a dead child, or why a child was cancelled. */
  reason: text,
  result: byteString,
});
export type ChildOutcome = CodecValue<typeof childOutcomeCodec>;

/** The position of a type is its code. Add new ones at the end. */
const codecs = {
  /** `result` is JSON, or empty. With `hasSuccessor`, the same transaction has added another job with this ID. */
  completed: struct({ ...ofAttempt, result: byteString, hasSuccessor: optional(flag) }),
  /** Without `retryAtMs`, `dead` follows. `error` and `stack` can be empty. */
  failed: struct({ ...ofAttempt, error: text, stack: text, retryAtMs: optional(time) }),
  /** `progress` is JSON. */
  progress: struct({ ...common, progress: byteString }),
  log: struct({ ...common, line: text }),
  dead: struct({ ...common, cause: oneOf(deadLetterReasons), error: text }),
  cancelled: struct({ ...common, reason: oneOf(cancelReasons) }),
  /** The job waits for these children. It is written in the transaction of the flow. `queue` is a position in `queues`. */
  parent: struct({
    ...common,
    token: text,
    queues: listOf(struct({ name: text, logId: uuid<TopicId>() })),
    children: listOf(struct({ queue: count, id: text, onFailure: oneOf(childFailurePolicies) })),
  }),
  /** Children of the job have ended. An outcome can be repeated. */
  children: struct({ ...common, token: text, outcomes: listOf(childOutcomeCodec) }),
  /** The cancellation of the job is about to be stored, which can still fail. Only brokers read it. */
  cancelling: struct({
    ...common,
    reason: oneOf(cancelReasons),
    isDelayed: flag,
    /** Only for a dead job: the position of its dead letter, and the request that closes that. */
    discard: trailingOptional(struct({ partition: common.partition, offset: count, requestId: text })),
  }),
};

export type JobEventType = keyof typeof codecs;
export type JobEvent<Type extends JobEventType = JobEventType> = {
  [Each in Type]: { readonly type: Each } & CodecValue<(typeof codecs)[Each]>;
}[Type];

/** An event with the key of its record. */
export interface IdentifiedJobEvent {
  readonly id: string;
  readonly event: JobEvent;
}

export const jobEventTypes = Object.keys(codecs) as readonly JobEventType[];

/** Reading returns views for `result` and `progress`. */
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

/** Several events can share a `writer`, because a buffer for each costs more than the encoding. */
export function encodeJobEvent(event: JobEvent, writer = new FieldWriter(128)): Uint8Array {
  const from = writer.sizeBytes;
  jobEventCodec.write(writer, event);
  return writer.since(from);
}

/** The bytes in the event are views of `value`. Errors: CORRUPT_MESSAGE. */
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
