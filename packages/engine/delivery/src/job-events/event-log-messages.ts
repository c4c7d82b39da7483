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
import { type LeaderEpoch, type PartitionIndex, type TimestampMs, type TopicId } from '@tidemark/core';
import { jobEventCodec, loggedChangeCodec, type JobTransaction } from '@tidemark/queue';
import { BatchBuilder, writeUtf8, type RecordHeader } from '@tidemark/record';

const count = integer<number>(Number.MAX_SAFE_INTEGER);
const epoch = integer<LeaderEpoch>(2 ** 31 - 1);

/** The event log, and the leader epoch of it that the caller knows. */
const log = struct({ topicId: uuid<TopicId>(), leaderEpoch: epoch });
/** A partition with jobs, and the leader epoch in which the caller leads it. */
const source = struct({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(2 ** 31 - 1),
  leaderEpoch: epoch,
});
export type EventSource = CodecValue<typeof source>;

const replayed = struct({
  eventOffset: count,
  /** Without its result, stack and other contents that the state does not need. */
  event: jobEventCodec,
  /** Set for an event of a transaction. Those of aborted ones are left out. */
  transaction: optional(struct({ producerId: count, producerEpoch: count, isOpen: flag })),
});
export type ReplayedEvent = CodecValue<typeof replayed>;

const calls = {
  /** Ends the earlier session of the source. All of its events that can ever be committed are then committed, and before `endOffset`. */
  open: { request: struct({ log, source }), response: struct({ session: count, endOffset: count }) },
  /** With `waitsFor`, the response waits a moment for the end of that producer's open transaction. */
  read: {
    request: struct({ log, source, from: count, to: count, waitsFor: optional(count) }),
    response: struct({ events: listOf(replayed), changes: listOf(loggedChangeCodec), nextOffset: count }),
  },
  /** Responds when the batches are committed. Only a transactional batch can have an `error`. Without a session, nothing is fenced. */
  append: {
    request: struct({
      log,
      writer: optional(struct({ source, session: count })),
      batches: listOf(struct({ bytes: byteString, transactionalId: optional(text) })),
    }),
    response: struct({
      results: listOf(struct({ offset: count, error: optional(struct({ error: text, message: text })) })),
      /** The offset after the last batch, or 0. */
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

/** An event as the record of the log. */
export interface EncodedEvent {
  /** The ID of the job, which is the key of the record. A state record has none. */
  readonly id: string | undefined;
  readonly value: Uint8Array;
  /** Only the events that flows need have headers. */
  readonly headers?: readonly RecordHeader[] | undefined;
}

/** Without the ID, whose size in bytes is not known yet, a record has up to 16 bytes beside its value. */
export const encodedEventBytes = ({ id, value, headers }: EncodedEvent): number =>
  16 +
  3 * (id?.length ?? 0) +
  value.length +
  (headers?.reduce((sum, header) => sum + 32 + header.value!.length, 0) ?? 0);

/** The log changes the bytes of a batch, so each attempt needs its own. */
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
