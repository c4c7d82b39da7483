// Records that a coordinator has written and that are not committed, in offset order: those collected for the
// next batch, and those in the log above the high watermark. Records of many requests share one batch, which
// is appended like one from a producer with acks=all.
//
// Contract: the records of one output are in the same batch. Their offsets are known when they are collected,
// because the coordinator is the only writer. A failed append or a truncated log reverts everything from that
// offset on. Every reply is returned once.

import {
  failure,
  invariant,
  type EncodedRecord,
  type Failure,
  type Shard,
  type ShardOutput,
  type ShardReply,
  type ShardTypes,
  type TimestampMs,
} from '@tidemark/core';
import { BatchBuilder, readBatchHeader } from '@tidemark/record';
import type { SuccessfulAppend } from '@tidemark/replica';
import type { CoordinatedPartitionOptions } from './coordinator-options.ts';

/** Maximum overhead of a record in a batch, besides its key and value. */
const FRAME_BYTES = 36;
const HEADER_BYTES = 61;
const NO_REPLIES: readonly ShardReply[] = [];

/** Encoded records of one output. */
export interface EncodedRecords {
  readonly ok: true;
  readonly records: readonly EncodedRecord[];
  readonly timestampMs: TimestampMs;
  /** Upper bound for the size of the records in a batch. */
  readonly sizeBytes: number;
}

/** Records that were reverted, and the replies that were not returned yet. */
export interface RevertedWrite<T extends ShardTypes> {
  readonly records: readonly T['record'][];
  readonly replies: readonly ShardReply[];
}

interface Write<T extends ShardTypes> {
  readonly records: readonly T['record'][];
  readonly endOffset: number;
  readonly sizeBytes: number;
  readonly replyDeadlineMs: number;
  /** Replies that were not returned yet. */
  replies: readonly ShardReply[];
}

export class UncommittedWrites<T extends ShardTypes> {
  readonly #shard: Shard<T>;
  readonly #options: CoordinatedPartitionOptions;
  /** Writes that are appended to the log, but not committed yet. */
  #appended: Write<T>[] = [];
  /** Writes of the next batch. */
  #gathered: Write<T>[] = [];
  #records: EncodedRecords[] = [];
  #gatheredBytes = 0;
  #uncommittedBytes = 0;
  #logEndOffset: number;
  #endOffset: number;
  /** The end of the last write whose replies were released. */
  #committedOffset = 0;

  constructor(shard: Shard<T>, options: CoordinatedPartitionOptions) {
    this.#shard = shard;
    this.#options = options;
    this.#logEndOffset = options.leading.epochStartOffset;
    this.#endOffset = this.#logEndOffset;
  }

  /** Expected log end offset if only this coordinator appends. */
  get logEndOffset(): number {
    return this.#logEndOffset;
  }

  /** End offset including the collected records. */
  get endOffset(): number {
    return this.#endOffset;
  }

  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  get hasGathered(): boolean {
    return this.#gathered.length > 0;
  }

  /** Whether a batch is in the log but not committed. */
  get isOnItsWay(): boolean {
    return this.#appended.length > 0;
  }

  /** Encodes the records, or returns the error if they cannot be written now or at all. */
  encode(records: readonly T['record'][], timestampMs: TimestampMs): EncodedRecords | Failure {
    const error = this.#rejectionReason();
    if (error !== undefined) return error;
    const { maxBatchBytes } = this.#options.partition.settings;
    const encoded: EncodedRecord[] = [];
    let sizeBytes = 0;
    for (const record of records) {
      const each = this.#shard.encode(record);
      encoded.push(each);
      sizeBytes += FRAME_BYTES + each.key.length + (each.value?.length ?? 0);
      // Stops early instead of encoding all records. The real overhead is below `FRAME_BYTES`, so records
      // that would fit are not rejected.
      if (HEADER_BYTES + sizeBytes > maxBatchBytes + FRAME_BYTES * encoded.length)
        return this.#tooLarge(record);
    }
    const result: EncodedRecords = { ok: true, records: encoded, timestampMs, sizeBytes };
    if (HEADER_BYTES + sizeBytes <= maxBatchBytes) return result;
    return builderOf([result], sizeBytes).sizeBytes <= maxBatchBytes ? result : this.#tooLarge(records[0]!);
  }

  /** Whether the records fit into the next batch. If not, that batch must be appended first. */
  fits({ sizeBytes }: EncodedRecords): boolean {
    const { maxBatchBytes } = this.#options.partition.settings;
    return !this.hasGathered || HEADER_BYTES + this.#gatheredBytes + sizeBytes <= maxBatchBytes;
  }

  /** Adds the records to the next batch. */
  gather(encoded: EncodedRecords, { records, replies }: ShardOutput<T>, replyDeadlineMs: number): void {
    const { sizeBytes } = encoded;
    this.#endOffset += records.length;
    this.#records.push(encoded);
    this.#gatheredBytes += sizeBytes;
    this.#uncommittedBytes += sizeBytes;
    this.#gathered.push({ records, endOffset: this.#endOffset, sizeBytes, replyDeadlineMs, replies });
  }

