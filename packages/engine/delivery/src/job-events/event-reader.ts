// Follows some events of a led event log: those of earlier leaders, and of the later ones only the ranges that its owner names.
//
// Contract: one call of `next` at a time. The events that it has returned count as read from the following call on.

import { deferred, retryUntilDone, settledWithin, type Sleeper } from '@tidemark/async';
import { decodeUtf8, isFailure } from '@tidemark/core';
import { decodeJobEvent, type IdentifiedJobEvent } from '@tidemark/queue';
import type { RecordCursor } from '@tidemark/record';
import { CpuThrottle } from '@tidemark/replica';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { READ_BYTES, scanRecords, type ScanSource } from '../scan/scan-records.ts';

/** The results in the outcomes of a `children` event must not be used. */
export interface ReadEvent<Role> extends IdentifiedJobEvent {
  readonly offset: number;
  readonly sizeBytes: number;
  readonly role: Role;
}

export interface EventLogSource extends ScanSource {
  /** Closed at the end of the leadership. */
  readonly sleeper: Sleeper;
  readonly onError: (cause: unknown, doing: string) => void;
}

/** What the reader needs of a record besides its event. Undefined for an event that it passes over. */
export type RoleOf<Role> = (record: RecordCursor) => Role | undefined;

const NOTHING = new Uint8Array(0);
const RETRY = { firstMs: 10, maxMs: 5_000 };

/** Reads the first part of a range before the last stable offset, and retries errors. Undefined at the end of the leadership. */
export async function readEvents<Role>(
  source: EventLogSource,
  roleOf: RoleOf<Role>,
  from: number,
  to: number,
): Promise<{ readonly events: readonly ReadEvent<Role>[]; readonly nextOffset: number } | undefined> {
  const { partition, clock, sleeper, onError } = source;
  const page = await retryUntilDone(sleeper, RETRY, async (isPersistent) => {
    const events: ReadEvent<Role>[] = [];
    const range = { selection: COMMITTED_RECORDS, from, to };
    const budget = { maxBytes: READ_BYTES, throttle: new CpuThrottle(clock, 0) };
    const scanned = await scanRecords(source, range, budget, (records) => {
      for (const record of records.jobs()) {
        const role = roleOf(record);
        if (role === undefined) continue;
        const value = record.value() ?? NOTHING;
        const event = decodeJobEvent(value);
        if (isFailure(event)) return event;
        // The record is a view of the log's memory.
        const own = event.type === 'completed' ? { ...event, result: new Uint8Array(event.result) } : event;
        events.push({
          id: decodeUtf8(record.key()!),
          event: own,
          offset: record.offset,
          sizeBytes: value.length,
          role,
        });
      }
      return 'continue';
    });
    if (sleeper.isClosed) return false;
    if (!isFailure(scanned) && scanned.nextOffset > from) return { events, nextOffset: scanned.nextOffset };
    if (isFailure(scanned) && isPersistent) onError(scanned, `reading the events of ${partition.topic}`);
    return false;
  });
  return page === false ? undefined : page;
}

export class EventReader<Role> {
  readonly #source: EventLogSource;
  readonly #roleOf: RoleOf<Role>;
  /** The end of the log when the leadership began. */
  readonly #inheritedEnd: number;
  /** No later record is wanted. */
  #endOffset: number;
  #readTo: number;
  #returnedTo = 0;
  #changed = deferred();

  /** Create it in the turn in which the leadership begins. */
  constructor(source: EventLogSource, roleOf: RoleOf<Role>) {
    this.#roleOf = roleOf;
    const { logStartOffset, nextOffset } = source.partition.log;
    this.#source = source;
    this.#readTo = logStartOffset;
    this.#inheritedEnd = this.#endOffset = nextOffset;
  }

  /** The first event that is not read yet. */
  get neededFrom(): number {
    return this.#readTo < this.#endOffset ? this.#readTo : Infinity;
  }

  /** Whether `next` has returned the events of earlier leaders. */
  get isCurrent(): boolean {
    return Math.max(this.#readTo, this.#returnedTo) >= this.#inheritedEnd;
  }

  /** Earlier leaders have dealt with the events before this offset. Call it before `next`. */
  skipTo(offset: number): void {
    this.#readTo = Math.max(this.#readTo, Math.min(offset, this.#inheritedEnd));
  }

  /** These offsets were just appended, and may have wanted events. */
  appended(firstOffset: number, endOffset: number): void {
    if (this.#readTo >= this.#endOffset) this.#readTo = firstOffset;
    this.#endOffset = endOffset;
    this.wake();
  }

  /** Also call it after the sleeper is closed. */
  readonly wake = (): void => {
    this.#changed.resolve();
    this.#changed = deferred();
  };

  /** Resolves with whether all events that the log has now were read in time. Those of an open transaction are read after its end. */
  async catchUp(timeoutMs: number): Promise<boolean> {
    const { clock, sleeper } = this.#source;
    const [endOffset, deadlineMs] = [this.#endOffset, clock.monotonicMs() + timeoutMs];
    while (this.#readTo < endOffset && !sleeper.isClosed && clock.monotonicMs() < deadlineMs)
      await settledWithin(clock, [this.#changed.promise], Math.ceil(deadlineMs - clock.monotonicMs()));
    return this.#readTo >= endOffset;
  }

  /** The next committed events, which may be none. Undefined at the end of the leadership. */
  async next(): Promise<readonly ReadEvent<Role>[] | undefined> {
    this.#readTo = Math.max(this.#readTo, this.#returnedTo);
    this.wake();
    if (!(await this.#hasUnread())) return undefined;
    const to = Math.min(this.#endOffset, this.#source.partition.lastStableOffset);
    const read = await readEvents(this.#source, this.#roleOf, this.#readTo, to);
    if (read !== undefined) this.#returnedTo = read.nextOffset;
    return read?.events;
  }

  /** Waits for committed events. Resolves with false at the end of the leadership. */
  async #hasUnread(): Promise<boolean> {
    const { partition, sleeper } = this.#source;
    const watcher = { onHighWatermark: this.wake, onLastStableOffset: this.wake, onInvalidated: this.wake };
    while (!sleeper.isClosed && this.#readTo >= Math.min(this.#endOffset, partition.lastStableOffset)) {
      if (this.#readTo < this.#endOffset) partition.watch(watcher);
      await this.#changed.promise;
      partition.unwatch(watcher);
    }
    return !sleeper.isClosed;
  }
}
