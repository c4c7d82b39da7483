// Decides on requests for recurring records, and on their next time.

import { failure, isFailure, type Failure, type TimestampMs } from '@tidemark/core';
import { CronSchedule } from './cron-schedule.ts';
import type { DestinationState } from './destination.ts';
import { checkOwner, isSameOwner, type ScheduleChangeRequester } from './ownership.ts';
import type { ScheduleRecord } from './schedule-record.ts';
import type { ScheduleRequestOf, ScheduleResponseOf } from './schedule-request.ts';
import type { ScheduleState } from './schedule-state.ts';

interface Decision<T extends 'repeat' | 'cancelRecurring'> {
  readonly records: readonly ScheduleRecord[];
  readonly response: ScheduleResponseOf<T>;
}

/** Limits the recurring records of each destination. */
const MAX_RECURRING = 1_000;
/** Names have the same length limit as those of topics. */
const MAX_NAME_LENGTH = 249;

/**
 * Adds or replaces a recurring record. Applications declare their recurring records at every start, so a
 * repeated declaration must neither skip an occurrence nor deliver one twice.
 */
export function putRecurring(
  state: DestinationState,
  { name, expression, timeZone, payload, samePayloadAt, requester, owner }: ScheduleRequestOf<'repeat'>,
  timestampMs: TimestampMs,
): Decision<'repeat'> {
  const { destination, recurring, progress } = state;
  const reject = (response: ScheduleResponseOf<'repeat'>): Decision<'repeat'> => ({ records: [], response });
  if (name.length === 0 || name.length > MAX_NAME_LENGTH) {
    const message = `the name of a recurring record has ${name.length} characters, but must have 1 to ${MAX_NAME_LENGTH}`;
    return reject(failure('INVALID_REQUEST', message));
  }
  const known = recurring.get(name);
  const hasSameTimes = known?.expression === expression && known.timeZone === timeZone;
  const denied = checkChange(state, name, requester);
  if (denied !== undefined) return reject(denied);
  if (hasSameTimes && known.storedAt === samePayloadAt && isSameOwner(known.owner, owner ?? known.owner)) {
    return { records: [], response: { ok: true, dueMs: known.dueMs } };
  }
  if (progress.recurring === name) return reject(busy(name));
  if (known === undefined && recurring.size >= MAX_RECURRING) {
    const message = `the partition has ${recurring.size} recurring records, which is the limit: cancel others first`;
    return reject(failure('INVALID_REQUEST', message));
  }
  const next = hasSameTimes ? known : CronSchedule.parse(expression, timeZone, timestampMs);
  if (isFailure(next)) return reject(next);
  const dueMs = known !== undefined && known.dueMs <= timestampMs ? known.dueMs : next.dueMs;
  const record = {
    type: 'recurring',
    destination,
    name,
    expression,
    timeZone,
    dueMs,
    payload,
    owner,
  } as const;
  // Write the time of the last run again. Compaction removes the old definition, so the old `occurrence`
  // record would precede every definition with this name, and replay would ignore it.
  const lastRun = { type: 'occurrence', destination, name, dueMs, lastMs: known?.lastMs } as const;
  return {
    records: lastRun.lastMs === undefined ? [record] : [record, lastRun],
    response: { ok: true, dueMs },
  };
}

/**
 * Returns POLICY_VIOLATION if the request would give its owner more than `limit` recurring records in this
 * shard.
 */
export function checkOwnerLimit(
  state: ScheduleState,
  { destination, name, owner }: ScheduleRequestOf<'repeat'>,
  limit: number,
): Failure | undefined {
  const known = state.of(destination).recurring.get(name);
  if (owner === undefined || known?.owner?.principal === owner.principal) return undefined;
  let count = 0;
  for (const { recurring } of state.destinations) count += recurring.countOf(owner.principal);
  if (count < limit) return undefined;
  const message = `${owner.principal} has ${count} recurring records in this partition of __schedules, and the limit per user is ${limit}: cancel some`;
  return failure('POLICY_VIOLATION', message);
}

export function cancelRecurring(
  state: DestinationState,
  { name, requester }: ScheduleRequestOf<'cancelRecurring'>,
): Decision<'cancelRecurring'> {
  const denied = checkChange(state, name, requester);
  if (denied !== undefined) return { records: [], response: denied };
  if (state.progress.recurring === name) return { records: [], response: busy(name) };
  const isKnown = state.recurring.get(name) !== undefined;
  return {
    records: isKnown ? recurringTombstones(state, name) : [],
    response: { ok: true, result: isKnown ? 'CANCELLED' : 'NOT_FOUND' },
  };
}

/**
 * Moves a delivered record to its next time, or removes it if there is none. Times that were missed in an
 * outage are skipped: the delivery that has just ended stands for all of them.
 */
export function endOccurrence(
  state: DestinationState,
  name: string,
  timestampMs: TimestampMs,
): readonly ScheduleRecord[] {
  const { destination, recurring } = state;
  const { expression, timeZone, dueMs } = recurring.get(name)!;
  const next = CronSchedule.parse(expression, timeZone, Math.max(timestampMs, dueMs));
  // The expression was valid when it was stored, so a failure means that it never fires again.
  if (!next.ok) return recurringTombstones(state, name);
  return [
    {
      type: 'occurrence',
      destination,
      name,
      dueMs: next.dueMs,
      lastMs: timestampMs,
    },
  ];
}

export const recurringTombstones = (
  { destination }: DestinationState,
  name: string,
): readonly ScheduleRecord[] => [
  { type: 'recurringRemoved', destination, name },
  { type: 'occurrence', destination, name, dueMs: undefined },
];

function checkChange(
  { recurring }: DestinationState,
  name: string,
  requester: ScheduleChangeRequester | undefined,
): Failure | undefined {
  const known = recurring.get(name);
  return known && checkOwner(requester, known.owner?.principal, `the recurring record ${name}`);
}

const busy = (name: string): ReturnType<typeof failure> =>
  failure(
    'COORDINATOR_LOAD_IN_PROGRESS',
    `the recurring record ${name.slice(0, 64)} is being delivered: try again`,
  );
