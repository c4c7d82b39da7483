// The contract between a coordinator and its shards. A shard is the state of one partition of an internal
// topic, such as `__consumer_offsets`, while this broker leads it. It is pure: `runtime/coordinator` supplies
// the log, the clock and the requests.
//
// Contract: requests never change the state. They return records, and `replay` changes the state. The
// coordinator replays the records of an output at their future offsets before any other input, and sends the
// replies once the high watermark has passed the records. So a shard has two versions of its state: the
// latest, which requests are checked against, and the committed, which reads return. `TimelineMap` keeps
// both.

import type { Failure } from '../errors.ts';
import type { Brand, TimestampMs } from '../ids.ts';

/** Identifies a request until it gets a response. Chosen by the coordinator. */
export type RequestId = Brand<number, 'RequestId'>;

export interface ShardTime {
  /** Monotonic time in milliseconds, for timeouts. */
  readonly nowMs: number;
  /** Milliseconds since the Unix epoch, for records. */
  readonly timestampMs: TimestampMs;
}

export interface ShardReply {
  readonly requestId: RequestId;
  readonly response: { readonly ok: true } | Failure;
}

/**
 * The requests, records and replies of a kind of shard. The coordinator may respond to any request with a
 * plain `Failure`.
 */
export interface ShardTypes {
  readonly request: { readonly requestId: RequestId };
  readonly record: unknown;
  readonly reply: ShardReply;
}

export interface ShardOutput<T extends ShardTypes> {
  /** Records that the coordinator must append to the log. All are written in one batch, or none is. */
  readonly records: readonly T['record'][];
  /** Replies that the coordinator sends once `records` are committed, or at once if there are no records. */
  readonly replies: readonly T['reply'][];
  /**
   * When to call `tick`, in monotonic milliseconds. Infinity adds no deadline. Earlier or additional calls
   * must be harmless.
   */
  readonly nextDeadlineMs: number;
}

export const NO_OUTPUT = { records: [], replies: [], nextDeadlineMs: Infinity } as const;

export interface EncodedRecord {
  /** Compaction keeps the last record of each key. */
  readonly key: Uint8Array;
  /** Null for a tombstone. */
  readonly value: Uint8Array | null;
}

export type DecodedShardRecord<R> = { readonly ok: true; readonly record: R } | Failure;

export interface Shard<T extends ShardTypes> {
  /**
   * If true, the coordinator always loads only the last record of each key, as if the partition were fully
   * compacted. Otherwise it does that only when memory is short, because it must read the log twice.
   */
  readonly skipsReplaced?: boolean;
  /**
   * An upper bound for the memory of the latest state, in bytes. It is read after every input, so it must be
   * cheap. The coordinator reverts records that raise it beyond the limit for stored state.
   */
  readonly sizeBytes: number;
  encode(record: T['record']): EncodedRecord;
  /**
   * Must not keep a reference to the bytes. After a failure, the partition is not served, because its state
   * would be incomplete.
   */
  decode(key: Uint8Array, value: Uint8Array | null): DecodedShardRecord<T['record']>;
  /** What the record belongs to, for error messages, such as `group orders`. */
  nameOf(record: T['record']): string;

  /** Applies the next record of the partition, written by this broker or an earlier leader. */
  replay(record: T['record'], offset: number): void;
  /**
   * All records below the high watermark are committed. While the partition is loaded, this is called for all
   * replayed records, because they are never reverted, and nothing is served until they are committed.
   */
  committed(highWatermark: number, time: ShardTime): ShardOutput<T>;
  /** Undoes the records from `endOffset` on, which are not in the log and were never committed. */
  revertTo(endOffset: number): void;

  /**
   * Starts timeouts. Called once, when everything in the partition is replayed and committed. No request or
   * `tick` comes before.
   */
  activate(time: ShardTime): ShardOutput<T>;
  /** Each request needs exactly one reply, in this output or a later one. */
  handle(request: T['request'], time: ShardTime): ShardOutput<T>;
  /** Handles expired deadlines. Must return the next one. */
  tick(time: ShardTime): ShardOutput<T>;

  /**
   * These records were not written, and the replies of their output have failed. Restores what `revertTo`
   * cannot, such as the deadlines that `tick` handled with these records. The coordinator waits before it
   * calls `tick` again.
   */
  writeFailed?(records: readonly T['record'][], failed: Failure, time: ShardTime): ShardOutput<T>;
  /** Responds to the requests that wait in the shard, because this broker has lost the controllers. */
  respondToPending?(failed: Failure, time: ShardTime): ShardOutput<T>;
  /**
   * Called instead of `tick` when the broker has found the controllers again: clients could not reach it in
   * the meantime.
   */
  renewDeadlines?(time: ShardTime): ShardOutput<T>;
  /**
   * Called last, when the coordinator gives up the shard. The coordinator responds to all remaining requests
   * with NOT_COORDINATOR.
   */
  resign?(time: ShardTime): ShardOutput<T>;
}
