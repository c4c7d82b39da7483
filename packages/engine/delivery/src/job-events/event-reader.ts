// Tails an event log on its leader. The reader scans the events that earlier leaders wrote, and after that
// only reads when its owner announces offsets through `appended`.
//
// Contract: only one call of `next` may run at a time. Returned events count as processed when `next` is
// called again.

import { BACKOFF, deferred, retryUntilDone, settledWithin, type Sleeper } from '@tidemark/async';
import { decodeUtf8, isFailure } from '@tidemark/core';
import { decodeJobEvent, type IdentifiedJobEvent } from '@tidemark/queue';
import type { RecordCursor } from '@tidemark/record';
import { CpuThrottle } from '@tidemark/replica';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { READ_BYTES, scanRecords, type ScanSource } from '../scan/scan-records.ts';

/**
 * An event with its position in the log. Do not use the child results inside a `children` event, because they
 * are not copied out of the log's buffer.
 */
export interface ReadEvent<Role> extends IdentifiedJobEvent {
  readonly offset: number;
  readonly sizeBytes: number;
  readonly role: Role;
}

export interface EventLogSource extends ScanSource {
  /** Used for all waits and retries. It is closed when the leadership ends, which interrupts them. */
  readonly sleeper: Sleeper;
  readonly onError: (cause: unknown, doing: string) => void;
}

/**
 * Selects the records that a reader wants. Returns extra data to attach to the event as its `role`, or
 * undefined to skip the record.
 */
export type EventSelector<Role> = (record: RecordCursor) => Role | undefined;

const NOTHING = new Uint8Array(0);
/** The maximum is long, because each persistent error is logged. */
const RETRY = { ...BACKOFF.background, maxMs: 5_000 };

/**
 * Reads one chunk of events from the start of the range, which must lie below the last stable offset. Retries
 * after errors, and returns undefined when the leadership has ended.
 */
export async function readEvents<Role>(
  source: EventLogSource,
  selectEvent: EventSelector<Role>,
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
        const role = selectEvent(record);
        if (role === undefined) continue;
        const value = record.value() ?? NOTHING;
        const event = decodeJobEvent(value);
        if (isFailure(event)) return event;
        // Copy the result, because the decoded event points into the log's read buffer.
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
  readonly #selectEvent: EventSelector<Role>;
  /** The end of the log when the leadership began. */
  readonly #inheritedEnd: number;
  /** The offset after the last record that this reader has to read. */
  #endOffset: number;
  #readTo: number;
  #returnedTo = 0;
  #changed = deferred();

  /**
   * Create the reader synchronously when the leadership begins, because it takes the current end of the log
   * as the end of the earlier leaders' events.
   */
  constructor(source: EventLogSource, selectEvent: EventSelector<Role>) {
    this.#selectEvent = selectEvent;
    const { logStartOffset, nextOffset } = source.partition.log;
    this.#source = source;
    this.#readTo = logStartOffset;
    this.#inheritedEnd = this.#endOffset = nextOffset;
  }

  /**
   * The offset of the first unprocessed event, which retention must keep. Infinity if the reader has caught
   * up.
   */
  get neededFrom(): number {
    return this.#readTo < this.#endOffset ? this.#readTo : Infinity;
  }

  /** Whether the replay is complete, which means that `next` has returned all events of earlier leaders. */
  get isCurrent(): boolean {
    return Math.max(this.#readTo, this.#returnedTo) >= this.#inheritedEnd;
  }

  /**
   * Skips the events before `offset`, which earlier leaders have processed. Call this before the first
   * `next`.
   */
  skipTo(offset: number): void {
    this.#readTo = Math.max(this.#readTo, Math.min(offset, this.#inheritedEnd));
  }

  /** Tells the reader that this range was just appended and may contain events that it wants. */
  appended(firstOffset: number, endOffset: number): void {
    if (this.#readTo >= this.#endOffset) this.#readTo = firstOffset;
    this.#endOffset = endOffset;
    this.wake();
  }

  /**
   * Wakes waiting calls of `next` and `catchUp`. The owner must call this after closing the sleeper, so that
   * they return.
   */
  readonly wake = (): void => {
    this.#changed.resolve();
    this.#changed = deferred();
  };

  /**
   * Waits until all wanted events that are in the log now have been processed, and returns false on a
   * timeout. Events of an open transaction are read only after it ends.
   */
  async catchUp(timeoutMs: number): Promise<boolean> {
    const { clock, sleeper } = this.#source;
    const [endOffset, deadlineMs] = [this.#endOffset, clock.monotonicMs() + timeoutMs];
    while (this.#readTo < endOffset && !sleeper.isClosed && clock.monotonicMs() < deadlineMs)
      await settledWithin(clock, [this.#changed.promise], Math.ceil(deadlineMs - clock.monotonicMs()));
    return this.#readTo >= endOffset;
  }

  /**
   * Waits for the next committed events, and returns the wanted ones, which may be none. Returns undefined
   * when the leadership has ended.
   */
  async next(): Promise<readonly ReadEvent<Role>[] | undefined> {
    this.#readTo = Math.max(this.#readTo, this.#returnedTo);
    this.wake();
    if (!(await this.#hasUnread())) return undefined;
    const to = Math.min(this.#endOffset, this.#source.partition.lastStableOffset);
    const read = await readEvents(this.#source, this.#selectEvent, this.#readTo, to);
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
