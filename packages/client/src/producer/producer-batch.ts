// A batch of one partition, from its first record to completion. It owns its builder exclusively, because the
// memory must not change while the batch may be sent again. It completes exactly once and then calls the
// callbacks of its records.
import type { BatchBuilder, BuildOptions, RecordHeader } from '@tidemark/record';
import { rewriteProducerState } from '@tidemark/record';
import { invariant } from '@tidemark/core';
import type { ProducerEpoch, ProducerId, TidemarkError } from '@tidemark/core';
import type { TopicInfo } from '../metadata/cluster-info.ts';
import type { BatchReceipt, DeliveryCallback } from './receipt.ts';
import { traceParentIn } from '../trace-context.ts';

/** The callback of a record. */
export interface RecordCallback {
  readonly index: number;
  readonly timestampMs: number;
  /** The record's own deadline in monotonic time, or Infinity, or `OVERDUE_MS`. */
  deadlineMs: number;
  callback: CancellableCallback;
}

/** Producer fields in the batch header; -1 without idempotence. */
export interface BatchIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

export interface BatchPosition {
  readonly topic: string;
  readonly partition: number;
  /** Position of the batch within its partition's order. */
  readonly ordinal: number;
  /**
   * Range of ordinals reserved for this batch. The parts of a split batch share it. The next batch starts at
   * `ordinal + span` or later.
   */
  readonly span: number;
  /** Monotonic time. */
  readonly createdAtMs: number;
  /** The deadline of the records that have none of their own, in monotonic time. */
  readonly defaultDeadlineMs: number;
}

/** The records of one call share a signal, which therefore also identifies the call. */
export type CancellableCallback = DeliveryCallback & { readonly signal?: AbortSignal };

/** Whether the caller of `Producer.sendUntil` no longer wants the record with this callback to be stored. */
export const isCancelled = (callback: CancellableCallback | undefined): boolean =>
  callback?.signal?.aborted === true;

/**
 * The records of a batch whose deadlines lie within this many ms expire together, so that the batch is not
 * rebuilt for each of them.
 */
const EXPIRY_STEP_MS = 20;

/** Replaces the deadline of a record after an earlier one of its call has failed. */
export const OVERDUE_MS = -Infinity;

/** Replaces the callback of a record that has failed before the rest of its batch. */
const ALREADY_FAILED: DeliveryCallback = () => undefined;

export class ProducerBatch implements BatchPosition {
  readonly topic: string;
  readonly partition: number;
  readonly ordinal: number;
  readonly span: number;
  readonly builder: BatchBuilder;
  /** Share of `buffer.memory` that the batch occupies. */
  reservedBytes: number;
  readonly createdAtMs: number;
  readonly defaultDeadlineMs: number;
  /** Number of requests that still reference the batch's memory. */
  uncopied = 0;
  /** Number of times the batch was passed to a connection. */
  attempts = 0;
  /** Number of attempts that the leader has certainly not appended. */
  rejections = 0;
  /** Number of attempts whose broker did not have the topic. */
  misses = 0;
  /** An attempt outside a transaction has ended with an unknown outcome. */
  isInDoubt = false;
  /**
   * The topic's metadata at the time when the partition was chosen. Undefined for the parts of a batch that
   * was split after a broker rejected it.
   */
  chosenFor: TopicInfo | undefined;
  /** Error of the last attempt. */
  lastError: TidemarkError | undefined;
  #identity: BatchIdentity | undefined;
  #bytes: Uint8Array | undefined;
  /** The producer fields that `#bytes` contains. */
  #sealedWith: BatchIdentity | undefined;
  #thunks: RecordCallback[] | undefined;
  #traceParent = '';
  #settled = false;
  /** The earliest deadline of the records. */
  #deadlineMs = Infinity;
  /** The records of one call share a signal, so there are often far fewer signals than records. */
  #signals: AbortSignal[] | undefined;
  #hasCancelled = false;

  constructor(init: BatchPosition & { readonly builder: BatchBuilder; readonly reservedBytes: number }) {
    this.topic = init.topic;
    this.partition = init.partition;
    this.ordinal = init.ordinal;
    this.span = init.span;
    this.builder = init.builder;
    this.reservedBytes = init.reservedBytes;
    this.createdAtMs = init.createdAtMs;
    this.defaultDeadlineMs = init.defaultDeadlineMs;
  }

  get settled(): boolean {
    return this.#settled;
  }

  /** False if the batch was never sent, or if the leader has rejected every attempt. */
  get mayBeStored(): boolean {
    return this.rejections !== this.attempts;
  }

  /** The signals of the calls that have records in this batch. */
  get calls(): readonly AbortSignal[] {
    return this.#signals ?? [];
  }

  /** Whether a record has the deadline `OVERDUE_MS`. */
  get followsFailure(): boolean {
    return this.#deadlineMs === OVERDUE_MS;
  }

  get recordCount(): number {
    return this.builder.recordCount;
  }

  /** Trace parent of the first traced record; empty if there is none. */
  get traceParent(): string {
    return this.#traceParent;
  }

  /** Undefined until sequence numbers are assigned, and again after `forgetIdentity`. */
  get identity(): BatchIdentity | undefined {
    return this.#identity;
  }

