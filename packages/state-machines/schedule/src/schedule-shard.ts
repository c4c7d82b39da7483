// The scheduled records of one partition of `__schedules` while this broker leads it, and the entry point of
// this package.
//
// Contract: that of `Shard`, and `ScheduleEvents`. Due times are compared with the wall clock, because they
// are set by clients.

import {
  type Failure,
  invariant,
  NO_OUTPUT,
  type Offset,
  partitionName,
  type ProducerEpoch,
  type ProducerId,
  type TopicIdPartition,
  type Shard,
  type ShardOutput,
  type ShardTime,
} from '@tidemark/core';
import { deliveringCount, sequenceAfter, type DestinationState, type Destination } from './destination.ts';
import type { WaitingView } from './first-due.ts';
import type { RecurringRecord } from './recurring-records.ts';
import {
  beginDelivery,
  beginOccurrence,
  decideScheduleRequest,
  type ScheduleDecision,
  type ScheduleSettings,
} from './schedule-decision.ts';
import { decodeScheduleRecord, encodeScheduleRecord, type ScheduleRecord } from './schedule-record.ts';
import type { DeliveryId, ScheduleReply, ScheduleRequest, ScheduleRequestOf } from './schedule-request.ts';
import { ScheduleState } from './schedule-state.ts';
import type { WaitingRecord } from './waiting-records.ts';

export interface ScheduleShardTypes {
  readonly request: ScheduleRequest;
  readonly record: ScheduleRecord;
  readonly reply: ScheduleReply;
}

export type ScheduleOutput = ShardOutput<ScheduleShardTypes>;

/** The records are to be appended to the destination in one batch, in this order. */
export interface ScheduledDelivery extends DeliveryId {
  readonly destination: Destination;
  readonly producerId: ProducerId;
  readonly records: readonly WaitingRecord[];
}

export interface DestinationContents {
  readonly destination: TopicIdPartition;
  readonly waiting: WaitingView;
  readonly recurring: readonly RecurringRecord[];
}

export interface ScheduleEvents {
  /**
   * A delivery is committed, and must be carried out outside this call. Called again by the next coordinator
   * if it has not ended.
   */
  readonly onDeliver: (delivery: ScheduledDelivery) => void;
  /**
   * A recurring record is next. The caller must decide promptly, outside this call, whether it may be
   * written, and send `admit` once. A delivery that has begun cannot be abandoned, because an earlier attempt
   * may still arrive and use its sequence.
   */
  readonly onRecurringDue: (destination: TopicIdPartition, record: RecurringRecord) => void;
}

/**
 * The longest time between two ticks while records wait. It is short because the wall clock may be set
 * forward, which makes records due earlier.
 */
const MAX_PAUSE_MS = 1_000;
/** Maximum number of deliveries that begin in one write. */
const MAX_DELIVERIES = 20;

export class ScheduleShard implements Shard<ScheduleShardTypes> {
  readonly encode = encodeScheduleRecord;
  readonly decode = decodeScheduleRecord;
  readonly #settings: ScheduleSettings;
  readonly #events: ScheduleEvents;
  readonly #state = new ScheduleState();
  /** Uncommitted deliveries, in offset order. */
  #begun: { readonly state: DestinationState; readonly offset: number }[] = [];
  #isActive = false;

  constructor(settings: ScheduleSettings, events: ScheduleEvents) {
    this.#settings = settings;
    this.#events = events;
  }

  get sizeBytes(): number {
    return this.#state.sizeBytes;
  }

  nameOf(record: ScheduleRecord): string {
    if (record.type === 'producer') return 'the producer ID';
    return `the schedules of ${partitionName(record.destination.topicId, record.destination.partition)}`;
  }