  /**
   * Appends the collected records as one batch. On failure nothing changes, and the caller must revert to
   * `logEndOffset`.
   */
  append(): SuccessfulAppend | Failure {
    const error = this.#rejectionReason();
    if (error !== undefined) return error;
    const bytes = builderOf(this.#records, this.#gatheredBytes).build();
    // The batch needs no validation: `encode` and `fits` have checked its size, and all its records have a
    // key.
    const batch = { ...readBatchHeader(bytes), at: 0, hasJobId: false };
    const appended = this.#options.partition.append(bytes, [batch], { mayExceedSegment: true });
    if (!appended.ok) return appended;
    // The log end was checked before this input, and nothing has run in between.
    invariant(
      appended.baseOffset === this.#logEndOffset && appended.lastOffset + 1 === this.#endOffset,
      'records are appended where their coordinator expects them',
    );
    this.#logEndOffset = this.#endOffset;
    this.#appended.push(...this.#gathered);
    this.#forgetGathered();
    return appended;
  }

  /** Reverts all records from `endOffset` on. */
  cut(endOffset: number): readonly RevertedWrite<T>[] {
    invariant(endOffset >= this.#committedOffset, 'a committed write is never reverted');
    const at = this.#appended.findIndex((write) => write.endOffset > endOffset);
    const cut = [...(at < 0 ? [] : this.#appended.splice(at)), ...this.#gathered];
    const [first] = cut;
    invariant(
      first === undefined || first.endOffset - first.records.length === endOffset,
      'the records of one request are reverted together',
    );
    for (const { sizeBytes } of cut) this.#uncommittedBytes -= sizeBytes;
    this.#forgetGathered();
    this.#logEndOffset = endOffset;
    this.#endOffset = endOffset;
    return cut;
  }

  /** Returns the replies whose records are below the high watermark. */
  committed(highWatermark: number): readonly ShardReply[] {
    let count = 0;
    const replies: ShardReply[] = [];
    for (const write of this.#appended) {
      if (write.endOffset > highWatermark) break;
      count += 1;
      this.#committedOffset = write.endOffset;
      this.#uncommittedBytes -= write.sizeBytes;
      replies.push(...write.replies);
    }
    if (count > 0) this.#appended.splice(0, count);
    invariant(
      this.isOnItsWay || this.#uncommittedBytes === this.#gatheredBytes,
      'committed writes take no memory',
    );
    return replies;
  }

  /** Returns the expired replies and the next reply deadline. */
  late(nowMs: number): { readonly replies: readonly ShardReply[]; readonly nextDeadlineMs: number } {
    const late: ShardReply[] = [];
    for (const write of this.#all()) {
      if (write.replies.length === 0) continue;
      if (write.replyDeadlineMs > nowMs) return { replies: late, nextDeadlineMs: write.replyDeadlineMs };
      late.push(...write.replies);
      write.replies = NO_REPLIES;
    }
    return { replies: late, nextDeadlineMs: Infinity };
  }

  /** Returns the replies to records in the log, whose outcome is unknown. */
  inDoubt(): readonly ShardReply[] {
    const replies = this.#appended.flatMap((write) => write.replies);
    for (const write of this.#appended) write.replies = NO_REPLIES;
    return replies;
  }

  /** Returns all replies and clears the state. */
  abandon(): readonly ShardReply[] {
    const replies = [...this.#all()].flatMap((write) => write.replies);
    this.#appended = [];
    this.#forgetGathered();
    this.#uncommittedBytes = 0;
    return replies;
  }

  *#all(): Iterable<Write<T>> {
    yield* this.#appended;
    yield* this.#gathered;
  }

  #forgetGathered(): void {
    this.#gathered = [];
    this.#records = [];
    this.#gatheredBytes = 0;
  }

  #rejectionReason(): Failure | undefined {
    const { partition, leading } = this.#options;
    return partition.checkLeader(leading.leaderEpoch) ?? partition.checkAppend('all');
  }

  #tooLarge(record: T['record']): Failure {
    const { topic, settings } = this.#options.partition;
    const name = this.#shard.nameOf(record);
    const message = `the record of ${name} is larger than max.message.bytes (${settings.maxBatchBytes}) of ${topic}`;
    return failure('MESSAGE_TOO_LARGE', message);
  }
}

function builderOf(gathered: readonly EncodedRecords[], sizeBytes: number): BatchBuilder {
  const builder = new BatchBuilder({ capacityBytes: HEADER_BYTES + sizeBytes });
  for (const { records, timestampMs } of gathered) {
    for (const { key, value } of records) builder.append(timestampMs, key, value);
  }
  return builder;
}
