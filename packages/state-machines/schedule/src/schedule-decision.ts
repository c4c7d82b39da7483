// Decides on requests: which records to write, and the response. If nothing changes but the state is not
// committed yet, the progress of the destination is written again, so that the response waits for it.

import { type Offset, type TopicIdPartition, failure } from '@tidemark/core';
import {
  deliveringCount,
  isPositionAfter,
  sequenceAfter,
  type DestinationState,
  type DeliveryProgress,
  type SourcePosition,
} from './destination.ts';
import { checkOwner } from './ownership.ts';
import {
  cancelRecurring,
  checkOwnerLimit,
  endOccurrence,
  recurringTombstones,
  putRecurring,
} from './recurring-decision.ts';
import type { ScheduleRecord } from './schedule-record.ts';
import type {
  DeliveryId,
  MissingResult,
  ScheduleRequest,
  ScheduleRequestOf,
  ScheduleResponseOf,
} from './schedule-request.ts';
import type { ScheduleState } from './schedule-state.ts';

export interface ScheduleSettings {
  /**
   * A delivery begins this long before it is due, because it takes time to store it. The caller waits for the
   * rest of the time. In ms.
   */
  readonly aheadMs: number;
  /** Maximum size of a delivery in bytes. A larger record is delivered alone. */
  readonly maxDeliveryBytes: number;
  /** Maximum number of records in a delivery. */
  readonly maxDeliveryRecords: number;
  /** Maximum number of recurring records of one principal in the shard. Default: no limit. */
  readonly maxRecurringPerUser?: number;
}

export interface ScheduleDecision<T extends ScheduleRequest['type'] = ScheduleRequest['type']> {
  readonly records: readonly ScheduleRecord[];
  readonly response: ScheduleResponseOf<T>;
}

const OK = { ok: true } as const;
const NOT_FOUND = { records: [], response: { ok: true, result: 'NOT_FOUND' } } as const;
/** Maximum number of waiting records to remove in one write. */
const MAX_FORGOTTEN = 1_000;

export function decideScheduleRequest(
  state: ScheduleState,
  request: Exclude<ScheduleRequest, { readonly type: 'admit' }>,
  timestampMs: number,
  settings: ScheduleSettings,
): ScheduleDecision {
  if (request.type === 'useProducer') {
    const { producerId } = request;
    return {
      records: state.producerId === undefined ? [{ type: 'producer', producerId }] : [],
      response: OK,
    };
  }
  if (request.type === 'repeat') {
    const tooMany = checkOwnerLimit(state, request, settings.maxRecurringPerUser ?? Infinity);
    if (tooMany !== undefined) return { records: [], response: tooMany };
  }
  const destination = state.of(request.destination);
  const decision = decideFor(destination, request, timestampMs, settings);
  if (decision.records.length > 0 || !decision.response.ok || state.isCommitted) return decision;
  return { ...decision, records: [progressOf(destination)] };
}

/**
 * Returns the progress record that begins the next delivery. The delivery contains the waiting records that
 * are already due or, if there are none, the records with the earliest due time within `aheadMs`. Records
 * that are due later are left out: a delivery is one batch, so they would delay the earlier records. Records
 * that are due after the next recurring record are also left out.
 */
export function beginDelivery(
  state: DestinationState,
  timestampMs: number,
  { aheadMs, maxDeliveryRecords, maxDeliveryBytes }: ScheduleSettings,
): ScheduleRecord {
  const { waiting, recurring } = state;
  const deliveredAtMs = Math.max(timestampMs, waiting.nextDueMs);
  const upToMs = Math.min(deliveredAtMs, timestampMs + aheadMs, recurring.nextDueMs);
  const due = waiting.due(upToMs, maxDeliveryRecords, maxDeliveryBytes);
  const nextSequence = sequenceAfter(state.progress.nextSequence, due.length);
  return progressOf(state, { nextSequence, delivering: due.map(({ offset }) => offset as Offset) });
}

/** The record that begins to deliver a recurring record, which is always delivered alone. */
export function beginOccurrence(state: DestinationState, name: string): ScheduleRecord {
  const nextSequence = sequenceAfter(state.progress.nextSequence, 1);
  return progressOf(state, { nextSequence, delivering: [], recurring: name });
}

