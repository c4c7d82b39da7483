// The state of a partition of `__schedules`: what its records say about each destination. Contains
// uncommitted changes, which can be undone.

import { DeadlineQueue, partitionName, type ProducerId } from '@tidemark/core';
import {
  isPositionAfter,
  newDestinationState,
  type DestinationState,
  type DeliveryProgress,
  type Destination,
  destinationBytes,
} from './destination.ts';
import type { RecurringRecord } from './recurring-records.ts';
import type { ScheduleRecord } from './schedule-record.ts';
import { UncommittedChanges } from './uncommitted-changes.ts';
import type { WaitingRecord } from './waiting-records.ts';

type Undo = () => void;
type OfDestination = Exclude<ScheduleRecord, { readonly type: 'producer' | 'forgotten' }>;
type OfWaiting = Extract<ScheduleRecord, { readonly type: 'waiting' | 'cancelled' | 'removed' }>;

export class ScheduleState {
  readonly #destinations = new Map<string, DestinationState>();
  readonly #changes = new UncommittedChanges();
  /** When to begin the next delivery of each destination, in milliseconds since the Unix epoch. */
  readonly #deadlines = new DeadlineQueue();
  /** Destinations that may have removed records. */
  readonly #shrinking = new Set<DestinationState>();
  #producerId: ProducerId | undefined;
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get producerId(): ProducerId | undefined {
    return this.#producerId;
  }

  get isCommitted(): boolean {
    return this.#changes.isEmpty;
  }

  /** Infinity if there is nothing to deliver, or no producer ID. */
  get nextDueMs(): number {
    return this.#producerId === undefined ? Infinity : this.#deadlines.nextDeadlineMs;
  }

  get destinations(): IterableIterator<DestinationState> {
    return this.#destinations.values();
  }

  /** Returns the state of the destination, or a new empty state if the destination is unknown. */
  of(destination: Destination): DestinationState {
    return this.#destinations.get(nameOf(destination)) ?? newDestinationState(destination);
  }

  /**
   * Returns a destination with due records and without a delivery. It is not returned again before `expect`,
   * or a change.
   */
  takeDue(timestampMs: number): DestinationState | undefined {
    if (this.nextDueMs > timestampMs) return undefined;
    const name = this.#deadlines.takeDue(timestampMs);
    return name === undefined ? undefined : this.#destinations.get(name);
  }

  expect({ destination, waiting, recurring, delivering, isAdmitting }: DestinationState): void {
    const nextDueMs = Math.min(waiting.nextDueMs, recurring.nextDueMs);
    this.#deadlines.set(nameOf(destination), delivering.length > 0 || isAdmitting ? Infinity : nextDueMs);
  }

  replay(record: ScheduleRecord, offset: number): void {
    if (record.type === 'producer') {
      const before = this.#producerId;
      this.#producerId = record.producerId;
      this.#changes.add(offset, () => {
        this.#producerId = before;
      });
      return;
    }
    const state = this.of(record.destination);
    if (record.type === 'forgotten') {
      this.#forget(state, offset);
      return;
    }
    const name = nameOf(state.destination);
    const isNew = !this.#destinations.has(name);
    const beforeBytes = isNew ? 0 : destinationBytes(state);
    this.#destinations.set(name, state);
    const undo = apply(state, record, offset);
    const addedBytes = destinationBytes(state) - beforeBytes;
    this.#sizeBytes += addedBytes;
    this.expect(state);
    if (record.type !== 'waiting') this.#shrinking.add(state);
    this.#changes.add(offset, () => {
      undo();
      this.#sizeBytes -= addedBytes;
      if (isNew) this.#destinations.delete(name);
      this.expect(state);
    });
  }

  #forget(state: DestinationState, offset: number): void {
    const name = nameOf(state.destination);
    const removedBytes = this.#destinations.delete(name) ? destinationBytes(state) : 0;
    this.#sizeBytes -= removedBytes;
    this.#deadlines.set(name, Infinity);
    this.#changes.add(offset, () => {
      if (removedBytes === 0) return;
      this.#sizeBytes += removedBytes;
      this.#destinations.set(name, state);
      this.expect(state);
    });
  }

  commit(highWatermark: number): void {
    this.#changes.commit(highWatermark);
    for (const { waiting } of this.#shrinking) waiting.shrink();
    this.#shrinking.clear();
  }

  revertTo(endOffset: number): void {
    this.#changes.revertTo(endOffset);
  }
}

