// Compares acknowledged and consumed records with the final state of the cluster. Every value is written once
// by one producer, so it identifies a record. The names of anomalies follow Jepsen and Kafka.

import { type ReportViolation } from './violations.ts';

/** A record's value in the log: `producer:number`. */
export type RecordValue = string;

interface SentBatch {
  readonly values: readonly RecordValue[];
  /** Undefined: not acknowledged. */
  baseOffset: number | undefined;
  /** Sent with acks=all by an idempotent producer: must be stored exactly once and in order. */
  readonly isPromised: boolean;
}

/** The records written to and read from one partition. */
class PartitionHistory {
  readonly batches = new Map<RecordValue, SentBatch>();
  /** The values that consumers have read, by offset. */
  readonly seen = new Map<number, RecordValue>();
  /** Deletion of all records below this offset was requested. */
  deletingBefore = 0;
  /** Deletion of all records below this offset was acknowledged. */
  deletedBefore = 0;
}

export class RecordHistory {
  readonly #report: ReportViolation;
  readonly #partitions = new Map<string, PartitionHistory>();
  acknowledged = 0;
  read = 0;
  /** Records acknowledged with acks=1 that are missing, which is allowed. */
  lost = 0;

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  /** Call this before the first attempt. */
  sending(partition: string, values: readonly RecordValue[], isPromised: boolean): void {
    const batch = { values, baseOffset: undefined, isPromised };
    for (const value of values) this.#of(partition).batches.set(value, batch);
  }

  acknowledgedAt(partition: string, first: RecordValue, baseOffset: number): void {
    const batch = this.#of(partition).batches.get(first)!;
    if (batch.baseOffset !== undefined && batch.baseOffset !== baseOffset) {
      this.#report(
        'inconsistent-offsets',
        `${partition}: ${first} was acknowledged at ${batch.baseOffset} and again at ${baseOffset}`,
      );
    }
    if (batch.baseOffset === undefined) this.acknowledged += batch.values.length;
    batch.baseOffset = baseOffset;
  }

  /** A consumer received these values, starting at `offset`. */
  polled(partition: string, offset: number, values: readonly RecordValue[]): void {
    const { seen, batches } = this.#of(partition);
    for (const [at, value] of values.entries()) {
      this.read++;
      const known = seen.get(offset + at);
      if (known !== undefined && known !== value) {
        this.#report(
          'inconsistent-offsets',
          `${partition}: reads of offset ${offset + at} returned ${known} and ${value}`,
        );
      }
      if (!batches.has(value)) this.#report('phantom', `${partition}: ${value} was read but never sent`);
      seen.set(offset + at, value);
    }
  }

  /**
   * The end of the records after the latest deletion that were read, and whose producers know that they are
   * written, at most `limit`. The broker cannot distinguish a retry of a deleted batch from a gap, so it
   * would never be acknowledged.
   */
  settledBefore(partition: string, limit: number): number {
    const { batches, seen, deletingBefore } = this.#of(partition);
    let offset = deletingBefore;
    for (; offset < limit; offset++) {
      const batch = batches.get(seen.get(offset) ?? '');
      if (batch === undefined || (batch.isPromised && batch.baseOffset === undefined)) break;
    }
    return offset;
  }

  deleting(partition: string, before: number): void {
    const history = this.#of(partition);
    history.deletingBefore = Math.max(history.deletingBefore, before);
  }

  deleted(partition: string, before: number): void {
    const history = this.#of(partition);
    history.deletedBefore = Math.max(history.deletedBefore, before);
  }

  /** Records below this offset may have been deleted. */
  deletingBefore(partition: string): number {
    return this.#of(partition).deletingBefore;
  }

  /** Records below this offset must not reappear. */
  deletedBefore(partition: string): number {
    return this.#of(partition).deletedBefore;
  }

  /**
   * Checks the final content of the partition, from `baseOffset` to its end. Records below `baseOffset` may
   * be missing if their deletion was requested.
   */
  check(partition: string, baseOffset: number, kept: readonly RecordValue[]): void {
    const { batches, seen, deletingBefore } = this.#of(partition);
    const offsets = new Map<RecordValue, number>();
    const newest = new Map<string, number>();
    const values = (offset: number): RecordValue | undefined => kept[offset - baseOffset];
    const isGone = (offset: number): boolean => offset < baseOffset && offset < deletingBefore;
    for (const [at, value] of kept.entries()) {
      const offset = baseOffset + at;
      const isPromised = batches.get(value)?.isPromised ?? true;
      const first = offsets.get(value);
      if (isPromised && first !== undefined) {
        this.#report('duplicate', `${partition}: ${value} exists at ${first} and ${offset}`);
      }
      offsets.set(value, offset);
      if (!batches.has(value)) this.#report('phantom', `${partition}: ${value} exists but was never sent`);
      const [producer, number] = value.split(':') as [string, string];
      const before = newest.get(producer) ?? -1;
      if (isPromised && Number(number) < before) {
        this.#report('reordered', `${partition}: ${value} comes after ${producer}:${before}`);
      }
      newest.set(producer, Number(number));
    }
    for (const batch of new Set(batches.values())) {
      if (batch.baseOffset === undefined) continue;
      for (const [at, value] of batch.values.entries()) {
        const wanted = batch.baseOffset + at;
        if (values(wanted) === value || isGone(wanted)) continue;
        if (!batch.isPromised) {
          this.lost++;
          continue;
        }
        const found = offsets.get(value);
        const where = found === undefined ? 'is missing' : `is at ${found}`;
        this.#report(
          'lost-write',
          `${partition}: ${value} was acknowledged at ${wanted} but ${where}; the offset has ${values(wanted) ?? 'no record'}`,
        );
      }
    }
    for (const [offset, value] of seen) {
      if (values(offset) === value || isGone(offset)) continue;
      this.#report(
        'precommitted-read',
        `${partition}: ${value} was read at ${offset}, which now has ${values(offset) ?? 'no record'}`,
      );
    }
  }

  #of(partition: string): PartitionHistory {
    let found = this.#partitions.get(partition);
    if (found === undefined) this.#partitions.set(partition, (found = new PartitionHistory()));
    return found;
  }
}
