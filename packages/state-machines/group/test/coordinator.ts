// Drives a coordinator like the runtime, with an in-memory log: append, replay, and reply once the high
// watermark has passed. Records pass through their codec. Tests can delay writes, let them fail before or
// after the append, and pass the log to a successor.

import { coordinatorFailure, failedReplies, invariant } from '@tidemark/core';
import type { EncodedRecord, ErrorName, ShardTime } from '@tidemark/core';
import {
  decodeGroupRecord,
  defaultGroupSettings,
  encodeGroupRecord,
  GroupShard,
  type GroupOutput,
  type GroupRecord,
  type GroupReply,
  type GroupRequest,
  type GroupSettings,
} from '@tidemark/group';

/** Wall clock time at monotonic time 0. */
export const EPOCH_MS = 1_700_000_000_000;

export interface CoordinatorEvents {
  readonly record?: (record: GroupRecord, offset: number) => void;
  readonly reply: (reply: GroupReply) => void;
}

interface HeldOutput {
  readonly output: GroupOutput;
  readonly baseOffset: number;
  readonly endOffset: number;
}

export class Coordinator {
  readonly settings: GroupSettings;
  readonly log: EncodedRecord[];
  highWatermark: number;
  nextDeadlineMs = Infinity;
  /** Whether the high watermark advances with each write. */
  commitsAtOnce = true;
  /** Error of the next write, which is then not appended. */
  nextFailure: ErrorName | undefined;
  shard: GroupShard;
  #held: HeldOutput[] = [];
  readonly #events: CoordinatorEvents;

  /** Loads a log in which all records are committed. */
  constructor(
    events: CoordinatorEvents,
    nowMs: number,
    settings: Partial<GroupSettings> = {},
    log: readonly EncodedRecord[] = [],
  ) {
    this.#events = events;
    this.settings = { ...defaultGroupSettings, ...settings };
    this.log = [...log];
    this.highWatermark = log.length;
    this.shard = new GroupShard(this.settings);
    log.forEach((encoded, offset) => this.shard.replay(decoded(encoded), offset));
    this.#emit(this.shard.committed(log.length, timeAt(nowMs)), nowMs);
    this.#emit(this.shard.activate(timeAt(nowMs)), nowMs);
  }

  get heldCount(): number {
    return this.#held.length;
  }

  handle(request: GroupRequest, nowMs: number): void {
    this.take(this.shard.handle(request, timeAt(nowMs)), nowMs);
  }

  tick(nowMs: number): void {
    this.take(this.shard.tick(timeAt(nowMs)), nowMs);
  }

  take(output: GroupOutput, nowMs: number): void {
    this.nextDeadlineMs = output.nextDeadlineMs;
    if (output.records.length === 0) {
      this.#emit(output, nowMs);
      return;
    }
    if (this.nextFailure !== undefined) {
      const error = this.nextFailure;
      this.nextFailure = undefined;
      this.#failed(output, error, nowMs);
      return;
    }
    const baseOffset = this.log.length;
    for (const record of output.records) {
      const encoded = encodeGroupRecord(record);
      const offset = this.log.push(encoded) - 1;
      this.#events.record?.(record, offset);
      this.shard.replay(decoded(encoded), offset);
    }
    this.#held.push({ output, baseOffset, endOffset: this.log.length });
    if (this.commitsAtOnce) this.commit(this.log.length, nowMs);
  }

  /** Advances the high watermark. */
  commit(highWatermark: number, nowMs: number): void {
    this.highWatermark = highWatermark;
    const done = this.#held.filter(({ endOffset }) => endOffset <= highWatermark);
    this.#held = this.#held.filter(({ endOffset }) => endOffset > highWatermark);
    for (const { output } of done) for (const reply of output.replies) this.#events.reply(reply);
    this.take(this.shard.committed(highWatermark, timeAt(nowMs)), nowMs);
  }

  /** Truncates all uncommitted records. */
  failHeld(error: ErrorName, nowMs: number): void {
    const held = this.#held;
    this.#held = [];
    const endOffset = held[0]?.baseOffset ?? this.log.length;
    this.log.length = endOffset;
    this.shard.revertTo(endOffset);
    for (const { output } of held) this.#failed(output, error, nowMs);
  }

  /** Another coordinator takes over. Requests with uncommitted records fail with NOT_COORDINATOR. */
  resign(nowMs: number): void {
    for (const { output } of this.#held) this.#failed({ ...output, records: [] }, 'NOT_COORDINATOR', nowMs);
    this.#held = [];
    this.#emit(this.shard.resign(timeAt(nowMs)), nowMs);
  }

  #failed({ records, replies }: GroupOutput, error: ErrorName, nowMs: number): void {
    const failed = coordinatorFailure(error);
    for (const reply of failedReplies(replies, failed)) this.#events.reply(reply as GroupReply);
    this.take(this.shard.writeFailed(records, failed, timeAt(nowMs)), nowMs);
  }

  #emit(output: GroupOutput, _nowMs: number): void {
    this.nextDeadlineMs = output.nextDeadlineMs;
    invariant(output.records.length === 0, 'records where there can be none');
    for (const reply of output.replies) this.#events.reply(reply);
  }
}

export function timeAt(nowMs: number): ShardTime {
  return { nowMs, timestampMs: EPOCH_MS + nowMs };
}

function decoded({ key, value }: EncodedRecord): GroupRecord {
  const result = decodeGroupRecord(key, value);
  invariant(result.ok, 'a record of our own cannot be read', { result });
  return result.record;
}
