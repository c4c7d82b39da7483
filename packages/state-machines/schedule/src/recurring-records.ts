// The recurring records of one partition, by name. There are few of them, so a linear search finds the next
// due record after each change.

import type { Owner } from '@tidemark/codec';
import { type Failure, type TimestampMs, stringBytes, totalBytes } from '@tidemark/core';
import { isSameOwner } from './ownership.ts';

export interface RecurringRecord {
  readonly name: string;
  /** A Quartz or Unix cron expression. */
  readonly expression: string;
  /** An IANA name, such as `Europe/Berlin`. */
  readonly timeZone: string;
  /** When the record is due next. */
  readonly dueMs: TimestampMs;
  /** When its last delivery ended. Undefined if none is stored. */
  readonly lastMs?: TimestampMs | undefined;
  /** Offset in `__schedules`. */
  readonly storedAt: number;
  /** Size of key, value and headers. */
  readonly sizeBytes: number;
  /** The client that has declared the record. Undefined if the record was stored without an owner. */
  readonly owner: Owner | undefined;
}

/**
 * Why a due record is not delivered now. Pauses are not stored: the next coordinator finds the same reason.
 */
export interface RecurringPause {
  readonly reason: Failure;
  /** `owner`: the reason applies to all records of the same owner. */
  readonly scope: 'record' | 'owner';
  /** Time until the next attempt, in ms. Infinity pauses the record until it is replaced. */
  readonly retryMs: number;
}

function recurringBytes(record: RecurringRecord | undefined): number {
  if (record === undefined) return 0;
  const { name, expression, timeZone, owner } = record;
  return (
    512 +
    totalBytes([name, expression, timeZone, owner?.principal, owner?.host, owner?.clientId], stringBytes)
  );
}

export class RecurringRecords {
  readonly #byName = new Map<string, RecurringRecord>();
  readonly #paused = new Map<string, { readonly reason: Failure; readonly untilMs: TimestampMs }>();
  readonly #countByPrincipal = new Map<string, number>();
  #next: RecurringRecord | undefined;
  #nextDueMs = Infinity;
  #memoryBytes = 0;

  /** The price of the records, whose payloads stay on disk. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  get size(): number {
    return this.#byName.size;
  }

  /** The record that is due first. */
  get next(): RecurringRecord | undefined {
    return this.#next;
  }

  /** When `next` is due or its pause ends, whichever is later. Infinity if there is no such record. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  /** Why the last attempt to deliver the record did not begin. */
  pauseReason(name: string): Failure | undefined {
    return this.#paused.get(name)?.reason;
  }

  /**
   * Postpones the record until `fromMs + retryMs`, so that other records are delivered first. With the scope
   * `owner`, this applies to all records of the same owner.
   */
  pause(record: RecurringRecord, { reason, scope, retryMs }: RecurringPause, fromMs: TimestampMs): void {
    const paused = { reason, untilMs: fromMs + retryMs };
    for (const each of scope === 'owner' ? this.#byName.values() : [record]) {
      const isAffected = isSameOwner(each.owner, record.owner) && this.#dueMsOf(each) < paused.untilMs;
      if (isAffected || each === record) this.#paused.set(each.name, paused);
    }
    this.#findNext();
  }

  get(name: string): RecurringRecord | undefined {
    return this.#byName.get(name);
  }

  /** Number of records of one owner. */
  countOf(principal: string): number {
    return this.#countByPrincipal.get(principal) ?? 0;
  }

  list(): readonly RecurringRecord[] {
    return [...this.#byName.values()];
  }

  /**
   * Stores the record under the name, or removes it if `record` is undefined. In both cases, any pause of the
   * record ends.
   */
  set(name: string, record: RecurringRecord | undefined): void {
    this.#count(this.#byName.get(name)?.owner, -1);
    this.#count(record?.owner, 1);
    this.#memoryBytes += recurringBytes(record) - recurringBytes(this.#byName.get(name));
    if (record === undefined) this.#byName.delete(name);
    else this.#byName.set(name, record);
    this.#paused.delete(name);
    this.#findNext();
  }

  #count(owner: Owner | undefined, change: number): void {
    if (owner === undefined) return;
    const count = this.countOf(owner.principal) + change;
    if (count === 0) this.#countByPrincipal.delete(owner.principal);
    else this.#countByPrincipal.set(owner.principal, count);
  }

  /** Of records that were paused together, the one that has waited longest goes first. */
  #findNext(): void {
    this.#next = undefined;
    this.#nextDueMs = Infinity;
    for (const each of this.#byName.values()) {
      const dueMs = this.#dueMsOf(each);
      const isOlder = dueMs === this.#nextDueMs && each.dueMs < (this.#next?.dueMs ?? -Infinity);
      if (dueMs >= this.#nextDueMs && !isOlder) continue;
      this.#next = each;
      this.#nextDueMs = dueMs;
    }
  }

  #dueMsOf({ name, dueMs }: RecurringRecord): number {
    return Math.max(dueMs, this.#paused.get(name)?.untilMs ?? 0);
  }
}
