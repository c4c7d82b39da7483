// Reads events from the event log of a queue, up to a size.

import { decodeUtf8, isFailure, type Failure } from '@tidemark/core';
import { decodeJobEvent, jobEventTypeOf, type IdentifiedJobEvent, type JobEventType } from '@tidemark/queue';
import { scanRecords, type ScanRange, type ScanSource } from '../scan/scan-records.ts';

export interface StoredJobEvent extends IdentifiedJobEvent {
  /** The offset of the event in the event log, not the offset of its job. */
  readonly offset: number;
  readonly sizeBytes: number;
}

export interface ReadEvents {
  readonly ok: true;
  /** The events that were read, in offset order. */
  readonly events: readonly StoredJobEvent[];
  /**
   * The offset at which to continue. All wanted events of the range before it are in `events`, unless
   * retention has deleted them.
   */
  readonly nextOffset: number;
}

export interface EventLimits {
  readonly maxCount: number;
  /** Limit on the total size of the events. The last event can exceed it. */
  readonly maxBytes: number;
  /** Monotonic time after which no further read begins. */
  readonly deadlineMs?: number;
}

/** Estimated overhead of an event in a response, in addition to its ID and its encoded value. */
const EVENT_BYTES = 64;

export async function readJobEvents(
  source: ScanSource,
  range: ScanRange,
  isWanted: (offset: number, type: JobEventType) => boolean,
  { maxCount, maxBytes, deadlineMs = Infinity }: EventLimits,
): Promise<ReadEvents | Failure> {
  const events: StoredJobEvent[] = [];
  let totalBytes = 0;
  const isFull = (): boolean => events.length >= maxCount || totalBytes >= maxBytes;
  const scanned = await scanRecords(source, range, { deadlineMs }, (records) => {
    for (const record of records.jobs()) {
      const { offset } = record;
      const value = record.value();
      const type = value === null ? undefined : jobEventTypeOf(value);
      if (type === undefined || !isWanted(offset, type)) continue;
      const stored = toStoredEvent(offset, decodeUtf8(record.key()!), value!);
      if (isFailure(stored)) return stored;
      events.push(stored);
      totalBytes += stored.sizeBytes;
      if (isFull()) return 'stop';
    }
    return 'continue';
  });
  if (isFailure(scanned)) return scanned;
  return { ok: true, events, nextOffset: isFull() ? events.at(-1)!.offset + 1 : scanned.nextOffset };
}

/** Decodes an event from a copy of `value`, so that the result does not point into the log's read buffer. */
export function toStoredEvent(offset: number, id: string, value: Uint8Array): StoredJobEvent | Failure {
  const event = decodeJobEvent(new Uint8Array(value));
  return isFailure(event) ? event : { offset, id, event, sizeBytes: EVENT_BYTES + id.length + value.length };
}
