// The ID with which a producer can send a record again without storing it twice. The leader replaces the
// producer's header by another one, so a copy of a stored record is never taken for a retry.

import { encodeUtf8 } from '@tidemark/core';
import { RecordFrame } from './record-frame.ts';
import { hasHeaderWithPrefix, type RecordHeader } from './record-header.ts';

/** The leader drops a record if it has stored one with the same key and ID within `record.id.window.ms`. */
export const RECORD_ID_HEADER = 'tidemark.record.id';

/**
 * The value is `TAG:TIME:ID`. The tag is the beginning of the topic's ID, so the header means nothing in
 * another topic, such as that of dead letters. The time is that of the leader, because producers choose
 * timestamps freely.
 */
export const STORED_RECORD_ID_HEADER = 'tidemark.record.stored.id';

export interface StoredRecordId {
  readonly id: Uint8Array;
  /** Time at which the leader stored the record, in ms since the Unix epoch. */
  readonly storedMs: number;
}

const STORED_KEY = encodeUtf8(STORED_RECORD_ID_HEADER);
const TAG_LENGTH = 8;
const [COLON, ZERO] = [0x3a, 0x30];

/** Returns the function that makes the stored header for an ID. */
export function recordIdStamp(topicId: string, nowMs: number): (id: Uint8Array) => RecordHeader {
  const prefix = encodeUtf8(`${topicId.slice(0, TAG_LENGTH)}:${Math.ceil(nowMs)}:`);
  return (id) => {
    const value = new Uint8Array(prefix.length + id.length);
    value.set(prefix);
    value.set(id, prefix.length);
    return { key: STORED_RECORD_ID_HEADER, value };
  };
}

/** Returns undefined unless the headers say that the record was stored with an ID in this topic. */
export function findStoredRecordId(
  headers: readonly RecordHeader[],
  topicId: string,
): StoredRecordId | undefined {
  const value = headers.findLast(({ key }) => key === STORED_RECORD_ID_HEADER)?.value;
  if (value == null) return undefined;
  for (let at = 0; at < TAG_LENGTH; at++) if (value[at] !== topicId.charCodeAt(at)) return undefined;
  const timeEnd = value.indexOf(COLON, TAG_LENGTH + 1);
  let storedMs = 0;
  for (let at = TAG_LENGTH + 1; at < timeEnd; at++) storedMs = 10 * storedMs + value[at]! - ZERO;
  return { id: value.subarray(timeEnd + 1), storedMs };
}

/** Whether the uncompressed records of a batch have a stored header of any topic. */
export function hasStoredRecordIds(records: Uint8Array): boolean {
  const frame = new RecordFrame();
  for (let at = 0; at < records.length;) {
    at = frame.read(records, at, records.length);
    if (at < 0) break;
    if (hasHeaderWithPrefix(records, frame, STORED_KEY)) return true;
  }
  return false;
}