function decideFor(
  state: DestinationState,
  request: Exclude<ScheduleRequest, { readonly type: 'useProducer' | 'admit' }>,
  timestampMs: number,
  settings: ScheduleSettings,
): ScheduleDecision {
  switch (request.type) {
    case 'accept':
      return accept(state, request);
    case 'forward':
      return forward(state, request);
    case 'cancel':
      return cancel(state, request);
    case 'locate':
      return { records: [], response: { ok: true, result: locate(state, request.offset) } };
    case 'reschedule':
      return reschedule(state, request);
    case 'repeat':
      return putRecurring(state, request, timestampMs);
    case 'cancelRecurring':
      return cancelRecurring(state, request);
    case 'forget':
      return forget(state);
    case 'delivered': {
      if (!isCurrent(state, request)) return { records: [], response: OK };
      // After a recurring record, the next delivery does not begin in the same write, because it depends on
      // the new due time of that record.
      if (state.progress.recurring !== undefined) {
        const ended = endOccurrence(state, state.progress.recurring, timestampMs);
        return { records: [...ended, progressOf(state, { recurring: undefined })], response: OK };
      }
      const next = beginDelivery(state, timestampMs, settings);
      return { records: [...removals(state), next], response: OK };
    }
    case 'restartSequence': {
      if (!isCurrent(state, request)) return { records: [], response: OK };
      const { producerEpoch } = state.progress;
      const restarted = {
        producerEpoch: (producerEpoch + 1) as typeof producerEpoch,
        nextSequence: deliveringCount(state.progress),
      };
      return { records: [progressOf(state, restarted)], response: OK };
    }
  }
}

/**
 * Stores scheduled records as waiting, except those that were accepted before. No limit is checked here,
 * because the records are already acknowledged to their producer. The leader of their partition has enforced
 * the limit.
 */
function accept(
  { destination, waiting, progress }: DestinationState,
  request: Pick<ScheduleRequestOf<'accept'>, 'forwarded' | 'records'>,
): ScheduleDecision<'accept'> {
  const records: ScheduleRecord[] = [];
  let accepted: SourcePosition = progress.accepted;
  const delivering = new Set(progress.delivering);
  for (const { source, offset, dueMs, payload, owner } of request.records) {
    if (!isPositionAfter(source, accepted)) continue;
    // After an unclean election, a new record can have the offset, and so the key, of one in delivery.
    // Compaction would then remove the payload that the delivery still needs.
    if (delivering.has(offset)) {
      const message = `an earlier scheduled record with offset ${offset} is still being delivered; try again later`;
      return { records: [], response: failure('OFFSET_NOT_AVAILABLE', message) };
    }
    accepted = source;
    records.push({ type: 'waiting', destination, offset, source, dueMs, payload, owner });
  }
  const waitingCount = waiting.size + records.length;
  if (request.forwarded !== undefined && isPositionAfter(request.forwarded, accepted)) {
    accepted = request.forwarded;
    records.push(progressOf({ destination, progress }, { accepted }));
  }
  const response = { ok: true, accepted, waitingCount } as const;
  if (request.records.length > 0 || waiting.sizeByOwner.size === 0) return { records, response };
  const ownerCounts = [...waiting.sizeByOwner].map(([owner, count]) => ({ owner, count }));
  return { records, response: { ...response, ownerCounts } };
}

/**
 * All records get the same due time in the past, so they are delivered at once and in the order of their
 * offsets, whatever the clocks say.
 */
function forward(
  state: DestinationState,
  request: ScheduleRequestOf<'forward'>,
): ScheduleDecision<'forward'> {
  const { producerId, maxWaiting } = request;
  if (state.waiting.size >= maxWaiting) {
    const message = `${state.waiting.size} unroutable records wait for their topic, and the limit per partition is ${maxWaiting}`;
    return { records: [], response: failure('THROTTLING_QUOTA_EXCEEDED', message) };
  }
  const { records, response } = accept(state, {
    records: request.records.map((record) => ({ ...record, dueMs: 0 })),
  });
  if (!response.ok) return { records, response };
  const first = state.progress.producerId === undefined ? [progressOf(state, { producerId })] : [];
  return { records: [...first, ...records], response: { ok: true, newCount: records.length } };
}

function cancel(
  state: DestinationState,
  { offset, leaderEpoch, requester }: ScheduleRequestOf<'cancel'>,
): ScheduleDecision<'cancel'> {
  const { destination, waiting, cancelled } = state;
  const record = waiting.get(offset);
  if (record === undefined) {
    const result = cancelled.has(offset) ? 'CANCELLED' : missing(state, offset);
    return { records: [], response: { ok: true, result } };
  }
  if (leaderEpoch !== undefined && leaderEpoch !== record.leaderEpoch) return NOT_FOUND;
  const denied = checkOwner(requester, record.owner, `scheduled record ${offset}`);
  if (denied !== undefined) return { records: [], response: denied };
  const records: ScheduleRecord[] = [{ type: 'cancelled', destination, offset }];
  const forgotten = nextToForget(cancelled);
  if (forgotten !== undefined) records.push({ type: 'removed', destination, offset: forgotten });
  return { records: [...records, progressOf(state)], response: { ok: true, result: 'CANCELLED' } };
}

