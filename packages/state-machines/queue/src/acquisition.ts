// Chooses the records of a delivery. Batches are delivered as a whole, as on Kafka, so that clients can acknowledge them as a range. A batch
// that keeps failing is delivered in smaller and smaller parts, and at last record by record, so that one bad record does not exhaust the
// deliveries of its neighbors. A member that does not report when it starts a record gets suspects one by one.

import type { RecordPolicies } from './record-policies.ts';
import { ACQUIRED, AVAILABLE, LOCK_LOST_MARK, type RecordStates, type StateRun } from './record-states.ts';

export interface OffsetRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export function countRecords(ranges: readonly OffsetRange[]): number {
  let count = 0;
  for (const { firstOffset, lastOffset } of ranges) count += lastOffset + 1 - firstOffset;
  return count;
}

/**
 * When a member acknowledges a record with `start`.
 * - `report`: at any time after it has started the record. A record that is soon finished needs no report.
 * - `confirm`: before it starts the record, and it waits for the response. The record is a suspect.
 * - `alone`: the same, and it processes only one such record at a time. The suspect has failed repeatedly, or has its last attempt.
 */
export type StartReportMode = 'report' | 'confirm' | 'alone';

/** Records that were delivered to a member. */
export interface AcquiredRange extends OffsetRange {
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  /** Undefined for members that do not report starts. Their suspects are `alone`: the response must contain nothing else. */
  readonly start?: StartReportMode | undefined;
}

export interface DeliverableBatch extends OffsetRange {
  /** A transaction marker. It is delivered only once, so that it cannot become a dead letter by running out of deliveries. */
  readonly isMarker?: boolean;
}

/** What the caller has read from the log. */
export interface ReadRecords {
  /** The `nextOffset` at which it began. */
  readonly firstOffset: number;
  /** The offset after everything that was read. */
  readonly endOffset: number;
  /** The batches with records that can be delivered, in offset order. Nothing in between can be. */
  readonly batches: readonly DeliverableBatch[];
  /** At least one batch is delivered, even if it has more records. */
  readonly maxRecords: number;
  /** True: never more than `maxRecords`, even if that divides a batch (`share.acquireRecords.mode=record_limit`). */
  readonly isExact: boolean;
  /** The member follows the `StartReportMode` of its records. */
  readonly reportsStarts?: boolean;
  /** The response contains records of other partitions already. */
  readonly hasOthers?: boolean;
}

export interface AcquisitionEffects {
  lock(run: StateRun): void;
  /** The records have been delivered as often as possible: the limit is lower than before. */
  exhausted(run: StateRun): void;
  /** There are no records with these offsets. */
  absent(first: number, last: number): void;
}

export interface AcquisitionLimits {
  readonly policies: Pick<RecordPolicies, 'deliveryLimit' | 'evenPart'>;
  readonly maxLocks: number;
  /** No more records than this are locked, even if that divides a batch. */
  readonly maxRecords: number;
}

/** From this delivery on, suspects are processed alone. Earlier, a single crash would make a member process all its long jobs one by one. */
const ALONE_FROM = 3;

/** `isWanted` leaves available records for later deliveries. */
export function acquireRecords(
  states: RecordStates,
  limits: AcquisitionLimits,
  read: ReadRecords,
  effects: AcquisitionEffects,
  isWanted?: (offset: number) => boolean,
): readonly AcquiredRange[] {
  const acquired: AcquiredRange[] = [];
  let left = Math.min(read.maxRecords, limits.maxLocks - states.total(ACQUIRED));
  let hardLeft = Math.min(limits.maxRecords, read.isExact ? left : Infinity);
  let at = Math.max(read.firstOffset, states.start);
  const passTo = (offset: number): void => {
    if (offset > at) effects.absent(at, offset - 1);
    at = Math.max(at, offset);
  };
  for (const { firstOffset, lastOffset, isMarker = false } of read.batches) {
    if (Math.min(left, hardLeft) <= 0) return acquired;
    if (isMarker && wasDelivered(states, firstOffset)) continue;
    passTo(firstOffset);
    states.extendTo(lastOffset + 1);
    while (at <= lastOffset) {
      const found = evenPart(states.runAt(at, lastOffset), isWanted);
      const run = found.state === AVAILABLE ? limits.policies.evenPart(found) : found;
      at = run.last + 1;
      if (run.state !== AVAILABLE || isWanted?.(run.first) === false) {
        // Behind a record whose retry is due, thousands of others may wait.
        at = Math.max(at, Math.min(lastOffset + 1, states.firstAvailable ?? Infinity));
        continue;
      }
      const deliveryLimit = limits.policies.deliveryLimit(run.first);
      if (run.count >= deliveryLimit) {
        effects.exhausted(run);
        continue;
      }
      const start = startRule(run, deliveryLimit, read);
      const isSingle = start === 'alone' && read.reportsStarts !== true;
      if (isSingle && read.hasOthers === true) return acquired;
      const part = isSingle ? 1 : partSize(run.count, deliveryLimit, lastOffset + 1 - firstOffset);
      const isPart = part !== Infinity;
      // Delivered alone, with the next request.
      if (isPart && acquired.length > 0) return acquired;
      const size = Math.min(run.last + 1 - run.first, part, hardLeft);
      const taken = { ...run, last: run.first + size - 1 };
      effects.lock(taken);
      append(acquired, taken, start);
      left -= size;
      hardLeft -= size;
      if (isPart || hardLeft <= 0) return acquired;
    }
  }
  passTo(read.endOffset);
  return acquired;
}

function wasDelivered(states: RecordStates, offset: number): boolean {
  if (offset < states.start || offset >= states.end) return false;
  const { count, marks } = states.runAt(offset, offset);
  return count > 0 || marks > 0;
}

function startRule(
  { count, marks }: StateRun,
  deliveryLimit: number,
  { reportsStarts = false }: ReadRecords,
): StartReportMode | undefined {
  if ((marks & LOCK_LOST_MARK) === 0) return reportsStarts ? 'report' : undefined;
  return reportsStarts && count + 1 < Math.min(ALONE_FROM, deliveryLimit) ? 'confirm' : 'alone';
}

/** The first records of an available run, as far as they are all wanted or all not. */
function evenPart(run: StateRun, isWanted: ((offset: number) => boolean) | undefined): StateRun {
  if (isWanted === undefined || run.state !== AVAILABLE) return run;
  const isFirstWanted = isWanted(run.first);
  let { first: last } = run;
  while (last < run.last && isWanted(last + 1) === isFirstWanted) last++;
  return { ...run, last };
}

/** How many records of a batch are delivered together. From half of the deliveries on, it is halved each time. The last delivery is alone. */
function partSize(count: number, deliveryLimit: number, batchSize: number): number {
  const half = Math.max(2, Math.ceil(deliveryLimit / 2));
  if (count < half) return Infinity;
  if (count === deliveryLimit - 1) return 1;
  return Math.max(1, Math.floor(batchSize / 2 ** (count - half + 1)));
}

function append(
  acquired: AcquiredRange[],
  { first, last, count }: StateRun,
  start: StartReportMode | undefined,
): void {
  const deliveryCount = count + 1;
  const previous = acquired.at(-1);
  if (
    previous?.lastOffset === first - 1 &&
    previous.deliveryCount === deliveryCount &&
    previous.start === start
  ) {
    acquired[acquired.length - 1] = { ...previous, lastOffset: last };
  } else if (start === undefined) acquired.push({ firstOffset: first, lastOffset: last, deliveryCount });
  else acquired.push({ firstOffset: first, lastOffset: last, deliveryCount, start });
}
