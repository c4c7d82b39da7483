// The format of the state records in a queue's event log. Each record holds one change of a share partition's
// state.
//
// A state record has no key, and its type byte differs from all job event types, so readers of job events
// skip it.

import {
  byteString,
  FieldReader,
  integer,
  MalformedRecord,
  optional,
  struct,
  uuid,
  type FieldCodec,
  type FieldWriter,
} from '@tidemark/codec';
import { failure, MAX_INT32, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
import type { ShareStateChange, StateBatch } from '../state/share-state.ts';
import { buildStatePage, readPageBatches } from '../state/state-page.ts';

/**
 * A state change as written to the event log. If `eventOffset` is absent, the change reflects all events up
 * to the end of the record batch that contains it.
 */
export interface LoggedChange extends Omit<ShareStateChange, 'formerStartOffset'> {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The leader epoch of the partition with the jobs (not of the event log) when this change was written. */
  readonly leaderEpoch: number;
  readonly stateEpoch: number;
}

const VERSION = 0;
const TYPE = 255;
const count = integer<number>(Number.MAX_SAFE_INTEGER);

const batches: FieldCodec<readonly StateBatch[]> = {
  write: (writer, list) =>
    list.length === 0 ? writer.unsigned(0) : byteString.write(writer, buildStatePage(list).bytes),
  read: (reader) => readPageBatches({ bytes: byteString.read(reader) }),
};

export const loggedChangeCodec = struct<LoggedChange>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  leaderEpoch: count,
  stateEpoch: count,
  startOffset: count,
  completeCount: count,
  eventOffset: optional(count),
  batches,
});

/** Returns the value of the record, as a view of `writer`. */
export function encodeLoggedChange(change: LoggedChange, writer: FieldWriter): Uint8Array {
  const from = writer.sizeBytes;
  writer.byte(VERSION);
  writer.byte(TYPE);
  loggedChangeCodec.write(writer, change);
  return writer.since(from);
}

/**
 * Decodes a state record. Returns undefined for other kinds of record, and CORRUPT_MESSAGE for a malformed
 * one.
 */
export function decodeLoggedChange(value: Uint8Array): LoggedChange | Failure | undefined {
  if (value[0] !== VERSION || value[1] !== TYPE) return undefined;
  try {
    return loggedChangeCodec.read(new FieldReader(value.subarray(2)));
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A state record of an event log ${error.message}.`);
  }
}