  replay(record: ScheduleRecord, offset: number): void {
    const before = record.type === 'progress' ? this.#state.of(record.destination).progress : undefined;
    this.#state.replay(record, offset);
    if (record.type !== 'progress' || before === undefined || !this.#isActive) return;
    const state = this.#state.of(record.destination);
    const { progress, delivering } = state;
    const isNew =
      progress.nextSequence !== before.nextSequence || progress.producerEpoch !== before.producerEpoch;
    if (isNew && delivering.length > 0) this.#begun.push({ state, offset });
  }

  committed(highWatermark: number, time: ShardTime): ScheduleOutput {
    this.#state.commit(highWatermark);
    const committed = this.#begun.filter(({ offset }) => offset < highWatermark);
    this.#begun = this.#begun.slice(committed.length);
    for (const { state } of committed) this.#deliver(state);
    return this.#output(time);
  }

  revertTo(endOffset: number): void {
    this.#state.revertTo(endOffset);
    this.#begun = this.#begun.filter(({ offset }) => offset < endOffset);
  }

  /** Deliveries that could not be written become due again. */
  writeFailed(records: readonly ScheduleRecord[], _failed: unknown, time: ShardTime): ScheduleOutput {
    for (const record of records) {
      if (record.type !== 'producer') this.#state.expect(this.#state.of(record.destination));
    }
    return this.#output(time);
  }

  /** Repeats the deliveries that the previous coordinator has begun. */
  activate(time: ShardTime): ScheduleOutput {
    invariant(!this.#isActive, 'a shard is activated twice');
    this.#isActive = true;
    for (const state of this.#state.destinations) this.#deliver(state);
    return this.#output(time);
  }

  handle(request: ScheduleRequest, time: ShardTime): ScheduleOutput {
    const { records, response } =
      request.type === 'admit'
        ? this.#admit(request, time)
        : decideScheduleRequest(this.#state, request, time.timestampMs, this.#settings);
    const { type, requestId } = request;
    // `decideScheduleRequest` returns the response type of the request.
    const reply = { type, requestId, response } as ScheduleReply;
    return { ...this.#output(time), records, replies: [reply] };
  }

  /** Begins deliveries of due records. */
  tick(time: ShardTime): ScheduleOutput {
    const records: ScheduleRecord[] = [];
    while (records.length < MAX_DELIVERIES) {
      const due = this.#state.takeDue(time.timestampMs + this.#settings.aheadMs);
      if (due === undefined) break;
      // A recurring record comes after the records that are due before it or at the same time.
      due.isAdmitting = due.recurring.nextDueMs < due.waiting.nextDueMs;
      if (due.isAdmitting) this.#events.onRecurringDue(due.destination, due.recurring.next!);
      else records.push(beginDelivery(due, time.timestampMs, this.#settings));
    }
    return { ...this.#output(time), records };
  }

  resign(): ScheduleOutput {
    this.#isActive = false;
    this.#begun = [];
    return NO_OUTPUT;
  }

  /**
   * The producer ID of this shard's deliveries. Undefined until the record of `useProducer` is replayed,
   * which can be before it is committed.
   */
  get producerId(): ProducerId | undefined {
    return this.#state.producerId;
  }

  /** The producer ID of a destination with an origin. Undefined before its first records. */
  producerIdOf(destination: Destination): ProducerId | undefined {
    return this.#state.of(destination).progress.producerId;
  }

  /** Number of scheduled records that wait or are being delivered. */
  get waitingCount(): number {
    let count = 0;
    for (const { waiting, delivering } of this.#withoutOrigin) count += waiting.size + delivering.length;
    return count;
  }

  /**
   * When the first waiting record is due, also if a delivery is in progress, in milliseconds since the Unix
   * epoch. Infinity if there is none.
   */
  get nextDueMs(): number {
    let first = Infinity;
    for (const { waiting, delivering } of this.#withoutOrigin) {
      first = Math.min(first, delivering[0]?.dueMs ?? waiting.nextDueMs);
    }
    return first;
  }

  /** The partitions that have waiting records, or had some. */
  get destinations(): readonly Destination[] {
    return Array.from(this.#state.destinations, ({ destination }) => destination);
  }

  /** The partitions that have waiting or recurring records. Valid until the next change. */
  get contents(): readonly DestinationContents[] {
    return this.#withoutOrigin
      .filter(({ waiting, recurring }) => waiting.size + recurring.size > 0)
      .map(({ destination, waiting, recurring }) => ({ destination, waiting, recurring: recurring.list() }));
  }

  /**
   * The waiting record with this offset. May be a few milliseconds ahead of the committed state, like `list`.
   */
  find(destination: TopicIdPartition, offset: Offset): WaitingRecord | undefined {
    return this.#state.of(destination).waiting.get(offset);
  }

  /** Waiting records from `fromOffset` on, in the order of their offsets. */
  list(destination: TopicIdPartition, fromOffset: Offset, maxCount: number): readonly WaitingRecord[] {
    const listed: WaitingRecord[] = [];
    for (const record of this.#state.of(destination).waiting.list(fromOffset)) {
      if (listed.length >= maxCount) break;
      listed.push(record);
    }
    return listed;
  }

  /**
   * The scheduled records that wait or are being delivered, without recurring ones, and the sequence of the
   * first one. Records in the topic's log from this sequence on are already delivered.
   */
  count(destination: Destination): {
    count: number;
    heldCount: number;
    producerEpoch: ProducerEpoch;
    sequence: number;
  } {
    const { waiting, progress } = this.#state.of(destination);
    const { producerEpoch, nextSequence, delivering, recurring } = progress;
    const inDelivery = recurring === undefined ? delivering.length : 0;
    return {
      count: waiting.size + inDelivery,
      heldCount: waiting.heldCount,
      producerEpoch,
      sequence: sequenceAfter(nextSequence, -inDelivery),
    };
  }

  /** The size of the waiting and recurring records. */
  payloadBytes(destination: Destination): number {
    const { waiting, recurring } = this.#state.of(destination);
    return recurring.list().reduce((sum, { sizeBytes }) => sum + sizeBytes, waiting.sizeBytes);
  }

  /**
   * Returns the scheduled records whose delivery has begun but is not confirmed yet. `list` no longer returns
   * them.
   */
  delivering(destination: TopicIdPartition): readonly WaitingRecord[] {
    const { progress, delivering } = this.#state.of(destination);
    return progress.recurring === undefined ? delivering : [];
  }

  hasRecurring(destination: TopicIdPartition, name: string): boolean {
    return this.#state.of(destination).recurring.get(name) !== undefined;
  }

  listRecurring(destination: TopicIdPartition): readonly RecurringRecord[] {
    return this.#state.of(destination).recurring.list();
  }

  /** The reason with which `admit` has paused a recurring record. Undefined again after its next delivery. */
  pauseReason(destination: TopicIdPartition, name: string): Failure | undefined {
    return this.#state.of(destination).recurring.pauseReason(name);
  }

  get #withoutOrigin(): readonly DestinationState[] {
    return [...this.#state.destinations].filter(({ destination }) => destination.origin === undefined);
  }

  #admit(
    { destination, record, pause }: ScheduleRequestOf<'admit'>,
    time: ShardTime,
  ): ScheduleDecision<'admit'> {
    const state = this.#state.of(destination);
    state.isAdmitting = false;
    // A delivery can be in progress although none was when the record became due, because the write that
    // ended it may have been reverted.
    const isCurrent = state.recurring.get(record.name) === record && state.delivering.length === 0;
    if (isCurrent && pause === undefined) {
      return { records: [beginOccurrence(state, record.name)], response: { ok: true } };
    }
    if (isCurrent) state.recurring.pause(record, pause!, time.timestampMs + this.#settings.aheadMs);
    this.#state.expect(state);
    return { records: [], response: { ok: true } };
  }

  #deliver({ destination, progress, delivering: records }: DestinationState): void {
    const producerId = progress.producerId ?? this.#state.producerId;
    if (records.length === 0 || producerId === undefined) return;
    const { producerEpoch, nextSequence } = progress;
    invariant(records.length === deliveringCount(progress), 'a record is missing in __schedules', {
      destination,
    });
    const baseSequence = sequenceAfter(nextSequence, -records.length);
    this.#events.onDeliver({ destination, producerId, producerEpoch, baseSequence, records });
  }

  #output({ nowMs, timestampMs }: ShardTime): ScheduleOutput {
    const { nextDueMs } = this.#state;
    const beginMs = nextDueMs - this.#settings.aheadMs;
    const pauseMs = Math.min(MAX_PAUSE_MS, Math.max(0, beginMs - timestampMs));
    return { records: [], replies: [], nextDeadlineMs: nextDueMs === Infinity ? Infinity : nowMs + pauseMs };
  }
}
