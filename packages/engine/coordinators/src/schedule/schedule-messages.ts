// Requests to the coordinators of `__schedules`, from any broker.

import {
  byteString,
  flag,
  integer,
  listOf,
  MalformedRecord,
  optional,
  ownerCodec,
  struct,
  text,
  trailingOptional,
  uuid,
  type FieldCodec,
  type CodecValue,
} from '@tidemark/codec';
import {
  MAX_INT32,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type ProducerId,
  type TimestampMs,
  type TopicId,
  type TopicIdPartition,
} from '@tidemark/core';
import type { ScheduleChangeRequester, ScheduledRecord, SourcePosition } from '@tidemark/schedule';

/**
 * A scheduled record on its way to the coordinator. If `isDelay` is true, `dueMs` was computed from a delay
 * with the sender's wall clock, and the coordinator converts it to its own clock.
 */
export interface ForwardedScheduledRecord extends Omit<ScheduledRecord, 'owner'> {
  readonly isDelay: boolean;
}

const destination = struct<TopicIdPartition>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
});
const offset = integer<Offset>(Number.MAX_SAFE_INTEGER - 1, -1);
const source = struct<SourcePosition>({ offset, leaderEpoch: integer<LeaderEpoch>(MAX_INT32, -1) });
const leaderEpoch = integer<number>(MAX_INT32, -1);
const timestamp = integer<TimestampMs>(Number.MAX_SAFE_INTEGER);
const count = integer<number>(MAX_INT32);
/** A waiting record without its content. */
const waiting = struct({ offset, leaderEpoch, dueMs: timestamp, sizeBytes: count });
const recurring = struct({
  name: text,
  expression: text,
  timeZone: text,
  dueMs: timestamp,
  lastMs: optional(timestamp),
  owner: optional(text),
  pauseReason: optional(text),
});
const requester = trailingOptional(struct<ScheduleChangeRequester>({ caller: ownerCodec, mayDelete: flag }));
/** The principal for each of the `records` of the message. */
const owners = trailingOptional(listOf(optional(text)));

/** What each request and its response contain. */
const codecs = {
  /**
   * Stores scheduled records and returns the last accepted position. A request without records only queries
   * that position and the counts. `sentAtMs` is the sender's wall-clock time.
   */
  accept: {
    request: struct({
      destination,
      sentAtMs: timestamp,
      records: listOf(
        struct<ForwardedScheduledRecord>({
          offset,
          source,
          isDelay: flag,
          dueMs: timestamp,
          payload: byteString,
        }),
      ),
      owners,
      forwarded: trailingOptional(source),
    }),
    response: struct({
      accepted: source,
      waitingCount: count,
      ownerCounts: trailingOptional(listOf(struct({ owner: text, count }))),
    }),
  },
  /** Stores unroutable records of the partition `origin` for delivery to `destination`. */
  forward: {
    request: struct({
      destination,
      origin: destination,
      maxWaiting: count,
      records: listOf(struct({ offset, source, payload: byteString })),
    }),
    response: struct({ newCount: count }),
  },
  list: {
    request: struct({ destination, fromOffset: offset, maxCount: count }),
    response: struct({ records: listOf(waiting), owners }),
  },
  /** The content of a waiting record. */
  read: {
    request: struct({ destination, offset }),
    response: struct({ isWaiting: flag, leaderEpoch, dueMs: timestamp, payload: byteString }),
  },
  /** See `ScheduleShard.count`. */
  count: {
    request: struct({ destination }),
    response: struct({
      count,
      heldCount: count,
      producerId: integer<ProducerId>(Number.MAX_SAFE_INTEGER - 1, -1),
      producerEpoch: count,
      sequence: count,
    }),
  },
  cancel: {
    request: struct({ destination, offset, leaderEpoch: optional(leaderEpoch), requester }),
    response: struct({ result: text }),
  },
  /**
   * Looks up a record without changing it. The result is WAITING, CANCELLED, or the reason why the record is
   * missing, and reflects committed state.
   */
  locate: { request: struct({ destination, offset }), response: struct({ result: text }) },
  reschedule: {
    request: struct({ destination, offset, leaderEpoch: optional(leaderEpoch), dueMs: timestamp, requester }),
    response: struct({ result: text }),
  },
  /**
   * Makes the parent job of a flow due now. With a `rejection`, it is delivered as a dead job. The results
   * are those of `reschedule`, and OTHER_RECORD if the record has a different flow token.
   */
  release: {
    request: struct({ destination, offset, token: text, rejection: optional(text) }),
    response: struct({ result: text }),
  },
  /**
   * Lists the recurring records of a partition. If `name` is set, returns only that record, with its
   * `payload`.
   */
  listRecurring: {
    request: struct({ destination, name: trailingOptional(text) }),
    response: struct({
      records: listOf(recurring),
      payload: trailingOptional(byteString),
    }),
  },
  repeat: {
    request: struct({
      destination,
      name: text,
      expression: text,
      timeZone: text,
      payload: byteString,
      requester,
      owner: trailingOptional(ownerCodec),
    }),
    response: struct({ dueMs: timestamp }),
  },
  cancelRecurring: {
    request: struct({ destination, name: text, requester }),
    response: struct({ result: text }),
  },
  /**
   * The records with job IDs that wait or are being delivered. `nextOffset` is -1 after the last page.
   * `accepted`: the offset of the last control record that was accepted before.
   */
  listJobs: {
    request: struct({ destination, fromOffset: offset }),
    response: struct({
      jobs: listOf(struct({ offset, id: text, revision: count, owner: text, isDebounced: flag })),
      nextOffset: offset,
      accepted: offset,
    }),
  },
  /**
   * Returns, for each offset, the leader epoch of the record if it is waiting or being delivered. An
   * undefined entry means that the record's removal is committed, unless its offset is after `accepted`, the
   * last offset that the coordinator has accepted.
   */
  areWaiting: {
    request: struct({ destination, offsets: listOf(offset) }),
    response: struct({ leaderEpochs: listOf(optional(leaderEpoch)), accepted: offset }),
  },
} as const;

type Codecs = typeof codecs;
export type ScheduleCall = keyof Codecs;
export type ScheduleCallRequest<T extends ScheduleCall> = CodecValue<Codecs[T]['request']>;
export type ScheduleCallResponse<T extends ScheduleCall> = CodecValue<Codecs[T]['response']>;

/** The index in this list identifies the request type on the wire, so the order must never change. */
const calls: readonly ScheduleCall[] = [
  'accept',
  'list',
  'read',
  'cancel',
  'reschedule',
  'listRecurring',
  'repeat',
  'cancelRecurring',
  'count',
  'listJobs',
  'areWaiting',
  'forward',
  'release',
  'locate',
];

/** A request with its type. */
export interface ScheduleCallMessage {
  readonly call: ScheduleCall;
  readonly request: ScheduleCallRequest<ScheduleCall>;
}

export const scheduleCallCodec: FieldCodec<ScheduleCallMessage> = {
  write: (writer, { call, request }) => {
    writer.byte(calls.indexOf(call));
    (codecs[call].request as FieldCodec<ScheduleCallMessage['request']>).write(writer, request);
  },
  read: (reader) => {
    const call = calls[reader.byte()];
    if (call === undefined) throw new MalformedRecord('has an unknown type');
    return { call, request: codecs[call].request.read(reader) };
  },
};

export const scheduleResponseCodec = ({ call }: ScheduleCallMessage) =>
  codecs[call].response as FieldCodec<ScheduleCallResponse<ScheduleCall>>;