function reschedule(
  state: DestinationState,
  { offset, leaderEpoch, dueMs, payload, requester }: ScheduleRequestOf<'reschedule'>,
): ScheduleDecision<'reschedule'> {
  const { destination, waiting, cancelled } = state;
  const record = waiting.get(offset);
  if (record === undefined) {
    const result = cancelled.has(offset) ? 'CANCELLED' : missing(state, offset);
    return { records: [], response: { ok: true, result } };
  }
  if (leaderEpoch !== undefined && leaderEpoch !== record.leaderEpoch) return NOT_FOUND;
  const { owner } = record;
  const denied = checkOwner(requester, owner, `scheduled record ${offset}`);
  if (denied !== undefined) return { records: [], response: denied };
  // The record keeps its leader epoch. With the lowest offset, it does not advance the accepted position.
  const source = { leaderEpoch: record.leaderEpoch, offset: -1 } as SourcePosition;
  const waitingNow = { type: 'waiting', destination, offset, source, dueMs, payload, owner } as const;
  return { records: [waitingNow, progressOf(state)], response: { ok: true, result: 'RESCHEDULED' } };
}

function locate(state: DestinationState, offset: Offset): 'WAITING' | 'CANCELLED' | MissingResult {
  if (state.waiting.get(offset) !== undefined) return 'WAITING';
  return state.cancelled.has(offset) ? 'CANCELLED' : missing(state, offset);
}

function missing({ progress, cancelled }: DestinationState, offset: Offset): MissingResult {
  if (progress.delivering.includes(offset)) return 'ALREADY_DELIVERED';
  if (offset < rememberedFrom(cancelled)) return 'NOT_WAITING';
  return offset <= progress.accepted.offset ? 'ALREADY_DELIVERED' : 'NOT_FOUND';
}

function isCurrent({ progress }: DestinationState, { producerEpoch, baseSequence }: DeliveryId): boolean {
  const count = deliveringCount(progress);
  if (count === 0 || producerEpoch !== progress.producerEpoch) return false;
  return sequenceAfter(baseSequence, count) === progress.nextSequence;
}

function forget(state: DestinationState): ScheduleDecision<'forget'> {
  const { destination, waiting, cancelled, recurring, progress } = state;
  const removed = (offset: number): ScheduleRecord => ({
    type: 'removed',
    destination,
    offset: offset as Offset,
  });
  const records: ScheduleRecord[] = [];
  for (const { offset } of waiting.list()) {
    if (records.length >= MAX_FORGOTTEN) return { records, response: { ok: true, isDone: false } };
    records.push(removed(offset));
  }
  // The remaining tombstones go into one write, because the numbers of records in delivery, cancellations and
  // recurring records have their own limits.
  for (const offset of [...progress.delivering, ...cancelled]) records.push(removed(offset));
  for (const { name } of recurring.list()) records.push(...recurringTombstones(state, name));
  return { records: [...records, { type: 'forgotten', destination }], response: { ok: true, isDone: true } };
}

/** Returns the tombstones of the delivered records. */
function removals({ destination, progress }: DestinationState): readonly ScheduleRecord[] {
  return progress.delivering.map((offset) => ({ type: 'removed', destination, offset }));
}

function progressOf(
  { destination, progress }: { readonly destination: TopicIdPartition; readonly progress: DeliveryProgress },
  changes: Partial<DeliveryProgress> = {},
): ScheduleRecord {
  return { type: 'progress', destination, progress: { ...progress, ...changes } };
}

/**
 * A partition remembers this many cancellations of each of two kinds:
 * - The most recent ones, so that a repeated request gets the same result.
 * - The ones with the highest offsets, which show without further state below which offset cancellations may
 *   have been forgotten.
 */
const REMEMBERED = 1_000;

/** No cancellation at or above this offset was forgotten. */
function rememberedFrom(cancelled: ReadonlySet<Offset>): number {
  return cancelled.size < REMEMBERED ? 0 : Float64Array.from(cancelled).sort().at(-REMEMBERED)!;
}

/** The cancellation to forget before another one is added, if any. `cancelled` has the oldest first. */
function nextToForget(cancelled: ReadonlySet<Offset>): Offset | undefined {
  if (cancelled.size < 2 * REMEMBERED) return undefined;
  const from = rememberedFrom(cancelled);
  for (const offset of cancelled) if (offset < from) return offset;
  return undefined;
}