const nameOf = ({ topicId, partition, origin }: Destination): string =>
  partitionName(topicId, partition) + (origin === undefined ? '' : ` from ${nameOf(origin)}`);

function apply(state: DestinationState, record: OfDestination, storedAt: number): Undo {
  switch (record.type) {
    case 'progress':
      return applyProgress(state, record.progress);
    case 'recurring': {
      const { name, expression, timeZone, dueMs, payload, owner } = record;
      const sizeBytes = payload.length;
      return setRecurring(state, name, { name, expression, timeZone, dueMs, storedAt, sizeBytes, owner });
    }
    case 'occurrence': {
      const known = state.recurring.get(record.name);
      const { dueMs = known?.dueMs ?? 0, lastMs } = record;
      return setRecurring(state, record.name, known && { ...known, dueMs, lastMs });
    }
    case 'recurringRemoved':
      return setRecurring(state, record.name, undefined);
    case 'waiting':
    case 'cancelled':
    case 'removed':
      return applyToWaiting(state, record, storedAt);
  }
}

function setRecurring({ recurring }: DestinationState, name: string, record?: RecurringRecord): Undo {
  const before = recurring.get(name);
  recurring.set(name, record);
  return () => recurring.set(name, before);
}

function applyToWaiting(state: DestinationState, record: OfWaiting, storedAt: number): Undo {
  const { waiting, cancelled, progress } = state;
  const { offset } = record;
  const wasCancelled = cancelled.delete(offset);
  let before: WaitingRecord | undefined;
  if (record.type === 'waiting') {
    const { source, dueMs, payload, owner } = record;
    before = waiting.put({
      offset,
      leaderEpoch: source.leaderEpoch,
      dueMs,
      storedAt,
      sizeBytes: payload.length,
      owner,
    });
    if (isPositionAfter(source, progress.accepted)) state.progress = { ...progress, accepted: source };
  } else {
    before = waiting.remove(offset);
    if (record.type === 'cancelled') cancelled.add(offset);
  }
  return () => {
    state.progress = progress;
    if (before === undefined) waiting.remove(offset);
    else waiting.put(before);
    if (wasCancelled) cancelled.add(offset);
    else cancelled.delete(offset);
  };
}

function applyProgress(state: DestinationState, progress: DeliveryProgress): Undo {
  const { progress: previous, delivering, waiting, recurring } = state;
  state.progress = progress;
  if (isSameDelivery(previous, progress)) {
    return () => {
      state.progress = previous;
    };
  }
  const taken = progress.delivering.flatMap((offset) => waiting.remove(offset) ?? []);
  const due = progress.recurring === undefined ? undefined : recurring.get(progress.recurring);
  state.delivering =
    due === undefined
      ? taken
      : [{ offset: -1, leaderEpoch: -1, dueMs: due.dueMs, storedAt: due.storedAt, sizeBytes: due.sizeBytes }];
  return () => {
    state.progress = previous;
    state.delivering = delivering;
    for (const record of taken) waiting.put(record);
  };
}

/**
 * Whether two progress values describe the same ongoing delivery of waiting records. A new delivery has a
 * later sequence in the same producer epoch, whereas a new epoch only restarts the current delivery. The
 * offsets must match too, because compaction may have removed other deliveries between the two values.
 */
function isSameDelivery(before: DeliveryProgress, now: DeliveryProgress): boolean {
  const { delivering } = now;
  if (delivering.length === 0 || delivering.length !== before.delivering.length) return false;
  if (delivering.some((offset, at) => offset !== before.delivering[at])) return false;
  return before.nextSequence === now.nextSequence || before.producerEpoch !== now.producerEpoch;
}