  /** The encoded batch. */
  get bytes(): Uint8Array {
    invariant(this.#bytes !== undefined, 'a batch is built before it is sent');
    return this.#bytes;
  }

  /** Encodes the record. Only its callback is kept, if there is one. */
  append(
    timestampMs: number,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[],
    callback: CancellableCallback | undefined,
    deadlineMs = Infinity,
  ): void {
    this.builder.append(timestampMs, key, value, headers);
    this.#deadlineMs = Math.min(
      this.#deadlineMs,
      deadlineMs === Infinity ? this.defaultDeadlineMs : deadlineMs,
    );
    if (this.#traceParent === '' && headers.length > 0) this.#traceParent = traceParentIn(headers);
    if (callback === undefined) return;
    this.#thunks ??= [];
    this.#thunks.push({ index: this.builder.recordCount - 1, timestampMs, deadlineMs, callback });
    const { signal } = callback;
    if (signal !== undefined && signal !== this.#signals?.at(-1)) (this.#signals ??= []).push(signal);
  }

  /** Looks at the signals of the records. Until then, `isOverdue` ignores a cancellation. */
  findCancelled(): void {
    this.#hasCancelled ||= this.#signals?.some(({ aborted }) => aborted) === true;
  }

  /** Makes the records of these calls overdue. */
  expireCalls(calls: ReadonlySet<AbortSignal>): void {
    for (const thunk of this.#thunks ?? []) {
      const { signal } = thunk.callback;
      if (signal !== undefined && calls.has(signal)) this.#deadlineMs = thunk.deadlineMs = OVERDUE_MS;
    }
  }

  /**
   * Whether the batch must not be sent as it is, because a record has expired, or was cancelled and cannot
   * have been stored.
   */
  isOverdue(nowMs: number): boolean {
    return this.#deadlineMs <= nowMs || (this.#hasCancelled && !this.mayBeStored);
  }

  /** Returns when to look for overdue records again. */
  nextExpiryMs(nowMs: number): number {
    if (this.#deadlineMs <= nowMs) return nowMs + EXPIRY_STEP_MS;
    return Math.min(this.#deadlineMs, this.#hasCancelled ? nowMs + EXPIRY_STEP_MS : Infinity);
  }

  /**
   * Returns the indexes of the records that make the batch overdue, or undefined if no other record would
   * remain. Only records with their own deadlines can outlive others.
   */
  overduePart(nowMs: number): ReadonlySet<number> | undefined {
    const thunks = this.#thunks;
    if (thunks?.length !== this.recordCount) return undefined;
    const overdue = thunks.filter(
      ({ deadlineMs, callback }) =>
        deadlineMs === Infinity ||
        deadlineMs <= nowMs + EXPIRY_STEP_MS ||
        (isCancelled(callback) && !this.mayBeStored),
    );
    return overdue.length === thunks.length ? undefined : new Set(overdue.map(({ index }) => index));
  }

  /** Reports an error to some records of a batch that stays in flight for the others. */
  failPart(indexes: ReadonlySet<number>, error: TidemarkError): void {
    for (const thunk of this.#thunks ?? []) {
      if (!indexes.has(thunk.index)) continue;
      const { callback } = thunk;
      thunk.callback = ALREADY_FAILED;
      callback(error, undefined);
    }
  }

  /** Returns the encoded batch. Only the first call uses `options`, and no records can be added after it. */
  build(options: BuildOptions): Uint8Array {
    return (this.#bytes ??= this.builder.build(options));
  }

  /**
   * Builds the batch on first use. Later calls only update the producer fields and the CRC, without
   * compressing again.
   */
  seal(identity: BatchIdentity, options: BuildOptions): void {
    const { producerId, producerEpoch, baseSequence } = identity;
    if (this.#bytes === undefined) {
      this.#bytes = this.builder.build({ producerId, producerEpoch, baseSequence, ...options });
    } else if (this.#sealedWith !== identity) {
      rewriteProducerState(
        this.#bytes,
        0,
        producerId as ProducerId,
        producerEpoch as ProducerEpoch,
        baseSequence,
      );
    }
    this.#identity = this.#sealedWith = identity;
  }

  /** Assigns sequence numbers before the batch is sealed. */
  identify(identity: BatchIdentity): void {
    this.#identity = identity;
  }

  /** The sequence numbers are unusable. The batch gets new ones when it is sent again. */
  forgetIdentity(): void {
    this.#identity = undefined;
  }

  succeed(receipt: BatchReceipt): void {
    this.#settle();
    if (this.#thunks === undefined) return;
    const { topic, partition } = this;
    const { topicId, leaderEpoch, inSyncReplicas, onDisk, duplicate, baseOffset, logAppendTimeMs } = receipt;
    for (const { index, timestampMs, callback } of this.#thunks) {
      const original = receipt.originalOf?.(index);
      const stored = {
        topic,
        topicId,
        partition,
        offset: original?.offset ?? (baseOffset < 0 ? -1 : baseOffset + index),
        timestampMs: logAppendTimeMs >= 0 ? logAppendTimeMs : timestampMs,
        leaderEpoch: original?.leaderEpoch ?? leaderEpoch,
        inSyncReplicas,
        onDisk,
        duplicate,
      };
      if (original !== undefined && original.offset >= 0) Object.assign(stored, { isRepeated: true });
      if (receipt.hasReplacedJob?.(index) === true) Object.assign(stored, { hasReplacedJob: true });
      callback(
        undefined,
        receipt.isDuplicateJob?.(index) === true ? { ...stored, isDuplicateJob: true } : stored,
      );
    }
  }

  /** Calls the callbacks with the error. Returns their number. */
  fail(error: TidemarkError): number {
    this.#settle();
    const thunks = this.#thunks ?? [];
    for (const { callback } of thunks) callback(error, undefined);
    return thunks.length;
  }

  /** Passes the callbacks to the batches that replace this one, and marks this batch as complete. */
  handOver(): readonly RecordCallback[] {
    this.#settle();
    return this.#thunks ?? [];
  }

  #settle(): void {
    invariant(!this.#settled, 'a batch is settled once', { topic: this.topic, partition: this.partition });
    this.#settled = true;
  }
}
