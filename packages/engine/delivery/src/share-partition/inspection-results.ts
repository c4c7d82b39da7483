// Collects what a share group must know about records before delivering them: filter matches, keys,
// expiration times, priorities and per-job options.

import type { Clock } from '@tidemark/core';
import type { InspectedRecords, OffsetRange } from '@tidemark/queue';
import { murmur2, type RecordCursor } from '@tidemark/record';
import type { RecordSelector } from '@tidemark/replica';
import { HeaderValueReader } from './header-value-reader.ts';
import { JobPolicyReader } from './job-policies.ts';
import type { RecordExpiration } from './record-expiration.ts';

/** The group settings that require the leader to decode (inspect) records before delivering them. */
export interface InspectionRules {
  /** Fingerprint of these rules. When it changes, records must be inspected again. */
  readonly inspection: string;
  readonly filter: RecordSelector | undefined;
  /** Whether `filter` includes the bindings that route a subset of the topic's records to the group. */
  readonly isBound?: boolean;
  /** Whether records with the same key are delivered one after the other. */
  readonly isOrdered: boolean;
  /** Whether records are jobs, which can override options of their queue. */
  readonly hasPolicies?: boolean;
  /** Computes when a record expires. Undefined if the group's records never expire. */
  readonly expiration: RecordExpiration | undefined;
  /**
   * Head start per priority level: a record is ordered as if it were this much older for each level.
   * Undefined if priorities are disabled.
   */
  readonly agingMs: number | undefined;
}

/** Header with the priority of a record, from 0 to 9. The default priority is 4, as in JMS. */
const PRIORITY_HEADER = 'JMSPriority';

const nothing = () => ({
  skipped: [] as OffsetRange[],
  keyed: { offsets: [] as number[], hashes: [] as number[] },
  expiring: { offsets: [] as number[], timestampsMs: [] as number[] },
  prioritized: {
    offsets: [] as number[],
    levels: [] as number[],
    absent: [] as OffsetRange[],
    timestampMs: -1,
  },
});

export class InspectionResults {
  /** Number of records that the filter passed over. */
  filteredCount = 0;
  readonly #rules: InspectionRules;
  readonly #clock: Clock;
  readonly #priority = new HeaderValueReader(PRIORITY_HEADER, 1);
  readonly #policies: JobPolicyReader | undefined;
  #next: number;
  /** The offset after the last record seen so far, whether or not it matched the filter. */
  #seenTo: number;
  /** The results collected since the last call of `take`. */
  #found = nothing();

  constructor(rules: InspectionRules, firstOffset: number, clock: Clock) {
    this.#clock = clock;
    this.#rules = rules;
    this.#policies = rules.hasPolicies === true ? new JobPolicyReader() : undefined;
    this.#next = firstOffset;
    this.#seenTo = firstOffset;
  }

  get hasDebouncedJob(): boolean {
    return this.#policies?.hasDebouncedJob === true;
  }

  /** Adds the current record of the cursor. Returns whether it matches the filter. */
  add(cursor: RecordCursor): boolean {
    const { filter, isOrdered, expiration, agingMs } = this.#rules;
    const { offset } = cursor;
    if (isOrdered) this.#addKey(offset, cursor.key());
    if (expiration !== undefined) this.#addExpiration(offset, expiration.expiresAtMs(cursor, this.#clock));
    if (agingMs !== undefined) this.#addPriority(offset, cursor);
    this.#policies?.add(cursor);
    if (filter?.matches(cursor) === false) {
      this.filteredCount += 1;
      this.#see(offset, offset);
      return false;
    }
    this.deliver(offset, offset);
    return true;
  }

  /**
   * Marks a range of records as deliverable, and the records between it and the previous range as skipped.
   */
  deliver(firstOffset: number, lastOffset: number): void {
    this.#see(firstOffset, lastOffset);
    this.#skipTo(firstOffset);
    this.#next = lastOffset + 1;
  }

  /** Returns what was found since the last call, up to `endOffset`. */
  take(endOffset: number): InspectedRecords {
    this.deliver(endOffset, endOffset - 1);
    const { inspection, isOrdered, expiration, agingMs } = this.#rules;
    const { skipped, keyed, expiring, prioritized } = this.#found;
    const { offsets, levels, absent, timestampMs } = prioritized;
    this.#found = nothing();
    return {
      inspection,
      endOffset,
      skipped,
      keyed: isOrdered ? keyed : undefined,
      expiring: expiration === undefined ? undefined : expiring,
      prioritized: agingMs === undefined ? undefined : { agingMs, offsets, levels, absent, timestampMs },
      withPolicies: this.#policies?.take(),
    };
  }

  #skipTo(offset: number): void {
    if (offset > this.#next) this.#found.skipped.push({ firstOffset: this.#next, lastOffset: offset - 1 });
  }

  #see(firstOffset: number, lastOffset: number): void {
    if (firstOffset > this.#seenTo) {
      this.#found.prioritized.absent.push({ firstOffset: this.#seenTo, lastOffset: firstOffset - 1 });
    }
    this.#seenTo = lastOffset + 1;
  }

  #addKey(offset: number, key: Uint8Array | null): void {
    if (key === null) return;
    const { offsets, hashes } = this.#found.keyed;
    offsets.push(offset);
    // The value 0 is reserved for records without a key, so a hash of 0 becomes 1.
    hashes.push(murmur2(key) >>> 0 || 1);
  }

  #addExpiration(offset: number, timestampMs: number): void {
    if (timestampMs === Infinity) return;
    this.#found.expiring.offsets.push(offset);
    this.#found.expiring.timestampsMs.push(timestampMs);
  }

  #addPriority(offset: number, cursor: RecordCursor): void {
    const { prioritized } = this.#found;
    if (prioritized.timestampMs < 0) prioritized.timestampMs = cursor.timestampMs;
    const level = this.#priority.numberIn(cursor);
    if (level < 0) return;
    prioritized.offsets.push(offset);
    prioritized.levels.push(level);
  }
}
