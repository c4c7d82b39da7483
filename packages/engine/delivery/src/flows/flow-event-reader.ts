// Follows the events of flows in a led event log. They are the only ones with headers, so a log without flows is never read.
//
// Contract: one call of `next` at a time. The events that it has returned count as read from the following call on.

import { Backoff, deferred, settledWithin, type Sleeper } from '@tidemark/async';
import { decodeUtf8, isFailure } from '@tidemark/core';
import { decodeJobEvent, type IdentifiedJobEvent } from '@tidemark/queue';
import { copyFlowHeaders, type RecordHeader } from '@tidemark/record';
import { CpuThrottle } from '@tidemark/replica';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { READ_BYTES, scanRecords, type ScanSource } from '../scan/scan-records.ts';

/** The results in the outcomes of a `children` event must not be used. */
export interface FlowEvent<Role> extends IdentifiedJobEvent {
  readonly offset: number;
  readonly role: Role;
  /** Only for the type `cancelling`. */
  readonly headers: readonly RecordHeader[] | undefined;
}

export interface FlowLogSource extends ScanSource {
  /** Closed at the end of the leadership. */
  readonly sleeper: Sleeper;
  readonly onError: (cause: unknown, doing: string) => void;
}

const NOTHING = new Uint8Array(0);
const RETRY = { firstMs: 10, maxMs: 5_000 };

export class FlowEventReader<Role> {
  /** Gets the events just before `next` returns them. */
  onEvents: ((events: readonly FlowEvent<Role>[]) => void) | undefined;
  readonly #source: FlowLogSource;
  readonly #roleOf: (headers: readonly RecordHeader[]) => Role | undefined;
  /** The end of the log when the leadership began. */
  readonly #inheritedEnd: number;
  /** No later record is an event of a flow. */
  #endOffset: number;
  #readTo: number;
  #returnedTo = 0;
  #changed = deferred();

  /** Create it in the turn in which the leadership begins. It returns the events for whose headers `roleOf` has a result. */
  constructor(source: FlowLogSource, roleOf: (headers: readonly RecordHeader[]) => Role | undefined) {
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

  /** These offsets were just appended, and have events of flows. */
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
  async next(): Promise<readonly FlowEvent<Role>[] | undefined> {
    const { partition, clock, sleeper, onError } = this.#source;
    this.#readTo = Math.max(this.#readTo, this.#returnedTo);
    this.wake();
    const backoff = new Backoff(RETRY);
    while (await this.#hasUnread()) {
      const events: FlowEvent<Role>[] = [];
      const to = Math.min(this.#endOffset, partition.lastStableOffset);
      const range = { selection: COMMITTED_RECORDS, from: this.#readTo, to };
      const budget = { maxBytes: READ_BYTES, throttle: new CpuThrottle(clock, 0) };
      const scanned = await scanRecords(this.#source, range, budget, (records) => {
        for (const record of records.jobs()) {
          const role = record.headerCount === 0 ? undefined : this.#roleOf(record.headers());
          if (role === undefined) continue;
          const event = decodeJobEvent(record.value() ?? NOTHING);
          if (isFailure(event)) return event;
          // The record is a view of the log's memory.
          const own = event.type === 'completed' ? { ...event, result: new Uint8Array(event.result) } : event;
          const headers = event.type === 'cancelling' ? copyFlowHeaders(record.headers()) : undefined;
          events.push({ id: decodeUtf8(record.key()!), event: own, offset: record.offset, role, headers });
        }
        return 'continue';
      });
      if (sleeper.isClosed) return undefined;
      if (!isFailure(scanned) && scanned.nextOffset > range.from) {
        this.#returnedTo = scanned.nextOffset;
        this.onEvents?.(events);
        return events;
      }
      if (isFailure(scanned) && backoff.isAtMax) onError(scanned, `reading the flows of ${partition.topic}`);
      await sleeper.sleep(backoff.next());
    }
    return undefined;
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
