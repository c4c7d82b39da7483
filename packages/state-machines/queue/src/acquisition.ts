// Chooses which records a fetch delivers to a member.
//
// Batches are normally delivered whole, as on Kafka, so that clients can acknowledge them as a range. A batch
// that keeps failing is delivered in ever smaller parts, and finally record by record, so that one bad record
// does not use up the attempts of its neighbors. Suspects (records whose lock was lost, perhaps because they
// crashed a member) go one by one to members that do not report when they start a record.

import type { RecordPolicies } from './record-policies.ts';
import { ACQUIRED, AVAILABLE, LOCK_LOST_FLAG, type RecordStates, type StateRun } from './record-states.ts';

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
 * Tells a member when to send the `start` acknowledgement for a record. After `start`, a crash uses up an
 * attempt.
 * - `report`: at any time after processing has begun. A record that finishes quickly needs no report.
 * - `confirm`: before processing, and the member waits for the response. This applies to a suspect, which is
 *   a record whose previous lock was lost.
 * - `alone`: like `confirm`, and the member processes only one `alone` record at a time. This applies to a
 *   suspect from its third attempt on, and on its last attempt.
 */
type StartReportMode = 'report' | 'confirm' | 'alone';

/** Records that were delivered to a member. */
export interface AcquiredRange extends OffsetRange {
  /** The number of this delivery, starting at 1. */
  readonly deliveryCount: number;
  /**
   * When the member must report the start of these records. For a member that does not report starts, this is
   * undefined, or `alone` for a suspect, in which case the response must contain no other record.
   */
  readonly start?: StartReportMode | undefined;
}

export interface DeliverableBatch extends OffsetRange {
  /**
   * Whether the batch is a transaction marker. A marker is delivered only once, so that it cannot become a
   * dead letter by running out of deliveries.
   */
  readonly isMarker?: boolean;
}

/** What the caller has read from the log. */
export interface ReadRecords {
  /** The offset at which the read began, which was `window.nextOffset` at that time. */
  readonly firstOffset: number;
  /** The offset after everything that was read. */
  readonly endOffset: number;
  /**
   * The deliverable batches, in offset order. Offsets between them have nothing to deliver and are finished.
   */
  readonly batches: readonly DeliverableBatch[];
  /**
   * Soft limit on the records to acquire. Unless `isExact` is set, the last batch is delivered whole and can
   * exceed it.
   */
  readonly maxRecords: number;
  /** Makes `maxRecords` a hard limit, even if that splits a batch (`share.acquire.mode=record_limit`). */
  readonly isExact: boolean;
  /** Whether the member reports when it starts a record, as {@link StartReportMode} describes. */
  readonly reportsStarts?: boolean;
  /** Whether the response already contains records of other partitions. */
  readonly hasOthers?: boolean;
}

export interface AcquisitionEffects {
  lock(run: StateRun): void;
  /**
   * Called for available records that have no attempt left, which happens after the delivery limit was
   * lowered.
   */
  exhausted(run: StateRun): void;
  /** Called for a range of offsets at which the log has nothing to deliver. */
  absent(first: number, last: number): void;
}

export interface AcquisitionLimits {
  readonly policies: Pick<RecordPolicies, 'deliveryLimit' | 'uniformPrefix'>;
  readonly maxLocks: number;
  /** Hard limit on the records that one call locks, even if that splits a batch. */
  readonly maxRecords: number;
}

/**
 * From this attempt on, a member processes suspects (records whose lock was lost) one at a time. With a lower
 * value, a single crash would force all long jobs of the crashed member to run one by one.
 */
const ALONE_FROM = 3;

/**
 * Locks available records from the batches in `read`, and returns their ranges. Records for which `isWanted`
 * returns false stay available for a later delivery.
 */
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
      const found = uniformPrefix(states.runAt(at, lastOffset), isWanted);
      const run = found.state === AVAILABLE ? limits.policies.uniformPrefix(found) : found;
      at = run.last + 1;
      if (run.state !== AVAILABLE || isWanted?.(run.first) === false) {
        // Jump to the first available record instead of visiting each run: a record whose retry is due can be
        // followed by thousands that still wait.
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
      // A part of a failing batch must be delivered without other records, so leave it for the next request.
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
  const { count, flags } = states.runAt(offset, offset);
  return count > 0 || flags > 0;
}

function startRule(
  { count, flags }: StateRun,
  deliveryLimit: number,
  { reportsStarts = false }: ReadRecords,
): StartReportMode | undefined {
  if ((flags & LOCK_LOST_FLAG) === 0) return reportsStarts ? 'report' : undefined;
  return reportsStarts && count + 1 < Math.min(ALONE_FROM, deliveryLimit) ? 'confirm' : 'alone';
}

/** Returns the longest prefix of an available run for which `isWanted` gives the same answer. */
function uniformPrefix(run: StateRun, isWanted: ((offset: number) => boolean) | undefined): StateRun {
  if (isWanted === undefined || run.state !== AVAILABLE) return run;
  const isFirstWanted = isWanted(run.first);
  let { first: last } = run;
  while (last < run.last && isWanted(last + 1) === isFirstWanted) last++;
  return { ...run, last };
}

/**
 * Returns how many records of a batch may be delivered together after `count` deliveries. Once half of the
 * attempts are used, the size is halved for each further attempt, and the last attempt delivers a single
 * record.
 */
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
