// The recurring records of one partition, by name. There are few of them, so that the next one is searched after each change.

import type { Owner, TimestampMs } from '@tidemark/core';

export interface RecurringRecord {
  readonly name: string;
  /** A Quartz or Unix cron expression. */
  readonly expression: string;
  /** An IANA name, such as `Europe/Berlin`. */
  readonly timeZone: string;
  /** The next time. */
  readonly dueMs: TimestampMs;
  /** Offset in `__schedules`. */
  readonly storedAt: number;
  /** Size of key, value and headers. */
  readonly sizeBytes: number;
  /** The client that has put it. Undefined if it was stored without one. */
  readonly owner: Owner | undefined;
}

export class RecurringRecords {
  readonly #byName = new Map<string, RecurringRecord>();
  #next: RecurringRecord | undefined;

  get size(): number {
    return this.#byName.size;
  }

  /** The record that is due first. */
  get next(): RecurringRecord | undefined {
    return this.#next;
  }

  get(name: string): RecurringRecord | undefined {
    return this.#byName.get(name);
  }

  list(): readonly RecurringRecord[] {
    return [...this.#byName.values()];
  }

  /** `undefined` removes the record. */
  set(name: string, record: RecurringRecord | undefined): void {
    if (record === undefined) this.#byName.delete(name);
    else this.#byName.set(name, record);
    this.#next = undefined;
    for (const each of this.#byName.values()) {
      if (this.#next === undefined || each.dueMs < this.#next.dueMs) this.#next = each;
    }
  }
}
