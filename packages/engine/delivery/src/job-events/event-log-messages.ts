// The calls from the leaders of jobs to the leader of their queue's event log.

import {
  byteString,
  flag,
  integer,
  listOf,
  MalformedRecord,
  optional,
  struct,
  text,
  uuid,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import {
  MAX_INT32,
  type LeaderEpoch,
  type PartitionIndex,
  type TimestampMs,
  type TopicId,
} from '@tidemark/core';
import { jobEventCodec, loggedChangeCodec, type JobTransaction } from '@tidemark/queue';
import { BatchBuilder, writeUtf8, type RecordHeader } from '@tidemark/record';

const count = integer<number>(Number.MAX_SAFE_INTEGER);
const epoch = integer<LeaderEpoch>(MAX_INT32);

/** Identifies the event log by its topic ID and by its leader epoch as known to the caller. */
const log = struct({ topicId: uuid<TopicId>(), leaderEpoch: epoch });
/** A partition with jobs, and the leader epoch in which the caller leads it. */
const source = struct({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  leaderEpoch: epoch,
});
export type EventSource = CodecValue<typeof source>;

const replayed = struct({
  eventOffset: count,
  /** The event without its result, stack trace and other payloads, which replay does not need. */
  event: jobEventCodec,
  /** Set if the event was written in a transaction. Events of aborted transactions are never returned. */
  transaction: optional(struct({ producerId: count, producerEpoch: count, isOpen: flag })),
});
export type ReplayedEvent = CodecValue<typeof replayed>;

const calls = {
  /**
   * Starts a session for the job partition `source`, and fences its previous session. After the response,
   * every earlier event of that partition is either committed before `endOffset` or will never be committed.
   */
  open: { request: struct({ log, source }), response: struct({ session: count, endOffset: count }) },
  /**
   * Reads the events and state changes of `source` in an offset range. If `waitsFor` is a producer ID, the
   * call first waits briefly for that producer's open transaction to end.
   */
  read: {
    request: struct({ log, source, from: count, to: count, waitsFor: optional(count) }),
    response: struct({ events: listOf(replayed), changes: listOf(loggedChangeCodec), nextOffset: count }),
  },
  /**
   * Appends batches, and responds when they are committed. Only a transactional batch can fail individually,
   * with `error`. A request without `writer` skips the session check.
   */
  append: {
    request: struct({
      log,
      writer: optional(struct({ source, session: count })),
      batches: listOf(struct({ bytes: byteString, transactionalId: optional(text) })),
    }),
    response: struct({
      results: listOf(struct({ offset: count, error: optional(struct({ error: text, message: text })) })),
      /** The offset after the last appended batch, or 0 if no batch was appended. */
      endOffset: count,
      /** A client has an open stream for the results or events of the queue. */
      hasReaders: flag,
    }),
  },
};

export type EventLogCall = keyof typeof calls;
export type EventLogRequest<Call extends EventLogCall> = CodecValue<(typeof calls)[Call]['request']>;
export type EventLogResponse<Call extends EventLogCall> = CodecValue<(typeof calls)[Call]['response']>;
export type EventLogMessage = {
  [Call in EventLogCall]: { readonly call: Call; readonly request: EventLogRequest<Call> };
}[EventLogCall];

const CALLS = Object.keys(calls) as readonly EventLogCall[];

export const eventLogMessageCodec: FieldCodec<EventLogMessage> = {
  write: (writer, { call, request }) => {
    writer.byte(CALLS.indexOf(call));
    (calls[call].request as FieldCodec<object>).write(writer, request);
  },
  read: (reader) => {
    const call = CALLS[reader.byte()];
    if (call === undefined) throw new MalformedRecord('has an unknown call to an event log');
    return { call, request: calls[call].request.read(reader) } as EventLogMessage;
  },
};

export const eventLogResponseCodec = ({ call }: EventLogMessage): FieldCodec<object> =>
  calls[call].response as FieldCodec<object>;

/** A job event or a state change, encoded as a record of the event log. */
export interface EncodedEvent {
  /** The ID of the job, which is the key of the record. A state record has none. */
  readonly id: string | undefined;
  readonly value: Uint8Array;
  /** Headers that link the event to a flow. Events of jobs outside flows have no headers. */
  readonly headers?: readonly RecordHeader[] | undefined;
}

/**
 * Estimates an upper bound of the record's size: 16 bytes of framing, 3 UTF-8 bytes per character of the ID,
 * the value and the headers.
 */
export const encodedEventBytes = ({ id, value, headers }: EncodedEvent): number =>
  16 +
  3 * (id?.length ?? 0) +
  value.length +
  (headers?.reduce((sum, header) => sum + 32 + header.value!.length, 0) ?? 0);

/**
 * Encodes events as a record batch. Build a new batch for each attempt, because the log modifies the bytes
 * when it appends them.
 */
export function buildEventBatch(
  events: readonly EncodedEvent[],
  nowMs: TimestampMs,
  transaction?: JobTransaction,
): Uint8Array {
  let capacityBytes = 64;
  let keyBytes = 0;
  for (const event of events) {
    capacityBytes += encodedEventBytes(event);
    keyBytes = Math.max(keyBytes, 3 * (event.id?.length ?? 0));
  }
  const key = new Uint8Array(keyBytes);
  const builder = new BatchBuilder({ capacityBytes });
  for (const { id, value, headers } of events)
    builder.append(nowMs, id === undefined ? null : key.subarray(0, writeUtf8(key, 0, id)), value, headers);
  return builder.build(transaction && { ...transaction, isTransactional: true });
}
